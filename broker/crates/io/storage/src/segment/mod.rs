//! One segment of a log: a file of record batches with its indexes (`LogSegment`).

mod absent;
mod append;
mod batches;
mod find;
mod frames;
mod integrity;
mod range;
mod recover;
mod remove;
mod search;
mod tail;
mod time;
mod walk;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use barnabas_bugs::Unpoisoned;
use barnabas_disk::DiskMutex;
use barnabas_records::BatchError;

pub(crate) use self::append::{AppendFailure, PendingBatch, can_hold};
pub(crate) use self::batches::{Span, StoredBatches};
pub(crate) use self::find::BatchLocation;
use self::find::RecentBatches;
pub(crate) use self::frames::{Frames, Stored, has_message};
pub use self::integrity::Boundary;
pub(crate) use self::integrity::Damage;
use self::integrity::Integrity;
pub use self::range::FileRange;
pub(crate) use self::recover::RecoverError;
pub(crate) use self::time::TimestampMatch;
pub(crate) use self::walk::{PositionedBatch, Walk, WalkError};
use crate::disk::{
    DiskError, DiskFile, DueSync, FileLease, FileSlot, OpenMode, PartitionDir, Unsynced,
};
pub(crate) use crate::file_names::{Stage, Suffix, file_name, parse_file_name};
use crate::index::{IndexError, OffsetIndex, TimeEntry, TimeIndex, TxnIndex};

const OUT_OF_ORDER: BatchError = BatchError::MalformedRecord("offset out of order");

/// A segment's file handles, size and indexes. The log's writer lock serializes appends; other
/// operations may run concurrently.
#[derive(Debug)]
pub(crate) struct Segment {
    base: i64,
    partition_dir: Arc<PartitionDir>,
    slot: FileSlot,
    /// Bytes of complete batches, visible to readers.
    size: AtomicU64,
    deleted: AtomicBool,
    /// Whether the file was used since the last [`Segment::is_idle`] call.
    touched: AtomicBool,
    /// The file is known to be missing, and reads as an empty one.
    is_absent: AtomicBool,
    pub(crate) integrity: Integrity,
    state: DiskMutex<SegmentState>,
}

#[derive(Debug)]
struct SegmentState {
    offsets: OffsetIndex,
    times: TimeIndex,
    txns: TxnIndex,
    /// Bytes appended since the last offset index entry.
    since_entry: u64,
    largest: MaxTimestamp,
    /// Largest timestamp of the first batch, the base for `segment.ms`.
    first_timestamp: Option<i64>,
    /// For a segment that was found on disk, the time of its last write until then.
    created_ms: i64,
    was_found: bool,
    recent: RecentBatches,
    /// Unsynced writes to the log file.
    unsynced: Unsynced,
}

/// The largest timestamp of a segment, read from its files when first needed.
#[derive(Clone, Copy, Debug)]
enum MaxTimestamp {
    Unread,
    Known(Option<TimeEntry>),
}

impl Segment {
    /// A segment whose files exist, with `size` bytes of whole batches.
    pub(crate) fn open(
        partition_dir: Arc<PartitionDir>,
        base: i64,
        size: u64,
        created_ms: i64,
    ) -> Self {
        let state = SegmentState {
            offsets: OffsetIndex::new(base, Suffix::OffsetIndex),
            times: TimeIndex::new(base, Suffix::TimeIndex),
            txns: TxnIndex::new(base),
            since_entry: 0,
            largest: MaxTimestamp::Unread,
            first_timestamp: None,
            created_ms,
            was_found: true,
            recent: RecentBatches::default(),
            unsynced: Unsynced::default(),
        };
        Self {
            base,
            partition_dir,
            slot: FileSlot::default(),
            size: AtomicU64::new(size),
            deleted: AtomicBool::new(false),
            touched: AtomicBool::new(true),
            is_absent: AtomicBool::new(false),
            integrity: Integrity::new(size),
            state: DiskMutex::new(state),
        }
    }

