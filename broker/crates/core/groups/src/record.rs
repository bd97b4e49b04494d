//! The records of `__consumer_offsets`, byte-compatible with Kafka.
//!
//! A key is an int16 record type followed by its fields. A value is an int16 version followed by
//! its fields. A null value is a tombstone.

mod consumer;
mod group_metadata;
mod legacy_offset_commit;
mod offset_commit;
mod parts;
mod share;
mod streams;
mod target;
#[cfg(test)]
mod tests;

pub(crate) use consumer::{
    ClassicMember, ClassicProtocol, ConsumerRecord, GroupEpoch, MatchedTopics, MemberSubscription,
};
pub use group_metadata::{GroupMetadataValue as GroupMetadata, MemberMetadata};
pub(crate) use offset_commit::RetainedKey;
pub(crate) use share::{ShareAssignment, ShareGroupEpoch, ShareRecord, ShareSubscription};
pub(crate) use streams::{
    AssignmentConfig, StreamsEpoch, StreamsMember, StreamsRecord, StreamsTopology,
};
pub(crate) use target::TargetEpoch;

pub(crate) use consumer::consumer;
pub(crate) use share::share;
pub(crate) use streams::streams;

use barnabas_wire::{DecodeError, Decoder, EncodeError, Encoder, Message};
use bytes::Bytes;

use crate::committed_offset::CommittedOffset;
use group_metadata::{GroupMetadataKey, GroupMetadataValue};
use legacy_offset_commit::{LegacyOffsetCommitKey, LegacyOffsetCommitValue};
use offset_commit::{OffsetCommitKey, OffsetCommitValue};

/// One record to be appended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// Type and key.
    pub key: Bytes,
    /// Version and value; `None` is a tombstone.
    pub value: Option<Bytes>,
}

/// A decoded record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decoded {
    /// An offset commit or deletion.
    Offset {
        /// The id of the group that the offset belongs to.
        group: String,
        /// The topic of the committed offset.
        topic: String,
        /// The partition of the committed offset.
        partition: i32,
        /// The offset, or `None` for a tombstone.
        committed: Option<CommittedOffset>,
    },
    /// An offset in a deleted topic, which a restore brings back.
    Retained {
        /// The group and the partition.
        key: RetainedKey,
        /// The offset, or `None` for a tombstone.
        committed: Option<CommittedOffset>,
    },
    /// A classic group record.
    Group {
        /// The id of the classic group.
        group: String,
        /// The group metadata, or `None` for a tombstone.
        metadata: Option<GroupMetadata>,
    },
    /// A consumer group record (KIP-848).
    Consumer {
        /// The id of the consumer group.
        group: String,
        /// The record contents.
        record: ConsumerRecord,
    },
    /// A share group record (KIP-932).
    Share {
        /// The id of the share group.
        group: String,
        /// The record contents.
        record: ShareRecord,
    },
    /// A streams group record (KIP-1071).
    Streams {
        /// The id of the streams group.
        group: String,
        /// The record contents.
        record: StreamsRecord,
    },
    /// An unknown record type or version, which is skipped.
    Unknown {
        /// The record type.
        record_type: i16,
        /// The value's version, if there is a value.
        version: Option<i16>,
    },
}

