//! Tests with full, failing and corrupt disks.

use std::path::Path;

use super::*;
use crate::disk::{CrashKind, DiskError, Fault, FaultKind, OpenMode};

fn fault(operation: &'static str, path: &'static str, kind: FaultKind) -> Fault {
    Fault { operation, path, after: 0, times: u64::MAX, kind }
}

fn try_append(log: &Log) -> Result<AppendInfo, AppendError> {
    let appended = log.append_as_leader(&[batch(3, 70)], 0, Origin::Client, 1_000)?;
    Ok(*appended.info())
}

#[test]
fn full_disk_rejects_only_appends() {
    let disk = SimDisk::new(0);
    let mut small = options("/d/topic-0");
    small.config.segment_bytes = 600;
    let log = open_sim(&disk, small);
    append(&log, batch(3, 50));
    disk.limit_capacity(2_000);
    let mut accepted = 1;
    let rejected = loop {
        match try_append(&log) {
            Ok(_) => accepted += 1,
            Err(error) => break error,
        }
    };
    assert!(matches!(&rejected, AppendError::Disk(error) if error.is_full()), "{rejected}");
    assert!(!log.has_failed());
    assert_eq!(log.end_offset(), 3 * accepted);
    let expected = usize::try_from(accepted).unwrap();
    assert_eq!(read_all(&log, 0).len(), expected, "reads still work");
    // Deletion also works and frees space for appends.
    let mut config = (*log.config()).clone();
    config.retention_bytes = 600;
    config.file_delete_delay_ms = 0;
    log.set_config(config);
    log.set_high_watermark(log.end_offset());
    let deleted = log.apply_retention(1_000);
    disk.limit_capacity(4_000);
    deleted.or_else(|_| log.apply_retention(1_000)).unwrap();
    log.remove_deleted(1_000).unwrap();
    assert_eq!(try_append(&log).unwrap().first_offset, 3 * accepted);
    drop(log);
    let mut unclean = options("/d/topic-0");
    unclean.clean_shutdown = false;
    let log = open_sim(&disk.restart(CrashKind::Kill, 1), unclean);
    assert_eq!(log.end_offset(), 3 * accepted + 3);
}

#[test]
fn write_error_leaves_log_unchanged() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(3, 50));
    disk.inject(fault("write", ".log", FaultKind::Io));
    assert!(matches!(try_append(&log), Err(AppendError::Disk(_))));
    assert_eq!(log.end_offset(), 3);
    disk.heal();
    assert_eq!(try_append(&log).unwrap().first_offset, 3);
    assert_eq!(read_all(&log, 0), [(0, 2), (3, 5)]);
}

#[test]
fn failed_rollback_takes_log_offline() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(3, 50));
    disk.inject(fault("write", ".log", FaultKind::Io));
    disk.inject(fault("truncate", ".log", FaultKind::Io));
    assert!(matches!(try_append(&log), Err(AppendError::Disk(_))));
    disk.heal();
    assert!(matches!(try_append(&log), Err(AppendError::Offline)));
    assert_eq!(read_all(&log, 0), [(0, 2)], "existing records should stay readable");
}

#[test]
fn log_stopped_for_bug_is_read_only() {
    let log = open_sim(&SimDisk::new(0), options("/d/topic-0"));
    append(&log, batch(3, 50));
    log.stop_for_bug("x");
    assert!(matches!(try_append(&log), Err(AppendError::Offline)));
    assert_eq!(read_all(&log, 0), [(0, 2)]);
}

#[test]
fn failed_producer_rebuild_after_truncation_takes_log_offline() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    for time in 0..3 {
        append(&log, batch(3, time));
        log.roll(1_000).unwrap();
    }
    disk.inject(Fault { times: 1, ..fault("open", ".snapshot", FaultKind::Io) });
    assert!(log.truncate_to(4, 1_000).is_err());
    assert!(matches!(try_append(&log), Err(AppendError::Offline)));
}

#[test]
fn does_not_retry_failed_sync() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(3, 50));
    disk.inject(Fault { times: 1, ..fault("sync", ".log", FaultKind::Io) });
    assert!(matches!(log.flush_all(), Err(LogError::Disk(_))));
    assert_eq!(log.recovery_point(), 0);
    assert!(matches!(log.flush_all(), Err(LogError::Offline)));
    assert!(matches!(try_append(&log), Err(AppendError::Offline)));
}

