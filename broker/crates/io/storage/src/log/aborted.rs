//! Looks up aborted transactions, and rebuilds missing or damaged transaction indexes
//! (`LogLoader.recoverSegment`).

use std::sync::Arc;

use barnabas_bugs::Unpoisoned;

use super::offset_marker::ABORTED;
use super::recovery::Recovery;
use super::replay::replay;
use super::{Log, LogError, View};
use crate::disk::{DiskError, ReadMode};
use crate::index::{AbortedTxn, IndexError};
use crate::marker::Fingerprint;
use crate::producer::Producers;
use crate::segment::{Suffix, WalkError, file_name};

impl Log {
    /// Aborted transactions with records in `start..upper`.
    pub(super) fn aborted_in(
        &self,
        view: &View,
        mode: ReadMode,
        start: i64,
        upper: i64,
    ) -> Result<Vec<AbortedTxn>, WalkError> {
        let mut aborted = Vec::new();
        for index in view.floor(start)..view.segments.len() {
            if self.collect_aborted(view, index, mode, (start, upper), &mut aborted)? {
                break;
            }
        }
        Ok(aborted)
    }

    /// See [`Segment::aborted`](crate::segment::Segment::aborted).
    pub(super) fn collect_aborted(
        &self,
        view: &View,
        index: usize,
        mode: ReadMode,
        (start, upper): (i64, i64),
        aborted: &mut Vec<AbortedTxn>,
    ) -> Result<bool, WalkError> {
        let mut collect = || view.segments[index].aborted(mode, start, upper, aborted);
        let collected = match collect() {
            Err(IndexError::Corrupt { .. }) if mode == ReadMode::Cached => {
                return Err(DiskError::cache_miss().into());
            }
            Err(IndexError::Corrupt { name }) if index + 1 < view.segments.len() => {
                self.rebuild_txn_index(view, index)?;
                tracing::warn!(partition = %self.partition, name, "rebuilt a transaction index");
                collect()
            }
            collected => collected,
        };
        Ok(collected.map_err(|error| error.into_disk(&self.partition_dir()))?)
    }

    /// Leaves the fingerprint of the active segment's index for the next start. Nothing else would
    /// show its loss, since a segment without aborts has none.
    pub(super) fn mark_aborted(&self) -> Result<(), DiskError> {
        let (dir, active) =
            (self.partition_dir(), Arc::clone(self.view.lock().unpoisoned().active()));
        if !active.has_aborted() {
            return Ok(());
        }
        let path = dir.path(&file_name(active.base(), Suffix::TxnIndex));
        let found = Fingerprint::of(dir.disk(), &path)?;
        ABORTED
            .create(&dir, found.digest())
            .or_else(|it| if it.is_full() { Ok(()) } else { Err(it) })
    }

    fn rebuild_txn_index(&self, view: &View, index: usize) -> Result<(), WalkError> {
        let (segment, truncations) = (&view.segments[index], self.versioned_view().0);
        // The replay trusts the headers.
        let reading = (1 << 20, ReadMode::Sequential);
        let mut batches =
            self.verified_batches(segment, self.file_of(segment)?, segment.start(), reading);
        while batches.next()?.is_some() {}
        let (mut producers, mut aborted) = (self.producers_at(view, segment.base())?, Vec::new());
        replay(&mut producers, segment, self.local_from(), |txn| {
            aborted.push(txn);
            Ok(())
        })?;
        let mut listing = self.listing();
        let is_active = Arc::ptr_eq(self.view.lock().unpoisoned().active(), segment);
        if !is_active && !segment.is_deleted() && self.truncations() == truncations {
            segment.replace_aborted(&aborted)?;
            // The entries can differ from the listed ones after compaction.
            if view.end_of(index) <= self.recovery_point() {
                self.unlist_replaced(&mut listing, segment.base()..view.end_of(index))?;
                self.update_list(&mut listing)?;
            }
        }
        Ok(())
    }
}

impl Recovery<'_> {
    /// Rebuilds the transaction indexes below `until`; recovery handles the rest. Only segments
    /// with aborts have a `.txnindex`, so a missing `.index` is the only sign of its loss. The
    /// result must be durable before the `.index` is rebuilt.
    pub(super) fn rebuild_txn_indexes(&self, until: i64) -> Result<(), LogError> {
        let mut unindexed = self.unindexed.range(..until);
        let Some(&first) = unindexed.next() else { return Ok(()) };
        let last = *unindexed.next_back().unwrap_or(&first);
        let mut producers = self.producers_up_to(first)?;
        for segment in self.segments.iter().take_while(|segment| segment.base() <= last) {
            let is_unindexed = self.unindexed.contains(&segment.base());
            let index = |txn| {
                if is_unindexed {
                    segment.load_aborted()?;
                    segment.add_aborted(txn);
                }
                Ok(())
            };
            // Recovery handles corruption.
            if let Err(WalkError::Disk(error)) =
                replay(&mut producers, segment, self.local_from, index)
            {
                return Err(error.into());
            }
            producers.on_high_watermark(producers.end());
            segment.sync_aborted()?;
            segment.release()?;
        }
        Ok(self.partition_dir.sync()?)
    }

    /// The newest usable snapshot up to `offset`, or empty state at the first segment.
    fn producers_up_to(&self, offset: i64) -> Result<Producers, LogError> {
        for snapshot in self.snapshots.range(..=offset).rev() {
            if let Some(producers) = self.restore(*snapshot)? {
                return Ok(producers);
            }
        }
        Ok(Producers::starting_at(self.segments[0].base()))
    }
}
