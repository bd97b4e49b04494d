//! Deadlines and counts of requests.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use crate::error::StoreError;
use crate::store::Reply;

/// The size of a part. Writes of this size are not copied.
pub const PART_BYTES: usize = 8 << 20;

/// The kind of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// A read of an object, a range or a size.
    Get,
    /// A write, or a step of a write in parts.
    Put,
    /// A page of a listing.
    List,
    /// A deletion.
    Delete,
}

impl Operation {
    /// Every kind.
    pub const ALL: [Self; 4] = [Self::Get, Self::Put, Self::List, Self::Delete];

    /// The value of a metric label.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Get => "get",
            Self::Put => "put",
            Self::List => "list",
            Self::Delete => "delete",
        }
    }
}

/// The requests of one kind since a bucket was opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestCounts {
    /// Requests started, without retries.
    pub requests: u64,
    /// Requests that failed. A missing object or a conflict is not a failure.
    pub errors: u64,
}

#[derive(Debug)]
pub(crate) struct Requests {
    timeout: Duration,
    started: [AtomicU64; 4],
    failed: [AtomicU64; 4],
    uploading_bytes: AtomicUsize,
}

/// Counts the bytes of an upload until it ends or is cancelled.
struct InFlight<'a>(&'a AtomicUsize, usize);

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(self.1, Ordering::Relaxed);
    }
}

impl Requests {
    pub(crate) fn new(timeout: Duration) -> Self {
        let (started, failed, uploading_bytes) = Default::default();
        Self { timeout, started, failed, uploading_bytes }
    }

    pub(crate) async fn run<T>(
        &self,
        operation: Operation,
        reply: Reply<'_, T>,
    ) -> Result<T, StoreError> {
        self.run_while(operation, reply, |_| false).await
    }

    /// Runs a request that sends `bytes`. Concurrent uploads share the link, so each gets one
    /// timeout per [`PART_BYTES`] in flight: the required bandwidth is independent of their number.
    pub(crate) async fn upload<T>(
        &self,
        bytes: usize,
        reply: Reply<'_, T>,
    ) -> Result<T, StoreError> {
        let mut peak = self.uploading_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let _in_flight = InFlight(&self.uploading_bytes, bytes);
        let has_time = |timeouts| {
            peak = peak.max(self.uploading_bytes.load(Ordering::Relaxed));
            (timeouts as usize) < peak.div_ceil(PART_BYTES)
        };
        self.run_while(Operation::Put, reply, has_time).await
    }

    /// After each timeout, `has_time` gets their number and decides whether to keep waiting.
    async fn run_while<T>(
        &self,
        operation: Operation,
        mut reply: Reply<'_, T>,
        mut has_time: impl FnMut(u32) -> bool,
    ) -> Result<T, StoreError> {
        self.started[operation as usize].fetch_add(1, Ordering::Relaxed);
        let mut timeouts = 1;
        let result = loop {
            match tokio::time::timeout(self.timeout, &mut reply).await {
                Ok(result) => break result,
                Err(_) if has_time(timeouts) => timeouts += 1,
                Err(_) => break Err(StoreError::Timeout(self.timeout * timeouts)),
            }
        };
        if !matches!(result, Ok(_) | Err(StoreError::NotFound(_) | StoreError::Conflict(_))) {
            self.failed[operation as usize].fetch_add(1, Ordering::Relaxed);
        }
        result
    }

    pub(crate) fn counts(&self, operation: Operation) -> RequestCounts {
        RequestCounts {
            requests: self.started[operation as usize].load(Ordering::Relaxed),
            errors: self.failed[operation as usize].load(Ordering::Relaxed),
        }
    }
}
