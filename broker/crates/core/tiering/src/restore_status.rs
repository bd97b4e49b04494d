//! The response of `GET /restore`.

use serde::{Deserialize, Serialize};

/// The path of the status on the HTTP listener.
pub const PATH: &str = "/restore";

/// One node's view of a cluster restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct RestoreStatus {
    /// The progress of the whole cluster.
    pub phase: RestorePhase,
    /// The cluster that wrote the backup, once a generation is pinned.
    pub source_cluster_id: Option<String>,
    /// The pinned generation.
    pub generation: Option<u64>,
    /// The recovery point, in milliseconds since the Unix epoch.
    pub backup_time_ms: Option<i64>,
    /// Whether the restore includes credentials.
    pub credentials_restored: bool,
    /// The partitions of the cluster that no replica has loaded yet.
    pub loading_partitions: usize,
    /// What delays this node's part of the restore. The node keeps retrying.
    pub error: Option<String>,
    /// Names the topics that the backup lacks because they were deleted before it.
    pub warning: Option<String>,
    /// Names the topics with records past their retention. Only on the controller that restored
    /// the metadata, until it restarts.
    pub retention_warning: Option<String>,
}

/// The progress of a cluster restore.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RestorePhase {
    /// Waiting for the source or for brokers.
    #[default]
    Pending,
    /// ACLs, credentials, configs and topics are being created.
    Metadata,
    /// The metadata is complete, and clients are rejected until the listeners are released.
    Held,
    /// Clients are served. Some records are only in the source.
    Serving,
    /// The source is no longer needed.
    Independent,
    /// The cluster already had topics, so nothing is restored.
    Refused,
}
