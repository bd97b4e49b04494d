//! A bounded cache of recently used keys.

use std::collections::HashMap;
use std::hash::Hash;
use std::mem;

/// The number of most recent keys that are guaranteed to fit. The cache holds at most twice as
/// many.
pub const RETAINED_MIN: usize = 10_000;

/// A two-generation cache.
///
/// When the newer generation is full or reaches the TTL, it replaces the older generation, so
/// eviction needs no scan.
#[derive(Debug)]
pub struct RecentCache<K, V> {
    newer: HashMap<K, V>,
    older: HashMap<K, V>,
    since_ms: i64,
}

impl<K, V> Default for RecentCache<K, V> {
    fn default() -> Self {
        Self { newer: HashMap::new(), older: HashMap::new(), since_ms: 0 }
    }
}

impl<K: Eq + Hash, V> RecentCache<K, V> {
    /// Returns the value for `key`, inserting the default if absent. Entries idle for `ttl_ms` may
    /// be evicted.
    pub fn get(&mut self, key: K, now_ms: i64, ttl_ms: i64) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, now_ms, ttl_ms, V::default)
    }

    /// Like [`Self::get`], but creates a missing value with `new`.
    pub fn get_or_insert_with(
        &mut self,
        key: K,
        now_ms: i64,
        ttl_ms: i64,
        new: impl FnOnce() -> V,
    ) -> &mut V {
        self.maybe_rotate(now_ms, ttl_ms);
        let before = self.older.remove(&key);
        self.newer.entry(key).or_insert_with(|| before.unwrap_or_else(new))
    }

    /// Whether `key` is cached. Does not count as a use.
    #[must_use]
    pub fn contains(&self, key: &K) -> bool {
        self.peek(key).is_some()
    }

    /// The cached value of `key`. Does not count as a use.
    #[must_use]
    pub fn peek(&self, key: &K) -> Option<&V> {
        self.newer.get(key).or_else(|| self.older.get(key))
    }

    /// All cached values.
    pub fn values_mut(&mut self, now_ms: i64, ttl_ms: i64) -> impl Iterator<Item = &mut V> {
        self.maybe_rotate(now_ms, ttl_ms);
        self.newer.values_mut().chain(self.older.values_mut())
    }

    fn maybe_rotate(&mut self, now_ms: i64, ttl_ms: i64) {
        if self.newer.len() >= RETAINED_MIN || now_ms - self.since_ms >= ttl_ms {
            self.older = mem::take(&mut self.newer);
            self.since_ms = now_ms;
        }
    }

    /// The number of cached keys.
    #[must_use]
    pub fn len(&self) -> usize {
        self.newer.len() + self.older.len()
    }

    /// Whether the cache is empty.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_most_recent_keys_within_capacity() {
        let mut recent = RecentCache::<usize, bool>::default();
        for key in 0..10 * RETAINED_MIN {
            assert!(!*recent.get(key, 5, 100), "{key} is new");
            *recent.get(key, 5, 100) = true;
            assert!(recent.len() <= 2 * RETAINED_MIN);
            let earliest = (key + 1).saturating_sub(RETAINED_MIN);
            if key % 9_999 == 0 {
                assert!((earliest..=key).all(|key| recent.contains(&key)), "{key}");
            }
        }
    }

    #[test]
    fn evicts_idle_keys() {
        let mut recent = RecentCache::<&str, u8>::default();
        *recent.get("idle", 0, 100) = 1;
        for at_ms in (0..=300).step_by(10) {
            *recent.get("busy", at_ms, 100) += 1;
        }
        assert_eq!((recent.len(), *recent.get("busy", 300, 100)), (1, 31));
    }

    #[test]
    fn evicts_idle_keys_without_inserts() {
        let mut recent = RecentCache::<&str, u8>::default();
        *recent.get("idle", 0, 100) = 1;
        let mut values = |now_ms| recent.values_mut(now_ms, 100).count();
        assert_eq!([values(99), values(100), values(200)], [1, 1, 0]);
    }
}
