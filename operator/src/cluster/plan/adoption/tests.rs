use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{Adoption, Layout};
use kube::ResourceExt;
use serde_json::{Value, json};

use super::super::admission::Admitted;
use super::super::roll::tests::healthy;
use super::super::{claims, recovery};
use super::*;
use crate::cluster::fixtures::{ID, cluster, running, spec};
use crate::cluster::resources::build;
use crate::cluster::resources::pod::CONFIG;
use crate::cluster::state::live::KafkaState;
use crate::kafka::OwnLevels;

const SPEC: &str = "
layout: Strimzi
authorization: {superUsers: [CN=admin]}
nodePools: [{name: dual, replicas: 3, storage: {size: 1Gi, volumeId: 0, deleteClaim: true}}]
listeners:
- {name: plain, port: 9092}
- {name: tls, port: 9093, tls: true, authentication: {type: tls}}
- name: external
  port: 9094
  type: nodePort
  allowPlaintext: true
  authentication: {type: scram-sha-512}
";

fn adopted(raw: &mut KafkaCluster) {
    raw.spec = serde_yaml::from_str(SPEC).unwrap();
    raw.spec.cluster_id = Some(ID.to_owned());
}

/// The desired and the healthy current state, while Strimzi runs the `foreign` nodes.
fn mixed(foreign: &[i32], next: Option<i32>) -> (DesiredState, ClusterState) {
    let admitted = Admitted::unchecked(&spec(|raw| {
        adopted(raw);
        raw.spec.listeners.pop();
        raw.spec.adoption =
            Some(Adoption { foreign_nodes: foreign.to_vec(), next, confirmed: None });
    }));
    let live = Some(KafkaState { has_static_quorum: true, ..healthy() });
    let mut state = ClusterState { live, ..ClusterState::default() };
    state.remembered.quorum_formed = true;
    state.observed = running(&admitted.desired_state(&state).unwrap().target);
    state.observed.claims.clear();
    for id in foreign {
        state.observed.pods.get_mut(&format!("events-dual-{id}")).unwrap().labels_mut().clear();
    }
    (admitted.desired_state(&state).unwrap(), state)
}

fn object(target: &Target, kind: &str, name: &str) -> Value {
    build(target).into_iter().find(|it| it.api.kind == kind && it.name == name).unwrap().value
}

fn config(target: &Target) -> String {
    let set = object(&target.clone(), "StatefulSet", "events-dual");
    set["spec"]["template"]["metadata"]["annotations"][CONFIG].as_str().unwrap().to_owned()
}

#[test]
fn layout_has_strimzis_names() {
    let target = cluster(adopted);
    let services = build(&target).into_iter().filter(|it| it.api.kind == "Service");
    let expected = [
        "events-kafka-brokers",
        "events-kafka-bootstrap",
        "events-dual-0",
        "events-dual-1",
        "events-dual-2",
        "events-kafka-external-bootstrap",
    ];
    assert_eq!(Vec::from_iter(services.map(|it| it.name)), expected);
    assert_eq!(target.pools[0].claim(2), "data-0-events-dual-2");
    let pod = &object(&target, "StatefulSet", "events-dual")["spec"]["template"];
    assert_eq!(pod["metadata"]["labels"]["strimzi.io/broker-role"], "true");
    assert!(pod["metadata"]["labels"]["strimzi.io/pool-name"].is_null());
    let context = &pod["spec"]["securityContext"];
    assert_eq!(json!([context["runAsUser"], context["fsGroup"]]), json!([1001, 0]));
    let arguments = pod["spec"]["containers"][0]["args"].to_string();
    assert!(arguments.contains("log.dirs=/var/lib/barnabas/kafka-log$(NODE_ID)"), "{arguments}");
    let protocols = "=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL,PLAIN-9092:PLAINTEXT,\
                     TLS-9093:SSL,EXTERNAL-9094:SASL_PLAINTEXT\n";
    assert!(config(&target).contains(protocols), "{}", config(&target));
}

