//! Reads segments that may hold records of formats 0 and 1 beside batches.

use std::sync::Arc;

use barnabas_records::message::Frame;
use barnabas_records::{BatchError, Message, RecordBatch};
use bytes::Bytes;

use super::WalkError;
use crate::disk::{DiskError, DiskFile, read_full};
use crate::epoch::EpochCache;

/// Read at a time; more for a batch or message that is larger.
const BUFFER_BYTES: usize = 1 << 20;

/// Read at a time to look at the beginnings of batches and messages only.
const LOOK_BYTES: usize = 4096;

/// What a segment has one after the other.
pub(crate) enum Stored {
    Batch(RecordBatch),
    Message(Message),
}

/// Everything in `position..end` of a file, each with its checksum compared.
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

    /// Where the next one begins.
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

    /// As many bytes from `position` on, or as there are.
    fn read(&self, bytes: usize) -> Result<Bytes, DiskError> {
        read_some(self.file.as_ref(), self.position, self.end, bytes).map(Bytes::from)
    }
}

/// Looks at the first batch or message, and at the others below an offset, up to the first message:
/// is there one? Notes the leader epochs of the batches before it. What cannot be read ends the
/// search: that is for others to judge.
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
            ahead = read_some(file, position, end, LOOK_BYTES)?;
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
