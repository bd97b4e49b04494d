//! Replaces a damaged log with a copy of another replica's.
//!
//! Replicas compact at different times, so their ranges need not fit together. The copy therefore
//! takes everything that this log has compacted from one source, and only the rest from this log.

use std::sync::Arc;

use barnabas_replication::Partition;
use barnabas_storage::{CopyError, LogError, RepairError};

use super::{Attempt, COPY_BYTES, CopyRequest, FetchedCopy, Obstacle, wait_until};
use crate::WritePurpose;
use crate::moves::Move;

impl Attempt<'_> {
    /// Tries each source in turn. Returns `false` if none could send its whole log.
    pub(super) async fn copy_whole(&self) -> bool {
        let (replica, log) = (self.replica, &self.replica.log);
        // A replica may be unable to catch up until its damage is repaired.
        let can_catch_up = replica.inspect(Partition::is_in_isr);
        // A start completes an interrupted exchange only in the assigned directory.
        if log.has_remote() || !can_catch_up || !self.partitions.assigns_directories() {
            return false;
        }
        for segment in log.damaged_segments() {
            if self.probe(&segment).await.is_err() {
                return false;
            }
        }
        for broker in self.sources.brokers(replica) {
            let Some(moving) = self.partitions.moves.start_in_place(replica) else { break };
            let copied = self.copy_from(&moving, broker).await;
            if copied.is_err() {
                // Otherwise the next start removes it.
                let _ = self.with_copy(&moving, Move::remove_copy).await;
            }
            self.partitions.moves.finish(&moving);
            let Err(error) = copied else { return true };
            tracing::info!(partition = %log.partition(), broker, %error, "cannot copy a whole log");
        }
        false
    }

    async fn copy_from(&self, moving: &Arc<Move>, broker: i32) -> Result<(), Obstacle> {
        let (partitions, clock) = (Arc::clone(self.partitions), self.partitions.clock());
        let has_room = self.run(move |replica| {
            partitions.publish_cleaned_offset(replica);
            let dir = replica.dir();
            Ok(dir.has_reserve_for(partitions.moves.bytes_bound_for(&dir), WritePurpose::Records))
        });
        if !has_room.await? {
            return Err(Obstacle::NoSpace);
        }
        // Otherwise the source could remove a tombstone after it has sent the value.
        wait_until(|| self.replica.inspect(Partition::is_removal_suspended)).await?;
        let now_ms = clock.wall_ms();
        self.with_copy(moving, move |it| it.open(None, now_ms)).await?;
        let source_end = self.fetch_compacted(moving, broker).await?;
        self.catch_up(source_end).await?;
        loop {
            let (partitions, now_ms) = (Arc::clone(self.partitions), clock.wall_ms());
            let is_replaced = self.with_copy(moving, move |it| {
                Ok(it.copy(now_ms)?.caught_up && it.replace(&partitions, now_ms)?)
            });
            if is_replaced.await? {
                return Ok(());
            }
            if moving.is_cancelled() {
                return Err(RepairError::Interrupted.into());
            }
        }
    }

    /// Fills the copy past the damage and the cleaner checkpoint. Returns the source's high
    /// watermark.
    async fn fetch_compacted(&self, moving: &Arc<Move>, broker: i32) -> Result<i64, Obstacle> {
        let (replica, log) = (self.replica, &self.replica.log);
        let cleaned = replica.dir().checkpoints.offsets_for(log.partition()).cleaned;
        let end = log.damaged_offsets().pop().map_or(cleaned, |last| last.end.max(cleaned));
        let (mut offset, mut source_end) = (log.start_offset(), 0);
        while offset < end {
            let broker = Some(broker);
            let request =
                CopyRequest { offset, max_bytes: COPY_BYTES, is_committed: false, broker };
            let FetchedCopy::Found(fetched, committed) = self.sources.fetch(replica, request).await
            else {
                return Err(Obstacle::Unavailable(offset));
            };
            let (bytes, now_ms) = (fetched.records.len(), self.partitions.clock().wall_ms());
            let next = self.with_copy(moving, move |it| {
                if it.target.admit(bytes as u64, WritePurpose::Records).is_err() {
                    return Ok(None);
                }
                let copy = it.copy.get().ok_or(LogError::Offline)?;
                let appended = copy.append_as_follower(&fetched.records, i32::MAX, now_ms);
                appended.map(|_| Some(copy.end_offset())).map_err(CopyError::Target)
            });
            let next = next.await?.ok_or(Obstacle::NoSpace)?;
            if next <= offset {
                return Err(Obstacle::Unavailable(offset));
            }
            (offset, source_end) = (next, source_end.max(committed));
        }
        Ok(source_end)
    }

    async fn with_copy<T: Send + 'static>(
        &self,
        moving: &Arc<Move>,
        job: impl FnOnce(&Move) -> Result<T, CopyError> + Send + 'static,
    ) -> Result<T, Obstacle> {
        let moving = Arc::clone(moving);
        let done = self.run(move |_| Ok(job(&moving).inspect_err(|error| moving.report(error))));
        Ok(done.await??)
    }
}
