//! Record keys shared by consumer, share and streams groups. A key has the group id and optionally
//! a part: a member id or regular expression.

use barnabas_wire::{DecodeError, Decoder, Message};

use super::{Record, RecordError, encode};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
struct GroupKey {
    group: String,
}

/// The key of a per-member or per-pattern record.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
struct PartKey {
    group: String,
    part: String,
}

/// Decodes the group id that follows the record type.
pub(super) fn decode_group_key(key: &mut Decoder) -> Result<String, DecodeError> {
    Ok(GroupKey::decode(key, 0)?.group)
}

/// Decodes the group id and part that follow the record type.
pub(super) fn decode_part_key(key: &mut Decoder) -> Result<(String, String), DecodeError> {
    let PartKey { group, part } = PartKey::decode(key, 0)?;
    Ok((group, part))
}

/// Encodes a group-level record.
pub(super) fn encode_group_record<V: Message>(
    record_type: i16,
    group: &str,
    value: Option<&V>,
) -> Result<Record, RecordError> {
    let key = encode(record_type, &GroupKey { group: group.to_owned() }, 0)?;
    Ok(Record { key, value: value.map(|value| encode(0, value, 0)).transpose()? })
}

/// Encodes a per-member or per-pattern record.
pub(super) fn encode_part_record<V: Message>(
    record_type: i16,
    group: &str,
    part: &str,
    value: Option<&V>,
) -> Result<Record, RecordError> {
    let key = PartKey { group: group.to_owned(), part: part.to_owned() };
    let key = encode(record_type, &key, 0)?;
    Ok(Record { key, value: value.map(|value| encode(0, value, 0)).transpose()? })
}
