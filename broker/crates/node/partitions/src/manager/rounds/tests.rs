use std::path::Path;
use std::sync::atomic::Ordering;

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_replication::{FetchPosition, LeaderEpoch};
use barnabas_storage::disk::{CrashKind, Fault, FaultKind, write_atomically};
use barnabas_storage::{Disk, SimDisk};
use barnabas_wire::Uuid;

use super::*;
use crate::fixture::{DIR, DIR_ID, KEY, apply, apply_with, record, start};
use crate::{PartitionError, Produced};

const OPT_OUT: &str = "barnabas.durable.acks=false";

async fn lead(disk: &SimDisk, configs: &[&str]) -> (Arc<Partitions>, Arc<Replica>) {
    let partitions = start(disk, Vec::new());
    partitions.set_started();
    apply_with(&partitions, DIR_ID, &[1], configs).await;
    partitions.remove_strays().await;
    let replica = partitions.get(&KEY).unwrap();
    (partitions, replica)
}

/// The sync starts when the result is dropped.
fn produce(partitions: &Partitions, replica: &Replica, bytes: usize) -> Produced {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.append(0, None, Some(&vec![7; bytes]));
    replica.produce(&builder.build().to_bytes(), true, true, partitions.clock().as_ref()).unwrap()
}

async fn commit(partitions: &Partitions, replica: &Replica, bytes: usize) {
    let end = produce(partitions, replica, bytes).required_offset;
    replica.wait_until(|| replica.high_watermark() >= end).await.unwrap();
}

fn count(disk: &SimDisk, operation: &str, file: &str) -> usize {
    disk.trace().iter().filter(|line| line.contains(operation) && line.contains(file)).count()
}

/// Commits records until the journal takes them.
async fn warm_up(disk: &SimDisk, partitions: &Partitions, replica: &Replica) {
    loop {
        let synced = count(disk, "sync", ".log");
        commit(partitions, replica, 10).await;
        if count(disk, "sync", ".log") == synced {
            return;
        }
    }
}

fn journal_files(disk: &SimDisk) -> Vec<String> {
    let names = disk.list(Path::new(DIR)).unwrap().into_iter().map(|entry| entry.name);
    names.filter(|name| name.contains("journal")).collect()
}

/// Damages the first record. It was synced in place, so the replay does not restore it.
async fn assert_first_record_is_required(disk: SimDisk) {
    disk.flip_bit(&Path::new(DIR).join(format!("t-0/{:020}.log", 0)), 70, 0);
    let partitions = start(&disk, Vec::new());
    apply(&partitions, DIR_ID, &[2, 1]).await;
    assert!(partitions.get(&KEY).is_none());
    assert_eq!(partitions.assignments.take().await[&KEY].directory, Uuid::LOST_DIR);
}

#[tokio::test]
async fn committed_records_and_deletions_survive_power_loss() {
    for seed in 0..8 {
        let mut disk = SimDisk::new(seed);
        let mut expected = (0, 0);
        for _ in 0..3 {
            let (partitions, replica) = lead(&disk, &[]).await;
            assert!(partitions.dirs()[0].has_recovered_crash());
            assert_eq!((replica.log.start_offset(), replica.high_watermark()), expected);
            for number in 0..40 {
                commit(&partitions, &replica, if number % 16 == 15 { 200_000 } else { 100 }).await;
            }
            let start = replica.delete_records(expected.1 + 7).unwrap();
            partitions.wait_for_low_watermark(&replica, start, |_| false).await.unwrap();
            expected = (start, expected.1 + 40);
            disk = disk.restart(CrashKind::Power, seed);
        }
    }
}

#[tokio::test]
async fn deletion_goes_to_journal_and_large_batch_does_not() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    let before = count(&disk, "", "t-0/");
    let start = replica.delete_records(1).unwrap();
    partitions.wait_for_low_watermark(&replica, start, |_| false).await.unwrap();
    assert_eq!(count(&disk, "", "t-0/"), before);
    let synced = count(&disk, "sync", ".log");
    commit(&partitions, &replica, 200_000).await;
    assert_eq!(count(&disk, "sync", ".log"), synced + 1);
}

