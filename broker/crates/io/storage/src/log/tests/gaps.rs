//! Compaction gaps that exceed the 32-bit offsets of a segment.

use std::path::Path;

use bytes::Bytes;

use super::cleaning::{clean_options, compacted};
use super::*;
use crate::disk::{CrashKind, Fault, FaultKind, write_atomically};

const MAX: i64 = i32::MAX as i64;
const FAR: i64 = 3_000_000_000;

/// Batches of two records with unique keys.
fn batches(bases: &[i64]) -> Bytes {
    let encode = |base: &i64| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        for offset in [*base, base + 1] {
            builder.append(500, Some(&offset.to_be_bytes()), Some(b"value"));
        }
        let mut bytes = builder.build().to_bytes().to_vec();
        bytes[..8].copy_from_slice(&base.to_be_bytes());
        bytes
    };
    bases.iter().flat_map(encode).collect()
}

fn recover(disk: &SimDisk, recovery_point: i64) -> Log {
    let mut options = OpenOptions { clean_shutdown: false, recovery_point, ..options("/d/t-0") };
    compacted(&mut options.config);
    open_sim(disk, options)
}

fn stored(log: &Log) -> Vec<i64> {
    read_all(log, log.start_offset()).into_iter().map(|(base, _)| base).collect()
}

fn maintain(log: &Log) {
    log.set_high_watermark(log.end_offset());
    log.apply_retention(1_000).unwrap();
    log.roll(1_000).unwrap();
    log.clean(None, &clean_options(1_000)).unwrap();
}

#[test]
fn splits_append_whose_offsets_exceed_one_segment() {
    for bases in [[0, FAR, FAR + 2], [FAR, 2 * FAR, 3 * FAR], [0, MAX, MAX + 9], [0, MAX + 2, FAR]]
    {
        let disk = SimDisk::new(0);
        let log = recover(&disk, 0);
        let records = batches(&bases);
        let info = log.append_as_follower(&records, 0, 1_000).unwrap().unwrap();
        assert_eq!((info.first_offset, info.log_end_offset), (bases[0], bases[2] + 2));
        assert_eq!(info.bytes, records.len() as u64);
        log.set_high_watermark(log.end_offset());
        log.apply_retention(1_000).unwrap();
        let disk = disk.restart(CrashKind::Kill, 0);
        let log = recover(&disk, 0);
        assert_eq!(stored(&log), bases);
        maintain(&log);
        let log = recover(&disk.restart(CrashKind::Kill, 0), 0);
        assert_eq!(stored(&log), bases);
        let starts: Vec<i64> = log.segments().iter().map(|it| it.base_offset).collect();
        assert!(bases.iter().all(|base| starts.iter().any(|it| (0..MAX).contains(&(base - it)))));
    }
}

#[test]
fn gap_hides_no_records_lost_with_power() {
    for seed in 0..64 {
        let disk = SimDisk::new(seed);
        recover(&disk, 0).append_as_follower(&batches(&[0, 2, FAR]), 0, 1_000).unwrap();
        let log = recover(&disk.restart(CrashKind::Power, seed), 0);
        let rest: Vec<i64> = [0, 2, FAR].into_iter().filter(|it| *it >= log.end_offset()).collect();
        log.append_as_follower(&batches(&rest), 0, 1_000).unwrap();
        assert_eq!(stored(&log), [0, 2, FAR], "seed {seed}");
    }
}

#[test]
fn leads_after_failed_write_behind_gap() {
    let disk = SimDisk::new(0);
    let log = recover(&disk, 0);
    let (path, kind) = ("3000000000.log", FaultKind::Full);
    disk.inject(Fault { operation: "write", path, after: 0, times: 1, kind });
    log.append_as_follower(&batches(&[0, FAR]), 0, 1_000).unwrap_err();
    append(&log, batch(1, 500));
    assert_eq!(stored(&log), [0, FAR]);
}

#[test]
fn keeps_unsplit_segment_of_earlier_release() {
    for recovery_point in [0, FAR + 4] {
        let disk = SimDisk::new(0);
        drop(recover(&disk, 0));
        let path = Path::new("/d/t-0/00000000000000000000.log");
        write_atomically(&disk, path, &batches(&[0, FAR, FAR + 2]), true).unwrap();
        let log = recover(&disk, recovery_point);
        log.append_as_follower(&batches(&[FAR + 4]), 0, 1_000).unwrap();
        maintain(&log);
        let log = recover(&disk.restart(CrashKind::Kill, 0), recovery_point);
        assert_eq!(stored(&log), [0, FAR, FAR + 2, FAR + 4]);
    }
}

#[test]
fn restarted_log_keeps_its_offset_after_power_loss() {
    for seed in 0..16 {
        let disk = SimDisk::new(0);
        let log = recover(&disk, 0);
        log.truncate_fully_and_start_at(FAR, 1_000).unwrap();
        let log = recover(&disk.restart(CrashKind::Power, seed), 0);
        assert_eq!((log.start_offset(), log.end_offset()), (FAR, FAR), "seed {seed}");
    }
}

#[test]
fn skipped_log_is_durable_and_blank_until_it_had_records() {
    let disk = SimDisk::new(0);
    let log = recover(&disk, 0);
    append(&log, batch(2, 1));
    log.skip_to(FAR, 1_000).unwrap();
    let disk = disk.restart(CrashKind::Power, 0);
    let log = recover(&disk, 0);
    assert_eq!((log.start_offset(), log.end_offset(), log.is_blank()), (FAR, FAR, true));
    append(&log, batch(2, 1));
    log.set_high_watermark(FAR + 2);
    log.set_config(LogConfig { delete: true, retention_ms: 1, ..LogConfig::clone(&log.config()) });
    assert_eq!(log.apply_retention(1_000).unwrap().deleted(), 1);
    let log = recover(&disk.restart(CrashKind::Kill, 0), 0);
    assert_eq!((log.start_offset(), log.is_blank()), (FAR + 2, false));
}
