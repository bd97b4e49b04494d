//! Queue of logs to delete. A single thread drains it, so that mass deletion does not starve other
//! disk work.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;

use crate::checkpoints::Checkpoints;

/// A log pending deletion.
pub(super) trait Delete: Debug + Send + Sync {
    fn delete(&self);
}

#[derive(Debug, Default)]
pub(super) struct Deletions {
    logs: Mutex<VecDeque<Arc<dyn Delete>>>,
    /// Whether a drain is running or scheduled.
    pub(super) is_busy: AtomicBool,
}

impl Deletions {
    pub(super) fn drain(&self, checkpoints: &Checkpoints) {
        loop {
            let next = self.logs().pop_front();
            if let Some(log) = next {
                log.delete();
                checkpoints.retry_purge();
                continue;
            }
            self.is_busy.store(false, Ordering::SeqCst);
            // A log queued while `is_busy` was set has not scheduled a drain.
            if self.logs().is_empty() || self.is_busy.swap(true, Ordering::SeqCst) {
                return;
            }
        }
    }

    pub(super) fn logs(&self) -> MutexGuard<'_, VecDeque<Arc<dyn Delete>>> {
        self.logs.lock().unpoisoned()
    }
}