#[tokio::test]
async fn nothing_is_committed_before_its_sync_and_failed_sync_fails_directory() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    let committed = replica.high_watermark();
    let kind = FaultKind::Io;
    disk.inject(Fault { operation: "sync", path: "", after: 0, times: u64::MAX, kind });
    let end = produce(&partitions, &replica, 10).required_offset;
    assert!(matches!(replica.wait_for_sync(end).await, Err(PartitionError::Offline)));
    replica.dir().offline().await;
    assert_eq!(replica.high_watermark(), committed);
}

#[tokio::test]
async fn syncs_in_place_while_journal_has_no_space() {
    let disk = SimDisk::new(0);
    let (path, kind) = ("journal", FaultKind::Full);
    disk.inject(Fault { operation: "write", path, after: 0, times: u64::MAX, kind });
    let (partitions, replica) = lead(&disk, &[]).await;
    for _ in 0..5 {
        commit(&partitions, &replica, 10).await;
    }
    let start = replica.delete_records(2).unwrap();
    partitions.wait_for_low_watermark(&replica, start, |_| false).await.unwrap();
    let (_partitions, replica) = lead(&disk.restart(CrashKind::Power, 0), &[]).await;
    assert_eq!((replica.log.start_offset(), replica.high_watermark()), (2, 5));
}

#[tokio::test]
async fn failed_block_is_not_retried_without_new_records() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    let (path, kind) = ("journal", FaultKind::Full);
    disk.inject(Fault { operation: "write", path, after: 0, times: u64::MAX, kind });
    let synced = count(&disk, "sync", ".log");
    commit(&partitions, &replica, 10).await;
    tokio::time::sleep(Duration::from_millis(50)).await;
    assert_eq!(count(&disk, "sync", ".log"), synced + 1);
}

#[test]
fn postponed_replicas_stay_first() {
    let keys = [9, 1, 9, 2, 1].map(|partition| PartitionKey { partition, ..KEY });
    assert!(distinct(keys.to_vec()).map(|key| key.partition).eq([9, 1, 2]));
}

#[tokio::test]
async fn releases_bytes_that_an_earlier_sync_has_covered() {
    let (_partitions, replica) = lead(&SimDisk::new(0), &[OPT_OUT]).await;
    let bytes = replica.dir().syncs.add_bytes(65 << 20, true);
    replica.unsynced_bytes.store(bytes, Ordering::Relaxed);
    drop(replica.resume_syncs());
    tokio::time::timeout(Duration::from_secs(30), replica.disk_turn()).await.unwrap();
}

#[tokio::test]
async fn journal_exists_only_between_first_append_and_clean_stop() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    assert_eq!(journal_files(&disk), [""; 0]);
    warm_up(&disk, &partitions, &replica).await;
    let start = replica.delete_records(1).unwrap();
    partitions.wait_for_low_watermark(&replica, start, |_| false).await.unwrap();
    partitions.close(5).await.unwrap();
    let disk = disk.restart(CrashKind::Power, 0);
    assert_eq!(journal_files(&disk), [""; 0]);
    assert_eq!(lead(&disk, &[]).await.1.log.start_offset(), 1);
}

#[tokio::test]
async fn keeps_entries_until_their_log_opens() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    let (end, disk) = (replica.high_watermark(), disk.restart(CrashKind::Power, 3));
    let (old, kind) = (journal_files(&disk), FaultKind::Full);
    disk.inject(Fault { operation: "list", path: "t-0", after: 0, times: u64::MAX, kind });
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    apply(&partitions, DIR_ID, &[1]).await;
    partitions.remove_strays().await;
    assert!(partitions.get(&KEY).is_none() && journal_files(&disk) == old);
    disk.heal();
    apply(&partitions, DIR_ID, &[1]).await;
    partitions.remove_old_journals(&partitions.dirs()[0]);
    assert_eq!(partitions.get(&KEY).unwrap().log.end_offset(), end);
    assert_eq!(journal_files(&disk), [""; 0]);
}

#[tokio::test]
async fn damage_below_durable_end_is_a_loss() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    assert_first_record_is_required(disk.restart(CrashKind::Kill, 0)).await;
}

