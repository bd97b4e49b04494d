//! A guard for atomic totals.

use std::ops::Deref;
use std::sync::atomic::{AtomicUsize, Ordering};

/// An amount that is part of a total until it is dropped.
#[derive(Debug)]
#[must_use]
pub struct Counted<T: Deref<Target = AtomicUsize>> {
    total: T,
    amount: usize,
}

impl<T: Deref<Target = AtomicUsize>> Counted<T> {
    /// Adds `amount` to `total`, with relaxed ordering.
    pub fn new(total: T, amount: usize) -> Self {
        total.fetch_add(amount, Ordering::Relaxed);
        Self { total, amount }
    }
}

impl<T: Deref<Target = AtomicUsize>> Drop for Counted<T> {
    fn drop(&mut self) {
        self.total.fetch_sub(self.amount, Ordering::Relaxed);
    }
}
