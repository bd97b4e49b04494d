//! A file of fixed-size entries in key order, appended at the end, looked up by binary search.

use std::io::{Error, ErrorKind, IoSlice};

use crate::disk::{
    DiskError, DueSync, FileLease, FileSlot, OpenMode, PartitionDir, Unsynced, read_full_with,
};
use crate::file_names::{Suffix, file_name};

/// Bytes read or written at a time.
const PAGE: usize = 4096;

/// An index cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IndexError {
    #[error(transparent)]
    Disk(#[from] DiskError),
    /// The index is inconsistent and must be rebuilt from the log.
    #[error("the index {name} is corrupt")]
    Corrupt { name: String },
}

impl IndexError {
    pub(crate) fn is_cache_miss(&self) -> bool {
        matches!(self, Self::Disk(error) if error.is_cache_miss())
    }

    /// The error for a caller that cannot rebuild the index.
    pub(crate) fn into_disk(self, partition_dir: &PartitionDir) -> DiskError {
        match self {
            Self::Disk(error) => error,
            Self::Corrupt { ref name } => {
                let path = partition_dir.path(name);
                DiskError::new("read", &path, Error::new(ErrorKind::InvalidData, self))
            }
        }
    }
}

/// `N` is the size of an entry in bytes.
#[derive(Debug)]
pub(crate) struct Entries<const N: usize> {
    base: i64,
    suffix: Suffix,
    /// Entries in the file.
    written: u64,
    /// Boxed, because most transaction indexes and the indexes of small segments are empty.
    last: Option<Box<[u8; N]>>,
    loaded: bool,
    /// Absent while the index is idle, as most are.
    active: Option<Box<Active<N>>>,
}

/// The file and buffers of an index that is in use.
#[derive(Debug, Default)]
struct Active<const N: usize> {
    slot: FileSlot,
    unsynced: Unsynced,
    /// Entries that follow those in the file.
    pending: Vec<[u8; N]>,
    /// The first entry number and content of the last page searched, cached for sequential readers.
    cached_page: (u64, Vec<[u8; N]>),
}

impl<const N: usize> Entries<N> {
    /// An index whose file is read when it is first needed.
    pub(crate) fn new(base: i64, suffix: Suffix) -> Self {
        Self { base, suffix, written: 0, last: None, loaded: false, active: None }
    }

    /// The base offset of the segment.
    pub(crate) fn base(&self) -> i64 {
        self.base
    }

    /// Replaces [`Entries::load`] for a new index whose file is known to be empty.
    pub(crate) fn assume_empty(&mut self) {
        self.loaded = true;
    }

    pub(crate) fn is_known_empty(&self) -> bool {
        self.loaded && self.len() == 0
    }

    pub(crate) fn needs_sync(&self, partition_dir: &PartitionDir) -> bool {
        self.active.as_ref().is_some_and(|active| active.unsynced.needs_sync(partition_dir))
    }

    pub(crate) fn is_loaded(&self) -> bool {
        self.loaded
    }

    pub(crate) fn len(&self) -> u64 {
        self.written + self.pending().len() as u64
    }

    pub(crate) fn has_several_pages(&self) -> bool {
        self.len() > (PAGE / N) as u64
    }

    /// The last entry. [`Entries::load`] must have been called.
    pub(crate) fn last(&self) -> Option<&[u8; N]> {
        self.last.as_deref()
    }

    /// Loads the entry count and the last entry. A missing or empty file, common for small logs, is
    /// not opened.
    pub(crate) fn load(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        if self.loaded {
            return Ok(());
        }
        partition_dir.check_cached(&self.name())?;
        let size = partition_dir
            .disk()
            .metadata(&partition_dir.path(&self.name()))?
            .map_or(0, |found| found.size);
        if size % N as u64 != 0 {
            return Err(self.corrupt());
        }
        self.written = size / N as u64;
        self.last = self.read_last(partition_dir)?.map(Box::new);
        self.loaded = true;
        Ok(())
    }

    /// Reverts the [`Entries::load`] that was just called.
    pub(super) fn unload(&mut self) {
        self.loaded = false;
    }

    pub(crate) fn corrupt(&self) -> IndexError {
        IndexError::Corrupt { name: self.name() }
    }

    pub(crate) fn push(
        &mut self,
        partition_dir: &PartitionDir,
        entry: [u8; N],
    ) -> Result<(), IndexError> {
        self.load(partition_dir)?;
        self.active().pending.push(entry);
        **self.last.get_or_insert_with(|| Box::new(entry)) = entry;
        if self.pending().len() * N >= PAGE {
            self.write(partition_dir)?;
        }
        Ok(())
    }

