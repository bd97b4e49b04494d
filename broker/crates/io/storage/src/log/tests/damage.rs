//! Damaged records never leave the log, and all others stay readable.

use std::ops::Range;

use barnabas_records::{Batches, HEADER_LEN, RecordBatch};

use super::listing::{filled, listed, path, remove_segment};
use super::*;
use crate::disk::{CrashKind, OpenMode, ReadMode};

/// The options after the clean shutdown of [`filled`].
pub(super) fn reopened() -> OpenOptions {
    OpenOptions { recovery_point: 30, ..listed() }
}

/// The batches that a reader gets who retries and skips known damage.
pub(super) fn verified(log: &Log, max_bytes: usize) -> Vec<RecordBatch> {
    let (mut offset, upper, mut found) = (log.start_offset(), log.end_offset(), Vec::new());
    for _ in 0..1_000 {
        let damage = log.damaged_offsets().into_iter().find(|it| it.contains(&offset));
        offset = damage.map_or(offset, |damage| damage.end);
        if offset >= upper {
            return found;
        }
        let request = ReadRequest { offset, max_bytes, upper, min_one: true, aborted: false };
        match log.read(&request).and_then(|read| log.load(&read.range.expect("no progress"))) {
            Ok(bytes) => found.extend(Batches::new(bytes).map(Result::unwrap)),
            Err(error) => assert!(matches!(error, ReadError::Corrupt { .. }), "{error}"),
        }
        offset = offset.max(found.last().map_or(0, |it: &RecordBatch| it.header.next_offset()));
    }
    panic!("the reader is stuck at {offset}");
}

pub(super) fn scrub(log: &Log) {
    let mut next = Some(0);
    while let Some(offset) = next {
        next = log.scrub(offset..i64::MAX, 200).unwrap().next_offset;
    }
}

/// Checks that a reader gets exactly the `expected` batches outside of the damage, and returns it.
fn check(log: &Log, expected: &[RecordBatch], max_bytes: usize, context: &str) -> Range<i64> {
    let found = verified(log, max_bytes);
    let damaged = log.damaged_offsets();
    let [damage] = &damaged[..] else { panic!("{context}: {damaged:?}") };
    // A batch may be read before its successor makes both suspect.
    let is_needed = |it: &&RecordBatch| !damage.contains(&it.header.base_offset);
    assert!(expected.iter().filter(is_needed).all(|it| found.contains(it)), "{context}");
    assert!(found.iter().all(|it| expected.contains(it)), "{context}");
    assert_eq!(log.end_offset(), 30, "{context}");
    damage.clone()
}

#[test]
fn no_flipped_bit_reaches_a_reader() {
    let intact = filled();
    let expected = verified(&open_sim(&intact.restart(CrashKind::Kill, 0), reopened()), 1);
    // The first, inner and last batch of a closed segment, and the last one of the log.
    for (base, number) in [(9, 0_i64), (9, 1), (9, 2), (27, 0)] {
        let (offset, size) = (base + 3 * number, expected[0].header.size() as u64);
        let bytes = (0..=HEADER_LEN as u64).map(|at| number.unsigned_abs() * size + at);
        for (position, bit) in bytes.flat_map(|at| (0..8).map(move |bit| (at, bit))) {
            let disk = intact.restart(CrashKind::Kill, 0);
            disk.flip_bit(&path(base, "log"), position, bit);
            let (log, context) = (open_sim(&disk, reopened()), format!("{base} {position} {bit}"));
            if bit % 3 == 0 {
                scrub(&log);
                assert!(log.is_damaged(), "{context}");
            }
            let damage = check(&log, &expected, [1, 200, 1 << 20][usize::from(bit) / 3], &context);
            assert!(damage.contains(&offset) && damage.end - damage.start <= 6, "{context}");
        }
    }
}

#[test]
fn reader_that_starts_at_a_batch_with_a_lower_offset_gets_an_error() {
    let disk = filled();
    let size = disk.metadata(&path(9, "log")).unwrap().unwrap().size / 3;
    // 15 becomes 14.
    disk.flip_bit(&path(9, "log"), 2 * size + 7, 0);
    let log = open_sim(&disk, reopened());
    let request =
        ReadRequest { offset: 16, max_bytes: 1, upper: 30, min_one: true, aborted: false };
    assert!(log.read(&request).and_then(|read| log.load(&read.range.unwrap())).is_err());
    assert_eq!(log.damaged_offsets().pop(), Some(12..18));
}

#[test]
fn missing_or_short_segment_is_damage_and_keeps_its_offsets() {
    let expected = verified(&open_sim(&filled(), reopened()), 1);
    let size = expected[0].header.size() as u64;
    for (base, kept) in
        [0, 18, 27].into_iter().flat_map(|it| [None, Some(0), Some(1)].map(|k| (it, k)))
    {
        let mut disk = filled();
        let cut = |bytes| disk.open(&path(base, "log"), OpenMode::Write).unwrap().truncate(bytes);
        let lost = match kept {
            None if base == 27 => disk.remove_file(&path(base, "log")).map(|()| 27..30),
            None => Ok(base..base + 9).inspect(|_| remove_segment(&disk, base)),
            Some(_) if base == 27 => cut(size / 2).map(|()| 27..30),
            Some(batches) => cut(size * batches).map(|()| base + 3 * batches as i64..base + 9),
        };
        let (lost, context) = (lost.unwrap(), format!("{base} {kept:?}"));
        for clean_shutdown in [true, false, true] {
            let log = open_sim(&disk, OpenOptions { clean_shutdown, ..reopened() });
            assert_eq!(log.damaged_offsets().pop(), Some(lost.clone()), "{context}");
            assert_eq!(check(&log, &expected, 200, &context), lost);
            log.close().unwrap();
            disk = disk.restart(CrashKind::Kill, 0);
        }
        // A release without the list notices an index that has no segment.
        assert!(disk.metadata(&path(lost.end - 1, "timeindex")).unwrap().is_some(), "{context}");
    }
}

