//! Rebuilds missing transaction indexes (`LogLoader.recoverSegment`).

use super::LogError;
use super::recovery::Recovery;
use super::replay::replay;
use crate::producer::Producers;
use crate::segment::WalkError;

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
