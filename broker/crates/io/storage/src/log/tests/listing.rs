//! The segment list: what a log notices about its own files.

use std::path::Path;

use super::workload::end_marker;
use super::*;
use crate::Marker;
use crate::disk::{CrashKind, Fault, FaultKind};

const DIR: &str = "/data/topic-0";

pub(super) fn listed() -> OpenOptions {
    let mut options = options(DIR);
    options.marker = Some(Marker::from_random(7));
    options.config.segment_bytes = 400;
    options.config.index_interval_bytes = 1;
    options
}

/// A closed log with segments at 0, 9, 18 and 27.
pub(super) fn filled() -> SimDisk {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, listed());
    for time in 0..10 {
        append(&log, batch(3, 100 + 10 * time));
    }
    log.close().unwrap();
    disk
}

pub(super) fn path(base: i64, suffix: &str) -> PathBuf {
    Path::new(DIR).join(format!("{base:020}.{suffix}"))
}

pub(super) fn remove_segment(disk: &SimDisk, base: i64) {
    for suffix in ["log", "index", "timeindex"] {
        disk.remove_file(&path(base, suffix)).unwrap();
    }
}

pub(super) fn scan(disk: &SimDisk) -> ScannedDir {
    ScannedDir::list(disk, Path::new(DIR), None).unwrap()
}

/// The first listed segment that is missing or too short, whether or not it can be repaired.
pub(super) fn missing(disk: &SimDisk) -> Option<i64> {
    let Ok(scanned) = ScannedDir::list(disk, Path::new(DIR), None) else { return None };
    let compacted = LogConfig { compact: true, ..LogConfig::default() };
    let options = OpenOptions { config: compacted, ..listed() };
    let size = |base| disk.metadata(&path(base, "log")).unwrap().map(|found| found.size);
    let list = scanned.segment_list()?;
    let mut needed = list.segments.iter().filter(|it| it.end > list.start);
    let short = needed.find(|it| size(it.base) < Some(it.size)).map(|it| it.base);
    short.or(Log::missing_segment(disk, &options, &scanned, false).unwrap())
}

#[test]
fn notices_last_segment_that_has_only_indexes() {
    let disk = filled();
    assert_eq!(Log::missing_last_segment(&listed(), &scan(&disk)), None);
    disk.remove_file(&path(27, "log")).unwrap();
    assert_eq!(Log::missing_last_segment(&listed(), &scan(&disk)), Some(27));
}

#[test]
fn accepted_loss_keeps_log_start_and_is_not_reported_again() {
    let disk = filled();
    remove_segment(&disk, 0);
    // Without its aborted transactions, the segment cannot be repaired.
    crate::disk::write_atomically(&disk, &path(0, "txnindex"), &[0; 34], true).unwrap();
    assert_eq!(Log::missing_segment(&disk, &listed(), &scan(&disk), false).unwrap(), Some(0));
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    Log::keep_start(&shared, &listed(), &mut scan(&disk), 0).unwrap();
    for _ in 0..2 {
        let log = open_sim(&disk, OpenOptions { clean_shutdown: false, ..listed() });
        assert_eq!((log.start_offset(), log.end_offset()), (0, 30));
        assert_eq!(read_all(&log, 0)[0], (9, 11));
        assert_eq!(missing(&disk), None);
    }
}

#[test]
fn keeps_records_after_damage_below_required_end() {
    let disk = filled();
    disk.flip_bit(&path(27, "log"), 70, 0);
    let crashed = |required_end| OpenOptions { clean_shutdown: false, required_end, ..listed() };
    let shared: Arc<dyn Disk> = Arc::new(disk.clone());
    assert!(matches!(Log::open(&shared, crashed(30)), Err(LogError::Incomplete(27))));
    disk.flip_bit(&path(27, "log"), 70, 0);
    assert_eq!(open_sim(&disk, crashed(30)).end_offset(), 30);
}

#[test]
fn stored_start_overrides_checkpoint() {
    let disk = filled();
    let log = open_sim(&disk, listed());
    log.increment_start_offset(10).unwrap();
    log.store_list().unwrap();
    for log_start_offset in [0, 26] {
        let disk = disk.restart(CrashKind::Power, 1);
        let log = open_sim(&disk, OpenOptions { log_start_offset, ..listed() });
        assert_eq!(log.start_offset(), 10);
    }
}

#[test]
fn start_inside_first_batch_of_new_log_survives_restart() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, OpenOptions { log_start_offset: 2, ..listed() });
    log.append_as_follower(&batch(3, 100).to_bytes(), 0, 1_000).unwrap();
    log.close().unwrap();
    let log = open_sim(&disk, listed());
    assert_eq!((log.start_offset(), log.end_offset()), (2, 3));
}

