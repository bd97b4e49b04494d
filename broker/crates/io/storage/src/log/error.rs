//! Log errors.

use std::path::PathBuf;

use barnabas_records::BatchError;

use crate::disk::DiskError;
use crate::index::IndexError;
use crate::producer::ProducerError;
use crate::segment::{AppendFailure, RecoverError, WalkError};

/// A failure to open, flush or truncate a log.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// Synced data is corrupt. The log is left unchanged, since the rest may be valid.
    #[error("{} is corrupt at position {position}: {reason}", dir.display())]
    Corrupt {
        /// The segment if it is known, or else the partition directory.
        dir: PathBuf,
        /// Byte position in the segment.
        position: u64,
        /// The validation error.
        reason: BatchError,
    },
    /// A disk operation failed.
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The log does not reach [`OpenOptions::required_end`](super::OpenOptions::required_end).
    #[error("the log ends too early, at offset {0}")]
    Incomplete(i64),
    /// An earlier sync failed, so the on-disk state is unknown until restart.
    #[error("the log failed before and is offline until a restart")]
    Offline,
    /// The requested offset is not in the log.
    #[error("offset {offset} is not in {start}..={end}")]
    OutOfRange {
        /// The requested offset.
        offset: i64,
        /// The log start offset.
        start: i64,
        /// The log end offset.
        end: i64,
    },
}

/// A rejected or failed append.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum AppendError {
    /// The batches are malformed (Kafka: `CORRUPT_MESSAGE`).
    #[error("invalid batch: {0}")]
    Batch(#[from] BatchError),
    /// A disk operation failed (Kafka: `KAFKA_STORAGE_ERROR`).
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// An earlier sync failed (Kafka: `KAFKA_STORAGE_ERROR`).
    #[error("the log failed before and is offline until a restart")]
    Offline,
    /// A replicated batch starts below the log's end.
    #[error("batch starts at offset {offset}, the log ends at {end}")]
    OffsetOutOfOrder {
        /// The batch's base offset.
        offset: i64,
        /// The log end offset.
        end: i64,
    },
    /// Producer state validation failed.
    #[error(transparent)]
    Producer(#[from] ProducerError),
    /// The batches exceed `segment.bytes` (Kafka: `RECORD_LIST_TOO_LARGE`).
    #[error("{bytes} bytes exceed the segment size of {max}")]
    TooLarge {
        /// Total size of the batches.
        bytes: u64,
        /// `segment.bytes`.
        max: u64,
    },
}

/// A read failed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The records are damaged (Kafka: `KAFKA_STORAGE_ERROR`, which clients retry).
    #[error("the log is corrupt at position {position}: {reason}")]
    Corrupt {
        /// Byte position in the segment.
        position: u64,
        /// The validation error.
        reason: BatchError,
    },
    /// A disk operation failed (Kafka: `KAFKA_STORAGE_ERROR`).
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The offset is below the log's start or above its end (Kafka: `OFFSET_OUT_OF_RANGE`).
    #[error("offset {offset} is not in {start}..={end}")]
    OutOfRange {
        /// The requested offset.
        offset: i64,
        /// The log start offset.
        start: i64,
        /// The log end offset.
        end: i64,
    },
    /// The offset is in the log, but only in the bucket.
    #[error("offset {offset} is in tiered storage; the local log starts at {local_start}")]
    Remote {
        /// The requested offset.
        offset: i64,
        /// The local start offset.
        local_start: i64,
    },
}

/// A log was not cleaned, or only in part.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CleanError {
    /// The log was truncated, deleted or moved, or the caller aborted. The log is intact.
    #[error("the cleaning was interrupted")]
    Interrupted,
    /// The log is corrupt or a disk operation failed.
    #[error(transparent)]
    Log(#[from] LogError),
}

/// A repair has failed. The log is as it was, unless it has failed too.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum RepairError {
    /// The copy is damaged.
    #[error("the copy has an invalid batch: {0}")]
    Batch(#[from] BatchError),
    /// The log was truncated, deleted or moved, or has more damage than was known.
    #[error("the repair was interrupted")]
    Interrupted,
    /// A disk operation failed.
    #[error(transparent)]
    Log(#[from] LogError),
    /// The copy has other records than this log had.
    #[error("the copy does not match this log at offset {0}")]
    Mismatch(i64),
}

impl LogError {
    /// Whether stored bytes are invalid or unreadable.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        matches!(self, Self::Corrupt { .. }) || self.disk().is_some_and(DiskError::is_unreadable)
    }

    /// The underlying disk error, if any.
    #[must_use]
    pub fn disk(&self) -> Option<&DiskError> {
        if let Self::Disk(error) = self { Some(error) } else { None }
    }
}

impl AppendError {
    /// The underlying disk error, if any.
    #[must_use]
    pub fn disk(&self) -> Option<&DiskError> {
        if let Self::Disk(error) = self { Some(error) } else { None }
    }
}

impl ReadError {
    /// The underlying disk error, if any.
    #[must_use]
    pub fn disk(&self) -> Option<&DiskError> {
        if let Self::Disk(error) = self { Some(error) } else { None }
    }
}

impl From<WalkError> for ReadError {
    fn from(error: WalkError) -> Self {
        match error {
            WalkError::Disk(error) => Self::Disk(error),
            WalkError::Invalid { position, reason } => Self::Corrupt { position, reason },
        }
    }
}

impl LogError {
    pub(super) fn from_walk(dir: PathBuf, error: WalkError) -> Self {
        match error {
            WalkError::Disk(error) => Self::Disk(error),
            WalkError::Invalid { position, reason } => Self::Corrupt { dir, position, reason },
        }
    }

    pub(super) fn from_recovery(dir: PathBuf, error: RecoverError) -> Self {
        match error {
            RecoverError::Walk(error) => Self::from_walk(dir, error),
            RecoverError::Incomplete(end) => Self::Incomplete(end),
            RecoverError::Corrupt { position, reason, .. } => {
                Self::Corrupt { dir, position, reason }
            }
        }
    }
}

impl From<AppendFailure> for AppendError {
    fn from(failure: AppendFailure) -> Self {
        Self::Disk(failure.error)
    }
}

/// Extracts the disk error from a failure to read a freshly rebuilt index.
pub(super) fn index_failed(error: IndexError) -> Option<DiskError> {
    match error {
        IndexError::Disk(error) => Some(error),
        IndexError::Corrupt { .. } => None,
    }
}

impl From<DiskError> for CleanError {
    fn from(error: DiskError) -> Self {
        Self::Log(error.into())
    }
}

impl From<DiskError> for RepairError {
    fn from(error: DiskError) -> Self {
        Self::Log(error.into())
    }
}

impl From<CleanError> for RepairError {
    fn from(error: CleanError) -> Self {
        match error {
            CleanError::Interrupted => Self::Interrupted,
            CleanError::Log(error) => Self::Log(error),
        }
    }
}
