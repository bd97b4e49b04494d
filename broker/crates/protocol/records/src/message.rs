//! Messages: the records of formats 0 and 1, from before Kafka 0.11 (`LegacyRecord`). Apache Kafka
//! 4 still reads them; here they are converted to batches of format 2.
//!
//! offset i64 | size i32 | crc u32, CRC-32 of what follows | magic i8 | attributes i8 |
//! timestamp i64, format 1 only | key size i32, key | value size i32, value; a size of -1 is null.
//! The value of a compressed message holds other messages.

mod convert;
#[cfg(test)]
mod tests;

use bytes::{Buf, Bytes};

pub use self::convert::MessageConverter;
use crate::compression::{Codec, decompress, lz4_header_checksum};
use crate::header::{
    AT_LEADER_EPOCH, AT_LENGTH, AT_MAGIC, BatchError, LOG_OVERHEAD, TimestampType,
};

/// Position of the first byte covered by the checksum.
const CRC_COVERED_FROM: usize = LOG_OVERHEAD + 4;
/// Size of a message without key, value and timestamp.
const BYTES_MIN: usize = 14;
const TIMESTAMP_TYPE_BIT: i8 = 1 << 3;

/// The prefix common to batches and legacy messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Frame {
    /// A batch's first offset, or a message's last offset.
    pub offset: i64,
    /// Total size in bytes.
    pub size: usize,
    /// 0 or 1 for a message, 2 for a batch.
    pub magic: i8,
    /// A batch's partition leader epoch; -1 for a message.
    pub leader_epoch: i32,
}

impl Frame {
    /// Bytes needed to parse a frame.
    pub const BYTES: usize = AT_MAGIC + 1;

    /// Parses the start of a batch or message.
    ///
    /// # Errors
    ///
    /// Fails with `Truncated`, `BadLength` or `BadMagic`.
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        let bytes: &[u8; Self::BYTES] = bytes.first_chunk().ok_or(BatchError::Truncated)?;
        let magic = bytes[AT_MAGIC] as i8;
        if !(0..=crate::header::MAGIC).contains(&magic) {
            return Err(BatchError::BadMagic(magic));
        }
        let length = (&bytes[AT_LENGTH..]).get_i32();
        let rest = usize::try_from(length).ok().filter(|rest| *rest >= BYTES_MIN);
        let rest = rest.ok_or(BatchError::BadLength(length))?;
        let is_batch = magic == crate::header::MAGIC;
        Ok(Self {
            offset: (&bytes[..]).get_i64(),
            size: rest + LOG_OVERHEAD,
            magic,
            leader_epoch: if is_batch { (&bytes[AT_LEADER_EPOCH..]).get_i32() } else { -1 },
        })
    }

    /// Whether this is a legacy message (magic 0 or 1).
    #[must_use]
    pub fn is_message(&self) -> bool {
        self.magic < crate::header::MAGIC
    }
}

/// A record of format 0 or 1, or several that were compressed together.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    /// The offset, or the last inner offset of a compressed message.
    pub offset: i64,
    /// Timestamp in ms; -1 in format 0.
    pub timestamp: i64,
    magic: i8,
    attributes: i8,
    key: Option<Bytes>,
    value: Option<Bytes>,
}

impl Message {
    /// Parses the message at the start of `bytes` and verifies its checksum.
    ///
    /// # Errors
    ///
    /// Fails if the message is truncated or corrupt.
    pub fn parse(bytes: &Bytes) -> Result<Self, BatchError> {
        let frame = Frame::parse(bytes)?;
        if !frame.is_message() {
            return Err(BatchError::BadMagic(frame.magic));
        }
        if bytes.len() < frame.size {
            return Err(BatchError::Truncated);
        }
        let computed = crc32(&bytes[CRC_COVERED_FROM..frame.size]);
        let stored = (&bytes[LOG_OVERHEAD..]).get_u32();
        if computed != stored {
            return Err(BatchError::Crc { computed, stored });
        }
        Self::read(bytes, &frame)
    }

