//! Follower operations: check the role, apply the leader's changes to the log and update the
//! replication state.

use std::sync::MutexGuard;
use std::sync::atomic::Ordering;

use barnabas_records::RecordBatch;
use barnabas_replication::{
    FetchPosition, LeaderEpoch, LogEpochs, NodeId, OutOfRangeAction, truncation,
};
use barnabas_runtime::{Clock, Unpoisoned};
use barnabas_storage::{AppendError, AppendInfo, EpochEnd, Log, SliceIndex};
use bytes::Bytes;

use crate::{PartitionError, Replica, RoundStart};

/// One partition of a leader's Fetch response.
#[derive(Clone, Debug)]
pub struct Replicated {
    /// The leader epoch of the fetch.
    pub leader_epoch: LeaderEpoch,
    /// The fetch offset.
    pub offset: i64,
    /// Zero or more record batches; the last may be partial.
    pub records: Bytes,
    /// The leader's high watermark.
    pub high_watermark: i64,
    /// The start of the leader's log.
    pub log_start_offset: i64,
    /// The leader's [`barnabas_replication::Partition::removal_bound`].
    pub removal_bound: i64,
}

impl Replica {
    /// The leader and fetch position; `None` unless this replica is an online follower with a
    /// leader.
    #[must_use]
    pub fn following(&self) -> Option<(NodeId, FetchPosition)> {
        if self.is_offline() {
            return None;
        }
        let core = self.core();
        let leader = core.leader().filter(|_| !core.is_leader())?;
        let leader_epoch = core.leader_epoch();
        drop(core);
        Some((leader, self.position(leader_epoch)))
    }

    /// Whether [`Replica::append_replicated`] normally just writes to the page cache, without
    /// creating files or waking consumers.
    #[must_use]
    pub fn replicates_cheaply(&self) -> bool {
        !self.has_readers.load(Ordering::Relaxed) && self.log.end_offset() > 0
    }

    /// Appends fetched records unchanged. Returns the new fetch position, which must be
    /// [durable](Replica::is_durable_at) before it is sent, and the bytes appended.
    ///
    /// # Errors
    ///
    /// Fails with `NotLeader` if this broker no longer follows in that epoch, or if the append
    /// fails.
    pub fn append_replicated(
        &self,
        sent: &Replicated,
        clock: &dyn Clock,
    ) -> Result<(FetchPosition, u64, RoundStart), PartitionError> {
        let appending = self.lock_as_follower(sent.leader_epoch)?;
        let appended =
            self.append_verbatim(sent, clock).inspect_err(|_| self.stored_in_part(0, clock))?;
        let (mut core, mut round) = (self.core_mut(), RoundStart::default());
        if let Some(info) = &appended {
            self.appended(&mut core, info, clock.monotonic_ms())?;
            round = self.after_append(info, &self.settings());
        }
        core.set_log_verified();
        core.set_leader_removal_bound(sent.removal_bound);
        core.update_high_watermark_from_leader(sent.high_watermark);
        let start = sent.log_start_offset.min(core.end_offset());
        let wake_ups = core.into_wake_ups();
        if start > self.log.start_offset() {
            self.move_start(|log| self.dir().writes.run(|| log.increment_start_offset(start)))?;
        }
        drop(appending);
        drop(wake_ups);
        let bytes = appended.map_or(0, |info| info.bytes);
        Ok((self.position(sent.leader_epoch), bytes, round))
    }

    /// Truncates the log to where it diverges from the leader's and returns the new fetch position.
    /// No-op if the log has grown since the fetch at `requested`. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails with `NotLeader` if this broker no longer follows in that epoch, or on a disk error.
    pub fn truncate_diverging(
        &self,
        requested: FetchPosition,
        leader_end: EpochEnd,
        clock: &dyn Clock,
    ) -> Result<FetchPosition, PartitionError> {
        let _appending = self.lock_as_follower(requested.leader_epoch)?;
        if !self.has_grown_since(requested) {
            let diverging = (LeaderEpoch(leader_end.epoch), leader_end.end_offset);
            self.truncate_to(truncation(diverging, &Epochs(&self.log)), clock)?;
        }
        Ok(self.position(requested.leader_epoch))
    }

    /// Recovers from an out-of-range fetch offset and returns the new fetch position. Blocks on the
    /// disk.
    ///
    /// # Errors
    ///
    /// See [`Replica::truncate_diverging`].
    pub fn handle_out_of_range(
        &self,
        requested: FetchPosition,
        action: OutOfRangeAction,
        clock: &dyn Clock,
    ) -> Result<FetchPosition, PartitionError> {
        let _appending = self.lock_as_follower(requested.leader_epoch)?;
        match action {
            _ if self.has_grown_since(requested) => {}
            OutOfRangeAction::Truncate(end) => self.truncate_to(end, clock)?,
            OutOfRangeAction::StartAt(start) => self.restart_at(start, clock)?,
            OutOfRangeAction::Continue => {}
        }
        Ok(self.position(requested.leader_epoch))
    }

