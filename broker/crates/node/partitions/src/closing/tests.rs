use std::path::Path;

use barnabas_metadata::Image;
use barnabas_metadata::image::{Delta, ImageChanges, Provenance};
use barnabas_metadata::link::{SealForm, TopicAccess};
use barnabas_metadata::record::{MetadataRecord, PartitionRecord, TopicRecord};
use barnabas_metrics::Metrics;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_replication::{Config, NodeId};
use barnabas_runtime::SystemClock;
use barnabas_storage::disk::{CrashKind, Fault, FaultKind};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;

use super::*;
use crate::{LinkSettings, Settings};

const DIR: &str = "/data";
const PARTITIONS: i32 = 200;

fn start(disk: &SimDisk) -> Arc<Partitions> {
    disk.create_dir(Path::new(DIR)).unwrap();
    let dir = LogDir::open(Arc::new(disk.clone()), Path::new(DIR), Uuid([7; 16]), 1).unwrap();
    // Rounds would add their operations to those that the tests count.
    dir.syncs.stop();
    let config =
        Config { node: NodeId(1), replica_lag_time_max_ms: 1_000, replica_silence_max_ms: 100 };
    let clock = Arc::new(SystemClock::default());
    let metrics = Arc::new(Metrics::new());
    let dirs = vec![Arc::new(dir)];
    Arc::new(Partitions::new(config, clock, Arc::default(), dirs, Vec::new(), metrics))
}

/// A topic with all its replicas on this broker.
fn metadata(count: i32, leader_epoch: i32) -> (Image, ImageChanges) {
    let topic_id = Uuid([9; 16]);
    let topic = TopicRecord { name: "t".into(), topic_id };
    let partitions = (0..count).map(|partition_id| PartitionRecord {
        partition_id,
        topic_id,
        replicas: vec![1],
        isr: vec![1],
        leader: 1,
        leader_epoch,
        ..PartitionRecord::default()
    });
    let image = Image::default();
    let mut delta = Delta::new(&image);
    let records = partitions.map(MetadataRecord::from);
    for record in [MetadataRecord::from(topic)].into_iter().chain(records) {
        delta.replay(&record).unwrap();
    }
    delta.finish(Provenance { offset: 1, epoch: 1, last_contained_log_timestamp: 0 })
}

fn marker(disk: &SimDisk) -> Option<i64> {
    let marker = CleanShutdown::load(disk, Path::new(DIR)).unwrap();
    marker.and_then(|marker| marker.broker_epoch)
}

/// A disk after a clean shutdown in broker epoch 5.
async fn after_clean_shutdown() -> SimDisk {
    let disk = SimDisk::new(0);
    let partitions = start(&disk);
    let (image, changes) = metadata(PARTITIONS, 0);
    partitions.apply(&image, &changes).await;
    partitions.set_started();
    partitions.remove_strays().await;
    assert_eq!(marker(&disk), None);
    partitions.close(5).await.unwrap();
    assert_eq!(marker(&disk), Some(5));
    disk
}

#[tokio::test]
async fn keeps_clean_marker_if_no_log_was_opened() {
    let disk = after_clean_shutdown().await;
    drop(start(&disk));
    assert_eq!(marker(&disk), Some(5), "marker should survive a kill");
    start(&disk).close(-1).await.unwrap();
    assert_eq!(marker(&disk), Some(5), "marker should survive a shutdown");
    start(&disk).close(8).await.unwrap();
    assert_eq!(marker(&disk), Some(8), "marker should have the new broker epoch");
}

#[tokio::test]
async fn writes_clean_marker_on_shutdown_during_startup() {
    let disk = after_clean_shutdown().await;
    let (image, changes) = metadata(PARTITIONS, 0);
    let partitions = start(&disk);
    let ((), closed) = tokio::join!(partitions.apply(&image, &changes), partitions.close(-1));
    closed.unwrap();
    let opened = partitions.all().len();
    assert!((1..PARTITIONS as usize).contains(&opened), "{opened} were opened");
    assert_eq!(marker(&disk), Some(5));
}

#[tokio::test]
async fn unrecovered_logs_are_not_marked_clean() {
    let disk = after_clean_shutdown().await;
    let (image, changes) = metadata(PARTITIONS, 0);
    start(&disk).apply(&image, &changes).await;
    let disk = disk.restart(CrashKind::Kill, 0);
    assert_eq!(marker(&disk), None);
    let partitions = start(&disk);
    partitions.close(-1).await.unwrap();
    assert_eq!(marker(&disk), None, "no log was recovered");
    drop(partitions);
    let partitions = start(&disk);
    partitions.apply(&image, &changes).await;
    partitions.close(-1).await.unwrap();
    assert_eq!(marker(&disk), Some(-1), "all logs were recovered");
}

async fn lead(disk: &SimDisk, count: i32, leader_epoch: i32) -> Arc<Partitions> {
    let partitions = start(disk);
    let (image, changes) = metadata(count, leader_epoch);
    partitions.apply(&image, &changes).await;
    assert_eq!(partitions.all().len(), count as usize);
    partitions
}

/// Appends a record to each partition.
fn fill(partitions: &Partitions) {
    let clock = partitions.clock().as_ref();
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(clock.wall_ms(), None, Some(b"record".as_slice()));
    let records = builder.build().parts().concat().into();
    for replica in partitions.all() {
        replica.produce(&records, false, true, clock).unwrap();
    }
}

