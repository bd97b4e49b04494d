//! Produced batches that wait for this broker to catch up with the Schema Registry.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Memory for appended batches that report mode checks again.
const RECHECK_BYTES_MAX: usize = 32 << 20;

/// Tracks deferred batches and bounds background checks.
#[derive(Debug)]
pub(crate) struct SchemaChecks {
    deferred: Arc<()>,
    recheck_bytes: Arc<Semaphore>,
}

impl Default for SchemaChecks {
    fn default() -> Self {
        Self {
            deferred: Arc::default(),
            recheck_bytes: Arc::new(Semaphore::new(RECHECK_BYTES_MAX)),
        }
    }
}

impl SchemaChecks {
    /// Counts a deferred batch until the result is dropped.
    pub(crate) fn defer(&self) -> Arc<()> {
        Arc::clone(&self.deferred)
    }

    /// Lock-free, because every produced batch asks.
    pub(crate) fn has_deferred(&self) -> bool {
        Arc::strong_count(&self.deferred) > 1
    }

    /// `None` if background checks already use their memory.
    pub(crate) fn reserve_recheck(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.recheck_bytes).try_acquire_many_owned(bytes.try_into().ok()?).ok()
    }
}
