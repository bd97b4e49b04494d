//! Brokers with multiple log directories, including failed and full directories.

mod full;
mod loss;

use std::io::IoSlice;
use std::ops::Deref;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata_log::MetadataOptions;
use barnabas_partitions::{
    DirectoryFailure, Interest, MoveError, PartitionError, Produced, ReadKind, ReadParams,
    ReadResult, Replica, Watch,
};
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_replication::SessionPosition;
use barnabas_runtime::SystemClock;
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::disk::{CrashKind, Fault as DiskFault, FaultKind, OpenMode};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::{ErrorCode, Uuid};

use super::support::{StandaloneBroker, TIMEOUT, replica, requests};

const DIRS: [&str; 2] = ["/a", "/b"];

fn id(index: usize) -> Uuid {
    Uuid([u8::try_from(index).unwrap() + 7; 16])
}

struct DiskBroker {
    inner: StandaloneBroker,
    disk: SimDisk,
}

impl Deref for DiskBroker {
    type Target = StandaloneBroker;

    fn deref(&self) -> &StandaloneBroker {
        &self.inner
    }
}

impl DiskBroker {
    async fn start(disk: SimDisk) -> Self {
        Self::start_on(disk, &DIRS).await
    }

    /// Starts a new broker with the topic `t`.
    async fn with_topic(partitions: i32) -> Self {
        let broker = Self::start(SimDisk::new(1)).await;
        broker.create("t", partitions).await;
        broker
    }

    /// Starts a broker on the given log directories.
    async fn start_on(disk: SimDisk, paths: &[&str]) -> Self {
        let (shared, clock) = (Arc::new(disk.clone()), Arc::new(SystemClock::default()));
        let metadata = MetadataOptions::standalone(shared, clock, "/metadata".into(), id(0));
        let dirs = paths.iter().enumerate().map(|(index, path)| (Path::new(*path), id(index)));
        let dirs: Vec<_> = dirs.collect();
        Self { inner: StandaloneBroker::start(&dirs, metadata).await, disk }
    }

    async fn create(&self, name: &str, partitions: i32) {
        assert_eq!(self.inner.create(name, partitions).await, ErrorCode::NONE);
    }

    /// A partition in the directory.
    fn in_dir(&self, path: &str) -> Arc<Replica> {
        let all = self.node.replicas.partitions.all();
        all.into_iter().find(|replica| replica.dir().path == Path::new(path)).unwrap()
    }

    fn produce(&self, replica: &Replica) -> Result<Produced, PartitionError> {
        let batch = requests::plain_record(self.node.clock.wall_ms(), &[7; 1000]);
        replica.produce(&batch, false, true, self.node.clock.as_ref())
    }

    fn read(replica: &Replica) -> Result<ReadResult, PartitionError> {
        replica.read(&ReadParams {
            leader_only: true,
            offset: 0,
            max_bytes: 1 << 20,
            min_one: true,
            kind: ReadKind::Uncommitted,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
        })
    }

    /// Registers a watch at the end of the partition, as an idle reader does.
    fn watch(replica: &Replica) -> Watch {
        let (watch, read) = (Watch::default(), Self::read(replica).unwrap());
        let interest = Interest { idle_offset: Some(read.end_offset), ..Interest::COMMITTED };
        assert!(replica.watch(&watch, interest, &read));
        watch
    }

    fn fail(&self, operation: &'static str, path: &'static str) {
        let kind = FaultKind::Io;
        self.disk.inject(DiskFault { operation, path, after: 0, times: u64::MAX, kind });
    }

    /// Shuts down gracefully, and returns the disk.
    async fn stop(self) -> SimDisk {
        self.inner.stop().await;
        self.disk
    }
}

