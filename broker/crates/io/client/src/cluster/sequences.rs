//! Producer IDs and sequence numbers for idempotent produce (KIP-98).

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use barnabas_records::ProducerFields;
use barnabas_runtime::Unpoisoned;
use futures::future::select_all;
use tokio::sync::{Mutex as AsyncMutex, OnceCell, OwnedMutexGuard};
use tokio::time::Instant;

use super::metadata::Partition;

/// The maximum number of in-flight batches per partition. Each uses a separate producer ID, so a
/// failed batch cannot leave a gap in the sequence of another.
const SLOTS: usize = 5;

/// The state of all producers of a client.
#[derive(Debug, Default)]
pub(super) struct Producers {
    /// The ID and initial epoch of each slot, shared by all partitions.
    pub(super) ids: [OnceCell<ProducerFields>; SLOTS],
    /// Set while the cluster is known to accept only batches without a producer ID.
    pub(super) unavailable_until: Mutex<Option<Instant>>,
    partitions: Mutex<BTreeMap<Partition, [Arc<AsyncMutex<Sequence>>; SLOTS]>>,
}

impl Producers {
    /// Waits for a free slot of a partition, preferring the lowest.
    pub(super) async fn acquire(&self, partition: Partition) -> (usize, OwnedMutexGuard<Sequence>) {
        let slots = self.partitions.lock().unpoisoned().entry(partition).or_default().clone();
        let (sequence, slot, _) = select_all(slots.map(|slot| Box::pin(slot.lock_owned()))).await;
        (slot, sequence)
    }

    /// Takes the lowest free slot of a partition, if there is one.
    pub(super) fn try_acquire(
        &self,
        partition: Partition,
    ) -> Option<(usize, OwnedMutexGuard<Sequence>)> {
        let mut partitions = self.partitions.lock().unpoisoned();
        let mut slots = partitions.entry(partition).or_default().iter().enumerate();
        slots.find_map(|(slot, sequence)| Some((slot, Arc::clone(sequence).try_lock_owned().ok()?)))
    }
}

/// The position of one producer in one partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Sequence {
    #[default]
    Unused,
    /// The fields of the next batch.
    Next(ProducerFields),
    /// The epoch cannot be incremented, so the slot needs a new producer ID.
    Exhausted,
}

impl Sequence {
    /// The state after a batch of `count` records was acknowledged. Sequences wrap to 0.
    pub(super) fn after_success(sent: ProducerFields, count: i32) -> Self {
        let base_sequence = sent.base_sequence.wrapping_add(count) & i32::MAX;
        Self::Next(ProducerFields { base_sequence, ..sent })
    }

    /// The state after a batch failed or was cancelled. It may be in the log, and the leader would
    /// discard another batch with its sequence as a duplicate, so a new epoch starts (KIP-360).
    pub(super) fn after_failure(sent: ProducerFields) -> Self {
        match sent.epoch.checked_add(1) {
            Some(epoch) => Self::Next(ProducerFields { epoch, base_sequence: 0, ..sent }),
            None => Self::Exhausted,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sequences_wrap_and_epochs_do_not() {
        let last = ProducerFields { id: 1, epoch: i16::MAX, base_sequence: i32::MAX };
        let wrapped = ProducerFields { base_sequence: 2, ..last };
        assert_eq!(Sequence::after_success(last, 3), Sequence::Next(wrapped));
        assert_eq!(Sequence::after_failure(last), Sequence::Exhausted);
    }

    #[tokio::test]
    async fn concurrent_batches_use_separate_slots() {
        let producers = Producers::default();
        let acquire = |index| producers.acquire(("t".to_owned(), index));
        let first = acquire(0).await;
        assert_eq!([first.0, acquire(0).await.0, acquire(1).await.0], [0, 1, 0]);
    }
}
