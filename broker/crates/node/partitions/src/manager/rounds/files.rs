//! The journal's two files. While one takes blocks, a checkpoint makes the other reusable.
//!
//! A checkpoint syncs its logs a few at a time, in step with the blocks. Writing them all at once
//! would queue the journal's next sync behind a whole file's worth of records.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::Unpoisoned;
use barnabas_storage::disk::Capacity;
use barnabas_storage::journal::{Journal, JournalFile};
use barnabas_storage::{LogError, Severity};
use tokio::time::Instant;

use crate::space::{FreeSpace, WritePurpose, fits_in_reserve};
use crate::{LogDir, PartitionKey, Partitions, Replica};

const FIRST_BYTES: u64 = 1 << 20;
/// The size on a tiny or nearly full volume, or on one of unknown size.
const BYTES_MIN: u64 = 64 << 10;
const BYTES_MAX: u64 = 256 << 20;
/// A file takes at most this fraction of the volume.
const VOLUME_SHARE: u64 = 64;
/// A file that fills within this time grows, so that checkpoints become rarer.
const FILL_TIME_MIN: Duration = Duration::from_secs(30);
/// It grows to this size, or to [`BYTES_PER_LOG`] for each log that it covered.
const BUSY_BYTES: u64 = 8 << 20;
const BYTES_PER_LOG: u64 = 512 << 10;

/// Replicas with entries in the journal, and whether these may include records.
type Tracked = BTreeMap<PartitionKey, bool>;

/// The state of the file that is not being written.
#[derive(Default)]
pub(super) struct Files {
    created: usize,
    /// An entry has needed the journal.
    is_wanted: bool,
    /// An entry found no room, so the checkpoint must finish now.
    is_full: bool,
    spare: Option<JournalFile>,
    /// Kept until it succeeds.
    checkpoint: Option<Arc<Checkpoint>>,
    /// How many of the checkpoint's covered logs are synced.
    synced: usize,
    is_running: bool,
    tracked: Tracked,
    switched: Option<Instant>,
}

struct Checkpoint {
    file: Mutex<Option<JournalFile>>,
    needed_from: u64,
    tracked: Tracked,
    /// The logs with records in the file.
    covered: Vec<PartitionKey>,
    is_busy: bool,
}

/// A job that works towards the spare file.
pub(super) struct Task(TaskKind);

enum TaskKind {
    Create(usize),
    /// Syncs this range of the covered logs, and finishes the checkpoint after the last one.
    Checkpoint(Arc<Checkpoint>, Range<usize>),
}

/// The result of a [`Task`].
pub(super) enum Prepared {
    /// The checkpoint has synced this many logs, and has more.
    Logs(usize),
    File {
        file: JournalFile,
        /// The replicas in the bounds file.
        kept: Vec<PartitionKey>,
    },
}

impl Files {
    pub(super) fn track(&mut self, key: PartitionKey, has_records: bool) {
        *self.tracked.entry(key).or_default() |= has_records;
    }

    /// Gives the journal the spare file, if there is one and the current one has been used.
    pub(super) fn switch(&mut self, journal: &mut Journal) -> bool {
        (self.is_wanted, self.is_full) = (true, self.spare.is_none());
        let is_unused = self.switched.is_some() && journal.used_bytes() == 0;
        let Some(spare) = self.spare.take_if(|_| !is_unused) else { return false };
        let is_busy =
            self.switched.replace(Instant::now()).is_some_and(|at| at.elapsed() < FILL_TIME_MIN);
        self.checkpoint = journal.switch(spare).map(|(file, needed_from)| {
            let (file, tracked) = (Mutex::new(Some(file)), std::mem::take(&mut self.tracked));
            let covered = tracked.iter().filter(|it| *it.1 && !is_seeded(Bug::ReuseJournalEarly));
            let covered = covered.map(|(key, _)| *key).collect();
            Arc::new(Checkpoint { file, needed_from, tracked, covered, is_busy })
        });
        self.synced = 0;
        true
    }

    /// The task to start, if any. Pass its result to [`Files::finish`].
    pub(super) fn next_task(&mut self, journal: &Journal) -> Option<Task> {
        let kind = match &self.checkpoint {
            _ if self.is_running || self.spare.is_some() => return None,
            Some(checkpoint) => {
                let (logs, size) = (checkpoint.covered.len(), journal.file_bytes());
                let used = if self.is_full { size } else { journal.used_bytes() };
                let due = due_logs(logs, used, size);
                if due <= self.synced && due < logs {
                    return None;
                }
                TaskKind::Checkpoint(Arc::clone(checkpoint), self.synced..due)
            }
            None if self.is_wanted => TaskKind::Create(self.created),
            None => return None,
        };
        self.is_running = true;
        Some(Task(kind))
    }

    pub(super) fn has_spare(&self) -> bool {
        self.spare.is_some()
    }

