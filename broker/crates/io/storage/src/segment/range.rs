//! A byte range of a segment, returned by a fetch.

use std::fs::File;
use std::io::ErrorKind;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;

use super::{Boundary, Segment};
use crate::disk::{DeviceReads, DiskError, DiskFile, PAGE, ReadMode, read_full_with};

/// Age up to which the last batches of a log are assumed to be in the page cache.
const LIVE_MS: u64 = 5_000;
/// Distance between the bytes that [`FileRange::is_cached`] probes.
const PROBE_STRIDE: usize = 64 << 10;

/// An immutable byte range of a segment file. Keeps the file open even if the segment is deleted.
///
/// As in Apache Kafka, the byte limit may leave a partial trailing batch, which readers ignore.
#[derive(Clone, Debug)]
pub struct FileRange {
    source: Source,
    position: u64,
    len: usize,
    /// Append time of the first batch, if it is one of the last of its segment; otherwise -1.
    appended_ms: i64,
}

#[derive(Clone, Debug)]
enum Source {
    /// With its segment, unless the bytes need no verification.
    File(Arc<dyn DiskFile>, Option<Arc<Segment>>),
    Memory(Bytes),
}

impl FileRange {
    pub(crate) fn new(
        file: Arc<dyn DiskFile>,
        position: u64,
        len: usize,
        appended_ms: i64,
    ) -> Self {
        Self { source: Source::File(file, None), position, len, appended_ms }
    }

    pub(super) fn of(mut self, segment: &Arc<Segment>) -> Self {
        if let Source::File(_, origin) = &mut self.source {
            *origin = Some(Arc::clone(segment));
        }
        self
    }

    /// The segment, its file, and the start of a range that was not sliced.
    pub(crate) fn origin(&self) -> Option<(&Arc<Segment>, &Arc<dyn DiskFile>, Boundary)> {
        let Source::File(file, Some(segment)) = &self.source else { return None };
        Some((segment, file, Boundary { position: self.position, ..segment.start() }))
    }

    pub(crate) fn positions(&self) -> Range<u64> {
        self.position..self.position + self.len as u64
    }

    /// Whether the bytes need no [`Log::verify`](crate::Log::verify) as long as they are cached.
    #[must_use]
    pub fn is_verified(&self) -> bool {
        self.origin().is_none_or(|(segment, ..)| segment.integrity.is_verified(self.positions()))
    }

    fn forget_verified(&self) {
        if let Some((segment, ..)) = self.origin() {
            segment.integrity.forget(self.positions(), segment.size());
        }
    }

    /// The first `len` bytes of a file that no longer changes.
    #[must_use]
    pub fn of_file(file: Arc<dyn DiskFile>, len: usize) -> Self {
        Self::new(file, 0, len, -1)
    }

    /// A range whose bytes were already read from `position`.
    #[must_use]
    pub fn in_memory(bytes: Bytes, position: u64) -> Self {
        Self { len: bytes.len(), source: Source::Memory(bytes), position, appended_ms: -1 }
    }

    /// The file, for `sendfile`; `None` on a simulated disk, and once the bytes are in memory.
    #[must_use]
    pub fn os_file(&self) -> Option<&Arc<File>> {
        match &self.source {
            Source::File(file, _) => file.os_file(),
            Source::Memory(_) => None,
        }
    }

    /// Whether the range holds no file.
    #[must_use]
    pub fn is_in_memory(&self) -> bool {
        matches!(self.source, Source::Memory(_))
    }

    /// First byte in the file.
    #[must_use]
    pub fn position(&self) -> u64 {
        self.position
    }

    /// Number of bytes.
    #[must_use]
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether there is nothing to send.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Up to `max` bytes of the range, after its first `skip` bytes.
    #[must_use]
    pub fn slice(&self, skip: usize, max: usize) -> Self {
        let skip = skip.min(self.len);
        let len = max.min(self.len - skip);
        let source = match &self.source {
            Source::File(..) => self.source.clone(),
            Source::Memory(bytes) => Source::Memory(bytes.slice(skip..skip + len)),
        };
        Self { source, position: self.position + skip as u64, len, ..*self }
    }

    /// Whether the bytes were appended so recently that they need no probe.
    #[must_use]
    pub fn is_live(&self, wall_ms: i64) -> bool {
        self.appended_ms >= 0 && self.appended_ms.abs_diff(wall_ms) <= LIVE_MS
    }