#[test]
fn segment_that_is_removed_from_an_open_log_is_damage() {
    let disk = filled();
    let log = open_sim(&disk, reopened());
    remove_segment(&disk, 9);
    scrub(&log);
    assert_eq!(log.damaged_offsets().pop(), Some(9..18));
    log.set_high_watermark(30);
    log.increment_start_offset(18).unwrap();
    assert!(!log.is_damaged());
    assert_eq!(log.apply_retention(1_000).unwrap().deleted(), 2);
}

#[test]
fn unreadable_sector_damages_only_its_page() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, options("/data/topic-0"));
    for time in 100..300 {
        append(&log, batch(3, time));
    }
    log.close().unwrap();
    disk.fail_sector(&path(0, "log"), 10_000);
    for max_bytes in [1, 9_000, 1 << 20] {
        let log = open_sim(&disk.restart(CrashKind::Kill, 0), options("/data/topic-0"));
        let found = verified(&log, max_bytes);
        let [damage] = &log.damaged_offsets()[..] else { panic!("{:?}", log.damaged_offsets()) };
        assert_eq!(3 * found.len() as i64 + damage.end - damage.start, 600);
        assert!(found.len() > 160 && !log.has_failed(), "{} batches", found.len());
    }
}

#[test]
fn damage_is_recalled_after_a_restart_until_it_is_gone() {
    let disk = filled();
    disk.flip_bit(&path(9, "log"), 70, 0);
    scrub(&open_sim(&disk, reopened()));
    let log = open_sim(&disk, reopened());
    log.recheck_damage().unwrap();
    assert_eq!(log.damaged_offsets().pop(), Some(9..12));
    assert!(log.offset_for_timestamp(130).is_err());
    assert_eq!(log.offset_for_timestamp(120).unwrap().map(|it| it.offset), Some(6));
    disk.flip_bit(&path(9, "log"), 70, 0);
    log.recheck_damage().unwrap();
    assert_eq!(verified(&log, 200).len(), 10);
}

#[test]
fn only_verified_bytes_are_served_from_the_cache() {
    let disk = filled();
    let log = open_sim(&disk, reopened());
    let request =
        ReadRequest { offset: 9, max_bytes: 400, upper: 30, min_one: true, aborted: false };
    let range = log.read(&request).unwrap().range.unwrap();
    assert_eq!(range.read_cached(|| 0).unwrap(), None);
    let bytes = log.load(&range).unwrap();
    assert_eq!(range.read_cached(|| 0).unwrap(), Some(bytes));
    disk.flip_bit(&path(9, "log"), 70, 0);
    assert!(range.read_cached(|| 0).unwrap().is_none() && !range.is_verified());
}

#[test]
fn uncached_reads_need_no_alignment() {
    let dir = tempfile::tempdir().unwrap();
    let (path, content) = (dir.path().join("file"), Vec::from_iter((0..9_000).map(|it| it as u8)));
    crate::disk::write_atomically(&RealDisk, &path, &content, true).unwrap();
    let file = RealDisk.open(&path, OpenMode::Uncached).unwrap();
    for (position, len) in [(0, 1), (4_095, 2), (4_096, 4_096), (7, 20_000), (9_000, 5), (9_500, 5)]
    {
        let mut buffer = vec![0; len];
        let read = file.read_with(ReadMode::Exact, &mut buffer, position as u64).unwrap();
        assert_eq!(buffer[..read], content[position.min(9_000)..(position + len).min(9_000)]);
    }
}

#[test]
fn truncation_learns_of_the_damage_that_it_would_meet() {
    // The offset 9 becomes 25, or the magic byte changes.
    for (position, offset, expected) in [(7, 9, None), (7, 15, Some(9..12)), (16, 15, Some(9..12))]
    {
        let disk = filled();
        disk.flip_bit(&path(9, "log"), position, 4);
        let log = open_sim(&disk, reopened());
        assert_eq!(log.damage_below_cut(18).unwrap(), None);
        assert_eq!(log.damage_below_cut(offset).unwrap(), expected);
        log.truncate_to(9, 1_000).unwrap();
        append(&log, batch(3, 500));
        assert!(verified(&log, 200).len() == 4 && !log.is_damaged());
    }
}

#[test]
fn damaged_epoch_file_makes_no_batch_look_damaged() {
    let disk = SimDisk::new(0);
    let log = open_sim(&disk, listed());
    for epoch in [0, 0, 2, 4, 4] {
        log.append_as_leader(&[batch(3, 100)], epoch, Origin::Client, 1_000).unwrap();
    }
    log.close().unwrap();
    for entry in ["3 6", "2 7", "2 2"] {
        let (file, text) =
            (log.dir().join("leader-epoch-checkpoint"), format!("0\n3\n0 0\n{entry}\n4 9\n"));
        crate::disk::write_atomically(&disk, &file, text.as_bytes(), true).unwrap();
        assert_eq!(verified(&open_sim(&disk, listed()), 1).len(), 5, "{entry}");
    }
}
