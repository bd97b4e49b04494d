use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;

/// `base` with the top-level fields of `changes`.
fn spec<T: DeserializeOwned>(mut base: Value, changes: &Value) -> T {
    base.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    serde_json::from_value(base).unwrap()
}

fn text(losses: &[Loss]) -> String {
    let line = |it: &Loss| format!("{:?} {}: {} > {}", it.type_, it.reason, it.from, it.to);
    losses.iter().map(line).collect::<Vec<_>>().join("; ")
}

fn topic(changes: &Value) -> KafkaTopic {
    KafkaTopic::new("t", spec(json!({"clusterRef": {"name": "c"}}), changes))
}

#[test]
fn lists_losses_of_cluster() {
    let pool = |storage: Value| json!({"nodePools": [{"name": "a", "storage": storage}]});
    let backup = |it: Value| json!({"tieredStorage": {"url": "s3://a/b", "backup": it}});
    let cluster = |changes: &Value| -> KafkaClusterSpec {
        let mut base = pool(json!({"size": "1Gi"}));
        base["listeners"] = json!([]);
        base["tieredStorage"] = backup(json!({"dailyGenerations": 7}))["tieredStorage"].take();
        spec(base, changes)
    };
    for (edit, expected) in [
        (pool(json!({"size": "1024Mi"})), ""),
        (pool(json!({"size": "1Ti"})), "ExpandVolumes storage.size of pool a: 1Gi > 1Ti"),
        (
            pool(json!({"size": "1Gi", "autoExpand": {"maxSize": "9Gi"}})),
            "ExpandVolumes storage.autoExpand.maxSize of pool a: 1Gi > 9Gi",
        ),
        (json!({"config": {"log.retention.hours": -1}}), ""),
        (
            json!({"config": {"log.retention.ms": 168}}),
            "DeleteRecords log.retention.ms of the cluster: 604800000 > 168",
        ),
        (
            json!({"config": {"log.retention.bytes": 5, "log.cleanup.policy": "compact"}}),
            "DeleteRecords log.cleanup.policy of the cluster: delete > compact; \
             DeleteRecords log.retention.bytes of the cluster: -1 > 5",
        ),
        (
            json!({"config": {"offsets.retention.minutes": 7}}),
            "DeleteOffsets offsets.retention.minutes of the cluster: 10080 > 7",
        ),
        (backup(json!({"dailyGenerations": 8, "generations": 12})), ""),
        (
            backup(json!({"generations": 1})),
            "DiscardBackups tieredStorage.backup.generations: 12 > 1; \
             DiscardBackups tieredStorage.backup.dailyGenerations: 7 > 0",
        ),
        (
            backup(json!({
                "dailyGenerations": 7, "deletedTopicRetentionHours": 0, "intervalSeconds": 5,
            })),
            "DiscardBackups tieredStorage.backup.deletedTopicRetentionHours: 168 > 0; \
             DiscardBackups tieredStorage.backup.intervalSeconds: 300 > 5",
        ),
    ] {
        assert_eq!(text(&of_cluster(&cluster(&json!({})), &cluster(&edit))), expected);
    }
}

#[test]
fn compares_effective_configs_of_topic() {
    let inherited = defaults(&[("log.retention.hours".to_owned(), "1".to_owned())].into());
    let effective = |it: Value| configs_of(&topic(&json!({"config": it})), inherited.clone());
    for (old, new, expected) in [
        (json!({}), json!({"retention.ms": 7}), Some("retention.ms of topic t: 3600000 > 7")),
        (json!({"retention.ms": -1}), json!({}), Some("retention.ms of topic t: -1 > 3600000")),
        (json!({"retention.ms": 7}), json!({}), None),
        (json!({POLICY: "compact"}), json!({POLICY: "compact", "retention.ms": 7}), None),
        (
            json!({POLICY: "compact"}),
            json!({}),
            Some("cleanup.policy of topic t: compact > delete"),
        ),
        (json!({POLICY: "compact,delete"}), json!({}), None),
        (json!({}), json!({"local.retention.ms": 7}), None),
        (
            json!({TIERED: "true"}),
            json!({TIERED: "true", "local.retention.ms": 7}),
            Some("local.retention.ms of topic t: -2 > 7"),
        ),
        (
            json!({TIERED: "true"}),
            json!({}),
            Some("remote.storage.enable of topic t: true > false"),
        ),
    ] {
        let found = text(&of_configs("t", &effective(old), &effective(new)));
        assert_eq!(found, expected.map_or_default(|it| format!("DeleteRecords {it}")));
    }
}

#[test]
fn lists_cut_over_and_possibly_shorter_retention_of_link() {
    let link = |changes: &Value| -> KafkaClusterLinkSpec {
        let source = json!({"bootstrapServers": "a:1"});
        spec(json!({"clusterRef": {"name": "c"}, "source": source, "topics": ["*"]}), changes)
    };
    let retention = |ms: i64| json!({"topicConfig": {"retention.ms": ms}});
    for (old, new, expected) in [
        (json!({}), json!({"state": "Paused"}), ""),
        (
            json!({}),
            json!({"state": "FailedOver"}),
            "EndLink state of link l: Mirroring > FailedOver",
        ),
        (json!({}), retention(-1), ""),
        (retention(5), retention(6), ""),
        (
            retention(-1),
            json!({}),
            "DeleteRecords topicConfig retention.ms of link l: -1 > the source's",
        ),
        (
            json!({}),
            json!({"followLogStart": ["*"]}),
            "DeleteRecords followLogStart of link l:  > *",
        ),
    ] {
        assert_eq!(text(&of_link("l", &link(&old), &link(&new))), expected);
    }
}
