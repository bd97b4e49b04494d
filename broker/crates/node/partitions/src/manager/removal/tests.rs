use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::{
    FeatureLevelRecord, MetadataRecord, PartitionRecord, RemoveTopicRecord, TopicRecord,
};
use barnabas_metrics::Metrics;
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::SystemClock;
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::disk::CrashKind;
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;

use crate::{LogDir, PartitionKey, Partitions};

const DIRS: [(&str, Uuid); 2] = [("/data", Uuid([7; 16])), ("/other", Uuid([6; 16]))];
/// Two topics named `t`.
const OLD: Uuid = Uuid([9; 16]);
const NEW: Uuid = Uuid([10; 16]);
/// More disk operations than the removal of a replica takes.
const CRASH_POINTS: u64 = 20;

/// Broker 1, not registered yet.
fn start(disk: &SimDisk) -> Arc<Partitions> {
    let dirs = DIRS.map(|(path, id)| {
        disk.create_dir(Path::new(path)).unwrap();
        Arc::new(LogDir::open(Arc::new(disk.clone()), Path::new(path), id, 1).unwrap())
    });
    let config =
        Config { node: NodeId(1), replica_lag_time_max_ms: 1_000, replica_silence_max_ms: 100 };
    let (clock, metrics) = (Arc::new(SystemClock::default()), Arc::new(Metrics::new()));
    Arc::new(Partitions::new(config, clock, Arc::default(), dirs.to_vec(), Vec::new(), metrics))
}

async fn apply(partitions: &Arc<Partitions>, image: &Image, records: &[MetadataRecord]) -> Image {
    let mut delta = Delta::new(image);
    for record in records {
        delta.replay(record).unwrap();
    }
    let offset = image.provenance.offset + 1;
    let provenance = Provenance { offset, epoch: 1, last_contained_log_timestamp: 0 };
    let (image, changes) = delta.finish(provenance);
    partitions.apply(&image, &changes).await;
    image
}

/// Applies a first image, with `t-0` in the first log directory.
async fn create(partitions: &Arc<Partitions>, topic_id: Uuid) -> Image {
    let version = FeatureLevelRecord { name: "metadata.version".into(), feature_level: 23 };
    let topic = TopicRecord { name: "t".into(), topic_id };
    let partition = PartitionRecord {
        topic_id,
        partition_id: 0,
        replicas: vec![1, 2],
        directories: vec![DIRS[0].1, Uuid([8; 16])],
        isr: vec![2, 1],
        leader: 2,
        ..PartitionRecord::default()
    };
    apply(partitions, &Image::default(), &[version.into(), topic.into(), partition.into()]).await
}

async fn delete(partitions: &Arc<Partitions>, image: &Image) {
    apply(partitions, image, &[RemoveTopicRecord { topic_id: OLD }.into()]).await;
}

async fn register(partitions: &Arc<Partitions>) {
    partitions.set_started();
    partitions.remove_strays().await;
}

/// A running broker with a checkpointed log of the old topic.
async fn running() -> (SimDisk, Arc<Partitions>, Image) {
    let disk = SimDisk::new(0);
    let partitions = start(&disk);
    register(&partitions).await;
    let image = create(&partitions, OLD).await;
    partitions.dirs()[0].checkpoints.set_recovery_point(&TopicPartition::new("t", 0), 5).unwrap();
    disk.sync_all();
    (disk, partitions, image)
}

async fn killed() -> SimDisk {
    let (disk, _partitions, _) = running().await;
    disk.restart(CrashKind::Kill, 0)
}

async fn without_partition_directory() -> SimDisk {
    let disk = killed().await;
    disk.remove_dir(Path::new("/data/t-0")).unwrap();
    disk.sync_all();
    disk
}

/// Restarts the broker with the new topic, and checks that its log opens.
async fn assert_new_log_opens(disk: &SimDisk, kind: CrashKind, point: u64) {
    let partitions = start(&disk.restart(kind, point));
    create(&partitions, NEW).await;
    assert!(!partitions.assignments.has_lost(), "{kind:?} at {point}");
    assert!(partitions.get(&PartitionKey { topic: NEW, partition: 0 }).is_some());
}

fn crashes() -> impl Iterator<Item = (CrashKind, u64)> {
    (1..=CRASH_POINTS).flat_map(|point| [(CrashKind::Kill, point), (CrashKind::Power, point)])
}

#[tokio::test]
async fn crash_during_topic_deletion_reports_no_loss() {
    for (kind, point) in crashes() {
        let (disk, partitions, image) = running().await;
        disk.crash_at(disk.operations() + point);
        delete(&partitions, &image).await;
        assert_new_log_opens(&disk, kind, point).await;
    }
}

#[tokio::test]
async fn crash_during_stray_rename_reports_no_loss() {
    for (kind, point) in crashes() {
        let disk = killed().await;
        let partitions = start(&disk);
        disk.crash_at(disk.operations() + point);
        register(&partitions).await;
        assert_new_log_opens(&disk, kind, point).await;
    }
}

#[tokio::test]
async fn crash_during_topic_recreation_reports_no_loss() {
    for (kind, point) in crashes() {
        let disk = killed().await;
        let partitions = start(&disk);
        disk.crash_at(disk.operations() + point);
        create(&partitions, NEW).await;
        assert_new_log_opens(&disk, kind, point).await;
    }
}

#[tokio::test]
async fn topic_deletion_clears_all_checkpoints() {
    let (disk, partitions, image) = running().await;
    partitions.dirs()[1].checkpoints.set_recovery_point(&TopicPartition::new("t", 0), 5).unwrap();
    delete(&partitions, &image).await;
    assert_new_log_opens(&disk, CrashKind::Power, 0).await;
}

#[tokio::test]
async fn deletion_on_full_volume_clears_checkpoints_with_freed_space() {
    let (disk, partitions, image) = running().await;
    disk.limit_volume(Path::new("/data"), 1 << 20, 0);
    delete(&partitions, &image).await;
    let dir = &partitions.dirs()[0];
    while dir.deletions.is_busy.load(Ordering::SeqCst) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    disk.unlimit_volumes();
    assert_new_log_opens(&disk, CrashKind::Power, 0).await;
}

#[tokio::test]
async fn stray_on_full_volume_reports_no_loss() {
    let disk = killed().await;
    let partitions = start(&disk);
    disk.limit_volume(Path::new("/data"), 1 << 20, 0);
    register(&partitions).await;
    disk.unlimit_volumes();
    assert_new_log_opens(&disk, CrashKind::Kill, 0).await;
}

#[tokio::test]
async fn recreated_topic_does_not_inherit_loss() {
    let disk = without_partition_directory().await;
    let partitions = start(&disk);
    let image = create(&partitions, OLD).await;
    delete(&partitions, &image).await;
    assert_new_log_opens(&disk, CrashKind::Power, 0).await;
}

#[tokio::test]
async fn startup_prunes_checkpoints_of_unassigned_partitions() {
    let disk = without_partition_directory().await;
    register(&start(&disk)).await;
    let offsets = OffsetCheckpoint::RecoveryPoint.load(&disk, Path::new("/data")).unwrap();
    assert!(offsets.unwrap().is_empty());
}

#[tokio::test]
async fn reports_missing_directory_on_every_start() {
    let mut disk = without_partition_directory().await;
    for _ in 0..2 {
        let partitions = start(&disk);
        create(&partitions, OLD).await;
        register(&partitions).await;
        assert!(partitions.assignments.has_lost());
        disk = disk.restart(CrashKind::Power, 0);
    }
}
