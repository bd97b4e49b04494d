//! Follower log truncation (KIP-101, KIP-595, `AbstractFetcherThread.getOffsetTruncationState`).

use crate::ids::LeaderEpoch;

/// A log's leader epoch history.
pub trait LogEpochs {
    /// The largest known epoch up to `epoch` and its end offset, if any.
    fn end_of(&self, epoch: LeaderEpoch) -> Option<(LeaderEpoch, i64)>;

    /// The next offset to be written.
    fn end_offset(&self) -> i64;
}

/// The truncation offset for the diverging epoch and end offset in `leader`.
///
/// If the follower lacks that epoch, it truncates only to the end of its next lower epoch, which it
/// sends in the next fetch.
#[must_use]
pub fn truncation(leader: (LeaderEpoch, i64), log: &dyn LogEpochs) -> i64 {
    let (leader_epoch, leader_end) = leader;
    let end = log.end_offset();
    match log.end_of(leader_epoch) {
        Some((epoch, local_end)) if epoch == leader_epoch => local_end.min(leader_end).min(end),
        Some((_, local_end)) => local_end.min(end),
        None => leader_end.min(end),
    }
    .max(0)
}

/// A follower's recovery from OFFSET_OUT_OF_RANGE (`AbstractFetcherThread.fetchOffsetAndTruncate`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutOfRangeAction {
    /// Truncate to this offset: an unclean election chose a leader with a shorter log.
    Truncate(i64),
    /// Truncate fully and restart at this offset: retention overtook the follower.
    StartAt(i64),
    /// Continue: the offset is in range again.
    Continue,
}

impl OutOfRangeAction {
    /// Compares the follower's log end with the leader's log bounds.
    #[must_use]
    pub fn new(local_end: i64, leader_start: i64, leader_end: i64) -> Self {
        if leader_end < local_end {
            Self::Truncate(leader_end)
        } else if leader_start > local_end {
            Self::StartAt(leader_start)
        } else {
            Self::Continue
        }
    }
}
