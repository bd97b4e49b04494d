//! ISR changes proposed by this broker's leaders (`kafka.server.AlterPartitionManager`).

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard};

use barnabas_replication::AlterPartition;
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

use crate::PartitionKey;

/// The latest unsent ISR change of each partition.
#[derive(Debug, Default)]
pub struct IsrChanges {
    waiting: Mutex<BTreeMap<PartitionKey, AlterPartition>>,
    wake: Notify,
}

impl IsrChanges {
    /// Queues a change, unless one for later epochs is queued. Changes are submitted outside the
    /// partition's lock, so an outdated one can arrive last.
    pub fn submit(&self, key: PartitionKey, change: AlterPartition) {
        let epochs = |change: &AlterPartition| (change.leader_epoch, change.partition_epoch);
        let mut waiting = self.waiting();
        if waiting.get(&key).is_none_or(|queued| epochs(queued) <= epochs(&change)) {
            waiting.insert(key, change);
        }
        drop(waiting);
        self.wake.notify_one();
    }

    /// Waits for changes, and takes them all.
    pub async fn next(&self) -> BTreeMap<PartitionKey, AlterPartition> {
        loop {
            self.wake.notified().await;
            let batch = std::mem::take(&mut *self.waiting());
            if !batch.is_empty() {
                return batch;
            }
        }
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<PartitionKey, AlterPartition>> {
        self.waiting.lock().unpoisoned()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_replication::{LeaderEpoch, PartitionEpoch, RecoveryState};
    use barnabas_wire::Uuid;

    use super::*;

    fn change(leader_epoch: i32, partition_epoch: i32) -> AlterPartition {
        AlterPartition {
            leader_epoch: LeaderEpoch(leader_epoch),
            partition_epoch: PartitionEpoch(partition_epoch),
            new_isr: Vec::new(),
            recovery_state: RecoveryState::Recovered,
        }
    }

    #[tokio::test]
    async fn stale_change_does_not_replace_newer() {
        let key = PartitionKey { topic: Uuid([1; 16]), partition: 0 };
        let changes = IsrChanges::default();
        for (leader_epoch, partition_epoch) in [(1, 4), (2, 6), (2, 5), (1, 4)] {
            changes.submit(key, change(leader_epoch, partition_epoch));
        }
        assert_eq!(changes.next().await[&key], change(2, 6));
    }
}
