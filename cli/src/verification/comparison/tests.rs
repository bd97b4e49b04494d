use std::collections::BTreeMap;

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

const LIMITS: Limits = Limits { window: 8, keys: 100 };
const INTACT: Cleanup = Cleanup { start: 0, expiry_ms: i64::MAX, is_compacted: false };
const COMPACTED: Cleanup = Cleanup { is_compacted: true, ..INTACT };

fn from(start: usize) -> Cleanup {
    Cleanup { start: i64::try_from(start).unwrap(), ..INTACT }
}

/// A record's ID is also its timestamp. Its key is the last digit, and IDs from 900 are tombstones.
fn entries(ids: &[u64], start: i64) -> Vec<Entry> {
    let entry = |(offset, &id): (i64, &u64)| Entry {
        offset,
        timestamp: i64::try_from(id).unwrap(),
        digest: id,
        key: Some(id % 10),
        is_tombstone: id >= 900,
    };
    (start..).zip(ids).map(entry).collect()
}

/// Feeds three records at a time, and checks that the windows stay bounded.
fn run(mut comparison: Comparison, logs: [&[u64]; 2]) -> (Tally, Vec<GroupPosition>) {
    let mut rest =
        [SOURCE, TARGET].map(|it| entries(logs[it], comparison.cleanup[it].start).into_iter());
    while let Some(side) = comparison.advance(rest.each_ref().map(|it| it.len() > 0)) {
        comparison.extend(side, rest[side].by_ref().take(3));
        assert!(comparison.windows[side].len() < comparison.limits.window + 3);
    }
    comparison.extend(SOURCE, rest[SOURCE].by_ref());
    comparison.drain_source();
    comparison.finish()
}

fn compare(source: &[u64], target: &[u64], cleanup: [Cleanup; 2]) -> Tally {
    run(Comparison::new(cleanup, i64::MAX, Vec::new(), LIMITS), [source, target]).0
}