    /// Writes the pending entries. They remain pending on failure.
    pub(crate) fn write(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        if self.pending().is_empty() {
            return Ok(());
        }
        let FileLease { file, handle } = self.open(partition_dir)?;
        let (bytes, end) = (self.pending().as_flattened(), self.written * N as u64);
        let written = file.write_at(&[IoSlice::new(bytes)], end);
        // Undo a short write, because `truncate` drops pending entries only in memory.
        let written = written.or_else(|error| file.truncate(end).and(Err(error)));
        self.active().unsynced.record(partition_dir, handle);
        written?;
        self.written += self.pending().len() as u64;
        self.active().pending = Vec::new();
        Ok(())
    }

    /// The sync needed for the written entries. It remains due until [`Entries::synced`] is called.
    pub(crate) fn due_sync(&mut self, partition_dir: &PartitionDir) -> Result<DueSync, DiskError> {
        if !self.needs_sync(partition_dir) {
            return Ok(DueSync::None);
        }
        let opened = self.open_as(partition_dir, OpenMode::Write)?;
        Ok(self.active().unsynced.due(partition_dir, opened))
    }

    pub(crate) fn synced(&mut self) {
        if let Some(active) = &mut self.active {
            active.unsynced = Unsynced::default();
        }
    }

    /// Makes all entries durable. Used below the recovery point, which flushes skip.
    pub(crate) fn sync(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        self.write(partition_dir)?;
        self.due_sync(partition_dir)?.run()?;
        self.synced();
        Ok(())
    }

    /// Drops everything, for a rebuild.
    pub(crate) fn reset(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        *self = Self::new(self.base, self.suffix);
        let opened = self.open_as(partition_dir, OpenMode::Truncate)?;
        self.active().unsynced.record(partition_dir, opened.handle);
        self.loaded = true;
        Ok(())
    }

    /// Keeps the first `len` entries.
    pub(crate) fn truncate(
        &mut self,
        partition_dir: &PartitionDir,
        len: u64,
    ) -> Result<(), IndexError> {
        self.load(partition_dir)?;
        if len >= self.len() {
            return Ok(());
        }
        if len < self.written {
            let FileLease { file, handle } = self.open(partition_dir)?;
            let truncated = file.truncate(len * N as u64);
            self.active().unsynced.record(partition_dir, handle);
            truncated?;
            self.written = len;
            self.active().cached_page = (0, Vec::new());
        }
        let keep = usize::try_from(len - self.written).unwrap_or(usize::MAX);
        self.active().pending.truncate(keep);
        self.last = match self.pending().last() {
            Some(entry) => Some(Box::new(*entry)),
            None => self.read_last(partition_dir)?.map(Box::new),
        };
        Ok(())
    }

    /// Keeps the longest prefix whose entries pass `check`, called in order. Tolerates a corrupt
    /// tail.
    pub(crate) fn keep_while(
        &mut self,
        partition_dir: &PartitionDir,
        mut check: impl FnMut(&[u8; N]) -> bool,
    ) -> Result<(), IndexError> {
        self.load_torn(partition_dir)?;
        let mut number = 0;
        loop {
            let page = self.page(partition_dir, number)?;
            let good = page.iter().take_while(|entry| check(entry)).count();
            number += good as u64;
            if page.is_empty() || good < page.len() {
                return self.truncate(partition_dir, number);
            }
        }
    }

    /// Loads a file that may end in part of an entry.
    fn load_torn(&mut self, partition_dir: &PartitionDir) -> Result<(), IndexError> {
        if let Err(IndexError::Corrupt { .. }) = self.load(partition_dir) {
            let FileLease { file, handle } = self.open(partition_dir)?;
            let size = file.size()?;
            let truncated = file.truncate(size - size % N as u64);
            self.active().unsynced.record(partition_dir, handle);
            truncated?;
            self.load(partition_dir)?;
        }
        Ok(())
    }

    /// Frees cached state and closes the file if it is synced. The next use reloads it. The last
    /// entry stays known, so that finishing an idle segment needs no I/O.
    pub(crate) fn release(&mut self, partition_dir: &PartitionDir) -> Result<(), DiskError> {
        self.write(partition_dir)?;
        self.loaded = self.is_known_empty();
        if self.needs_sync(partition_dir) {
            self.active().cached_page = (0, Vec::new());
        } else {
            self.active = None;
        }
        Ok(())
    }

    /// Closes a file that is being deleted.
    pub(crate) fn close(&mut self) {
        *self = Self::new(self.base, self.suffix);
    }

