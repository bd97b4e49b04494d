//! Primitives of Avro's binary encoding, and limits on records. Errors never quote record data.

use crate::error::DataError;
use crate::limits::{DATA_DEPTH_MAX, DECODED_BYTES_MAX};

pub(super) type Result<T> = std::result::Result<T, DataError>;

/// The unread rest of a payload.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn boolean(&mut self) -> Result<bool> {
        match self.array()? {
            [byte @ (0 | 1)] => Ok(byte == 1),
            _ => Err(error("a boolean is neither 0 nor 1")),
        }
    }

    #[inline]
    pub(super) fn int(&mut self) -> Result<i64> {
        self.varint(i32::BITS)
    }

    #[inline]
    pub(super) fn long(&mut self) -> Result<i64> {
        self.varint(i64::BITS)
    }

    #[inline]
    fn varint(&mut self, bits: u32) -> Result<i64> {
        let (mut zigzag, mut shift) = (0, 0);
        loop {
            let [byte] = self.array()?;
            if bits - shift < 7 && byte >> (bits - shift) != 0 {
                return Err(error("an integer overflows its type"));
            }
            zigzag |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok((zigzag >> 1) as i64 ^ -((zigzag & 1) as i64));
            }
            shift += 7;
        }
    }

    #[inline]
    pub(super) fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        let (head, rest) = self.0.split_first_chunk().ok_or_else(truncated)?;
        self.0 = rest;
        Ok(*head)
    }

    #[inline]
    pub(super) fn fixed(&mut self, size: usize) -> Result<&'a [u8]> {
        self.0.split_off(..size).ok_or_else(truncated)
    }

    #[inline]
    pub(super) fn bytes(&mut self) -> Result<&'a [u8]> {
        let length = usize::try_from(self.long()?).map_err(|_| error("a length is negative"))?;
        self.fixed(length)
    }

    #[inline]
    pub(super) fn string(&mut self) -> Result<&'a str> {
        str::from_utf8(self.bytes()?).map_err(|_| error("a string is not valid UTF-8"))
    }

    /// Checks a string. Faster than [`Self::string`] for ASCII.
    #[inline]
    pub(super) fn skip_string(&mut self) -> Result<()> {
        let start = self.0;
        if self.bytes()?.is_ascii() { Ok(()) } else { Reader(start).string().map(drop) }
    }

    /// Reads the index of one of `count` enum symbols or union branches.
    #[inline]
    pub(super) fn index(&mut self, count: usize) -> Result<usize> {
        let index = usize::try_from(self.int()?).ok().filter(|index| *index < count);
        index.ok_or_else(|| error("the enum symbol or union branch is not in the schema"))
    }

    /// Reads the blocks of an array or map. `read_items` consumes the given number of items.
    pub(super) fn blocks(
        &mut self,
        mut read_items: impl FnMut(&mut Self, u64) -> Result<()>,
    ) -> Result<()> {
        loop {
            let count = self.long()?;
            if count == 0 {
                return Ok(());
            }
            let size = if count < 0 { Some(self.long()?) } else { None };
            let before = self.0.len();
            read_items(self, count.unsigned_abs())?;
            if size.is_some_and(|size| size != (before - self.0.len()) as i64) {
                return Err(error("the size of a block differs from its content"));
            }
        }
    }

    pub(super) fn finish(self) -> Result<()> {
        if self.0.is_empty() { Ok(()) } else { Err(error("the data continues after the value")) }
    }
}

pub(super) fn put_long(out: &mut Vec<u8>, value: i64) {
    let mut zigzag = ((value << 1) ^ (value >> 63)) as u64;
    while zigzag >= 0x80 {
        out.push(zigzag as u8 | 0x80);
        zigzag >>= 7;
    }
    out.push(zigzag as u8);
}

#[inline]
pub(super) fn check_depth(depth: usize) -> Result<()> {
    if depth <= DATA_DEPTH_MAX {
        return Ok(());
    }
    Err(DataError::new(format!("the value is nested more than {DATA_DEPTH_MAX} levels deep")))
}

/// Bytes produced while converting a record. Field names and defaults can far exceed the input.
#[derive(Default)]
pub(super) struct OutputSize(pub(super) usize);

impl OutputSize {
    /// Once the limit is exceeded, all further calls fail.
    pub(super) fn add(&mut self, bytes: usize) -> Result<()> {
        self.0 = self.0.saturating_add(bytes);
        if self.0 <= DECODED_BYTES_MAX {
            return Ok(());
        }
        Err(DataError::new(format!("the value expands to more than {DECODED_BYTES_MAX} bytes")))
    }
}

fn truncated() -> DataError {
    error("the data ends before the value is complete")
}

#[cold]
fn error(message: &str) -> DataError {
    DataError::new(message)
}

/// The bytes that a string stands for in the JSON encoding.
pub(super) fn latin1(text: &str) -> Result<Vec<u8>> {
    let bytes: Option<_> = text.chars().map(|it| u8::try_from(it).ok()).collect();
    bytes.ok_or_else(|| DataError::new("write each byte as one character from U+0000 to U+00FF"))
}