    /// A new empty segment; replaces files that a crash left under its names.
    pub(crate) fn create(
        partition_dir: Arc<PartitionDir>,
        base: i64,
        now_ms: i64,
    ) -> Result<Self, DiskError> {
        let segment = Self::open(partition_dir, base, 0, now_ms);
        let (partition_dir, name) = (&segment.partition_dir, || file_name(base, Suffix::Log));
        let created = segment.slot.open(partition_dir, name, OpenMode::Truncate)?;
        for suffix in [Suffix::OffsetIndex, Suffix::TimeIndex] {
            partition_dir
                .disk()
                .open(&partition_dir.path(&file_name(base, suffix)), OpenMode::Truncate)?;
        }
        {
            let mut state = segment.state.lock().unpoisoned();
            state.was_found = false;
            state.largest = MaxTimestamp::Known(None);
            state.offsets.entries.assume_empty();
            state.times.entries.assume_empty();
            state.unsynced.record(&segment.partition_dir, created.handle);
        }
        Ok(segment)
    }

    /// Spares a newly opened segment the lookup of an offset index that was listed as empty.
    pub(crate) fn assume_empty_index(&self) {
        self.state.lock().unpoisoned().offsets.entries.assume_empty();
    }

    /// Whether any file has unsynced writes.
    pub(crate) fn is_unsynced(&self) -> bool {
        let state = self.state.lock().unpoisoned();
        state.unsynced.needs_sync(&self.partition_dir)
            || state.offsets.entries.needs_sync(&self.partition_dir)
            || state.times.entries.needs_sync(&self.partition_dir)
            || state.txns.entries.needs_sync(&self.partition_dir)
    }

    pub(crate) fn base(&self) -> i64 {
        self.base
    }

    pub(crate) fn size(&self) -> u64 {
        self.size.load(Ordering::Acquire)
    }

    /// The place before the first batch.
    pub(crate) fn start(&self) -> Boundary {
        Boundary { position: 0, offset: self.base }
    }

    /// Whether the segment is deleted or pending deletion.
    pub(crate) fn is_deleted(&self) -> bool {
        self.deleted.load(Ordering::Acquire)
    }

    pub(crate) fn created_ms(&self) -> i64 {
        self.state.lock().unpoisoned().created_ms
    }

    /// Whether the file was unused since the last call.
    pub(crate) fn is_idle(&self) -> bool {
        !self.touched.swap(false, Ordering::Relaxed)
    }

    /// Opens the log file. Fails with `NotFound` after deletion, since another segment may reuse
    /// the name.
    pub(crate) fn file(&self) -> Result<Arc<dyn DiskFile>, DiskError> {
        self.opened().map(|opened| opened.file).or_else(|error| self.or_absent(error))
    }

    /// Opens the log file for reads that bypass the page cache.
    pub(crate) fn uncached_file(&self) -> Result<Arc<dyn DiskFile>, DiskError> {
        let file = self.partition_dir.disk().open(&self.path(), OpenMode::Uncached)?;
        self.check_in_use().map(|()| file)
    }

    /// Iterates over the headers of `file`, which is this segment's, for a reader.
    fn walk<'a>(&'a self, file: &'a dyn DiskFile, position: u64) -> Walk<'a> {
        Walk::new(file, position, self.size()).for_reader(&self.integrity)
    }

    pub(crate) fn path(&self) -> PathBuf {
        self.partition_dir.path(&file_name(self.base, Suffix::Log))
    }

    /// Like [`Segment::file`], with the handle id needed for writes.
    fn opened(&self) -> Result<FileLease, DiskError> {
        self.touched.store(true, Ordering::Relaxed);
        let name = || file_name(self.base, Suffix::Log);
        let opened = self.slot.open(&self.partition_dir, name, OpenMode::Write)?;
        self.check_in_use()?;
        Ok(opened)
    }

    /// Fails if the segment was deleted. Call after accessing its files, which may have been
    /// replaced.
    fn check_in_use(&self) -> Result<(), DiskError> {
        if !self.is_deleted() {
            return Ok(());
        }
        self.slot.close();
        Err(DiskError::new("open", &self.path(), std::io::ErrorKind::NotFound.into()))
    }

