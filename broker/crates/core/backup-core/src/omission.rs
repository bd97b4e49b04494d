//! What a restored backup lacks.
//!
//! A restore stores one warning in the cluster's metadata, and no other record of this. The markers
//! below are therefore part of the stored format. Topic names have no spaces, so none contains one.

pub(crate) const STALE_PARTITIONS: &str = "stale partitions";
pub(crate) const NEWER_PARTIAL: &str = "newer but partial";

/// The most serious of the things that a restored backup lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Omission {
    /// The backup has only older data of some partitions.
    StalePartitions,
    /// The source has a newer backup, which is partial.
    NewerPartialBackup,
    /// Some topics were deleted before the backup.
    DeletedTopics,
}

impl Omission {
    /// Decodes a stored [warning](crate::Selection::warning).
    pub fn decode(stored: &str) -> Self {
        if stored.contains(STALE_PARTITIONS) {
            Self::StalePartitions
        } else if stored.contains(NEWER_PARTIAL) {
            Self::NewerPartialBackup
        } else {
            Self::DeletedTopics
        }
    }
}
