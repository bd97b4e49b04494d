//! Checks the metadata log at startup, before recovery changes any file.
//!
//! Recovery truncates a log at its first invalid batch. That is correct for a torn tail, which was
//! never synced. Anywhere else it would silently drop acknowledged metadata, so startup fails.

use std::path::{Path, PathBuf};

use barnabas_quorum::{Epoch, LogPosition};
use barnabas_records::{BatchError, BatchHeader, HEADER_LEN, RecordBatch};
use barnabas_storage::DiskError;
use barnabas_storage::disk::{Disk, DiskFile, OpenMode};
use bytes::Bytes;

use super::error::MetadataLoss;
use super::watermark::Watermark;

const READ_BYTES: usize = 1 << 20;
/// Search window for a valid batch after an invalid batch: twice the maximum batch size.
const SEARCH_BYTES: usize = 16 << 20;
/// The unit that a device writes completely or not at all.
const SECTOR_BYTES: u64 = 512;
/// Zero bytes at the start of a valid batch: the upper half of its base offset.
const LEADING_ZEROS: usize = 4;

/// The result of scanning the log segments.
#[derive(Debug, Default)]
pub(super) struct Segments {
    /// The first segment and its base offset.
    first: Option<(PathBuf, i64)>,
    /// The end of the valid batches at the start of the log.
    end: LogPosition,
    /// The size of all segments.
    bytes: u64,
    invalid: Option<InvalidBatch>,
}

/// The first place where the log does not continue with a valid batch.
#[derive(Debug)]
struct InvalidBatch {
    file: PathBuf,
    position: u64,
    reason: String,
    /// A valid batch follows, and no unwritten sector explains the bytes before it.
    is_corruption: bool,
}

impl Segments {
    /// Scans the segments up to the first invalid batch. No batch may be newer than `epoch`, the
    /// epoch in `quorum-state`.
    pub(super) fn scan(
        disk: &dyn Disk,
        dir: &Path,
        epoch: Option<Epoch>,
    ) -> Result<Self, DiskError> {
        let mut segments = Self::default();
        for entry in disk.list(dir)? {
            let Some(base) = segment_base(&entry.name) else { continue };
            let path = dir.join(&entry.name);
            segments.bytes += entry.metadata.size;
            if segments.first.is_none() {
                segments.first = Some((path.clone(), base));
                segments.end.offset = base;
            }
            if segments.invalid.is_some() {
                continue;
            }
            if base == segments.end.offset {
                segments.scan_file(disk.open(&path, OpenMode::Read)?.as_ref(), epoch)?;
            } else {
                let reason = "the previous segment is missing or incomplete".to_owned();
                let invalid =
                    InvalidBatch { file: path, position: 0, reason, is_corruption: false };
                segments.invalid = Some(invalid);
            }
        }
        Ok(segments)
    }

    /// Whether the log has never held a record.
    pub(super) fn is_empty(&self) -> bool {
        self.end.offset == 0 && self.bytes == 0
    }

    /// Checks that the newest snapshot and the log together hold everything that was synced.
    pub(super) fn check(
        &self,
        dir: &Path,
        snapshot: Option<LogPosition>,
        watermark: Option<Watermark>,
        epoch: Option<Epoch>,
    ) -> Result<(), MetadataLoss> {
        let snapshot_end = snapshot.map_or(0, |id| id.offset);
        if let Some((file, start)) = self.first.clone().filter(|(_, start)| *start > snapshot_end) {
            return Err(MetadataLoss::NoSnapshot { file, start });
        }
        let end = self.end.offset.max(snapshot_end);
        let required = watermark.map_or(0, |stored| stored.required_end(epoch, self.bytes));
        // Only a current watermark shows that the records above it were never synced.
        let is_unknown = watermark.is_none_or(|stored| stored.is_stale(self.bytes));
        let is_corrupt = |invalid: &InvalidBatch| invalid.is_corruption && is_unknown;
        match &self.invalid {
            Some(invalid) if end < required || is_corrupt(invalid) => Err(MetadataLoss::Corrupt {
                file: invalid.file.clone(),
                position: invalid.position,
                offset: self.end.offset,
                reason: invalid.reason.clone(),
            }),
            None if end < required => {
                Err(MetadataLoss::Missing { dir: dir.to_path_buf(), end, required })
            }
            _ => Ok(()),
        }
    }

