//! Checked downloads of record batches, for restores and verification alike.

use std::ops::Range;

use barnabas_objects::{Bucket, PartBuffers};
use barnabas_records::crc::Crc32c;
use barnabas_records::{BatchHeader, Batches};
use barnabas_tiering::RemoteSegment;
use bytes::Bytes;

use crate::error::ReadError;

const DOWNLOAD_BYTES: u64 = 4 << 20;
pub(crate) const CHECKSUM_MISMATCH: &str = "checksum mismatch";

/// Reads a segment as runs of whole batches that a log accepts.
pub struct SegmentReader {
    key: String,
    unread: Range<u64>,
    offsets: Range<i64>,
    max_epoch: i32,
    crc: Crc32c,
    expected_crc: u32,
    /// The bytes that are downloaded but not returned yet.
    pending: Bytes,
    buffers: PartBuffers,
}

impl SegmentReader {
    /// `max_epoch` is the leader epoch of the partition's backup.
    pub fn new(segment: &RemoteSegment, max_epoch: i32) -> Self {
        Self {
            key: segment.log_key(),
            unread: segment.log_range(),
            offsets: segment.base_offset..segment.end_offset,
            max_epoch,
            crc: Crc32c::default(),
            expected_crc: segment.log_crc,
            pending: Bytes::new(),
            buffers: PartBuffers::default(),
        }
    }

    /// The next batches. The last ones are returned only if the segment's checksum matches.
    pub async fn read(&mut self, store: &Bucket) -> Result<Option<Bytes>, ReadError> {
        while !self.unread.is_empty() {
            let Range { start, end } = self.unread;
            let range = start..end.min(start.saturating_add(DOWNLOAD_BYTES));
            let bytes = store.get_range_into(&self.key, range, self.buffers.take()).await?;
            self.buffers.track(&bytes);
            let batches = self.accept(&bytes).map_err(|it| ReadError::corrupt(&self.key, it))?;
            if !batches.is_empty() {
                return Ok(Some(batches));
            }
        }
        Ok(None)
    }

    /// Also checks the header fields that a batch's checksum does not cover. An append silently
    /// stops at a partial batch or a later epoch, which would look like a compaction gap.
    fn accept(&mut self, bytes: &[u8]) -> Result<Bytes, String> {
        self.crc.update(bytes);
        self.unread.start += bytes.len() as u64;
        let unread = self.unread.end - self.unread.start;
        if unread == 0 && self.crc.value() != self.expected_crc {
            return Err(CHECKSUM_MISMATCH.to_owned());
        }
        self.pending = [&self.pending[..], bytes].concat().into();
        let mut batches = Batches::new(self.pending.clone());
        let (mut next, mut last_position, mut position) = (0, 0, 0);
        for batch in &mut batches {
            let header = batch.and_then(|it| it.verify().map(|()| it.header));
            let header = header.map_err(|error| error.to_string())?;
            let offset = header.base_offset;
            if !(next..self.offsets.end).contains(&offset)
                || header.last_offset_delta < 0
                || !self.offsets.contains(&header.last_offset())
                || header.partition_leader_epoch > self.max_epoch
            {
                return Err(format!("the batch at offset {offset} has a wrong offset or epoch"));
            }
            next = header.next_offset();
            last_position = position;
            position += header.size();
        }
        let rest = batches.rest();
        let size = BatchHeader::parse(rest).map_or(rest.len() + 1, |header| header.size());
        if !rest.is_empty() && size.saturating_sub(rest.len()) as u64 > unread {
            return Err("a batch is truncated".to_owned());
        }
        // The last batch waits until its successor has confirmed its offset.
        Ok(self.pending.split_to(if unread == 0 { position } else { last_position }))
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::crc::crc32c;
    use barnabas_records::{BatchBuilder, BatchOptions};

    use super::*;

    fn batch(base_offset: i64) -> Bytes {
        let options = BatchOptions { base_offset, partition_leader_epoch: 7, ..Default::default() };
        let mut batch = BatchBuilder::new(options);
        batch.append(0, None, Some(b"value"));
        batch.build().to_bytes()
    }

    /// Reads a segment with a matching checksum, in downloads of `step` bytes.
    fn read(bytes: &[u8], offsets: Range<i64>, max_epoch: i32, step: usize) -> Option<Vec<u8>> {
        let mut reader = SegmentReader {
            key: String::new(),
            unread: 0..bytes.len() as u64,
            offsets,
            max_epoch,
            crc: Crc32c::default(),
            expected_crc: crc32c(bytes),
            pending: Bytes::new(),
            buffers: PartBuffers::default(),
        };
        let runs: Option<Vec<_>> = bytes.chunks(step).map(|it| reader.accept(it).ok()).collect();
        Some(runs?.concat())
    }

    #[test]
    fn rejects_unloadable_batches_despite_matching_checksum() {
        let bytes = [10, 11, 19].map(batch).concat();
        let mut flipped = bytes.clone();
        flipped[bytes.len() - 2] ^= 1;
        for step in 1..=bytes.len() {
            assert_eq!(read(&bytes, 10..20, 7, step).as_ref(), Some(&bytes));
            assert_eq!(read(&bytes, 10..19, 7, step), None);
            assert_eq!(read(&bytes, 11..20, 7, step), None);
            assert_eq!(read(&bytes, 10..20, 6, step), None);
            assert_eq!(read(&bytes[..bytes.len() - 1], 10..20, 7, step), None);
            assert_eq!(read(&bytes.repeat(2), 10..20, 7, step), None);
            assert_eq!(read(&flipped, 10..20, 7, step), None);
        }
    }
}
