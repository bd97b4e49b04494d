//! One followed partition.

use crate::ids::LeaderEpoch;

/// The fetch position of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    /// The leader epoch under which this broker follows.
    pub leader_epoch: LeaderEpoch,
    /// The end of the follower's log.
    pub offset: i64,
    /// Epoch of the last record before `offset`; -1 for none.
    pub last_epoch: LeaderEpoch,
    /// The start of the follower's log.
    pub log_start_offset: i64,
    /// The follower's high watermark if it needs immediate updates, otherwise `i64::MAX`.
    pub high_watermark: i64,
    /// How far the follower has compacted its log, or [`crate::UNKNOWN_OFFSET`].
    pub cleaned_offset: i64,
}

/// The outcome of a fetch for one partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionFetchOutcome {
    /// Success, with or without records.
    Fetched,
    /// The logs diverge. Holds the leader's diverging epoch and its end offset.
    Diverging(LeaderEpoch, i64),
    /// The partition returned an error.
    Failed(FetchFailure),
}

/// Errors of a fetch, by what the follower does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchFailure {
    /// OFFSET_OUT_OF_RANGE: the follower's log ends outside of the leader's.
    OutOfRange,
    /// OFFSET_MOVED_TO_TIERED_STORAGE: the next records are only in the bucket.
    Tiered,
    /// FENCED_LEADER_EPOCH: metadata with a newer leader is on the way.
    Fenced,
    /// Any other error, such as a leader that is not ready. Retried after a backoff.
    Retriable,
}

/// The action that the caller must take for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchTask {
    /// Append the records, update the high watermark and log start offset, then call
    /// [`super::Fetcher::update_position`].
    Store,
    /// Truncate the log to [`crate::truncation`] of this epoch and end offset, then report.
    Truncate(LeaderEpoch, i64),
    /// Query the leader's log bounds, restart at its start or truncate to its end, then report.
    Reset,
    /// Continue the log after a remote segment, then report.
    Bootstrap,
    /// No action. Fetching resumes after a backoff or in the next leader epoch.
    Nothing,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct FollowedPartition {
    pub(super) position: FetchPosition,
    pub(super) state: FetchState,
    pub(super) failures: u32,
    /// See [`super::Fetcher::try_bootstrap`].
    pub(super) has_tried_bootstrap: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FetchState {
    Fetching,
    Delayed {
        until_ms: i64,
    },
    /// Throttled. `ticket` is the position in the wait queue.
    Held {
        ticket: u64,
    },
    /// The position is not durable yet, and a fetch would acknowledge it.
    Syncing,
    /// The caller is truncating or resetting the log.
    Busy,
    Failed,
}

impl FollowedPartition {
    pub(super) fn new(position: FetchPosition) -> Self {
        Self { position, state: FetchState::Fetching, failures: 0, has_tried_bootstrap: false }
    }

    pub(super) fn is_ready(&self) -> bool {
        self.state == FetchState::Fetching
    }
}