#[test]
fn flush_is_retriable_after_full_disk() {
    let disk = SimDisk::new(0);
    let mut dense = options("/d/topic-0");
    dense.config.index_interval_bytes = 0;
    let log = open_sim(&disk, dense.clone());
    append(&log, batch(3, 50));
    append(&log, batch(3, 60));
    for file in [".index", ".timeindex", "leader-epoch"] {
        disk.inject(fault("write", file, FaultKind::Full));
        disk.inject(fault("create", file, FaultKind::Full));
        assert!(log.flush_all().is_err(), "{file}");
        assert!(!log.has_failed() && log.recovery_point() == 0, "{file}");
        disk.heal();
    }
    log.flush_all().unwrap();
    assert_eq!(log.recovery_point(), 6);
    dense.clean_shutdown = false;
    dense.recovery_point = 6;
    let log = open_sim(&disk.restart(CrashKind::Power, 1), dense);
    assert_eq!(read_all(&log, 0), [(0, 2), (3, 5)]);
}

#[test]
fn classifies_disk_errors() {
    use crate::disk::Severity;
    let error = |operation, source: std::io::Error| {
        DiskError::new(operation, std::path::Path::new("/d"), source).severity()
    };
    let os = std::io::Error::from_raw_os_error;
    let (io, space, quota, files, absent) = (5, 28, 122, 24, 2);
    assert_eq!(error("write", os(io)), Severity::Broken);
    assert_eq!(error("write", os(space)), Severity::Full);
    assert_eq!(error("write", os(quota)), Severity::Full);
    assert_eq!(error("sync", os(space)), Severity::Broken);
    assert_eq!(error("open", os(files)), Severity::Transient);
    assert_eq!(error("open", os(absent)), Severity::Missing);
}

#[test]
fn failed_roll_leaves_log_usable() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(3, 50));
    for path in [".snapshot", "3.log", "3.index"] {
        disk.inject(fault("create", path, FaultKind::Full));
        assert!(log.roll(0).is_err(), "{path}");
        disk.heal();
        assert!(try_append(&log).is_ok());
        log.truncate_to(3, 0).unwrap();
    }
    assert!(log.roll(0).unwrap());
    append(&log, batch(1, 60));
    assert_eq!(read_all(&log, 0), [(0, 2), (3, 3)]);
}

/// Flips one bit at every position. Below the recovery point the log is served unchanged or
/// rejected as corrupt; only above it is the log truncated.
#[test]
fn bit_rot_is_not_mistaken_for_torn_tail() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    for _ in 0..4 {
        append(&log, batch(3, 50));
    }
    log.flush(6).unwrap();
    assert_eq!(log.recovery_point(), 6);
    let size = log.size();
    drop(log);
    let path = std::path::Path::new("/d/topic-0/00000000000000000000.log");
    for position in 0..size {
        let rotten = disk.restart(CrashKind::Kill, 1);
        rotten.flip_bit(path, position, 4);
        let mut unclean = options("/d/topic-0");
        unclean.clean_shutdown = false;
        unclean.recovery_point = 6;
        let shared: Arc<dyn Disk> = Arc::new(rotten);
        match Log::open(&shared, unclean) {
            Ok(log) if position < size / 2 => assert_eq!(log.end_offset(), 12, "{position}"),
            // The checksum covers neither offset nor epoch.
            Ok(_) if position % (size / 4) < 16 => {}
            Ok(log) => assert!(matches!(log.end_offset(), 6 | 9 | 12), "{position}"),
            Err(LogError::Corrupt { .. }) => assert!(position < size / 2, "{position}"),
            Err(error) => panic!("{position}: {error}"),
        }
    }
}

#[test]
fn rebuilds_missing_and_corrupt_indexes() {
    let disk = SimDisk::new(0);
    let mut dense = options("/d/topic-0");
    dense.config.index_interval_bytes = 0;
    let log = open_sim(&disk, dense.clone());
    for number in 0..20 {
        append(&log, batch(200, 1_000 * number));
    }
    log.close().unwrap();
    let dir = std::path::Path::new("/d/topic-0");
    disk.remove_file(&dir.join("00000000000000000000.index")).unwrap();
    let log = open_sim(&disk, dense.clone());
    assert_eq!(log.offset_for_timestamp(15_000).unwrap().unwrap().offset, 3_000);
    log.close().unwrap();
    for name in ["00000000000000000000.index", "00000000000000000000.timeindex"] {
        let file = disk.open(&dir.join(name), crate::disk::OpenMode::Write).unwrap();
        file.truncate(file.size().unwrap() - 1).unwrap();
        let log = open_sim(&disk, dense.clone());
        assert_eq!(log.end_offset(), 4_000);
        assert_eq!(read_all(&log, 1_717)[0], (1_600, 1_799));
        assert_eq!(log.offset_for_timestamp(19_199).unwrap().unwrap().offset, 3_999);
        assert_eq!(log.max_timestamp().unwrap().unwrap().offset, 3_999);
        log.close().unwrap();
    }
}

