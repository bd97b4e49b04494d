//! Recovers a log's segments, end offset, leader epochs and producer state.

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_bugs::{Bug, is_seeded};

use super::files::{FoundFiles, FoundSegment};
use super::offset_marker::ABSENT;
use super::producers::{load_snapshot, prune_snapshots, remove_snapshot};
use super::remote_file::ensure_snapshot;
use super::replay::replay;
use super::{LogError, OpenOptions};
use crate::disk::{DiskError, PartitionDir};
use crate::epoch::EpochCache;
use crate::marker::SegmentList;
use crate::producer::Producers;
use crate::segment::{Segment, Walk, WalkError, can_hold};
use crate::slice::SliceIndex;

/// The recovered state from which a [`Log`] is built.
#[derive(Debug)]
pub(super) struct RecoveredLog {
    pub(super) segments: Vec<Arc<Segment>>,
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) recovery_point: i64,
    pub(super) epochs: EpochCache,
    /// The offset from which the epoch file may differ from `epochs`.
    pub(super) epochs_outdated_from: Option<i64>,
    pub(super) producers: Producers,
    pub(super) snapshot: Option<i64>,
    /// There is a gap above the recovery point, which 0.3.0 would mistake for lost records.
    pub(super) has_unsynced_gap: bool,
    /// Segments with a position at which they are damaged.
    pub(super) suspects: Vec<(Arc<Segment>, u64)>,
}

/// The state of an opening log.
pub(super) struct Recovery<'a> {
    pub(super) partition_dir: &'a Arc<PartitionDir>,
    pub(super) options: &'a OpenOptions,
    pub(super) segments: Vec<Arc<Segment>>,
    pub(super) snapshots: BTreeSet<i64>,
    /// The content of the remote file.
    remote: Option<&'a SliceIndex>,
    /// Segments whose index file is missing.
    pub(super) unindexed: BTreeSet<i64>,
    /// The offset above which a gap between segments cannot come from compaction.
    pub(super) contiguous_from: i64,
    /// The offset of the [`crossing`](super::crossing) marker.
    pub(super) local_from: i64,
    /// See [`ScannedDir::clean_end`](super::ScannedDir::clean_end).
    pub(super) clean_end: Option<i64>,
    has_unsynced_gap: bool,
    suspects: Vec<(Arc<Segment>, u64)>,
    /// Epochs from the checkpoint file; `None` if they must be rebuilt.
    pub(super) epochs: Option<EpochCache>,
    pub(super) epochs_dirty: bool,
}

impl<'a> Recovery<'a> {
    pub(super) fn new(
        partition_dir: &'a Arc<PartitionDir>,
        options: &'a OpenOptions,
        mut found: FoundFiles,
        remote: Option<&'a SliceIndex>,
        list: Option<&SegmentList>,
    ) -> Result<Self, LogError> {
        if let Some(remote) = remote {
            found.remove_below(partition_dir, remote.end_offset)?;
            if found.segments.is_empty() || found.segments.contains_key(&remote.end_offset) {
                ensure_snapshot(partition_dir, remote)?;
                found.snapshots.insert(remote.end_offset);
            }
        }
        found.remove_damaged_txn_indexes(partition_dir, first_unsynced(options), list)?;
        let open = |(base, found): (&i64, &FoundSegment)| {
            let segment =
                Segment::open(Arc::clone(partition_dir), *base, found.size, found.modified_ms);
            if found.index_size == Some(0) {
                segment.assume_empty_index();
            }
            if !found.has_log {
                segment.set_absent();
            }
            Arc::new(segment)
        };
        let mut segments = Vec::with_capacity(found.segments.len().max(1));
        segments.extend(found.segments.iter().map(open));
        let short = segments.iter().zip(found.segments.values());
        let suspects = short.filter_map(|(it, found)| Some((it, found.short_size?)));
        let suspects = suspects.map(|(segment, size)| (Arc::clone(segment), size)).collect();
        if found.segments.last_key_value().is_some_and(|(_, last)| last.txn_index_size > 0) {
            // A clean shutdown must know that there are entries, even if nothing has read them.
            segments.last().map_or(Ok(()), |active| active.load_aborted())?;
        }
        if segments.is_empty() {
            let start = options.log_start_offset.max(remote.map_or(0, |it| it.end_offset));
            segments.push(Arc::new(Segment::create(
                Arc::clone(partition_dir),
                start,
                options.now_ms,
            )?));
        }
        let missing = found.segments.iter().filter(|(_, segment)| segment.index_size.is_none());
        Ok(Self {
            partition_dir,
            options,
            segments,
            snapshots: found.snapshots,
            remote,
            unindexed: missing.map(|(base, _)| *base).collect(),
            contiguous_from: ABSENT,
            local_from: ABSENT,
            clean_end: None,
            has_unsynced_gap: false,
            suspects,
            epochs: None,
            epochs_dirty: false,
        })
    }

