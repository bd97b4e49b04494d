//! The description of an uploaded segment.

use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::format::text;
use crate::layout::{Committer, ObjectId, ObjectKind, generation_prefix};

/// A leader epoch and its first offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EpochStart {
    /// The leader epoch.
    pub epoch: i32,
    /// The first offset of the epoch.
    pub start_offset: i64,
}

/// Identifies a batch by its content. Leader epochs repeat if the metadata goes back with the logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct BatchId {
    /// The batch's base offset.
    pub offset: i64,
    /// The CRC in its header.
    pub crc: u32,
}

/// The place of a segment in a pack, which is one object with small segments of many partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct PackSlot {
    /// The position of the batches. The index follows them.
    pub position: u64,
    /// The size of the whole pack.
    pub pack_bytes: u64,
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
    /// The last batch that the cleaner has not rewritten, if one is near the end. Releases before
    /// 0.6.0 do not store it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last_batch: Option<BatchId>,
    /// Set if a pack replaces the two objects. The committer and nonce of `id` then name the pack.
    /// Only backups reference packs; manifests never do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pack: Option<PackSlot>,
}

impl RemoteSegment {
    /// The key of the record batches.
    pub fn log_key(&self) -> String {
        self.key(ObjectKind::Log)
    }

    /// The key of the indexes and the producer state.
    pub fn index_key(&self) -> String {
        self.key(ObjectKind::Index)
    }

    /// The position of the record batches in their object.
    pub fn log_range(&self) -> Range<u64> {
        let start = self.pack.map_or(0, |slot| slot.position);
        start..start.saturating_add(self.log_bytes)
    }

    /// The position of the index in its object.
    pub fn index_range(&self) -> Range<u64> {
        let start = if self.pack.is_some() { self.log_range().end } else { 0 };
        start..start.saturating_add(self.index_bytes)
    }

    /// The size of the batches and the index.
    pub fn stored_bytes(&self) -> u64 {
        self.log_bytes.saturating_add(self.index_bytes)
    }

    /// The leader epoch of the last offset.
    pub fn last_epoch(&self) -> Option<i32> {
        self.epochs.last().map(|entry| entry.epoch)
    }

    /// Whether the objects are in the bucket from which the cluster `cluster_id` was restored.
    pub fn is_foreign(&self, cluster_id: &str) -> bool {
        self.id.cluster_id != cluster_id
    }

    fn key(&self, kind: ObjectKind) -> String {
        let ObjectId { cluster_id, committer, nonce, .. } = &self.id;
        match committer {
            Committer::Generation(number) if self.pack.is_some() => {
                format!("{}{nonce:016x}.pack", generation_prefix(cluster_id, *number))
            }
            _ => self.id.key(kind),
        }
    }
}
