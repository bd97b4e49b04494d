//! Crashes at every step of recorded workloads.

use super::workload::{
    LOG_DIR, Model, Run, Stored, WorkloadStep, content, reopen, small_segments, steps,
};
use super::*;
use crate::disk::CrashKind;

const STEPS: usize = 70;
const SEEDS: u64 = 4;

/// The seed count. Override with `CRASH_SEEDS=200 cargo test -p barnabas-storage crash`.
fn seeds() -> u64 {
    std::env::var("CRASH_SEEDS").map_or(SEEDS, |count| count.parse().unwrap())
}

/// After either kind of crash at any operation, the log opens, is a prefix of the appended records,
/// and remains usable. All flushed records survive, and all acknowledged records if only the
/// process died.
#[test]
fn recovers_from_every_crash_point() {
    for seed in 0..seeds() {
        let total = record(seed);
        for operation in 1..=total {
            for kind in [CrashKind::Kill, CrashKind::Power] {
                let (disk, model) = crash(seed, operation);
                for loss in 0..2 {
                    let after = disk.restart(kind, 1_000 * seed + operation + loss);
                    let context = format!("seed {seed} operation {operation} {kind:?} {loss}");
                    check(&after, &model, kind, &context);
                }
            }
        }
    }
}

/// A crash in the recovery from a crash.
#[test]
fn recovery_can_be_interrupted() {
    for seed in 0..seeds().div_ceil(2) {
        let total = record(seed);
        for operation in (1..=total).step_by(5) {
            let (disk, model) = crash(seed, operation);
            let probe = disk.restart(CrashKind::Power, operation);
            drop(reopen(&probe));
            for second_crash in 1..=probe.operations() {
                let second = disk.restart(CrashKind::Power, operation);
                second.crash_at(second_crash);
                drop(reopen(&second));
                let third = second.restart(CrashKind::Power, second_crash);
                let context = format!("seed {seed} operation {operation} then {second_crash}");
                check(&third, &model, CrashKind::Power, &context);
            }
        }
    }
}

#[test]
fn workload_is_deterministic() {
    let trace = |seed| {
        let (disk, _) = crash(seed, u64::MAX);
        disk.trace()
    };
    assert_eq!(trace(3), trace(3));
    assert_ne!(trace(3), trace(4));
}

/// Operations of the workload without a crash.
fn record(seed: u64) -> u64 {
    let (disk, _) = crash(seed, u64::MAX);
    disk.operations()
}

fn crash(seed: u64, operation: u64) -> (SimDisk, Model) {
    let disk = SimDisk::new(seed);
    disk.crash_at(operation);
    let Some(mut run) = Run::start(&disk) else { return (disk, Model::default()) };
    for step in steps(seed, STEPS) {
        if !run.step(step) {
            break;
        }
    }
    (disk, run.model)
}

fn check(disk: &SimDisk, model: &Model, kind: CrashKind, context: &str) {
    assert_eq!(super::listing::missing(disk), None, "{context}");
    let log = reopen(disk).unwrap_or_else(|error| panic!("{context}: {error}"));
    let (start, end) = (log.start_offset(), log.end_offset());
    let mut written = model.batches.clone();
    written.extend(model.in_flight);
    let at_least = match kind {
        CrashKind::Kill => model.durable.max(acknowledged(model)),
        CrashKind::Power => model.durable,
    };
    assert!(end >= at_least, "{context}: ends at {end}, flushed up to {at_least}");
    assert!(start <= model.start_max, "{context}: starts at {start} > {}", model.start_max);
    let expected: Vec<_> =
        written.iter().filter(|b| b.next > start && b.next <= end).copied().collect();
    assert_eq!(content(&log), expected, "{context}: content");
    assert_eq!(end, expected.last().map_or(end, |batch| batch.next), "{context}: end");
    check_producers(&log, model, context);
    check_transactions(&log, model, context);
    check_epochs(&log, &expected, model.start_max, context);
    check_usable(disk, &log, context);
}

/// A truncation that was in progress may have removed the end already.
fn acknowledged(model: &Model) -> i64 {
    if model.truncating { model.durable } else { model.end }
}

