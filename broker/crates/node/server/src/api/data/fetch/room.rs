//! What a response may still take while its partitions are read one after the other.

use super::outcome::FetchedPartition;

/// Most bytes that one response holds in memory. The rest of a fetch of many partitions is sent
/// from their files.
pub(super) const INLINE_TOTAL_MAX: usize = 1 << 20;
/// Partitions whose files stay open until the response is sent. The records of further ones are
/// read into memory: a consumer of ten thousand partitions must not need as many open files.
const FILES_MAX: usize = 64;

pub(super) struct Room {
    bytes: usize,
    files: usize,
    memory: usize,
}

impl Room {
    pub(super) fn new(bytes: usize) -> Self {
        Self { bytes, files: 0, memory: 0 }
    }

    /// Reads a partition: `read` gets how many bytes there may be, and whether they are the first.
    pub(super) fn fill(
        &mut self,
        read: impl FnOnce(usize, bool) -> FetchedPartition,
    ) -> FetchedPartition {
        let is_in_memory = self.files == FILES_MAX;
        let most =
            if is_in_memory { INLINE_TOTAL_MAX.saturating_sub(self.memory) } else { usize::MAX };
        let mut outcome = read(self.bytes.min(most), self.files == 0);
        let found = outcome.bytes();
        self.bytes = self.bytes.saturating_sub(found);
        if found == 0 {
            return outcome;
        }
        if is_in_memory {
            outcome.load();
            self.memory += found;
        } else {
            self.files += 1;
        }
        outcome
    }
}