/// The nonzero counts.
fn shown(tally: Tally) -> String {
    let counts = [
        ("matched", tally.matched),
        ("missing", tally.missing),
        ("pending", tally.pending),
        ("duplicates", tally.duplicates),
        ("extra", tally.extra),
        ("trimmed", tally.trimmed),
        ("unchecked", tally.unchecked),
    ];
    let counts = counts.iter().filter(|(_, count)| *count > 0);
    counts.map(|(name, count)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
}

fn differences(tally: Tally) -> u64 {
    tally.missing + tally.pending + tally.duplicates + tally.extra + tally.unchecked
}

fn ids(range: std::ops::Range<u64>) -> Vec<u64> {
    range.collect()
}

/// Skipped and repeated records.
fn group(logs: [&[u64]; 2], cleanup: [Cleanup; 2], offsets: (i64, i64)) -> (u64, u64) {
    let groups = vec![GroupPosition::new("g".to_owned(), offsets.0, Some(offsets.1))];
    let (_, groups) = run(Comparison::new(cleanup, i64::MAX, groups, LIMITS), logs);
    (groups[0].skipped(), groups[0].repeated)
}

#[test]
fn reports_deleted_records_that_retention_does_not_explain() {
    let cleanup = [INTACT, Cleanup { expiry_ms: 1, ..from(2) }];
    assert_eq!(shown(compare(&[1, 2, 3, 4], &[3, 4], cleanup)), "2 matched, 1 missing, 1 trimmed");
}

#[test]
fn classifies_differences() {
    for (target, expected) in [
        (&[1, 2, 3, 4][..], "4 matched"),
        (&[], "4 pending"),
        (&[1, 2], "2 matched, 2 pending"),
        (&[1, 4], "2 matched, 2 missing"),
        (&[3, 4], "2 matched, 2 missing"),
        (&[1, 2, 3, 2, 3, 4, 4], "4 matched, 3 duplicates"),
        (&[7, 1, 2, 8, 3, 4, 9], "4 matched, 3 extra"),
        (&[1, 7, 3, 4], "3 matched, 1 missing, 1 extra"),
        (&[1, 3, 2, 4], "3 matched, 1 missing, 1 duplicates"),
        (&[1, 2, 7], "2 matched, 2 pending, 1 extra"),
    ] {
        assert_eq!(shown(compare(&[1, 2, 3, 4], target, [INTACT; 2])), expected, "{target:?}");
    }
}

#[test]
fn realigns_after_gap_larger_than_window() {
    let gapped = [ids(0..5), ids(55..100)].concat();
    assert_eq!(shown(compare(&ids(0..100), &gapped, [INTACT; 2])), "50 matched, 50 missing");
    assert_eq!(shown(compare(&gapped, &ids(0..100), [INTACT; 2])), "50 matched, 50 extra");
}

#[test]
fn retention_explains_only_what_it_can_have_deleted() {
    let all = ids(0..10);
    assert_eq!(
        shown(compare(&all, &all[6..], [INTACT, from(2)])),
        "4 matched, 4 missing, 2 trimmed"
    );
    assert_eq!(
        shown(compare(&[1, 2, 4], &[2, 3, 4], [from(5); 2])),
        "2 matched, 1 extra, 1 trimmed"
    );
    assert_eq!(shown(compare(&[1, 4], &[2, 4], [from(5); 2])), "1 matched, 1 missing, 1 extra");
    assert_eq!(shown(compare(&[], &[1, 2], [from(2), INTACT])), "2 trimmed");
}

#[test]
fn retention_may_cut_identical_records() {
    assert_eq!(shown(compare(&[1, 1, 1, 2], &[1, 2], [INTACT, from(2)])), "2 matched, 2 trimmed");
    assert_eq!(shown(compare(&[1, 2], &[1, 1, 1, 2], [from(2), INTACT])), "2 matched, 2 trimmed");
}

#[test]
fn compaction_explains_only_superseded_records() {
    for (source, target, expected) in [
        (&[1, 2, 11][..], &[2, 11][..], "2 matched, 1 trimmed"),
        (&[2, 11], &[1, 2, 11], "2 matched, 1 trimmed"),
        (&[1, 901, 2], &[2], "1 matched, 2 trimmed"),
        (&[2, 11], &[1, 2], "1 matched, 1 pending, 1 trimmed"),
        (&[1, 1, 2], &[1, 2], "2 matched, 1 trimmed"),
        (&[1, 2], &[1, 1, 2], "2 matched, 1 duplicates"),
        (&[1, 11, 2], &[1, 2], "2 matched, 1 missing"),
        (&[1, 901, 2], &[1, 2], "2 matched, 1 missing"),
        (&[1, 2], &[1, 11, 2], "2 matched, 1 extra"),
    ] {
        assert_eq!(shown(compare(source, target, [COMPACTED; 2])), expected, "{source:?}");
    }
}

#[test]
fn key_limit_leaves_records_unchecked() {
    let limited = |logs| {
        let limits = Limits { keys: 1, ..LIMITS };
        shown(run(Comparison::new([COMPACTED; 2], i64::MAX, Vec::new(), limits), logs).0)
    };
    assert_eq!(limited([&[1, 2, 11, 12], &[11, 12]]), "2 matched, 1 trimmed, 1 unchecked");
    assert_eq!(limited([&[1, 2, 902, 3], &[1, 2, 3]]), "3 matched, 1 unchecked");
}

#[test]
fn resumes_until_goal_is_copied() {
    let mut comparison = Comparison::new([INTACT; 2], 2, Vec::new(), LIMITS);
    comparison.extend(SOURCE, entries(&[1, 2, 3], 0));
    for (offset, id, is_behind) in [(0, 1, true), (1, 2, false)] {
        comparison.extend(TARGET, entries(&[id], offset));
        assert_eq!((comparison.advance([false; 2]), comparison.is_behind()), (None, is_behind));
    }
    comparison.drain_source();
    assert_eq!(shown(comparison.finish().0), "2 matched");
}

#[test]
fn group_may_resume_in_duplicates() {
    let logs: [&[u64]; 2] = [&[1, 2, 3, 4], &[1, 2, 3, 1, 2, 3, 4]];
    assert_eq!(group(logs, [INTACT; 2], (1, 3)), (0, 1));
    assert_eq!(group(logs, [INTACT; 2], (1, 4)), (0, 0));
    assert_eq!(group(logs, [INTACT; 2], (1, 5)), (1, 0));
}

#[test]
fn group_counts_expired_and_pending_records() {
    assert_eq!(group([&[1, 2, 3], &[3]], [INTACT, from(2)], (1, 2)), (1, 0));
    assert_eq!(group([&[3], &[1, 2, 3]], [from(2), INTACT], (2, 0)), (0, 2));
    assert_eq!(group([&[1, 2, 3], &[1]], [INTACT; 2], (3, 1)), (0, 2));
}

/// Compares logs at the same offsets, in which ID 0 is a gap. Appends the missing offsets.
fn linked(logs: [&[u64]; 2], cleanup: [Cleanup; 2], cutover: Option<i64>) -> String {
    let mut comparison = Comparison::new(cleanup, i64::MAX, Vec::new(), LIMITS);
    let offset = cutover.unwrap_or(logs[TARGET].len() as i64);
    comparison.copy_end = Some(CopyEnd { offset, is_cutover: cutover.is_some() });
    let mut rest = logs.map(|it| entries(it, 0).into_iter());
    while let Some(side) = comparison.advance(rest.each_ref().map(|it| it.len() > 0)) {
        comparison.extend(side, rest[side].next().filter(|it| it.digest != 0));
    }
    comparison.extend(SOURCE, rest[SOURCE].by_ref().filter(|it| it.digest != 0));
    comparison.drain_source();
    let ranges: Vec<_> = comparison.only_in_source().iter().map(|it| it.first..=it.last).collect();
    format!("{} {ranges:?}", shown(comparison.finish().0))
}

#[test]
fn link_requires_same_offsets() {
    for (target, cleanup, expected) in [
        (&[1, 2, 11][..], INTACT, "3 matched []"),
        (&[1], INTACT, "1 matched, 2 pending []"),
        (&[0, 1, 2, 11], from(1), "2 missing, 3 extra, 1 trimmed [1..=2]"),
        (&[0, 0, 0], from(3), "3 trimmed []"),
        (&[0, 2, 11], COMPACTED, "2 matched, 1 trimmed []"),
        (&[1, 2, 0], COMPACTED, "2 matched, 1 missing [2..=2]"),
        (&[21, 2, 11], COMPACTED, "2 matched, 1 missing, 1 extra [0..=0]"),
    ] {
        assert_eq!(linked([&[1, 2, 11], target], [INTACT, cleanup], None), expected);
    }
}

#[test]
fn lists_aborted_and_late_records_after_cutover() {
    let logs: [&[u64]; 2] = [&[1, 2, 3, 4, 0, 5], &[1, 0, 3, 4, 12]];
    assert_eq!(linked(logs, [INTACT; 2], Some(3)), "2 matched, 3 missing [1..=1, 3..=5]");
    assert_eq!(linked(logs, [COMPACTED; 2], Some(3)), "2 matched, 2 missing, 1 trimmed [3..=5]");
}

#[test]
fn link_accepts_deletions_during_comparison() {
    let mut comparison = Comparison::new([INTACT, from(1)], i64::MAX, Vec::new(), LIMITS);
    comparison.copy_end = Some(CopyEnd { offset: 3, is_cutover: false });
    comparison.extend(SOURCE, entries(&[1], 0));
    comparison.extend(TARGET, entries(&[2, 3], 1));
    assert_eq!(comparison.advance([true, false]), Some(SOURCE));
    comparison.set_start(SOURCE, 2);
    comparison.extend(SOURCE, entries(&[3], 2));
    assert_eq!(comparison.advance([false; 2]), None);
    assert_eq!(shown(comparison.finish().0), "1 matched, 2 trimmed");
}

#[test]
fn source_overtakes_only_started_copy() {
    let is_overtaken = |offset| CopyEnd { offset, is_cutover: false }.is_overtaken(5);
    assert_eq!([0, 4, 5].map(is_overtaken), [false, true, false]);
}

/// Removes the superseded records before `cleaned`.
fn compact(log: &[u64], cleaned: usize) -> Vec<u64> {
    let is_latest = |index: usize| log[index + 1..].iter().all(|it| it % 10 != log[index] % 10);
    (0..log.len()).filter(|it| *it >= cleaned || is_latest(*it)).map(|it| log[it]).collect()
}

/// The latest value of each key.
fn table(log: &[u64]) -> BTreeMap<u64, u64> {
    let mut latest: BTreeMap<u64, u64> = log.iter().map(|id| (id % 10, *id)).collect();
    latest.retain(|_, id| *id < 900);
    latest
}

proptest! {
    #[test]
    fn verifies_only_equal_logs(source in vec(0..3_u64, 0..6), target in vec(0..3_u64, 0..6)) {
        let tally = compare(&source, &target, [INTACT; 2]);
        prop_assert_eq!(differences(tally) == 0, source == target);
        prop_assert_eq!(tally.matched + tally.missing + tally.pending, source.len() as u64);
        prop_assert_eq!(tally.matched + tally.duplicates + tally.extra, target.len() as u64);
    }

    #[test]
    fn counts_lost_records(is_kept in vec(prop::bool::weighted(0.3), 0..80)) {
        let source = ids(0..is_kept.len() as u64);
        let target: Vec<u64> = (0..).zip(&is_kept).filter(|it| *it.1).map(|it| it.0).collect();
        let copied = target.last().map_or(0, |last| last + 1);
        let matched = target.len() as u64;
        let (missing, pending) = (copied - matched, source.len() as u64 - copied);
        let expected = Tally { matched, missing, pending, ..Tally::default() };
        prop_assert_eq!(compare(&source, &target, [INTACT; 2]), expected);
    }

    #[test]
    fn restarts_cause_only_duplicates(steps in vec((0..20_u64, 0..5_usize), 0..40)) {
        let (mut source, mut target) = (Vec::new(), Vec::new());
        for (id, rewind) in steps {
            source.push(id);
            target.extend_from_slice(&source[source.len().saturating_sub(rewind + 1)..]);
        }
        let limits = Limits { window: 64, ..LIMITS };
        let comparison = Comparison::new([INTACT; 2], i64::MAX, Vec::new(), limits);
        let (matched, duplicates) = (source.len() as u64, (target.len() - source.len()) as u64);
        let expected = Tally { matched, duplicates, ..Tally::default() };
        prop_assert_eq!(run(comparison, [&source, &target]).0, expected);
    }

    #[test]
    fn tolerates_any_retention(starts in [0..60_usize, 0..60_usize]) {
        let all = ids(0..60);
        let tally = compare(&all[starts[0]..], &all[starts[1]..], starts.map(from));
        let matched = (60 - starts[0].max(starts[1])) as u64;
        let trimmed = starts[0].abs_diff(starts[1]) as u64;
        prop_assert_eq!(tally, Tally { matched, trimmed, ..Tally::default() });
    }

    #[test]
    fn tolerates_any_compaction(keys in vec(0..10_u64, 0..60), cleaned in [0..60_usize, 0..60]) {
        let all: Vec<u64> = (0..).zip(keys).map(|(index, key)| index * 10 + key).collect();
        let [source, target] = cleaned.map(|it| compact(&all, it));
        prop_assert_eq!(differences(compare(&source, &target, [COMPACTED; 2])), 0);
    }

    #[test]
    fn verified_compacted_logs_have_equal_tables(
        logs in prop::array::uniform2(vec(prop::sample::select(&[1, 11, 901, 2, 902][..]), 0..5)),
    ) {
        let is_verified = differences(compare(&logs[0], &logs[1], [COMPACTED; 2])) == 0;
        prop_assert!(!is_verified || table(&logs[0]) == table(&logs[1]));
    }

    #[test]
    fn group_distance_is_exact(source in 0..=20_i64, target in 0..=20_i64, shift in 0..50_usize) {
        let (all, cleanup) = (ids(0..20), [INTACT, from(shift)]);
        let found = group([&all, &all], cleanup, (source, target + cleanup[TARGET].start));
        let distance = source.abs_diff(target);
        prop_assert_eq!(found, if target > source { (distance, 0) } else { (0, distance) });
    }
}
