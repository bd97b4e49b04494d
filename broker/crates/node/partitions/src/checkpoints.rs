//! The offset checkpoint files of a log directory, and what is in them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;
use barnabas_storage::directory::{OffsetCheckpoint, Offsets, TopicPartition};
use barnabas_storage::{Disk, DiskError};

const KINDS: [OffsetCheckpoint; 4] = [
    OffsetCheckpoint::LogStart,
    OffsetCheckpoint::RecoveryPoint,
    OffsetCheckpoint::Replication,
    OffsetCheckpoint::Cleaner,
];

/// The files are read once, at the start; from then on this knows their content and writes them
/// only when it changes.
#[derive(Debug)]
pub(super) struct Checkpoints {
    disk: Arc<dyn Disk>,
    dir: PathBuf,
    held: Mutex<Held>,
    were_absent: bool,
}

#[derive(Debug)]
struct Held {
    recovery_points: Content,
    log_starts: Content,
    high_watermarks: Content,
    cleaned: Content,
    /// Counts the partitions that went, and the recovery points that were lowered.
    revision: u64,
}

#[derive(Debug)]
struct Content {
    offsets: Offsets,
    /// Partitions that are gone but still in the file.
    stale: BTreeSet<TopicPartition>,
    /// The last attempt to write the file failed.
    unwritten: bool,
    /// The revision and the digest of what was last stored.
    digest: Option<(u64, u64)>,
}

/// What a partition's log is opened with.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Checkpointed {
    pub(super) recovery_point: i64,
    pub(super) log_start: i64,
    pub(super) high_watermark: i64,
    /// Up to where it was compacted.
    pub(super) cleaned: i64,
}

impl Checkpointed {
    /// Everything below was synced. What is compacted is, and Apache Kafka can have compacted more
    /// than it had noted as synced when it was killed. Compaction leaves gaps between its segments,
    /// which recovery would take for lost records.
    pub(super) fn durable(&self) -> i64 {
        self.recovery_point.max(self.cleaned)
    }
}

/// When offsets were collected, see [`Checkpoints::begin`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Revision(u64);

impl Checkpoints {
    pub(super) fn load(disk: Arc<dyn Disk>, dir: &Path) -> Result<Self, DiskError> {
        let load = |kind: OffsetCheckpoint| -> Result<Content, DiskError> {
            let offsets = kind.load(disk.as_ref(), dir)?;
            Ok(Content { offsets, stale: BTreeSet::new(), unwritten: false, digest: None })
        };
        let held = Held {
            recovery_points: load(OffsetCheckpoint::RecoveryPoint)?,
            log_starts: load(OffsetCheckpoint::LogStart)?,
            high_watermarks: load(OffsetCheckpoint::Replication)?,
            cleaned: load(OffsetCheckpoint::Cleaner)?,
            revision: 0,
        };
        let file = dir.join(OffsetCheckpoint::RecoveryPoint.file_name());
        let were_absent = disk.metadata(&file)?.is_none();
        Ok(Self { disk, dir: dir.to_path_buf(), held: Mutex::new(held), were_absent })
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
        self.write(OffsetCheckpoint::RecoveryPoint, &mut self.held().recovery_points)
    }

    pub(super) fn of(&self, partition: &TopicPartition) -> Checkpointed {
        let held = self.held();
        let of = |content: &Content| content.offsets.get(partition).copied().unwrap_or(0);
        Checkpointed {
            recovery_point: of(&held.recovery_points),
            log_start: of(&held.log_starts),
            high_watermark: of(&held.high_watermarks),
            cleaned: of(&held.cleaned),
        }
    }

    /// Whether any checkpoint has an offset of the partition.
    pub(super) fn lists(&self, partition: &TopicPartition) -> bool {
        let mut held = self.held();
        KINDS.into_iter().any(|kind| held.of_mut(kind).offsets.contains_key(partition))
    }

    /// The partitions that have an offset in any checkpoint.
    pub(super) fn partitions(&self) -> BTreeSet<TopicPartition> {
        let mut held = self.held();
        let mut partitions = BTreeSet::new();
        for kind in KINDS {
            partitions.extend(held.of_mut(kind).offsets.keys().cloned());
        }
        partitions
    }

    /// To be called before offsets are collected for [`Checkpoints::store`].
    pub(super) fn begin(&self) -> Revision {
        Revision(self.held().revision)
    }

    /// Whether nothing has changed since offsets with this digest were stored.
    pub(super) fn has(&self, revision: Revision, kind: OffsetCheckpoint, digest: u64) -> bool {
        let mut held = self.held();
        let content = held.of_mut(kind);
        content.digest == Some((revision.0, digest))
            && content.stale.is_empty()
            && !content.unwritten
    }

