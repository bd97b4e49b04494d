//! The newest offset of each key, in bounded memory (`SkimpyOffsetMap`).

use std::hash::{BuildHasher, Hasher, RandomState};
use std::hint::black_box;
use std::ops::Range;

use barnabas_records::{BatchError, BatchHeader, Records};

/// Bytes of an entry: 16 of hash, 8 of offset.
const SLOT: u64 = 24;
/// Maximum size of a map, as in Apache Kafka.
const BYTES_MAX: u64 = i32::MAX as u64;
/// Keys that are hashed before any of them is inserted.
const LOOKAHEAD: usize = 64;

type KeyHash = [u64; 2];

/// Stores a randomly keyed 128-bit hash of each key instead of the key itself.
#[derive(Debug)]
pub(crate) struct OffsetMap {
    /// Both halves of the hash, and the offset plus one; 0 marks a free slot.
    slots: Vec<[u64; 3]>,
    len: usize,
    keys_max: usize,
    hashers: [RandomState; 2],
    /// From the map's first offset to the end of the last complete batch.
    offsets: Range<i64>,
    /// A bit for each of the first offsets, set if its key was inserted again. A byte per slot.
    superseded: Vec<u8>,
}

impl OffsetMap {
    /// Creates a map for the keys at `offsets`, limited by `bytes` and the load factor. Holds at
    /// least one key.
    pub(crate) fn new(offsets: Range<i64>, bytes: u64, load: f64) -> Self {
        let load = if load.is_nan() { 0.5 } else { load.clamp(0.01, 0.99) };
        let needed_slots = (offsets.end.abs_diff(offsets.start) as f64 / load) as u64;
        let slots = needed_slots.min(bytes.min(BYTES_MAX) / SLOT).max(1) as usize + 1;
        Self {
            slots: vec![[0; 3]; slots],
            len: 0,
            keys_max: ((slots as f64 * load) as usize).clamp(1, slots - 1),
            hashers: [RandomState::new(), RandomState::new()],
            offsets: offsets.start..offsets.start,
            superseded: vec![0; slots],
        }
    }

    /// Inserts the keys of the next batch, whose decompressed records are `plain`. Returns the
    /// offset at which the map was full, if any.
    pub(crate) fn put_batch(
        &mut self,
        header: &BatchHeader,
        plain: &[u8],
    ) -> Result<Option<i64>, BatchError> {
        let mut expected = header.base_offset..header.next_offset();
        let mut records = Records::new(*header, plain).peekable();
        let mut hashed = Vec::with_capacity(LOOKAHEAD);
        while records.peek().is_some() {
            for record in records.by_ref().take(LOOKAHEAD) {
                let record = record?;
                if !expected.contains(&record.offset) {
                    // Replicated batches are not validated, so records may share an offset.
                    self.superseded.clear();
                }
                expected.start = record.offset.saturating_add(1);
                let key = record.key.filter(|_| record.offset >= self.offsets.start);
                hashed.extend(key.map(|key| (self.hash(key), record.offset)));
            }
            // Nearly every slot is a cache miss, and only loads that follow closely overlap.
            for (hash, _) in &hashed {
                black_box(self.slots[self.home(*hash)]);
            }
            if let Some((_, offset)) = hashed.drain(..).find(|(hash, at)| !self.put(*hash, *at)) {
                return Ok(Some(offset));
            }
        }
        self.offsets.end = expected.end;
        Ok(None)
    }

    /// Whether a record of the batch with `header` is not the newest of its key.
    pub(crate) fn is_superseded(&self, header: &BatchHeader, key: &[u8], offset: i64) -> bool {
        if self.has_bits(header) {
            return self.is_set(offset);
        }
        self.newest(self.find(self.hash(key))).is_some_and(|newest| newest > offset)
    }

    /// Whether all records of a batch are known to be superseded, without reading them.
    pub(crate) fn is_batch_superseded(&self, header: &BatchHeader) -> bool {
        let superseded = (header.base_offset..header.next_offset()).filter(|at| self.is_set(*at));
        self.has_bits(header) && usize::try_from(header.records_count) == Ok(superseded.count())
    }

    /// Returns `false` if the map is full.
    fn put(&mut self, hash: KeyHash, offset: i64) -> bool {
        let at = self.find(hash);
        match self.newest(at) {
            Some(previous) => {
                if let Some((byte, mask)) = self.bit(previous) {
                    self.superseded[byte] |= mask;
                }
            }
            None if self.len == self.keys_max => return false,
            None => self.len += 1,
        }
        self.slots[at] = [hash[0], hash[1], offset.cast_unsigned() + 1];
        true
    }

    fn newest(&self, slot: usize) -> Option<i64> {
        self.slots[slot][2].checked_sub(1).map(u64::cast_signed)
    }