fn code<T>(result: Result<T, PartitionError>) -> ErrorCode {
    result.err().map_or(ErrorCode::NONE, |fault| fault.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn directory_failure_affects_only_its_partitions() {
    let broker = DiskBroker::with_topic(4).await;
    let (bad, good) = (broker.in_dir("/a"), broker.in_dir("/b"));
    broker.produce(&bad).unwrap();
    broker.produce(&good).unwrap();
    broker.fail("write", "/a/");
    assert_eq!(code(broker.produce(&bad)), ErrorCode::KAFKA_STORAGE_ERROR);
    assert_eq!(code(DiskBroker::read(&bad)), ErrorCode::KAFKA_STORAGE_ERROR);
    broker.disk.heal();
    let still = broker.produce(&bad);
    assert!(matches!(still, Err(PartitionError::Offline)), "until the next start");
    broker.produce(&good).unwrap();
    good.sync(broker.node.clock.as_ref()).unwrap();
    assert!(DiskBroker::read(&good).unwrap().range.is_some());
    assert_eq!(broker.node.replicas.partitions.offline_dir_count(), 1);
    // Reported at once, not with the next heartbeat a minute later.
    broker.until(|image| image.cluster.broker(1).unwrap().log_dirs == [id(1)]).await;
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn directory_failure_wakes_idle_readers() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &DIRS[..1]).await;
    broker.create("t", 2).await;
    let all = broker.node.replicas.partitions.all();
    let watch = DiskBroker::watch(&all[0]);
    broker.fail("write", "/a/");
    assert_eq!(code(broker.produce(&all[1])), ErrorCode::KAFKA_STORAGE_ERROR);
    crate::support::until("a report", async || watch.has_changed(SessionPosition::default())).await;
    assert_eq!(code(DiskBroker::read(&all[0])), ErrorCode::KAFKA_STORAGE_ERROR);
    broker.disk.heal();
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn delete_records_needs_no_checkpoint_and_wakes_idle_readers() {
    let broker = DiskBroker::with_topic(4).await;
    let replica = broker.in_dir("/a");
    broker.produce(&replica).unwrap();
    broker.produce(&replica).unwrap();
    replica.sync(broker.node.clock.as_ref()).unwrap();
    let watch = DiskBroker::watch(&replica);
    broker.fail("write", "leader-epoch-checkpoint");
    assert_eq!(replica.delete_records(1).unwrap(), 1);
    assert_eq!(replica.log.start_offset(), 1);
    crate::support::until("a report", async || watch.has_changed(SessionPosition::default())).await;
    broker.disk.heal();
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn does_not_retry_failed_sync() {
    let broker = DiskBroker::with_topic(4).await;
    let bad = broker.in_dir("/b");
    broker.fail("sync", ".log");
    let end = broker.produce(&bad).unwrap().required_offset;
    assert!(bad.wait_for_sync(end).await.is_err());
    broker.disk.heal();
    bad.dir().offline().await;
    assert!(matches!(broker.produce(&bad), Err(PartitionError::Offline)));
    assert_eq!((bad.log.durable_end(), bad.high_watermark()), (0, 0));
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sync_fails_after_directory_failure() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/b");
    let _unsynced = broker.produce(&replica).unwrap();
    replica.dir().take_offline(&std::io::Error::other("injected"));
    assert!(tokio::time::timeout(TIMEOUT, replica.wait_for_sync(1)).await.unwrap().is_err());
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn failure_of_last_or_metadata_directory_is_fatal() {
    let broker = DiskBroker::with_topic(4).await;
    let soon = Duration::from_secs(10);
    broker.fail("write", "/a/");
    assert!(broker.produce(&broker.in_dir("/a")).is_err());
    let partitions = &broker.node.replicas.partitions;
    assert_eq!(
        partitions.fatal_dir_failure(Path::new("/a"), soon).await,
        DirectoryFailure::Metadata("/a".into())
    );
    let never = tokio::time::timeout(
        Duration::from_millis(200),
        partitions.fatal_dir_failure(Path::new("/metadata"), soon),
    );
    assert!(never.await.is_err(), "one directory remains, and the failure was reported");
    broker.fail("write", "/b/");
    assert!(broker.produce(&broker.in_dir("/b")).is_err());
    assert_eq!(
        partitions.fatal_dir_failure(Path::new("/metadata"), soon).await,
        DirectoryFailure::All
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_volume_rejects_records_until_there_is_space() {
    let broker = DiskBroker::with_topic(4).await;
    let replica = broker.in_dir("/a");
    broker.disk.limit_capacity(400_000);
    let mut accepted = 0;
    let rejected = loop {
        match broker.produce(&replica) {
            Ok(_) => accepted += 1,
            Err(fault) => break fault,
        }
    };
    assert!(matches!(rejected, PartitionError::NoSpace), "{rejected}");
    assert_eq!(rejected.code(), ErrorCode::KAFKA_STORAGE_ERROR);
    assert!(replica.dir().is_full() && !replica.is_offline());
    broker.until(|_| replica.high_watermark() == accepted).await;
    assert!(DiskBroker::read(&replica).unwrap().range.is_some());
    // The metadata log has reserved space.
    broker.create("more", 2).await;
    broker.disk.limit_capacity(1 << 30);
    broker.produce(&replica).unwrap();
    assert!(!replica.dir().is_full());
    assert_eq!(replica.log.end_offset(), accepted + 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn follower_stores_committed_offsets_on_full_volume() {
    let broker = DiskBroker::with_topic(2).await;
    broker.create("__consumer_offsets", 1).await;
    broker.disk.limit_capacity(400_000);
    let replica_of = |topic| replica::find(&broker.node, topic, 0);
    let (records, offsets) = (replica_of("t"), replica_of("__consumer_offsets"));
    while broker.produce(&records).is_ok() {}
    let batch = requests::plain_record(1000, &[7; 1000]);
    let store = |replica: &Replica| replica.store(&batch, 0, broker.node.clock.as_ref());
    assert!(matches!(store(&records), Err(PartitionError::NoSpace)));
    assert!(store(&offsets).unwrap().is_some());
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_sync_after_disk_full() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/a");
    let kind = FaultKind::Full;
    broker.produce(&replica).unwrap();
    replica.wait_for_sync(1).await.unwrap();
    // Neither the journal nor the segment list can take a new log start.
    broker.disk.inject(DiskFault { operation: "write", path: "", after: 0, times: u64::MAX, kind });
    replica.sync(broker.node.clock.as_ref()).unwrap();
    let failures = broker.disk.failures();
    assert_eq!(replica.delete_records(1).unwrap(), 1);
    broker.until(|_| broker.disk.failures() > failures + 2).await;
    assert!(replica.log.durable_start() == 0 && !replica.is_offline());
    broker.disk.heal();
    broker.until(|_| replica.log.durable_start() == 1).await;
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_opening_partition_after_disk_full() {
    let broker = DiskBroker::start(SimDisk::new(1)).await;
    let kind = FaultKind::Full;
    for path in ["/a/t-", "/b/t-"] {
        broker.disk.inject(DiskFault { operation: "create", path, after: 0, times: 8, kind });
    }
    broker.create("t", 2).await;
    assert!(broker.node.replicas.partitions.all().is_empty());
    broker.disk.heal();
    broker.until(|_| broker.node.replicas.partitions.all().len() == 2).await;
    for replica in broker.node.replicas.partitions.all() {
        // The replica is elected again once it has reported its log as available.
        broker.until(|_| broker.produce(&replica).is_ok()).await;
    }
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reports_replica_directories_to_controller() {
    let broker = DiskBroker::with_topic(4).await;
    for replica in broker.node.replicas.partitions.all() {
        let dir = replica.dir().id;
        broker.until(|image| assigned(image, replica.key.partition) == Some(dir)).await;
    }
    let count = |path| {
        let all = broker.node.replicas.partitions.all();
        all.iter().filter(|replica| replica.dir().path == Path::new(path)).count()
    };
    assert_eq!((count("/a"), count("/b")), (2, 2));
    broker.stop().await;
}

fn assigned(image: &barnabas_metadata::Image, partition: i32) -> Option<Uuid> {
    image.topics.by_name("t")?.partition(partition)?.directory(1)
}

fn partition_of(replica: &Replica) -> TopicPartition {
    replica.log.partition().clone()
}

impl DiskBroker {
    fn move_to(&self, replica: &Arc<Replica>, path: &str) -> Result<(), MoveError> {
        let partitions = &self.node.replicas.partitions;
        partitions.move_replica(&partition_of(replica), Some(Arc::clone(replica)), Path::new(path))
    }

    async fn until_moved(&self, replica: &Replica, path: &str) {
        self.until(|_| {
            replica.dir().path == Path::new(path)
                && self.node.replicas.partitions.moving().is_empty()
        })
        .await;
    }

    /// Lists the directories prefixed with the partition's name.
    fn directories(&self, path: &str, replica: &Replica) -> Vec<String> {
        let name = partition_of(replica).directory();
        let entries = self.disk.list(Path::new(path)).unwrap();
        entries.into_iter().map(|e| e.name).filter(|found| found.starts_with(&name)).collect()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn moves_replica_between_directories_during_writes() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/a");
    for _ in 0..50 {
        broker.produce(&replica).unwrap();
    }
    assert_eq!(broker.move_to(&replica, "/a"), Ok(()));
    assert_eq!(broker.move_to(&replica, "/c"), Err(MoveError::NoSuchDir));
    assert_eq!(broker.move_to(&replica, "/b"), Ok(()));
    let mut written = 50;
    while replica.dir().path == Path::new("/a") {
        broker.produce(&replica).unwrap();
        written += 1;
        tokio::task::yield_now().await;
    }
    broker.until_moved(&replica, "/b").await;
    broker.produce(&replica).unwrap();
    written += 1;
    assert_eq!(replica.log.end_offset(), written);
    assert_eq!(assigned(&broker.node.cluster.image.load(), replica.key.partition), Some(id(1)));
    assert_eq!(broker.directories("/b", &replica), [partition_of(&replica).directory()]);
    assert_eq!(broker.directories("/a", &replica), Vec::<String>::new());
    let key = replica.key;
    drop(replica);
    let disk = broker.stop().await;
    let broker = DiskBroker::start(disk.restart(CrashKind::Power, 1)).await;
    let replica = broker.node.replicas.partitions.get(&key).unwrap();
    assert_eq!(replica.dir().path, Path::new("/b"));
    assert_eq!(replica.log.end_offset(), written);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn power_loss_does_not_bring_back_the_source_of_a_move() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/a");
    broker.produce(&replica).unwrap();
    broker.disk.sync_all();
    assert_eq!(broker.move_to(&replica, "/b"), Ok(()));
    broker.until_moved(&replica, "/b").await;
    let source = Path::new("/a").join(partition_of(&replica).directory());
    for seed in 0..16 {
        let disk = broker.disk.restart(CrashKind::Power, seed);
        assert!(disk.metadata(&source).unwrap().is_none(), "seed {seed}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn resumes_move_after_crash() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/a");
    for _ in 0..20 {
        broker.produce(&replica).unwrap();
    }
    let name = format!("{}.{:032x}-future", partition_of(&replica).directory(), 7);
    let key = replica.key;
    drop(replica);
    let disk = broker.stop().await;
    let copy = Path::new("/b").join(name);
    disk.create_dir(&copy).unwrap();
    let disk = disk.restart(CrashKind::Kill, 1);
    disk.inject(absent("/a"));
    let broker = DiskBroker::start(disk.clone()).await;
    assert!(broker.node.replicas.partitions.get(&key).is_none());
    broker.stop().await;
    assert!(disk.metadata(&copy).unwrap().is_some(), "the future replica may be the only copy");
    disk.heal();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    let replica = broker.node.replicas.partitions.get(&key).unwrap();
    broker.until_moved(&replica, "/b").await;
    assert_eq!(replica.log.end_offset(), 20);
    assert!(DiskBroker::read(&replica).unwrap().range.is_some());
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lowers_recovery_point_before_truncation() {
    let broker = DiskBroker::with_topic(2).await;
    for _ in 0..2 {
        broker.produce(&broker.in_dir("/a")).unwrap();
    }
    let disk = broker.stop().await;
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    let replica = broker.in_dir("/a");
    broker.fail("truncate", "/a/t-");
    assert!(replica.truncate(1, broker.node.clock.as_ref()).is_err());
    broker.disk.heal();
    let stored = OffsetCheckpoint::RecoveryPoint.load(&broker.disk, Path::new("/a")).unwrap();
    assert_eq!(stored.unwrap().get(replica.log.partition()), Some(&1));
    broker.stop().await;
}

/// A log directory that cannot be read.
fn absent(path: &'static str) -> DiskFault {
    DiskFault { operation: "list", path, after: 0, times: u64::MAX, kind: FaultKind::Io }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn promotes_assigned_future_replica_if_log_is_lost() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/b");
    broker.produce(&replica).unwrap();
    let key = replica.key;
    broker.until(|image| assigned(image, key.partition) == Some(id(1))).await;
    let log = Path::new("/b").join(partition_of(&replica).directory());
    drop(replica);
    let disk = broker.stop().await;
    disk.rename(&log, Path::new(&format!("{}.{:032x}-future", log.display(), 7))).unwrap();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    assert_eq!(broker.node.replicas.partitions.get(&key).unwrap().log.end_offset(), 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recreated_topic_is_unaffected_by_corrupt_old_log() {
    let broker = DiskBroker::with_topic(1).await;
    let replica = broker.node.replicas.partitions.all().pop().unwrap();
    broker.produce(&replica).unwrap();
    let (disk, key, dir) = (broker.disk.clone(), replica.key, replica.dir().path.clone());
    drop(replica);
    broker.stop().await;
    let path = dir.join("t-0").join("00000000000000000000.log");
    // The length of the first batch.
    disk.open(&path, OpenMode::Write).unwrap().write_at(&[IoSlice::new(&[0xff; 4])], 8).unwrap();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    assert!(broker.node.replicas.partitions.get(&key).is_none());
    broker.delete("t").await;
    broker.create("t", 1).await;
    let replica = broker.node.replicas.partitions.all().pop().expect("replica should exist");
    broker.produce(&replica).unwrap();
    drop(replica);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn recreated_topic_does_not_reuse_undeleted_log() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    broker.create("t", 1).await;
    let earlier = broker.in_dir("/a");
    broker.produce(&earlier).unwrap();
    broker.produce(&earlier).unwrap();
    drop(earlier);
    let kind = FaultKind::Full;
    let full = DiskFault { operation: "rename", path: "/t-0", after: 0, times: u64::MAX, kind };
    broker.disk.inject(full);
    broker.delete("t").await;
    broker.disk.heal();
    broker.create("t", 1).await;
    let replica = broker.in_dir("/a");
    assert_eq!(replica.log.end_offset(), 0);
    broker.produce(&replica).unwrap();
    let key = replica.key;
    drop(replica);
    let disk = broker.stop().await;
    let broker = DiskBroker::start_on(disk.restart(CrashKind::Kill, 1), &["/a"]).await;
    assert_eq!(broker.node.replicas.partitions.get(&key).unwrap().log.end_offset(), 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn does_not_recreate_replica_of_offline_directory() {
    let broker = DiskBroker::with_topic(4).await;
    let (lost, kept) = (broker.in_dir("/b"), broker.in_dir("/a"));
    broker.produce(&lost).unwrap();
    let (lost, kept) = (lost.key, kept.key);
    let disk = broker.stop().await;
    let disk = disk.restart(CrashKind::Kill, 1);
    disk.inject(absent("/b"));
    let broker = DiskBroker::start(disk.clone()).await;
    assert_eq!(broker.node.replicas.partitions.offline_dir_count(), 1);
    assert!(broker.node.replicas.partitions.get(&lost).is_none());
    assert!(broker.node.replicas.partitions.get(&kept).is_some());
    broker.stop().await;
    disk.heal();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    assert_eq!(broker.node.replicas.partitions.get(&lost).unwrap().log.end_offset(), 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sole_replica_stays_offline_until_its_directory_returns() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/b");
    broker.produce(&replica).unwrap();
    let key = replica.key;
    broker.until(|image| assigned(image, key.partition) == Some(id(1))).await;
    drop(replica);
    let disk = broker.stop().await;
    let broker = DiskBroker::start_on(disk.restart(CrashKind::Kill, 1), &["/a"]).await;
    let leader = |image: &barnabas_metadata::Image, partition| {
        image.topics.by_name("t").unwrap().partition(partition).unwrap().leader
    };
    broker.until(|image| leader(image, key.partition) == -1).await;
    assert_eq!(leader(&broker.node.cluster.image.load(), 1 - key.partition), 1);
    // Simulate the periodic retry of partitions that failed to open.
    let (partitions, image) =
        (&broker.node.replicas.partitions, broker.node.cluster.image.load_full());
    partitions.apply(&image, &partitions.failed_changes()).await;
    assert!(partitions.get(&key).is_none());
    let disk = broker.stop().await;
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    assert_eq!(broker.node.replicas.partitions.get(&key).unwrap().log.end_offset(), 1);
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn prefers_assigned_directory_for_duplicate_partition() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/b");
    broker.produce(&replica).unwrap();
    let (key, name) = (replica.key, partition_of(&replica).directory());
    broker.until(|image| assigned(image, key.partition) == Some(id(1))).await;
    drop(replica);
    let disk = broker.stop().await;
    disk.create_dir(&Path::new("/a").join(&name)).unwrap();
    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    let replica = broker.node.replicas.partitions.get(&key).unwrap();
    assert_eq!((replica.dir().id, replica.log.end_offset()), (id(1), 1));
    let other = broker.directories("/a", &replica);
    assert!(other.len() == 1 && other[0].ends_with("-stray"), "{other:?}");
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn clamps_recovery_point_to_log_end_at_startup() {
    let broker = DiskBroker::with_topic(2).await;
    let replica = broker.in_dir("/b");
    broker.produce(&replica).unwrap();
    let partition = replica.key.partition;
    drop(replica);
    let disk = broker.stop().await;
    let dir = Path::new("/b").join(format!("t-{partition}"));
    for marker in disk.list(&dir).unwrap().iter().filter(|it| it.name.ends_with(".deleted")) {
        disk.remove_file(&dir.join(&marker.name)).unwrap();
    }
    let path = Path::new("/b/recovery-point-offset-checkpoint");
    let file = disk.open(path, OpenMode::Truncate).unwrap();
    file.write_at(&[IoSlice::new(format!("0\n1\nt {partition} 9\n").as_bytes())], 0).unwrap();

    let broker = DiskBroker::start(disk.restart(CrashKind::Kill, 1)).await;
    let stored = OffsetCheckpoint::RecoveryPoint.load(&broker.disk, Path::new("/b")).unwrap();
    assert_eq!(stored, Some([(TopicPartition::new("t", partition), 1)].into()));
    broker.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn startup_moves_recovery_point_past_kafka_compaction_gap() {
    let broker = DiskBroker::start_on(SimDisk::new(1), &["/a"]).await;
    let configs = [("cleanup.policy", "compact"), ("segment.index.bytes", "1200")];
    assert_eq!(broker.create_with("t", 1, &configs).await, ErrorCode::NONE);
    let disk = broker.stop().await;
    let write = |base_offset: i64, suffix: &str, content: &[u8]| {
        let path = format!("/a/t-0/{base_offset:020}.{suffix}");
        let file = disk.open(Path::new(&path), OpenMode::Truncate).unwrap();
        file.write_at(&[IoSlice::new(content)], 0).unwrap();
    };
    for base_offset in [0, 2] {
        let mut batch = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        batch.append(1_000, Some(b"key"), None);
        write(base_offset, "log", &batch.build().to_bytes());
    }
    write(2, "index", &[0; 1200]);
    write(2, "timeindex", &[0; 1200]);
    disk.remove_file(Path::new("/a/.kafka_cleanshutdown")).unwrap();

    let broker = DiskBroker::start_on(disk.restart(CrashKind::Kill, 1), &["/a"]).await;
    let stored = OffsetCheckpoint::RecoveryPoint.load(&broker.disk, Path::new("/a")).unwrap();
    let expected = Some([(TopicPartition::new("t", 0), 3)].into());
    assert_eq!(stored, expected, "the next recovery would truncate the log at the gap");
    broker.stop().await;
}
