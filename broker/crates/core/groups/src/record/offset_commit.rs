//! OffsetCommit (type 1): an offset that a group committed for a partition.

use barnabas_wire::{Message, Uuid};

use crate::committed_offset::{CommittedOffset, OffsetOrigin};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
pub(super) struct OffsetCommitKey {
    pub group: String,
    pub topic: String,
    pub partition: i32,
}

/// The key of an offset in a deleted topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Message)]
#[message(versions = "0")]
pub struct RetainedKey {
    pub group: String,
    pub topic: String,
    /// The id of the deleted topic.
    pub topic_id: Uuid,
    pub partition: i32,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-4", flexible = "4+")]
pub struct OffsetCommitValue {
    /// The next offset to be consumed.
    pub offset: i64,
    /// Leader epoch of the last consumed record.
    #[field(versions = "3+", default = -1, ignorable)]
    pub leader_epoch: i32,
    /// The metadata string supplied by the client.
    pub metadata: String,
    pub commit_timestamp: i64,
    /// The explicit expiry time requested by the client, or -1.
    #[field(versions = "1", default = -1, ignorable)]
    pub expire_timestamp: i64,
    /// The topic id at commit time.
    #[field(versions = "4+", tag = 0, ignorable)]
    pub topic_id: Uuid,
    /// An [`OffsetOrigin`]. A Barnabas extension, which other readers skip.
    #[field(versions = "4+", tag = 20_000, ignorable)]
    pub origin: i8,
}

impl From<OffsetCommitValue> for CommittedOffset {
    fn from(value: OffsetCommitValue) -> Self {
        Self {
            offset: value.offset,
            leader_epoch: value.leader_epoch,
            metadata: value.metadata,
            committed_ms: value.commit_timestamp,
            expires_ms: (value.expire_timestamp != -1).then_some(value.expire_timestamp),
            topic_id: value.topic_id,
            origin: match value.origin {
                1 => OffsetOrigin::Synced,
                2 => OffsetOrigin::Released,
                _ => OffsetOrigin::Local,
            },
        }
    }
}

impl From<&CommittedOffset> for OffsetCommitValue {
    fn from(committed: &CommittedOffset) -> Self {
        Self {
            offset: committed.offset,
            leader_epoch: committed.leader_epoch,
            metadata: committed.metadata.clone(),
            commit_timestamp: committed.committed_ms,
            expire_timestamp: committed.expires_ms.unwrap_or(-1),
            topic_id: committed.topic_id,
            origin: committed.origin as i8,
        }
    }
}
