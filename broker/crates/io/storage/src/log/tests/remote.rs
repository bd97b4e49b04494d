//! Logs that start below their local segments.

use std::path::Path;

use super::export::{DIR, export};
use super::transactions::transactional;
use super::*;
use crate::disk::{CrashKind, Fault, FaultKind};

/// All records have exceeded every time limit.
const LATER: i64 = 1 << 40;

fn tiered(ms: i64, bytes: i64) -> LogConfig {
    let local_retention = Some(LocalRetention { ms, bytes });
    LogConfig { is_tiered: true, local_retention, ..LogConfig::default() }
}

/// Four segments of 10 offsets, with epochs 0 to 3. Each begins a transaction that stays open.
fn filled(disk: &SimDisk) -> Log {
    let log = open_sim(disk, OpenOptions { config: tiered(1, -1), ..options(DIR) });
    for epoch in 0..4 {
        log.roll(1_000).unwrap();
        let batches = [transactional(epoch.into(), 0), batch(9, 50)];
        log.append_as_leader(&batches, epoch, Origin::Client, 1_000).unwrap();
    }
    log.set_high_watermark(40);
    log
}

/// A [`filled`] log whose first two segments are remote.
fn half_remote(disk: &SimDisk) -> Log {
    let log = filled(disk);
    assert!(log.set_uploaded(25, 2));
    assert_eq!(log.apply_retention(LATER).unwrap().uploaded, 2);
    log
}

/// Opens the log without checkpoints and without its topic's configs.
fn recover(disk: &SimDisk) -> Log {
    open_sim(disk, OpenOptions { clean_shutdown: false, ..options(DIR) })
}

fn bounds(log: &Log) -> [i64; 3] {
    [log.start_offset(), log.local_start_offset(), log.end_offset()]
}

/// Checks that a prefix of a [`filled`] log knows its whole history.
fn check_history(log: &Log, context: &str) {
    let [start, local_start, end] = bounds(log);
    assert_eq!(start, 0, "{context}");
    let bases: Vec<i64> = (0..end).step_by(10).collect();
    let epochs: Vec<_> = log.epochs().iter().map(|it| it.start_offset).collect();
    let open: Vec<_> = log.open_transactions().iter().map(|it| it.first_offset).collect();
    assert_eq!((&epochs, &open), (&bases, &bases), "{context}");
    let records = read_all(log, local_start).into_iter().flat_map(|(first, last)| first..=last);
    assert!(records.eq(local_start..end), "{context}");
}

#[test]
fn deletes_only_uploaded_segments() {
    let log = filled(&SimDisk::new(0));
    assert_eq!(log.apply_retention(LATER).unwrap().deleted(), 0);
    assert!(log.awaits_upload());
    assert!(!log.set_uploaded(20, 0), "offset 19 has epoch 1 here");
    assert_eq!(log.apply_retention(LATER).unwrap().deleted(), 0);
    assert!(log.set_uploaded(30, 2));
    log.apply_retention(LATER).unwrap();
    assert_eq!(bounds(&log), [0, 30, 40]);
    assert!(!log.segments()[0].is_active, "an expired segment is closed for upload");
    let read = ReadRequest { offset: 29, max_bytes: 1, upper: 40, min_one: true, aborted: false };
    assert!(matches!(log.read(&read), Err(ReadError::Remote { local_start: 30, .. })));
    assert!(log.set_uploaded(99, 3));
    assert_eq!(log.uploaded_offset(), Some(40));
    log.apply_retention(LATER).unwrap();
    assert_eq!((bounds(&log), log.awaits_upload()), ([0, 40, 40], false));
    check_history(&log, "all remote");
}

#[test]
fn keeps_local_retention_bytes() {
    let log = filled(&SimDisk::new(0));
    log.set_config(tiered(-1, log.size_from(30).unwrap().cast_signed() + 1));
    log.set_uploaded(40, 3);
    log.apply_retention(LATER).unwrap();
    assert_eq!(bounds(&log), [0, 20, 40]);
}

