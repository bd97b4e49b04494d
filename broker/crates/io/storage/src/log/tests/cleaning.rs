//! Tests compaction against a model of the expected records.

use std::collections::BTreeMap;

use barnabas_records::{Batches, Codec, RecordBatch};

use super::workload::{Rng, end_marker};
use super::*;
use crate::disk::CrashKind;
use crate::producer::BatchMeta;

pub(super) const CODECS: [Codec; 5] =
    [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];
const RETENTION_MS: i64 = 10_000;

/// A record's nullable key and value.
pub(super) type Pair = (Option<String>, Option<String>);

#[derive(Clone, Debug)]
struct ModelBatch {
    header: barnabas_records::BatchHeader,
    records: Vec<(i64, Pair)>,
    horizon_ms: Option<i64>,
    aborted: bool,
}

/// A log and its model.
struct Fixture {
    disk: SimDisk,
    log: Log,
    rng: Rng,
    batches: Vec<ModelBatch>,
    /// Epoch and next sequence by producer.
    sequences: BTreeMap<i64, (i16, i32)>,
    /// Open transactions, by producer, with the number of their first batch.
    open: BTreeMap<i64, usize>,
    epoch: i32,
    now_ms: i64,
}

pub(super) fn compacted(config: &mut LogConfig) {
    config.segment_bytes = 2_000;
    config.index_interval_bytes = 200;
    config.delete = false;
    config.compact = true;
    config.delete_retention_ms = RETENTION_MS;
}

pub(super) fn clean_options(now_ms: i64) -> CleanOptions<'static> {
    let pace = &|_| Pace::Continue;
    CleanOptions {
        key_bytes: 1 << 20,
        load_factor: 0.9,
        buffer_bytes: 700,
        now_ms,
        truncations: None,
        removal_bound: i64::MAX,
        has_removable_tombstones: false,
        pace,
    }
}

fn open_options() -> OpenOptions {
    let mut options = options("/d/topic-0");
    compacted(&mut options.config);
    options
}

impl Fixture {
    fn new(seed: u64) -> Self {
        let disk = SimDisk::new(seed);
        Self {
            log: open_sim(&disk, open_options()),
            disk,
            rng: Rng(seed),
            batches: Vec::new(),
            sequences: BTreeMap::new(),
            open: BTreeMap::new(),
            epoch: 0,
            now_ms: 1_000,
        }
    }

    fn fill(&mut self, steps: usize) {
        for _ in 0..steps {
            self.now_ms += 10;
            match self.rng.below(40) {
                0..=9 => self.produce(-1, false),
                10..=24 => {
                    let producer = 1 + self.rng.below(3) as i64;
                    self.produce(producer, false);
                }
                25..=32 => {
                    let producer = 11 + self.rng.below(2) as i64;
                    self.produce(producer, true);
                }
                33..=35 => self.end_txn(),
                36 => {
                    let producer = 1 + self.rng.below(3) as i64;
                    if let Some(sequence) = self.sequences.get_mut(&producer) {
                        *sequence = (sequence.0 + 1, 0);
                    }
                }
                37 | 38 => self.epoch += 1,
                _ => drop(self.log.roll(self.now_ms).unwrap()),
            }
        }
    }

    fn produce(&mut self, producer: i64, transactional: bool) {
        let (epoch, sequence) = self.sequences.get(&producer).copied().unwrap_or((0, 0));
        let fields = ProducerFields { id: producer, epoch, base_sequence: sequence };
        let mut builder = BatchBuilder::new(BatchOptions {
            producer: if producer < 0 { ProducerFields::NONE } else { fields },
            transactional,
            codec: CODECS[self.rng.below(5) as usize],
            ..BatchOptions::default()
        });
        let mut records = Vec::new();
        let end = self.log.end_offset();
        for offset in end..=end + self.rng.below(5) as i64 {
            let key = (self.rng.below(12) > 0).then(|| format!("key {}", self.rng.below(15)));
            let value = (self.rng.below(4) > 0).then(|| format!("value {offset}"));
            let bytes = |text: &Option<String>| text.clone().map(String::into_bytes);
            builder.append(self.now_ms, bytes(&key).as_deref(), bytes(&value).as_deref());
            records.push((offset, (key, value)));
        }
        if producer >= 0 {
            let next = sequence + records.len() as i32;
            self.sequences.insert(producer, (epoch, next));
        }
        if transactional {
            self.open.entry(producer).or_insert(self.batches.len());
        }
        self.append(builder.build(), records);
    }