/// Shuts down, and returns the writes and syncs of partition files that this took.
async fn stop(disk: &SimDisk, partitions: Arc<Partitions>) -> Vec<String> {
    let before = disk.trace().len();
    partitions.close(5).await.unwrap();
    disk.trace().into_iter().skip(before).filter(|line| line.contains("/t-")).collect()
}

#[tokio::test]
async fn seals_of_many_copies_survive_power_loss_after_one_sync() {
    let (disk, count) = (SimDisk::new(0), 40);
    let partitions = lead(&disk, count, 0).await;
    fill(&partitions);
    stop(&disk, partitions).await;
    let partitions = lead(&disk, count, 1).await;
    let (replicas, clock) = (partitions.all(), partitions.clock().as_ref());
    let (access, seal) = (TopicAccess::Sealing, SealForm::Record);
    let link = LinkSettings { access, epoch_floor: 1, cutover_offset: None, seal };
    let before = disk.trace().len();
    for replica in &replicas {
        let settings = Settings::clone(&replica.settings()).with_link(link);
        replica.apply_settings(Arc::new(settings), 0);
        replica.write_seal(1, clock).unwrap();
    }
    partitions.sync_seals(&replicas).await;
    for replica in &replicas {
        let sealed = replica.seal_copy(1, clock, &partitions.waiters).unwrap();
        assert_eq!(sealed.map(|it| it.offset), Some(1));
    }
    assert_eq!(disk.trace()[before..].iter().filter(|it| it.contains(" sync ")).count(), 1);
    let restarted = lead(&disk.restart(CrashKind::Power, 0), count, 2).await;
    assert!(restarted.all().iter().all(|it| it.log.end_offset() == 2));
}

#[tokio::test]
async fn stop_leaves_idle_logs_untouched() {
    // Enough to open several logs per job.
    let (disk, count) = (SimDisk::new(0), 301);
    let partitions = lead(&disk, count, 0).await;
    fill(&partitions);
    let operations = stop(&disk, partitions).await;
    assert_eq!(operations.len(), 3 * count as usize, "an epoch file and a time index entry each");
    let partitions = lead(&disk, count, 2).await;
    for replica in partitions.all() {
        assert_eq!(replica.log.partition().partition, replica.key.partition);
        assert_eq!(replica.high_watermark(), 1);
    }
    assert_eq!(stop(&disk, partitions).await, [""; 0]);
}

#[tokio::test]
async fn stop_syncs_new_and_recovered_logs_together() {
    let disk = SimDisk::new(0);
    assert_eq!(stop(&disk, lead(&disk, 40, 0).await).await, [""; 0]);
    drop(lead(&disk, 40, 1).await);
    let disk = disk.restart(CrashKind::Kill, 0);
    assert_eq!(stop(&disk, lead(&disk, 40, 2).await).await, [""; 0]);
}

#[tokio::test]
async fn clean_start_reads_each_directory_once() {
    let disk = SimDisk::new(0);
    let partitions = lead(&disk, 4, 0).await;
    fill(&partitions);
    stop(&disk, partitions).await;
    // The files are the topic id, the leader epochs and the segment.
    for (operation, each) in [("list", 1), ("open", 3), ("stat", 2), ("write", 0), ("sync", 0)] {
        disk.inject(Fault {
            operation,
            path: "/t-",
            after: 4 * each,
            times: 1,
            kind: FaultKind::Io,
        });
    }
    lead(&disk, 4, 1).await;
    assert_eq!(disk.failures(), 0);
}

#[tokio::test]
async fn survives_power_failure_during_stop() {
    // Enough for a volume-wide sync and several jobs.
    const COUNT: i32 = 33;
    // Sealing takes three operations per log, so a sample of them is enough.
    let sealing = 3 * COUNT as u64;
    for step in (1..sealing).step_by(10).chain(sealing..) {
        let disk = SimDisk::new(step);
        let partitions = lead(&disk, COUNT, 3).await;
        fill(&partitions);
        disk.sync_all();
        fill(&partitions);
        disk.crash_at(disk.operations() + step);
        let is_closed = partitions.close(5).await.is_ok();
        let disk = disk.restart(CrashKind::Power, step);
        let is_clean = marker(&disk).is_some();
        assert!(is_clean || !is_closed);
        for replica in lead(&disk, COUNT, 4).await.all() {
            assert!(replica.log.end_offset() >= if is_clean { 2 } else { 1 }, "step {step}");
            assert_eq!(replica.log.epoch_of(0), Some(3), "step {step}");
        }
        if is_closed {
            break;
        }
    }
}

#[tokio::test]
async fn stop_during_recovery_skips_rest_of_each_job() {
    // Two logs per job, of which 64 are queued at a time.
    let (disk, count) = (SimDisk::new(0), 256);
    drop(lead(&disk, count, 0).await);
    let disk = disk.restart(CrashKind::Kill, 0);
    let partitions = start(&disk);
    let (resume, paused) = std::sync::mpsc::channel();
    partitions.dirs()[0].threads.submit(move || paused.recv().unwrap()).unwrap();
    let (image, changes) = metadata(count, 1);
    let resume = async { resume.send(()).unwrap() };
    let ((), closed, ()) =
        tokio::join!(partitions.apply(&image, &changes), partitions.close(-1), resume);
    closed.unwrap();
    assert!((1..=64).contains(&partitions.all().len()));
    assert_eq!(marker(&disk), None);
}
