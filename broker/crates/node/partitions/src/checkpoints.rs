//! The offset checkpoint files of a log directory.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard};

use barnabas_runtime::{DiskMutex, Unpoisoned};
use barnabas_storage::directory::{OffsetCheckpoint, Offsets, TopicPartition};
use barnabas_storage::{Disk, DiskError};

const KINDS: [OffsetCheckpoint; 4] = [
    OffsetCheckpoint::LogStart,
    OffsetCheckpoint::RecoveryPoint,
    OffsetCheckpoint::Replication,
    OffsetCheckpoint::Cleaner,
];

/// A cache of the checkpoint files. Reads them once at startup and writes them only on change.
#[derive(Debug)]
pub(super) struct Checkpoints {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    state: DiskMutex<CheckpointState>,
    were_absent: bool,
    were_unreadable: bool,
}

#[derive(Debug)]
struct CheckpointState {
    recovery_points: CheckpointFile,
    log_starts: CheckpointFile,
    high_watermarks: CheckpointFile,
    cleaned: CheckpointFile,
    /// Incremented when a partition is removed or an offset is lowered.
    revision: u64,
}

#[derive(Debug)]
struct CheckpointFile {
    offsets: Offsets,
    /// Partitions that are gone but still in the file.
    stale: BTreeSet<TopicPartition>,
    /// The last attempt to write the file failed.
    unwritten: bool,
    /// Revision and digest of the last stored offsets.
    digest: Option<(u64, u64)>,
}

/// The checkpointed offsets of one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Checkpointed {
    pub(super) recovery_point: i64,
    pub(super) log_start: i64,
    pub(super) high_watermark: i64,
    /// The log is compacted below this offset.
    pub(super) cleaned: i64,
}

impl Checkpointed {
    /// The offset below which the log is synced. Compacted data is always synced, and after a crash
    /// Apache Kafka's cleaner offset can exceed its recovery point.
    pub(super) fn durable(&self) -> i64 {
        self.recovery_point.max(self.cleaned)
    }
}

/// The checkpoint revision at which offsets were collected. See [`Checkpoints::begin`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Revision(u64);

impl Checkpoints {
    pub(super) fn load(disk: Arc<dyn Disk>, dir: &Path) -> Result<Self, DiskError> {
        let load = |kind: OffsetCheckpoint| kind.load(disk.as_ref(), dir);
        let cache = |offsets: Option<Offsets>| CheckpointFile {
            offsets: offsets.unwrap_or_default(),
            stale: BTreeSet::new(),
            unwritten: false,
            digest: None,
        };
        let recovery_points = load(OffsetCheckpoint::RecoveryPoint)?;
        let were_unreadable = recovery_points.is_none();
        let state = CheckpointState {
            recovery_points: cache(recovery_points),
            log_starts: cache(load(OffsetCheckpoint::LogStart)?),
            high_watermarks: cache(load(OffsetCheckpoint::Replication)?),
            cleaned: cache(load(OffsetCheckpoint::Cleaner)?),
            revision: 0,
        };
        let file = dir.join(OffsetCheckpoint::RecoveryPoint.file_name());
        let were_absent = disk.metadata(&file)?.is_none();
        let (dir, state) = (dir.to_path_buf(), DiskMutex::new(state));
        Ok(Self { disk, dir, state, were_absent, were_unreadable })
    }

    /// Whether the recovery point file was missing or damaged at the start.
    pub(super) fn were_unreadable(&self) -> bool {
        self.were_unreadable
    }

    /// Whether the directory had no recovery point file at the start: it was new, or wiped.
    pub(super) fn were_absent(&self) -> bool {
        self.were_absent
    }

    /// Writes the recovery point file if there was none, so that the next start can tell a
    /// directory without logs from a wiped one.
    pub(super) fn create(&self) -> Result<(), DiskError> {
        if !self.were_absent {
            return Ok(());
        }
        self.write(OffsetCheckpoint::RecoveryPoint, &mut self.state().recovery_points)
    }

    pub(super) fn offsets_for(&self, partition: &TopicPartition) -> Checkpointed {
        let state = self.state();
        let offset_in =
            |content: &CheckpointFile| content.offsets.get(partition).copied().unwrap_or(0);
        Checkpointed {
            recovery_point: offset_in(&state.recovery_points),
            log_start: offset_in(&state.log_starts),
            high_watermark: offset_in(&state.high_watermarks),
            cleaned: offset_in(&state.cleaned),
        }
    }

