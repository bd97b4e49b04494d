//! The disk operations of rolls and of recovery, which must not grow with the log.

use std::path::Path;

use super::cleaning::{clean_options, compacted};
use super::listing::path;
use super::*;
use crate::Marker;
use crate::disk::{CrashKind, Fault, FaultKind};
use crate::journal::Bounds;

const DIR: &str = "/data/topic-0";

/// Fails every `operation` on `path` after the first `allowed`.
fn allow(disk: &SimDisk, operation: &'static str, path: &'static str, allowed: u64) {
    disk.inject(Fault { operation, path, after: allowed, times: u64::MAX, kind: FaultKind::Io });
}

fn snapshots(disk: &SimDisk) -> Vec<i64> {
    let names = disk.list(Path::new(DIR)).unwrap().into_iter().map(|entry| entry.name);
    names.filter_map(|name| name.strip_suffix(".snapshot")?.parse().ok()).collect()
}

fn keyed(sequence: i32) -> EncodedBatch {
    let producer = ProducerFields { id: 7, epoch: 0, base_sequence: sequence };
    let mut builder = BatchBuilder::new(BatchOptions { producer, ..BatchOptions::default() });
    builder.append(100, Some(b"key"), Some(b"value"));
    builder.build()
}

/// Appends records 0 to 6, with a snapshot after each and a roll after every second one.
fn fill(log: &Log) {
    for sequence in 0..7 {
        append(log, keyed(sequence));
        log.finish_writes().unwrap();
        if sequence % 2 == 1 {
            log.roll(1_000).unwrap();
        }
    }
}

#[test]
fn rolls_prune_snapshots_without_listing_the_directory() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    allow(&disk, "list", "", 0);
    fill(&log);
    disk.heal();
    assert_eq!(snapshots(&disk), [2, 4, 6, 7]);
    log.truncate_to(5, 1_000).unwrap();
    assert_eq!(log.producer(7).unwrap().last_offset(), 4);
}

#[test]
fn cleaning_prunes_the_snapshots_of_merged_segments() {
    let (disk, mut options) = (SimDisk::new(0), options(DIR));
    compacted(&mut options.config);
    let log = open_sim(&disk, options);
    fill(&log);
    log.set_high_watermark(7);
    log.flush_all().unwrap();
    log.clean(None, &clean_options(20_000)).unwrap();
    assert_eq!(snapshots(&disk), [6, 7]);
}

#[test]
fn opening_prunes_the_snapshots_that_a_crash_left() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    fill(&log);
    log.close().unwrap();
    disk.rename(&path(2, "snapshot"), &path(3, "snapshot")).unwrap();
    let log = open_sim(&disk, options(DIR));
    assert_eq!(snapshots(&disk), [4, 6, 7]);
    assert_eq!(log.producer(7).unwrap().last_offset(), 6);
}

fn unclean() -> OpenOptions {
    OpenOptions { clean_shutdown: false, recovery_point: 1, ..options(DIR) }
}

/// The disk of a killed process, with 5,000 batches of one record.
fn killed() -> SimDisk {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    append(&log, keyed(0));
    log.flush_all().unwrap();
    for sequence in 1..5_000 {
        append(&log, keyed(sequence));
    }
    disk.restart(CrashKind::Kill, 0)
}

#[test]
fn recovery_reads_many_batches_at_a_time() {
    let disk = killed();
    allow(&disk, "read", ".log", 30);
    let log = open_sim(&disk, unclean());
    assert_eq!(log.end_offset(), 5_000);
    assert_eq!(log.producer(7).unwrap().last_offset(), 4_999);
}

#[test]
fn recovery_truncates_a_torn_tail_ahead_of_a_bad_sector() {
    for distance in [0, 20_000] {
        let disk = killed();
        let torn_end = 2_001 * (disk.metadata(&path(0, "log")).unwrap().unwrap().size / 5_000);
        disk.flip_bit(&path(0, "log"), torn_end - 1, 0);
        disk.fail_sector(&path(0, "log"), (torn_end + distance).next_multiple_of(4096));
        assert_eq!(open_sim(&disk, unclean()).end_offset(), 2_000, "{distance}");
    }
}

#[test]
fn recovery_discards_what_it_read_ahead_from_the_page_cache() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options(DIR));
    append(&log, keyed(0));
    log.flush_all().unwrap();
    append(&log, keyed(1));
    disk.fail_writeback(&path(0, "log"));
    let mut options = unclean();
    options.journaled = Some(Bounds { marker: Marker::from_random(7), start: 0, end: 1 });
    assert_eq!(open_sim(&disk.restart(CrashKind::Kill, 0), options).end_offset(), 1);
}
