//! Byte, memory and open file budgets of a Fetch response.

use super::outcome::FetchedPartition;

/// Maximum record bytes that a response holds in memory. The rest is sent from files.
pub(super) const INLINE_TOTAL_MAX: usize = 1 << 20;
/// Maximum files held open until the response is sent. Further partitions are read into memory, so
/// that fetching 10,000 partitions does not need as many open files.
const FILES_MAX: usize = 64;

pub(super) struct ResponseBudget {
    bytes: usize,
    files: usize,
    memory: usize,
}

impl ResponseBudget {
    pub(super) fn new(bytes: usize) -> Self {
        Self { bytes, files: 0, memory: 0 }
    }

    /// Reads a partition. `read` receives the byte limit and whether the response is still empty.
    pub(super) fn fill(
        &mut self,
        read: impl FnOnce(usize, bool) -> FetchedPartition,
    ) -> FetchedPartition {
        let is_in_memory = self.files == FILES_MAX;
        let memory_limit =
            if is_in_memory { INLINE_TOTAL_MAX.saturating_sub(self.memory) } else { usize::MAX };
        let mut outcome = read(self.bytes.min(memory_limit), self.files == 0);
        let bytes_read = outcome.bytes();
        self.bytes = self.bytes.saturating_sub(bytes_read);
        if bytes_read == 0 {
            return outcome;
        }
        if is_in_memory {
            outcome.load();
            self.memory += bytes_read;
        } else {
            self.files += 1;
        }
        outcome
    }
}
