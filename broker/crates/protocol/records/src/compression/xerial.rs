//! Snappy in the framing of snappy-java (`SnappyOutputStream`, `SnappyInputStream`):
//! magic, two version words, then blocks of {int32 size, raw snappy}. A stream without the magic
//! is one raw snappy block; streams may be concatenated.

use std::io::{self, Read};

use snap::raw::{Decoder as Raw, Encoder as RawEncoder, decompress_len, max_compress_len};

/// The magic and both version words.
pub(super) const HEADER: [u8; 16] = *b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01";
const MAGIC: &[u8] = HEADER.split_at(8).0;
const HEADER_LEN: usize = HEADER.len();
/// Bytes per block, snappy-java's default.
pub(super) const BLOCK: usize = 32 << 10;
/// Upper bound of Snappy's expansion ratio. Larger declared lengths are rejected before allocating.
const MAX_EXPANSION: usize = 32;

pub(super) struct Decoder<'a> {
    rest: &'a [u8],
    raw: bool,
    block: Vec<u8>,
    position: usize,
}

impl<'a> Decoder<'a> {
    pub(super) fn new(payload: &'a [u8]) -> Self {
        let raw = payload.len() < HEADER_LEN || !payload.starts_with(MAGIC);
        let rest = if raw { payload } else { &payload[HEADER_LEN..] };
        Self { rest, raw, block: Vec::new(), position: 0 }
    }

    fn next_block(&mut self) -> io::Result<bool> {
        if self.rest.is_empty() {
            return Ok(false);
        }
        if self.raw {
            return self.expand(self.rest.len()).map(|()| true);
        }
        if self.rest.len() >= HEADER_LEN && self.rest.starts_with(MAGIC) {
            self.rest = &self.rest[HEADER_LEN..];
            return Ok(true);
        }
        let (size, rest) = self.rest.split_first_chunk().ok_or_else(invalid)?;
        self.rest = rest;
        let size = usize::try_from(i32::from_be_bytes(*size)).map_err(|_| invalid())?;
        self.expand(size).map(|()| true)
    }

    fn expand(&mut self, size: usize) -> io::Result<()> {
        let (input, rest) = self.rest.split_at_checked(size).ok_or_else(invalid)?;
        let length = decompress_len(input).map_err(|_| invalid())?;
        if length > input.len().saturating_mul(MAX_EXPANSION) {
            return Err(invalid());
        }
        self.rest = rest;
        self.position = 0;
        self.block.resize(length, 0);
        Raw::new().decompress(input, &mut self.block).map_err(|_| invalid())?;
        Ok(())
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        while self.position == self.block.len() {
            if !self.next_block()? {
                return Ok(0);
            }
        }
        let count = out.len().min(self.block.len() - self.position);
        out[..count].copy_from_slice(&self.block[self.position..self.position + count]);
        self.position += count;
        Ok(count)
    }
}

/// Appends a block of at most [`BLOCK`] bytes.
pub(super) fn put_block(plain: &[u8], out: &mut Vec<u8>) -> io::Result<()> {
    let start = out.len() + 4;
    out.resize(start + max_compress_len(plain.len()), 0);
    let size = RawEncoder::new().compress(plain, &mut out[start..]).map_err(|_| invalid())?;
    out[start - 4..start].copy_from_slice(&(size as i32).to_be_bytes());
    out.truncate(start + size);
    Ok(())
}

fn invalid() -> io::Error {
    io::Error::from(io::ErrorKind::InvalidData)
}