    /// Skips the records that are in the bucket, up to the end of the slice `last`, and returns the
    /// new fetch position. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// See [`Replica::truncate_diverging`].
    pub fn skip_uploaded(
        &self,
        requested: FetchPosition,
        log_start: i64,
        last: &SliceIndex,
        clock: &dyn Clock,
    ) -> Result<FetchPosition, PartitionError> {
        let _appending = self.lock_as_follower(requested.leader_epoch)?;
        if !self.has_grown_since(requested) && self.log.end_offset() < last.end_offset {
            self.install_locked(log_start, last, clock)?;
        }
        Ok(self.position(requested.leader_epoch))
    }

    /// Starts the log at its first local record, after the leader has deleted the remote ones.
    /// No-op unless this broker follows in `leader_epoch`. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn forget_remote(&self, leader_epoch: i32) -> Result<(), PartitionError> {
        let Ok(_appending) = self.lock_as_follower(LeaderEpoch(leader_epoch)) else {
            return Ok(());
        };
        self.move_start(|log| log.increment_start_offset(log.local_start_offset()))?;
        Ok(())
    }

    /// Whether another fetcher has appended since, as after a change of `num.replica.fetchers`. The
    /// leader relies on those records, so a late response must not remove them.
    fn has_grown_since(&self, requested: FetchPosition) -> bool {
        let now = self.position(requested.leader_epoch);
        now.offset > requested.offset || now.last_epoch > requested.last_epoch
    }

    /// Takes the append lock if this broker follows in `leader_epoch`.
    pub(super) fn lock_as_follower(
        &self,
        leader_epoch: LeaderEpoch,
    ) -> Result<MutexGuard<'_, ()>, PartitionError> {
        let appending = self.appending.lock().unpoisoned();
        let core = self.core();
        let follows = !core.is_leader() && core.leader_epoch() == leader_epoch;
        drop(core);
        if follows { Ok(appending) } else { Err(PartitionError::NotLeader) }
    }

    fn append_verbatim(
        &self,
        sent: &Replicated,
        clock: &dyn Clock,
    ) -> Result<Option<AppendInfo>, PartitionError> {
        let end = self.log.end_offset();
        if sent.offset > end {
            // The fetch was for a log that has been replaced. The gap would pass for compaction.
            return Err(AppendError::OffsetOutOfOrder { offset: sent.offset, end }.into());
        }
        let records = skip_appended(&sent.records, sent.offset, end);
        if records.is_empty() {
            return Ok(None);
        }
        if self.may_miss_seal(sent) {
            self.restart_at(end, clock)?;
        }
        let epoch = sent.leader_epoch.0;
        match self.store(&records, epoch, clock) {
            // The leader's log starts within a batch: an empty log starts with that batch.
            Err(PartitionError::Append(AppendError::OffsetOutOfOrder { offset, end }))
                if self.log.start_offset() == end && offset >= 0 =>
            {
                self.restart_at(offset, clock)?;
                self.store(&records, epoch, clock)
            }
            stored => stored,
        }
    }

    /// The truncation offset for a log that diverges from the leader's at `offset`.
    ///
    /// After an unclean election, `offset` can be below the cleaner checkpoint. Compaction may then
    /// have removed values that are now the latest, so the whole log is refetched. An ISR member
    /// keeps its records, because it could be elected before catching up. A log cannot end inside
    /// its remote part either.
    fn truncation_point(&self, offset: i64) -> i64 {
        let cleaned = self.dir().checkpoints.offsets_for(self.log.partition()).cleaned;
        let is_compacted = offset < cleaned.min(self.log.end_offset()) && !self.core().is_in_isr();
        if is_compacted || offset < self.log.local_start_offset() {
            offset.min(self.log.start_offset())
        } else {
            offset
        }
    }

    pub(super) fn truncate_to(&self, offset: i64, clock: &dyn Clock) -> Result<(), PartitionError> {
        let before = self.log.end_offset();
        let high_watermark = self.high_watermark();
        let mut offset = self.truncation_point(offset);
        while let Some(damage) = self.log.damage_below_cut(offset)? {
            // A cut at the damage would also remove records that may be committed.
            if damage.end <= high_watermark.min(offset) || self.core().is_in_isr() {
                return Err(PartitionError::AwaitsRepair);
            }
            offset = self.truncation_point(damage.start);
        }
        let result = self.truncate(offset, clock);
        // Update even on failure: the truncation may have succeeded and only the checkpoint failed.
        let end = self.log.end_offset();
        let mut core = self.lock_and_notify();
        core.truncated(end);
        self.log.set_high_watermark(core.high_watermark());
        drop(core);
        if result? == before {
            return Ok(());
        }
        tracing::warn!(
            topic = self.topic(),
            partition = self.key.partition,
            before,
            end,
            high_watermark,
            "truncated the log to match the leader"
        );
        Ok(())
    }

    fn restart_at(&self, offset: i64, clock: &dyn Clock) -> Result<(), PartitionError> {
        let before = self.log.end_offset();
        let started = self.truncate_fully(offset, clock);
        // Update even on failure, as in `truncate_to`.
        let end = self.log.end_offset();
        let mut core = self.lock_and_notify();
        core.truncated(end);
        core.log_start_moved(self.log.start_offset());
        core.synced(self.log.durable_end(), clock.monotonic_ms());
        drop(core);
        started?;
        tracing::warn!(
            topic = self.topic(),
            partition = self.key.partition,
            before,
            offset,
            "truncated the log fully and restarted at the leader's log start offset"
        );
        Ok(())
    }

    pub(super) fn position(&self, leader_epoch: LeaderEpoch) -> FetchPosition {
        let (cleaned_offset, is_in_isr) = self.inspect(|it| (it.cleaned_offset(), it.is_in_isr()));
        // The leader of a copy needs the high watermark for `Replica::unverified_tail`.
        let rejoins_copy = !is_in_isr && self.link().is_some();
        let position = FetchPosition {
            leader_epoch,
            offset: self.log.end_offset(),
            last_epoch: LeaderEpoch(self.log.latest_epoch().map_or(-1, |latest| latest.epoch)),
            log_start_offset: self.log.start_offset(),
            high_watermark: if rejoins_copy || self.has_readers.load(Ordering::Relaxed) {
                self.high_watermark()
            } else {
                i64::MAX
            },
            cleaned_offset,
        };
        if rejoins_copy { self.probe(position).unwrap_or(position) } else { position }
    }
}