    /// Whether any checkpoint has an offset of the partition.
    pub(super) fn contains(&self, partition: &TopicPartition) -> bool {
        let mut state = self.state();
        KINDS.into_iter().any(|kind| state.file_mut(kind).offsets.contains_key(partition))
    }

    /// The partitions that have an offset in any checkpoint.
    pub(super) fn partitions(&self) -> BTreeSet<TopicPartition> {
        let mut state = self.state();
        let mut partitions = Vec::new();
        for kind in KINDS {
            partitions.extend(state.file_mut(kind).offsets.keys().cloned());
        }
        partitions.into_iter().collect()
    }

    /// To be called before offsets are collected for [`Checkpoints::store`].
    pub(super) fn begin(&self) -> Revision {
        Revision(self.state().revision)
    }

    /// Whether nothing has changed since offsets with this digest were stored.
    pub(super) fn is_up_to_date(
        &self,
        revision: Revision,
        kind: OffsetCheckpoint,
        digest: u64,
    ) -> bool {
        let mut state = self.state();
        let content = state.file_mut(kind);
        content.digest == Some((revision.0, digest))
            && content.stale.is_empty()
            && !content.unwritten
    }

    /// Records the digest of the offsets passed to [`Checkpoints::store`].
    pub(super) fn record_digest(&self, revision: Revision, kind: OffsetCheckpoint, digest: u64) {
        let mut state = self.state();
        if state.revision == revision.0 {
            state.file_mut(kind).digest = Some((revision.0, digest));
        }
    }

    /// Stores the given offsets; `None` removes an entry. Entries of other partitions, such as
    /// unopened ones, are kept. No-op if `revision` is outdated, because the offsets may belong to
    /// a removed partition.
    pub(super) fn store(
        &self,
        revision: Revision,
        kind: OffsetCheckpoint,
        offsets: impl Iterator<Item = (TopicPartition, Option<i64>)>,
    ) -> Result<(), DiskError> {
        let mut state = self.state();
        if state.revision != revision.0 {
            return Ok(());
        }
        let content = state.file_mut(kind);
        let (mut has_changed, old_len) = (false, content.offsets.len());
        for (partition, offset) in offsets {
            let previous = match offset {
                Some(offset) => content.offsets.insert(partition, offset),
                None => content.offsets.remove(&partition),
            };
            has_changed |= previous != offset;
        }
        if !has_changed && content.stale.is_empty() && !content.unwritten {
            return Ok(());
        }
        if content.offsets.len() > old_len {
            // Insertions in order leave the nodes of a B-tree half empty. Collecting fills them.
            content.offsets = std::mem::take(&mut content.offsets).into_iter().collect();
        }
        self.write(kind, content)
    }

    /// Removes a partition from the cache. The files are updated on their next write, or before a
    /// new log reuses the name.
    pub(super) fn remove(&self, partition: &TopicPartition) {
        let mut state = self.state();
        state.revision += 1;
        for kind in KINDS {
            let content = state.file_mut(kind);
            if content.offsets.remove(partition).is_some() {
                content.stale.insert(partition.clone());
            }
        }
    }

    /// Whether a file still lists a removed partition.
    pub(super) fn has_stale(&self) -> bool {
        let mut state = self.state();
        KINDS.into_iter().any(|kind| !state.file_mut(kind).stale.is_empty())
    }

    /// Writes the files that still list removed partitions; durable on return.
    pub(super) fn purge(&self) -> Result<(), DiskError> {
        let mut state = self.state();
        for kind in KINDS {
            let content = state.file_mut(kind);
            if !content.stale.is_empty() {
                self.write(kind, content)?;
            }
        }
        Ok(())
    }

    /// Whether the last attempt to write a file failed.
    pub(super) fn has_unwritten(&self) -> bool {
        let mut state = self.state();
        KINDS.into_iter().any(|kind| state.file_mut(kind).unwritten)
    }

    /// Repeats a failed [`Checkpoints::purge`]. To be called after a deletion has freed space.
    pub(super) fn retry_purge(&self) {
        if self.has_unwritten()
            && let Err(error) = self.purge()
        {
            // The periodic checkpoint reports a lasting failure.
            tracing::debug!(dir = %self.dir.display(), %error, "failed to write checkpoints");
        }
    }