    /// The offsets that [`Checkpoints::store`] was given have this digest.
    pub(super) fn stored(&self, revision: Revision, kind: OffsetCheckpoint, digest: u64) {
        let mut held = self.held();
        if held.revision == revision.0 {
            held.of_mut(kind).digest = Some((revision.0, digest));
        }
    }

    /// Takes over the offsets of the partitions that there are: `None` removes one. What is known
    /// of others, that are not opened yet or cannot be, stays. If a partition went since
    /// `revision`, nothing is done until the next time: the offsets may be its.
    pub(super) fn store(
        &self,
        revision: Revision,
        kind: OffsetCheckpoint,
        offsets: impl Iterator<Item = (TopicPartition, Option<i64>)>,
    ) -> Result<(), DiskError> {
        let mut held = self.held();
        if held.revision != revision.0 {
            return Ok(());
        }
        let content = held.of_mut(kind);
        let mut next = content.offsets.clone();
        for (partition, offset) in offsets {
            match offset {
                Some(offset) => next.insert(partition, offset),
                None => next.remove(&partition),
            };
        }
        if content.offsets == next && content.stale.is_empty() && !content.unwritten {
            return Ok(());
        }
        content.offsets = next;
        self.write(kind, content)
    }

    /// Forgets a partition that is gone. The files follow when they are next written, or when a
    /// new log takes the old one's place.
    pub(super) fn remove(&self, partition: &TopicPartition) {
        let mut held = self.held();
        held.revision += 1;
        for kind in KINDS {
            let content = held.of_mut(kind);
            if content.offsets.remove(partition).is_some() {
                content.stale.insert(partition.clone());
            }
        }
    }

    /// Whether a file still lists a removed partition.
    pub(super) fn has_stale(&self) -> bool {
        let mut held = self.held();
        KINDS.into_iter().any(|kind| !held.of_mut(kind).stale.is_empty())
    }

    /// Writes the files that still list removed partitions; durable on return.
    pub(super) fn purge(&self) -> Result<(), DiskError> {
        let mut held = self.held();
        for kind in KINDS {
            let content = held.of_mut(kind);
            if !content.stale.is_empty() {
                self.write(kind, content)?;
            }
        }
        Ok(())
    }

    /// Makes sure that no file has the partition, before a new log takes the place of one that is
    /// gone: the old one's offsets would make recovery trust, or drop, records of the new one.
    pub(super) fn forget(&self, partition: &TopicPartition) -> Result<(), DiskError> {
        self.remove(partition);
        let mut held = self.held();
        for kind in KINDS {
            let content = held.of_mut(kind);
            if content.stale.contains(partition) {
                self.write(kind, content)?;
            }
        }
        Ok(())
    }

    /// Takes over a partition that comes from another log directory; durable on return, but for
    /// the high watermark.
    pub(super) fn start(
        &self,
        partition: &TopicPartition,
        recovery_point: i64,
        log_start: Option<i64>,
        high_watermark: i64,
    ) -> Result<(), DiskError> {
        self.forget(partition)?;
        let mut held = self.held();
        held.high_watermarks.offsets.insert(partition.clone(), high_watermark);
        held.recovery_points.offsets.insert(partition.clone(), recovery_point);
        self.write(OffsetCheckpoint::RecoveryPoint, &mut held.recovery_points)?;
        if let Some(log_start) = log_start {
            held.log_starts.offsets.insert(partition.clone(), log_start);
            self.write(OffsetCheckpoint::LogStart, &mut held.log_starts)?;
        }
        Ok(())
    }

    /// Makes sure, durably, that the offset on the disk is not above this one: a log was cut, and
    /// what is appended from here on is other than what the offset is about.
    pub(super) fn lower(
        &self,
        kind: OffsetCheckpoint,
        partition: &TopicPartition,
        offset: i64,
    ) -> Result<(), DiskError> {
        let mut held = self.held();
        // What was collected before would bring the old one back.
        held.revision += 1;
        let content = held.of_mut(kind);
        match content.offsets.get_mut(partition) {
            Some(stored) if *stored > offset => *stored = offset,
            _ if content.unwritten => {}
            _ => return Ok(()),
        }
        self.write(kind, content)
    }

    /// A partition is synced below `offset`; durable on return.
    pub(super) fn synced(&self, partition: &TopicPartition, offset: i64) -> Result<(), DiskError> {
        let mut held = self.held();
        held.recovery_points.offsets.insert(partition.clone(), offset);
        self.write(OffsetCheckpoint::RecoveryPoint, &mut held.recovery_points)
    }

