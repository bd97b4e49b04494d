//! The newest offset of each key, in bounded memory (`SkimpyOffsetMap`).

use std::hash::{BuildHasher, Hasher, RandomState};

/// Bytes of an entry: 16 of hash, 8 of offset.
const SLOT: u64 = 24;
/// Maximum size of a map, as in Apache Kafka.
const BYTES_MAX: u64 = i32::MAX as u64;

/// Stores a randomly keyed 128-bit hash of each key instead of the key itself.
#[derive(Debug)]
pub(crate) struct OffsetMap {
    /// Both halves of the hash, and the offset plus one; 0 marks a free slot.
    slots: Vec<[u64; 3]>,
    len: usize,
    keys_max: usize,
    hashers: [RandomState; 2],
}

impl OffsetMap {
    /// Creates a map for `keys` keys, limited by `bytes` and the load factor. Holds at least one
    /// key.
    pub(crate) fn new(keys: u64, bytes: u64, load: f64) -> Self {
        let load = if load.is_nan() { 0.5 } else { load.clamp(0.01, 0.99) };
        let needed_slots = (keys as f64 / load) as u64;
        let slots = needed_slots.min(bytes.min(BYTES_MAX) / SLOT).max(1) as usize + 1;
        let keys_max = ((slots as f64 * load) as usize).clamp(1, slots - 1);
        let hashers = [RandomState::new(), RandomState::new()];
        Self { slots: vec![[0; 3]; slots], len: 0, keys_max, hashers }
    }

    /// Inserts a key's offset; offsets must increase. Returns `false` if the map is full.
    pub(crate) fn put(&mut self, key: &[u8], offset: i64) -> bool {
        let (at, hash) = self.find(key);
        let slot = &mut self.slots[at];
        if slot[2] == 0 {
            if self.len == self.keys_max {
                return false;
            }
            self.len += 1;
        }
        *slot = [hash[0], hash[1], offset.cast_unsigned() + 1];
        true
    }

    /// The key's latest offset.
    pub(crate) fn get(&self, key: &[u8]) -> Option<i64> {
        let (at, _) = self.find(key);
        self.slots[at][2].checked_sub(1).map(u64::cast_signed)
    }

    /// Finds the key's slot or a free slot for it. At least one slot is always free.
    fn find(&self, key: &[u8]) -> (usize, [u64; 2]) {
        let hash = [0, 1].map(|half: usize| {
            let mut hasher = self.hashers[half].build_hasher();
            hasher.write(key);
            hasher.finish()
        });
        let slots = self.slots.len();
        let mut at = ((u128::from(hash[0]) * slots as u128) >> 64) as usize;
        loop {
            let slot = &self.slots[at];
            if slot[2] == 0 || slot[..2] == hash {
                return (at, hash);
            }
            at = (at + 1) % slots;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stores_latest_offset_per_key() {
        let mut map = OffsetMap::new(1_000, u64::MAX, 0.9);
        for offset in 0..3_000 {
            assert!(map.put(format!("key {}", offset % 1_000).as_bytes(), offset));
        }
        for key in 0..1_000 {
            assert_eq!(map.get(format!("key {key}").as_bytes()), Some(2_000 + key));
        }
        assert_eq!(map.get(b"another"), None);
    }

    #[test]
    fn rejects_new_keys_when_full() {
        let mut map = OffsetMap::new(u64::MAX, 100 * SLOT, 0.5);
        let taken = (0..1_000).take_while(|at| map.put(&at.to_string().into_bytes(), *at)).count();
        assert_eq!(taken, 50);
        assert!(map.put(b"7", 2_000), "an existing key");
        assert_eq!((map.get(b"7"), map.get(b"999")), (Some(2_000), None));
        for (bytes, load) in [(0, 0.9), (SLOT, 0.0), (SLOT, f64::NAN), (SLOT, 7.0)] {
            let mut map = OffsetMap::new(10, bytes, load);
            assert!(map.put(b"one", 1), "at least one key fits");
            assert_eq!((map.get(b"one"), map.get(b"two")), (Some(1), None));
        }
    }
}