    fn end_txn(&mut self) {
        let Some((producer, first)) = self.open.pop_first() else { return };
        let abort = self.rng.below(2) == 0;
        for batch in &mut self.batches[first..] {
            let header = &batch.header;
            batch.aborted |= abort && header.producer_id == producer && !header.is_control();
        }
        self.append(end_marker(producer, 0, abort, self.now_ms), Vec::new());
    }

    fn append(&mut self, batch: EncodedBatch, records: Vec<(i64, Pair)>) {
        let mut header = batch.header();
        header.base_offset = self.log.end_offset();
        header.partition_leader_epoch = self.epoch;
        self.batches.push(ModelBatch { header, records, horizon_ms: None, aborted: false });
        let origin = if header.is_control() { Origin::Coordinator } else { Origin::Client };
        self.log.append_as_leader(&[batch], self.epoch, origin, self.now_ms).unwrap();
        self.log.set_high_watermark(self.log.end_offset());
    }

    /// Cleans the log and the model.
    fn clean(&mut self, cleaned: Option<i64>, options: &CleanOptions<'_>) -> Cleaned {
        let from = cleaned.unwrap_or(0);
        let done = self.log.clean(cleaned, options).unwrap();
        let mut newest = BTreeMap::new();
        for batch in self.batches.iter().filter(|batch| !batch.aborted) {
            for (offset, (key, _)) in &batch.records {
                if let Some(key) = key.clone().filter(|_| (from..done.upto).contains(offset)) {
                    newest.insert(key, *offset);
                }
            }
        }
        let now_ms = options.now_ms;
        for batch in self.batches.iter_mut().filter(|b| b.header.base_offset < done.upto) {
            let horizon_passed = batch.horizon_ms.is_some_and(|horizon| now_ms >= horizon);
            batch.records.retain(|(offset, (key, value))| {
                let is_newest = |key| newest.get(key).is_none_or(|newest| offset >= newest);
                let is_retained =
                    key.as_ref().is_some_and(is_newest) && (value.is_some() || !horizon_passed);
                !batch.aborted && (is_retained || *offset >= done.upto)
            });
            if batch.records.iter().any(|(_, (_, value))| value.is_none()) {
                batch.horizon_ms.get_or_insert(now_ms + RETENTION_MS);
            }
        }
        done
    }

    fn check(&self, context: &str) {
        let expected: Vec<_> = self.batches.iter().flat_map(|b| b.records.clone()).collect();
        let batches = batches(&self.log);
        assert_eq!(records(&batches), expected, "{context}");
        for batch in &batches {
            let header = &batch.header;
            let before = self.batches.iter().find(|b| b.header.base_offset == header.base_offset);
            let before = &before.unwrap().header;
            assert_eq!(header.last_offset_delta, before.last_offset_delta, "{context}");
            assert_eq!(header.partition_leader_epoch, before.partition_leader_epoch, "{context}");
            let producer = |of: &barnabas_records::BatchHeader| {
                (of.producer_id, of.producer_epoch, of.base_sequence, of.is_transactional())
            };
            assert_eq!(producer(header), producer(before), "{context}");
        }
        let end = batches.last().map_or(0, |batch| batch.header.next_offset());
        assert_eq!((end, self.log.start_offset()), (self.log.end_offset(), 0), "{context}");
    }
}

