//! Idle codec contexts and buffers. Setting one up costs more than a small batch does.
//!
//! All threads share a pool, because a broker can have hundreds that rarely need a codec.

#![expect(clippy::disallowed_types, reason = "the contents of a pool never affect a result")]

use std::collections::VecDeque;
use std::sync::Mutex;

use barnabas_bugs::Unpoisoned;

/// Keeps the most recently used items, up to a total size.
pub(super) struct Pool<T> {
    /// Items and their sizes, oldest first.
    idle: Mutex<VecDeque<(T, usize)>>,
    bytes_max: usize,
}

impl<T> Pool<T> {
    pub(super) const fn new(bytes_max: usize) -> Self {
        Self { idle: Mutex::new(VecDeque::new()), bytes_max }
    }

    /// Removes the most recently used item that `fits`.
    pub(super) fn take(&self, fits: impl Fn(&T) -> bool) -> Option<T> {
        let mut idle = self.idle.lock().unpoisoned();
        let at = idle.iter().rposition(|(item, _)| fits(item))?;
        idle.remove(at).map(|(item, _)| item)
    }

    /// Adds an item of `bytes`, or frees it if it is larger than the pool.
    pub(super) fn put(&self, item: T, bytes: usize) {
        if bytes > self.bytes_max {
            return;
        }
        // Declared first, so that the items are freed after the lock is released.
        let mut evicted = Vec::new();
        let mut idle = self.idle.lock().unpoisoned();
        idle.push_back((item, bytes));
        while idle.iter().map(|(_, bytes)| bytes).sum::<usize>() > self.bytes_max {
            evicted.push(idle.pop_front());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_newest_items_within_its_size() {
        let pool = Pool::new(100);
        for (item, bytes) in [('a', 40), ('b', 30), ('c', 30), ('d', 101), ('e', 20)] {
            pool.put(item, bytes);
        }
        assert_eq!(pool.take(|item| *item == 'c'), Some('c'));
        assert_eq!(std::iter::from_fn(|| pool.take(|_| true)).collect::<String>(), "eb");
    }
}
