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

use super::batches::is_same_batch;
use super::fault::Fault;

/// How long a source leader must lack copied records, and remain the leader, to count as
/// truncated. A deposed leader may lack them, too.
const TRUNCATION_GRACE_MS: i64 = 10_000;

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

/// What to do with one partition of a fetch response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyStep {
    /// Append the records, if there are any.
    Append,
    /// Pass this header and that of the copy's last batch to [`Cursor::compare`].
    Compare(BatchHeader),
    /// Ask the source leader for its log start offset, and call [`Cursor::on_log_start`].
    FindLogStart,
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
    ConfirmLeader,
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
            offset: log.end - i64::from(self.phase == Phase::Unverified && log.has_tail),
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
            ErrorCode::NONE if diverges_at >= log.end && log.has_tail => {
                (self.phase, self.forgotten_epoch) = (Phase::Unverified, log.last_epoch);
                CopyStep::Refetch
            }
            ErrorCode::NONE | ErrorCode::OFFSET_OUT_OF_RANGE => {
                self.phase = Phase::AwaitingSource;
                CopyStep::FindLogStart
            }
            code => self.retry(code),
        }
    }

    /// Compares the source's batch at the copy's last offset with the copy's batch, if compaction
    /// has left one.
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
        let is_prefix = if source.base_offset >= log.end {
            // The source has compacted the batch away.
            log.last_epoch.is_none_or(|epoch| epoch <= source.partition_leader_epoch)
        } else {
            source.next_offset() == log.end && local.is_none_or(|it| is_same_batch(it, source))
        };
        if !is_prefix {
            return Err(Fault::Truncated);
        }
        self.phase = Phase::Verified;
        Ok(())
    }

    /// Handles the source's log start offset. `confirmed_ms` is the last time at which the source's
    /// brokers agreed on this leader.
    pub fn on_log_start(
        &mut self,
        log: &LocalLog,
        start: i64,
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
            return RangeStep::Refetch;
        }
        let since_ms = *self.missing_since_ms.get_or_insert(now_ms);
        if confirmed_ms.is_some_and(|at_ms| at_ms - since_ms >= TRUNCATION_GRACE_MS) {
            RangeStep::Fail(Fault::Truncated)
        } else {
            RangeStep::ConfirmLeader
        }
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
        if !log.has_tail || (self.is_verified() && !overlaps) {
            self.phase = Phase::Verified;
            return CopyStep::Append;
        }
        let before = std::mem::replace(&mut self.phase, Phase::Unverified);
        first.filter(|_| before == Phase::Unverified).map_or(CopyStep::Refetch, CopyStep::Compare)
    }
}