    /// The codec of the inner messages; `None` for a plain record.
    ///
    /// # Errors
    ///
    /// Fails with `UnknownCodec`, including for Zstandard, which these formats predate.
    pub fn codec(&self) -> Result<Codec, BatchError> {
        match Codec::from_attributes(self.attributes.into())? {
            Codec::Zstd => Err(BatchError::UnknownCodec(Codec::Zstd.bits())),
            codec => Ok(codec),
        }
    }

    /// The timestamp type.
    #[must_use]
    pub fn timestamp_type(&self) -> TimestampType {
        if self.magic == 0 || self.attributes & TIMESTAMP_TYPE_BIT == 0 {
            TimestampType::CreateTime
        } else {
            TimestampType::LogAppendTime
        }
    }

    /// The inner messages of a compressed wrapper.
    fn inner(&self, limit: usize) -> Result<Inner, BatchError> {
        let value = self.value.clone().ok_or(EMPTY)?;
        let codec = self.codec()?;
        if codec == Codec::Lz4 && self.magic == 0 {
            return Ok(Inner { rest: decompress(codec, &repaired(&value), limit)? });
        }
        Ok(Inner { rest: decompress(codec, &value, limit)? })
    }

    fn read(bytes: &Bytes, frame: &Frame) -> Result<Self, BatchError> {
        let mut rest = bytes.slice(AT_MAGIC + 1..frame.size);
        let attributes = rest.try_get_i8().map_err(|_| SHORT)?;
        let timestamp = match frame.magic {
            0 => -1,
            _ => rest.try_get_i64().map_err(|_| SHORT)?,
        };
        let (key, value) = (nullable(&mut rest)?, nullable(&mut rest)?);
        let Frame { offset, magic, .. } = *frame;
        Ok(Self { offset, timestamp, magic, attributes, key, value })
    }
}

const SHORT: BatchError = BatchError::MalformedRecord("message is too short");
const EMPTY: BatchError = BatchError::MalformedRecord("compressed message without messages");

/// Iterates over a wrapper's inner messages, which the wrapper's checksum covers.
struct Inner {
    rest: Bytes,
}

impl Iterator for Inner {
    type Item = Result<Message, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.rest.is_empty() {
            return None;
        }
        let frame = Frame::parse(&self.rest).and_then(|frame| {
            let is_whole = frame.is_message() && frame.size <= self.rest.len();
            if is_whole { Ok(frame) } else { Err(BatchError::Truncated) }
        });
        let message = frame.and_then(|frame| {
            let message = Message::read(&self.rest, &frame);
            self.rest.advance(frame.size);
            message
        });
        if message.is_err() {
            self.rest.clear();
        }
        Some(message)
    }
}

fn nullable(rest: &mut Bytes) -> Result<Option<Bytes>, BatchError> {
    match rest.try_get_i32().map_err(|_| SHORT)? {
        -1 => Ok(None),
        size => {
            let size = usize::try_from(size).map_err(|_| SHORT)?;
            if size > rest.len() {
                return Err(SHORT);
            }
            Ok(Some(rest.split_to(size)))
        }
    }
}

fn crc32(bytes: &[u8]) -> u32 {
    crc_fast::checksum(crc_fast::CrcAlgorithm::Crc32IsoHdlc, bytes) as u32
}

/// Corrects an LZ4 frame's header checksum. Format 0 clients included the magic number in it
/// (KAFKA-3160).
fn repaired(frame: &Bytes) -> Bytes {
    const AT_FLAGS: usize = 4;
    const HAS_CONTENT_SIZE: u8 = 1 << 3;
    let Some(flags) = frame.get(AT_FLAGS) else { return frame.clone() };
    let at = AT_FLAGS + 2 + if flags & HAS_CONTENT_SIZE == 0 { 0 } else { 8 };
    let mut frame = frame.to_vec();
    if at < frame.len() {
        frame[at] = lz4_header_checksum(&frame[AT_FLAGS..at]);
    }
    frame.into()
}
