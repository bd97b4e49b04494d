//! The LZ4 frame format. The libraries' frame codecs allocate for the block size that a frame
//! announces, up to 4 MiB, however small its content is.
//!
//! magic u32 | flags u8 | block size u8 | content size u64, optional | checksum u8 |
//! blocks of {size u32, data, optional checksum u32} | 0 u32 | optional content checksum u32

use std::hash::Hasher;
use std::io::{self, ErrorKind, Read};

use bytes::Buf;
use lz4::block::{CompressionMode, compress_bound, compress_to_buffer};
use lz4_flex::block::{DecompressError, decompress_into, decompress_into_with_dict};
use twox_hash::XxHash32;

use super::pool::Pool;

const MAGIC: u32 = 0x184D_2204;
/// The format's predecessor: blocks of 8 MiB until the end of the input.
const LEGACY_MAGIC: u32 = 0x184C_2102;
const VERSION: u8 = 1 << 6;
const INDEPENDENT: u8 = 1 << 5;
const BLOCK_CHECKSUMS: u8 = 1 << 4;
const CONTENT_SIZE: u8 = 1 << 3;
const CONTENT_CHECKSUM: u8 = 1 << 2;
/// Set in the size of a block that is not compressed.
const STORED: u32 = 1 << 31;
/// The smallest block size, and how far a linked block can refer back.
pub(super) const BLOCK: usize = 64 << 10;
/// The assumed compression ratio of a block, and the factor by which a short buffer grows.
const GROWTH: usize = 4;

/// The start of a frame with independent blocks of 64 KiB, as Kafka writes it.
pub(super) const HEADER: [u8; 7] = [0x04, 0x22, 0x4D, 0x18, VERSION | INDEPENDENT, 0x40, 0x82];
pub(super) const END_MARK: [u8; 4] = [0; 4];

/// Appends a block of at most [`BLOCK`] bytes.
pub(super) fn put_block(plain: &[u8], mode: CompressionMode, out: &mut Vec<u8>) -> io::Result<()> {
    let start = out.len() + 4;
    out.resize(start + compress_bound(plain.len())?, 0);
    let mut size = compress_to_buffer(plain, Some(mode), false, &mut out[start..])?;
    let mut stored = 0;
    if size >= plain.len() {
        (size, stored) = (plain.len(), STORED);
        out[start..start + size].copy_from_slice(plain);
    }
    out[start - 4..start].copy_from_slice(&(size as u32 | stored).to_le_bytes());
    out.truncate(start + size);
    Ok(())
}

/// Reads one frame and ignores what follows it, as Kafka's `Lz4BlockInputStream` does.
pub(super) struct Decoder<'a> {
    rest: &'a [u8],
    frame: Descriptor,
    pool: &'a Pool<Vec<u8>>,
    /// Starts with the current block. The rest is left from earlier use.
    buffer: Vec<u8>,
    position: usize,
    filled: usize,
    /// At least the last [`BLOCK`] decoded bytes, if blocks are linked.
    history: Vec<u8>,
    decoded: u64,
    checksum: XxHash32,
    has_ended: bool,
}

#[derive(Default)]
struct Descriptor {
    flags: u8,
    block_max: usize,
    content_size: Option<u64>,
    is_legacy: bool,
}

impl Descriptor {
    fn read(rest: &mut &[u8]) -> io::Result<Self> {
        let magic = rest.try_get_u32_le()?;
        if magic == LEGACY_MAGIC {
            let (flags, block_max) = (INDEPENDENT, 8 << 20);
            return Ok(Self { flags, block_max, content_size: None, is_legacy: true });
        }
        let start = *rest;
        let (flags, block_size) = (rest.try_get_u8()?, rest.try_get_u8()?);
        let options = INDEPENDENT | BLOCK_CHECKSUMS | CONTENT_SIZE | CONTENT_CHECKSUM;
        ensure(magic == MAGIC && flags & !options == VERSION)?;
        ensure([0x40, 0x50, 0x60, 0x70].contains(&block_size))?;
        let content_size =
            (flags & CONTENT_SIZE != 0).then(|| rest.try_get_u64_le()).transpose()?;
        let checksum = header_checksum(&start[..start.len() - rest.len()]);
        ensure(rest.try_get_u8()? == checksum)?;
        let block_max = 1 << (8 + 2 * (block_size >> 4));
        Ok(Self { flags, block_max, content_size, is_legacy: false })
    }

    fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }
}