    /// A partition was compacted below `offset`, unless it is gone or another one meanwhile.
    pub(super) fn cleaned(
        &self,
        partition: &TopicPartition,
        offset: i64,
        is_gone: impl FnOnce() -> bool,
    ) -> Result<(), DiskError> {
        let mut held = self.held();
        // Asked with the lock held: whoever makes a new log in its place forgets this one after.
        if is_gone() {
            return Ok(());
        }
        held.cleaned.offsets.insert(partition.clone(), offset);
        self.write(OffsetCheckpoint::Cleaner, &mut held.cleaned)
    }

    fn write(&self, kind: OffsetCheckpoint, content: &mut Content) -> Result<(), DiskError> {
        content.unwritten = true;
        kind.store(self.disk.as_ref(), &self.dir, &content.offsets)?;
        content.unwritten = false;
        content.stale.clear();
        Ok(())
    }

    fn held(&self) -> MutexGuard<'_, Held> {
        self.held.lock().unpoisoned()
    }
}

impl Held {
    fn of_mut(&mut self, kind: OffsetCheckpoint) -> &mut Content {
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
        store_of(files, files.begin(), kind, entries);
    }

    fn store_of(
        files: &Checkpoints,
        revision: Revision,
        kind: OffsetCheckpoint,
        entries: &[(&str, Option<i64>)],
    ) {
        let entries = entries.iter().map(|(topic, at)| (TopicPartition::new(topic, 0), *at));
        files.store(revision, kind, entries).unwrap();
    }

    #[test]
    fn what_is_stored_is_there_at_the_next_start() {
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
        assert_eq!(files.of(&TopicPartition::new("a", 0)), expected);
        let kept = files.of(&TopicPartition::new("b", 0));
        assert_eq!(kept.log_start, 2, "a partition that was not mentioned keeps its offsets");
    }

    #[test]
    fn a_forgotten_partition_is_in_no_file() {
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
            files.forget(&partition).unwrap();
            // Collected while the old log was still there.
            store_of(&files, before, OffsetCheckpoint::RecoveryPoint, &[("a", Some(9))]);
            let files = checkpoints(&disk);
            assert_eq!(files.of(&partition), Checkpointed::default());
            assert_eq!(files.of(&TopicPartition::new("b", 0)).log_start, 8);
        }
    }

    #[test]
    fn a_recovery_point_is_lowered_at_once_and_stays_low() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        let kind = OffsetCheckpoint::RecoveryPoint;
        store(&files, kind, &[("a", Some(7)), ("b", Some(8))]);
        let before = files.begin();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("a", 0), 3).unwrap();
        store_of(&files, before, kind, &[("a", Some(7))]);
        let written = disk.operations();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("b", 0), 9).unwrap();
        files.lower(OffsetCheckpoint::RecoveryPoint, &TopicPartition::new("c", 0), 9).unwrap();
        assert_eq!(disk.operations(), written, "none of them is too high");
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
        assert_eq!(files.of(&TopicPartition::new("a", 0)).recovery_point, 3);
        assert_eq!(files.of(&TopicPartition::new("b", 0)).recovery_point, 5);
    }

    #[test]
    fn what_was_compacted_is_known_until_the_log_is_another_one() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        let (a, b) = (TopicPartition::new("a", 0), TopicPartition::new("b", 0));
        files.cleaned(&a, 70, || false).unwrap();
        files.cleaned(&b, 80, || true).unwrap();
        let cleaned = |partition| checkpoints(&disk).of(partition).cleaned;
        assert_eq!((cleaned(&a), cleaned(&b)), (70, 0));
        files.lower(OffsetCheckpoint::Cleaner, &a, 75).unwrap();
        assert_eq!(cleaned(&a), 70);
        files.lower(OffsetCheckpoint::Cleaner, &a, 30).unwrap();
        assert_eq!(cleaned(&a), 30);
        files.forget(&a).unwrap();
        assert_eq!(cleaned(&a), 0);
    }

    #[test]
    fn a_removed_partition_leaves_the_file_when_that_is_next_written() {
        let disk = SimDisk::new(0);
        let files = checkpoints(&disk);
        store(&files, OffsetCheckpoint::LogStart, &[("a", Some(7)), ("b", Some(8))]);
        files.remove(&TopicPartition::new("a", 0));
        store(&files, OffsetCheckpoint::LogStart, &[("b", Some(8))]);
        let at = checkpoints(&disk).of(&TopicPartition::new("a", 0));
        assert_eq!(at, Checkpointed::default());
    }
}
