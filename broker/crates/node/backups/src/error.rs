//! Errors of the backup tasks.

use std::path::PathBuf;

use barnabas_backup_core::{ContentError, KeyError, KeyFileError};
use barnabas_backup_store::ReadError;
use barnabas_metadata::mixed::MixedClusterError;
use barnabas_objects::StoreError;
use barnabas_storage::DiskError;
use barnabas_tiered_storage::BucketError;

pub(crate) type Result<T> = std::result::Result<T, BackupError>;

/// A failed step. Every step is retried.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackupError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(transparent)]
    KeyFile(#[from] KeyFileError),
    #[error(transparent)]
    Mixed(#[from] MixedClusterError),
    #[error("cannot read the log: {0}")]
    Log(#[from] barnabas_storage::ReadError),
    #[error("cannot read a secret: {0}")]
    Disk(#[from] DiskError),
    #[error("{} does not exist: check barnabas.backup.secrets.dir", .0.display())]
    NoFile(PathBuf),
    #[error("the files in barnabas.backup.secrets.dir exceed {0} bytes: remove some")]
    SecretsTooLarge(u64),
    #[error("cannot get the current metadata: check the controller quorum")]
    NoController,
    #[error("some records are only in the restore source: wait until the cluster is independent")]
    NotIndependent,
    #[error("no complete batch starts at offset {0}")]
    NoBatch(i64),
    #[error(
        "referenced objects are missing, such as {0}: check the bucket's lifecycle rules; the next \
         backup uploads the records that brokers still have"
    )]
    Missing(String),
    #[error(
        "segments are damaged, such as {0}: the next backup uploads the records that brokers \
         still have; if the error stays, run `barnabas backup verify` and put the objects back"
    )]
    Damaged(String),
    #[error(
        "the older generation {0} needs the damaged object {1}: put the object back, or give the \
         generation up with `barnabas-broker purge-unreadable-backups --generation {0}`"
    )]
    OlderDamaged(u64, String),
    #[error(
        "a partition is not backed up, and nothing is deleted, while its manifest is unreadable: \
         put the object back, or else delete the partition's manifest.json or its topic: {0}"
    )]
    UnreadableManifest(BucketError),
    #[error("nothing was deleted, because {0} is in use but was selected: report this bug")]
    InUse(String),
    #[error(
        "nothing is deleted while a backup's topic list is unreadable: put the object back, or run \
         `barnabas-broker purge-unreadable-backups`: {0}"
    )]
    UnreadableList(ReadError),
    #[error("{0}: {1}")]
    Partition(String, Box<BackupError>),
}

impl BackupError {
    /// The error of an operation that reads a partition's manifest.
    pub(crate) fn of_manifest(error: BucketError) -> Self {
        if error.is_damage() { Self::UnreadableManifest(error) } else { error.into() }
    }

    /// Whether a partition's log or manifest is the cause, as opposed to the store.
    pub(crate) fn is_unreadable_partition(&self) -> bool {
        matches!(self, Self::Log(_) | Self::NoBatch(_) | Self::UnreadableManifest(_))
    }

    /// The object that makes a description unreadable.
    pub(crate) fn unreadable_key(&self) -> Option<&str> {
        match self {
            Self::UnreadableList(error) => error.damaged_key(),
            Self::UnreadableManifest(
                BucketError::Store(StoreError::NotFound(key)) | BucketError::Format { key, .. },
            ) => Some(key),
            _ => None,
        }
    }
}
