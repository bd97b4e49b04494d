//! Crashes at every step of cleanings, appends and flushes of a compacted log.

use std::collections::BTreeMap;

use super::cleaning::{Pair, batches, clean_options, compacted, records};
use super::workload::Rng;
use super::*;
use crate::disk::{CrashKind, Fault, FaultKind};

const STEPS: usize = 40;
const SEEDS: u64 = 3;
const DIR: &str = "/data/topic-0";

#[derive(Clone, Debug, Default)]
struct Model {
    /// Every record that was ever appended, the newest last.
    appended: Vec<(i64, Pair)>,
    end: i64,
    /// Everything below this offset was flushed.
    durable: i64,
    /// Number of records whose append is in progress.
    in_flight: i64,
}

fn open(disk: &SimDisk) -> Result<Log, LogError> {
    let mut options = options(DIR);
    compacted(&mut options.config);
    options.config.segment_bytes = 600;
    options.config.file_delete_delay_ms = 0;
    options.clean_shutdown = false;
    options.marker = Some(crate::Marker::from_random(0));
    let disk: Arc<dyn Disk> = Arc::new(disk.clone());
    Log::open(&disk, options)
}

/// Runs a seeded workload until the disk crashes.
fn run(seed: u64, crash_at: u64) -> (SimDisk, Model) {
    let disk = SimDisk::new(seed);
    disk.crash_at(crash_at);
    let mut model = Model::default();
    let Ok(log) = open(&disk) else { return (disk, model) };
    let mut rng = Rng(seed);
    let mut cleaned = None;
    for step in 0..STEPS as i64 {
        let now_ms = 1_000 + 800 * step;
        let done = match rng.below(20) {
            0..=12 => append_some(&log, &mut rng, &mut model, now_ms),
            13 | 14 => log.flush_all().map(|()| model.durable = model.end).is_ok(),
            15 => log.roll(now_ms).is_ok(),
            16 => log.remove_deleted(now_ms).is_ok(),
            _ => match log.clean(cleaned, &clean_options(now_ms)) {
                Ok(done) => {
                    cleaned = Some(done.upto);
                    model.durable = model.durable.max(done.upto);
                    true
                }
                Err(_) => false,
            },
        };
        assert!(done || disk.crashed(), "step {step} of seed {seed} failed without a crash");
        if !done {
            break;
        }
    }
    (disk, model)
}

fn append_some(log: &Log, rng: &mut Rng, model: &mut Model, now_ms: i64) -> bool {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    model.in_flight = 1 + rng.below(4) as i64;
    for offset in model.end..model.end + model.in_flight {
        let key = format!("key {}", rng.below(6));
        let value = (rng.below(4) > 0).then(|| format!("value {offset}"));
        builder.append(now_ms, Some(key.as_bytes()), value.as_ref().map(String::as_bytes));
        model.appended.push((offset, (Some(key), value)));
    }
    if log.append_as_leader(&[builder.build()], 0, Origin::Client, now_ms).is_err() {
        return false;
    }
    model.end += std::mem::take(&mut model.in_flight);
    log.set_high_watermark(model.end);
    true
}

fn check(disk: &SimDisk, model: &Model, kind: CrashKind, context: &str) {
    assert_eq!(super::listing::missing(disk), None, "{context}");
    let log = open(disk).unwrap_or_else(|error| panic!("{context}: {error}"));
    let end = log.end_offset();
    let at_least = if kind == CrashKind::Kill { model.end } else { model.durable };
    assert!((at_least..=model.end + model.in_flight).contains(&end), "{context}: ends at {end}");
    let found = records(&batches(&log));
    let appended: BTreeMap<i64, &Pair> = model.appended.iter().map(|(at, it)| (*at, it)).collect();
    assert!(found.iter().all(|(offset, pair)| appended[offset] == pair), "{context}: {found:?}");
    let newest = |records: &[(i64, Pair)], below: i64| -> BTreeMap<String, (i64, bool)> {
        let below = records.iter().filter(|(offset, _)| *offset < below);
        let to_entry = |(offset, (key, value)): &(i64, Pair)| {
            (key.clone().unwrap(), (*offset, value.is_some()))
        };
        below.map(to_entry).collect()
    };
    let present = newest(&found, end);
    for (key, (offset, has_value)) in newest(&model.appended, at_least) {
        match present.get(&key) {
            Some((newer, _)) => assert!(*newer >= offset, "{context}: {key} went back to {newer}"),
            None => assert!(!has_value, "{context}: {key} at {offset} is lost"),
        }
    }
    check_usable(&log, &present, context);
}

