//! Why the coordinator refuses a request about a share partition, and Kafka's code for it.

use barnabas_wire::ErrorCode;

/// A refused request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StateError {
    /// Another broker leads the partition by now.
    #[error("the leader epoch is older than that of the last reader")]
    FencedLeaderEpoch,
    /// The state was initialized anew since.
    #[error("the state epoch is older than that of the share partition")]
    FencedStateEpoch,
    /// The group coordinator initializes the state before members get the partition.
    #[error("the share partition is not initialized: the group coordinator has to do that first")]
    Uninitialized,
    /// More runs of records than fit in a record of the log.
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
