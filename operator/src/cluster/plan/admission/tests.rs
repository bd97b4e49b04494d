use barnabas_crds::cluster::ActionType::Reconfigure;
use barnabas_crds::preview::predict;

use super::checks::CertificateResult;
use super::*;
use crate::cluster::fixtures::{ID, cluster, defaults, resource, running, with_bucket};
use crate::cluster::plan::pod_change::before_roll;
use crate::cluster::remembered::Remembered;
use crate::cluster::spec::parse;

const OPEN: &str = "{name: open, port: 9092}";

fn set_listeners(raw: &mut KafkaCluster, listeners: &str) {
    raw.spec.listeners = serde_yaml::from_str(&format!("[{listeners}]")).unwrap();
}

fn external(fields: &str) -> String {
    format!("{{name: world, port: 9094, tls: true, authentication: {{type: tls}}, {fields}}}")
}

/// The state of three nodes that run with these listeners.
fn serving(listeners: &str) -> ClusterState {
    let mut old = cluster(|raw| {
        raw.spec.node_pools[0].replicas = 3;
        set_listeners(raw, listeners);
    });
    old.admitted = Some(NodeSettings::of(&old));
    let remembered = Remembered { quorum_formed: true, ..Remembered::default() };
    ClusterState { observed: before_roll(&old, &old), remembered, ..ClusterState::default() }
}

fn passed() -> Checks {
    let certificates = Some(CertificateResult::default());
    Checks { bucket: Some(None), leftover_cas: Some(None), certificates }
}

fn admit_edit(
    state: &ClusterState,
    checks: &Checks,
    edit: impl FnOnce(&mut KafkaCluster),
) -> Result<(Admitted, Holds), PendingCheck> {
    let mut raw = resource();
    raw.spec.node_pools[0].replicas = 3;
    edit(&mut raw);
    let spec = &parse(&raw, ID, &defaults()).unwrap();
    admit(&Requested { resource: &raw, spec }, &History::read(spec, &state.observed), checks, state)
}

#[test]
fn later_checks_examine_only_what_earlier_ones_admit() {
    let state = serving(OPEN);
    let next = |checks: &Checks| {
        let PendingCheck { kind, subject } = admit_edit(&state, checks, with_bucket).unwrap_err();
        (kind, subject.bucket.is_some())
    };
    let mut checks = Checks::default();
    assert_eq!(next(&checks), (CheckKind::Bucket, true));
    checks.bucket = Some(Some(Health::stalled(Reason::BucketCheckFailed, "access denied")));
    assert_eq!(next(&checks), (CheckKind::Certificates, false));
}

#[test]
fn no_combination_of_holds_delays_revocation() {
    let kept = external("type: nodePort");
    let state = serving(&format!("{OPEN}, {kept}"));
    for causes in 0..64 {
        let has = |bit: u32| causes >> bit & 1 == 1;
        let mut checks = passed();
        checks.bucket = Some(has(0).then(|| Health::stalled(Reason::BucketCheckFailed, "denied")));
        let conflict = has(1).then(|| Conflict::SecretRejected { why: "quota".to_owned() });
        checks.certificates = Some(CertificateResult { conflict, ..Default::default() });
        let (admitted, holds) = admit_edit(&state, &checks, |raw| {
            let wrong = external("type: sni, host: test, advertisedHost: a.test");
            set_listeners(raw, if has(2) { &wrong } else { &kept });
            raw.spec.cluster_id = has(3).then(|| "AAAAAAAAAAAAAAAAAAAAAA".to_owned());
            raw.spec.maintenance.get_or_insert_default().paused = has(4);
            if has(5) {
                raw.spec.node_pools[0].config = serde_yaml::from_str("{typo: 1}").unwrap();
            }
        })
        .unwrap();
        assert_eq!(holds.blocks(), Blocks::Nothing, "{holds:?}");
        assert_eq!(json_of(&admitted.listeners), json_of_yaml(&kept), "{holds:?}");
        let expected = [Held::Bucket, Held::Secrets, Held::Addresses, Held::ClusterId];
        assert!((0..).zip(expected).all(|(bit, it)| holds.has(it) == has(bit)), "{holds:?}");
        assert_eq!(holds.has(Held::Configs), has(5));
    }
}

