//! The journal's two files. While one takes blocks, a checkpoint makes the other reusable.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_runtime::Unpoisoned;
use barnabas_storage::disk::Capacity;
use barnabas_storage::journal::{Journal, JournalFile};
use barnabas_storage::{LogError, Severity};
use tokio::time::Instant;

use crate::space::FreeSpace;
use crate::{LogDir, PartitionKey, Partitions};

const FIRST_BYTES: u64 = 1 << 20;
/// The size on a tiny volume, or on one of unknown size.
const BYTES_MIN: u64 = 64 << 10;
const BYTES_MAX: u64 = 256 << 20;
/// A file takes at most this fraction of the volume.
const VOLUME_SHARE: u64 = 64;
/// A file that fills within this time grows, so that checkpoints become rarer.
const FILL_TIME_MIN: Duration = Duration::from_secs(30);
/// It grows to this size, or to [`BYTES_PER_LOG`] for each log that it covered.
const BUSY_BYTES: u64 = 8 << 20;
const BYTES_PER_LOG: u64 = 256 << 10;

/// Replicas with entries in the journal, and whether these may include records.
type Tracked = BTreeMap<PartitionKey, bool>;

/// The state of the file that is not being written.
#[derive(Default)]
pub(super) struct Files {
    created: usize,
    /// An entry has needed the journal.
    is_wanted: bool,
    spare: Option<JournalFile>,
    /// Kept until it succeeds.
    checkpoint: Option<Arc<Checkpoint>>,
    is_running: bool,
    tracked: Tracked,
    switched: Option<Instant>,
}

struct Checkpoint {
    file: Mutex<Option<JournalFile>>,
    needed_from: u64,
    tracked: Tracked,
    is_busy: bool,
}

/// A job that provides the spare file.
pub(super) struct Task(TaskKind);

enum TaskKind {
    Create(usize),
    Checkpoint(Arc<Checkpoint>),
}

/// The result of a [`Task`].
pub(super) struct Prepared {
    file: JournalFile,
    /// The replicas in the bounds file.
    kept: Vec<PartitionKey>,
}

impl Files {
    pub(super) fn track(&mut self, key: PartitionKey, has_records: bool) {
        *self.tracked.entry(key).or_default() |= has_records;
    }

    /// Gives the journal the spare file, if there is one and the current one has been used.
    pub(super) fn switch(&mut self, journal: &mut Journal) -> bool {
        self.is_wanted = true;
        let is_unused = self.switched.is_some() && journal.used_bytes() == 0;
        let Some(spare) = self.spare.take_if(|_| !is_unused) else { return false };
        let is_busy =
            self.switched.replace(Instant::now()).is_some_and(|at| at.elapsed() < FILL_TIME_MIN);
        self.checkpoint = journal.switch(spare).map(|(file, needed_from)| {
            let (file, tracked) = (Mutex::new(Some(file)), std::mem::take(&mut self.tracked));
            Arc::new(Checkpoint { file, needed_from, tracked, is_busy })
        });
        true
    }

    /// The task to start, if any. Pass its result to [`Files::finish`].
    pub(super) fn next_task(&mut self) -> Option<Task> {
        let kind = match &self.checkpoint {
            _ if self.is_running || self.spare.is_some() => return None,
            Some(checkpoint) => TaskKind::Checkpoint(Arc::clone(checkpoint)),
            None if self.is_wanted => TaskKind::Create(self.created),
            None => return None,
        };
        self.is_running = true;
        Some(Task(kind))
    }

    pub(super) fn finish(&mut self, prepared: Option<Prepared>, journal: &mut Journal) {
        self.is_running = false;
        let Some(Prepared { file, kept }) = prepared else { return };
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
            TaskKind::Checkpoint(checkpoint) => checkpoint.run(partitions, dir),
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
        size => Ok(Some(Prepared { file: dir.journal.create(number, size)?, kept: Vec::new() })),
    }
}

impl Checkpoint {
    fn run(
        &self,
        partitions: &Partitions,
        dir: &Arc<LogDir>,
    ) -> Result<Option<Prepared>, LogError> {
        let replicas = self.tracked.keys().filter_map(|key| partitions.get(key));
        let replicas: Vec<_> = replicas.filter(|replica| replica.is_in(dir)).collect();
        let is_covered = |key| self.tracked[key] && !is_seeded(Bug::ReuseJournalEarly);
        let covered: Vec<_> = replicas.iter().filter(|it| is_covered(&it.key)).collect();
        if dir.prefers_volume_sync(covered.len()) {
            dir.sync_volume()?;
        } else {
            covered.iter().try_for_each(|replica| match replica.log.sync_records() {
                Err(_) if replica.log.is_deleted() => Ok(()),
                synced => synced,
            })?;
        }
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
                (4 * file.size()).min(BUSY_BYTES.max(BYTES_PER_LOG * covered.len() as u64));
            match file.grow(affordable(file.size(), wanted, dir.disk.capacity(&dir.path)?)) {
                Err(error) if error.severity() != Severity::Full => return Err(error.into()),
                _ => {}
            }
        }
        let kept = unstored.iter().map(|(replica, _)| replica.key).collect();
        Ok(slot.take().map(|file| Prepared { file, kept }))
    }
}

/// The size that a file of `size` bytes may have, given that `wanted` would be best.
fn affordable(size: u64, wanted: u64, volume: Capacity) -> u64 {
    let share = if volume.total == u64::MAX { 0 } else { volume.total / VOLUME_SHARE };
    let limited = wanted.min(share.clamp(BYTES_MIN, BYTES_MAX));
    let is_spare = FreeSpace::of(volume).bytes / 4 >= limited.saturating_sub(size);
    if is_spare { limited.max(size) } else { size }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_fit_their_volume_and_leave_a_full_one_alone() {
        let volume =
            |total: u64, usable: u64| Capacity { total: total << 20, usable: usable << 20 };
        assert_eq!(affordable(0, FIRST_BYTES, volume(16, 15)), 256 << 10);
        assert_eq!(affordable(0, FIRST_BYTES, volume(1024, 1000)), FIRST_BYTES);
        assert_eq!(affordable(0, FIRST_BYTES, volume(1024, 17)), 0);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1024, 1000)), 16 << 20);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1024, 40)), 4 << 20);
        assert_eq!(affordable(4 << 20, 1 << 30, volume(1 << 20, 1 << 19)), BYTES_MAX);
    }
}
