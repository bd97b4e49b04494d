use serde_json::json;

use super::*;
use crate::cluster::fixtures::{resource, with_restore};

/// A cluster that serves `old` while `fields` replace those of its spec.
pub(crate) fn edited(old: &KafkaCluster, fields: &str) -> ClusterView {
    let mut new = json!(old);
    json_patch::merge(&mut new["spec"], &serde_yaml::from_str(&format!("{{{fields}}}")).unwrap());
    let served = Arc::new(Served::requested(old));
    ClusterView::new(Arc::new(serde_json::from_value(new).unwrap()), Some(served))
}

#[test]
fn counts_added_brokers_at_once_unless_suspended_and_keeps_removed_ones() {
    let pools = "nodePools: [{name: new, firstNodeId: 0, replicas: 2, storage: {size: 1Gi}}]";
    let view = edited(&resource(), pools);
    assert_eq!(json!(view.pools()), json!({"brokers": [0], "new": [1]}));
    assert_eq!(view.retiring_pools(), ["brokers".to_owned()].into());
    let suspended = edited(&resource(), &format!("{pools}, suspend: true"));
    assert_eq!(json!(suspended.pools()), json!({"brokers": [0]}));
    assert!(suspended.retiring_pools().is_empty());
}

#[test]
fn limits_default_replicas_to_remaining_brokers() {
    let defaults = TopicDefaults { partitions: 2, replicas: 3 };
    let served = Served { defaults, ..Served::requested(&resource()) };
    let view = ClusterView::new(Arc::new(resource()), Some(Arc::new(served)));
    assert_eq!(view.topic_defaults(), TopicDefaults { partitions: 2, replicas: 1 });
}

#[test]
fn takes_restrictions_from_request() {
    let mut old = resource();
    with_restore(&mut old);
    old.spec.restore_from.as_mut().unwrap().keep_users = vec!["a".to_owned(), "b".to_owned()];
    let view = edited(
        &old,
        "suspend: true, restoreFrom: {keepUsers: [a]}, extensions: Disabled, \
         listeners: [{name: mtls, port: 9093, tls: true, authentication: {type: tls}}]",
    );
    assert_eq!(view.keep_users(), ["a"]);
    assert!(view.disables_extensions());
    assert!(view.may_have_listener(|it| it.authentication.is_some()));
    assert_eq!(view.listeners(), old.spec.listeners);
    assert_eq!(view.open_listener(), Some("clients"));
}

#[test]
fn protects_registry_and_bucket_until_their_removal_runs() {
    let mut old = resource();
    with_restore(&mut old);
    old.spec.schema_registry = Some(Default::default());
    let view = edited(&old, "suspend: true, schemaRegistry: null, tieredStorage: null");
    assert!(view.has_registry() && view.has_bucket());
    let plain = ClusterView::from(resource());
    assert!(!plain.has_registry() && !plain.has_bucket());
}
