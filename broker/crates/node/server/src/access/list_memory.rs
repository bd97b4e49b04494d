//! Memory for clients' requests with long lists, from decoding until the response is encoded.
//!
//! It is separate from the memory of frames, which a request holds while it waits here.

use barnabas_runtime::fair::{Account, FairPermit, FairSemaphore};
use barnabas_security::Principal;
use barnabas_wire::Extent;

/// A handler's peak memory, with its response, for each decoded byte. Fetch, Produce, CreateTopics
/// and DescribeGroups all need about this much.
const BYTES_PER_DECODED_BYTE: usize = 8;
/// Added for each entry, because even a partition number gets an entry in the response.
const BYTES_PER_ENTRY: usize = 96;
/// Long lists get a quarter of the memory limit beyond this.
const BASE_BYTES: usize = 128 << 20;
const CAPACITY_DIVISOR: usize = 4;
const CAPACITY_MIN: usize = 16 << 20;
/// The part of the memory limit that one response may take.
const RESPONSE_DIVISOR: usize = 3;

/// The memory that requests with long lists share, first between tenants and then between users.
#[derive(Debug)]
pub struct ListMemory {
    pool: FairSemaphore,
    capacity: usize,
    response_bytes_max: usize,
}

/// A request needs more than all of the [`ListMemory`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "it needs about {} MiB, and this broker has {} MiB for long lists; split the request, or \
     raise the broker's memory limit",
    needed.div_ceil(1 << 20),
    capacity >> 20
)]
pub struct OverCapacity {
    needed: usize,
    capacity: usize,
}

impl ListMemory {
    /// Creates the pool for a node's memory limit in bytes. `None` is unlimited.
    #[must_use]
    pub fn new(memory_limit: Option<usize>) -> Self {
        let limit = memory_limit.unwrap_or(usize::MAX);
        let capacity = (limit.saturating_sub(BASE_BYTES) / CAPACITY_DIVISOR).max(CAPACITY_MIN);
        let pool = FairSemaphore::new(capacity, 0);
        Self { pool, capacity, response_bytes_max: limit / RESPONSE_DIVISOR }
    }

    /// Waits for the memory of a request. Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails at once if the request can never fit.
    pub async fn reserve(
        &self,
        principal: &Principal,
        extent: Extent,
    ) -> Result<FairPermit, OverCapacity> {
        Ok(self.pool.acquire(Account::from(principal), self.needed(extent)?).await)
    }

    /// The memory of a request, unless it can never fit.
    pub(crate) fn needed(&self, extent: Extent) -> Result<usize, OverCapacity> {
        let needed = (extent.memory.saturating_mul(BYTES_PER_DECODED_BYTE))
            .saturating_add(extent.entries.saturating_mul(BYTES_PER_ENTRY));
        if needed > self.capacity {
            return Err(OverCapacity { needed, capacity: self.capacity });
        }
        Ok(needed)
    }

    /// The limit for a response that can be far larger than its request and the node's state.
    pub(crate) fn response_bytes_max(&self) -> usize {
        self.response_bytes_max
    }
}
