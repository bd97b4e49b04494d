//! On a full volume, transactions still complete and the controller is notified.

use barnabas_partitions::{AppendSource, PartitionError, Replica, SpaceReport};
use barnabas_records::{BatchOptions, ControlType, EncodedBatch, EndTxnMarker};
use barnabas_storage::{Origin, SimDisk};
use barnabas_wire::ErrorCode;
use bytes::Bytes;

use super::{DiskBroker, id};
use crate::support::{TIMEOUT, replica, requests, until};

/// The records are from 1970, and a full volume applies retention at once.
const KEEP: (&str, &str) = ("retention.ms", "-1");

fn data(base_offset: i64) -> EncodedBatch {
    requests::record(transactional(base_offset, 0), 0, None, Some(b"in a transaction"))
}

/// An abort marker whose timestamp is late enough to roll the segment.
fn marker(base_offset: i64) -> EncodedBatch {
    let options = BatchOptions { control: true, ..transactional(base_offset, -1) };
    let value = EndTxnMarker { coordinator_epoch: 0 }.encode();
    requests::record(options, 1 << 40, Some(&ControlType::Abort.key()), Some(&value))
}

fn transactional(base_offset: i64, sequence: i32) -> BatchOptions {
    BatchOptions { base_offset, partition_leader_epoch: 0, ..requests::transactional(7, sequence) }
}

impl DiskBroker {
    /// Fills the volume with the records of another topic.
    async fn fill(&self) {
        self.create("filler", 1).await;
        let filler = replica::find(&self.node, "filler", 0);
        self.disk.limit_capacity(400_000);
        // The first sync creates the journal, which would otherwise take the reserve afterwards.
        self.produce(&filler).expect("an empty volume should have space");
        until("the first sync", async || filler.high_watermark() == 1).await;
        while self.produce(&filler).is_ok() {}
    }

    fn append(
        &self,
        replica: &Replica,
        batch: EncodedBatch,
        origin: Origin,
    ) -> Result<(), PartitionError> {
        let source = AppendSource { origin, acks_all: true, leader_epoch: None };
        let waiters = &self.node.replicas.partitions.waiters;
        replica.append(&[batch], source, self.node.clock.as_ref(), waiters).map(drop)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_appends_marker_on_full_volume() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    let configs = [("segment.ms", "1000"), KEEP];
    assert_eq!(broker.create_with("t", 1, &configs).await, ErrorCode::NONE);
    let replica = broker.in_dir("/a");
    // Set the limit before the first append, which reads the free space.
    broker.disk.limit_capacity(400_000);
    broker.append(&replica, data(0), Origin::Replication).unwrap();
    broker.fill().await;
    assert!(matches!(broker.produce(&replica), Err(PartitionError::NoSpace)));
    assert_eq!(replica.last_stable_offset(), 0);
    broker.append(&replica, marker(0), Origin::Coordinator).unwrap();
    crate::support::until("the marker", async || replica.last_stable_offset() == 2).await;
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_stores_marker_and_preceding_records_on_full_volume() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    assert_eq!(broker.create_with("t", 1, &[KEEP]).await, ErrorCode::NONE);
    let replica = broker.in_dir("/a");
    broker.fill().await;
    let store = |batches: &[Bytes]| {
        replica.store(&Bytes::from(batches.concat()), 0, broker.node.clock.as_ref())
    };
    let plain = |base_offset| {
        let options = BatchOptions { base_offset, partition_leader_epoch: 0, ..Default::default() };
        requests::record(options, 0, None, Some(b"plain")).to_bytes()
    };
    assert!(matches!(store(&[plain(0)]), Err(PartitionError::NoSpace)));
    store(&[data(0).to_bytes()]).unwrap();
    store(&[plain(1)]).unwrap();
    store(&[plain(2), marker(3).to_bytes()]).unwrap();
    replica.log.set_high_watermark(4);
    assert_eq!((replica.log.end_offset(), replica.log.first_unstable_offset()), (4, None));
    assert!(matches!(store(&[plain(4)]), Err(PartitionError::NoSpace)));
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn updates_space_report_without_appends() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    let until = async |expected: SpaceReport| {
        let reported =
            async { while broker.node.replicas.partitions.space_report().await != expected {} };
        tokio::time::timeout(TIMEOUT, reported).await.unwrap();
    };
    broker.fill().await;
    until(SpaceReport { full: vec![id(0)], spacious: Vec::new() }).await;
    broker.disk.limit_capacity(440_000);
    until(SpaceReport::default()).await;
    broker.disk.limit_capacity(1 << 30);
    until(SpaceReport { full: Vec::new(), spacious: vec![id(0)] }).await;
    broker.disk.limit_capacity(360_000);
    until(SpaceReport { full: vec![id(0)], spacious: Vec::new() }).await;
    broker.disk.limit_capacity(1 << 30);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn volume_smaller_than_a_segment_stays_writable() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    assert_eq!(
        broker.create_with("t", 1, &[("retention.bytes", "2000000")]).await,
        ErrorCode::NONE
    );
    broker.disk.limit_capacity(16_000_000);
    let (replica, clock) = (broker.in_dir("/a"), broker.node.clock.as_ref());
    let batch = requests::plain_record(clock.wall_ms(), &vec![7; 500_000]);
    for _ in 0..100 {
        until("free space", async || {
            broker.node.replicas.partitions.space_report().await;
            replica.log.segments().last().is_some_and(|active| active.size < 5_000_000)
                && replica.produce(&batch, false, true, clock).is_ok()
        })
        .await;
    }
    assert!(replica.log.size() >= 2_000_000);
    broker.stop().await;
}
