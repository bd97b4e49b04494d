//! Assigned partitions that have no open log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};

use barnabas_runtime::Unpoisoned;
use barnabas_storage::directory::TopicPartition;

use super::loss::Loss;
use crate::PartitionKey;

/// Unopened replicas, by cause.
#[derive(Debug, Default)]
pub(super) struct Unopened {
    /// Every replica without an open log, with its name in checkpoints.
    pending: Mutex<BTreeMap<PartitionKey, TopicPartition>>,
    /// Replicas to retry after a possibly transient failure, such as a full volume.
    failed: Mutex<BTreeSet<PartitionKey>>,
    /// An earlier process may have had a log: it is in an offline directory, or incomplete.
    unknown: Mutex<BTreeSet<PartitionKey>>,
    /// Replicas reported as unavailable, or as being in a removed directory.
    reported: Mutex<BTreeSet<PartitionKey>>,
    /// Losses detected only by log recovery.
    losses: Mutex<BTreeMap<PartitionKey, Loss>>,
}

impl Unopened {
    pub(super) fn record_pending(&self, key: PartitionKey, partition: TopicPartition) {
        self.pending.lock().unpoisoned().insert(key, partition);
    }

    pub(super) fn take_pending(&self, key: &PartitionKey) -> Option<TopicPartition> {
        self.pending.lock().unpoisoned().remove(key)
    }

    pub(super) fn pending(&self) -> BTreeSet<TopicPartition> {
        self.pending.lock().unpoisoned().values().cloned().collect()
    }

    pub(super) fn record_failed(&self, key: PartitionKey) {
        lock(&self.failed).insert(key);
    }

    /// Returns whether the key was newly added.
    pub(super) fn record_unknown(&self, key: PartitionKey) -> bool {
        lock(&self.unknown).insert(key)
    }

    pub(super) fn is_unknown(&self, key: &PartitionKey) -> bool {
        lock(&self.unknown).contains(key)
    }

    /// Returns whether the key was newly added.
    pub(super) fn record_reported(&self, key: PartitionKey) -> bool {
        lock(&self.reported).insert(key)
    }

    /// Clears and returns the replica's reported flag.
    pub(super) fn take_reported(&self, key: &PartitionKey) -> bool {
        lock(&self.reported).remove(key)
    }

    pub(super) fn record_loss(&self, key: PartitionKey, loss: Loss) {
        self.losses.lock().unpoisoned().insert(key, loss);
    }

    pub(super) fn loss(&self, key: &PartitionKey) -> Option<Loss> {
        self.losses.lock().unpoisoned().get(key).copied()
    }

    pub(super) fn lost_tails(&self) -> Vec<PartitionKey> {
        let losses = self.losses.lock().unpoisoned();
        let tails = losses.iter().filter(|(_, loss)| matches!(loss, Loss::Tail { .. }));
        tails.map(|(key, _)| *key).collect()
    }

    /// Clears the failure before a retry.
    pub(super) fn retry(&self, key: &PartitionKey) {
        lock(&self.failed).remove(key);
    }

    /// Removes a replica that is no longer assigned to this broker.
    pub(super) fn remove(&self, key: &PartitionKey) {
        self.retry(key);
        lock(&self.unknown).remove(key);
        lock(&self.reported).remove(key);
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
