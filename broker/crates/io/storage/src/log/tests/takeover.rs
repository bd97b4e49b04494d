//! Tests with directories left by Apache Kafka or its administrators.

use std::io::IoSlice;
use std::path::Path;

use super::transactions::{end, transactional};
use super::*;
use crate::disk::{CrashKind, OpenMode};

const DIR: &str = "/d/topic-0";

fn path(offset: i64, suffix: &str) -> PathBuf {
    Path::new(DIR).join(format!("{offset:020}.{suffix}"))
}

/// Preallocates indexes as Apache Kafka does for its active segment.
fn preallocate(disk: &SimDisk, base: i64, options: &OpenOptions) {
    for (suffix, entry) in [("index", 8), ("timeindex", 12)] {
        let file = disk.open(&path(base, suffix), OpenMode::Write).unwrap();
        let size = file.size().unwrap();
        let full = u64::from(options.config.segment_index_bytes) / entry * entry;
        let zeros = vec![0; usize::try_from(full - size).unwrap()];
        file.write_at(&[IoSlice::new(&zeros)], size).unwrap();
    }
}

/// Removes the files that Apache Kafka removes when it opens a log.
fn start_kafka(disk: &SimDisk) {
    for entry in disk.list(Path::new(DIR)).unwrap() {
        if entry.name.ends_with(".deleted") {
            disk.remove_file(&Path::new(DIR).join(entry.name)).unwrap();
        }
    }
}

/// Appends two batches, rolls, and removes the second batch from the closed segment.
fn leave_gap(disk: &SimDisk, log: Log) {
    append(&log, batch(1, 50));
    let (base, size) = log.segments().last().map(|it| (it.base_offset, it.size)).unwrap();
    append(&log, batch(1, 50));
    log.roll(1_000).unwrap();
    append(&log, batch(1, 50));
    drop(log);
    disk.open(&path(base, "log"), OpenMode::Write).unwrap().truncate(size).unwrap();
}

#[test]
fn tells_gaps_of_kafka_from_lost_records_without_checkpoints() {
    for compact in [false, true] {
        let disk = SimDisk::new(0);
        let mut options = OpenOptions { clean_shutdown: false, ..options(DIR) };
        options.config.compact = compact;
        let recover = || open_sim(&disk, options.clone());
        leave_gap(&disk, recover());
        start_kafka(&disk);
        assert_eq!(read_all(&recover(), 0), [(0, 0), (2, 2)]);

        leave_gap(&disk, recover());
        let log = recover();
        assert_eq!(read_all(&log, 0), [(0, 0), (2, 2), (3, 3)]);

        log.truncate_to(0, 1_000).unwrap();
        leave_gap(&disk, log);
        assert_eq!(recover().end_offset(), 1, "after a truncation below the marker");
    }
}

#[test]
fn never_compacted_log_ends_at_any_gap() {
    let disk = SimDisk::new(0);
    let options = OpenOptions { clean_shutdown: false, is_never_compacted: true, ..options(DIR) };
    leave_gap(&disk, open_sim(&disk, options.clone()));
    start_kafka(&disk);
    assert_eq!(open_sim(&disk, options).end_offset(), 1);
}

#[test]
fn rebuilds_missing_transaction_indexes() {
    for (clean_shutdown, removed_from) in [(true, 0), (false, 0), (true, 3), (false, 3)] {
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, options(DIR));
        append(&log, transactional(1, 0)); // 0
        end(&log, 1, true); // 1
        append(&log, transactional(2, 0)); // 2
        log.roll(1_000).unwrap();
        end(&log, 2, true); // 3
        log.roll(1_000).unwrap();
        append(&log, transactional(1, 1)); // 4
        end(&log, 1, true); // 5
        let expected = log.aborted_transactions(0, 6).unwrap();
        assert_eq!(expected.len(), 3);
        log.close().unwrap();
        for base in [0, 3, 4].into_iter().filter(|base| *base >= removed_from) {
            for suffix in ["index", "timeindex", "txnindex"] {
                disk.remove_file(&path(base, suffix)).unwrap();
            }
        }
        disk.sync_dir(Path::new(DIR)).unwrap();

        let options = OpenOptions { clean_shutdown, recovery_point: 6, ..options(DIR) };
        let log = open_sim(&disk, options.clone());
        assert_eq!(log.aborted_transactions(0, 6).unwrap(), expected);
        let log = open_sim(&disk.restart(CrashKind::Power, 1), options);
        assert_eq!(log.aborted_transactions(0, 6).unwrap(), expected, "after a loss of power");
    }
}

