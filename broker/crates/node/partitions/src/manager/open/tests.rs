use std::path::Path;

use barnabas_metadata::image::{REMOVED_DIR, toggle_unavailable};
use barnabas_metadata::record::{ClearElrRecord, MetadataRecord};
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::disk::{CrashKind, Fault, FaultKind, OpenMode, write_atomically};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;
use futures::FutureExt;

use crate::Partitions;
use crate::fixture::{DIR, DIR_ID, KEY, apply, apply_records, apply_with, record, start};

const SHUTDOWN_MARKER: &str = ".kafka_cleanshutdown";

/// The disk after a clean shutdown, with an empty log.
async fn stopped() -> SimDisk {
    let disk = SimDisk::new(0);
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    partitions.remove_strays().await;
    apply(&partitions, DIR_ID, &[2, 1]).await;
    partitions.close(5).await.unwrap();
    disk.restart(CrashKind::Kill, 0)
}

fn fail_to_open(disk: &SimDisk) {
    let kind = FaultKind::Full;
    disk.inject(Fault { operation: "list", path: "t-0", after: 0, times: u64::MAX, kind });
}

/// Takes the queued report.
fn reported(partitions: &Partitions) -> Option<Uuid> {
    partitions.assignments.take().now_or_never().map(|batch| batch[&KEY].directory)
}

#[tokio::test]
async fn reports_open_failure_as_unavailable_until_log_opens() {
    let unavailable = toggle_unavailable(DIR_ID);
    for isr in [&[2, 1][..], &[2], &[1]] {
        let disk = stopped().await;
        let partitions = start(&disk, Vec::new());
        fail_to_open(&disk);
        apply(&partitions, DIR_ID, isr).await;
        assert!(partitions.assignments.has_lost(), "the report must precede unfencing");
        assert_eq!(reported(&partitions), Some(unavailable));
        partitions.set_started();
        apply(&partitions, unavailable, &[2]).await;
        assert_eq!((partitions.has_open_failures(), reported(&partitions)), (true, None));
        disk.heal();
        // The second image stands for a report that was still in flight.
        for _ in 0..2 {
            apply(&partitions, unavailable, &[2]).await;
            assert_eq!(reported(&partitions), Some(DIR_ID));
        }
    }
}

#[tokio::test]
async fn withdraws_report_if_log_opens_or_is_lost() {
    for directory in [DIR_ID, Uuid::LOST_DIR] {
        let disk = stopped().await;
        let partitions = start(&disk, Vec::new());
        fail_to_open(&disk);
        apply(&partitions, DIR_ID, &[2, 1]).await;
        if directory == DIR_ID {
            disk.heal();
        }
        apply(&partitions, directory, &[2]).await;
        assert_eq!(reported(&partitions), Some(directory));
    }
}

#[tokio::test]
async fn unassigned_log_is_lost_only_once_absent_directory_is_removed() {
    let unavailable = toggle_unavailable(Uuid::UNASSIGNED_DIR);
    let partitions = start(&SimDisk::new(0), vec!["/absent".into()]);
    apply(&partitions, Uuid::UNASSIGNED_DIR, &[1]).await;
    assert_eq!(reported(&partitions), Some(unavailable));
    let partitions = start(&SimDisk::new(0), Vec::new());
    apply(&partitions, unavailable, &[2]).await;
    assert_eq!(reported(&partitions), Some(Uuid::LOST_DIR));
}

#[tokio::test]
async fn replaces_only_copy_once_loss_is_accepted() {
    let unclean = ["unclean.leader.election.enable"];
    // A requested unclean election assigns the new directory.
    for (directory, enabled) in [(REMOVED_DIR, &unclean[..]), (DIR_ID, &[])] {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        apply(&partitions, Uuid([6; 16]), &[1]).await;
        assert_eq!(reported(&partitions), Some(REMOVED_DIR));
        apply(&partitions, REMOVED_DIR, &[1]).await;
        assert!(partitions.get(&KEY).is_none() && partitions.has_open_failures());
        apply_with(&partitions, directory, &[1], enabled).await;
        assert!(partitions.get(&KEY).is_some());
    }
}

#[tokio::test]
async fn keeps_future_replica_of_unopened_log() {
    let disk = SimDisk::new(0);
    let future = Path::new(DIR).join(format!("t-0.{:032x}-future", 1));
    disk.create_dir(&future).unwrap();
    let partitions = start(&disk, Vec::new());
    apply(&partitions, Uuid([6; 16]), &[1]).await;
    partitions.set_started();
    partitions.remove_strays().await;
    assert!(disk.metadata(&future).unwrap().is_some());
}

#[tokio::test]
async fn does_not_repeat_recovery_of_incomplete_log() {
    let disk = stopped().await;
    let synced = [(TopicPartition::new("t", 0), 5)].into_iter().collect();
    OffsetCheckpoint::RecoveryPoint.store(&disk, Path::new(DIR), &synced).unwrap();
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[2]).await;
    assert!(partitions.assignments.has_lost());
    fail_to_open(&disk);
    apply(&partitions, DIR_ID, &[2]).await;
    assert_eq!(disk.failures(), 0);

    disk.heal();
    apply(&partitions, Uuid::LOST_DIR, &[2]).await;
    assert!(partitions.get(&KEY).is_some());
}