    /// Removes a partition from all files before a new log reuses its name. Stale offsets would
    /// make recovery trust or drop records of the new log.
    pub(super) fn remove_durably(&self, partition: &TopicPartition) -> Result<(), DiskError> {
        self.remove(partition);
        let mut state = self.state();
        for kind in KINDS {
            let content = state.file_mut(kind);
            if content.stale.contains(partition) {
                self.write(kind, content)?;
            }
        }
        Ok(())
    }

    /// Adds a partition moved from another log directory. All offsets except the high watermark are
    /// durable on return.
    pub(super) fn add_moved(
        &self,
        partition: &TopicPartition,
        recovery_point: i64,
        log_start: Option<i64>,
        high_watermark: i64,
    ) -> Result<(), DiskError> {
        self.remove_durably(partition)?;
        let mut state = self.state();
        state.high_watermarks.offsets.insert(partition.clone(), high_watermark);
        state.recovery_points.offsets.insert(partition.clone(), recovery_point);
        self.write(OffsetCheckpoint::RecoveryPoint, &mut state.recovery_points)?;
        if let Some(log_start) = log_start {
            state.log_starts.offsets.insert(partition.clone(), log_start);
            self.write(OffsetCheckpoint::LogStart, &mut state.log_starts)?;
        }
        Ok(())
    }

    /// Durably lowers a checkpoint to at most `offset` after a truncation, so that it does not
    /// cover newly appended records.
    pub(super) fn lower(
        &self,
        kind: OffsetCheckpoint,
        partition: &TopicPartition,
        offset: i64,
    ) -> Result<(), DiskError> {
        let mut state = self.state();
        // Invalidate offsets collected earlier, which would restore the old value.
        state.revision += 1;
        let content = state.file_mut(kind);
        match content.offsets.get_mut(partition) {
            Some(stored) if *stored > offset => *stored = offset,
            _ if content.unwritten => {}
            _ => return Ok(()),
        }
        self.write(kind, content)
    }

    /// Durably sets a partition's recovery point.
    pub(super) fn set_recovery_point(
        &self,
        partition: &TopicPartition,
        offset: i64,
    ) -> Result<(), DiskError> {
        let mut state = self.state();
        state.recovery_points.offsets.insert(partition.clone(), offset);
        self.write(OffsetCheckpoint::RecoveryPoint, &mut state.recovery_points)
    }

    /// Sets a partition's cleaner offset, unless its log was deleted or replaced meanwhile.
    pub(super) fn set_cleaner_offset(
        &self,
        partition: &TopicPartition,
        offset: i64,
        is_gone: impl FnOnce() -> bool,
    ) -> Result<(), DiskError> {
        let mut state = self.state();
        // Checked under the lock, so a replacement log always clears the entry after this write.
        if is_gone() {
            return Ok(());
        }
        state.cleaned.offsets.insert(partition.clone(), offset);
        self.write(OffsetCheckpoint::Cleaner, &mut state.cleaned)
    }

    fn write(&self, kind: OffsetCheckpoint, content: &mut CheckpointFile) -> Result<(), DiskError> {
        content.unwritten = true;
        kind.store(self.disk.as_ref(), &self.dir, &content.offsets)?;
        content.unwritten = false;
        content.stale.clear();
        Ok(())
    }

    fn state(&self) -> MutexGuard<'_, CheckpointState> {
        self.state.lock().unpoisoned()
    }
}

