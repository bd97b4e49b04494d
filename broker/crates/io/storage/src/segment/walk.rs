//! Iterates over the batch headers of a file.

use barnabas_records::crc::Crc32c;
use barnabas_records::header::CRC_COVERED_FROM;
use barnabas_records::{BatchError, BatchHeader, HEADER_LEN};

use super::{Damage, Integrity};
use crate::disk::{DiskError, DiskFile, ReadMode, read_full_with, read_salvaging};

/// Read-ahead, bytes. Covers several small batches and wastes little on large ones.
const READ_AHEAD: usize = 4096;

/// The read-ahead doubles up to this many bytes while a sequential walk skips little.
const READ_AHEAD_MAX: usize = 256 << 10;

/// Why the next batch cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WalkError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error("invalid batch at position {position}: {reason}")]
    Invalid { position: u64, reason: BatchError },
}

impl Damage {
    pub(crate) fn error(&self) -> WalkError {
        WalkError::Invalid { position: self.start.position, reason: self.reason }
    }
}

/// A batch header and its file position.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PositionedBatch {
    pub(crate) position: u64,
    pub(crate) header: BatchHeader,
}

impl PositionedBatch {
    pub(crate) fn end(&self) -> u64 {
        self.position + self.header.size() as u64
    }
}

/// Iterates over `position..end` of a file. A partial batch is an error.
pub(crate) struct Walk<'a> {
    file: &'a dyn DiskFile,
    position: u64,
    end: u64,
    window: Vec<u8>,
    window_at: u64,
    mode: ReadMode,
    integrity: Option<&'a Integrity>,
}

impl<'a> Walk<'a> {
    pub(crate) fn new(file: &'a dyn DiskFile, position: u64, end: u64) -> Self {
        let mode = ReadMode::Sequential;
        Self { file, position, end, window: Vec::new(), window_at: 0, mode, integrity: None }
    }

    /// Treats unreadable sectors as invalid batches, and pages from the disk as unverified.
    pub(crate) fn for_reader(self, integrity: &'a Integrity) -> Self {
        Self { integrity: Some(integrity), ..self }
    }

    pub(crate) fn with_mode(self, mode: ReadMode) -> Self {
        Self { mode, ..self }
    }

    /// The next batch, `None` at the end.
    pub(crate) fn next(&mut self) -> Result<Option<PositionedBatch>, WalkError> {
        if self.position >= self.end {
            return Ok(None);
        }
        let position = self.position;
        let invalid = |reason| WalkError::Invalid { position, reason };
        let header = BatchHeader::parse(self.bytes_at(position, HEADER_LEN)?).map_err(invalid)?;
        if header.last_offset_delta < 0 || header.base_offset < 0 {
            return Err(invalid(BatchError::MalformedRecord("negative offset")));
        }
        let placed = PositionedBatch { position, header };
        if placed.end() > self.end {
            return Err(invalid(BatchError::Truncated));
        }
        self.position = placed.end();
        Ok(Some(placed))
    }

    /// The next batch; `None` at the end or at corrupt data. Disk errors are returned.
    pub(crate) fn next_valid(&mut self) -> Result<Option<PositionedBatch>, DiskError> {
        match self.next() {
            Ok(placed) => Ok(placed),
            Err(WalkError::Invalid { .. }) => Ok(None),
            Err(WalkError::Disk(error)) => Err(error),
        }
    }

    /// Compares a batch's checksum with its content.
    pub(crate) fn check_crc(&mut self, placed: &PositionedBatch) -> Result<(), WalkError> {
        let mut position = placed.position + CRC_COVERED_FROM as u64;
        let mut crc = Crc32c::default();
        while position < placed.end() {
            let left = usize::try_from(placed.end() - position).unwrap_or(usize::MAX);
            let bytes = self.bytes_at(position, left.min(READ_AHEAD))?;
            let chunk = &bytes[..bytes.len().min(left)];
            if chunk.is_empty() {
                break;
            }
            crc.update(chunk);
            position += chunk.len() as u64;
        }
        let (computed, stored) = (crc.value(), placed.header.crc);
        if computed == stored {
            return Ok(());
        }
        let reason = BatchError::Crc { computed, stored };
        Err(WalkError::Invalid { position: placed.position, reason })
    }

    /// The buffered bytes from `position` on: at least `wanted`, unless the file or the walk ends.
    fn bytes_at(&mut self, position: u64, wanted: usize) -> Result<&[u8], DiskError> {
        let window_end = self.window_at + self.window.len() as u64;
        if position < self.window_at || (position + wanted as u64).min(self.end) > window_end {
            let is_dense = position < window_end + READ_AHEAD as u64;
            let grows = is_dense && self.mode == ReadMode::Sequential;
            let len = if grows { 2 * self.window.len() } else { 0 };
            match self.fill(position, len.clamp(READ_AHEAD, READ_AHEAD_MAX)) {
                // The walk may end at a torn batch before it reaches the bad sector.
                Err(error) if error.is_unreadable() => self.fill(position, wanted)?,
                filled => filled?,
            }
        }
        let from = usize::try_from(position - self.window_at).unwrap_or(0);
        Ok(self.window.get(from..).unwrap_or_default())
    }

    fn fill(&mut self, position: u64, len: usize) -> Result<(), DiskError> {
        self.window.resize(usize::try_from(self.end - position).map_or(len, |it| it.min(len)), 0);
        self.window_at = position;
        let read = self.read_window();
        self.window.truncate(*read.as_ref().unwrap_or(&0));
        read.map(drop)
    }

    fn read_window(&mut self) -> Result<usize, DiskError> {
        let Self { file, window_at: position, mode, .. } = *self;
        let Some(integrity) = self.integrity else {
            return read_full_with(mode, file, &mut self.window, position);
        };
        let read = read_salvaging(mode, file, &mut self.window, position);
        match mode {
            ReadMode::Cached if read.is_ok() => {}
            ReadMode::Sequential => integrity.forget(position..self.end, self.end),
            _ => integrity.forget(position..position + self.window.len() as u64, self.end),
        }
        Ok(read?.0)
    }
}
