//! Share group records (types 10 to 15).

mod current;
mod group;
mod states;
#[cfg(test)]
mod tests;

pub(crate) use current::ShareAssignment;
pub(crate) use group::{ShareGroupEpoch, ShareSubscription};

use barnabas_wire::Decoder;
use bytes::Bytes;

use super::parts::{decode_group_key, decode_part_key, encode_group_record, encode_part_record};
use super::target::{TargetAssignmentValue, TargetEpoch};
use super::{Decoded, Record, RecordError, decode_value};
use crate::assignment::Partitions;
use crate::share_states::ShareStates;
use current::CurrentAssignmentValue;
use states::StatesValue;

pub(super) const MEMBER: i16 = 10;
const GROUP: i16 = 11;
const TARGET_EPOCH: i16 = 12;
const TARGET: i16 = 13;
const CURRENT: i16 = 14;
pub(super) const STATES: i16 = 15;

/// A share group record. A `None` value is a tombstone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShareRecord {
    /// A member's subscription.
    Member(String, Option<ShareSubscription>),
    /// The group epoch. A tombstone deletes the group.
    Group(Option<ShareGroupEpoch>),
    /// The target assignment is complete for an epoch.
    TargetEpoch(Option<TargetEpoch>),
    /// A member's target assignment.
    Target(String, Option<Partitions>),
    /// A member's current assignment.
    Current(String, Option<ShareAssignment>),
    /// The partitions for which the share coordinator keeps state.
    States(Option<ShareStates>),
}

impl ShareRecord {
    pub(crate) fn is_tombstone(&self) -> bool {
        match self {
            Self::Member(_, value) => value.is_none(),
            Self::Group(value) => value.is_none(),
            Self::TargetEpoch(value) => value.is_none(),
            Self::Target(_, value) => value.is_none(),
            Self::Current(_, value) => value.is_none(),
            Self::States(value) => value.is_none(),
        }
    }
}

pub(super) fn decode(
    record_type: i16,
    key: &mut Decoder,
    value: Option<Bytes>,
) -> Result<Decoded, RecordError> {
    let (group, member) = match record_type {
        GROUP | TARGET_EPOCH | STATES => (decode_group_key(key)?, String::new()),
        _ => decode_part_key(key)?,
    };
    let record = match record_type {
        MEMBER => decode_value(value)?.map(|value| ShareRecord::Member(member, value)),
        GROUP => decode_value(value)?.map(ShareRecord::Group),
        TARGET_EPOCH => decode_value(value)?.map(ShareRecord::TargetEpoch),
        TARGET => decode_value::<TargetAssignmentValue>(value)?
            .map(|value| ShareRecord::Target(member, value.map(Partitions::from))),
        CURRENT => decode_value::<CurrentAssignmentValue>(value)?
            .map(|value| ShareRecord::Current(member, value.map(ShareAssignment::from))),
        _ => decode_value::<StatesValue>(value)?
            .map(|value| ShareRecord::States(value.map(ShareStates::from))),
    };
    Ok(record.map_or_else(
        |version| Decoded::Unknown { record_type, version: Some(version) },
        |record| Decoded::Share { group, record },
    ))
}

/// Encodes a share group record.
pub(crate) fn share(group: &str, record: &ShareRecord) -> Result<Record, RecordError> {
    match record {
        ShareRecord::Member(member, value) => {
            encode_part_record(MEMBER, group, member, value.as_ref())
        }
        ShareRecord::Group(value) => encode_group_record(GROUP, group, value.as_ref()),
        ShareRecord::TargetEpoch(value) => encode_group_record(TARGET_EPOCH, group, value.as_ref()),
        ShareRecord::Target(member, value) => {
            let value = value.as_ref().map(TargetAssignmentValue::from);
            encode_part_record(TARGET, group, member, value.as_ref())
        }
        ShareRecord::Current(member, value) => {
            let value = value.as_ref().map(CurrentAssignmentValue::from);
            encode_part_record(CURRENT, group, member, value.as_ref())
        }
        ShareRecord::States(value) => {
            let value = value.as_ref().map(StatesValue::from);
            encode_group_record(STATES, group, value.as_ref())
        }
    }
}
