//! Shares the memory and CPU time for reading records among users.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::source::SourceError;

/// Maximum memory for the JSON tree of a key or value.
pub(crate) const TREE_BYTES_MAX: usize = 16 << 20;
/// Fetch responses in memory.
const SLOTS: usize = 4;
/// Requests of one owner that hold or await a slot.
const QUEUE_MAX: usize = 32;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// Limits all reads of records in a process.
///
/// Each owner holds at most one fetch response, so owners take turns regardless of how many
/// searches they run. One response at a time is decompressed and decoded.
#[derive(Debug)]
pub struct ScanLimits {
    /// Maximum size of a fetch response, and therefore of a stored batch.
    pub(crate) response_bytes: u32,
    /// Maximum size of a decompressed batch.
    pub(crate) batch_bytes: usize,
    owners: Mutex<BTreeMap<String, Weak<Semaphore>>>,
    slots: Arc<Semaphore>,
    processor: Arc<Semaphore>,
}

/// Permission to hold one fetch response.
pub(crate) struct Slot {
    _permits: [OwnedSemaphorePermit; 2],
}

impl Default for ScanLimits {
    fn default() -> Self {
        Self {
            response_bytes: 6 << 20,
            batch_bytes: 16 << 20,
            owners: Mutex::default(),
            slots: Arc::new(Semaphore::new(SLOTS)),
            processor: Arc::new(Semaphore::new(1)),
        }
    }
}

impl ScanLimits {
    /// Allows the same batch sizes as `barnabas consume`. The defaults protect a shared broker.
    #[must_use]
    pub fn single_user() -> Self {
        Self { response_bytes: 100 << 20, batch_bytes: 256 << 20, ..Self::default() }
    }

    pub(crate) async fn slot(&self, owner: &str) -> Result<Slot, SourceError> {
        let queue = self.queue(owner)?;
        let turn = acquire(queue).await?;
        let slot = acquire(Arc::clone(&self.slots)).await?;
        Ok(Slot { _permits: [slot, turn] })
    }

    /// Waits for permission to decompress and decode.
    pub(crate) async fn processor(&self) -> Result<OwnedSemaphorePermit, SourceError> {
        acquire(Arc::clone(&self.processor)).await
    }

    fn queue(&self, owner: &str) -> Result<Arc<Semaphore>, SourceError> {
        let mut owners = self.owners.lock().unpoisoned();
        if let Some(queue) = owners.get(owner).and_then(Weak::upgrade) {
            return if Arc::strong_count(&queue) > QUEUE_MAX { Err(busy()) } else { Ok(queue) };
        }
        owners.retain(|_, queue| queue.strong_count() > 0);
        let queue = Arc::new(Semaphore::new(1));
        owners.insert(owner.to_owned(), Arc::downgrade(&queue));
        Ok(queue)
    }
}

async fn acquire(semaphore: Arc<Semaphore>) -> Result<OwnedSemaphorePermit, SourceError> {
    let permit = timeout(QUEUE_TIMEOUT, semaphore.acquire_owned()).await;
    permit.ok().and_then(Result::ok).ok_or_else(busy)
}

fn busy() -> SourceError {
    SourceError::Busy("Too many searches are running. Try again in a moment.".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn gives_each_owner_one_slot() {
        let limits = ScanLimits::default();
        let mut held = Vec::new();
        for owner in (0..SLOTS).map(|it| it.to_string()) {
            held.push(limits.slot(&owner).await.unwrap());
            assert!(limits.slot(&owner).await.is_err());
        }
        assert!(limits.slot("late").await.is_err());
        held.clear();
        assert!(limits.slot("late").await.is_ok());
        assert_eq!(limits.owners.lock().unpoisoned().len(), 1);
    }
}
