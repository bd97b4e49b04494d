//! Rejects, on a partition's leader, a marker that arrives after its own retry.
//!
//! A request that timed out at the coordinator can still be delivered. By then the retry may have
//! completed the transaction, and the marker would end the next one of a producer that keeps its
//! epoch. So a coordinator numbers its requests, and a leader accepts only ascending numbers for
//! each producer and partition. Memory suffices, because a numbered marker is valid only while the
//! leader that it was sent to has led without interruption.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use barnabas_partitions::PartitionKey;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;

/// The leader retains at least this many (partition, producer) entries, and at most twice as many.
const GENERATION_MAX: usize = 50_000;

/// A partition and a producer id.
type Key = (PartitionKey, i64);

/// Orders a producer's marker requests across coordinator changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Sequence {
    pub(super) coordinator_epoch: i32,
    pub(super) number: i64,
}

#[derive(Debug, Default)]
pub(super) struct Sequences(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    recent: BTreeMap<Key, Sequence>,
    older: BTreeMap<Key, Sequence>,
    appending: BTreeSet<Key>,
}

/// Permits the append of one marker. No other is admitted for its key until this is dropped.
#[derive(Debug)]
pub(super) struct Admitted<'a> {
    sequences: &'a Sequences,
    key: Key,
}

impl Sequences {
    /// Admits a marker unless the same or a later one has arrived.
    pub(super) fn admit(&self, key: Key, sequence: Sequence) -> Result<Admitted<'_>, ErrorCode> {
        let mut seen = self.0.lock().unpoisoned();
        let last = seen.recent.get(&key).or_else(|| seen.older.get(&key));
        if last.is_some_and(|last| *last >= sequence) {
            return Err(ErrorCode::TRANSACTION_COORDINATOR_FENCED);
        }
        if !seen.appending.insert(key) {
            // The retry must not overtake a marker that is admitted and blocked on the disk.
            return Err(ErrorCode::REQUEST_TIMED_OUT);
        }
        seen.recent.insert(key, sequence);
        if seen.recent.len() >= GENERATION_MAX {
            seen.older = std::mem::take(&mut seen.recent);
        }
        Ok(Admitted { sequences: self, key })
    }
}

impl Drop for Admitted<'_> {
    fn drop(&mut self) {
        self.sequences.0.lock().unpoisoned().appending.remove(&self.key);
    }
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;

    const PARTITION: PartitionKey = PartitionKey { topic: Uuid([1; 16]), partition: 0 };

    fn admits(sequences: &Sequences, producer: i64, coordinator_epoch: i32, number: i64) -> bool {
        sequences.admit((PARTITION, producer), Sequence { coordinator_epoch, number }).is_ok()
    }

    #[test]
    fn admits_only_increasing_sequences() {
        let sequences = Sequences::default();
        assert!(admits(&sequences, 7, 3, 10));
        assert!(!admits(&sequences, 7, 3, 10) && !admits(&sequences, 7, 3, 9));
        assert!(admits(&sequences, 8, 3, 9), "sequences should be per producer");
        assert!(admits(&sequences, 7, 4, 1), "new coordinator epoch should reset the sequence");
        assert!(!admits(&sequences, 7, 3, 11));
    }

    #[test]
    fn rejects_retry_during_append() {
        let sequences = Sequences::default();
        let first = sequences.admit((PARTITION, 7), Sequence { coordinator_epoch: 0, number: 1 });
        assert!(!admits(&sequences, 7, 0, 2));
        drop(first);
        assert!(admits(&sequences, 7, 0, 3));
    }

    #[test]
    fn evicts_oldest_producers() {
        let sequences = Sequences::default();
        let generation = i64::try_from(GENERATION_MAX).unwrap();
        assert!((0..=2 * generation).all(|producer| admits(&sequences, producer, 0, 1)));
        assert!(!admits(&sequences, generation, 0, 1));
        assert!(admits(&sequences, 0, 0, 1));
    }
}
