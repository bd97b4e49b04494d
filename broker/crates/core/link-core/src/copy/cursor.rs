//! Decides where a partition is fetched, and whether the response may be appended.
//!
//! Leader epochs reveal most truncations (KIP-595), but not a source that lost its tail and grew
//! again in the same epoch. So a cursor first fetches the copy's last batch, and compares it.

#[cfg(test)]
mod tests;

use barnabas_records::BatchHeader;
use barnabas_replication::{FetchPosition, LeaderEpoch, UNKNOWN_OFFSET};
use barnabas_wire::api::fetch::PartitionData;
use barnabas_wire::{ErrorCode, Records};

use super::fault::Fault;

/// How long a source leader must lack copied records, and remain the leader, to count as
/// truncated. A deposed leader may lack them, too.
const TRUNCATION_GRACE_MS: i64 = 10_000;
/// How long a source that ends with the copy may return no batch before the comparison is waived.
/// Full responses and slow reads also omit the batch.
const TAIL_GRACE_MS: i64 = 30_000;

/// The state of the copy.
#[derive(Clone, Copy, Debug)]
pub struct LocalLog {
    /// The log end offset.
    pub end: i64,
    /// The source epoch of the last batch.
    pub last_epoch: Option<i32>,
    /// Whether the last batch is on the local disk.
    pub has_tail: bool,
    /// Whether the log has never held a batch.
    pub is_blank: bool,
}

impl LocalLog {
    /// Whether the last batch or its epoch is known. A tiered copy may have only the epoch.
    fn is_comparable(&self) -> bool {
        self.has_tail || (self.last_epoch.is_some() && !self.is_blank)
    }
}

/// The offsets that a source leader lists.
#[derive(Clone, Copy, Debug)]
pub struct SourceRange {
    /// The log start offset.
    pub start: i64,
    /// The high watermark, which a new leader may not know yet.
    pub end: Option<i64>,
}

/// What to do with one partition of a fetch response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyStep {
    /// Append the records, if there are any.
    Append,
    /// Pass this header and that of the copy's last batch to [`Cursor::compare`].
    Compare(BatchHeader),
    /// Ask the source leader for its offsets, and call [`Cursor::on_range`].
    FindRange,
    /// Discard the records, and fetch at the cursor's position.
    Refetch,
    /// Refresh the source's metadata, and back off.
    Retry(ErrorCode),
}

/// What to do when the source's log does not continue the copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RangeStep {
    /// Restart the copy at the source's log start offset.
    Skip,
    /// Fetch at the cursor's position.
    Refetch,
    /// Refresh the source's metadata to learn whether the leader is current, and back off.
    Retry,
    /// Stop copying.
    Fail(Fault),
}

/// One partition on one connection, in one leader epoch of each cluster.
#[derive(Clone, Copy, Debug)]
pub struct Cursor {
    source_epoch: i32,
    phase: Phase,
    /// The copy's last epoch, if retention or compaction has removed it from the source.
    forgotten_epoch: Option<i32>,
    missing_since_ms: Option<i64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Unverified,
    /// The source's high watermark is below the end of the copy.
    AwaitingSource,
    /// The source's epochs end the copy's last epoch earlier.
    Diverging,
    /// Both logs end at the same offset, but the source has returned no batch to compare.
    TailMissing {
        since_ms: Option<i64>,
    },
    Verified,
}

impl Cursor {
    /// An unverified cursor for the source leader of `source_epoch`.
    #[must_use]
    pub fn new(source_epoch: i32) -> Self {
        let phase = Phase::Unverified;
        Self { source_epoch, phase, forgotten_epoch: None, missing_since_ms: None }
    }