    pub(super) fn finish(&mut self, prepared: Option<Prepared>, journal: &mut Journal) {
        self.is_running = false;
        let (file, kept) = match prepared {
            Some(Prepared::File { file, kept }) => (file, kept),
            Some(Prepared::Logs(synced)) => return self.synced = synced,
            None => return,
        };
        match self.checkpoint.take() {
            Some(checkpoint) => journal.set_needed_from(checkpoint.needed_from),
            None => self.created += 1,
        }
        kept.into_iter().for_each(|key| self.track(key, false));
        self.spare = Some(file);
    }
}

impl Task {
    /// Returns `None` after a failure. Logs are synced in place until there is a file.
    pub(super) fn run(self, partitions: &Partitions, dir: &Arc<LogDir>) -> Option<Prepared> {
        let prepared = match self.0 {
            TaskKind::Create(number) => create(dir, number),
            TaskKind::Checkpoint(checkpoint, due) => checkpoint.run(due, partitions, dir),
        };
        prepared.unwrap_or_else(|error| {
            if !dir.is_full() && !dir.is_offline() {
                tracing::warn!(dir = %dir.path.display(), %error, "failed to prepare the journal");
            }
            error.disk().inspect(|error| dir.handle_disk_error(error));
            None
        })
    }
}

fn create(dir: &LogDir, number: usize) -> Result<Option<Prepared>, LogError> {
    match affordable(0, FIRST_BYTES, dir.disk.capacity(&dir.path)?) {
        0 => Ok(None),
        size => {
            Ok(Some(Prepared::File { file: dir.journal.create(number, size)?, kept: Vec::new() }))
        }
    }
}

impl Checkpoint {
    fn run(
        &self,
        due: Range<usize>,
        partitions: &Partitions,
        dir: &Arc<LogDir>,
    ) -> Result<Option<Prepared>, LogError> {
        let replicas = replicas_in(dir, &self.covered[due.clone()], partitions);
        // A failed log cannot sync itself.
        let needs_volume_sync =
            replicas.iter().any(|it| it.log.has_failed()) && dir.disk.volume(&dir.path).syncs();
        // A checkpoint that has fallen far behind catches up with one sync.
        if needs_volume_sync || dir.prefers_volume_sync(due.len()) {
            dir.sync_volume()?;
            return self.finish(partitions, dir);
        }
        for replica in replicas {
            match replica.log.sync_records() {
                Err(_) if replica.log.is_deleted() => {}
                synced => synced?,
            }
        }
        if due.end < self.covered.len() {
            return Ok(Some(Prepared::Logs(due.end)));
        }
        self.finish(partitions, dir)
    }

    /// Frees the file. All covered logs must have been synced.
    fn finish(
        &self,
        partitions: &Partitions,
        dir: &Arc<LogDir>,
    ) -> Result<Option<Prepared>, LogError> {
        let replicas = replicas_in(dir, self.tracked.keys(), partitions);
        let unstored = replicas.iter().filter_map(|replica| {
            let recovery_point =
                dir.checkpoints.offsets_for(replica.log.partition()).recovery_point;
            Some((replica, replica.log.unstored_bounds(recovery_point)?))
        });
        let unstored: Vec<_> = unstored.collect();
        let bounds = unstored.iter().map(|(replica, bounds)| (replica.log.partition(), *bounds));
        dir.journal.store_bounds(self.needed_from, bounds)?;
        let mut slot = self.file.lock().unpoisoned();
        if let Some(file) = slot.as_mut().filter(|_| self.is_busy) {
            let wanted =
                (4 * file.size()).min(BUSY_BYTES.max(BYTES_PER_LOG * self.covered.len() as u64));
            match file.grow(affordable(file.size(), wanted, dir.disk.capacity(&dir.path)?)) {
                Err(error) if error.severity() != Severity::Full => return Err(error.into()),
                _ => {}
            }
        }
        let kept = unstored.iter().map(|(replica, _)| replica.key).collect();
        Ok(slot.take().map(|file| Prepared::File { file, kept }))
    }
}

fn replicas_in<'a>(
    dir: &Arc<LogDir>,
    keys: impl IntoIterator<Item = &'a PartitionKey>,
    partitions: &Partitions,
) -> Vec<Arc<Replica>> {
    let replicas = keys.into_iter().filter_map(|key| partitions.get(key));
    replicas.filter(|replica| replica.is_in(dir)).collect()
}

/// How many of a checkpoint's `logs` should be synced when `used` bytes of the current file's
/// `size` are written. All are due at half of it, which leaves the other half for a slow disk.
fn due_logs(logs: usize, used: u64, size: u64) -> usize {
    let due = (logs as u64 * used * 2).div_ceil(size.max(1));
    usize::try_from(due).map_or(logs, |due| due.min(logs))
}