    /// If `is_new`, the directory was empty, so the only segment has just been created.
    pub(super) fn run(mut self, is_new: bool) -> Result<RecoveredLog, LogError> {
        self.convert_messages()?;
        let rebuild_epochs = self.epochs.is_none();
        let mut epochs = self.epochs.take().unwrap_or_default();
        let recover_from = first_unsynced(self.options);
        if let Some(remote) = self.remote {
            self.epochs_dirty |= epochs.replace_head(&remote.epochs, remote.end_offset);
        }
        // The file may predate a truncation, so above the recovery point the batches are
        // authoritative. Records in remote storage have no local batches.
        let is_tiered = self.options.config.is_tiered || self.remote.is_some();
        let local_start = if is_tiered { self.segments[0].base() } else { 0 };
        self.epochs_dirty |= epochs.truncate_tail(recover_from.max(local_start));
        if rebuild_epochs {
            self.rebuild_epochs(&mut epochs, recover_from)?;
        }
        self.rebuild_txn_indexes(recover_from)?;
        let mut end = if is_new {
            self.segments[0].base()
        } else {
            self.recover_segments(recover_from, &mut epochs)?
        };
        let first = self.remote.map_or(self.segments[0].base(), |remote| remote.base_offset);
        let start = self.options.log_start_offset.max(first);
        self.check_end(end.max(start))?;
        if end < start {
            self.restart_at(start)?;
            epochs.clear();
            end = start;
        }
        let dropped_from = epochs.truncate_tail(end).then_some(end);
        self.epochs_dirty |= !self.options.config.keeps_old_epochs() && epochs.truncate_head(start);
        let (producers, snapshot) = self.load_producers(start.max(self.segments[0].base()), end)?;
        let recovery_point =
            if self.options.clean_shutdown { end } else { self.options.recovery_point.min(end) };
        Ok(RecoveredLog {
            segments: self.segments,
            start,
            end,
            recovery_point,
            epochs,
            epochs_outdated_from: if self.epochs_dirty { Some(0) } else { dropped_from },
            producers,
            snapshot,
            has_unsynced_gap: self.has_unsynced_gap,
            suspects: self.suspects,
        })
    }

