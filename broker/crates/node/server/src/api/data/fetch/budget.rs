//! Byte, memory and open file budgets of a Fetch response.

use barnabas_storage::disk::OpenFiles;

/// Ranges up to this size are read and sent with the rest of the response; larger ones are sent
/// from the file. One vectored write is cheaper than a write, a `sendfile` and a write until the
/// copy costs more than a system call (`docs/internals/data-path.md`).
const INLINE_MAX: usize = 32 << 10;
/// Maximum record bytes that a response holds in memory. The rest is sent from files.
const INLINE_TOTAL_MAX: usize = 1 << 20;
/// Files that any response may hold open until it is sent. Beyond its limit, partitions are read
/// into memory.
const FILES_MIN: usize = 64;
/// The part of the open file cache that one response may hold, unless the cache is over its limit.
const FILES_DIVISOR: usize = 4;
/// Ranges from the memory of caches that a response may have. Each can cost a short copy.
const CACHED_MAX: usize = 1_024;
/// Bytes of background reads from which a follower's fetch starts no more.
const PREFETCH_BYTES_MAX: usize = 8 << 20;
/// Minimum charge for a background read, which bounds their number.
const PREFETCH_BYTES_MIN: usize = 64 << 10;

pub(super) struct ResponseBudget {
    bytes: usize,
    is_empty: bool,
    cached: usize,
    files: usize,
    files_max: usize,
    memory: usize,
    prefetch_bytes: usize,
}

impl ResponseBudget {
    pub(super) fn new(bytes: usize) -> Self {
        Self {
            bytes,
            is_empty: true,
            cached: 0,
            files: 0,
            files_max: FILES_MIN,
            memory: 0,
            prefetch_bytes: 0,
        }
    }

    /// Whether the response has no records yet.
    pub(super) fn is_empty(&self) -> bool {
        self.is_empty
    }

    /// The byte limit of the next partition.
    pub(super) fn left(&self) -> usize {
        if self.has_room() {
            return self.bytes;
        }
        self.bytes.min(INLINE_TOTAL_MAX.saturating_sub(self.memory))
    }

    pub(super) fn may_prefetch(&self) -> bool {
        self.prefetch_bytes < PREFETCH_BYTES_MAX
    }

    /// Charges a partition. `is_cached` records are in the memory of a cache with its own limit.
    /// Returns whether the records must be loaded now, to release their file.
    pub(super) fn charge(
        &mut self,
        bytes: usize,
        is_cached: bool,
        prefetch: Option<usize>,
    ) -> bool {
        self.prefetch_bytes += prefetch.map_or(0, |bytes| bytes.max(PREFETCH_BYTES_MIN));
        self.bytes = self.bytes.saturating_sub(bytes);
        self.is_empty &= bytes == 0;
        if bytes == 0 {
            return false;
        }
        if !self.has_room() {
            self.memory += bytes;
            return true;
        }
        if is_cached && bytes <= INLINE_MAX {
            self.cached += 1;
            return false;
        }
        self.files += 1;
        if self.files >= FILES_MIN {
            self.files_max = files_max(&OpenFiles::global());
        }
        false
    }

    fn has_room(&self) -> bool {
        self.files < self.files_max && self.cached < CACHED_MAX
    }
}

/// A held file stays in the cache, where all responses share it. It needs a further descriptor only
/// if nothing can be evicted.
fn files_max(cache: &OpenFiles) -> usize {
    let share = if cache.count() <= cache.limit() { cache.limit() / FILES_DIVISOR } else { 0 };
    share.max(FILES_MIN)
}

/// The record bytes that are copied into a response although they could be sent from a file.
#[derive(Default)]
pub(super) struct InlineBudget(usize);

impl InlineBudget {
    /// Returns whether a range of `len` bytes should be copied, and if so charges it.
    pub(super) fn admit(&mut self, len: usize) -> bool {
        let fits = len <= INLINE_MAX && self.0 + len <= INLINE_TOTAL_MAX;
        if fits {
            self.0 += len;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn inline_bytes_are_bounded() {
        let (mut budget, len) = (InlineBudget::default(), INLINE_MAX / 2);
        assert!(!budget.admit(INLINE_MAX + 1));
        // A request may repeat a partition this often.
        assert_eq!((0..1_700).filter(|_| budget.admit(len)).count() * len, INLINE_TOTAL_MAX);
    }

    #[test]
    fn partitions_beyond_the_file_limit_are_loaded_within_the_memory_limit() {
        let mut budget = ResponseBudget::new(usize::MAX);
        assert!(!budget.charge(1, true, None) && !budget.charge(0, false, None));
        let files = (0..).take_while(|_| !budget.charge(10, false, None)).count();
        assert_eq!(files, files_max(&OpenFiles::global()));
        assert_eq!(budget.left(), INLINE_TOTAL_MAX - 10);
    }

    #[test]
    fn repeated_cached_range_is_bounded() {
        let (mut budget, mut total) = (ResponseBudget::new(usize::MAX), 0);
        while budget.left() >= 2_000 {
            budget.charge(2_000, true, None);
            total += 2_000;
        }
        assert!(total <= 3 << 20, "{total}");
    }

    #[test]
    fn file_limit_follows_the_open_file_cache() {
        assert_eq!([128, 65_536].map(|limit| files_max(&OpenFiles::new(limit))), [64, 16_384]);
    }
}
