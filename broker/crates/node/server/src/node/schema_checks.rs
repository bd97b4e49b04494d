//! Produced batches that wait for this broker to catch up with the Schema Registry.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Memory for appended batches that report mode checks again.
const RECHECK_BYTES_MAX: usize = 32 << 20;

/// Bounds background checks.
#[derive(Debug)]
pub(crate) struct SchemaChecks {
    recheck_bytes: Arc<Semaphore>,
}

impl Default for SchemaChecks {
    fn default() -> Self {
        Self { recheck_bytes: Arc::new(Semaphore::new(RECHECK_BYTES_MAX)) }
    }
}

impl SchemaChecks {
    /// `None` if background checks already use their memory.
    pub(crate) fn reserve_recheck(&self, bytes: usize) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.recheck_bytes).try_acquire_many_owned(bytes.try_into().ok()?).ok()
    }
}