/// The disk after a clean shutdown, with one record in each of the segments 0, 1 and 2.
async fn stopped_with_segments() -> SimDisk {
    let disk = SimDisk::new(0);
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[1]).await;
    let replica = partitions.get(&KEY).unwrap();
    for _ in 0..3 {
        replica.produce(&record(), true, true, partitions.clock().as_ref()).unwrap();
        replica.roll(0).unwrap();
    }
    partitions.close(5).await.unwrap();
    disk.restart(CrashKind::Kill, 0)
}

#[tokio::test]
async fn missing_first_segment_is_damage_and_never_raises_log_start() {
    let disk = stopped_with_segments().await;
    for suffix in ["log", "index", "timeindex"] {
        disk.remove_file(&Path::new(DIR).join(format!("t-0/{:020}.{suffix}", 0))).unwrap();
    }
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[1]).await;
    assert_eq!(reported(&partitions), None);
    let log = &partitions.damaged()[0].log;
    assert_eq!((log.start_offset(), log.end_offset()), (0, 3));
    assert_eq!(log.damaged_offsets().pop(), Some(0..1));
}

#[tokio::test]
async fn eligible_log_survives_a_flipped_topic_id() {
    let disk = stopped_with_segments().await;
    disk.flip_bit(&Path::new(DIR).join("t-0/partition.metadata"), 25, 0);
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[1]).await;
    let log = &partitions.get(&KEY).unwrap().log;
    assert_eq!((log.end_offset(), log.topic_id()), (3, Some(KEY.topic)));
}

#[tokio::test]
async fn keeps_compaction_gap_without_checkpoints() {
    let dir = Path::new(DIR);
    let checkpoint = dir.join(OffsetCheckpoint::RecoveryPoint.file_name());
    for (is_clean, content) in [(false, ""), (false, "0"), (false, "0\n0\n"), (true, "")] {
        let mut disk = stopped().await;
        disk.open(&dir.join(format!("t-0/{:020}.log", 5)), OpenMode::Create).unwrap();
        if content.is_empty() {
            disk.remove_file(&checkpoint).unwrap();
        } else {
            write_atomically(&disk, &checkpoint, content.as_bytes(), true).unwrap();
        }
        if !is_clean {
            disk.remove_file(&dir.join(SHUTDOWN_MARKER)).unwrap();
        }
        for _ in 0..2 {
            let partitions = start(&disk, Vec::new());
            apply_with(&partitions, DIR_ID, &[2, 1], &["cleanup.policy=compact"]).await;
            partitions.set_started();
            partitions.remove_strays().await;
            let end = partitions.get(&KEY).unwrap().log.end_offset();
            assert_eq!(end, 5, "clean: {is_clean}, checkpoint: {content:?}");
            disk = disk.restart(CrashKind::Kill, 0);
        }
    }
}

#[tokio::test]
async fn disk_error_does_not_hide_missing_log() {
    let disk = stopped().await;
    let synced = [(TopicPartition::new("t", 0), 5)].into_iter().collect();
    OffsetCheckpoint::RecoveryPoint.store(&disk, Path::new(DIR), &synced).unwrap();
    disk.remove_dir(&Path::new(DIR).join("t-0")).unwrap();
    let partitions = start(&disk, Vec::new());
    let (path, kind) = (SHUTDOWN_MARKER, FaultKind::Full);
    disk.inject(Fault { operation: "remove", path, after: 0, times: u64::MAX, kind });
    apply(&partitions, DIR_ID, &[2]).await;
    assert_eq!(reported(&partitions), Some(Uuid::LOST_DIR));
}

#[tokio::test]
async fn truncates_new_compacted_log_at_crash_gap() {
    let mut disk = SimDisk::new(0);
    for _ in 0..2 {
        let partitions = start(&disk, Vec::new());
        partitions.set_started();
        apply_with(&partitions, DIR_ID, &[2, 1], &["cleanup.policy=compact"]).await;
        assert_eq!(partitions.get(&KEY).unwrap().log.end_offset(), 0);
        for name in ["contiguous-from-0.deleted", "00000000000000000005.log"] {
            disk.open(&Path::new(DIR).join("t-0").join(name), OpenMode::Create).unwrap();
        }
        disk = disk.restart(CrashKind::Kill, 0);
    }
}

#[tokio::test]
async fn moves_log_without_topic_id_aside_unless_it_is_eligible() {
    let dir = Path::new(DIR);
    let clear = [MetadataRecord::from(ClearElrRecord { topic_name: "t".into() })];
    for (records, is_stray) in [(&clear[..], true), (&[], false)] {
        let disk = stopped().await;
        disk.remove_file(&dir.join(SHUTDOWN_MARKER)).unwrap();
        disk.remove_file(&dir.join("t-0/partition.metadata")).unwrap();
        write_atomically(&disk, &dir.join(format!("t-0/{:020}.log", 0)), &[0], true).unwrap();
        let partitions = start(&disk, Vec::new());
        apply_records(&partitions, DIR_ID, &[2], records).await;
        assert_eq!((partitions.has_open_failures(), reported(&partitions)), (true, None));
        partitions.set_started();
        partitions.remove_strays().await;
        apply_records(&partitions, DIR_ID, &[2], records).await;
        assert!(partitions.get(&KEY).is_some());
        assert_eq!(disk.list(dir).unwrap().iter().any(|it| it.name.ends_with("-stray")), is_stray);
    }
}