#[test]
fn retention_and_compaction_wait_until_remote_part_has_expired() {
    let disk = SimDisk::new(0);
    let log = half_remote(&disk);
    log.set_config(LogConfig { compact: true, ..LogConfig::default() });
    assert_eq!(log.uploaded_offset(), None);
    assert_eq!(log.apply_retention(LATER).unwrap().deleted(), 0);
    assert_eq!(log.cleanable(Some(30), LATER).unwrap().clean_bytes, 0);
    log.increment_start_offset(20).unwrap();
    assert!(log.start_needs_checkpoint());
    assert_eq!(log.apply_retention(LATER).unwrap().over_time, 2);
    assert_eq!(bounds(&recover(&disk)), [40, 40, 40]);
}

#[test]
fn list_keeps_start_that_equals_local_start() {
    let disk = SimDisk::new(0);
    half_remote(&disk).close().unwrap();
    let marker = Some(crate::Marker::from_random(7));
    for log_start_offset in [20, 0] {
        let log = open_sim(&disk, OpenOptions { marker, log_start_offset, ..options(DIR) });
        assert_eq!(bounds(&log), [20, 20, 40]);
    }
}

#[test]
fn log_start_survives_crash_at_every_step() {
    let last = export(&filled(&SimDisk::new(0)), 30, 40).index;
    let run = |log: &Log| -> Result<(), LogError> {
        for epoch in [1, 2] {
            log.set_uploaded(10 * i64::from(epoch + 1), epoch);
            log.apply_retention(LATER)?;
        }
        for offset in [31, 30] {
            log.truncate_to(offset, LATER)?;
        }
        log.install(0, &last, LATER)?;
        log.truncate_to(15, LATER)?;
        log.install(0, &last, LATER)?;
        log.install(0, &last, LATER)
    };
    for step in 1..1_000 {
        let disk = SimDisk::new(step);
        let log = filled(&disk);
        disk.crash_at(disk.operations() + step);
        let is_done = run(&log).is_ok() && !disk.crashed();
        for (seed, kind) in (3 * step..).zip([CrashKind::Kill, CrashKind::Power, CrashKind::Power])
        {
            let after = disk.restart(kind, seed);
            let recovered = recover(&after);
            check_history(&recovered, &format!("step {step}, {kind:?}"));
            check_history(
                &recover(&after.restart(CrashKind::Power, seed)),
                &format!("step {step}"),
            );
            assert!(!is_done || bounds(&recovered) == [0, 40, 40]);
        }
        if is_done {
            return;
        }
    }
    panic!("the workload fails without a crash");
}

#[test]
fn survives_loss_of_epoch_file_and_snapshots() {
    let disk = SimDisk::new(0);
    half_remote(&disk).close().unwrap();
    for entry in disk.list(Path::new(DIR)).unwrap() {
        if entry.name.ends_with("checkpoint") || entry.name.ends_with("snapshot") {
            disk.remove_file(&Path::new(DIR).join(entry.name)).unwrap();
        }
    }
    let log = open_sim(&disk, options(DIR));
    assert_eq!(bounds(&log), [0, 20, 40]);
    check_history(&log, "reopened");
}

#[test]
fn corrupt_remote_file_falls_back_to_checkpoint() {
    let disk = SimDisk::new(0);
    half_remote(&disk).close().unwrap();
    disk.flip_bit(&Path::new(DIR).join("remote.metadata"), 20, 0);
    check_history(&recover(&disk), "without a checkpoint");
    let log = open_sim(&disk, OpenOptions { log_start_offset: 5, ..options(DIR) });
    assert_eq!(bounds(&log), [5, 20, 40]);
}

#[test]
fn lost_remote_file_does_not_raise_log_start() {
    let (trimmed, installed) = (SimDisk::new(0), SimDisk::new(0));
    let log = half_remote(&trimmed);
    let copy = open_sim(&installed, options(DIR));
    copy.install(0, &export(&log, 20, 30).index, LATER).unwrap();
    for (disk, log) in [(trimmed, log), (installed, copy)] {
        let before = bounds(&log);
        log.close().unwrap();
        disk.remove_file(&Path::new(DIR).join("remote.metadata")).unwrap();
        let recovered = recover(&disk);
        assert_eq!(bounds(&recovered), before);
        check_history(&recovered, "without the file");
    }
}

