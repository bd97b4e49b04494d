use k8s_openapi::api::core::v1::PersistentVolumeClaim;
use serde_json::json;

use super::*;
use crate::cluster::fixtures::{cluster, running};
use crate::cluster::resources::MOVING;
use crate::cluster::resources::pod::template;
use crate::cluster::target::Target;

const OPEN: &str = "{name: open, port: 9092}";
const OLD: &str = "{name: old, port: 9093, tls: true, authentication: {type: scram-sha-256}}";
const NEW: &str = "{name: new, port: 9094, tls: true, authentication: {type: scram-sha-512}}";

/// Three brokers with these listeners, and with `fields` in the spec.
fn with(listeners: &[&str], fields: &str) -> Target {
    cluster(|raw| {
        raw.spec.node_pools[0].replicas = 3;
        let edit = format!("{{listeners: [{}], {fields}}}", listeners.join(", "));
        let mut spec = json!(raw.spec);
        json_patch::merge(&mut spec, &serde_yaml::from_str(&edit).unwrap());
        raw.spec = serde_json::from_value(spec).unwrap();
    })
}

/// A rolling update from `old` to `new` that has reached this many brokers.
fn rolling(old: &Target, new: &Target, updated: i32) -> Observed {
    let mut observed = running(new);
    for (id, pool) in new.nodes() {
        let metadata = template(if id < updated { new } else { old }, pool).metadata.unwrap();
        observed.pods.get_mut(&pool.pod(id)).unwrap().metadata.annotations = metadata.annotations;
    }
    observed
}

fn served(spec: &Spec, observed: &Observed) -> Served {
    super::served(spec, &History::read(spec, observed), observed)
}

fn names(spec: &Spec, observed: &Observed) -> Vec<String> {
    served(spec, observed).listeners.into_iter().map(|it| it.name).collect()
}

#[test]
fn serves_added_listener_once_last_old_broker_stops() {
    let (old, new) = (with(&[OLD], ""), with(&[NEW, OLD], ""));
    let mut observed = rolling(&old, &new, 2);
    assert_eq!(names(&new, &observed), ["old"]);
    let last = observed.pods.get_mut("events-brokers-2").unwrap();
    last.metadata.deletion_timestamp =
        serde_json::from_value(json!("2026-11-21T12:00:00Z")).unwrap();
    assert_eq!(names(&new, &observed), ["new", "old"]);
}

#[test]
fn follows_templates_without_pods_and_request_without_either() {
    let (old, new) = (with(&[OLD], ""), with(&[NEW, OLD], ""));
    let stopped = Observed { pods: Default::default(), ..running(&old) };
    assert_eq!(names(&new, &stopped), ["old"]);
    assert_eq!(names(&new, &Observed::default()), ["new", "old"]);
}

#[test]
fn serves_replacement_at_once_only_if_its_clients_have_no_other_listener() {
    let external = "{name: ext, port: 9095, type: loadBalancer, tls: true, \
        authentication: {type: scram-sha-512}}";
    let other = "{name: other, port: 9096, tls: true, authentication: {type: scram-sha-512}}";
    let second_open = "{name: second, port: 9097}";
    for (old, new, expected) in [
        ([OPEN, OLD], [OPEN, NEW], &["open", "new"][..]),
        ([OLD, external], [NEW, external], &["new", "ext"]),
        ([OLD, other], [NEW, other], &["other"]),
        ([OPEN, OLD], [NEW, OLD], &["old"]),
        ([OPEN, second_open], [OPEN, NEW], &["open"]),
    ] {
        let (old, new) = (with(&old, ""), with(&new, ""));
        assert_eq!(names(&new, &rolling(&old, &new, 0)), expected);
    }
}

#[test]
fn adds_and_moves_http_api_after_last_restart() {
    let on = |name: &str| with(&[OPEN, OLD], &format!("restProxy: {{listener: {name}}}"));
    let listener = |old: &Target, updated| {
        let new = on("old");
        served(&new, &rolling(old, &new, updated)).http_apis.pop().map(|it| it.listener)
    };
    assert_eq!(listener(&with(&[OPEN, OLD], ""), 2), None);
    assert_eq!(listener(&on("open"), 2).unwrap(), "open");
    assert_eq!(listener(&on("open"), 3).unwrap(), "old");
}

#[test]
fn takes_safer_topic_defaults_during_rolling_update() {
    let old = with(&[OPEN], "config: {num.partitions: 2}");
    let new = with(&[OPEN], "config: {num.partitions: 6, default.replication.factor: 2}");
    let defaults = |updated| served(&new, &rolling(&old, &new, updated)).defaults;
    assert_eq!(defaults(2), TopicDefaults { partitions: 2, replicas: 3 });
    assert_eq!(defaults(3), TopicDefaults { partitions: 6, replicas: 2 });
}

#[test]
fn keeps_surplus_broker_until_it_is_cordoned() {
    let mut smaller = with(&[OPEN], "");
    let mut observed = running(&smaller);
    smaller.pools[0].replicas = 2;
    let mut brokers = |mark: Option<&str>| {
        let mut claim = PersistentVolumeClaim::default();
        claim.annotations_mut().extend(mark.map(|it| (LEAVING.to_owned(), it.to_owned())));
        observed.claims.insert(smaller.pools[0].claim(2), claim);
        let served = served(&smaller, &observed);
        (served.pools["brokers"].len(), served.drained.len())
    };
    assert_eq!(brokers(None), (3, 0));
    assert_eq!(brokers(Some(DRAINED)), (3, 1));
    assert_eq!(brokers(Some(MOVING)), (2, 0));
}