/// Reads all batches from the log start offset.
pub(super) fn batches(log: &Log) -> Vec<RecordBatch> {
    let (mut offset, end) = (log.start_offset(), log.end_offset());
    let mut found = Vec::new();
    while offset < end {
        let request =
            ReadRequest { offset, max_bytes: 900, upper: end, min_one: true, aborted: false };
        let range = log.read(&request).unwrap().range;
        let bytes = range.unwrap_or_else(|| panic!("nothing at {offset} of {end}")).read().unwrap();
        for batch in Batches::new(bytes) {
            let batch = batch.unwrap();
            batch.verify().unwrap();
            assert!(batch.header.next_offset() > offset, "no progress at {offset}");
            offset = batch.header.next_offset();
            found.push(batch);
        }
    }
    found
}

/// The data records of batches, with their offsets.
pub(super) fn records(batches: &[RecordBatch]) -> Vec<(i64, Pair)> {
    let text = |bytes: Option<&[u8]>| bytes.map(|b| String::from_utf8(b.to_vec()).unwrap());
    let mut found = Vec::new();
    for batch in batches.iter().filter(|batch| !batch.header.is_control()) {
        let plain = batch.decompress(1 << 20).unwrap();
        for record in batch.records(&plain) {
            let record = record.unwrap();
            found.push((record.offset, (text(record.key), text(record.value))));
        }
    }
    found
}

#[test]
fn retains_only_latest_value_per_key() {
    for seed in 0..40 {
        let mut fixture = Fixture::new(seed);
        fixture.fill(150);
        let first = fixture.clean(None, &clean_options(20_000));
        assert!(first.bytes_after <= first.bytes_before, "seed {seed}: {first:?}");
        fixture.check(&format!("seed {seed}: first"));
        // Empty batches kept at segment ends are removed when segments merge.
        for _ in 0..3 {
            fixture.clean(None, &clean_options(20_001));
            fixture.check(&format!("seed {seed}: again"));
        }
        let before = batches(&fixture.log);
        let repeated = fixture.clean(None, &clean_options(20_001));
        assert!(batches(&fixture.log) == before, "seed {seed}: cleaning has converged");
        assert_eq!(repeated.bytes_before, repeated.bytes_after, "seed {seed}");
        fixture.fill(80);
        let second = fixture.clean(Some(first.upto), &clean_options(25_000));
        assert!(second.upto >= first.upto);
        fixture.check(&format!("seed {seed}: second"));
        // The horizons of the first cleaning have passed, then all.
        for later_ms in [30_000, 100_000, 200_000] {
            fixture.clean(None, &clean_options(later_ms));
            fixture.check(&format!("seed {seed}: at {later_ms}"));
        }
    }
}

#[test]
fn cleans_incrementally_with_small_offset_map() {
    for (seed, key_bytes) in [(0, 0), (1, 24 * 4), (2, 24 * 9)] {
        let mut fixture = Fixture::new(seed);
        fixture.fill(120);
        let mut cleaned = 0;
        let upto = fixture.log.cleanable(None, 0).unwrap().upto;
        while cleaned < upto {
            let options = CleanOptions { key_bytes, ..clean_options(20_000) };
            let done = fixture.clean(Some(cleaned), &options);
            assert!(done.upto > cleaned, "{key_bytes} bytes: no progress at {cleaned}");
            cleaned = done.upto;
            fixture.check(&format!("{key_bytes} bytes, up to {cleaned}"));
        }
        let before = batches(&fixture.log);
        fixture.clean(None, &clean_options(20_000));
        assert_eq!(records(&batches(&fixture.log)), records(&before), "nothing was missed");
    }
}