    /// Whether the copy is known to be a prefix of the source's log.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        self.phase == Phase::Verified
    }

    /// The position of the next fetch.
    #[must_use]
    pub fn position(&self, log: &LocalLog) -> FetchPosition {
        let last_epoch = log.last_epoch.filter(|_| log.last_epoch != self.forgotten_epoch);
        FetchPosition {
            leader_epoch: LeaderEpoch(self.source_epoch),
            offset: log.end - i64::from(self.is_comparing() && log.is_comparable()),
            last_epoch: LeaderEpoch(last_epoch.unwrap_or(-1)),
            log_start_offset: UNKNOWN_OFFSET,
            high_watermark: i64::MAX,
            cleaned_offset: UNKNOWN_OFFSET,
        }
    }

    /// Handles the response to a fetch at [`Cursor::position`].
    pub fn on_response(&mut self, log: &LocalLog, data: &PartitionData) -> CopyStep {
        let diverges_at = data.diverging_epoch.end_offset;
        match data.error_code {
            ErrorCode::NONE if data.preferred_read_replica >= 0 => {
                self.retry(ErrorCode::REPLICA_NOT_AVAILABLE)
            }
            ErrorCode::NONE if diverges_at < 0 => self.on_success(log, data),
            // A replica that was rebuilt from a compacted log lacks the epochs without records.
            ErrorCode::NONE if diverges_at >= log.end && log.is_comparable() => {
                (self.phase, self.forgotten_epoch) = (Phase::Unverified, log.last_epoch);
                CopyStep::Refetch
            }
            ErrorCode::NONE => {
                self.phase = Phase::Diverging;
                CopyStep::FindRange
            }
            ErrorCode::OFFSET_OUT_OF_RANGE => {
                self.phase = Phase::Unverified;
                CopyStep::FindRange
            }
            code => self.retry(code),
        }
    }

    /// Compares the source's batch at the copy's last offset with the copy's batch, if that is on
    /// the local disk.
    ///
    /// # Errors
    ///
    /// Fails if the batches differ. Both were committed, so even a deposed leader proves the fault.
    pub fn compare(
        &mut self,
        log: &LocalLog,
        source: &BatchHeader,
        local: Option<&BatchHeader>,
    ) -> Result<(), Fault> {
        let keeps_epoch = log.last_epoch.is_none_or(|it| it <= source.partition_leader_epoch);
        let is_prefix = if source.base_offset >= log.end {
            // The source has compacted the batch away.
            keeps_epoch
        } else {
            // An empty batch has nothing to compare, and may be a restore's filler for a gap.
            let local = local.filter(|it| it.records_count > 0);
            source.next_offset() == log.end
                && local.map_or(keeps_epoch, |it| it.is_same_batch(source))
        };
        if !is_prefix {
            return Err(Fault::Truncated);
        }
        self.phase = Phase::Verified;
        Ok(())
    }

    /// Handles the source's offsets. `confirmed_ms` is the last time at which the source's
    /// brokers agreed on this leader.
    pub fn on_range(
        &mut self,
        log: &LocalLog,
        SourceRange { start, end }: SourceRange,
        follows_log_start: bool,
        confirmed_ms: Option<i64>,
        now_ms: i64,
    ) -> RangeStep {
        if start > log.end {
            let may_skip = log.is_blank || follows_log_start;
            return if may_skip {
                RangeStep::Skip
            } else {
                RangeStep::Fail(Fault::Overtaken(start))
            };
        }
        if start == log.end {
            // The logs adjoin, and have no record in common.
            (self.phase, self.forgotten_epoch) = (Phase::Verified, log.last_epoch);
            let is_repeated = self.missing_since_ms.replace(now_ms).is_some();
            return if is_repeated { RangeStep::Retry } else { RangeStep::Refetch };
        }
        let lacks_records = self.phase == Phase::Diverging
            || end.is_some_and(|end| end < log.end)
            || log.last_epoch > Some(self.source_epoch);
        if !lacks_records {
            // Kafka also returns OFFSET_OUT_OF_RANGE if it cannot locate a tiered segment.
            self.missing_since_ms = None;
            return RangeStep::Retry;
        }
        // A fetch below the end would succeed if only one record is missing.
        self.phase = Phase::AwaitingSource;
        let since_ms = *self.missing_since_ms.get_or_insert(now_ms);
        if confirmed_ms.is_some_and(|at_ms| at_ms - since_ms >= TRUNCATION_GRACE_MS) {
            RangeStep::Fail(Fault::Truncated)
        } else {
            RangeStep::Retry
        }
    }

    /// Relies on equal ends and epochs if compaction has left the source no batch to compare.
    /// Called regularly while fetches succeed. Returns whether the position has changed.
    pub fn waive_comparison(&mut self, now_ms: i64) -> bool {
        let Phase::TailMissing { since_ms } = &mut self.phase else { return false };
        let is_due = now_ms - *since_ms.get_or_insert(now_ms) >= TAIL_GRACE_MS;
        if is_due {
            self.phase = Phase::Verified;
        }
        is_due
    }

    fn is_comparing(&self) -> bool {
        matches!(self.phase, Phase::Unverified | Phase::TailMissing { .. })
    }

    fn retry(&mut self, code: ErrorCode) -> CopyStep {
        *self = Self::new(self.source_epoch);
        CopyStep::Retry(code)
    }

    fn on_success(&mut self, log: &LocalLog, data: &PartitionData) -> CopyStep {
        self.missing_since_ms = None;
        if data.high_watermark < log.end {
            self.phase = Phase::AwaitingSource;
            return CopyStep::Refetch;
        }
        let records = data.records.as_ref().and_then(Records::bytes);
        let first = records.and_then(|records| BatchHeader::parse(records).ok());
        let overlaps = first.is_some_and(|first| first.base_offset < log.end);
        if !log.is_comparable() || (self.is_verified() && !overlaps) {
            self.phase = Phase::Verified;
            return CopyStep::Append;
        }
        let was_comparing = self.is_comparing();
        let lacks_tail = first.is_none() && data.high_watermark == log.end;
        self.phase = match self.phase {
            Phase::Unverified if lacks_tail => Phase::TailMissing { since_ms: None },
            phase @ Phase::TailMissing { .. } if lacks_tail => phase,
            _ => Phase::Unverified,
        };
        first.filter(|_| was_comparing).map_or(CopyStep::Refetch, CopyStep::Compare)
    }
}
