//! The encoding of protobuf: messages are read and written field by field, without a schema.

use std::mem;

/// Longest number, bytes.
const NUMBER_BYTES_MAX: usize = 10;
/// The type of texts, bytes and messages: they have a length.
const WITH_LENGTH: u32 = 2;

/// The bytes are no message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Malformed;

/// The fields of a message, in their order.
pub(crate) struct Fields<'a>(pub(crate) &'a [u8]);

/// A field of a message.
pub(crate) struct Field<'a> {
    /// Its number and type.
    tag: u32,
    pub(crate) content: &'a [u8],
    /// All of it, as it came.
    pub(crate) whole: &'a [u8],
}

impl Field<'_> {
    /// Whether it has this number, and holds a text, bytes or a message.
    pub(crate) fn is(&self, number: u8) -> bool {
        self.tag == tag(number)
    }
}

impl<'a> Iterator for Fields<'a> {
    type Item = Result<Field<'a>, Malformed>;

    fn next(&mut self) -> Option<Self::Item> {
        // Nothing follows what is malformed.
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

/// The first field of a message, and what follows it.
fn read(message: &[u8]) -> Result<(Field<'_>, &[u8]), Malformed> {
    let (tag, after) = read_number(message)?;
    let tag = u32::try_from(tag).map_err(|_| Malformed)?;
    let (len, after) = match tag & 7 {
        0 => (after.len() - read_number(after)?.1.len(), after),
        1 => (8, after),
        WITH_LENGTH => {
            let (len, after) = read_number(after)?;
            (usize::try_from(len).map_err(|_| Malformed)?, after)
        }
        5 => (4, after),
        _ => return Err(Malformed),
    };
    let (content, after) = after.split_at_checked(len).ok_or(Malformed)?;
    let whole = &message[..message.len() - after.len()];
    Ok((Field { tag, content, whole }, after))
}

/// A number, and what follows it.
fn read_number(bytes: &[u8]) -> Result<(u64, &[u8]), Malformed> {
    let mut number = 0;
    for (index, byte) in bytes.iter().enumerate().take(NUMBER_BYTES_MAX) {
        number |= u64::from(byte & 0x7f) << (7 * index);
        if byte & 0x80 == 0 {
            return Ok((number, &bytes[index + 1..]));
        }
    }
    Err(Malformed)
}

/// A field that holds a text, bytes or a message.
pub(crate) fn field(number: u8, content: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(content.len() + NUMBER_BYTES_MAX);
    put_number(tag(number).into(), &mut out);
    put_number(content.len() as u64, &mut out);
    out.extend_from_slice(content);
    out
}

fn tag(number: u8) -> u32 {
    u32::from(number) << 3 | WITH_LENGTH
}

fn put_number(mut number: u64, out: &mut Vec<u8>) {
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
    fn fields_of_every_type_are_distinguished() {
        let message = [0x08, 0x96, 1, 0x11, 1, 2, 3, 4, 5, 6, 7, 8, 0x1a, 1, 9, 0x25, 1, 2, 3, 4];
        let expected: [&[u8]; 4] = [&[0x96, 1], &[1, 2, 3, 4, 5, 6, 7, 8], &[9], &[1, 2, 3, 4]];
        assert_eq!(contents(&message), Ok(expected.to_vec()));
        let long = field(3, &[7; 300]);
        assert_eq!(contents(&long), Ok(vec![&[7; 300][..]]));
    }

    #[test]
    fn a_field_that_is_cut_or_has_no_type_is_malformed() {
        // The last one has a number that some would take for 1.
        let wrong: [&[u8]; 6] = [
            &[0x08],
            &[0x0d, 1],
            &[0x0a, 2, 0],
            &[0x0b],
            &[0xff; 11],
            &[0x8a, 128, 128, 128, 16, 0],
        ];
        for message in wrong {
            assert_eq!(contents(message), Err(Malformed), "{message:?}");
        }
    }
}
