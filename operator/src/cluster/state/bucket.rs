//! The state of a cluster's bucket, backups and restore.

use barnabas_backup::BackupStatus;
use barnabas_tiering::restore_status::RestoreStatus;
use barnabas_tiering::status::TieringStatus;

/// What the nodes report.
#[derive(Clone, Debug, Default)]
pub(crate) struct BucketReports {
    /// One report per ready node, ordered by ID. Loaded only for the status.
    pub nodes: Vec<NodeReport>,
}

/// The responses of one node. Each is `None` if the node does not serve it or did not respond.
#[derive(Clone, Debug, Default)]
pub(crate) struct NodeReport {
    pub id: i32,
    pub tiering: Option<TieringStatus>,
    pub backup: Option<BackupStatus>,
    pub restore: Option<RestoreStatus>,
}

impl NodeReport {
    /// Decodes the warning that a restore stored in the cluster's metadata, which is the only
    /// record of what it lacks. Topic names have no spaces, so none is mistaken for a marker.
    pub(crate) fn restore_omission(&self) -> Option<RestoreOmission> {
        let stored = self.restore.as_ref()?.warning.as_ref()?;
        Some(if stored.contains("stale partitions") {
            RestoreOmission::StalePartitions
        } else if stored.contains("newer but partial") {
            RestoreOmission::NewerPartialBackup
        } else {
            RestoreOmission::DeletedTopics
        })
    }
}

/// The most serious of the things that a restored backup lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RestoreOmission {
    /// The backup has only older data of some partitions.
    StalePartitions,
    /// The source has a newer backup, which is partial.
    NewerPartialBackup,
    /// Some topics were deleted before the backup.
    DeletedTopics,
}
