//! What delayed requests wait for in one partition (`DelayedFetch`, `DelayedProduce`).
//!
//! `K` is the caller's key or handle for the partition.

use crate::LeaderEpoch;
use crate::partition::{Ack, LogEnds};

/// What moved log ends mean to one reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// Nothing that the reader can see.
    None,
    /// A new high watermark, which can wait for the next response.
    HighWatermark,
    /// Bytes that count towards `min_bytes`; at least one.
    Bytes(u64),
}

/// How far a fetch may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchBound {
    /// A follower: to the log's end.
    LogEnd,
    /// A consumer: to the high watermark.
    HighWatermark,
    /// A `read_committed` consumer behind an open transaction: no growth counts, and it must read
    /// again when the last stable offset moves.
    LastStable,
    /// A follower that serves consumers: reads to the log end, and also completes when the high
    /// watermark moves.
    Both,
}

impl FetchBound {
    /// What this reader gains between two states of a log.
    #[must_use]
    pub fn growth(self, before: &LogEnds, after: &LogEnds) -> Growth {
        let has_committed = after.high_watermark > before.high_watermark;
        let end = |ends: &LogEnds| match self {
            Self::HighWatermark | Self::LastStable => {
                (ends.high_watermark, ends.bytes.high_watermark_bytes)
            }
            Self::LogEnd | Self::Both => (ends.end_offset, ends.bytes.log_end_bytes),
        };
        let ((from, from_bytes), (until, until_bytes)) = (end(before), end(after));
        if self == Self::Both && has_committed {
            Growth::Bytes(u64::MAX)
        } else if self != Self::LastStable && until > from {
            // Records that were in the log when it was opened have no counted bytes.
            Growth::Bytes(until_bytes.saturating_sub(from_bytes).max(1))
        } else if has_committed {
            Growth::HighWatermark
        } else {
            Growth::None
        }
    }
}

/// One partition of a waiting produce.
#[derive(Debug)]
pub struct WaitingProduce<K> {
    /// The key of the partition whose high watermark the produce waits for.
    pub partition: K,
    /// The leader epoch of the append.
    pub leader_epoch: LeaderEpoch,
    /// The high watermark that acknowledges the append (exclusive end of the batch).
    pub required_offset: i64,
}

/// The result for one partition of a delayed produce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AckOutcome {
    /// All in-sync replicas have the records.
    Acknowledged,
    /// NOT_ENOUGH_REPLICAS_AFTER_APPEND: the record is in the log of too few replicas.
    NotEnoughReplicas,
    /// NOT_LEADER_OR_FOLLOWER: this broker stopped leading the partition.
    LeadershipLost,
    /// REQUEST_TIMED_OUT.
    TimedOut,
}

impl AckOutcome {
    /// The outcome of an append, unless it is pending.
    #[must_use]
    pub fn of(ack: Ack) -> Option<Self> {
        match ack {
            Ack::Done => Some(Self::Acknowledged),
            Ack::NotEnoughReplicas => Some(Self::NotEnoughReplicas),
            Ack::NotLeader => Some(Self::LeadershipLost),
            Ack::Pending => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::partition::ReadableBytes;

    fn ends(end_offset: u32, high_watermark: u32) -> LogEnds {
        let [log_end_bytes, high_watermark_bytes] =
            [end_offset, high_watermark].map(|offset| 80 * u64::from(offset));
        let bytes = ReadableBytes { log_end_bytes, high_watermark_bytes };
        LogEnds { end_offset: end_offset.into(), high_watermark: high_watermark.into(), bytes }
    }

    #[test]
    fn counts_bytes_up_to_bound() {
        for (bound, on_append, on_commit) in [
            (FetchBound::HighWatermark, Growth::None, Growth::Bytes(80)),
            (FetchBound::LastStable, Growth::None, Growth::HighWatermark),
            (FetchBound::LogEnd, Growth::Bytes(160), Growth::HighWatermark),
            (FetchBound::Both, Growth::Bytes(160), Growth::Bytes(u64::MAX)),
        ] {
            assert_eq!(bound.growth(&ends(0, 0), &ends(2, 0)), on_append, "{bound:?}");
            assert_eq!(bound.growth(&ends(2, 0), &ends(2, 1)), on_commit, "{bound:?}");
            assert_eq!(bound.growth(&ends(2, 1), &ends(2, 1)), Growth::None, "{bound:?}");
        }
    }

    #[test]
    fn records_from_before_a_restart_count() {
        let committed = LogEnds { high_watermark: 2, ..ends(2, 0) };
        assert_eq!(FetchBound::HighWatermark.growth(&ends(2, 0), &committed), Growth::Bytes(1));
    }
}
