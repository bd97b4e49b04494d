//! Group and consumer lag metrics.

use barnabas_metrics::LagMeter;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_server::http::HttpServer;
use barnabas_server::lag::measure;
use barnabas_wire::ErrorCode;

use super::broker::{self, TOPIC};
use super::client::{commit, join, sync};
use crate::support::{Broker, replica};

fn has(broker: &Broker, expected: &str) -> bool {
    broker.node.metrics().lines().any(|line| line == expected)
}

/// Appends two records to partition 0.
fn produce_two(broker: &Broker) {
    let replica = replica::find(&broker.node, TOPIC, 0);
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for value in [b"one", b"two"] {
        builder.append(broker.node.clock.wall_ms(), None, Some(value));
    }
    let records = builder.build().to_bytes();
    let clock = broker.node.clock.as_ref();
    replica.produce(&records, false, true, clock).expect("broker should be the leader");
    replica.sync(clock).expect("sync should succeed");
}

#[tokio::test]
async fn lag_follows_committed_offset() {
    let broker = broker::loaded().await;
    produce_two(&broker);
    let mut meter = LagMeter::default();
    for (offset, lag) in [(0, 2), (2, 0)] {
        assert_eq!(commit(&broker, "reader", TOPIC, offset).await, ErrorCode::NONE);
        measure(&broker.node, &mut meter).await;
        let labels = format!("{{consumergroup=\"reader\",topic=\"{TOPIC}\",partition=\"0\"}}");
        assert!(has(&broker, &format!("kafka_consumergroup_lag{labels} {lag}")));
        assert!(has(&broker, &format!("kafka_consumergroup_current_offset{labels} {offset}")));
    }
}

#[tokio::test]
async fn removes_series_of_deleted_topics_and_moved_groups() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, "reader", TOPIC, 0).await, ErrorCode::NONE);
    let mut meter = LagMeter::default();
    let of_topic = format!("{{consumergroup=\"reader\",topic=\"{TOPIC}\"");
    measure(&broker.node, &mut meter).await;
    assert!(broker.node.metrics().contains(&of_topic));
    broker.delete_topic().await;
    measure(&broker.node, &mut meter).await;
    let metrics = broker.node.metrics();
    assert!(!metrics.contains(&of_topic) && metrics.contains("consumergroup=\"reader\""));
    broker.lose_leadership().await;
    measure(&broker.node, &mut meter).await;
    assert!(!broker.node.metrics().contains("consumergroup="), "another broker has the group");
}

#[tokio::test]
async fn groups_and_rebalances_are_counted() {
    let broker = broker::loaded().await;
    let joined = join(&broker).await;
    sync(&broker, &joined).await;
    let metrics = "kafka_server_group_coordinator_metrics";
    assert!(has(&broker, &format!("{metrics}_group_count{{protocol=\"classic\"}} 1")));
    assert!(has(&broker, &format!("{metrics}_classic_group_count{{state=\"Stable\"}} 1")));
    assert!(has(&broker, &format!("{metrics}_group_completed_rebalance_count 1")));
    assert!(has(&broker, &format!("{metrics}_num_partitions{{state=\"active\"}} 4")));
    broker.lose_leadership().await;
    assert!(has(&broker, &format!("{metrics}_num_partitions{{state=\"active\"}} 0")));
}
