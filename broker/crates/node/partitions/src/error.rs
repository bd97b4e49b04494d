//! Partition errors and their Kafka error codes.

use std::sync::Arc;

use barnabas_records::ValidationError;
use barnabas_records::validation::RecordFault;
use barnabas_replication::{EpochError, NotEnoughReplicas};
use barnabas_storage::{AppendError, DiskError, LogError, ProducerError, ReadError};
use barnabas_wire::ErrorCode;

/// An error from an operation on a partition.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PartitionError {
    /// The log cannot be appended to.
    #[error(transparent)]
    Append(#[from] AppendError),
    /// The leader's log is empty, and may have to continue after records in the bucket.
    #[error("the leader has not read the partition's manifest in the bucket yet")]
    AwaitsManifest,
    /// A truncation needs earlier records, which are damaged.
    #[error("the truncation waits for the repair of earlier records")]
    AwaitsRepair,
    /// Remote records cannot be read (Kafka: `KAFKA_STORAGE_ERROR`, which clients retry).
    #[error("failed to read from the bucket: {0}")]
    Bucket(Arc<str>),
    /// The client's leader epoch does not match.
    #[error(transparent)]
    Epoch(#[from] EpochError),
    /// The topic id does not match the log's.
    #[error("the partition belongs to a topic with another id")]
    InconsistentTopicId,
    /// The topic may become writable (Kafka: `NOT_ENOUGH_REPLICAS`, which clients retry).
    #[error("a cluster link is claiming or releasing the topic; try again")]
    LinkTransition,
    /// The log cannot be changed.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The records are remote, but the broker has no bucket.
    #[error("the records are in a bucket; set barnabas.bucket.url on this broker")]
    NoBucket,
    /// Too few replicas are in sync for acks=all.
    #[error(transparent)]
    NotEnoughReplicas(#[from] NotEnoughReplicas),
    /// The volume is full (Kafka: `KAFKA_STORAGE_ERROR`, which clients retry).
    #[error("there is no space for more records")]
    NoSpace,
    /// This broker does not lead the partition.
    #[error("this broker does not lead the partition")]
    NotLeader,
    /// The log directory failed (Kafka: `KAFKA_STORAGE_ERROR`).
    #[error("the log directory is offline")]
    Offline,
    /// The condition of an append no longer holds.
    #[error("the partition has changed since the append was prepared")]
    Outdated,
    /// The offset is not (yet) in the log.
    #[error("the offset is out of range")]
    OutOfRange,
    /// Only a cluster link writes the topic (Kafka: `POLICY_VIOLATION`).
    #[error("the topic is a read-only copy; write to its source, or promote its cluster link")]
    ReadOnly,
    /// The reader has too many reads queued (Kafka: `KAFKA_STORAGE_ERROR`, which clients retry).
    #[error("too many reads are waiting for the disk; check the volume's throughput")]
    ReadQueueFull,
    /// The log cannot be read.
    #[error(transparent)]
    Read(#[from] ReadError),
    /// The produced records are invalid.
    #[error(transparent)]
    Validation(#[from] ValidationError),
}

impl PartitionError {
    /// The error code for the client.
    #[must_use]
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Append(error) => append_code(error),
            Self::Epoch(EpochError::Fenced) => ErrorCode::FENCED_LEADER_EPOCH,
            Self::Epoch(_) => ErrorCode::UNKNOWN_LEADER_EPOCH,
            Self::InconsistentTopicId => ErrorCode::INCONSISTENT_TOPIC_ID,
            Self::Log(LogError::OutOfRange { .. }) | Self::OutOfRange => {
                ErrorCode::OFFSET_OUT_OF_RANGE
            }
            Self::AwaitsRepair
            | Self::Bucket(_)
            | Self::NoBucket
            | Self::Log(_)
            | Self::NoSpace
            | Self::Offline
            | Self::ReadQueueFull => ErrorCode::KAFKA_STORAGE_ERROR,
            Self::LinkTransition | Self::NotEnoughReplicas(_) => ErrorCode::NOT_ENOUGH_REPLICAS,
            Self::AwaitsManifest | Self::NotLeader | Self::Outdated => {
                ErrorCode::NOT_LEADER_OR_FOLLOWER
            }
            Self::Read(error) => read_code(error),
            Self::ReadOnly => ErrorCode::POLICY_VIOLATION,
            Self::Validation(error) => validation_code(error),
        }
    }

    /// The underlying disk error, if any.
    #[must_use]
    pub fn disk(&self) -> Option<&DiskError> {
        match self {
            Self::Append(error) => error.disk(),
            Self::Log(error) => error.disk(),
            Self::Read(error) => error.disk(),
            _ => None,
        }
    }

    /// Whether the cause is a full volume.
    #[must_use]
    pub fn is_out_of_space(&self) -> bool {
        matches!(self, Self::NoSpace) || self.disk().is_some_and(DiskError::is_full)
    }

    /// Whether the requested records are damaged.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Read(ReadError::Corrupt { .. }))
    }

    /// Whether this is a broker-side error that the caller should log. Damaged logs, full and
    /// offline directories and the bucket are excluded because they log their own state.
    #[must_use]
    pub fn is_internal(&self) -> bool {
        let already_logged = matches!(
            self,
            Self::Bucket(_)
                | Self::Offline
                | Self::Append(AppendError::Offline)
                | Self::Log(LogError::Offline)
        );
        let code = self.code();
        let fails =
            matches!(code, ErrorCode::KAFKA_STORAGE_ERROR | ErrorCode::UNKNOWN_SERVER_ERROR);
        fails && !already_logged && !self.is_out_of_space() && !self.is_damage()
    }
}

impl From<DiskError> for PartitionError {
    fn from(error: DiskError) -> Self {
        Self::Log(error.into())
    }
}

fn append_code(error: &AppendError) -> ErrorCode {
    match error {
        AppendError::Batch(_) => ErrorCode::CORRUPT_MESSAGE,
        AppendError::Producer(error) => match error {
            ProducerError::CoordinatorFenced { .. } => ErrorCode::TRANSACTION_COORDINATOR_FENCED,
            ProducerError::InvalidEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
            ProducerError::InvalidTxnState { .. } => ErrorCode::INVALID_TXN_STATE,
            ProducerError::OutOfOrderSequence { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            _ => ErrorCode::UNKNOWN_SERVER_ERROR,
        },
        AppendError::TooLarge { .. } => ErrorCode::RECORD_LIST_TOO_LARGE,
        AppendError::Disk(_) | AppendError::Offline => ErrorCode::KAFKA_STORAGE_ERROR,
        _ => ErrorCode::UNKNOWN_SERVER_ERROR,
    }
}

fn read_code(error: &ReadError) -> ErrorCode {
    match error {
        ReadError::Corrupt { .. } | ReadError::Disk(_) => ErrorCode::KAFKA_STORAGE_ERROR,
        ReadError::OutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
        ReadError::Remote { .. } => ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE,
        _ => ErrorCode::UNKNOWN_SERVER_ERROR,
    }
}

fn validation_code(error: &ValidationError) -> ErrorCode {
    match error {
        ValidationError::Corrupt(_) => ErrorCode::CORRUPT_MESSAGE,
        ValidationError::TooLarge { .. } => ErrorCode::MESSAGE_TOO_LARGE,
        ValidationError::UnsupportedCompression => ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
        ValidationError::Records(faults) => {
            let by_time = faults.iter().any(|(_, fault)| *fault != RecordFault::MissingKey);
            if by_time { ErrorCode::INVALID_TIMESTAMP } else { ErrorCode::INVALID_RECORD }
        }
        _ => ErrorCode::INVALID_RECORD,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_errors_are_retriable_and_logged_once() {
        for already_logged in [
            PartitionError::NoSpace,
            PartitionError::Offline,
            PartitionError::Log(LogError::Offline),
        ] {
            assert_eq!(already_logged.code(), ErrorCode::KAFKA_STORAGE_ERROR);
            assert!(!already_logged.is_internal(), "the log directory logs it");
        }
        assert!(
            PartitionError::NoSpace.is_out_of_space() && !PartitionError::Offline.is_out_of_space()
        );
    }
}
