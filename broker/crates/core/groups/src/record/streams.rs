//! Streams group records (types 17 and 19 to 23).

mod current;
mod group;
mod member;
mod target;
#[cfg(test)]
mod tests;

pub(crate) use group::{AssignmentConfig, StreamsEpoch, StreamsTopology};
pub(crate) use member::StreamsMember;

use barnabas_wire::Decoder;
use bytes::Bytes;

use super::parts::{decode_group_key, decode_part_key, encode_group_record, encode_part_record};
use super::target::TargetEpoch;
use super::{Decoded, Record, RecordError, decode_value};
use crate::tasks::{CurrentTasks, Roles, Tasks};
use current::CurrentTasksValue;
use target::TargetTasksValue;

pub(super) const GROUP: i16 = 17;
pub(super) const MEMBER: i16 = 19;
pub(super) const TARGET_EPOCH: i16 = 20;
pub(super) const TARGET: i16 = 21;
pub(super) const CURRENT: i16 = 22;
pub(super) const TOPOLOGY: i16 = 23;

/// A streams group record. A `None` value is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamsRecord {
    /// The group epoch. A tombstone deletes the group.
    Group(Option<StreamsEpoch>),
    /// The application's topology.
    Topology(Option<StreamsTopology>),
    /// A member's metadata.
    Member(String, Option<StreamsMember>),
    /// The target assignment is complete for an epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's target assignment.
    Target(String, Option<Roles<Tasks>>),
    /// A member's current assignment.
    Current(String, Option<CurrentTasks>),
}

impl StreamsRecord {
    pub(crate) fn is_tombstone(&self) -> bool {
        match self {
            Self::Group(value) => value.is_none(),
            Self::Topology(value) => value.is_none(),
            Self::Member(_, value) => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target(_, value) => value.is_none(),
            Self::Current(_, value) => value.is_none(),
        }
    }
}

pub(super) fn decode(
    record_type: i16,
    key: &mut Decoder,
    value: Option<Bytes>,
) -> Result<Decoded, RecordError> {
    let (group, member) = match record_type {
        GROUP | TARGET_EPOCH | TOPOLOGY => (decode_group_key(key)?, String::new()),
        _ => decode_part_key(key)?,
    };
    let record = match record_type {
        GROUP => decode_value(value)?.map(StreamsRecord::Group),
        TOPOLOGY => decode_value(value)?.map(StreamsRecord::Topology),
        MEMBER => decode_value(value)?.map(|value| StreamsRecord::Member(member, value)),
        TARGET_EPOCH => decode_value(value)?.map(StreamsRecord::TargetEpoch),
        TARGET => decode_value::<TargetTasksValue>(value)?
            .map(|value| StreamsRecord::Target(member, value.map(Roles::from))),
        _ => decode_value::<CurrentTasksValue>(value)?
            .map(|value| StreamsRecord::Current(member, value.map(CurrentTasks::from))),
    };
    Ok(record.map_or_else(
        |version| Decoded::Unknown { record_type, version: Some(version) },
        |record| Decoded::Streams { group, record },
    ))
}

/// Encodes a streams group record.
pub(crate) fn streams(group: &str, record: &StreamsRecord) -> Result<Record, RecordError> {
    match record {
        StreamsRecord::Group(value) => encode_group_record(GROUP, group, value.as_ref()),
        StreamsRecord::Topology(value) => encode_group_record(TOPOLOGY, group, value.as_ref()),
        StreamsRecord::Member(member, value) => {
            encode_part_record(MEMBER, group, member, value.as_ref())
        }
        StreamsRecord::TargetEpoch(value) => {
            encode_group_record(TARGET_EPOCH, group, value.as_ref())
        }
        StreamsRecord::Target(member, value) => {
            let value = value.as_ref().map(TargetTasksValue::from);
            encode_part_record(TARGET, group, member, value.as_ref())
        }
        StreamsRecord::Current(member, value) => {
            let value = value.as_ref().map(CurrentTasksValue::from);
            encode_part_record(CURRENT, group, member, value.as_ref())
        }
    }
}