#[test]
fn authorization_follows_strimzis_and_not_the_listeners() {
    let text = config(&cluster(adopted));
    let users = text.lines().find_map(|it| it.strip_prefix("super.users=")).unwrap();
    assert!(users.contains("User:CN=events-entity-user-operator,O=io.strimzi;"), "{users}");
    assert!(users.ends_with(";User:CN=admin") && !users.contains("ANONYMOUS"), "{users}");
    let with = |authorization: Value| {
        config(&cluster(|raw| {
            adopted(raw);
            raw.spec.authorization = serde_json::from_value(authorization).unwrap();
        }))
    };
    assert!(!with(json!({"type": "none"})).contains("authorizer"));
    assert!(with(Value::Null).contains("authorizer"));
}

#[test]
fn runs_only_own_nodes_and_touches_nothing_of_strimzi() {
    let (desired, state) = mixed(&[0, 1], None);
    let kinds = Vec::from_iter(desired.objects.iter().map(|it| it.api.kind.as_str()));
    assert_eq!(kinds, ["ServiceAccount", "NetworkPolicy", "ConfigMap", "StatefulSet"]);
    let set = &desired.objects[3].value["spec"];
    assert_eq!(json!([set["ordinals"]["start"], set["replicas"]]), json!([2, 1]));
    let voters = desired.objects[2].value["data"]["static-voters"].as_str().unwrap();
    assert!(
        voters.starts_with("0@events-dual-0.events-kafka-brokers.kafka.svc:9090,1@"),
        "{voters}"
    );
    let planned = plan(&desired, &state).unwrap();
    assert_eq!((planned.steps, planned.progress.0), (Vec::new(), Reason::Adopting));
    assert_eq!(claims::steps(&desired.target, &state.observed), []);
}

#[test]
fn node_may_stop_only_while_the_others_are_in_sync() {
    for id in [1, 2] {
        let (desired, mut state) = mixed(&[0, 1], Some(id));
        assert_eq!(plan(&desired, &state).unwrap().progress.0, Reason::NodeMayStop);
        state.live.as_mut().unwrap().partitions[0].isr = vec![1, 2];
        let (reason, message) = plan(&desired, &state).unwrap().progress;
        assert_eq!(
            (reason, &*message),
            (Reason::RollingUpdate, "1 partitions of broker 0 are catching up")
        );
        state.live = None;
        assert_eq!(plan(&desired, &state).unwrap().progress.0, Reason::RollPaused);
    }
}

#[test]
fn no_node_stops_while_kafka_could_not_join() {
    let (desired, mut state) = mixed(&[], Some(0));
    let levels = OwnLevels { format: 1, extensions: 2, obstacle: None };
    state.live.as_mut().unwrap().own_levels = Some(levels);
    let (reason, message) = plan(&desired, &state).unwrap().progress;
    assert!(reason == Reason::RollPaused && message.contains("feature downgrade"), "{message}");
}

#[test]
fn strimzis_volumes_need_the_layout_and_the_cluster_id() {
    let conflict = |edit: fn(&mut KafkaCluster)| {
        let labels = json!({"strimzi.io/cluster": "events", "strimzi.io/pool-name": "dual"});
        let claim = json!({"metadata": {"labels": labels}});
        let mut state = ClusterState::default();
        state
            .observed
            .claims
            .insert("data-events-dual-0".into(), serde_json::from_value(claim).unwrap());
        let spec = spec(|raw| {
            adopted(raw);
            raw.spec.node_pools[0].storage.volume_id = None;
            edit(raw);
        });
        recovery::check_layout(&spec, &state.observed).is_some()
    };
    assert!(!conflict(|_| {}));
    assert!(conflict(|raw| raw.spec.layout = Some(Layout::Barnabas)));
    assert!(conflict(|raw| raw.spec.cluster_id = None));
    assert!(conflict(|raw| raw.spec.node_pools[0].storage.volume_id = Some(0)));
}

#[test]
fn confirmed_cluster_releases_pvcs_that_strimzi_took_back() {
    let owner = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaNodePool", "name": "dual", "uid": "1",
    });
    let claim = json!({"metadata": {"name": "data-0-events-dual-0", "ownerReferences": [owner]}});
    let mut state = ClusterState::default();
    state
        .observed
        .claims
        .insert("data-0-events-dual-0".into(), serde_json::from_value(claim).unwrap());
    let steps = format!("{:?}", claims::steps(&spec(adopted), &state.observed));
    assert!(steps.contains(r#""ownerReferences": Array []"#), "{steps}");
}
