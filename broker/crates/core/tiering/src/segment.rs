//! The description of an uploaded segment.

use serde::{Deserialize, Serialize};

use crate::format::text;
use crate::layout::{ObjectId, ObjectKind};

/// A leader epoch and its first offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EpochStart {
    /// The leader epoch.
    pub epoch: i32,
    /// The first offset of the epoch.
    pub start_offset: i64,
}

/// An immutable run of whole batches in the bucket: a `.log` and an `.index` object.
///
/// As in a compacted log, not every offset in the range needs to have a record.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RemoteSegment {
    /// The location of both objects.
    #[serde(with = "text")]
    pub id: ObjectId,
    /// The first offset.
    pub base_offset: i64,
    /// The offset after the last one.
    pub end_offset: i64,
    /// The size of the `.log` object.
    pub log_bytes: u64,
    /// The CRC-32C of the `.log` object.
    pub log_crc: u32,
    /// The size of the `.index` object.
    pub index_bytes: u64,
    /// The CRC-32C of the `.index` object.
    pub index_crc: u32,
    /// The largest record timestamp, or -1.
    pub max_timestamp_ms: i64,
    /// The wall time of the upload.
    pub uploaded_ms: i64,
    /// The leader epochs of the offsets in the segment, ascending.
    pub epochs: Vec<EpochStart>,
}

impl RemoteSegment {
    /// The key of the record batches.
    pub fn log_key(&self) -> String {
        self.id.key(ObjectKind::Log)
    }

    /// The key of the indexes and the producer state.
    pub fn index_key(&self) -> String {
        self.id.key(ObjectKind::Index)
    }

    /// The leader epoch of the last offset.
    pub fn last_epoch(&self) -> Option<i32> {
        self.epochs.last().map(|entry| entry.epoch)
    }

    /// Whether the objects are in the bucket from which the cluster `cluster_id` was restored.
    pub fn is_foreign(&self, cluster_id: &str) -> bool {
        self.id.cluster_id != cluster_id
    }
}
