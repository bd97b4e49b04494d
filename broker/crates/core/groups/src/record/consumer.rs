//! Consumer group records (types 3 to 8, and 16).

mod current;
mod group;
mod member;
#[cfg(test)]
mod tests;

pub(crate) use group::{GroupEpoch, MatchedTopics};
pub(crate) use member::{ClassicMember, ClassicProtocol, MemberSubscription};

use barnabas_wire::Decoder;
use bytes::Bytes;

use super::parts::{decode_group_key, decode_part_key, encode_group_record, encode_part_record};
use super::target::{TargetAssignmentValue, TargetEpoch};
use super::{Decoded, Record, RecordError, decode_value};
use crate::assignment::{CurrentAssignment, Partitions};
use current::CurrentAssignmentValue;

pub(super) const GROUP: i16 = 3;
pub(super) const TOPIC_METADATA: i16 = 4;
pub(super) const MEMBER: i16 = 5;
pub(super) const TARGET_EPOCH: i16 = 6;
pub(super) const TARGET: i16 = 7;
pub(super) const CURRENT: i16 = 8;
pub(super) const PATTERN: i16 = 16;

/// The tagged fields of a KIP-848 member: count 1, tag 0, size 1, null.
const NULL_CLASSIC_MEMBER: &[u8] = &[1, 0, 1, 0];

/// A consumer group record. A `None` value is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConsumerRecord {
    /// The group epoch. A tombstone deletes the group.
    Group(Option<GroupEpoch>),
    /// Whether the topic metadata record of Apache Kafka before 4.1 is present. Only its tombstone
    /// is ever written.
    TopicMetadata(bool),
    /// A member's subscription.
    Member(String, Option<MemberSubscription>),
    /// The target assignment is complete for an epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's target assignment.
    Target(String, Option<Partitions>),
    /// A member's current assignment.
    Current(String, Option<CurrentAssignment>),
    /// The topics that match a regular expression.
    Pattern(String, Option<MatchedTopics>),
}

impl ConsumerRecord {
    pub(crate) fn is_tombstone(&self) -> bool {
        match self {
            Self::Group(value) => value.is_none(),
            Self::TopicMetadata(exists) => !exists,
            Self::Member(_, value) => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target(_, value) => value.is_none(),
            Self::Current(_, value) => value.is_none(),
            Self::Pattern(_, value) => value.is_none(),
        }
    }
}

pub(super) fn decode(
    record_type: i16,
    key: &mut Decoder,
    value: Option<Bytes>,
) -> Result<Decoded, RecordError> {
    let (group, part) = match record_type {
        GROUP | TOPIC_METADATA | TARGET_EPOCH => (decode_group_key(key)?, String::new()),
        _ => decode_part_key(key)?,
    };
    let record = match record_type {
        GROUP => decode_value(value)?.map(ConsumerRecord::Group),
        TOPIC_METADATA => Ok(ConsumerRecord::TopicMetadata(value.is_some())),
        MEMBER => decode_value(value)?.map(|value| ConsumerRecord::Member(part, value)),
        TARGET_EPOCH => decode_value(value)?.map(ConsumerRecord::TargetEpoch),
        TARGET => decode_value::<TargetAssignmentValue>(value)?
            .map(|value| ConsumerRecord::Target(part, value.map(Partitions::from))),
        CURRENT => decode_value::<CurrentAssignmentValue>(value)?
            .map(|value| ConsumerRecord::Current(part, value.map(CurrentAssignment::from))),
        _ => decode_value(value)?.map(|value| ConsumerRecord::Pattern(part, value)),
    };
    Ok(record.map_or_else(
        |version| Decoded::Unknown { record_type, version: Some(version) },
        |record| Decoded::Consumer { group, record },
    ))
}

/// Encodes a consumer group record as Kafka does.
pub(crate) fn consumer(group: &str, record: &ConsumerRecord) -> Result<Record, RecordError> {
    match record {
        ConsumerRecord::Group(value) => encode_group_record(GROUP, group, value.as_ref()),
        ConsumerRecord::TopicMetadata(_) => {
            encode_group_record::<GroupEpoch>(TOPIC_METADATA, group, None)
        }
        ConsumerRecord::Member(member, value) => {
            let mut encoded = encode_part_record(MEMBER, group, member, value.as_ref())?;
            if value.as_ref().is_some_and(|it| it.classic_member_metadata.is_none()) {
                // The last byte is the count of tagged fields, which is 0.
                let tag = |it: Bytes| [&it[..it.len() - 1], NULL_CLASSIC_MEMBER].concat().into();
                encoded.value = encoded.value.map(tag);
            }
            Ok(encoded)
        }
        ConsumerRecord::TargetEpoch(value) => {
            encode_group_record(TARGET_EPOCH, group, value.as_ref())
        }
        ConsumerRecord::Target(member, value) => {
            let value = value.as_ref().map(TargetAssignmentValue::from);
            encode_part_record(TARGET, group, member, value.as_ref())
        }
        ConsumerRecord::Current(member, value) => {
            let value = value.as_ref().map(CurrentAssignmentValue::from);
            encode_part_record(CURRENT, group, member, value.as_ref())
        }
        ConsumerRecord::Pattern(pattern, value) => {
            encode_part_record(PATTERN, group, pattern, value.as_ref())
        }
    }
}
