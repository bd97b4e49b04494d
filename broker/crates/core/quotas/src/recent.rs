//! What is remembered of those who were seen lately, and no more of others.

use std::collections::HashMap;
use std::hash::Hash;
use std::mem;

/// Those seen last who are remembered for certain. Never are there more than twice as many.
pub const REMEMBERED_MIN: usize = 10_000;

/// A value for each key that was used lately.
///
/// There are two generations. When the newer one is full, or as old as a value lasts, it becomes
/// the older one, and what was the older one is forgotten: nothing is ever searched for.
#[derive(Debug)]
pub struct Recent<K, V> {
    newer: HashMap<K, V>,
    older: HashMap<K, V>,
    since_ms: i64,
}

impl<K, V> Default for Recent<K, V> {
    fn default() -> Self {
        Self { newer: HashMap::new(), older: HashMap::new(), since_ms: 0 }
    }
}

impl<K: Eq + Hash, V> Recent<K, V> {
    /// The value of a key. One that was not used for `lasts_ms` says nothing any more.
    pub fn get(&mut self, key: K, now_ms: i64, lasts_ms: i64) -> &mut V
    where
        V: Default,
    {
        self.get_or_insert_with(key, now_ms, lasts_ms, V::default)
    }

    /// The same for values that begin with what is known of their key.
    pub fn get_or_insert_with(
        &mut self,
        key: K,
        now_ms: i64,
        lasts_ms: i64,
        new: impl FnOnce() -> V,
    ) -> &mut V {
        self.forget(now_ms, lasts_ms);
        let before = self.older.remove(&key);
        self.newer.entry(key).or_insert_with(|| before.unwrap_or_else(new))
    }

    /// All values that are remembered.
    pub fn values_mut(&mut self, now_ms: i64, lasts_ms: i64) -> impl Iterator<Item = &mut V> {
        self.forget(now_ms, lasts_ms);
        self.newer.values_mut().chain(self.older.values_mut())
    }

    fn forget(&mut self, now_ms: i64, lasts_ms: i64) {
        if self.newer.len() >= REMEMBERED_MIN || now_ms - self.since_ms >= lasts_ms {
            self.older = mem::take(&mut self.newer);
            self.since_ms = now_ms;
        }
    }

    /// How many keys are remembered.
    #[must_use]
    pub fn len(&self) -> usize {
        self.newer.len() + self.older.len()
    }

    /// Whether none is.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn those_seen_last_are_remembered_and_others_make_room() {
        let mut recent = Recent::<usize, bool>::default();
        for key in 0..10 * REMEMBERED_MIN {
            assert!(!*recent.get(key, 5, 100), "{key} is new");
            *recent.get(key, 5, 100) = true;
            assert!(recent.len() <= 2 * REMEMBERED_MIN);
            let earliest = (key + 1).saturating_sub(REMEMBERED_MIN);
            if key % 9_999 == 0 {
                assert!((earliest..=key).all(|key| recent.is_known(&key)), "{key}");
            }
        }
    }

    #[test]
    fn who_is_idle_is_forgotten() {
        let mut recent = Recent::<&str, u8>::default();
        *recent.get("idle", 0, 100) = 1;
        for at_ms in (0..=300).step_by(10) {
            *recent.get("busy", at_ms, 100) += 1;
        }
        assert_eq!((recent.len(), *recent.get("busy", 300, 100)), (1, 31));
    }

    #[test]
    fn who_is_idle_is_forgotten_also_when_nobody_else_comes() {
        let mut recent = Recent::<&str, u8>::default();
        *recent.get("idle", 0, 100) = 1;
        let mut values = |now_ms| recent.values_mut(now_ms, 100).count();
        assert_eq!([values(99), values(100), values(200)], [1, 1, 0]);
    }

    impl<K: Eq + Hash, V> Recent<K, V> {
        fn is_known(&self, key: &K) -> bool {
            self.newer.contains_key(key) || self.older.contains_key(key)
        }
    }
}