#[test]
fn producer_state_is_recoverable_from_cleaned_log() {
    for seed in 0..20 {
        let mut fixture = Fixture::new(seed);
        fixture.fill(200);
        fixture.log.roll(0).unwrap();
        for later_ms in [20_000, 40_000] {
            fixture.clean(None, &clean_options(later_ms));
        }
        let producer_states = |log: &Log| {
            let producers = log.producers().into_iter();
            let states = producers.map(|p| {
                let batches: Vec<BatchMeta> = p.batches().to_vec();
                (p.producer_id, p.producer_epoch, p.txn_first_offset, batches)
            });
            states.collect::<Vec<_>>()
        };
        let (states, epochs) = (producer_states(&fixture.log), fixture.log.epochs());
        let mut unclean = open_options();
        unclean.clean_shutdown = false;
        let disk = fixture.disk.restart(CrashKind::Kill, seed);
        // Force the epochs to be rebuilt from the log.
        disk.remove_file(std::path::Path::new("/d/topic-0/leader-epoch-checkpoint")).unwrap();
        let log = open_sim(&disk, unclean);
        assert_eq!(producer_states(&log), states, "seed {seed}");
        assert_eq!(log.epochs(), epochs, "seed {seed}");
        assert_eq!(log.end_offset(), fixture.log.end_offset(), "seed {seed}");
    }
}

#[test]
fn retained_aborted_records_stay_indexed() {
    let (mut written, mut left) = (0, 0);
    for seed in 0..20 {
        let mut fixture = Fixture::new(seed);
        fixture.fill(150);
        fixture.clean(None, &clean_options(20_000));
        fixture.clean(None, &clean_options(20_000));
        fixture.clean(None, &clean_options(40_000));
        let visible = |batches: &[RecordBatch]| {
            let mut aborted =
                fixture.log.aborted_transactions(0, fixture.log.end_offset()).unwrap();
            aborted.sort_by_key(|txn| txn.first_offset);
            let is_aborted = |batch: &&RecordBatch| {
                let header = &batch.header;
                aborted.iter().any(|txn| {
                    let range = txn.first_offset..txn.last_offset;
                    txn.producer_id == header.producer_id && range.contains(&header.base_offset)
                })
            };
            let visible: Vec<_> = batches.iter().filter(|b| !is_aborted(b)).cloned().collect();
            records(&visible)
        };
        let committed = fixture.batches.iter().filter(|batch| !batch.aborted);
        let expected: Vec<_> = committed.flat_map(|batch| batch.records.clone()).collect();
        let found = batches(&fixture.log);
        assert_eq!(visible(&found), expected, "seed {seed}");
        written += fixture.batches.iter().filter(|batch| batch.header.is_control()).count();
        left += found.iter().filter(|batch| batch.header.is_control()).count();
    }
    assert!(left < written, "expired markers should be removed: {left} of {written} remain");
}

#[test]
fn removal_bound_defers_tombstone_and_marker_removal() {
    let mut holds = 0;
    for seed in 0..10 {
        let (mut free, mut bound) = (Fixture::new(seed), Fixture::new(seed));
        let mut cleaned = None;
        for fixture in [&mut free, &mut bound] {
            fixture.fill(150);
            fixture.log.roll(0).unwrap();
            cleaned = Some(fixture.log.clean(None, &clean_options(20_000)).unwrap().upto);
        }
        let (removal_bound, before) = (bound.log.end_offset() / 2, batches(&bound.log));
        let revisit = CleanOptions { has_removable_tombstones: true, ..clean_options(40_000) };
        let done = bound.log.clean(cleaned, &CleanOptions { removal_bound, ..revisit }).unwrap();
        assert_eq!(Some(done.upto), cleaned, "seed {seed}");
        assert!(done.first_deferred_offset.is_none_or(|held| held >= removal_bound), "seed {seed}");
        holds += usize::from(done.first_deferred_offset.is_some());
        let above = |batches: &[RecordBatch]| {
            let above = batches.iter().filter(|batch| batch.header.base_offset >= removal_bound);
            let counts = above.map(|batch| (batch.header.base_offset, batch.header.records_count));
            counts.filter(|(_, count)| *count > 0).collect::<Vec<_>>()
        };
        assert_eq!(above(&batches(&bound.log)), above(&before), "seed {seed}");

        assert_eq!(
            bound.log.clean(cleaned, &revisit).unwrap().first_deferred_offset,
            None,
            "seed {seed}"
        );
        free.log.clean(None, &clean_options(40_000)).unwrap();
        let (left, expected) = (batches(&bound.log), batches(&free.log));
        assert_eq!(records(&left), records(&expected), "seed {seed}");
        assert_eq!(above(&left), above(&expected), "seed {seed}");
    }
    assert!(holds > 0);
}