    /// The last entry for which `fits` holds, and its number, given that it holds for a prefix.
    pub(crate) fn floor(
        &mut self,
        partition_dir: &PartitionDir,
        fits: impl Fn(&[u8; N]) -> bool,
    ) -> Result<Option<(u64, [u8; N])>, IndexError> {
        self.load(partition_dir)?;
        let in_memory = self.pending().partition_point(&fits);
        if in_memory > 0 {
            let number = self.written + in_memory as u64 - 1;
            return Ok(Some((number, self.pending()[in_memory - 1])));
        }
        self.floor_in_file(partition_dir, fits)
    }

    /// Entries from number `from` on, a page at most, empty at the end.
    pub(crate) fn page(
        &mut self,
        partition_dir: &PartitionDir,
        from: u64,
    ) -> Result<Vec<[u8; N]>, IndexError> {
        self.load(partition_dir)?;
        if from >= self.written {
            let skip = usize::try_from(from - self.written).unwrap_or(usize::MAX);
            return Ok(self.pending().get(skip..).unwrap_or_default().to_vec());
        }
        let count = (self.written - from).min((PAGE / N) as u64);
        self.read(partition_dir, from, count)
    }

    fn floor_in_file(
        &mut self,
        partition_dir: &PartitionDir,
        fits: impl Fn(&[u8; N]) -> bool,
    ) -> Result<Option<(u64, [u8; N])>, IndexError> {
        if let Some(found) = self.floor_in_cached_page(&fits) {
            return Ok(Some(found));
        }
        let per_page = (PAGE / N) as u64;
        let (mut low, mut high) = (0, self.written);
        while high - low > per_page {
            let middle = low + (high - low) / 2;
            let fitting = self.read(partition_dir, middle, 1)?.first().is_some_and(&fits);
            if fitting {
                low = middle;
            } else {
                high = middle;
            }
        }
        let from = low - low % per_page;
        self.active().cached_page =
            (from, self.read(partition_dir, from, (self.written - from).min(per_page))?);
        if let Some(found) = self.floor_in_cached_page(&fits) {
            return Ok(Some(found));
        }
        // The search range spans a page boundary.
        let page = self.read(partition_dir, low, high - low)?;
        let count = page.partition_point(fits);
        Ok(count.checked_sub(1).map(|at| (low + at as u64, page[at])))
    }

    /// Searches only the cached page. Returns `None` unless the result is conclusive.
    fn floor_in_cached_page(&self, fits: impl Fn(&[u8; N]) -> bool) -> Option<(u64, [u8; N])> {
        let (from, page) = &self.active.as_ref()?.cached_page;
        let at = page.partition_point(fits).checked_sub(1)?;
        let reaches_end = from + page.len() as u64 == self.written;
        (at + 1 < page.len() || reaches_end).then(|| (from + at as u64, page[at]))
    }

    fn read_last(&mut self, partition_dir: &PartitionDir) -> Result<Option<[u8; N]>, IndexError> {
        match self.written {
            0 => Ok(None),
            written => Ok(self.read(partition_dir, written - 1, 1)?.pop()),
        }
    }

    fn read(
        &mut self,
        partition_dir: &PartitionDir,
        from: u64,
        count: u64,
    ) -> Result<Vec<[u8; N]>, IndexError> {
        if count == 0 {
            return Ok(Vec::new());
        }
        let file = self.open(partition_dir)?.file;
        let count = usize::try_from(count).unwrap_or(0).min(PAGE / N);
        let mut entries = vec![[0; N]; count];
        let bytes = entries.as_flattened_mut();
        if read_full_with(partition_dir.read_mode(), file.as_ref(), bytes, from * N as u64)?
            < bytes.len()
        {
            return Err(self.corrupt());
        }
        Ok(entries)
    }

    /// Creates the file only if the index is empty, so that a deleted index is not recreated.
    fn open(&mut self, partition_dir: &PartitionDir) -> Result<FileLease, DiskError> {
        let mode = if self.written == 0 { OpenMode::Create } else { OpenMode::Write };
        self.open_as(partition_dir, mode)
    }

    fn open_as(
        &mut self,
        partition_dir: &PartitionDir,
        mode: OpenMode,
    ) -> Result<FileLease, DiskError> {
        let (base, suffix) = (self.base, self.suffix);
        self.active().slot.open(partition_dir, || file_name(base, suffix), mode)
    }

    fn name(&self) -> String {
        file_name(self.base, self.suffix)
    }

    fn pending(&self) -> &[[u8; N]] {
        self.active.as_ref().map_or_default(|active| active.pending.as_slice())
    }

    fn active(&mut self) -> &mut Active<N> {
        self.active.get_or_insert_default()
    }
}
