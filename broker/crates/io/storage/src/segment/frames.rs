//! Reads segments that may hold records of formats 0 and 1 beside batches.

use std::sync::Arc;

use barnabas_records::message::Frame;
use barnabas_records::{BatchError, Message, RecordBatch};
use bytes::Bytes;

use super::WalkError;
use crate::disk::{DiskError, DiskFile, read_full};
use crate::epoch::EpochCache;

/// Read size, exceeded only for larger entries.
const BUFFER_BYTES: usize = 1 << 20;

/// Read size when scanning only headers.
const SCAN_BYTES: usize = 4096;

/// One entry of a segment.
pub(crate) enum Stored {
    Batch(RecordBatch),
    Message(Message),
}

/// Iterates over the entries in `position..end` of a file and verifies their checksums.
pub(crate) struct Frames {
    file: Arc<dyn DiskFile>,
    position: u64,
    end: u64,
    /// Bytes from `position` on.
    ahead: Bytes,
}

impl Frames {
    pub(crate) fn new(file: Arc<dyn DiskFile>, end: u64) -> Self {
        Self { file, position: 0, end, ahead: Bytes::new() }
    }

    /// File position of the next entry.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    pub(crate) fn next(&mut self) -> Result<Option<Stored>, WalkError> {
        if self.position >= self.end {
            return Ok(None);
        }
        if self.ahead.len() < Frame::BYTES {
            self.ahead = self.read(BUFFER_BYTES)?;
        }
        let frame = Frame::parse(&self.ahead).map_err(|reason| self.invalid(reason))?;
        if self.ahead.len() < frame.size {
            self.ahead = self.read(frame.size.max(BUFFER_BYTES))?;
        }
        let stored = if frame.is_message() {
            Message::parse(&self.ahead).map(Stored::Message)
        } else {
            let batch = RecordBatch::parse(&self.ahead);
            batch.and_then(|batch| batch.verify().map(|()| Stored::Batch(batch)))
        };
        let stored = stored.map_err(|reason| self.invalid(reason))?;
        self.ahead = self.ahead.slice(frame.size..);
        self.position += frame.size as u64;
        Ok(Some(stored))
    }

    fn invalid(&self, reason: BatchError) -> WalkError {
        WalkError::Invalid { position: self.position, reason }
    }

    /// Reads up to `bytes` bytes at `position`.
    fn read(&self, bytes: usize) -> Result<Bytes, DiskError> {
        read_some(self.file.as_ref(), self.position, self.end, bytes).map(Bytes::from)
    }
}

/// Whether the first entry, or any entry below `until`, is a legacy message. Records the leader
/// epochs of the batches before it. Stops silently at corrupt data.
pub(crate) fn has_message(
    file: &dyn DiskFile,
    end: u64,
    until: i64,
    epochs: &mut EpochCache,
) -> Result<bool, DiskError> {
    let (mut position, mut ahead, mut ahead_at) = (0_u64, Vec::new(), 0_u64);
    while position < end {
        let from = usize::try_from(position - ahead_at).unwrap_or(usize::MAX);
        let mut first = ahead.get(from..).unwrap_or_default();
        if first.len() < Frame::BYTES {
            ahead = read_some(file, position, end, SCAN_BYTES)?;
            ahead_at = position;
            first = &ahead;
        }
        match Frame::parse(first) {
            Ok(frame) if frame.is_message() => return Ok(true),
            Ok(frame) if frame.offset >= until => break,
            Ok(frame) => {
                epochs.assign(frame.leader_epoch, frame.offset);
                position += frame.size as u64;
            }
            Err(_) => break,
        }
    }
    Ok(false)
}

fn read_some(
    file: &dyn DiskFile,
    position: u64,
    end: u64,
    bytes: usize,
) -> Result<Vec<u8>, DiskError> {
    let left = usize::try_from(end - position).unwrap_or(usize::MAX);
    let mut buffer = vec![0; bytes.min(left)];
    let read = read_full(file, &mut buffer, position)?;
    buffer.truncate(read);
    Ok(buffer)
}