/// Checks that the log can still be appended to, cleaned and closed.
fn check_usable(log: &Log, present: &BTreeMap<String, (i64, bool)>, context: &str) {
    let mut model = Model { end: log.end_offset(), ..Model::default() };
    assert!(append_some(log, &mut Rng(1), &mut model, 100_000), "{context}");
    log.roll(100_000).unwrap();
    log.clean(None, &clean_options(100_000)).unwrap();
    let left = records(&batches(log));
    for (key, (offset, has_value)) in present {
        let mut key_records = left.iter().filter(|(_, (found, _))| found.as_ref() == Some(key));
        let last = key_records.next_back().map(|(offset, _)| *offset);
        assert!(last >= Some(*offset) || !has_value, "{context}: {key} at {offset} is lost");
        assert_eq!(key_records.next(), None, "{context}: {key} is there twice");
    }
    log.close().unwrap();
}

#[test]
fn recovers_from_every_crash_point() {
    for seed in 0..SEEDS {
        let total = run(seed, u64::MAX).0.operations();
        for operation in 1..=total {
            let (disk, model) = run(seed, operation);
            for kind in [CrashKind::Kill, CrashKind::Power] {
                let after = disk.restart(kind, 1_000 * seed + operation);
                let context = format!("seed {seed} operation {operation} {kind:?}");
                check(&after, &model, kind, &context);
            }
        }
    }
}

/// A crash while the next start completes or undoes a cleaning.
#[test]
fn survives_crash_during_swap_recovery() {
    for seed in 0..SEEDS {
        let (disk, _) = run(seed, u64::MAX);
        let is_exchange = |line: &String| line.contains("rename") || line.contains(".swap");
        let trace = disk.trace();
        let exchanges = (1..=trace.len()).filter(|at| is_exchange(&trace[at - 1]));
        for operation in exchanges.step_by(3) {
            let (disk, model) = run(seed, operation as u64);
            let probe = disk.restart(CrashKind::Power, 7);
            drop(open(&probe));
            for second_crash in 1..=probe.operations() {
                let second = disk.restart(CrashKind::Power, 7);
                second.crash_at(second_crash);
                drop(open(&second));
                let third = second.restart(CrashKind::Power, second_crash);
                let context = format!("seed {seed} operation {operation} then {second_crash}");
                check(&third, &model, CrashKind::Power, &context);
            }
        }
    }
}

/// A disk that fails at any step of an exchange leaves the old segments or the new one.
#[test]
fn disk_error_during_cleaning_loses_nothing() {
    for operation in ["create", "write", "rename", "remove", "sync"] {
        for after in 0.. {
            let disk = SimDisk::new(1);
            let log = open(&disk).unwrap();
            let mut model = Model::default();
            for at_ms in 0..60 {
                assert!(append_some(&log, &mut Rng(at_ms as u64), &mut model, at_ms));
            }
            log.roll(1_000).unwrap();
            disk.inject(Fault { operation, path: "", after, times: 2, kind: FaultKind::Io });
            let failed = log.clean(None, &clean_options(20_000)).is_err();
            disk.heal();
            let context = format!("{operation} {after}");
            if !log.has_failed() {
                log.clean(None, &clean_options(20_000)).unwrap();
                let left = disk.list(std::path::Path::new(DIR)).unwrap();
                let is_staged = |name: &str| name.ends_with(".cleaned") || name.ends_with(".swap");
                assert!(!left.iter().any(|entry| is_staged(&entry.name)), "{context}: {left:?}");
            }
            drop(log);
            check(&disk.restart(CrashKind::Kill, after), &model, CrashKind::Kill, &context);
            if !failed {
                break;
            }
        }
    }
}
