use std::path::Path;
use std::sync::Arc;

use barnabas_records::{BatchBuilder, BatchOptions, Batches};

use super::*;
use crate::disk::{CrashKind, Disk, Fault, FaultKind, SimDisk};
use crate::{CleanOptions, Log, LogConfig, Marker, OpenOptions, Origin, Pace, ReadRequest};

const DIR: &str = "/data";
const FILE_BYTES: u64 = 16 << 10;

/// A log and a journal, driven as by the rounds of a broker.
struct Broker {
    log: Log,
    files: JournalFiles,
    journal: Journal,
    spare: Option<JournalFile>,
    /// The value of each offset, and how many of them are acknowledged.
    values: Vec<u32>,
    acknowledged: usize,
    acknowledged_start: i64,
}

fn partition() -> TopicPartition {
    TopicPartition::new("t", 0)
}

fn options(journaled: Option<Bounds>) -> OpenOptions {
    OpenOptions {
        config: LogConfig { segment_bytes: 1_500, compact: true, ..LogConfig::default() },
        marker: Some(Marker::from_random(7)),
        journaled,
        required_end: journaled.map_or(0, |bounds| bounds.end),
        clean_shutdown: false,
        ..OpenOptions::new(Path::new(DIR).join("t-0"), partition(), 0)
    }
}

fn read_journals(disk: &SimDisk) -> Replayed {
    let entries = disk.list(Path::new(DIR)).unwrap_or_default();
    let names = entries.iter().map(|entry| entry.name.as_str());
    Replayed::read(Arc::new(disk.clone()), Path::new(DIR), names).unwrap()
}

/// Returns the log, and whether the replay was complete.
fn recover(disk: &SimDisk) -> (Log, bool) {
    let mut replayed = read_journals(disk);
    let bounds = replayed.replay(&partition(), 0, true).unwrap();
    replayed.store_verdict().unwrap();
    let scanned = crate::ScannedDir::list(disk, &options(None).dir, None).ok();
    let options = options(scanned.and_then(|scanned| scanned.matching(bounds)));
    (Log::open(&(Arc::new(disk.clone()) as _), options).unwrap(), replayed.is_complete())
}

/// The offsets and values from the log start on.
fn content(log: &Log) -> Vec<(i64, u32)> {
    let (mut offset, upper, mut found) = (log.start_offset(), log.end_offset(), Vec::new());
    while offset < upper {
        let request = ReadRequest { offset, max_bytes: 1, upper, min_one: true, aborted: false };
        let bytes = log.read(&request).unwrap().range.unwrap().read().unwrap();
        let batch = Batches::new(bytes).next().unwrap().unwrap();
        batch.verify().unwrap();
        offset = batch.header.next_offset();
        if batch.header.records_count > 0 {
            found.push((batch.header.base_offset, batch.header.max_timestamp as u32));
        }
    }
    found
}

impl Broker {
    fn start(disk: &SimDisk) -> Option<Self> {
        let disk: Arc<dyn Disk> = Arc::new(disk.clone());
        let log = Log::open(&disk, options(None)).ok()?;
        let files = JournalFiles::new(disk, Path::new(DIR), 0xfeed);
        let mut journal = Journal::new(&files);
        journal.switch(files.create(0, FILE_BYTES).ok()?);
        let spare = Some(files.create(1, FILE_BYTES).ok()?);
        let (values, acknowledged, acknowledged_start) = (Vec::new(), 0, 0);
        Some(Self { log, files, journal, spare, values, acknowledged, acknowledged_start })
    }

    fn append(&mut self, value: u32) -> Option<()> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(value.into(), Some(b"key"), Some(&[0; 50]));
        self.values.push(value);
        self.log.append_as_leader(&[builder.build()], 0, Origin::Client, 0).ok().map(drop)
    }

    fn round(&mut self) -> Option<()> {
        let plan = self.log.sync_plan();
        if let Some(entry) = &plan.entry {
            if self.journal.room_for(&partition(), entry) == Room::NextFile {
                self.reuse_file()?;
            }
            self.journal.add(&partition(), entry).ok()?;
            self.journal.write().and_then(|()| self.journal.sync()).ok()?;
            self.log.set_journaled(entry);
        }
        if plan.needs_sync {
            self.log.sync_records().ok()?;
            plan.entry.map_or_else(|| self.log.store_list(), |_| Ok(())).ok()?;
        }
        assert_eq!(self.log.durable_end(), self.log.end_offset());
        assert_eq!(self.log.durable_start(), self.log.start_offset());
        (self.acknowledged, self.acknowledged_start) = (self.values.len(), self.log.start_offset());
        self.log.set_high_watermark(self.log.end_offset());
        Some(())
    }

    fn reuse_file(&mut self) -> Option<()> {
        let (full, needed_from) = self.journal.switch(self.spare.take()?)?;
        self.log.sync_records().ok()?;
        let (partition, bounds) = (partition(), self.log.unstored_bounds(0));
        self.files.store_bounds(needed_from, bounds.map(|it| (&partition, it)).into_iter()).ok()?;
        self.journal.set_needed_from(needed_from);
        self.spare = Some(full);
        Some(())
    }

    fn truncate(&mut self, count: usize) -> Option<()> {
        let end = self.values.len() - count;
        self.acknowledged = self.acknowledged.min(end);
        self.log.truncate_to(end as i64, 0).ok()?;
        self.values.truncate(end);
        Some(())
    }

    /// Appends with rounds, truncations and DeleteRecords until the disk crashes.
    fn run(&mut self) -> Option<()> {
        for step in 0..45 {
            self.append(step)?;
            if step % 13 == 8 {
                self.log.increment_start_offset(self.log.end_offset() - 6).ok()?;
            }
            if step % 4 != 3 {
                self.round()?;
            }
            if step % 9 == 5 {
                self.truncate(2)?;
            }
        }
        Some(())
    }
}

