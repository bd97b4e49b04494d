//! Lock poisoning.

use std::sync::{LockResult, PoisonError};

/// Ignores lock poisoning. The operator aborts on the first panic, and a test should report that
/// panic rather than a poisoned lock.
pub(crate) trait Unpoisoned<T> {
    /// Returns the guard even if the lock is poisoned.
    fn unpoisoned(self) -> T;
}

impl<T> Unpoisoned<T> for LockResult<T> {
    fn unpoisoned(self) -> T {
        self.unwrap_or_else(PoisonError::into_inner)
    }
}
