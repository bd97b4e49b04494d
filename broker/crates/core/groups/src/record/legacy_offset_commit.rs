//! LegacyOffsetCommit (type 0): an offset as Kafka 0.8 wrote it; read only.

use barnabas_wire::{Message, Uuid};

use crate::committed_offset::{CommittedOffset, OffsetOrigin};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
pub(super) struct LegacyOffsetCommitKey {
    pub group: String,
    pub topic: String,
    pub partition: i32,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
pub struct LegacyOffsetCommitValue {
    /// The next offset to be consumed.
    pub offset: i64,
    /// The metadata string supplied by the client.
    pub metadata: String,
    pub commit_timestamp: i64,
}

impl From<LegacyOffsetCommitValue> for CommittedOffset {
    fn from(value: LegacyOffsetCommitValue) -> Self {
        Self {
            offset: value.offset,
            leader_epoch: -1,
            metadata: value.metadata,
            committed_ms: value.commit_timestamp,
            expires_ms: None,
            topic_id: Uuid::ZERO,
            origin: OffsetOrigin::Local,
        }
    }
}
