//! The stored form of the journal. Integers are big-endian.
//!
//! | Part | Content |
//! | --- | --- |
//! | block | generation, sequence, first needed sequence, length `u32`, entries, CRC-32C, padding |
//! | entry | marker, partition, topic, log start and end, segment, position, length, records |

use barnabas_records::crc::crc32c;
use bytes::{Buf, BufMut};

use crate::directory::TopicPartition;
use crate::disk::{DIRECT_ALIGNMENT, DiskError, DiskFile, read_full};
use crate::marker::{Marker, checked};

const HEADER_BYTES: usize = 28;
const CRC_BYTES: usize = 4;
/// The bytes of an entry without its topic and records.
const ENTRY_BYTES: usize = 45;

/// The offsets that a log had durably, for as long as it has this marker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bounds {
    pub(crate) marker: Marker,
    /// The log start offset.
    pub start: i64,
    /// The durable end offset.
    pub end: i64,
}

/// The place of journaled records in their log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Extent {
    /// The base offset of the segment.
    pub(crate) segment: i64,
    pub(crate) position: u32,
    pub(crate) len: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Header {
    /// Random for each process, so that a producer's records cannot pass for a block.
    pub(super) generation: u64,
    /// Counts the blocks of a generation from 1.
    pub(super) sequence: u64,
    /// The content of earlier blocks is durable elsewhere.
    pub(super) needed_from: u64,
}

/// A block that is being filled, in memory that suits direct I/O.
#[derive(Debug, Default)]
pub(super) struct BlockWriter {
    buffer: Vec<u8>,
    /// The index of the block in `buffer`.
    origin: usize,
    /// The bytes of the entries.
    len: usize,
}

impl BlockWriter {
    pub(super) fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// The size of the block after one more entry.
    pub(super) fn size_with(&self, partition: &TopicPartition, extent: Extent) -> u64 {
        stored_size(self.len + entry_size(partition, extent)) as u64
    }

    /// Adds an entry, unless `read` fails to provide its records.
    pub(super) fn push(
        &mut self,
        partition: &TopicPartition,
        bounds: Bounds,
        extent: Extent,
        read: impl FnOnce(&mut [u8]) -> Result<(), DiskError>,
    ) -> Result<(), DiskError> {
        let (at, size) = (HEADER_BYTES + self.len, entry_size(partition, extent));
        let mut out = &mut self.block(at + size)[at..];
        out.put_i64(bounds.marker.0);
        out.put_i32(partition.partition);
        // The name of a partition directory has at most 255 bytes.
        out.put_u8(partition.topic.len() as u8);
        out.put_slice(partition.topic.as_bytes());
        out.put_i64(bounds.start);
        out.put_i64(bounds.end);
        out.put_i64(extent.segment);
        out.put_u32(extent.position);
        out.put_u32(extent.len);
        read(out)?;
        self.len += size;
        Ok(())
    }

    /// Returns the complete block, and starts the next.
    pub(super) fn finish(&mut self, header: Header) -> &[u8] {
        let len = std::mem::take(&mut self.len);
        let block = self.block(stored_size(len));
        let (content, mut rest) = block.split_at_mut(HEADER_BYTES + len);
        let mut out = &mut *content;
        out.put_u64(header.generation);
        out.put_u64(header.sequence);
        out.put_u64(header.needed_from);
        out.put_u32(len as u32);
        rest.put_u32(crc32c(content));
        rest.fill(0);
        block
    }

    /// The first `size` bytes of the block.
    pub(super) fn block(&mut self, size: usize) -> &mut [u8] {
        if self.origin + size > self.buffer.len() {
            let mut buffer = vec![0; size.next_power_of_two() + DIRECT_ALIGNMENT];
            let origin = buffer.as_ptr().addr().wrapping_neg() % DIRECT_ALIGNMENT;
            let old = &self.buffer[self.origin..];
            buffer[origin..origin + old.len()].copy_from_slice(old);
            (self.buffer, self.origin) = (buffer, origin);
        }
        &mut self.buffer[self.origin..self.origin + size]
    }
}

/// A valid block that was read from a file.
#[derive(Debug)]
pub(super) struct Block {
    pub(super) header: Header,
    content: Vec<u8>,
}

/// An entry of a [`Block`].
#[derive(Debug)]
pub(super) struct StoredEntry {
    pub(super) partition: TopicPartition,
    pub(super) bounds: Bounds,
    pub(super) extent: Extent,
    /// The distance of the records from the start of the block.
    pub(super) records_at: u64,
}

impl Block {
    /// The block of this generation at `position` of a file of `size` bytes, if there is one.
    pub(super) fn read(
        file: &dyn DiskFile,
        position: u64,
        size: u64,
        generation: u64,
    ) -> Result<Option<Self>, DiskError> {
        let mut head = [0; HEADER_BYTES];
        read_full(file, &mut head, position)?;
        let mut head = head.as_slice();
        let header = Header {
            generation: head.get_u64(),
            sequence: head.get_u64(),
            needed_from: head.get_u64(),
        };
        let len = HEADER_BYTES + head.get_u32() as usize;
        if header.generation != generation || position + (len + CRC_BYTES) as u64 > size {
            return Ok(None);
        }
        let mut content = vec![0; len + CRC_BYTES];
        read_full(file, &mut content, position)?;
        let is_valid = checked(&content).is_some();
        content.truncate(len);
        Ok(is_valid.then_some(Self { header, content }))
    }

    /// The bytes that the block takes in its file.
    pub(super) fn size(&self) -> u64 {
        stored_size(self.content.len() - HEADER_BYTES) as u64
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = StoredEntry> {
        let mut rest = &self.content[HEADER_BYTES..];
        std::iter::from_fn(move || {
            let (marker, partition) = (Marker(rest.try_get_i64().ok()?), rest.try_get_i32().ok()?);
            let name_len = rest.try_get_u8().ok()?;
            let topic = str::from_utf8(rest.split_off(..name_len.into())?).ok()?;
            let mut fields = rest.split_off(..32)?;
            let bounds = Bounds { marker, start: fields.get_i64(), end: fields.get_i64() };
            let (segment, position, len) = (fields.get_i64(), fields.get_u32(), fields.get_u32());
            let records_at = (self.content.len() - rest.len()) as u64;
            rest.split_off(..len as usize)?;
            let (partition, extent) =
                (TopicPartition::new(topic, partition), Extent { segment, position, len });
            Some(StoredEntry { partition, bounds, extent, records_at })
        })
    }
}

fn entry_size(partition: &TopicPartition, extent: Extent) -> usize {
    ENTRY_BYTES + partition.topic.len() + extent.len as usize
}

fn stored_size(entry_bytes: usize) -> usize {
    (HEADER_BYTES + entry_bytes + CRC_BYTES).next_multiple_of(DIRECT_ALIGNMENT)
}