    fn has_bits(&self, header: &BatchHeader) -> bool {
        let last = header.last_offset();
        header.base_offset >= self.offsets.start
            && last < self.offsets.end
            && self.bit(last).is_some()
    }

    fn is_set(&self, offset: i64) -> bool {
        self.bit(offset).is_some_and(|(byte, mask)| self.superseded[byte] & mask != 0)
    }

    /// The byte and mask of an offset's bit, if it has one.
    fn bit(&self, offset: i64) -> Option<(usize, u8)> {
        let index = usize::try_from(offset.checked_sub(self.offsets.start)?).ok()?;
        (index / 8 < self.superseded.len()).then_some((index / 8, 1 << (index % 8)))
    }

    fn hash(&self, key: &[u8]) -> KeyHash {
        self.hashers.each_ref().map(|hasher| {
            let mut hasher = hasher.build_hasher();
            hasher.write(key);
            hasher.finish()
        })
    }

    fn home(&self, hash: KeyHash) -> usize {
        ((u128::from(hash[0]) * self.slots.len() as u128) >> 64) as usize
    }

    /// Finds the key's slot or a free slot for it. At least one slot is always free.
    fn find(&self, hash: KeyHash) -> usize {
        let mut at = self.home(hash);
        while self.slots[at][2] != 0 && self.slots[at][..2] != hash {
            at = (at + 1) % self.slots.len();
        }
        at
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::{BatchBuilder, BatchOptions, EncodedBatch};

    use super::*;

    fn batch(base_offset: i64, keys: impl IntoIterator<Item = i64>) -> EncodedBatch {
        let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..Default::default() });
        for key in keys {
            builder.append(0, Some(&key.to_be_bytes()), None);
        }
        builder.build()
    }

    fn put(map: &mut OffsetMap, batch: &EncodedBatch) -> Option<i64> {
        map.put_batch(&batch.header(), batch.parts()[1]).unwrap()
    }

    fn superseded(map: &OffsetMap, batch: &EncodedBatch) -> Vec<bool> {
        let header = batch.header();
        let records = Records::new(header, batch.parts()[1]).map(Result::unwrap);
        records.map(|it| map.is_superseded(&header, it.key.unwrap(), it.offset)).collect()
    }

    #[test]
    fn finds_superseded_records_and_batches() {
        let key = |offset: i64| if offset % 700 == 0 { -offset } else { offset * offset % 101 };
        let batches: Vec<_> =
            (0..30).map(|at| batch(at * 100, (at * 100..at * 100 + 100).map(key))).collect();
        // The map starts within a batch. The smaller one has bits for 808 offsets.
        for (bytes, skippable) in [(u64::MAX, 22), (100 * SLOT, 6)] {
            let mut map = OffsetMap::new(250..3_000, bytes, 0.9);
            assert!(batches[2..].iter().all(|batch| put(&mut map, batch).is_none()));
            let is_superseded = |at: i64| (250.max(at + 1)..3_000).any(|it| key(it) == key(at));
            let actual: Vec<_> = batches.iter().flat_map(|it| superseded(&map, it)).collect();
            assert_eq!(actual, (0..3_000).map(is_superseded).collect::<Vec<_>>());
            let skipped = batches.iter().filter(|it| map.is_batch_superseded(&it.header()));
            assert!(skipped.clone().all(|it| !superseded(&map, it).contains(&false)));
            assert_eq!(skipped.count(), skippable);
        }
    }

    #[test]
    fn keeps_keys_that_share_an_offset() {
        let (first, second) = (batch(0, [1]), batch(0, [2]));
        let records = [first.parts()[1], second.parts()[1]].concat();
        let shared = EncodedBatch::seal(batch(0, [1, 2]).header(), records.into());
        let mut map = OffsetMap::new(0..3, u64::MAX, 0.9);
        assert_eq!((put(&mut map, &shared), put(&mut map, &batch(2, [1]))), (None, None));
        assert_eq!(superseded(&map, &shared), [true, false]);
    }

    #[test]
    fn rejects_new_keys_when_full() {
        let mut map = OffsetMap::new(1..i64::MAX, 100 * SLOT, 0.5);
        assert_eq!(put(&mut map, &batch(1, (0..50).chain([7, 50, 8]))), Some(52));
        let is_superseded = |key| superseded(&map, &batch(0, [key]))[0];
        assert!(is_superseded(49) && !is_superseded(50));
        for (bytes, load) in [(0, 0.9), (SLOT, 0.0), (SLOT, f64::NAN), (SLOT, 7.0)] {
            let mut map = OffsetMap::new(1..11, bytes, load);
            assert_eq!(put(&mut map, &batch(1, [1, 2])), Some(2), "one key fits");
            assert_eq!(superseded(&map, &batch(0, [1])), [true]);
        }
    }
}
