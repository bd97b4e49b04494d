//! Scans and cleans up a partition directory before its log is opened.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::OpenOptions;
use super::offset_marker::ABORTED;
use crate::directory::PartitionMetadata;
use crate::disk::{Disk, DiskError, Entry, OpenMode, PartitionDir};
use crate::index::TxnIndex;
use crate::journal::Bounds;
use crate::marker::{Fingerprint, FoundMarker, ListedSegment, Marker, SegmentList};
use crate::segment::{Stage, Suffix, Walk, file_name, parse_file_name};

/// A partition directory, read once for all checks that precede opening its log.
#[derive(Debug)]
pub struct ScannedDir {
    pub(super) metadata: Option<PartitionMetadata>,
    pub(super) entries: Vec<Entry>,
    pub(super) marker: Option<FoundMarker>,
}

impl ScannedDir {
    /// Lists a directory. `metadata` is the result of [`PartitionMetadata::load`].
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the directory does not exist.
    pub fn list(
        disk: &dyn Disk,
        dir: &Path,
        metadata: Option<PartitionMetadata>,
    ) -> Result<Self, DiskError> {
        let entries = disk.scan(dir, needs_size)?;
        Ok(Self { metadata, marker: FoundMarker::load(disk, dir, &entries)?, entries })
    }

    /// The offset below which the segment list shows the log to have been synced.
    #[must_use]
    pub fn synced_offset(&self) -> i64 {
        self.segment_list().map_or(0, |list| list.synced)
    }

    /// `bounds`, if they are those of this log.
    #[must_use]
    pub fn matching(&self, bounds: Option<Bounds>) -> Option<Bounds> {
        bounds.filter(|bounds| self.marker.as_ref().is_some_and(|it| it.marker == bounds.marker))
    }

    pub(super) fn segment_list(&self) -> Option<&SegmentList> {
        self.marker.as_ref()?.list.as_ref()
    }

    /// Whether this release was the last to open the log.
    #[must_use]
    pub fn has_marker(&self) -> bool {
        self.marker.is_some()
    }

    /// The log end offset, if a clean shutdown has left it in the checkpoint and in the name of the
    /// newest producer snapshot. Neither has a checksum.
    pub(super) fn clean_end(&self, options: &OpenOptions) -> Option<i64> {
        let files = self.entries.iter().filter_map(|it| parse_file_name(&it.name));
        let snapshots =
            files.filter(|it| (it.stage, it.suffix) == (Stage::InUse, Suffix::Snapshot));
        let newest = snapshots.map(|it| it.offset).max()?;
        let is_ours = options.marker.is_some() && self.marker.is_some();
        (is_ours && options.clean_shutdown && newest == options.recovery_point).then_some(newest)
    }

    /// The stored log start offset. The checkpoint has no checksum, so the list takes precedence.
    pub(super) fn start_offset(&self, options: &OpenOptions) -> i64 {
        let listed = self.segment_list().map_or(options.log_start_offset, |list| list.start);
        self.matching(options.journaled).map_or(listed, |bounds| bounds.start.max(listed))
    }
}

/// Whether the log can open with an incomplete segment. `last` is the base offset of the last
/// `.log` file. A repair needs the segment's end, and its aborted transactions.
pub(super) fn can_be_repaired(
    disk: &dyn Disk,
    dir: &Path,
    listed: &ListedSegment,
    last: i64,
) -> Result<bool, DiskError> {
    let txn_index = dir.join(file_name(listed.base, Suffix::TxnIndex));
    Ok(listed.end <= last && Fingerprint::of(disk, &txn_index)? == listed.txn_index)
}

/// Whether [`FoundFiles::record`] or [`FoundMarker::load`] uses the size of a file.
fn needs_size(name: &str) -> bool {
    [Suffix::Log, Suffix::OffsetIndex, Suffix::TxnIndex]
        .iter()
        .any(|it| name.ends_with(it.as_str()))
        || Marker::parse(name).is_some()
}