/// A log of `count` records of three keys, in segments of a few.
fn filled(count: i64) -> (SimDisk, Log) {
    let disk = SimDisk::new(0);
    let mut small = open_options();
    small.config.segment_bytes = 500;
    let log = open_sim(&disk, small);
    add(&log, count);
    (disk, log)
}

fn add(log: &Log, count: i64) {
    for _ in 0..count {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        let offset = log.end_offset();
        let key = format!("key {}", offset % 3);
        builder.append(1_000 + offset, Some(key.as_bytes()), Some(b"some value"));
        append(log, builder.build());
    }
    log.set_high_watermark(log.end_offset());
}

/// Runs a cleaning and calls `event` at its `at`-th pause.
fn clean_during(log: &Log, at: usize, event: &dyn Fn()) -> (Result<Cleaned, CleanError>, bool) {
    let pauses = std::cell::Cell::new(0);
    let pace = |_| {
        pauses.set(pauses.get() + 1);
        if pauses.get() == at {
            event();
        }
        Pace::Continue
    };
    let options = CleanOptions { buffer_bytes: 1, pace: &pace, ..clean_options(20_000) };
    let done = log.clean(None, &options);
    (done, pauses.get() >= at)
}

#[test]
fn log_is_usable_during_cleaning() {
    for at in 1.. {
        let (_, log) = filled(40);
        let range = |offset| {
            let end = log.end_offset();
            let request =
                ReadRequest { offset, max_bytes: 400, upper: end, min_one: true, aborted: true };
            log.read(&request).unwrap().range.unwrap()
        };
        let open = range(0);
        let before = open.read().unwrap();
        let (done, happened) = clean_during(&log, at, &|| {
            add(&log, 20);
            range(5).read().unwrap();
            log.increment_start_offset(4).unwrap();
            // With `compact,delete`, retention also deletes segments.
            let retention_bytes = if at % 2 == 0 { -1 } else { 2_500 };
            log.set_config(LogConfig { delete: true, retention_bytes, ..(*log.config()).clone() });
            log.apply_retention(20_000).unwrap();
            log.release().unwrap();
            log.flush_all().unwrap();
        });
        assert!(matches!(done, Ok(_) | Err(CleanError::Interrupted)), "{at}: {done:?}");
        assert_eq!(open.read().unwrap(), before, "{at}: an earlier range should stay readable");
        log.clean(None, &clean_options(20_000)).unwrap();
        let end = log.end_offset();
        let newest: Vec<i64> = records(&batches(&log)).iter().map(|(offset, _)| *offset).collect();
        assert!(newest.ends_with(&[end - 3, end - 2, end - 1]), "{at}: {newest:?}");
        if !happened {
            return;
        }
    }
}

#[test]
fn truncation_aborts_cleaning() {
    for at in 1.. {
        let (disk, log) = filled(40);
        // An unclean election truncates below the high watermark.
        let (done, happened) = clean_during(&log, at, &|| {
            log.truncate_to(21, 20_000).unwrap();
            add(&log, 2);
        });
        if !happened {
            done.unwrap();
            return;
        }
        assert!(matches!(done, Err(CleanError::Interrupted)), "{at}: {done:?}");
        assert_eq!(log.end_offset(), 23);
        batches(&log);
        let names = disk.list(std::path::Path::new("/d/topic-0")).unwrap();
        let left = names.iter().find(|e| e.name.ends_with(".cleaned") || e.name.ends_with(".swap"));
        assert_eq!(left, None, "{at}");
    }
}

