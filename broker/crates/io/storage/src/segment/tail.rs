//! A copy of the last bytes of an active segment, from which followers and caught-up consumers
//! read small batches without a system call.

use std::collections::VecDeque;
use std::fmt::{self, Debug, Formatter};
use std::io::IoSlice;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;

use barnabas_disk::Volume;
use bytes::Bytes;

/// Capacity of one cache. Copying more costs as much as the system call that it saves.
pub(super) const TAIL_BYTES: usize = 16 << 10;
/// Capacity of all caches of a volume. Further segments are read from their files.
const VOLUME_BYTES: usize = 8 << 20;
/// Memory of one cache, with the bytes that only unsent responses still hold.
const LIVE_BYTES_MAX: usize = 4 * TAIL_BYTES;
/// The cache keeps at most this many writes, however small.
const WRITES_MAX: usize = 128;

/// The most recently appended bytes of a file. Must be dropped when the file is truncated.
pub(super) struct TailCache {
    /// Adjacent writes, oldest first. Readers share them.
    writes: VecDeque<Bytes>,
    /// The size of `writes`.
    len: usize,
    /// File position after the last byte.
    end: u64,
    share: Arc<Share>,
}

/// A cache's part of the volume's budget, which lasts as long as any of its buffers.
struct Share {
    live_bytes: AtomicUsize,
    volume: Arc<Volume>,
}

struct Buffer {
    bytes: Vec<u8>,
    share: Arc<Share>,
}

impl TailCache {
    /// An empty cache; `None` if the volume's budget is exhausted.
    pub(super) fn new(volume: &Arc<Volume>) -> Option<Self> {
        let reserve = |used| Some(used + TAIL_BYTES).filter(|used| *used <= VOLUME_BYTES);
        volume.cached_bytes().try_update(Relaxed, Relaxed, reserve).ok()?;
        let share = Arc::new(Share { live_bytes: AtomicUsize::new(0), volume: Arc::clone(volume) });
        Some(Self { writes: VecDeque::new(), len: 0, end: 0, share })
    }

    /// Copies a write at `position` and evicts the oldest ones. Skips a write that does not fit.
    pub(super) fn record(&mut self, slices: &[IoSlice<'_>], position: u64) {
        let len: usize = slices.iter().map(|slice| slice.len()).sum();
        let Some(room) = TAIL_BYTES.checked_sub(len) else { return };
        let kept = if position == self.end { room } else { 0 };
        while (self.len > kept || self.writes.len() == WRITES_MAX)
            && let Some(oldest) = self.writes.pop_front()
        {
            self.len -= oldest.len();
        }
        if let Some(bytes) = self.join(len, slices.iter().map(|slice| &**slice)) {
            self.writes.push_back(bytes);
            (self.len, self.end) = (self.len + len, position + len as u64);
        }
    }

    /// The bytes of a file range, if all of them are cached. Copies only a range of several writes.
    pub(super) fn read(&self, position: u64, len: usize) -> Option<Bytes> {
        let available = usize::try_from(self.end.checked_sub(position)?).ok()?;
        if len > available {
            return None;
        }
        let mut covered = 0;
        let first = self.writes.iter().rposition(|write| {
            covered += write.len();
            covered >= available
        })?;
        let (mut skip, mut left) = (covered - available, len);
        if skip + len <= self.writes[first].len() {
            return Some(self.writes[first].slice(skip..skip + len));
        }
        let pieces = self.writes.range(first..).map(|write| {
            let rest = &write[std::mem::take(&mut skip)..];
            let piece = &rest[..left.min(rest.len())];
            left -= piece.len();
            piece
        });
        self.join(len, pieces)
    }

    /// `None` while slow readers hold too much.
    fn join<'a>(&self, len: usize, pieces: impl Iterator<Item = &'a [u8]>) -> Option<Bytes> {
        let reserve = |live| Some(live + len).filter(|live| *live <= LIVE_BYTES_MAX);
        self.share.live_bytes.try_update(Relaxed, Relaxed, reserve).ok()?;
        let mut bytes = Vec::with_capacity(len);
        pieces.for_each(|piece| bytes.extend_from_slice(piece));
        Some(Bytes::from_owner(Buffer { bytes, share: Arc::clone(&self.share) }))
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

impl Drop for Buffer {
    fn drop(&mut self) {
        self.share.live_bytes.fetch_sub(self.bytes.len(), Relaxed);
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.volume.cached_bytes().fetch_sub(TAIL_BYTES, Relaxed);
    }
}

/// Omits the records.
impl Debug for TailCache {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("TailCache").field("end", &self.end).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_file_across_evictions_and_skipped_writes() {
        let mut cache = TailCache::new(&Arc::default()).unwrap();
        let mut file = Vec::new();
        for len in [70, 5_000, 9_000, 4_000, 7_001, TAIL_BYTES + 1, 300, TAIL_BYTES, 61, 8_000] {
            let start = file.len();
            file.extend((start..start + len).map(|at| u8::try_from(at % 251).unwrap()));
            let (head, rest) = file[start..].split_at(61);
            cache.record(&[IoSlice::new(head), IoSlice::new(rest)], start as u64);
            assert_eq!(cache.read(start as u64, len).is_some(), len <= TAIL_BYTES);
            assert_eq!(cache.read(start as u64, len + 1), None);
            assert!(cache.share.live_bytes.load(Relaxed) <= TAIL_BYTES);
            for at in (0..file.len()).step_by(97) {
                let read = cache.read(at as u64, 200);
                assert!(read.is_none_or(|read| read == file[at..at + 200]), "at {at}");
            }
        }
    }

    #[test]
    fn readers_share_a_write_and_cannot_hold_more_than_the_limit() {
        let volume = Arc::default();
        let mut cache = TailCache::new(&volume).unwrap();
        let append = |index: u64| {
            cache.record(&[IoSlice::new(&[7; 4096])], index * 4096);
            let [first, second] = [(); 2].map(|()| cache.read(index * 4096, 4096));
            assert_eq!(first.as_ref().map(|it| it.as_ptr()), second.map(|it| it.as_ptr()));
            first
        };
        let held: Vec<_> = (0..100).filter_map(append).collect();
        assert_eq!(held.len() * 4096, LIVE_BYTES_MAX);
        drop(cache);
        assert_eq!(volume.cached_bytes().load(Relaxed), TAIL_BYTES);
        drop(held);
        assert_eq!(volume.cached_bytes().load(Relaxed), 0);
    }

    #[test]
    fn bounds_memory_per_volume() {
        let volume = Arc::default();
        let mut caches: Vec<_> = (0..1_000).filter_map(|_| TailCache::new(&volume)).collect();
        assert_eq!(caches.len() * TAIL_BYTES, VOLUME_BYTES);
        caches.pop();
        assert!(TailCache::new(&volume).is_some());
    }
}
