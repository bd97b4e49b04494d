//! Errors of restores.

use barnabas_backup_core::KeyFileError;
use barnabas_backup_store::ReadError;
use barnabas_controller::ApiError;
use barnabas_partitions::PartitionError;
use barnabas_tiered_storage::BucketError;
use barnabas_wire::ErrorCode;

use crate::context::LOST_OBJECTS;

/// A failed step of a restore.
#[derive(Debug, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages document the variants")]
pub enum RestoreError {
    #[error("{prefix}{0}", prefix = if .0.is_no_match() { "" } else { "cannot read the backup: " })]
    Backup(#[from] ReadError),
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error(transparent)]
    Controller(#[from] ApiError),
    #[error("cannot write the log: {0}")]
    Log(#[from] PartitionError),
    #[error("no controller is active")]
    NoController,
    #[error("the controller did not elect this replica: {0}")]
    NotElected(ErrorCode),
    #[error("the restore is not finished: set barnabas.restore.url again")]
    NoSource,
    #[error("the backup has this cluster's id: format the new cluster with another id")]
    SameClusterId,
    #[error(transparent)]
    Key(#[from] KeyFileError),
    #[error("object {0} is corrupt: find an intact generation with `barnabas backup verify`")]
    Corrupt(String),
    #[error(
        "{0}: put the object back, find an intact generation with `barnabas backup verify`, or \
         give up its records by listing it in {LOST_OBJECTS}"
    )]
    Damaged(ReadError),
    #[error(
        "the lost offsets are too few to abort the open transactions: to give up the next records \
         too, add {0} to {LOST_OBJECTS}"
    )]
    NarrowGap(String),
    #[error("the backup lacks this partition: delete the topic")]
    MissingPartition,
    #[error(
        "{0} has no leader: start its last in-sync replica or, if that volume is lost, run an \
         unclean election to load the partition again"
    )]
    Offline(String),
    #[error("the log is offline: check the broker's log directories")]
    NoReplica,
}

impl RestoreError {
    /// The error code for a client that restores a topic.
    #[must_use]
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::Backup(error) if error.is_no_match() => ErrorCode::RESOURCE_NOT_FOUND,
            _ => ErrorCode::KAFKA_STORAGE_ERROR,
        }
    }
}
