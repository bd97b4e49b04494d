//! Memory for clients' requests with long lists, from decoding until the response is encoded.
//!
//! It is separate from the memory of frames, which a request holds while it waits here.

use std::net::IpAddr;
use std::sync::Mutex;

use barnabas_net::{Headroom, LogRateLimiter};
use barnabas_runtime::Unpoisoned;
use barnabas_runtime::fair::{Account, FairPermit, FairSemaphore};
use barnabas_security::Principal;
use barnabas_wire::Extent;

/// A handler's peak memory, with its response, for each decoded byte. Fetch, Produce, CreateTopics
/// and DescribeGroups all need about this much.
const BYTES_PER_DECODED_BYTE: usize = 8;
/// Added for each entry, because even a partition number gets an entry in the response.
const BYTES_PER_ENTRY: usize = 96;
/// Long lists get at most a quarter of the memory limit beyond this.
const BASE_BYTES: usize = 128 << 20;
const CAPACITY_DIVISOR: usize = 4;
const CAPACITY_MIN: usize = 16 << 20;
/// The part of the memory limit that one response may take.
const RESPONSE_DIVISOR: usize = 3;
/// Rejected requests logged per address and window.
const WARNINGS_MAX: u32 = 1;

/// The memory that requests with long lists share, first between tenants and then between users.
#[derive(Debug)]
pub struct ListMemory {
    pool: FairSemaphore,
    capacity: usize,
    headroom: Option<Headroom>,
    warnings: Mutex<LogRateLimiter>,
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
    /// Creates the pool for a node's memory. `None` is unlimited.
    #[must_use]
    pub fn new(headroom: Option<Headroom>) -> Self {
        let limit = headroom.as_ref().map_or(usize::MAX, |it| it.limit);
        let capacity = (limit.saturating_sub(BASE_BYTES) / CAPACITY_DIVISOR).max(CAPACITY_MIN);
        let warnings = Mutex::new(LogRateLimiter::new(WARNINGS_MAX));
        Self { pool: FairSemaphore::new(capacity, 0), capacity, headroom, warnings }
    }

    /// Waits for the memory of a request. Cancel safe.
    ///
    /// # Errors
    ///
    /// Fails at once if the request exceeds the pool or half of the free memory.
    pub async fn reserve(
        &self,
        principal: &Principal,
        extent: Extent,
    ) -> Result<FairPermit, OverCapacity> {
        let within = |bytes: fn(&Headroom) -> usize| {
            self.headroom.as_ref().map_or(usize::MAX, bytes).clamp(CAPACITY_MIN, self.capacity)
        };
        let needed = (extent.memory.saturating_mul(BYTES_PER_DECODED_BYTE))
            .saturating_add(extent.entries.saturating_mul(BYTES_PER_ENTRY));
        let capacity = within(Headroom::request_max);
        if needed > capacity {
            return Err(OverCapacity { needed, capacity });
        }
        let units = Headroom::weigh(needed, self.capacity, within(Headroom::share));
        Ok(self.pool.acquire(Account::from(principal), units.min(self.capacity)).await)
    }

    /// The limit for a response that can be far larger than its request and the node's state.
    pub(crate) fn response_bytes_max(&self) -> usize {
        self.headroom.as_ref().map_or(usize::MAX, |it| it.limit) / RESPONSE_DIVISOR
    }

    /// Rate-limits warnings about rejected requests. See [`LogRateLimiter::admit`].
    pub(crate) fn admit_warning(&self, address: IpAddr, now_ms: i64) -> Option<u64> {
        self.warnings.lock().unpoisoned().admit(&address, now_ms)
    }
}
