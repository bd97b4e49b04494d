//! Direct access to a node's replicas.

use std::sync::Arc;
use std::time::Duration;

use barnabas_partitions::{AppendSource, CleanerSettings, Replica, clean_logs};
use barnabas_records::{BatchOptions, ControlType, EncodedBatch, EndTxnMarker};
use barnabas_server::Node;
use barnabas_storage::Origin;

use super::requests;

pub(crate) fn find(node: &Node, topic: &str, partition: i32) -> Arc<Replica> {
    let image = node.cluster.image.load();
    node.replicas.partitions.by_name(&image, topic, partition).expect("replica should exist")
}

/// Appends a batch without the checks of a Produce request.
pub(crate) fn append(node: &Node, replica: &Replica, batch: EncodedBatch) {
    let source = AppendSource { origin: Origin::Replication, acks_all: false, leader_epoch: None };
    let waiters = &node.replicas.partitions.waiters;
    replica.append(&[batch], source, node.clock.as_ref(), waiters).unwrap();
    replica.sync(node.clock.as_ref()).unwrap();
}

/// The marker that ends a transaction of a producer in epoch 0.
pub(crate) fn marker(producer_id: i64, kind: ControlType, timestamp_ms: i64) -> EncodedBatch {
    let options = BatchOptions { control: true, ..requests::transactional(producer_id, -1) };
    let value = EndTxnMarker { coordinator_epoch: 0 }.encode();
    requests::record(options, timestamp_ms, Some(&kind.key()), Some(&value))
}

pub(crate) fn start_cleaner(node: &Node) {
    let defaults = CleanerSettings::new(&node.cluster.static_config);
    let settings = CleanerSettings { backoff: Duration::from_millis(5), ..defaults };
    node.replicas.partitions.cleaner.set(settings, node.clock.monotonic_ms());
    tokio::spawn(clean_logs(Arc::clone(&node.replicas.partitions)));
}
