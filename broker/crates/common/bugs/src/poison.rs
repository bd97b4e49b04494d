//! Locks that were held when a thread panicked.

use std::sync::{LockResult, PoisonError};

/// What a lock guards, whether or not a thread has panicked with it. A released broker ends with
/// the first panic. Elsewhere, the panic is what a test has to show, not the locks that it left.
pub trait Unpoisoned<T> {
    /// What the lock gives.
    fn unpoisoned(self) -> T;
}

impl<T> Unpoisoned<T> for LockResult<T> {
    fn unpoisoned(self) -> T {
        self.unwrap_or_else(PoisonError::into_inner)
    }
}