    /// Recovers segments from the recovery point on and returns the log end offset. Drops all
    /// segments after a torn tail.
    fn recover_segments(
        &mut self,
        recover_from: i64,
        epochs: &mut EpochCache,
    ) -> Result<i64, LogError> {
        let mut end = self.segments[0].base();
        let mut index = 0;
        let mut dirty = false;
        while index < self.segments.len() {
            let segment = Arc::clone(&self.segments[index]);
            let next_base = self.segments.get(index + 1).map(|next| next.base());
            let intact_below = next_base.is_some_and(|next| next <= recover_from);
            if index > 0 && self.is_detached(&segment, end)? {
                self.check_end(end)?;
                let (next, dir) = (segment.base(), self.partition_dir.dir());
                tracing::warn!(end, next, dir = %dir.display(), "removed segments after a gap");
                self.drop_from(index)?;
                break;
            }
            self.has_unsynced_gap |= segment.base() > end.max(recover_from);
            if recover_from == i64::MAX || intact_below {
                if self.unindexed.contains(&segment.base()) {
                    segment.rebuild_indexes().map_err(|error| self.walk_error(error))?;
                }
                end = match next_base {
                    Some(next) => next,
                    None => self.end_of_last(&segment)?,
                };
                index += 1;
                continue;
            }
            let recovered = segment
                .recover(
                    recover_from,
                    self.required_end(),
                    self.options.journaled.map_or(0, |bounds| bounds.end),
                    &self.options.config,
                    &mut |header| {
                        let epoch = header.partition_leader_epoch;
                        if epochs.latest().is_none_or(|latest| epoch > latest.epoch) {
                            dirty |= epochs.assign(epoch, header.base_offset);
                        }
                    },
                )
                .map_err(|error| LogError::from_recovery(segment.path(), error))?;
            end = recovered.end_offset;
            index += 1;
            if recovered.truncated > 0 {
                let (bytes, dir) = (recovered.truncated, self.partition_dir.dir());
                tracing::warn!(bytes, end, dir = %dir.display(), "truncated torn tail");
                self.drop_from(index)?;
            } else if index < self.segments.len() {
                segment.finish_writes()?;
            }
        }
        self.epochs_dirty |= dirty;
        Ok(end)
    }

    /// The end of the last segment after a clean shutdown. If that is damaged, closes the segment
    /// where it must have ended, so that no offset is used again.
    fn end_of_last(&mut self, segment: &Segment) -> Result<i64, LogError> {
        let end = match (segment.end_offset(), self.clean_end.filter(|end| *end > segment.base())) {
            (Ok(found), Some(end)) if found != end => end,
            (Err(WalkError::Invalid { .. }), Some(end)) => end,
            (found, _) => return found.map_err(|error| self.walk_error(error)),
        };
        let (intact, size) = (segment.size(), segment.pad()?);
        let dir = || Arc::clone(self.partition_dir);
        let closed = Arc::new(Segment::open(dir(), segment.base(), size, segment.created_ms()));
        let active = Arc::new(Segment::create(dir(), end, self.options.now_ms)?);
        self.partition_dir.sync()?;
        self.suspects.push((Arc::clone(&closed), intact));
        self.segments.pop();
        self.segments.extend([closed, active]);
        Ok(end)
    }

    /// No records are required below the log start.
    fn required_end(&self) -> i64 {
        let OpenOptions { required_end, log_start_offset, .. } = *self.options;
        if required_end > log_start_offset { required_end } else { 0 }
    }

    fn check_end(&self, end: i64) -> Result<(), LogError> {
        if end < self.required_end() { Err(LogError::Incomplete(end)) } else { Ok(()) }
    }

    /// Whether a segment is not contiguous with its predecessor, because of a crash or an earlier
    /// roll. A gap is valid if Apache Kafka's cleaner may have left it, or if no segment could span
    /// it: the roll then synced its predecessor.
    fn is_detached(&self, segment: &Segment, end: i64) -> Result<bool, DiskError> {
        let base = segment.base();
        if base <= end || base <= self.contiguous_from {
            return Ok(base < end);
        }
        let first = Walk::new(segment.file()?.as_ref(), 0, segment.size()).next_valid()?;
        let first = first.filter(|first| first.header.base_offset == base);
        Ok(can_hold(end, first.map_or(base, |first| first.header.last_offset())))
    }

    /// Collects the epochs of everything that recovery will not walk over.
    fn rebuild_epochs(&mut self, epochs: &mut EpochCache, until: i64) -> Result<(), LogError> {
        for segment in &self.segments {
            if segment.size() == 0 || segment.base() >= until {
                continue;
            }
            let file = segment.file()?;
            let mut walk = Walk::new(file.as_ref(), 0, segment.size());
            // Segment recovery handles corruption.
            while let Some(placed) = walk.next_valid()? {
                let header = &placed.header;
                let epoch = header.partition_leader_epoch;
                if header.last_offset() >= until {
                    break;
                }
                if epochs.latest().is_none_or(|latest| epoch > latest.epoch) {
                    epochs.assign(epoch, header.base_offset);
                }
            }
        }
        self.epochs_dirty = true;
        Ok(())
    }

