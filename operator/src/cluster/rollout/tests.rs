use barnabas_crds::cluster::RolloutStatus;
use serde_json::json;

use super::revision::{GoodRevision, Revision};
use super::*;
use crate::cluster::fixtures::{cluster, running, spec};
use crate::cluster::resources::console::tests::{PASSWORDS, with_console};
use crate::cluster::resources::{build, pod};
use crate::cluster::spec::Spec;
use crate::cluster::spec::rollout::RolloutGate;
use crate::cluster::target::Target;
use crate::reason::Reason;

fn good(target: &Target) -> GoodRevision {
    let own_architecture = ["brokers".to_owned()].into();
    GoodRevision {
        revision: Revision::of(target),
        own_architecture,
        supports_tls: true,
        has_console: target.console().is_some(),
    }
}

fn set(raw: &mut KafkaCluster, name: &str, value: &str) {
    raw.spec.config.insert(name.to_owned(), serde_json::from_value(json!(value)).unwrap());
}

/// Returns the facts of a running default cluster whose spec is now `desired`.
fn facts_for(desired: &Spec) -> facts::Facts {
    let old = cluster(|_| {});
    let mut observed = running(&old);
    for running in observed.pods.values_mut() {
        let template = pod::template(&old, &old.pools[0]).metadata.unwrap();
        running.metadata.annotations = template.annotations;
    }
    let admitted = Admitted::unchecked(desired);
    let state = ClusterState { observed, ..ClusterState::default() };
    facts::gather(&admitted.request, &admitted.desired_state(&state).unwrap(), &state)
}

#[test]
fn rollback_omits_console_if_previous_image_never_served_it() {
    for (before, changes_image, is_kept) in
        [("null", true, false), ("null", false, true), (PASSWORDS, true, true)]
    {
        let mut spec = with_console(PASSWORDS).spec;
        if changes_image {
            spec.image.push_str("-new");
        }
        let spec = good(&with_console(before)).restore(spec);
        assert_eq!(spec.console().is_some(), is_kept);
    }
}

#[test]
fn rollback_renders_same_pods_as_before() {
    let before = cluster(|raw| set(raw, "num.partitions", "2"));
    let mut after = cluster(|raw| {
        raw.spec.image = Some("other".to_owned());
        set(raw, "socket.request.max.bytes", "100");
    });
    after.image_pull_policy = "Never".to_owned();
    after.pools[0].resources.requests.clear();
    after.spec = good(&before).restore(after.spec);
    assert_eq!(pod::template(&after, &after.pools[0]), pod::template(&before, &before.pools[0]));
}

#[test]
fn rollback_keeps_current_listeners_cas_and_security_configs() {
    let before = cluster(|raw| {
        raw.spec.listeners[0].name = "removed".to_owned();
        raw.spec.ca_secret_name = Some("removed".to_owned());
        set(raw, "ssl.enabled.protocols", "TLSv1.2");
        set(raw, "sasl.jaas.config", "removed");
    });
    let current = cluster(|raw| {
        raw.spec.node_pools[0].replicas = 3;
        set(raw, "ssl.enabled.protocols", "TLSv1.3");
    });
    assert_eq!(good(&before).restore(current.spec.clone()), current.spec);
    assert!(!json!(good(&before)).to_string().contains("removed"));
}

#[test]
fn rollback_keeps_setting_that_retains_more_data() {
    let unclean = "unclean.leader.election.enable";
    for (lossy, safe) in [
        (("log.retention.ms", "1000"), ("log.retention.hours", "1")),
        (("log.retention.bytes", "1000"), ("log.retention.bytes", "-1")),
        (("log.cleanup.policy", "compact,delete"), ("log.cleanup.policy", "compact")),
        ((unclean, "true"), (unclean, "false")),
    ] {
        let lossy = cluster(|raw| set(raw, lossy.0, lossy.1));
        let safe = cluster(|raw| set(raw, safe.0, safe.1));
        for (previous, current) in [(&lossy, &safe), (&safe, &lossy)] {
            let restored = good(previous).restore(current.spec.clone());
            assert_eq!(restored.config, safe.config);
        }
    }
}

#[test]
fn added_and_removed_pools_are_no_new_revision() {
    let (one, mut two) = (cluster(|_| {}), cluster(|_| {}));
    two.pools.push(one.pools[0].clone());
    two.pools[1].name = "more".to_owned();
    let (one, two) = (Revision::of(&one), Revision::of(&two));
    assert!(one.matches(&two) && two.matches(&one));
}

#[test]
fn first_reconciliation_after_upgrade_records_running_image() {
    let same = facts_for(&spec(|_| {}));
    let record = machine::observe(None, &same).unwrap();
    assert_eq!(record.directive(&same.request), Directive::default());

    let upgraded = facts_for(&spec(|_| {}).with(|it| it.image = "broker:next".to_owned()));
    assert_eq!(machine::observe(None, &upgraded).as_ref(), Some(&record));
    assert_eq!(record.directive(&upgraded.request).gate, RolloutGate::Closed);

    // The running configs are unknown if the spec changed meanwhile.
    let edited = facts_for(&spec(|raw| set(raw, "num.partitions", "2")));
    assert_eq!(machine::observe(None, &edited), None);
}

#[test]
fn reports_cause_and_changed_fields_without_values() {
    let facts = facts_for(&spec(|raw| set(raw, "num.partitions", "4711")));
    let started =
        machine::observe(Some(Record { good: good(&cluster(|_| {})), attempt: None }), &facts);
    let mut record = started.clone().unwrap();
    let ready = Health::ready(Reason::BrokersReady, "all brokers are ready");
    assert!(report::explain(ready.clone(), &record).reconciling.is_some());

    let attempt = record.attempt.as_mut().unwrap();
    attempt.reason = Some("ProbeFailed".to_owned());
    attempt.report = RolloutStatus {
        phase: RolloutPhase::RolledBack,
        message: Some("cause".to_owned()),
        duration_seconds: Some(30),
        ..attempt.report.clone()
    };
    let health = report::explain(ready.clone(), &record);
    assert_eq!((health.ready.0, health.stalled), (true, Some(Reason::ProbeFailed)));
    assert!(health.message.starts_with("cause; the change to num.partitions was rolled back"));
    assert!(!health.message.contains("4711"));
    let (_, reason, note) = report::event(started.as_ref(), &record).unwrap();
    assert!(reason == "RolledBack" && note.contains("took 30 s, 0 of 0 probes failed"), "{note}");
    assert_eq!(report::event(Some(&record), &record), None);

    let reverted = machine::observe(Some(record), &facts_for(&spec(|_| {}))).unwrap();
    assert_eq!(report::explain(ready.clone(), &reverted), ready);
}

#[test]
fn network_policy_allows_operator_to_restricted_listener_only_for_canary() {
    let mut target = cluster(|raw| raw.spec.listeners[0].network_policy = vec!["shop".to_owned()]);
    let mut admits = |gate, namespace: Option<&str>| {
        (target.gate, target.operator_namespace) = (gate, namespace.map(str::to_owned));
        let policy = build(&target).into_iter().find(|it| it.api.kind == "NetworkPolicy").unwrap();
        policy.value["spec"]["ingress"][0].to_string().contains("barnabas-operator")
    };
    assert!(admits(RolloutGate::Canary(0), Some("system")));
    assert!(!admits(RolloutGate::Canary(0), None) && !admits(RolloutGate::Open, Some("system")));
}