/// Segments by base offset and producer snapshots, as left on the disk.
#[derive(Debug, Default)]
pub(super) struct FoundFiles {
    pub(super) segments: BTreeMap<i64, FoundSegment>,
    pub(super) snapshots: BTreeSet<i64>,
    /// The digests in the names of [`ABORTED`] markers.
    aborted: Vec<i64>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FoundSegment {
    pub(super) size: u64,
    pub(super) modified_ms: i64,
    pub(super) has_log: bool,
    /// Bytes of the offset index; `None` if it is missing.
    pub(super) index_size: Option<u64>,
    pub(super) txn_index_size: u64,
    /// The bytes that the file has, if that is less than `size`.
    pub(super) short_size: Option<u64>,
}

/// Removes leftovers of interrupted deletions and cleanings, completes pending swaps, and lists the
/// remaining files. Keeps the `marker`. Call [`FoundFiles::remove_orphans`] afterwards.
pub(super) fn clean_up(
    partition_dir: &PartitionDir,
    entries: &[Entry],
    marker: Option<Marker>,
) -> Result<FoundFiles, DiskError> {
    let parsed: Vec<_> =
        entries.iter().filter_map(|entry| Some((entry, parse_file_name(&entry.name)?))).collect();
    let first_cleaned =
        parsed.iter().filter(|(_, f)| f.stage == Stage::Cleaned).map(|(_, f)| f.offset).min();
    let mut swapped = false;
    let mut found = FoundFiles::default();
    for (entry, file) in &parsed {
        let path = || partition_dir.path(&entry.name);
        match file.stage {
            Stage::Deleted if marker.is_some() && Marker::parse(&entry.name) == marker => {}
            Stage::Deleted | Stage::Cleaned => partition_dir.disk().remove_file(&path())?,
            // The cleaning was not finished: its inputs are still there.
            Stage::Swap if first_cleaned.is_some_and(|first| file.offset >= first) => {
                partition_dir.disk().remove_file(&path())?;
            }
            Stage::Swap => swapped = true,
            Stage::InUse => found.record(entry, file.offset, file.suffix),
        }
    }
    for entry in entries.iter().filter(|entry| entry.name.ends_with(".tmp")) {
        partition_dir.disk().remove_file(&partition_dir.path(&entry.name))?;
    }
    if swapped {
        finish_swap(partition_dir)?;
        return clean_up(partition_dir, &partition_dir.disk().list(&partition_dir.dir())?, marker);
    }
    for digest in entries.iter().filter_map(|entry| ABORTED.parse(&entry.name)) {
        ABORTED.remove(partition_dir, digest)?;
        found.aborted.push(digest);
    }
    Ok(found)
}

impl FoundFiles {
    fn record(&mut self, entry: &Entry, offset: i64, suffix: Suffix) {
        match suffix {
            Suffix::Snapshot => {
                self.snapshots.insert(offset);
            }
            Suffix::Log => {
                let segment = self.segments.entry(offset).or_default();
                segment.has_log = true;
                segment.size = entry.metadata.size;
                segment.modified_ms = entry.metadata.modified_ms;
            }
            Suffix::OffsetIndex => {
                self.segments.entry(offset).or_default().index_size = Some(entry.metadata.size);
            }
            Suffix::TimeIndex => {
                self.segments.entry(offset).or_default();
            }
            Suffix::TxnIndex => {
                self.segments.entry(offset).or_default().txn_index_size = entry.metadata.size;
            }
        }
    }

    /// Gives the incomplete segments above `start` their listed size, if a repair can restore them.
    pub(super) fn keep_listed(
        &mut self,
        partition_dir: &PartitionDir,
        list: &SegmentList,
        start: i64,
    ) -> Result<(), DiskError> {
        let Some((&last, _)) = self.segments.iter().rfind(|(_, it)| it.has_log) else {
            return Ok(());
        };
        let mut modified_ms = self.segments[&last].modified_ms;
        for listed in list.segments.iter().rev().filter(|it| it.end > start) {
            let found = self.segments.get(&listed.base).copied().unwrap_or_default();
            // A later segment's time keeps retention from deleting a missing one too early.
            modified_ms = if found.has_log { found.modified_ms } else { modified_ms };
            let (disk, dir) = (partition_dir.disk(), partition_dir.dir());
            if found.size < listed.size && can_be_repaired(disk, &dir, listed, last)? {
                let (size, short_size) = (listed.size, Some(found.size));
                let index_size = found.index_size.or(Some(0));
                let kept = FoundSegment { size, modified_ms, index_size, short_size, ..found };
                self.segments.insert(listed.base, kept);
            }
        }
        Ok(())
    }

    /// Gives a last segment that has only its indexes an empty file, if the log's `end` is known.
    pub(super) fn keep_last(&mut self, dir: &PartitionDir, end: i64) -> Result<(), DiskError> {
        let last = self.segments.last_entry().filter(|it| !it.get().has_log && *it.key() <= end);
        if let Some(mut last) = last {
            dir.disk().open(&dir.path(&file_name(*last.key(), Suffix::Log)), OpenMode::Create)?;
            dir.sync()?;
            last.get_mut().has_log = true;
        }
        Ok(())
    }