#[tokio::test]
async fn nearly_full_volume_records_durable_end_of_its_first_append() {
    let disk = SimDisk::new(0);
    // The reserve is 16 MiB.
    disk.limit_volume(Path::new(DIR), 1 << 30, (16 << 20) + 10_000);
    let (partitions, replica) = lead(&disk, &[]).await;
    commit(&partitions, &replica, 10).await;
    let recorded = async {
        while replica.log.sync_plan().entry.is_some() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), recorded).await.unwrap();
    assert_first_record_is_required(disk.restart(CrashKind::Kill, 0)).await;
}

#[tokio::test]
async fn durable_end_outlives_the_journal_that_recorded_it() {
    let disk = SimDisk::new(0);
    let (partitions, replica) = lead(&disk, &[]).await;
    warm_up(&disk, &partitions, &replica).await;
    let (end, disk) = (replica.high_watermark(), disk.restart(CrashKind::Kill, 0));
    let _recovered = lead(&disk, &[]).await;
    assert_eq!(journal_files(&disk), [""; 0]);
    let disk = disk.restart(CrashKind::Kill, 0);
    disk.flip_bit(&Path::new(DIR).join(format!("t-0/{:020}.log", 0)), 70, 0);
    assert_eq!(lead(&disk, &[]).await.1.log.end_offset(), end);
}

#[tokio::test]
async fn recovery_is_incomplete_until_lost_recovery_points_are_stored_again() {
    let checkpoint = Path::new(DIR).join("recovery-point-offset-checkpoint");
    for content in [None, Some(""), Some("0\n1\n")] {
        let disk = SimDisk::new(0);
        let (partitions, replica) = lead(&disk, &[]).await;
        commit(&partitions, &replica, 10).await;
        partitions.close(1).await.unwrap();
        let mut disk = disk.restart(CrashKind::Kill, 0);
        match content {
            Some(text) => write_atomically(&disk, &checkpoint, text.as_bytes(), true).unwrap(),
            None => disk.remove_file(&checkpoint).unwrap(),
        }
        for _ in 0..2 {
            let unregistered = start(&disk, Vec::new());
            apply(&unregistered, DIR_ID, &[1]).await;
            assert!(!unregistered.dirs()[0].has_recovered_crash());
            disk = disk.restart(CrashKind::Kill, 0);
        }
        let _registered = lead(&disk, &[]).await;
        let disk = disk.restart(CrashKind::Kill, 0);
        assert_eq!(journal_files(&disk), [""; 0]);
        assert_first_record_is_required(disk).await;
    }
}

#[tokio::test]
async fn topic_that_opted_out_commits_first_and_syncs_later() {
    let (partitions, replica) = lead(&SimDisk::new(0), &[OPT_OUT]).await;
    let produced = replica.produce(&record(), true, true, partitions.clock().as_ref()).unwrap();
    assert!(produced.acknowledged);
    replica.wait_for_sync(1).await.unwrap();
}

#[tokio::test]
async fn holds_producers_back_until_backlog_is_synced() {
    let (_partitions, replica) = lead(&SimDisk::new(0), &[]).await;
    let syncs = Arc::clone(&replica.dir().syncs);
    let backlog = UnsyncedBytes { bytes: syncs.add_bytes(65 << 20, true), syncs };
    let mut turn = std::pin::pin!(replica.disk_turn());
    assert!(replica.has_slow_disk() && turn.as_mut().now_or_never().is_none());
    drop(backlog);
    turn.await;
}

#[tokio::test]
async fn follower_that_opted_out_waits_only_during_backlog() {
    let (partitions, replica) = lead(&SimDisk::new(0), &[OPT_OUT]).await;
    let syncs = Arc::clone(&replica.dir().syncs);
    syncs.stop();
    drop(syncs.running.lock().await);
    let offset = produce(&partitions, &replica, 10).required_offset;
    let position = FetchPosition {
        leader_epoch: LeaderEpoch(0),
        offset,
        last_epoch: LeaderEpoch(0),
        log_start_offset: 0,
        high_watermark: 0,
        cleaned_offset: 0,
    };
    assert!(replica.is_durable_at(&position));
    syncs.add_bytes(65 << 20, true);
    assert!(!replica.is_durable_at(&position));
    replica.sync(partitions.clock().as_ref()).unwrap();
    assert!(replica.is_durable_at(&position));
}
