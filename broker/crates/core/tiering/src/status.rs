//! The JSON that a broker serves on its probe and metrics port, for the operator and for users.

use serde::{Deserialize, Serialize};

/// The HTTP path of [`TieringStatus`]. A node without a bucket responds with 404.
pub const PATH: &str = "/tiered-storage";

/// The time without progress after which a partition with pending work is stalled.
pub const STALLED_AFTER_MS: i64 = 45_000;

/// The time after which a partition that waits for a transaction or for its leader is stalled:
/// the default `transaction.max.timeout.ms`.
pub const BLOCKED_AFTER_MS: i64 = 15 * 60_000;

/// The maximum length of [`TieringStatus::stalled`].
pub const STALLED_LISTED_MAX: usize = 20;

/// The state of tiered storage on one broker. Serving it makes no request to the store.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct TieringStatus {
    /// Whether the broker may write to the bucket.
    pub bucket: BucketState,
    /// Why the bucket is not ready.
    pub message: Option<String>,
    /// The size of the remote segments of the partitions that the broker leads.
    pub remote_bytes: u64,
    /// The size of the segments that are due for upload.
    pub pending_bytes: u64,
    /// The number of partitions whose pending work has made no progress for [`STALLED_AFTER_MS`],
    /// or that have been blocked for [`BLOCKED_AFTER_MS`].
    pub stalled_partitions: usize,
    /// The partitions that have been stalled the longest, longest first.
    pub stalled: Vec<StalledPartition>,
}

/// Whether a broker may write to its bucket.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum BucketState {
    /// The first check has not finished.
    #[default]
    Connecting,
    /// The prefix belongs to this cluster.
    Ready,
    /// The check failed and is being retried.
    Unavailable,
    /// The prefix belongs to another cluster.
    ClaimedByOtherCluster,
}

/// A partition whose uploads make no progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct StalledPartition {
    /// The topic name.
    pub topic: String,
    /// The index within the topic.
    pub partition: i32,
    /// The time since the last progress.
    pub stalled_ms: i64,
    /// The size of the segments that are due for upload.
    pub pending_bytes: u64,
    /// The last error, or what the partition waits for.
    pub error: Option<String>,
}
