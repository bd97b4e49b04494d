//! Records about a group in which the coordinator assigns. Their keys name the group, and perhaps a
//! part of it.

use barnabas_wire::{DecodeError, Decoder, Message};

use super::{Record, RecordError, encode};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
struct GroupKey {
    group: String,
}

/// Names a member or a regular expression of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
struct PartKey {
    group: String,
    part: String,
}

/// The key of a record about a group, without its type.
pub(super) fn group_of(key: &mut Decoder) -> Result<String, DecodeError> {
    Ok(GroupKey::decode(key, 0)?.group)
}

/// The key of a record about a part of a group, without its type: both names.
pub(super) fn part_of(key: &mut Decoder) -> Result<(String, String), DecodeError> {
    let PartKey { group, part } = PartKey::decode(key, 0)?;
    Ok((group, part))
}

/// A record about a group.
pub(super) fn of_group<V: Message>(
    record_type: i16,
    group: &str,
    value: Option<&V>,
) -> Result<Record, RecordError> {
    let key = encode(record_type, &GroupKey { group: group.to_owned() }, 0)?;
    Ok(Record { key, value: value.map(|value| encode(0, value, 0)).transpose()? })
}

/// A record about a part of a group.
pub(super) fn of_part<V: Message>(
    record_type: i16,
    (group, part): (&str, &str),
    value: Option<&V>,
) -> Result<Record, RecordError> {
    let key = PartKey { group: group.to_owned(), part: part.to_owned() };
    let key = encode(record_type, &key, 0)?;
    Ok(Record { key, value: value.map(|value| encode(0, value, 0)).transpose()? })
}