    fn drop_from(&mut self, index: usize) -> Result<(), LogError> {
        for segment in self.segments.drain(index..).rev() {
            for path in segment.retire()? {
                self.partition_dir.disk().remove_file(&path)?;
            }
        }
        self.partition_dir.sync()?;
        Ok(())
    }

    fn restart_at(&mut self, start: i64) -> Result<(), LogError> {
        self.drop_from(0)?;
        for offset in std::mem::take(&mut self.snapshots) {
            remove_snapshot(self.partition_dir, offset)?;
        }
        let now_ms = self.options.now_ms;
        let segment = Segment::create(Arc::clone(self.partition_dir), start, now_ms)?;
        self.segments.push(Arc::new(segment));
        Ok(())
    }

    /// Restores the newest usable snapshot and replays later batches. After an unclean shutdown,
    /// discards snapshots above the recovery point, so that aborted transactions are reindexed.
    fn load_producers(
        &mut self,
        start: i64,
        end: i64,
    ) -> Result<(Producers, Option<i64>), LogError> {
        let limit = if self.options.clean_shutdown {
            end
        } else {
            self.options.recovery_point.max(start).min(end)
        };
        let above = self.snapshots.split_off(&limit.saturating_add(1));
        for offset in &above {
            remove_snapshot(self.partition_dir, *offset)?;
        }
        if !above.is_empty() {
            // A snapshot that reappeared after a crash would describe different records.
            self.partition_dir.sync()?;
        }
        let mut producers = Producers::starting_at(start);
        let mut newest = None;
        while let Some(offset) = self.snapshots.pop_last() {
            if let Some(restored) = self.restore(offset)? {
                producers = restored;
                newest = Some(offset);
                break;
            }
            remove_snapshot(self.partition_dir, offset)?;
        }
        let older = std::mem::take(&mut self.snapshots);
        prune_snapshots(self.partition_dir, &self.segments, newest, older)?;
        producers.truncate_head(start);
        if is_seeded(Bug::ForgetProducers) {
            return Ok((Producers::starting_at(end), newest));
        }
        self.replay(&mut producers, end)?;
        Ok((producers, newest))
    }

    pub(super) fn restore(&self, offset: i64) -> Result<Option<Producers>, DiskError> {
        let expiration_ms = self.options.config.producer_id_expiration_ms;
        let now_ms = self.options.now_ms;
        let entries = load_snapshot(self.partition_dir, offset)?;
        Ok(entries.map(|entries| Producers::restore(entries, offset, now_ms, expiration_ms)))
    }

    fn replay(&self, producers: &mut Producers, end: i64) -> Result<(), LogError> {
        let first = self.segments.partition_point(|it| it.base() <= producers.end());
        for segment in &self.segments[first.saturating_sub(1)..] {
            if producers.end() >= end || segment.size() == 0 {
                continue;
            }
            let index = |txn| {
                if !is_seeded(Bug::ForgetAbortedTransactions) {
                    segment.load_aborted()?;
                    segment.add_aborted(txn);
                }
                Ok(())
            };
            replay(producers, segment, self.local_from, index)
                .map_err(|error| self.walk_error(error))?;
            segment.release()?;
        }
        producers.set_end(end);
        Ok(())
    }

    fn walk_error(&self, error: WalkError) -> LogError {
        LogError::from_walk(self.partition_dir.dir(), error)
    }
}

/// The offset from which recovery checks the batches.
fn first_unsynced(options: &OpenOptions) -> i64 {
    if options.clean_shutdown { i64::MAX } else { options.recovery_point }
}