    /// Removes index files without a log file.
    pub(super) fn remove_orphans(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        let orphans = self.segments.extract_if(.., |_, it| !it.has_log && it.short_size.is_none());
        for (offset, _) in orphans {
            for suffix in [Suffix::OffsetIndex, Suffix::TimeIndex, Suffix::TxnIndex] {
                remove_if_present(partition_dir, &partition_dir.path(&file_name(offset, suffix)))?;
            }
        }
        Ok(())
    }

    /// Completes an interrupted deletion of the segments below the local start offset.
    pub(super) fn remove_below(
        &mut self,
        partition_dir: &PartitionDir,
        local_start: i64,
    ) -> Result<(), DiskError> {
        if self.segments.range(..local_start).next().is_some() {
            // The process may have stopped before the local start offset was durable.
            partition_dir.sync()?;
        }
        for (&base, segment) in self.segments.range_mut(..local_start) {
            remove_if_present(partition_dir, &partition_dir.path(&file_name(base, Suffix::Log)))?;
            *segment = FoundSegment::default();
        }
        self.remove_orphans(partition_dir)
    }

    /// Removes the transaction indexes that recovery skips if they are torn or differ from `list`
    /// or their marker, so that they are rebuilt. Removes the offset index first, because only its
    /// absence triggers the rebuild after a crash.
    pub(super) fn remove_damaged_txn_indexes(
        &mut self,
        partition_dir: &PartitionDir,
        recover_from: i64,
        list: Option<&SegmentList>,
    ) -> Result<(), DiskError> {
        let mut next_base = i64::MAX;
        for (&base, segment) in self.segments.iter_mut().rev() {
            let path = |suffix| partition_dir.path(&file_name(base, suffix));
            let size = segment.txn_index_size;
            let is_damaged = match list.and_then(|list| list.segment(base)) {
                Some(listed) if listed.txn_index.size == size && size > 0 => {
                    listed.txn_index
                        != Fingerprint::of(partition_dir.disk(), &path(Suffix::TxnIndex))?
                }
                Some(listed) => listed.txn_index.size != size,
                None if next_base == i64::MAX && !self.aborted.is_empty() => {
                    let found = Fingerprint::of(partition_dir.disk(), &path(Suffix::TxnIndex))?;
                    self.aborted != [found.digest()]
                }
                None => TxnIndex::is_torn(size),
            };
            if next_base <= recover_from && is_damaged {
                let damaged = path(Suffix::TxnIndex);
                tracing::warn!(file = %damaged.display(), "rebuilding a damaged transaction index");
                if segment.index_size.take().is_some() {
                    partition_dir.disk().remove_file(&path(Suffix::OffsetIndex))?;
                }
                partition_dir.sync()?;
                remove_if_present(partition_dir, &damaged)?;
            }
            next_base = base;
        }
        Ok(())
    }
}

fn remove_if_present(partition_dir: &PartitionDir, path: &Path) -> Result<(), DiskError> {
    match partition_dir.disk().remove_file(path) {
        Err(error) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}

/// Replaces the segments in each `.swap` file's offset range with that file.
fn finish_swap(partition_dir: &PartitionDir) -> Result<(), DiskError> {
    let entries = partition_dir.disk().list(&partition_dir.dir())?;
    let files: Vec<_> =
        entries.iter().filter_map(|e| Some((e, parse_file_name(&e.name)?))).collect();
    for (entry, file) in &files {
        if file.stage != Stage::Swap || file.suffix != Suffix::Log {
            continue;
        }
        let until = swap_end(partition_dir, entry, file.offset)?;
        for (old, replaced) in &files {
            let in_range = replaced.offset >= file.offset && replaced.offset < until;
            if replaced.stage == Stage::InUse && replaced.suffix != Suffix::Snapshot && in_range {
                partition_dir.disk().remove_file(&partition_dir.path(&old.name))?;
            }
        }
    }
    for (entry, _) in files.iter().filter(|(_, file)| file.stage == Stage::Swap) {
        let to = entry.name.trim_end_matches(".swap");
        partition_dir.disk().rename(&partition_dir.path(&entry.name), &partition_dir.path(to))?;
    }
    Ok(())
}

/// Offset after the last batch of a `.log.swap` file.
fn swap_end(partition_dir: &PartitionDir, entry: &Entry, base: i64) -> Result<i64, DiskError> {
    let file = partition_dir.disk().open(&partition_dir.path(&entry.name), OpenMode::Read)?;
    let mut walk = Walk::new(file.as_ref(), 0, entry.metadata.size);
    let mut end = base.saturating_add(1);
    while let Some(placed) = walk.next_valid()? {
        end = placed.header.next_offset();
    }
    Ok(end)
}
