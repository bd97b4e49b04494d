//! Deadlines and counts of requests.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::error::StoreError;
use crate::store::Reply;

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
}

impl Requests {
    pub(crate) fn new(timeout: Duration) -> Self {
        Self { timeout, started: Default::default(), failed: Default::default() }
    }

    pub(crate) async fn run<T>(
        &self,
        operation: Operation,
        reply: Reply<'_, T>,
    ) -> Result<T, StoreError> {
        self.started[operation as usize].fetch_add(1, Ordering::Relaxed);
        let result = tokio::time::timeout(self.timeout, reply).await;
        let result = result.unwrap_or(Err(StoreError::Timeout(self.timeout)));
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