    /// Size of the larger of the offset and time indexes, bytes.
    pub(crate) fn index_size(&self) -> u64 {
        let mut state = self.state.lock().unpoisoned();
        state.load_indexes(&self.partition_dir, self);
        state.offsets.size().max(state.times.size())
    }

    /// Writes out the index entries in memory and makes the whole segment durable.
    pub(crate) fn sync(&self) -> Result<(), DiskError> {
        let due = {
            let mut state = self.state.lock().unpoisoned();
            let partition_dir = &self.partition_dir;
            state.write_indexes(partition_dir)?;
            let log = if state.unsynced.needs_sync(partition_dir) {
                state.unsynced.due(partition_dir, self.opened()?)
            } else {
                DueSync::None
            };
            let SegmentState { offsets, times, txns, .. } = &mut *state;
            // The log first: an index entry must not outlive the batch that it points to.
            let due = [
                log,
                offsets.entries.due_sync(partition_dir)?,
                times.entries.due_sync(partition_dir)?,
                txns.entries.due_sync(partition_dir)?,
            ];
            // Mark as synced only after all steps that can run out of space or file descriptors.
            offsets.entries.synced();
            times.entries.synced();
            txns.entries.synced();
            state.unsynced = Unsynced::default();
            due
        };
        due.into_iter().try_for_each(DueSync::run)
    }

    /// Makes the `.log` file durable. `is_forced` syncs it even if another sync has begun.
    pub(crate) fn sync_records(&self, is_forced: bool) -> Result<(), DiskError> {
        let mut state = self.state.lock().unpoisoned();
        let due = if state.unsynced.needs_sync(&self.partition_dir) {
            let opened = self.opened()?;
            std::mem::take(&mut state.unsynced).due(&self.partition_dir, opened)
        } else if is_forced {
            DueSync::File(self.file()?)
        } else {
            DueSync::None
        };
        drop(state);
        due.run()
    }

    /// Writes out the index entries in memory.
    pub(crate) fn write_indexes(&self) -> Result<(), DiskError> {
        self.state.lock().unpoisoned().write_indexes(&self.partition_dir)
    }

    /// Ends the time index with the largest timestamp, as at a roll and a clean close.
    pub(crate) fn finish_writes(&self) -> Result<(), DiskError> {
        let mut state = self.state.lock().unpoisoned();
        // Nothing was appended to a segment whose largest timestamp is unread.
        if let MaxTimestamp::Known(Some(largest)) = state.largest {
            let pushed = state.times.push(&self.partition_dir, largest);
            warn_on_index_error(&pushed);
        }
        state.write_indexes(&self.partition_dir)?;
        state.recent = RecentBatches::default();
        Ok(())
    }

    /// Durably appends zeros, which keep missing batches from passing for a compaction gap.
    pub(crate) fn pad(&self) -> Result<u64, DiskError> {
        let (file, size) = (self.file()?, self.size() + barnabas_records::HEADER_LEN as u64);
        file.truncate(size).and_then(|()| file.sync())?;
        self.size.store(size, Ordering::Release);
        Ok(size)
    }

    /// Closes files and frees memory that an idle segment does not need.
    pub(crate) fn release(&self) -> Result<(), DiskError> {
        let mut state = self.state.lock().unpoisoned();
        state.offsets.entries.release(&self.partition_dir)?;
        state.times.entries.release(&self.partition_dir)?;
        state.txns.entries.release(&self.partition_dir)?;
        state.recent = RecentBatches::default();
        if !state.unsynced.needs_sync(&self.partition_dir) {
            self.slot.close();
        }
        Ok(())
    }
}

impl SegmentState {
    fn write_indexes(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        self.offsets.entries.write(partition_dir)?;
        self.times.entries.write(partition_dir)?;
        self.txns.entries.write(partition_dir)
    }
}

/// Index write failures are only logged, since indexes can be rebuilt from the log.
fn warn_on_index_error(result: &Result<(), IndexError>) {
    if let Err(error) = result {
        tracing::warn!(%error, "failed to append to an index");
    }
}