    /// Whether the bytes are in the page cache, judging by samples. Does not block.
    #[must_use]
    pub fn is_cached(&self) -> bool {
        static PROBES: AtomicUsize = AtomicUsize::new(0);
        let Source::File(file, _) = &self.source else { return true };
        // A miss makes the kernel read the sampled page, so the next probe must sample others.
        let shift = PROBES.fetch_add(PAGE, Ordering::Relaxed);
        let device = DeviceReads::watch(file.as_ref());
        let probe = |at| file.read_with(ReadMode::Cached, &mut [0], self.position + at as u64);
        let is_cached = samples(self.len, shift).all(|at| probe(at).is_ok_and(|read| read == 1))
            && !device.has_read();
        if !is_cached {
            self.forget_verified();
        }
        is_cached
    }

    /// Reads the bytes into memory without verifying them. Blocks on the disk.
    ///
    /// # Errors
    ///
    /// Fails on a disk error or if the file is shorter than it was.
    pub fn read(&self) -> Result<Bytes, DiskError> {
        self.forget_verified();
        self.read_with(self.blocking_mode())
    }

    /// Like [`FileRange::read`], into a buffer of the range's length.
    pub(crate) fn read_into(&self, buffer: &mut [u8]) -> Result<(), DiskError> {
        self.forget_verified();
        self.fill(self.blocking_mode(), buffer)
    }

    fn blocking_mode(&self) -> ReadMode {
        if self.origin().is_some() { ReadMode::Exact } else { ReadMode::Sequential }
    }

    fn fill(&self, mode: ReadMode, buffer: &mut [u8]) -> Result<(), DiskError> {
        match &self.source {
            Source::File(file, _) => {
                if read_full_with(mode, file.as_ref(), buffer, self.position)? < self.len {
                    let source = ErrorKind::UnexpectedEof.into();
                    return Err(DiskError::new("read", file.path(), source));
                }
            }
            Source::Memory(bytes) => buffer.copy_from_slice(bytes),
        }
        Ok(())
    }

    /// Reads the bytes into memory, for a caller that verifies them or has just done so.
    ///
    /// # Errors
    ///
    /// See [`FileRange::read`] and [`ReadMode::Cached`].
    pub fn read_with(&self, mode: ReadMode) -> Result<Bytes, DiskError> {
        if let Source::Memory(bytes) = &self.source {
            return Ok(bytes.clone());
        }
        let mut buffer = vec![0; self.len];
        self.fill(mode, &mut buffer)?;
        Ok(buffer.into())
    }

    /// Reads the bytes into memory; `None` if that would wait for the disk, or they are unverified.
    ///
    /// # Errors
    ///
    /// See [`FileRange::read`].
    pub fn read_cached(&self, wall_ms: impl Fn() -> i64) -> Result<Option<Bytes>, DiskError> {
        let file = match &self.source {
            Source::File(file, _) => file,
            Source::Memory(bytes) => return Ok(Some(bytes.clone())),
        };
        let is_live = self.is_live(wall_ms());
        // A miss makes the kernel read all requested pages, so probe a large range first.
        let is_worthwhile = || self.is_verified() && (self.len <= PROBE_STRIDE || self.is_cached());
        if !is_live && !is_worthwhile() {
            return Ok(None);
        }
        let device = (!is_live).then(|| DeviceReads::watch(file.as_ref()));
        match self.read_with(ReadMode::Cached) {
            Ok(bytes) if !device.is_some_and(|device| device.has_read()) => Ok(Some(bytes)),
            Err(error) if is_live && error.source.kind() == ErrorKind::Unsupported => {
                self.read_with(ReadMode::Exact).map(Some)
            }
            // The blocking read reports errors.
            _ => {
                self.forget_verified();
                Ok(None)
            }
        }
    }
}

/// The positions to probe in `len` bytes: one in each stride, chosen by `shift`, and the last.
fn samples(len: usize, shift: usize) -> impl Iterator<Item = usize> {
    let strides = (0..len).step_by(PROBE_STRIDE);
    strides.map(move |at| at + shift % PROBE_STRIDE.min(len - at)).chain(len.checked_sub(1))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_the_inside_of_a_short_range() {
        // The last page proves little: appends and lookups of the log end keep it cached.
        assert_eq!(samples(9 * PAGE, 12 * PAGE).collect::<Vec<_>>(), [3 * PAGE, 9 * PAGE - 1]);
        assert_eq!(samples(0, PAGE).count(), 0);
    }
}