impl CheckpointState {
    fn file_mut(&mut self, kind: OffsetCheckpoint) -> &mut CheckpointFile {
        match kind {
            OffsetCheckpoint::RecoveryPoint => &mut self.recovery_points,
            OffsetCheckpoint::LogStart => &mut self.log_starts,
            OffsetCheckpoint::Replication => &mut self.high_watermarks,
            OffsetCheckpoint::Cleaner => &mut self.cleaned,
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_storage::SimDisk;

    use super::*;

    const DIR: &str = "/data";

    fn checkpoints(disk: &SimDisk) -> Checkpoints {
        disk.create_dir(Path::new(DIR)).unwrap();
        Checkpoints::load(Arc::new(disk.clone()), Path::new(DIR)).unwrap()
    }

    fn store(files: &Checkpoints, kind: OffsetCheckpoint, entries: &[(&str, Option<i64>)]) {
        store_at(files, files.begin(), kind, entries);
    }

    fn store_at(
        files: &Checkpoints,
        revision: Revision,
        kind: OffsetCheckpoint,
        entries: &[(&str, Option<i64>)],
    ) {
        let entries = entries.iter().map(|(topic, at)| (TopicPartition::new(topic, 0), *at));
        files.store(revision, kind, entries).unwrap();
    }

    #[test]
    fn offsets_survive_restart() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        store(&files, OffsetCheckpoint::RecoveryPoint, &[("a", Some(7)), ("b", Some(5))]);
        store(&files, OffsetCheckpoint::LogStart, &[("a", Some(3)), ("b", Some(2))]);
        let written = disk.operations();
        store(&files, OffsetCheckpoint::LogStart, &[("a", Some(3))]);
        assert_eq!(disk.operations(), written, "nothing changed, nothing is written");
        store(&files, OffsetCheckpoint::LogStart, &[("a", None)]);
        let files = checkpoints(&disk);
        let expected = Checkpointed { recovery_point: 7, ..Checkpointed::default() };
        assert_eq!(files.offsets_for(&TopicPartition::new("a", 0)), expected);
        let untouched = files.offsets_for(&TopicPartition::new("b", 0));
        assert_eq!(untouched.log_start, 2, "a partition that was not mentioned keeps its offsets");
    }

    #[test]
    fn durable_removal_clears_all_files() {
        for removed_before in [true, false] {
            let disk = SimDisk::new(0);
            let files = checkpoints(&disk);
            let both = [("a", Some(7)), ("b", Some(8))];
            store(&files, OffsetCheckpoint::RecoveryPoint, &both);
            store(&files, OffsetCheckpoint::LogStart, &both);
            let before = files.begin();
            let partition = TopicPartition::new("a", 0);
            if removed_before {
                files.remove(&partition);
            }
            files.remove_durably(&partition).unwrap();
            // Collected while the old log was still there.
            store_at(&files, before, OffsetCheckpoint::RecoveryPoint, &[("a", Some(9))]);
            let files = checkpoints(&disk);
            assert_eq!(files.offsets_for(&partition), Checkpointed::default());
            assert_eq!(files.offsets_for(&TopicPartition::new("b", 0)).log_start, 8);
        }
    }

    #[test]
    fn lowers_recovery_point_durably() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        let kind = OffsetCheckpoint::RecoveryPoint;
        store(&files, kind, &[("a", Some(7)), ("b", Some(8))]);
        let before = files.begin();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("a", 0), 3).unwrap();
        store_at(&files, before, kind, &[("a", Some(7))]);
        let written = disk.operations();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("b", 0), 9).unwrap();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("c", 0), 9).unwrap();
        assert_eq!(disk.operations(), written, "no checkpoint should be rewritten");
        disk.limit_capacity(0);
        for _ in 0..2 {
            assert!(
                files
                    .lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("b", 0), 5)
                    .is_err()
            );
        }
        disk.limit_capacity(u64::MAX);
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("b", 0), 5).unwrap();
        let after = disk.restart(barnabas_storage::disk::CrashKind::Power, 1);
        let files = checkpoints(&after);
        assert_eq!(files.offsets_for(&TopicPartition::new("a", 0)).recovery_point, 3);
        assert_eq!(files.offsets_for(&TopicPartition::new("b", 0)).recovery_point, 5);
    }

    #[test]
    fn cleaner_offset_persists_until_log_is_replaced() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        let (a, b) = (TopicPartition::new("a", 0), TopicPartition::new("b", 0));
        files.set_cleaner_offset(&a, 70, || false).unwrap();
        files.set_cleaner_offset(&b, 80, || true).unwrap();
        let cleaned = |partition| checkpoints(&disk).offsets_for(partition).cleaned;
        assert_eq!((cleaned(&a), cleaned(&b)), (70, 0));
        files.lower(OffsetCheckpoint::Cleaner, &a, 75).unwrap();
        assert_eq!(cleaned(&a), 70);
        files.lower(OffsetCheckpoint::Cleaner, &a, 30).unwrap();
        assert_eq!(cleaned(&a), 30);
        files.remove_durably(&a).unwrap();
        assert_eq!(cleaned(&a), 0);
    }

    #[test]
    fn next_write_drops_removed_partition() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        store(&files, OffsetCheckpoint::LogStart, &[("a", Some(7)), ("b", Some(8))]);
        files.remove(&TopicPartition::new("a", 0));
        store(&files, OffsetCheckpoint::LogStart, &[("b", Some(8))]);
        let at = checkpoints(&disk).offsets_for(&TopicPartition::new("a", 0));
        assert_eq!(at, Checkpointed::default());
    }
}