fn check_producers(log: &Log, model: &Model, context: &str) {
    let end = log.end_offset();
    let producers = log.producers();
    for producer in model.sequences.keys() {
        let survives = |at: i64| at <= end && at - 2 >= model.start_max;
        let last = model.history.iter().rev().find(|(at, id, _)| id == producer && survives(*at));
        let Some((_, _, sequence)) = last else { continue };
        let entry = producers.iter().find(|entry| entry.producer_id == *producer);
        let entry = entry.unwrap_or_else(|| panic!("{context}: producer {producer} is lost"));
        assert!(entry.last_sequence() >= *sequence, "{context}: {entry:?}, {sequence}");
    }
}

fn check_transactions(log: &Log, model: &Model, context: &str) {
    let (start, end) = (log.start_offset().max(model.start_max), log.end_offset());
    if start >= end {
        return;
    }
    let mut aborted: Vec<_> = log.aborted_transactions(start, end).unwrap();
    // Recovery may see only part of a transaction that started below the log start.
    let whole = |marker| !model.ended.iter().any(|txn| txn.marker == marker && txn.first < start);
    aborted.retain(|txn| txn.first_offset >= start && whole(txn.last_offset));
    let aborted: Vec<_> =
        aborted.iter().map(|t| (t.producer_id, t.first_offset, t.last_offset)).collect();
    let expected: Vec<_> = model
        .ended
        .iter()
        .filter(|txn| txn.abort && txn.first >= start && txn.marker < end)
        .map(|txn| (txn.producer, txn.first, txn.marker))
        .collect();
    // The marker that was being written may be there.
    assert!(aborted.starts_with(&expected), "{context}: {aborted:?}, not {expected:?}");
    assert!(aborted.len() <= expected.len() + 1, "{context}: {aborted:?}, not {expected:?}");
}

/// Skips batches below `start_max`, whose epochs may be gone even if the crash reverted the log
/// start.
fn check_epochs(log: &Log, batches: &[Stored], start_max: i64, context: &str) {
    for batch in batches.iter().filter(|batch| batch.base >= start_max) {
        let epoch = log.epoch_of(batch.base);
        assert_eq!(epoch, Some(batch.epoch), "{context}: epoch of {}", batch.base);
    }
}

fn check_usable(disk: &SimDisk, log: &Log, context: &str) {
    let before = content(log);
    let epoch = log.latest_epoch().map_or(0, |entry| entry.epoch);
    let appended = log.append_as_leader(&[batch(2, 9_000)], epoch, Origin::Client, 9_000);
    let first = appended.unwrap().info().first_offset;
    let after = content(log);
    assert_eq!(after.len(), before.len() + 1, "{context}");
    assert_eq!(after.last().unwrap().base, first, "{context}");
    log.close().unwrap();
    let mut clean = options(LOG_DIR);
    clean.config = small_segments();
    clean.log_start_offset = log.start_offset();
    let reopened = open_sim(disk, clean);
    assert_eq!(content(&reopened), after, "{context}: after a clean close");
}

#[test]
fn workload_covers_all_operations() {
    let all: String = (0..SEEDS).flat_map(|s| steps(s, STEPS)).map(|s| format!("{s:?}")).collect();
    let names = ["Append", "Produce", "EndTxn", "Flush", "Roll", "Checkpoint", "Retention"];
    for name in names {
        assert!(all.contains(name), "{name}");
    }
    let rare = [WorkloadStep::RemoveDeleted, WorkloadStep::Release, WorkloadStep::NewEpoch];
    assert!(rare.iter().all(|step| all.contains(&format!("{step:?}"))));
    assert!(all.contains("Truncate") && all.contains("DeleteRecords"));
}

#[test]
fn records_never_outlive_their_topic_id() {
    let (old, new) = (Some(Uuid([1; 16])), Some(Uuid([2; 16])));
    let of = |topic_id| OpenOptions { topic_id, clean_shutdown: false, ..options("/d/topic-0") };
    let mut survivals = 0;
    for seed in 0..400 {
        let mut disk = SimDisk::new(seed);
        if seed % 2 == 0 {
            drop(open_sim(&disk, of(old)));
            disk = disk.restart(CrashKind::Kill, seed);
        }
        append(&open_sim(&disk, of(old)), batch(3, 100));
        let log = open_sim(&disk.restart(CrashKind::Power, seed), of(new));
        assert_eq!(log.topic_id(), old, "seed {seed}");
        if log.end_offset() > 0 {
            survivals += 1;
        }
    }
    assert!(survivals > 0);
}