impl<'a> Decoder<'a> {
    pub(super) fn new(mut rest: &'a [u8], pool: &'a Pool<Vec<u8>>) -> io::Result<Self> {
        let has_ended = rest.is_empty();
        let frame = if has_ended { Descriptor::default() } else { Descriptor::read(&mut rest)? };
        Ok(Self {
            rest,
            frame,
            pool,
            buffer: pool.take(|_| true).unwrap_or_default(),
            position: 0,
            filled: 0,
            history: Vec::new(),
            decoded: 0,
            checksum: XxHash32::with_seed(0),
            has_ended,
        })
    }

    /// Decodes the next block into the buffer. Returns its size, which is 0 at the end.
    fn next_block(&mut self) -> io::Result<usize> {
        if self.frame.is_legacy && self.rest.is_empty() {
            return Ok(0);
        }
        let size = self.rest.try_get_u32_le()?;
        if size == 0 {
            return self.check_content().map(|()| 0);
        }
        let (is_stored, size) = (size & STORED != 0, (size & !STORED) as usize);
        // The legacy format compresses a block even if that enlarges it.
        let may_be_larger = self.frame.is_legacy && !is_stored;
        ensure(size > 0 && (size <= self.frame.block_max || may_be_larger))?;
        let data = self.rest.split_off(..size).ok_or(ErrorKind::UnexpectedEof)?;
        if self.frame.has(BLOCK_CHECKSUMS) {
            ensure(self.rest.try_get_u32_le()? == XxHash32::oneshot(0, data))?;
        }
        let size = if is_stored {
            grown(&mut self.buffer, size)[..size].copy_from_slice(data);
            size
        } else {
            self.expand(data)?
        };
        let block = &self.buffer[..size];
        self.decoded += size as u64;
        if self.frame.has(CONTENT_CHECKSUM) {
            self.checksum.write(block);
        }
        if !self.frame.has(INDEPENDENT) {
            self.history.extend_from_slice(&block[size.saturating_sub(BLOCK)..]);
            // Trimming after every block would make tiny blocks expensive.
            if self.history.len() > 2 * BLOCK {
                self.history.drain(..self.history.len() - BLOCK);
            }
        }
        Ok(size)
    }

    /// A block does not state its decoded size, so the buffer grows until the block fits.
    fn expand(&mut self, data: &[u8]) -> io::Result<usize> {
        let (mut room, max) = (data.len(), self.frame.block_max);
        loop {
            room = (room * GROWTH).max(self.buffer.len()).clamp(BLOCK, max);
            let out = &mut grown(&mut self.buffer, room)[..room];
            let result = if self.history.is_empty() {
                decompress_into(data, out)
            } else {
                decompress_into_with_dict(data, out, &self.history)
            };
            match result {
                Err(DecompressError::OutputTooSmall { .. }) if room < max => {}
                result => return result.map_err(|_| ErrorKind::InvalidData.into()),
            }
        }
    }

    fn check_content(&mut self) -> io::Result<()> {
        ensure(self.frame.content_size.is_none_or(|size| size == self.decoded))?;
        let has_checksum = self.frame.has(CONTENT_CHECKSUM);
        ensure(!has_checksum || self.rest.try_get_u32_le()? == self.checksum.finish_32())
    }
}

impl Read for Decoder<'_> {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        if self.position == self.filled && !self.has_ended {
            (self.position, self.filled) = (0, self.next_block()?);
            self.has_ended = self.filled == 0;
        }
        let count = (&self.buffer[self.position..self.filled]).read(out)?;
        self.position += count;
        Ok(count)
    }
}

impl Drop for Decoder<'_> {
    fn drop(&mut self) {
        let bytes = self.buffer.capacity();
        if bytes > 0 {
            self.pool.put(std::mem::take(&mut self.buffer), bytes);
        }
    }
}

/// The checksum of a frame's descriptor, which starts after the magic number.
pub(crate) fn header_checksum(descriptor: &[u8]) -> u8 {
    (XxHash32::oneshot(0, descriptor) >> 8) as u8
}

fn grown(buffer: &mut Vec<u8>, size: usize) -> &mut [u8] {
    if buffer.len() < size {
        *buffer = vec![0; size.max(BLOCK)];
    }
    buffer
}

fn ensure(is_valid: bool) -> io::Result<()> {
    if is_valid { Ok(()) } else { Err(ErrorKind::InvalidData.into()) }
}

#[cfg(test)]
mod tests;
