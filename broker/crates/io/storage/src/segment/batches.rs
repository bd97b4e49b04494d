//! Buffered sequential reading of a segment's batches.

use std::sync::Arc;

use barnabas_records::{BatchError, BatchHeader, RecordBatch};
use bytes::Bytes;

use super::WalkError;
use crate::disk::{DiskFile, read_full};

/// The batches in `position..end` of a file, each checked against its checksum.
pub(crate) struct StoredBatches {
    file: Arc<dyn DiskFile>,
    /// File position of the next batch.
    position: u64,
    end: u64,
    /// Bytes from `position` on.
    ahead: Bytes,
    /// Read size in bytes, exceeded only for larger batches.
    buffer_bytes: usize,
}

impl StoredBatches {
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        position: u64,
        end: u64,
        buffer_bytes: usize,
    ) -> Self {
        Self { file, position, end, ahead: Bytes::new(), buffer_bytes }
    }

    /// File position of the next batch.
    pub(crate) fn position(&self) -> u64 {
        self.position
    }

    pub(crate) fn next(&mut self) -> Result<Option<RecordBatch>, WalkError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let position = self.position;
        let invalid = |reason| WalkError::Invalid { position, reason };
        let mut parsed = RecordBatch::parse(&self.ahead);
        if parsed == Err(BatchError::Truncated) {
            self.ahead = self.read(self.buffer_bytes)?;
            parsed = RecordBatch::parse(&self.ahead);
        }
        if parsed == Err(BatchError::Truncated)
            && let Ok(header) = BatchHeader::parse(&self.ahead)
        {
            self.ahead = self.read(header.size())?;
            parsed = RecordBatch::parse(&self.ahead);
        }
        let batch = parsed.map_err(invalid)?;
        if batch.header.last_offset_delta < 0 || batch.header.base_offset < 0 {
            return Err(invalid(BatchError::MalformedRecord("negative offset")));
        }
        batch.verify().map_err(invalid)?;
        self.ahead = self.ahead.slice(batch.header.size()..);
        self.position += batch.header.size() as u64;
        Ok(Some(batch))
    }

    /// Reads up to `bytes` bytes at `position`.
    fn read(&self, bytes: usize) -> Result<Bytes, WalkError> {
        let left = usize::try_from(self.end - self.position).unwrap_or(usize::MAX);
        let mut buffer = vec![0; bytes.max(barnabas_records::HEADER_LEN).min(left)];
        let read = read_full(self.file.as_ref(), &mut buffer, self.position)?;
        buffer.truncate(read);
        Ok(buffer.into())
    }
}
