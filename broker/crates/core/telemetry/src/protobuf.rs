//! Schemaless, field-by-field protobuf encoding and decoding.

use std::mem;

/// Maximum length of a varint.
const VARINT_BYTES_MAX: usize = 10;
/// The wire type of strings, bytes and messages.
const LENGTH_DELIMITED: u32 = 2;

/// The input is not a valid protobuf message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

/// The fields of a message, in their order.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

/// A field of a message.
pub(crate) struct Field<'a> {
    /// The field number and wire type.
    tag: u32,
    pub(crate) content: &'a [u8],
    /// The raw field, including its tag.
    pub(crate) raw: &'a [u8],
}

impl Field<'_> {
    /// Whether this is a length-delimited field with the given number.
    pub(crate) fn has_number(&self, number: u8) -> bool {
        self.tag == tag(number)
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = Result<Field<'a>, Malformed>;

    fn next(&mut self) -> Option<Self::Item> {
        // Stop iterating after an error.
        let message = mem::take(&mut self.0);
        if message.is_empty() {
            return None;
        }
        Some(read(message).map(|(field, after)| {
            self.0 = after;
            field
        }))
    }
}

/// Reads one field and returns it with the remaining input.
fn read(message: &[u8]) -> Result<(Field<'_>, &[u8]), Malformed> {
    let (tag, after) = read_varint(message)?;
    let tag = u32::try_from(tag).map_err(|_| Malformed)?;
    let (len, after) = match tag & 7 {
        0 => (after.len() - read_varint(after)?.1.len(), after),
        1 => (8, after),
        LENGTH_DELIMITED => {
            let (len, after) = read_varint(after)?;
            (usize::try_from(len).map_err(|_| Malformed)?, after)
        }
        5 => (4, after),
        _ => return Err(Malformed),
    };
    let (content, after) = after.split_at_checked(len).ok_or(Malformed)?;
    let whole = &message[..message.len() - after.len()];
    Ok((Field { tag, content, raw: whole }, after))
}

/// Reads a varint and returns it with the remaining input.
fn read_varint(bytes: &[u8]) -> Result<(u64, &[u8]), Malformed> {
    let mut number = 0;
    for (index, byte) in bytes.iter().enumerate().take(VARINT_BYTES_MAX) {
        number |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok((number, &bytes[index + 1..]));
        }
    }
    Err(Malformed)
}

/// Encodes a length-delimited field.
pub(crate) fn field(number: u8, content: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(content.len() + VARINT_BYTES_MAX);
    put_varint(tag(number).into(), &mut out);
    put_varint(content.len() as u64, &mut out);
    out.extend_from_slice(content);
    out
}

fn tag(number: u8) -> u32 {
    u32::from(number) << 3 | LENGTH_DELIMITED
}

fn put_varint(mut number: u64, out: &mut Vec<u8>) {
    while number >= 0x80 {
        out.push((number & 0x7f) as u8 | 0x80);
        number >>= 7;
    }
    out.push(number as u8);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The contents of all fields.
    fn contents(message: &[u8]) -> Result<Vec<&[u8]>, Malformed> {
        Fields(message).map(|field| field.map(|field| field.content)).collect()
    }

    #[test]
    fn parses_all_wire_types() {
        let message = [0x08, 0x96, 1, 0x11, 1, 2, 3, 4, 5, 6, 7, 8, 0x1a, 1, 9, 0x25, 1, 2, 3, 4];
        let expected: [&[u8]; 4] = [&[0x96, 1], &[1, 2, 3, 4, 5, 6, 7, 8], &[9], &[1, 2, 3, 4]];
        assert_eq!(contents(&message), Ok(expected.to_vec()));
        let long = field(3, &[7; 300]);
        assert_eq!(contents(&long), Ok(vec![&[7; 300][..]]));
    }

    #[test]
    fn rejects_truncated_fields_and_unknown_wire_types() {
        // The last case has a field number that truncates to 1 in 32 bits.
        let malformed: [&[u8]; 6] = [
            &[0x08],
            &[0x0d, 1],
            &[0x0a, 2, 0],
            &[0x0b],
            &[0xff; 11],
            &[0x8a, 128, 128, 128, 16, 0],
        ];
        for message in malformed {
            assert_eq!(contents(message), Err(Malformed), "{message:?}");
        }
    }
}
