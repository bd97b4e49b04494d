//! Errors of reading backups.

use std::fmt::Display;

use barnabas_backup_core::ContentError;
use barnabas_objects::StoreError;
use barnabas_tiering::FormatError;

/// A backup cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReadError {
    /// A request failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// An object is corrupt or has an unknown version.
    #[error("cannot read {key}: {cause}")]
    Content {
        /// The object's key.
        key: String,
        /// What is wrong with the object.
        cause: ContentError,
    },
    /// The prefix has no `cluster.json`.
    #[error("no cluster has used this bucket prefix: check the URL")]
    NoCluster,
    /// The catalog has no complete generation.
    #[error(
        "the bucket has no complete backup: check the URL and that backups are enabled, or wait \
         for the first one"
    )]
    NoBackup,
    /// The catalog does not have this generation.
    #[error("backup generation {0} does not exist or has expired: see `barnabas backup list`")]
    NoGeneration(u64),
    /// No backup has a topic with this name or id.
    #[error("topic {0} is not in the backup: see `barnabas backup list`")]
    NoTopic(String),
    /// Several topics have had this name.
    #[error("{count} topics have had the name {name}; specify one by its id: {newest}")]
    Ambiguous {
        /// The name.
        name: String,
        /// The number of topics.
        count: usize,
        /// Describes up to 10 of them.
        newest: String,
    },
    /// The topic's last backup has stale partitions, and the caller named no generation.
    #[error(
        "the topic's last backup is partial, with stale partitions {partitions}: to accept it, \
         specify generation {generation}"
    )]
    Partial {
        /// The partial generation.
        generation: u64,
        /// Up to 10 names.
        partitions: String,
    },
    /// The fingerprints of the keys differ.
    #[error("the backup is encrypted with key {expected}, not {given}: use the original key")]
    WrongKey {
        /// The fingerprint in the catalog.
        expected: String,
        /// The fingerprint of the caller's key.
        given: String,
    },
}

impl ReadError {
    /// Whether an object is missing or corrupt, so that a retry cannot help.
    pub fn is_damage(&self) -> bool {
        matches!(
            self,
            Self::Store(StoreError::NotFound(_))
                | Self::Content { cause: ContentError::Format(FormatError::Corrupt(_)), .. }
        )
    }

    /// The key of the missing or corrupt object, if that is the error.
    pub fn damaged_key(&self) -> Option<&str> {
        match self {
            Self::Store(StoreError::NotFound(key)) => Some(key),
            Self::Content { key, .. } if self.is_damage() => Some(key),
            _ => None,
        }
    }

    /// Whether the caller asked for a backup that does not exist, or must be more specific.
    pub fn is_no_match(&self) -> bool {
        matches!(
            self,
            Self::NoBackup
                | Self::NoGeneration(_)
                | Self::NoTopic(_)
                | Self::Ambiguous { .. }
                | Self::Partial { .. }
        )
    }

    pub(crate) fn corrupt(key: &str, cause: impl Display) -> Self {
        Self::content(key, FormatError::Corrupt(cause.to_string()))
    }

    /// The object `key` cannot be decoded.
    pub fn content(key: &str, cause: impl Into<ContentError>) -> Self {
        Self::Content { key: key.to_owned(), cause: cause.into() }
    }
}
