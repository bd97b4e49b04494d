//! Partition selection, compatible with the Java producer for keyed records.

/// Hashes keys with murmur2. Records without a key stick to one partition per batch.
#[derive(Debug)]
pub struct Partitioner {
    partitions: u32,
    /// Selects the sticky partition.
    current: u32,
}

impl Partitioner {
    /// Creates a partitioner. `random` selects the first sticky partition.
    pub fn new(partitions: i32, random: u32) -> Self {
        Self { partitions: partitions.unsigned_abs().max(1), current: random >> 1 }
    }

    /// The partition of a record.
    pub fn choose(&self, key: Option<&[u8]>) -> i32 {
        let hash = key.map_or(self.current, |key| murmur2(key) & 0x7fff_ffff);
        i32::try_from(hash % self.partitions).unwrap_or_default()
    }

    /// Advances the sticky partition.
    pub fn next_batch(&mut self) {
        self.current = self.current.wrapping_add(1);
    }
}

/// The hash function of Java's clients (`Utils.murmur2`).
fn murmur2(data: &[u8]) -> u32 {
    const M: u32 = 0x5bd1_e995;
    let length = u32::try_from(data.len()).unwrap_or(u32::MAX);
    let mut hash = 0x9747_b28c ^ length;
    let (words, rest) = data.as_chunks::<4>();
    for word in words {
        let mut k = u32::from_le_bytes(*word).wrapping_mul(M);
        k ^= k >> 24;
        hash = hash.wrapping_mul(M) ^ k.wrapping_mul(M);
    }
    if !rest.is_empty() {
        for (byte, shift) in rest.iter().zip([0, 8, 16]) {
            hash ^= u32::from(*byte) << shift;
        }
        hash = hash.wrapping_mul(M);
    }
    hash ^= hash >> 13;
    hash = hash.wrapping_mul(M);
    hash ^ (hash >> 15)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_match_the_java_client() {
        let hashes: [(&str, i32); 4] = [
            ("21", -973_932_308),
            ("foobar", -790_332_482),
            ("a-little-bit-long-string", -985_981_536),
            ("abc", 479_470_107),
        ];
        for (key, hash) in hashes {
            assert_eq!(murmur2(key.as_bytes()).cast_signed(), hash, "{key}");
        }
    }

    #[test]
    fn uses_sticky_partition_for_null_keys() {
        let mut partitioner = Partitioner::new(3, 8);
        assert_eq!([None, None].map(|key| partitioner.choose(key)), [1, 1]);
        partitioner.next_batch();
        assert_eq!(partitioner.choose(None), 2);
        assert_eq!(partitioner.choose(Some(b"abc")), 479_470_107 % 3);
    }
}