/// Skips the batches below `end` if the fetch started below it. They were already appended by an
/// earlier attempt.
pub(super) fn skip_appended(records: &Bytes, from: i64, end: i64) -> Bytes {
    let mut rest = records.clone();
    while from < end
        && let Ok(batch) = RecordBatch::parse(&rest)
        && batch.header.next_offset() <= end
    {
        rest = rest.slice(batch.header.size()..);
    }
    rest
}

struct Epochs<'a>(&'a Log);

impl LogEpochs for Epochs<'_> {
    fn end_of(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, i64)> {
        let end = self.0.end_offset_for_epoch(epoch.0);
        (end != EpochEnd::UNDEFINED).then_some((LeaderEpoch(end.epoch), end.end_offset))
    }

    fn end_offset(&self) -> i64 {
        self.0.end_offset()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions};
    use barnabas_storage::SimDisk;

    use super::*;
    use crate::fixture::{DIR_ID, KEY, apply, start};

    fn batch(base_offset: i64) -> Vec<u8> {
        let mut builder = BatchBuilder::new(BatchOptions::default());
        builder.append(0, None, Some(b"value"));
        let mut bytes = builder.build().to_bytes().to_vec();
        bytes[..8].copy_from_slice(&base_offset.to_be_bytes());
        bytes
    }

    #[test]
    fn skips_batches_of_earlier_attempt() {
        let sent = Bytes::from([batch(5), batch(6), batch(7)].concat());
        assert_eq!(skip_appended(&sent, 5, 5), sent, "nothing was appended");
        assert_eq!(skip_appended(&sent, 5, 7), batch(7), "two batches were already appended");
        assert_eq!(skip_appended(&sent, 5, 8), Bytes::new());
        assert_eq!(
            skip_appended(&sent, 8, 8),
            sent,
            "unrequested batches are left for the log to reject"
        );
    }

    #[tokio::test]
    async fn rejects_records_that_were_fetched_beyond_the_log_end() {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        apply(&partitions, DIR_ID, &[2]).await;
        let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
        let sent = |offset| Replicated {
            leader_epoch: replica.following().unwrap().1.leader_epoch,
            offset,
            records: batch(5).into(),
            high_watermark: 6,
            log_start_offset: 0,
            removal_bound: -1,
        };
        assert!(replica.append_replicated(&sent(5), clock).is_err());
        assert_eq!(replica.append_replicated(&sent(0), clock).unwrap().0.offset, 6);
    }

    /// The log end after a follower with 5 records, compacted below `cleaned`, is truncated to 3.
    async fn truncated_end(cleaned: i64, isr: &[i32]) -> i64 {
        let partitions = start(&SimDisk::new(0), Vec::new());
        partitions.set_started();
        partitions.remove_strays().await;
        apply(&partitions, DIR_ID, isr).await;
        let (replica, clock) = (partitions.get(&KEY).unwrap(), partitions.clock().as_ref());
        let records = Bytes::from((0..5).flat_map(batch).collect::<Vec<u8>>());
        replica.store(&records, 0, clock).unwrap();
        replica
            .dir()
            .checkpoints
            .set_cleaner_offset(replica.log.partition(), cleaned, || false)
            .unwrap();
        let (_, requested) = replica.following().unwrap();
        assert_eq!(requested.offset, 5);
        replica.handle_out_of_range(requested, OutOfRangeAction::Truncate(3), clock).unwrap().offset
    }

    #[tokio::test]
    async fn refetches_log_after_truncation_below_cleaner_checkpoint() {
        assert_eq!(truncated_end(4, &[2]).await, 0);
        assert_eq!(truncated_end(3, &[2]).await, 3, "no removed record was used by a compaction");
        assert_eq!(truncated_end(4, &[2, 1]).await, 3, "a member of the ISR keeps its records");
    }
}
