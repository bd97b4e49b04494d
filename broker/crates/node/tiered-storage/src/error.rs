//! Errors of tiered storage.

use std::fmt::Display;

use barnabas_metadata::mixed::MixedClusterError;
use barnabas_objects::StoreError;
use barnabas_tiering::plan::MissingHistory;
use barnabas_tiering::{ClaimError, FormatError, ManifestError};

/// A failed operation on the cluster's bucket.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the error messages document the variants")]
pub enum BucketError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Claim(#[from] ClaimError),
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    #[error(transparent)]
    MissingHistory(#[from] MissingHistory),
    #[error(transparent)]
    Mixed(#[from] MixedClusterError),
    #[error("the first check of the bucket has not finished")]
    Connecting,
    #[error("cluster id {0} cannot be part of an object key: it must be URL-safe base64")]
    ClusterId(String),
    #[error("cannot use object {key}: {source}")]
    Format { key: String, source: FormatError },
    #[error("the segment is in the bucket of cluster {0}: set barnabas.restore.url to that bucket")]
    NoSource(String),
    #[error("cannot access local data: {0}")]
    Local(String),
}

impl BucketError {
    /// Whether an object is missing or corrupt, so that a retry cannot help.
    pub fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Store(StoreError::NotFound(_))
                | Self::Format { source: FormatError::Corrupt(_), .. }
        )
    }

    pub(crate) fn corrupt(key: &str, cause: impl Display) -> Self {
        Self::Format { key: key.to_owned(), source: FormatError::Corrupt(cause.to_string()) }
    }

    pub(crate) fn format(key: &str) -> impl FnOnce(FormatError) -> Self {
        move |source| Self::Format { key: key.to_owned(), source }
    }

    pub(crate) fn local(cause: impl Display) -> Self {
        Self::Local(cause.to_string())
    }
}
