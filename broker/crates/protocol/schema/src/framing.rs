//! Confluent's wire format: a zero byte, the schema id as a big-endian int32, then the payload.
//! Newer serializers can put the id, or a GUID, in a record header instead.

use std::borrow::Cow;
use std::fmt;

/// The record header that identifies the schema of the key.
pub const KEY_HEADER: &str = "__key_schema_id";
/// The record header that identifies the schema of the value.
pub const VALUE_HEADER: &str = "__value_schema_id";
/// The length of the magic byte and the schema id.
pub const PREFIX_BYTES: usize = 5;
const MAGIC: u8 = 0;
const GUID_MAGIC: u8 = 1;

/// How a record identifies its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaId {
    /// Unique within a context.
    Id(i32),
    /// A hash of the schema, the same in all contexts.
    Guid([u8; 16]),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Id(id) => write!(f, "{id}"),
            Self::Guid(bytes) => bytes.iter().enumerate().try_for_each(|(index, byte)| {
                write!(f, "{}{byte:02x}", if matches!(index, 4 | 6 | 8 | 10) { "-" } else { "" })
            }),
        }
    }
}

/// The data does not start with a magic byte and a schema id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the data does not start with a schema id: use a Schema Registry serializer")]
pub struct FramingError;

/// Splits a record's key or value into schema id and payload.
#[inline]
pub fn split(data: &[u8]) -> Result<(i32, &[u8]), FramingError> {
    match data.split_first_chunk::<PREFIX_BYTES>() {
        Some(([MAGIC, id @ ..], payload)) => Ok((i32::from_be_bytes(*id), payload)),
        _ => Err(FramingError),
    }
}

/// Splits the value of a schema id header into the id and Protobuf's message indexes.
pub fn split_header(header: &[u8]) -> Result<(SchemaId, &[u8]), FramingError> {
    match header.split_first_chunk::<17>() {
        Some(([GUID_MAGIC, guid @ ..], indexes)) => Ok((SchemaId::Guid(*guid), indexes)),
        _ => split(header).map(|(id, indexes)| (SchemaId::Id(id), indexes)),
    }
}

/// The value of the last header called `name`. A null value cancels earlier ones.
pub fn last_header<'a>(
    headers: impl Iterator<Item = (&'a [u8], Option<&'a [u8]>)>,
    name: &str,
) -> Option<&'a [u8]> {
    headers.filter(|(key, _)| *key == name.as_bytes()).last()?.1
}

/// The schema and payload of a key or value. `header` is the record's last [`KEY_HEADER`] or
/// [`VALUE_HEADER`]. As in Confluent's deserializers, data with a header has no prefix.
pub fn locate<'a>(
    header: Option<&[u8]>,
    data: &'a [u8],
) -> Result<(SchemaId, Cow<'a, [u8]>), FramingError> {
    match header.map(split_header).transpose()? {
        Some((id, [])) => Ok((id, data.into())),
        Some((id, indexes)) => Ok((id, [indexes, data].concat().into())),
        None => split(data).map(|(id, payload)| (SchemaId::Id(id), payload.into())),
    }
}

/// The results of [`locate`] to try in turn. The prefix follows a header, because a stream
/// processor may have copied the header from its input.
pub fn candidates<'a>(header: Option<&[u8]>, data: &'a [u8]) -> Vec<(SchemaId, Cow<'a, [u8]>)> {
    let prefix = header.and(split(data).ok()).filter(|(id, _)| *id > 0);
    let prefix = prefix.map(|(id, payload)| (SchemaId::Id(id), Cow::Borrowed(payload)));
    locate(header, data).into_iter().chain(prefix).collect()
}

/// Prefixes `payload` with the magic byte and `id`.
pub fn frame(id: i32, payload: &[u8]) -> Vec<u8> {
    [&[MAGIC][..], &id.to_be_bytes(), payload].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn prefers_header_to_prefix() {
        let (data, header) = (frame(7, b"x"), Vec::from_iter(1..=18));
        assert_eq!(locate(None, &data), Ok((SchemaId::Id(7), b"x".into())));
        assert_eq!(locate(Some(&frame(8, b"")), &data), Ok((SchemaId::Id(8), data[..].into())));
        let (id, payload) = locate(Some(&header), b"x").unwrap();
        assert_eq!(id.to_string(), "02030405-0607-0809-0a0b-0c0d0e0f1011");
        assert_eq!(*payload, *b"\x12x");
        assert_eq!(locate(Some(&header[..16]), &data), Err(FramingError));
    }

    #[test]
    fn uses_last_header_even_if_null() {
        let headers = [("a", Some("1")), ("b", Some("2")), ("a", Some("3")), ("b", None)];
        let headers = headers.map(|(key, value)| (key.as_bytes(), value.map(str::as_bytes)));
        let found = ["a", "b", "c"].map(|name| last_header(headers.into_iter(), name));
        assert_eq!(found, [Some(&b"3"[..]), None, None]);
    }

    #[test]
    fn round_trips_id_and_payload() {
        assert_eq!(frame(258, b"x"), b"\0\0\0\x01\x02x");
        assert_eq!(split(b"\0\0\0\x01\x02x"), Ok((258, &b"x"[..])));
        assert_eq!(split(&frame(1, b"")), Ok((1, &b""[..])));
    }

    #[test]
    fn rejects_short_data_and_other_magic_bytes() {
        for data in [&b""[..], b"\0\0\0\0", b"\x01\0\0\0\x01", b"{\"a\":1}"] {
            assert_eq!(split(data), Err(FramingError));
        }
    }
}
