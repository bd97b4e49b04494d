//! Share coordinator errors and their Kafka error codes.

use barnabas_wire::ErrorCode;

/// The reason that a share state request was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StateError {
    /// The partition has a newer leader.
    #[error("the leader epoch is older than that of the last reader")]
    FencedLeaderEpoch,
    /// The state has been reinitialized.
    #[error("the state epoch is older than that of the share partition")]
    FencedStateEpoch,
    /// The group coordinator initializes the state before members get the partition.
    #[error(
        "the share partition is not initialized: the group coordinator must initialize it first"
    )]
    Uninitialized,
    /// The state batches do not fit in one record.
    #[error("the state does not fit in a record: max.message.bytes of the topic is too small")]
    TooLarge,
}

impl StateError {
    /// Kafka's error code.
    #[must_use]
    pub fn code(self) -> ErrorCode {
        match self {
            Self::FencedLeaderEpoch => ErrorCode::FENCED_LEADER_EPOCH,
            Self::FencedStateEpoch => ErrorCode::FENCED_STATE_EPOCH,
            Self::Uninitialized => ErrorCode::INVALID_REQUEST,
            Self::TooLarge => ErrorCode::UNKNOWN_SERVER_ERROR,
        }
    }
}
