use barnabas_balancer::{Partition, Shortage};
use serde_json::{Value, json};

use super::*;

const GIB: i64 = 1 << 30;

/// The partitions and the GiB of each row.
type Rows = Result<Vec<(i32, i64)>, Shortage>;

fn cluster(first: i32, replicas: i32, size: &str) -> KafkaCluster {
    let pool =
        json!({"name": "a", "firstNodeId": first, "replicas": replicas, "storage": {"size": size}});
    let spec = json!({"nodePools": [pool], "listeners": []});
    KafkaCluster::new("events", serde_json::from_value(spec).unwrap())
}

fn topic(replicas: i32, placement: &Value) -> [KafkaTopic; 1] {
    let spec =
        json!({"clusterRef": {"name": "events"}, "replicas": replicas, "placement": placement});
    [KafkaTopic::new("t", serde_json::from_value(spec).unwrap())]
}

/// Edits three brokers in three racks, which each hold all six 1 GiB partitions of one topic.
fn rows(name: &str, new: &KafkaCluster, edited: &[KafkaTopic], stored: &[KafkaTopic]) -> Rows {
    let broker = |id| Broker { id, rack: Some(format!("zone-{id}")), ..Broker::default() };
    let partition = |index| Partition {
        topic: name.to_owned(),
        index,
        replicas: (index..index + 3).map(|it| it % 3).collect(),
        isr: vec![0, 1, 2],
        leader: Some(index % 3),
        size_bytes: GIB.unsigned_abs(),
        ..Partition::default()
    };
    let model = Model {
        brokers: (0..3).map(broker).collect(),
        partitions: (0..6).map(partition).collect(),
    };
    let change = Change { old: &cluster(0, 3, "99Gi"), new, edited, stored };
    let actions = change.moves(model).map_err(|it| it.shortage)?;
    Ok(actions.iter().map(|it| (it.partitions.unwrap(), it.bytes.unwrap() / GIB)).collect())
}

#[test]
fn replacement_pool_needs_capacity_racks_and_placement() {
    let mut new = cluster(100, 3, "99Gi");
    assert_eq!(rows("t", &new, &[], &[]), Ok(vec![(6, 18)]));
    let small = rows("t", &cluster(100, 3, "2Gi"), &[], &[]);
    assert!(matches!(small, Err(Shortage::Capacity { .. })), "{small:?}");
    let pinned = topic(3, &json!({"pools": ["old"]}));
    assert_eq!(rows("t", &new, &[], &pinned), Err(Shortage::Brokers { needed: 3, available: 0 }));
    assert_eq!(rows("t", &new, &topic(3, &Value::Null), &pinned), Ok(vec![(6, 18)]));
    new.spec.node_pools[0].rack = Some("zone-0".to_owned());
    assert_eq!(rows("t", &new, &[], &[]), Err(Shortage::Racks { needed: 3, available: 1 }));
}

#[test]
fn scale_in_needs_lower_factor_except_for_internal_topics() {
    let new = cluster(0, 2, "99Gi");
    assert_eq!(rows("t", &new, &[], &[]), Err(Shortage::Brokers { needed: 3, available: 2 }));
    assert_eq!(rows("t", &new, &topic(2, &Value::Null), &[]), Ok(vec![(6, 0)]));
    assert_eq!(rows("__consumer_offsets", &new, &[], &[]), Ok(vec![(6, 0)]));
    assert_eq!(rows(PROBE_TOPIC, &new, &[], &[]), Ok(Vec::new()));
}

#[test]
fn schemas_topic_follows_scale_in_only_with_registry() {
    let mut new = cluster(0, 2, "99Gi");
    let shortage = Shortage::Brokers { needed: 3, available: 2 };
    assert_eq!(rows("_schemas", &new, &[], &[]), Err(shortage));
    new.spec.schema_registry = serde_json::from_value(json!({})).unwrap();
    assert_eq!(rows("_schemas", &new, &[], &[]), Ok(vec![(6, 0)]));
}

#[test]
fn scale_out_moves_only_for_auto_mode_or_a_topic() {
    let mut new = cluster(0, 6, "99Gi");
    assert_eq!(rows("t", &new, &[], &[]), Ok(Vec::new()));
    assert_eq!(rows("t", &new, &topic(4, &Value::Null), &[]), Ok(vec![(6, 6)]));
    new.spec.balancing = serde_json::from_value(json!({"mode": "Auto"})).unwrap();
    assert_eq!(rows("t", &new, &[], &[]).unwrap()[0].1, 9);
}
