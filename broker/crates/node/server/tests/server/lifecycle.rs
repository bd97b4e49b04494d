//! Registration, topic creation, shutdown and restart of a single-node cluster.

use std::path::Path;
use std::sync::Arc;

use barnabas_controller::Request;
use barnabas_metadata_log::MetadataOptions;
use barnabas_partitions::Replica;
use barnabas_replication::Partition;
use barnabas_runtime::SystemClock;
use barnabas_server::http::BrokerState;
use barnabas_server::lifecycle::{LifecycleError, Registration};
use barnabas_storage::RealDisk;
use barnabas_wire::{ErrorCode, Uuid};

use super::support::{StandaloneBroker, registration, replica, requests};

const DIR_ID: Uuid = Uuid([7; 16]);

async fn start(dir: &Path) -> StandaloneBroker {
    start_with_snapshots_after(dir, u64::MAX).await
}

/// Starts a broker that takes a metadata snapshot every `snapshot_bytes`.
async fn start_with_snapshots_after(dir: &Path, snapshot_bytes: u64) -> StandaloneBroker {
    let (disk, clock) = (Arc::new(RealDisk), Arc::new(SystemClock::default()));
    let metadata = MetadataOptions::standalone(disk, clock, dir.to_path_buf(), DIR_ID);
    let metadata = MetadataOptions { snapshot_bytes, ..metadata };
    let broker = StandaloneBroker::start(&[(dir, DIR_ID)], metadata).await;
    assert_eq!(broker.node.monitoring.health.state(), BrokerState::Running);
    broker
}

/// Whether the broker leads the first partition of a topic.
fn leads(broker: &StandaloneBroker, topic: &str) -> bool {
    let replica =
        broker.node.replicas.partitions.by_name(&broker.node.cluster.image.load(), topic, 0);
    replica.is_some_and(|replica| replica.inspect(Partition::is_leader))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn topic_is_usable_once_creation_returns() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    assert_eq!(broker.create("one", 2).await, ErrorCode::NONE);
    assert!(leads(&broker, "one"));
    assert_eq!(broker.create("one", 2).await, ErrorCode::TOPIC_ALREADY_EXISTS);
    let stale_replicas = broker.node.replicas.partitions.all();
    broker.delete("one").await;
    let leads = |replica: &Arc<Replica>| replica.inspect(Partition::is_leader);
    assert!(
        !stale_replicas.iter().any(leads),
        "a stale replica handle would wait for acknowledgements"
    );
    assert!(broker.node.cluster.image.load().topics.is_empty());
    assert!(broker.node.replicas.partitions.all().is_empty());
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn regains_leadership_in_later_epoch_after_clean_shutdown() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    broker.create("kept", 2).await;
    let epoch = broker.lifecycle.broker_epoch();
    broker.stop().await;
    assert!(dir.path().join(".kafka_cleanshutdown").exists());
    let broker = start(dir.path()).await;
    assert!(broker.lifecycle.broker_epoch() > epoch);
    assert!(leads(&broker, "kept"));
    broker.stop().await;
}

/// A topic recreated after the last snapshot keeps its records, although the snapshot contains the
/// old topic.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recreated_topic_survives_restart() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start_with_snapshots_after(dir.path(), 1).await;
    broker.create("t", 2).await;
    broker.stop().await;
    let broker = start(dir.path()).await;
    broker.delete("t").await;
    broker.create("t", 2).await;
    let replica = |broker: &StandaloneBroker| replica::find(&broker.node, "t", 0);
    let records = requests::plain_record(0, b"value");
    replica(&broker).produce(&records, true, true, broker.node.clock.as_ref()).unwrap();
    broker.stop().await;
    let broker = start(dir.path()).await;
    assert_eq!(replica(&broker).log.end_offset(), 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replaced_broker_resigns_leadership_and_fails() {
    let dir = tempfile::tempdir().unwrap();
    let broker = start(dir.path()).await;
    broker.create("t", 2).await;
    assert!(leads(&broker, "t"));
    // Simulate a pause during which another process registers with the same broker ID.
    let broker_epoch = broker.lifecycle.broker_epoch();
    let unreachable = Request::BrokerUnreachable { broker_id: 1, broker_epoch };
    broker.lifecycle.link().submit(unreachable).await.unwrap();
    let other = Registration { log_dirs: vec![DIR_ID], ..registration(&[]) };
    let other = other.request(Uuid([9; 16]), 0, None);
    let registered = broker.node.cluster.controller.call(other).await.unwrap();
    assert_eq!(registered.error_code, ErrorCode::NONE);
    let error = broker.lifecycle.failed().await;
    assert!(matches!(error, LifecycleError::Replaced(1)), "{error}");
    assert!(!leads(&broker, "t"));
    broker.stop().await;
}
