//! The state of a cluster's bucket, backups and restore.

use barnabas_backup_core::BackupStatus;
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