#[test]
fn deletion_or_stop_aborts_cleaning() {
    let (disk, log) = filled(40);
    let (done, _) = clean_during(&log, 20, &|| {
        log.mark_deleted(std::path::Path::new("/d/topic-0.1-delete")).unwrap();
    });
    assert!(matches!(done, Err(CleanError::Interrupted)), "{done:?}");
    log.delete().unwrap();
    assert!(disk.list(std::path::Path::new("/d")).unwrap().is_empty());
    let (_, log) = filled(40);
    let stop = CleanOptions { buffer_bytes: 1, pace: &|_| Pace::Stop, ..clean_options(20_000) };
    assert!(matches!(log.clean(None, &stop), Err(CleanError::Interrupted)));
}

#[test]
fn move_and_delete_wait_for_cleaning_to_abort() {
    for moves in [true, false] {
        let (disk, log) = filled(40);
        let copy = open_sim(&disk, options("/e/topic-0"));
        while !copy.copy_from(&log, 1_000, 0).unwrap().caught_up {}
        let (begun, begins) = std::sync::mpsc::channel();
        std::thread::scope(|scope| {
            let cleaning = scope.spawn(|| {
                // Stay throttled until the log aborts the cleaning.
                let pace = |_| {
                    begun.send(()).unwrap();
                    std::thread::yield_now();
                    Pace::Wait
                };
                log.clean(None, &CleanOptions { pace: &pace, ..clean_options(20_000) })
            });
            begins.recv().unwrap();
            if moves {
                let _paused = log.pause_cleaning();
                log.exchange(&copy);
                assert_eq!(log.dir(), std::path::Path::new("/e/topic-0"));
            } else {
                log.delete().unwrap();
            }
            let done = cleaning.join().unwrap();
            assert!(matches!(done, Err(CleanError::Interrupted)), "{done:?}");
        });
        if moves {
            copy.delete().unwrap();
            log.roll(0).unwrap();
            log.clean(None, &clean_options(20_000)).unwrap();
            assert!(batches(&log).len() < 40);
        }
        assert!(!disk.list(std::path::Path::new("/d")).unwrap().iter().any(|e| e.metadata.is_dir));
    }
}

#[test]
fn stale_reader_finds_replacement_segments() {
    let (_, log) = filled(40);
    let stale = log.view.lock().unpoisoned().clone();
    log.release().unwrap();
    log.clean(None, &clean_options(20_000)).unwrap();
    let segment = &stale.segments[0];
    assert!(segment.file().unwrap_err().is_not_found(), "the file name was reused");
    assert!(
        segment.largest_timestamp().is_err()
            && segment.aborted(crate::disk::ReadMode::Exact, 0, 9, &mut vec![]).is_err()
    );
    let found = log.offset_for_timestamp(1_000).unwrap().unwrap();
    assert_eq!(records(&batches(&log))[0].0, found.offset);
}

#[test]
fn full_disk_leaves_log_unchanged() {
    use crate::disk::{Fault, FaultKind};
    let (disk, log) = filled(40);
    let before = batches(&log);
    for operation in ["write", "create"] {
        let kind = FaultKind::Full;
        disk.inject(Fault { operation, path: ".cleaned", after: 0, times: u64::MAX, kind });
        let error = log.clean(None, &clean_options(20_000)).unwrap_err();
        let CleanError::Log(LogError::Disk(error)) = error else { panic!("{error}") };
        assert!(error.is_full() && !log.has_failed());
        assert_eq!(batches(&log), before);
        disk.heal();
    }
    let done = log.clean(None, &clean_options(20_000)).unwrap();
    assert!(done.bytes_after < done.bytes_before);
}