/// A compacted log of three segments whose unsynced middle segment was emptied by a crash.
fn emptied(recovery_point: impl Fn(&Log) -> i64) -> (Log, i64) {
    let disk = SimDisk::new(0);
    let mut compacted = options("/d/topic-0");
    compacted.config.segment_bytes = 600;
    compacted.config.compact = true;
    let log = open_sim(&disk, compacted.clone());
    let bases = |log: &Log| -> Vec<i64> {
        log.view.lock().unpoisoned().segments.iter().map(|segment| segment.base()).collect()
    };
    while bases(&log).len() < 3 {
        append(&log, batch(3, 50));
    }
    let middle = bases(&log)[1];
    compacted.recovery_point = recovery_point(&log);
    compacted.clean_shutdown = false;
    drop(log);
    let path = format!("/d/topic-0/{middle:020}.log");
    disk.open(Path::new(&path), OpenMode::Write).unwrap().truncate(0).unwrap();
    (open_sim(&disk, compacted), middle)
}

#[test]
fn crash_gap_is_not_mistaken_for_compaction_gap() {
    let (log, middle) = emptied(|_| 0);
    assert_eq!(log.end_offset(), middle);
    let (log, middle) = emptied(Log::end_offset);
    assert!(log.end_offset() > middle, "gaps below the recovery point are valid");
}

#[test]
fn truncated_epochs_do_not_reappear_after_crash() {
    let disk = SimDisk::new(0);
    let mut options = options("/d/topic-0");
    let log = open_sim(&disk, options.clone());
    let append_in = |epoch| {
        log.append_as_leader(&[batch(1, 50)], epoch, Origin::Client, 1_000).unwrap();
    };
    [4, 5].into_iter().for_each(append_in);
    log.flush_all().unwrap();
    disk.inject(fault("write", "leader-epoch-checkpoint", FaultKind::Full));
    log.truncate_to(1, 1_000).unwrap();
    [4, 6].into_iter().for_each(append_in);
    disk.heal();
    (options.recovery_point, options.clean_shutdown) = (log.recovery_point(), false);

    let reopened = open_sim(&disk.restart(CrashKind::Kill, 0), options);
    assert_eq!(reopened.epochs(), log.epochs());
}

#[test]
fn syncs_rebuilt_index() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/d/topic-0"));
    append(&log, batch(3, 50));
    log.roll(1_000).unwrap();
    append(&log, batch(3, 60));
    log.close().unwrap();
    disk.remove_file(Path::new("/d/topic-0/00000000000000000000.index")).unwrap();

    let log = open_sim(&disk, options("/d/topic-0"));
    log.close().unwrap();
    assert!(disk.is_synced(Path::new("/d/topic-0/00000000000000000000.timeindex")));
}

#[test]
fn former_leader_restores_lost_epochs_as_follower() {
    let leader = open_sim(&SimDisk::new(0), options("/d/topic-0"));
    for epoch in [0, 0, 1] {
        leader.append_as_leader(&[batch(1, 50)], epoch, Origin::Client, 1_000).unwrap();
    }
    let fetch = |offset, upper| {
        let request = ReadRequest { offset, max_bytes: 999, upper, min_one: true, aborted: false };
        leader.read(&request).unwrap().range.unwrap().read().unwrap()
    };
    let log = open_sim(&SimDisk::new(1), options("/d/topic-0"));
    log.append_as_follower(&fetch(0, 1), 1, 1_000).unwrap();
    log.assign_epoch(1, 1);
    log.append_as_follower(&fetch(1, 3), 2, 1_000).unwrap();
    assert_eq!(log.epochs(), leader.epochs());
}

#[test]
fn epoch_rebuild_propagates_read_errors() {
    for after in 0..8 {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, options("/d/topic-0"));
        for epoch in 0..3 {
            log.append_as_leader(&[batch(3, 70)], epoch, Origin::Client, 1_000).unwrap();
        }
        log.close().unwrap();
        let epochs = log.epochs();
        drop(log);
        disk.remove_file(Path::new("/d/topic-0/leader-epoch-checkpoint")).unwrap();
        disk.inject(Fault { after, times: 1, ..fault("read", ".log", FaultKind::Io) });
        let disk: Arc<dyn Disk> = Arc::new(disk);
        match Log::open(&disk, options("/d/topic-0")) {
            Ok(log) => assert_eq!(log.epochs(), epochs, "read {after} failed"),
            Err(error) => assert!(error.disk().is_some(), "{error}"),
        }
    }
}