/// The size that a file of `size` bytes may have, given that `wanted` would be best.
fn affordable(size: u64, wanted: u64, volume: Capacity) -> u64 {
    let share = if volume.total == u64::MAX { 0 } else { volume.total / VOLUME_SHARE };
    let limited = wanted.min(share.clamp(BYTES_MIN, BYTES_MAX));
    let is_spare = FreeSpace::of(volume).bytes / 4 >= limited.saturating_sub(size);
    if is_spare {
        limited.max(size)
    } else if fits_in_reserve(volume, BYTES_MIN, WritePurpose::Internal) {
        // Without a journal, recovery could not tell damage from a torn tail.
        BYTES_MIN.max(size)
    } else {
        size
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::record::{MetadataRecord, PartitionRecord};
    use barnabas_storage::SimDisk;

    use super::*;
    use crate::fixture::{DIR_ID, KEY, apply_records, record, start};

    const LOGS: i32 = 64;

    /// Takes the place of the rounds, so that each task ends before the next block.
    struct Driver {
        partitions: Arc<Partitions>,
        files: Files,
        journal: Journal,
    }

    impl Driver {
        /// Starts a checkpoint of [`LOGS`] logs with one unsynced record each.
        async fn with_checkpoint() -> Self {
            let disk = SimDisk::new(0);
            disk.limit_capacity(1 << 30);
            let partitions = start(&disk, Vec::new());
            partitions.dirs()[0].syncs.stop();
            partitions.set_started();
            let others = (1..LOGS).map(|partition_id| PartitionRecord {
                topic_id: KEY.topic,
                partition_id,
                replicas: vec![1],
                directories: vec![DIR_ID],
                isr: vec![1],
                leader: 1,
                ..PartitionRecord::default()
            });
            let others: Vec<MetadataRecord> = others.map(Into::into).collect();
            apply_records(&partitions, DIR_ID, &[1], &others).await;
            let journal = Journal::new(&partitions.dirs()[0].journal);
            let mut driver = Self { partitions, files: Files::default(), journal };
            assert!(!driver.switch() && driver.switch());
            for replica in driver.replicas() {
                replica.produce(&record(), true, true, driver.partitions.clock().as_ref()).unwrap();
                driver.files.track(replica.key, true);
            }
            driver.write_block();
            assert!(driver.switch());
            driver
        }

        fn replicas(&self) -> Vec<Arc<Replica>> {
            let keys = (0..LOGS).map(|partition| PartitionKey { partition, ..KEY });
            keys.map(|key| self.partitions.get(&key).unwrap()).collect()
        }

        fn synced_logs(&self) -> usize {
            self.replicas().iter().filter(|replica| replica.log.durable_end() == 1).count()
        }

        fn switch(&mut self) -> bool {
            let has_switched = self.files.switch(&mut self.journal);
            self.run_tasks();
            has_switched
        }

        fn write_block(&mut self) {
            self.journal.write().unwrap();
            self.run_tasks();
        }

        fn run_tasks(&mut self) {
            while let Some(task) = self.files.next_task(&self.journal) {
                let prepared = task.run(&self.partitions, &self.partitions.dirs()[0]).unwrap();
                self.files.finish(Some(prepared), &mut self.journal);
            }
        }
    }

    #[tokio::test]
    async fn checkpoint_spreads_its_syncs_over_half_a_file() {
        let mut driver = Driver::with_checkpoint().await;
        // The file holds 256 blocks.
        for blocks in 1..128_usize {
            assert!(driver.files.spare.is_none());
            driver.write_block();
            assert_eq!(driver.synced_logs(), blocks.div_ceil(2));
        }
        assert!(driver.files.spare.is_some());
    }

    #[tokio::test]
    async fn failed_log_does_not_block_checkpoint() {
        let mut driver = Driver::with_checkpoint().await;
        driver.replicas()[0].log.stop_for_bug("test");
        driver.write_block();
        assert!(driver.files.spare.is_some());
    }

    #[tokio::test]
    async fn checkpoint_finishes_when_an_entry_finds_no_room() {
        let mut driver = Driver::with_checkpoint().await;
        driver.write_block();
        assert!(!driver.switch() && driver.switch());
    }

    #[test]
    fn files_fit_their_volume_and_leave_a_full_one_alone() {
        let volume =
            |total: u64, usable: u64| Capacity { total: total << 20, usable: usable << 20 };
        assert_eq!(affordable(0, FIRST_BYTES, volume(16, 15)), 256 << 10);
        assert_eq!(affordable(0, FIRST_BYTES, volume(1024, 1000)), FIRST_BYTES);
        assert_eq!(affordable(0, FIRST_BYTES, volume(1024, 17)), BYTES_MIN);
        assert_eq!(affordable(0, FIRST_BYTES, volume(1024, 8)), 0);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1024, 1000)), 16 << 20);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1024, 40)), 4 << 20);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1 << 20, 1 << 19)), BYTES_MAX);
    }
}
