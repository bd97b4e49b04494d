//! A memory budget for responses, shared by any number of connections.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Responses up to this size, in bytes, are not counted and never wait.
const UNCOUNTED_MAX: usize = 64 << 10;
/// Responses above this size, in bytes, are large. Metadata for 25,000 partitions is smaller.
const ORDINARY_MAX: usize = 1 << 20;

/// Bounds the memory of responses that are being received or decoded. Clones share one budget.
///
/// Ordinary and large responses have separate pools, so a broker that stalls a large response
/// cannot delay ordinary responses from other brokers.
#[derive(Clone, Debug)]
pub struct ResponseBudget {
    ordinary: Arc<Semaphore>,
    large: Arc<Semaphore>,
    pool_bytes: u32,
    max_response_bytes: usize,
    pub(crate) receive_timeout: Duration,
}

/// Memory that returns to its pool when dropped.
#[derive(Debug, Default)]
pub(crate) struct Reservation {
    _permit: Option<OwnedSemaphorePermit>,
}

impl ResponseBudget {
    /// Creates two pools of `pool_bytes` each, which also limits the size of a response. Once its
    /// memory is reserved, a response must arrive within `receive_timeout`.
    #[must_use]
    pub fn new(pool_bytes: u32, receive_timeout: Duration) -> Self {
        let pool = || Arc::new(Semaphore::new(pool_bytes as usize));
        let max_response_bytes = pool_bytes as usize;
        Self { ordinary: pool(), large: pool(), pool_bytes, max_response_bytes, receive_timeout }
    }

    /// Allows responses that exceed their pool. Each of them reserves the whole pool.
    #[must_use]
    pub fn with_max_response_bytes(self, max_response_bytes: usize) -> Self {
        Self { max_response_bytes, ..self }
    }

    pub(crate) fn max_response_bytes(&self) -> usize {
        self.max_response_bytes
    }

    /// Waits, in FIFO order, until `size` bytes are available.
    pub(crate) async fn reserve(self, size: usize) -> Reservation {
        if size <= UNCOUNTED_MAX {
            return Reservation::default();
        }
        let pool = if size > ORDINARY_MAX { self.large } else { self.ordinary };
        let size = u32::try_from(size).unwrap_or(u32::MAX).min(self.pool_bytes);
        // Only a closed semaphore fails, and the pools are never closed.
        Reservation { _permit: pool.acquire_many_owned(size).await.ok() }
    }
}