#[test]
fn recovers_log_of_kafka_killed_during_compaction() {
    let disk = SimDisk::new(0);
    let mut options = OpenOptions { clean_shutdown: false, ..options(DIR) };
    (options.config.compact, options.config.segment_index_bytes) = (true, 1_000);
    let log = open_sim(&disk, options.clone());
    let retained_bytes = append(&log, batch(1, 50)).bytes;
    append(&log, batch(1, 50));
    log.roll(1_000).unwrap();
    append(&log, batch(1, 50));
    log.close().unwrap();
    disk.open(&path(0, "log"), OpenMode::Write).unwrap().truncate(retained_bytes).unwrap();
    start_kafka(&disk);
    preallocate(&disk, 2, &options);

    let log = open_sim(&disk, options.clone());
    assert_eq!(read_all(&log, 0), [(0, 0), (2, 2)]);
    options.recovery_point = log.recovery_point();
    let log = open_sim(&disk.restart(CrashKind::Kill, 0), options);
    assert_eq!(read_all(&log, 0), [(0, 0), (2, 2)], "after another kill");
}

#[test]
fn ignores_zero_filled_time_index() {
    let disk = SimDisk::new(0);
    let mut options = OpenOptions { clean_shutdown: false, recovery_point: 3, ..options(DIR) };
    (options.config.index_interval_bytes, options.config.segment_index_bytes) = (0, 1_000);
    let log = open_sim(&disk, options.clone());
    for _ in 0..4 {
        append(&log, batch(1, -1));
    }
    log.close().unwrap();
    preallocate(&disk, 0, &options);

    let log = open_sim(&disk, options);
    let active = Arc::clone(log.view.lock().unpoisoned().active());
    assert_eq!(active.largest_timestamp().unwrap(), None, "zeros are not a timestamp");
    assert_eq!(read_all(&log, 0).len(), 4);
}

#[test]
fn rebuilds_producers_if_snapshot_is_too_large() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    append(&log, transactional(1, 0));
    log.close().unwrap();
    let snapshot = disk.open(&path(1, "snapshot"), OpenMode::Write).unwrap();
    snapshot.write_at(&[IoSlice::new(&[0])], crate::producer::SNAPSHOT_BYTES_MAX).unwrap();

    assert_eq!(open_sim(&disk, options(DIR)).first_unstable_offset(), Some(0));
}

#[test]
fn tiered_log_keeps_remote_epochs() {
    let disk = SimDisk::new(0);
    let mut options = options(DIR);
    options.config.is_tiered = true;
    let log = open_sim(&disk, options.clone());
    for epoch in 0..3 {
        log.append_as_leader(&[batch(1, 50)], epoch, Origin::Client, 1_000).unwrap();
        log.roll(1_000).unwrap();
    }
    let expected = log.epochs();
    log.close().unwrap();
    disk.remove_file(&path(0, "log")).unwrap();

    let log = open_sim(&disk, OpenOptions { clean_shutdown: false, ..options.clone() });
    assert_eq!(log.start_offset(), 1);
    // A follower adopts the log start of its leader, which may have fewer local segments.
    log.set_high_watermark(3);
    log.increment_start_offset(2).unwrap();
    log.apply_retention(1_000).unwrap();
    log.close().unwrap();
    assert_eq!(open_sim(&disk, options).epochs(), expected);
}