/// A record that cannot be read or written.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordError {
    /// The bytes are not a valid record.
    #[error("malformed group record: {0}")]
    Malformed(#[from] DecodeError),
    /// A value does not fit in the record.
    #[error("failed to encode group record: {0}")]
    Unwritable(#[from] EncodeError),
}

const LEGACY_OFFSET_COMMIT: i16 = 0;
const OFFSET_COMMIT: i16 = 1;
const GROUP_METADATA: i16 = 2;
/// A Barnabas extension, which other readers skip.
const RETAINED_OFFSET: i16 = 20_000;

/// The versions that Kafka 4.3 writes.
const OFFSET_COMMIT_VERSION: i16 = 4;
const OFFSET_COMMIT_VERSION_WITH_EXPIRY: i16 = 1;
const GROUP_METADATA_VERSION: i16 = 3;

/// Decodes a record.
///
/// # Errors
///
/// Fails with [`RecordError::Malformed`] if the key or value is invalid.
pub fn decode(key: Bytes, value: Option<Bytes>) -> Result<Decoded, RecordError> {
    let mut key = Decoder::new(key);
    let record_type = i16::from_be_bytes(key.array()?);
    match record_type {
        LEGACY_OFFSET_COMMIT => {
            let LegacyOffsetCommitKey { group, topic, partition } = Message::decode(&mut key, 0)?;
            let value = decode_value::<LegacyOffsetCommitValue>(value)?;
            Ok(value.map_or_else(
                |version| Decoded::Unknown { record_type, version: Some(version) },
                |value| {
                    let committed = value.map(CommittedOffset::from);
                    Decoded::Offset { group, topic, partition, committed }
                },
            ))
        }
        OFFSET_COMMIT => {
            let OffsetCommitKey { group, topic, partition } = Message::decode(&mut key, 0)?;
            let value = decode_value::<OffsetCommitValue>(value)?;
            Ok(value.map_or_else(
                |version| Decoded::Unknown { record_type, version: Some(version) },
                |value| {
                    let committed = value.map(CommittedOffset::from);
                    Decoded::Offset { group, topic, partition, committed }
                },
            ))
        }
        RETAINED_OFFSET => {
            let key = Message::decode(&mut key, 0)?;
            Ok(decode_value::<OffsetCommitValue>(value)?.map_or_else(
                |version| Decoded::Unknown { record_type, version: Some(version) },
                |value| Decoded::Retained { key, committed: value.map(CommittedOffset::from) },
            ))
        }
        GROUP_METADATA => {
            let GroupMetadataKey { group } = Message::decode(&mut key, 0)?;
            let value = decode_value::<GroupMetadataValue>(value)?;
            Ok(value.map_or_else(
                |version| Decoded::Unknown { record_type, version: Some(version) },
                |metadata| Decoded::Group { group, metadata },
            ))
        }
        consumer::GROUP..=consumer::CURRENT | consumer::PATTERN => {
            consumer::decode(record_type, &mut key, value)
        }
        share::MEMBER..=share::STATES => share::decode(record_type, &mut key, value),
        streams::GROUP | streams::MEMBER..=streams::TOPOLOGY => {
            streams::decode(record_type, &mut key, value)
        }
        _ => {
            let version = value.map(|value| Decoder::new(value).array()).transpose()?;
            Ok(Decoded::Unknown { record_type, version: version.map(i16::from_be_bytes) })
        }
    }
}

/// Encodes an offset commit, or a tombstone for `None`.
pub(crate) fn offset(
    group: &str,
    topic: &str,
    partition: i32,
    committed: Option<&CommittedOffset>,
) -> Result<Record, RecordError> {
    let key = OffsetCommitKey { group: group.to_owned(), topic: topic.to_owned(), partition };
    Ok(Record { key: encode(OFFSET_COMMIT, &key, 0)?, value: offset_value(committed)? })
}

/// Encodes an offset in a deleted topic, or a tombstone for `None`.
pub(crate) fn retained(
    key: &RetainedKey,
    committed: Option<&CommittedOffset>,
) -> Result<Record, RecordError> {
    Ok(Record { key: encode(RETAINED_OFFSET, key, 0)?, value: offset_value(committed)? })
}

fn offset_value(committed: Option<&CommittedOffset>) -> Result<Option<Bytes>, RecordError> {
    committed
        .map(|committed| {
            let version = if committed.expires_ms.is_some() {
                OFFSET_COMMIT_VERSION_WITH_EXPIRY
            } else {
                OFFSET_COMMIT_VERSION
            };
            encode(version, &OffsetCommitValue::from(committed), version)
        })
        .transpose()
}

/// Encodes classic group metadata, or a tombstone for `None`.
pub(crate) fn group(group: &str, metadata: Option<&GroupMetadata>) -> Result<Record, RecordError> {
    let key = GroupMetadataKey { group: group.to_owned() };
    let value = metadata
        .map(|metadata| encode(GROUP_METADATA_VERSION, metadata, GROUP_METADATA_VERSION))
        .transpose()?;
    Ok(Record { key: encode(GROUP_METADATA, &key, 0)?, value })
}

fn encode(prefix: i16, message: &impl Message, version: i16) -> Result<Bytes, RecordError> {
    let mut encoder = Encoder::new();
    encoder.put(&prefix.to_be_bytes());
    message.encode(&mut encoder, version)?;
    Ok(encoder.into_bytes())
}

/// Decodes a value. The inner `Err` holds an unsupported version.
fn decode_value<V: Message>(value: Option<Bytes>) -> Result<Result<Option<V>, i16>, RecordError> {
    let Some(value) = value else { return Ok(Ok(None)) };
    let mut decoder = Decoder::new(value);
    let version = i16::from_be_bytes(decoder.array()?);
    if !V::VERSIONS.contains(version) {
        return Ok(Err(version));
    }
    Ok(Ok(Some(V::decode(&mut decoder, version)?)))
}
