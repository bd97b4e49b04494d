//! Failures of remote reads.

use barnabas_partitions::{PartitionError, RemoteMiss};
use barnabas_runtime::disk::Overloaded;
use barnabas_tiered_storage::BucketError;

#[derive(Debug, thiserror::Error)]
pub(crate) enum LoadError {
    #[error(transparent)]
    Bucket(#[from] BucketError),
    #[error("{key} is corrupt ({reason}); restore the object, or delete its records")]
    Corrupt { key: String, reason: String },
    #[error("no remote segment of this log contains offset {0}; check barnabas.bucket.url")]
    Missing(i64),
    #[error(transparent)]
    Overloaded(#[from] Overloaded),
    #[error(transparent)]
    Partition(#[from] PartitionError),
}

impl From<LoadError> for RemoteMiss {
    fn from(error: LoadError) -> Self {
        Self::Failed(error.to_string().into())
    }
}
