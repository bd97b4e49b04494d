//! Logs that were set aside to be deleted. One thread works them off, so that the deletion of
//! thousands holds up nobody else who needs the disk.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;

/// A log that was set aside.
pub(super) trait Delete: Debug + Send + Sync {
    fn delete(&self);
}

#[derive(Debug, Default)]
pub(super) struct Deletions {
    logs: Mutex<VecDeque<Arc<dyn Delete>>>,
    /// Whether a thread works them off, or will.
    pub(super) is_busy: AtomicBool,
}

impl Deletions {
    pub(super) fn work_off(&self) {
        loop {
            let next = self.logs().pop_front();
            if let Some(log) = next {
                log.delete();
                continue;
            }
            self.is_busy.store(false, Ordering::SeqCst);
            // One that came meanwhile found this at work.
            if self.logs().is_empty() || self.is_busy.swap(true, Ordering::SeqCst) {
                return;
            }
        }
    }

    pub(super) fn logs(&self) -> MutexGuard<'_, VecDeque<Arc<dyn Delete>>> {
        self.logs.lock().unpoisoned()
    }
}