fn json_of(listeners: &[barnabas_crds::cluster::Listener]) -> serde_json::Value {
    serde_json::json!(listeners)
}

fn json_of_yaml(listeners: &str) -> serde_json::Value {
    serde_yaml::from_str(&format!("[{listeners}]")).unwrap()
}

#[test]
fn unknown_address_waits_only_for_revocation() {
    let state = serving(&format!("{OPEN}, {}", external("type: nodePort")));
    let balanced = external("type: loadBalancer");
    for (listeners, is_held) in [(format!("{OPEN}, {balanced}"), false), (balanced, true)] {
        let (admitted, holds) =
            admit_edit(&state, &passed(), |raw| set_listeners(raw, &listeners)).unwrap();
        assert_eq!(json_of(&admitted.listeners) != json_of_yaml(&listeners), is_held);
        assert_eq!((holds.actions().len(), holds.problem()), (usize::from(is_held), None));
    }
}

#[test]
fn address_must_suit_brokers_that_are_still_leaving() {
    let state = serving(&external("type: nodePort"));
    let (_, holds) = admit_edit(&state, &passed(), |raw| {
        raw.spec.node_pools[0].replicas = 1;
        set_listeners(raw, &external("type: nodePort, advertisedHost: a.test, advertisedPort: 1"));
    })
    .unwrap();
    assert!(holds.has(Held::Addresses));
}

#[test]
fn listener_becomes_internal_despite_wrong_address_of_another() {
    let state = serving(&external("type: nodePort"));
    let wrong = external("type: sni, host: test, advertisedHost: a.test").replace("world", "new");
    let listeners = format!("{}, {}", external("type: internal"), wrong.replace("9094", "9095"));
    let (admitted, _) =
        admit_edit(&state, &passed(), |raw| set_listeners(raw, &listeners)).unwrap();
    assert_eq!(admitted.listeners[0].type_, None);
}

#[test]
fn only_new_cluster_waits_for_bucket_check() {
    let running = ClusterState { observed: running(&cluster(|_| {})), ..ClusterState::default() };
    let pending = Some(Health::reconciling(Reason::CheckingBucket, "checking"));
    let checks = Checks { bucket: Some(pending), ..passed() };
    for (state, blocks) in [(ClusterState::default(), Blocks::Nodes), (running, Blocks::Nothing)] {
        let (admitted, holds) = admit_edit(&state, &checks, with_bucket).unwrap();
        assert_eq!((holds.blocks(), admitted.bucket.is_some()), (blocks, false));
    }
}

#[test]
fn retention_of_backups_restarts_nothing() {
    let edit = |raw: &mut KafkaCluster, weeks| {
        with_bucket(raw);
        (raw.spec.node_pools[0].replicas, raw.spec.image) = (3, Some("b:latest".to_owned()));
        let storage = raw.spec.tiered_storage.as_mut().unwrap();
        storage.backup.as_mut().unwrap().weekly_generations = Some(weeks);
    };
    let old = cluster(|raw| edit(raw, 4));
    let state = ClusterState { observed: before_roll(&old, &old), ..ClusterState::default() };
    let (admitted, _) = admit_edit(&state, &passed(), |raw| edit(raw, 52)).unwrap();
    assert_eq!(admitted.bucket, old.bucket);
    assert!(admitted.backup_retention.as_ref().unwrap().values().eq(["52"]));

    let [mut before, mut after] = [resource(), resource()];
    edit(&mut before, 4);
    edit(&mut after, 52);
    assert!(predict(Some(&before), &after).into_iter().map(|it| it.type_).eq([Reconfigure]));
}