#[test]
fn log_gets_new_list_after_other_software_has_changed_it() {
    let disk = filled();
    let other = open_sim(&disk, OpenOptions { marker: None, ..listed() });
    other.truncate_to(21, 1_000).unwrap();
    other.increment_start_offset(10).unwrap();
    other.apply_retention(1_000).unwrap();
    other.close().unwrap();
    assert_eq!(missing(&disk), None);
    let log = open_sim(&disk, OpenOptions { log_start_offset: 10, ..listed() });
    assert_eq!((log.start_offset(), log.end_offset()), (10, 21));
    let disk = disk.restart(CrashKind::Power, 1);
    assert_eq!(open_sim(&disk, listed()).start_offset(), 10);
    remove_segment(&disk, 9);
    assert_eq!(missing(&disk), Some(9));
}

#[test]
fn full_volume_stops_neither_retention_nor_truncation() {
    let disk = filled();
    let log = open_sim(&disk, listed());
    let (path, kind) = ("snapshot.deleted", FaultKind::Full);
    disk.inject(Fault { operation: "write", path, after: 0, times: u64::MAX, kind });
    log.set_high_watermark(30);
    log.set_config(LogConfig { retention_bytes: 700, ..listed().config });
    assert_eq!(log.apply_retention(1_000).unwrap().deleted(), 1);
    assert_eq!(missing(&disk), None);
    log.truncate_to(21, 1_000).unwrap();
    assert_eq!((missing(&disk), scan(&disk).synced_offset()), (None, 0));
    disk.heal();
    log.close().unwrap();
    remove_segment(&disk, 9);
    assert_eq!(missing(&disk), Some(9));
}

#[test]
fn rebuilds_lost_or_damaged_transaction_index() {
    for case in 0..6 {
        let (is_lost, is_active, is_running) = (case % 2 == 0, case / 2 == 1, case / 2 == 2);
        let disk = SimDisk::new(0);
        let log = open_sim(&disk, listed());
        let producer = ProducerFields { id: 1, epoch: 0, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut builder = BatchBuilder::new(options);
        builder.append(100, None, None);
        append(&log, builder.build());
        log.append_as_leader(&[end_marker(1, 0, true, 100)], 0, Origin::Coordinator, 100).unwrap();
        let aborted = log.aborted_transactions(0, 2).unwrap();
        if !is_active {
            log.roll(1_000).unwrap();
        }
        log.close().unwrap();
        if is_lost {
            disk.remove_file(&path(0, "txnindex")).unwrap();
        } else {
            disk.flip_bit(&path(0, "txnindex"), 9, 1);
        }
        assert_eq!(aborted.len(), 1);
        let log = if is_running { log } else { open_sim(&disk, listed()) };
        assert_eq!(log.aborted_transactions(0, 2).unwrap(), aborted, "case {case}");
    }
}

#[test]
fn flipped_index_bit_changes_no_result() {
    let intact = filled();
    let expected = read_all(&open_sim(&intact, listed()), 0);
    let expected_newest =
        open_sim(&filled(), listed()).max_timestamp().unwrap().map(|it| it.offset);
    for suffix in ["index", "timeindex"] {
        let size = filled().metadata(&path(9, suffix)).unwrap().unwrap().size;
        for (position, bit) in (0..size).flat_map(|at| (0..8).map(move |bit| (at, bit))) {
            let disk = intact.restart(CrashKind::Kill, 0);
            disk.flip_bit(&path(9, suffix), position, bit);
            let log = open_sim(&disk, listed());
            let newest = log.max_timestamp().unwrap().map(|it| it.offset);
            assert_eq!(newest, expected_newest, "{suffix} {position} {bit}");
            for first in 3..6 {
                let (offset, time) = (3 * first, 100 + 10 * first);
                let context = format!("{suffix} {position} {bit} {offset}");
                assert_eq!(read_all(&log, offset), expected[first as usize..], "{context}");
                let found = log.offset_for_timestamp(time).unwrap().map(|it| it.offset);
                assert_eq!(found, Some(offset), "{context}");
            }
        }
    }
}

#[test]
fn damaged_batch_does_not_cost_the_index() {
    let disk = filled();
    let index = crate::disk::read_file(&disk, &path(9, "index"), 1 << 10).unwrap().unwrap();
    let second_batch = u32::from_be_bytes(index[4..8].try_into().unwrap());
    disk.flip_bit(&path(9, "log"), u64::from(second_batch) + 16, 2);
    let log = open_sim(&disk, listed());
    let request =
        ReadRequest { offset: 14, max_bytes: 1, upper: 30, min_one: true, aborted: false };
    assert!(matches!(log.read(&request), Err(ReadError::Corrupt { .. })));
    assert_eq!(read_all(&log, 17)[0], (15, 17));
}