    fn scan_file(&mut self, file: &dyn DiskFile, epoch: Option<Epoch>) -> Result<(), DiskError> {
        let size = file.size()?;
        let (mut position, mut ahead) = (0, Bytes::new());
        while position < size {
            if ahead.len() < HEADER_LEN {
                ahead = read(file, position, READ_BYTES)?;
            }
            if let Ok(header) = BatchHeader::parse(&ahead)
                && ahead.len() < header.size()
                && position + header.size() as u64 <= size
            {
                ahead = read(file, position, header.size().max(READ_BYTES))?;
            }
            match self.next_batch(&ahead, epoch) {
                Ok(header) => {
                    let epoch = Epoch(header.partition_leader_epoch);
                    self.end = LogPosition { offset: header.next_offset(), epoch };
                    position += header.size() as u64;
                    ahead = ahead.slice(header.size()..);
                }
                Err(error) => {
                    let is_corruption =
                        is_corruption(&read(file, position, SEARCH_BYTES)?, position);
                    let (file, reason) = (file.path().to_path_buf(), error.to_string());
                    self.invalid = Some(InvalidBatch { file, position, reason, is_corruption });
                    break;
                }
            }
        }
        Ok(())
    }

    /// Validates the next batch, including its offset and epoch, which the checksum does not cover.
    fn next_batch(&self, bytes: &Bytes, newest: Option<Epoch>) -> Result<BatchHeader, BatchError> {
        let batch = RecordBatch::parse(bytes)?;
        batch.verify()?;
        let epoch = Epoch(batch.header.partition_leader_epoch);
        if batch.header.base_offset != self.end.offset {
            Err(BatchError::MalformedRecord("offset out of order"))
        } else if epoch < self.end.epoch || newest.is_some_and(|newest| epoch > newest) {
            Err(BatchError::MalformedRecord("leader epoch out of order"))
        } else {
            Ok(batch.header)
        }
    }
}

/// Whether a crash cannot explain the invalid batch at the start of `bytes` (file offset
/// `position`). Unsynced writes reach the disk in any order, so a valid batch may follow a torn
/// batch, but the unwritten sector then reads as zeros.
fn is_corruption(bytes: &Bytes, position: u64) -> bool {
    let is_valid = |at: &usize| {
        BatchHeader::parse(&bytes[*at..]).is_ok()
            && RecordBatch::parse(&bytes.slice(*at..)).is_ok_and(|batch| batch.verify().is_ok())
    };
    let Some(next) = (1..bytes.len()).find(is_valid) else { return false };
    let to_boundary = (SECTOR_BYTES - position % SECTOR_BYTES) as usize;
    let (first, rest) = bytes[..next].split_at(to_boundary.min(next));
    let is_unwritten =
        |sector: &[u8]| sector.len() > LEADING_ZEROS && sector.iter().all(|byte| *byte == 0);
    !is_unwritten(first) && !rest.chunks(SECTOR_BYTES as usize).any(is_unwritten)
}

/// The base offset in the file name of a segment.
pub(super) fn segment_base(name: &str) -> Option<i64> {
    name.strip_suffix(".log").filter(|digits| digits.len() == 20)?.parse().ok()
}

/// Reads up to `bytes` bytes; fewer only at the end of the file.
pub(super) fn read(file: &dyn DiskFile, position: u64, bytes: usize) -> Result<Bytes, DiskError> {
    let left = usize::try_from(file.size()?.saturating_sub(position)).unwrap_or(usize::MAX);
    let mut buffer = vec![0; bytes.min(left)];
    let mut done = 0;
    while done < buffer.len() {
        match file.read_at(&mut buffer[done..], position + done as u64)? {
            0 => break,
            count => done += count,
        }
    }
    buffer.truncate(done);
    Ok(buffer.into())
}
