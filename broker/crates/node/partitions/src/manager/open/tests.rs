use std::path::Path;

use barnabas_storage::SimDisk;
use barnabas_storage::directory::{OffsetCheckpoint, TopicPartition};
use barnabas_storage::disk::{CrashKind, Fault, FaultKind};
use barnabas_wire::Uuid;

use crate::fixture::{DIR, DIR_ID, KEY, apply, apply_with, start};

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

#[tokio::test]
async fn open_failure_keeps_replica_in_elr() {
    let disk = stopped().await;
    let partitions = start(&disk, Vec::new());
    fail_to_open(&disk);
    apply(&partitions, DIR_ID, &[2, 1]).await;
    assert!(!partitions.assignments.has_lost(), "the ISR may be from before the shutdown");
    partitions.set_started();
    apply(&partitions, DIR_ID, &[2]).await;
    assert!(partitions.has_open_failures() && !partitions.assignments.has_lost());
}

#[tokio::test]
async fn withdraws_loss_report_when_needed_or_log_opens() {
    let disk = stopped().await;
    let partitions = start(&disk, Vec::new());
    partitions.set_started();
    fail_to_open(&disk);
    for (isr, is_lost) in [(&[2, 1][..], true), (&[1], false), (&[2, 1], true)] {
        apply(&partitions, DIR_ID, isr).await;
        assert_eq!(partitions.assignments.has_lost(), is_lost, "{isr:?}");
    }
    disk.heal();
    apply(&partitions, DIR_ID, &[2, 1]).await;
    assert!(partitions.get(&KEY).is_some());
    assert_eq!(partitions.assignments.take().await[&KEY].directory, DIR_ID);
}

#[tokio::test]
async fn leader_retries_handover_while_directory_is_absent() {
    let partitions = start(&SimDisk::new(0), vec!["/absent".into()]);
    apply(&partitions, Uuid::UNASSIGNED_DIR, &[2]).await;
    partitions.set_started();
    apply(&partitions, Uuid::UNASSIGNED_DIR, &[1]).await;
    assert!(partitions.has_open_failures() && !partitions.assignments.has_lost());
}

#[tokio::test]
async fn replaces_only_copy_if_topic_is_tiered_and_allows_unclean_election() {
    let (tiered, unclean) = ("remote.storage.enable", "unclean.leader.election.enable");
    for enabled in [&[][..], &[tiered], &[unclean], &[tiered, unclean]] {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        apply_with(&partitions, Uuid([6; 16]), &[1], enabled).await;
        assert_eq!(partitions.get(&KEY).is_some(), enabled.len() == 2, "{enabled:?}");
    }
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
