//! Partitions that this broker should hold and has no log of.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;
use barnabas_storage::directory::TopicPartition;

use super::loss::Loss;
use crate::PartitionKey;

/// Why there is no log.
#[derive(Debug, Default)]
pub(super) struct Unopened {
    /// Every replica without an open log, with its name in checkpoints.
    pending: Mutex<BTreeMap<PartitionKey, TopicPartition>>,
    /// It could not be opened, which may pass: the volume was full.
    failed: Mutex<BTreeSet<PartitionKey>>,
    /// An earlier process may have had a log: it is in an offline directory, or incomplete.
    unknown: Mutex<BTreeSet<PartitionKey>>,
    /// It was reported as lost although its log may be intact.
    gave_way: Mutex<BTreeSet<PartitionKey>>,
    /// Losses that only the recovery of the log shows.
    losses: Mutex<BTreeMap<PartitionKey, Loss>>,
}

impl Unopened {
    pub(super) fn note_pending(&self, key: PartitionKey, partition: TopicPartition) {
        self.pending.lock().unpoisoned().insert(key, partition);
    }

    pub(super) fn take_pending(&self, key: &PartitionKey) -> Option<TopicPartition> {
        self.pending.lock().unpoisoned().remove(key)
    }

    pub(super) fn pending(&self) -> BTreeSet<TopicPartition> {
        self.pending.lock().unpoisoned().values().cloned().collect()
    }

    pub(super) fn note_failed(&self, key: PartitionKey) {
        lock(&self.failed).insert(key);
    }

    /// Returns whether that is new.
    pub(super) fn note_unknown(&self, key: PartitionKey) -> bool {
        lock(&self.unknown).insert(key)
    }

    pub(super) fn is_unknown(&self, key: &PartitionKey) -> bool {
        lock(&self.unknown).contains(key)
    }

    pub(super) fn note_gave_way(&self, key: PartitionKey) {
        lock(&self.gave_way).insert(key);
    }

    /// Returns whether the replica gave way, and forgets that.
    pub(super) fn take_gave_way(&self, key: &PartitionKey) -> bool {
        lock(&self.gave_way).remove(key)
    }

    pub(super) fn note_loss(&self, key: PartitionKey, loss: Loss) {
        self.losses.lock().unpoisoned().insert(key, loss);
    }

    pub(super) fn loss(&self, key: &PartitionKey) -> Option<Loss> {
        self.losses.lock().unpoisoned().get(key).copied()
    }

    /// It is tried again.
    pub(super) fn retry(&self, key: &PartitionKey) {
        lock(&self.failed).remove(key);
    }

    /// It is not this broker's any more.
    pub(super) fn forget(&self, key: &PartitionKey) {
        self.retry(key);
        lock(&self.unknown).remove(key);
        lock(&self.gave_way).remove(key);
        self.losses.lock().unpoisoned().remove(key);
    }

    pub(super) fn have_failed(&self) -> bool {
        !lock(&self.failed).is_empty()
    }

    pub(super) fn failed(&self) -> BTreeSet<PartitionKey> {
        lock(&self.failed).clone()
    }
}

fn lock(set: &Mutex<BTreeSet<PartitionKey>>) -> MutexGuard<'_, BTreeSet<PartitionKey>> {
    set.lock().unpoisoned()
}