#[test]
fn reports_missing_first_local_segment() {
    let disk = SimDisk::new(0);
    half_remote(&disk).close().unwrap();
    disk.remove_file(&Path::new(DIR).join("00000000000000000020.log")).unwrap();
    let scanned = ScannedDir::list(&disk, Path::new(DIR), None).unwrap();
    assert_eq!(Log::missing_segment(&disk, &options(DIR), &scanned, true).unwrap(), Some(20));
}

#[test]
fn full_volume_is_freed_only_if_log_start_is_stored() {
    for (is_stored, local_start) in [(false, 0), (true, 30)] {
        let disk = SimDisk::new(0);
        let log = if is_stored { half_remote(&disk) } else { filled(&disk) };
        let kind = FaultKind::Full;
        disk.inject(Fault { operation: "write", path: "", after: 0, times: u64::MAX, kind });
        log.set_uploaded(30, 2);
        assert_eq!(log.apply_retention(LATER).is_ok(), is_stored);
        disk.heal();
        assert_eq!(bounds(&recover(&disk)), [0, local_start, 40]);
    }
}

#[test]
fn truncation_keeps_log_start() {
    for (offset, expected) in [(21, [0, 20, 21]), (20, [0, 20, 20]), (19, [0, 0, 0])] {
        let log = half_remote(&SimDisk::new(0));
        log.truncate_to(offset, LATER).unwrap();
        assert_eq!((bounds(&log), log.uploaded_offset()), (expected, None));
        check_history(&log, "truncated");
    }
}

#[test]
fn installed_log_detects_duplicates_and_indexes_aborts() {
    let last = export(&filled(&SimDisk::new(0)), 10, 20).index;
    let log = open_sim(&SimDisk::new(0), options(DIR));
    assert!(matches!(log.install(21, &last, LATER), Err(LogError::OutOfRange { .. })));
    log.install(5, &last, LATER).unwrap();
    assert_eq!(bounds(&log), [5, 20, 20]);
    let retried = log.append_as_leader(&[transactional(1, 0)], 2, Origin::Client, LATER);
    assert!(matches!(retried, Ok(Appended::Duplicate(AppendInfo { first_offset: 10, .. }))));
    let marker = super::workload::end_marker(1, 0, true, 1_000);
    log.append_as_leader(&[marker], 2, Origin::Coordinator, LATER).unwrap();
    assert_eq!(log.aborted_transactions(5, 15).unwrap()[0].first_offset, 10);
}

#[test]
fn move_skips_segments_that_local_retention_deletes() {
    let (log, target) = (filled(&SimDisk::new(0)), SimDisk::new(0));
    let copy = open_sim(&target, options(DIR));
    copy.copy_from(&log, 1, 1_000).unwrap();
    log.set_uploaded(20, 1);
    log.apply_retention(LATER).unwrap();
    assert!((0..10).any(|_| copy.copy_from(&log, 1, 1_000).unwrap().caught_up));
    log.exchange(&copy);
    assert_eq!(bounds(&log), [0, 20, 40]);
    check_history(&log, "moved");
    check_history(&recover(&target), "recovered");
}

#[test]
fn future_timestamp_does_not_block_local_retention() {
    let log = open_sim(&SimDisk::new(0), OpenOptions { config: tiered(5_000, -1), ..options(DIR) });
    append(&log, batch(1, LATER));
    log.roll(1_000).unwrap();
    log.set_high_watermark(1);
    assert!(log.set_uploaded(1, 0));
    // Simulated files are modified at time 0.
    assert_eq!(log.apply_retention(4_000).unwrap().uploaded, 0);
    assert_eq!(log.apply_retention(6_000).unwrap().uploaded, 1);
}