#[test]
fn corrupt_log_is_not_cleaned() {
    let (disk, log) = filled(40);
    log.release().unwrap();
    disk.flip_bit(std::path::Path::new("/d/topic-0/00000000000000000000.log"), 200, 3);
    let corrupt = log.clean(None, &clean_options(20_000));
    assert!(matches!(corrupt, Err(CleanError::Log(LogError::Corrupt { .. }))), "{corrupt:?}");
}

#[test]
fn copy_of_cleaned_log_matches_source() {
    for seed in 0..10 {
        let mut fixture = Fixture::new(seed);
        fixture.fill(150);
        fixture.clean(None, &clean_options(20_000));
        fixture.clean(None, &clean_options(40_000));
        let future = OpenOptions { dir: "/e/topic-0.x-future".into(), ..open_options() };
        let copy = open_sim(&fixture.disk, future.clone());
        while !copy.copy_from(&fixture.log, 300, 40_000).unwrap().caught_up {}
        let expected = batches(&fixture.log);
        assert!(batches(&copy) == expected, "seed {seed}");
        assert_eq!(copy.epochs(), fixture.log.epochs(), "seed {seed}");
        // Recovery must not mistake compaction gaps for lost records.
        copy.flush_all().unwrap();
        let disk = fixture.disk.restart(CrashKind::Power, seed);
        let unclean = OpenOptions { clean_shutdown: false, ..future };
        let copy = open_sim(&disk, unclean);
        assert!(batches(&copy) == expected, "seed {seed}");
        // Truncating inside a gap must not leave a higher end offset.
        let at = copy.end_offset() / 2;
        copy.truncate_to(at, 0).unwrap();
        assert!(copy.end_offset() <= at, "seed {seed}");
    }
}

#[test]
fn max_timestamp_ignores_compacted_records() {
    let (_, log) = filled(0);
    let put = |timestamp, key: &str, value: Option<&[u8]>| {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(timestamp, Some(key.as_bytes()), value);
        append(&log, builder.build());
    };
    put(5_000, "a", Some(b"old"));
    put(3_000, "b", Some(b"stays"));
    put(9_000, "c", Some(b"newest, and outdated"));
    log.roll(0).unwrap();
    put(1_000, "c", Some(b"its clock is wrong"));
    put(1_000, "a", Some(b"so is this"));
    log.roll(0).unwrap();
    log.set_high_watermark(log.end_offset());
    let cleaned = CleanOptions { load_factor: 0.9, ..clean_options(20_000) };
    log.clean(None, &cleaned).unwrap();
    let newest = log.max_timestamp().unwrap().unwrap();
    assert_eq!((newest.timestamp, newest.offset), (3_000, 1));
}

#[test]
fn active_segment_is_overdue_by_the_brokers_clock() {
    const LAG_MS: i64 = 50_000;
    let lagging = || {
        let mut options = open_options();
        options.config.max_compaction_lag_ms = LAG_MS;
        options
    };
    // The log is created at 1,000 ms.
    for timestamp in [-1, 0, 1_000, 1 << 50] {
        let log = open_sim(&SimDisk::new(1), lagging());
        assert!(!log.is_active_overdue(1 << 51).unwrap(), "the segment is empty");
        append(&log, batch(1, timestamp));
        assert!(!log.is_active_overdue(1_000 + LAG_MS).unwrap(), "{timestamp}");
        let now_ms = 1_001 + LAG_MS;
        assert!(log.is_active_overdue(now_ms).unwrap(), "{timestamp}");
        assert!(log.roll(now_ms).unwrap());
        log.set_high_watermark(1);
        assert!(log.cleanable(None, now_ms).unwrap().is_overdue, "{timestamp}");
    }
}
