//! Confluent's wire format: a zero byte, the schema id as a big-endian int32, then the payload.

/// The length of the magic byte and the schema id.
pub const PREFIX_BYTES: usize = 5;
const MAGIC: u8 = 0;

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

/// Prefixes `payload` with the magic byte and `id`.
pub fn frame(id: i32, payload: &[u8]) -> Vec<u8> {
    [&[MAGIC][..], &id.to_be_bytes(), payload].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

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