#[test]
fn acknowledged_records_and_start_survive_power_loss_at_every_step() {
    let complete = SimDisk::new(0);
    Broker::start(&complete).unwrap().run().unwrap();
    assert!(complete.trace().iter().filter(|line| line.contains("bounds")).count() > 10);
    for (operation, seed) in
        (1..complete.operations()).flat_map(|at| (0..4).map(move |it| (at, it)))
    {
        let disk = SimDisk::new(seed);
        disk.crash_at(operation);
        let Some(mut broker) = Broker::start(&disk) else { continue };
        broker.run();
        let (log, is_complete) = recover(&disk.restart(CrashKind::Power, operation * 4 + seed));
        let context = format!("operation {operation}, seed {seed}");
        assert!(is_complete, "{context}");
        assert!(log.end_offset() >= broker.acknowledged as i64, "{context}");
        assert!(log.start_offset() >= broker.acknowledged_start, "{context}");
        for (offset, value) in content(&log) {
            assert_eq!(broker.values.get(offset as usize), Some(&value), "{context}: {offset}");
        }
    }
}

/// Three acknowledged records, of which the last two are only in the journal.
fn with_entries(disk: &SimDisk) -> Broker {
    let mut broker = Broker::start(disk).unwrap();
    (0..3).try_for_each(|value| broker.append(value).and_then(|()| broker.round())).unwrap();
    broker
}

#[test]
fn entries_are_stale_once_other_software_has_opened_log() {
    let disk = SimDisk::new(0);
    with_entries(&disk);
    let disk = disk.restart(CrashKind::Kill, 0);
    let other = OpenOptions { marker: None, ..options(None) };
    Log::open(&(Arc::new(disk.clone()) as _), other).unwrap().truncate_to(1, 0).unwrap();
    let disk = disk.restart(CrashKind::Power, 0);
    let (log, is_complete) = recover(&disk);
    assert_eq!((content(&log), is_complete), (vec![(0, 0)], false));
    assert!(!recover(&disk.restart(CrashKind::Kill, 0)).1, "the new marker hides the verdict");
}

#[test]
fn recovery_drops_records_that_a_failed_sync_left_in_the_page_cache() {
    let disk = SimDisk::new(0);
    let mut broker = with_entries(&disk);
    broker.log.sync_records().unwrap();
    broker.append(3).unwrap();
    disk.fail_writeback(&options(None).dir.join(format!("{:020}.log", 0)));
    let (log, _) = recover(&disk.restart(CrashKind::Kill, 0));
    assert_eq!(content(&log), [(0, 0), (1, 1), (2, 2)]);
}

#[test]
fn replay_leaves_compacted_segment_alone() {
    let disk = SimDisk::new(0);
    let mut broker = with_entries(&disk);
    broker.log.roll(0).unwrap();
    broker.append(3).and_then(|()| broker.round()).unwrap();
    let options = CleanOptions {
        key_bytes: 1 << 10,
        load_factor: 0.9,
        buffer_bytes: 1 << 10,
        now_ms: 0,
        truncations: None,
        removal_bound: 0,
        has_removable_tombstones: false,
        pace: &|_| Pace::Continue,
    };
    broker.log.clean(None, &options).unwrap();
    assert_eq!(content(&recover(&disk.restart(CrashKind::Power, 0)).0), [(2, 2), (3, 3)]);
}

#[test]
fn notices_damaged_block_before_last() {
    for (block, is_complete) in [(0, false), (1, true)] {
        let disk = SimDisk::new(0);
        with_entries(&disk);
        let file = Path::new(DIR).join(".barnabas-journal-000000000000feed-0");
        disk.flip_bit(&file, 4096 * block + 40, 0);
        assert_eq!(read_journals(&disk).is_complete(), is_complete);
    }
}

#[test]
fn failed_replay_can_be_repeated() {
    let disk = SimDisk::new(0);
    with_entries(&disk);
    let segment = options(None).dir.join(format!("{:020}.log", 0));
    let file = disk.open(&segment, crate::disk::OpenMode::Write).unwrap();
    let size = file.size().unwrap();
    file.truncate(size / 3).unwrap();
    disk.inject(Fault {
        operation: "write",
        path: ".log",
        after: 1,
        times: 1,
        kind: FaultKind::Full,
    });
    let mut replayed = read_journals(&disk);
    assert!(replayed.replay(&partition(), 0, true).unwrap_err().is_full());
    assert_eq!(replayed.replay(&partition(), 0, true).unwrap().map(|it| it.end), Some(3));
    assert_eq!((file.size().unwrap(), disk.is_synced(&segment)), (size, true));
}
