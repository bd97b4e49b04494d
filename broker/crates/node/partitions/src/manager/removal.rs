//! Removing replicas that are no longer assigned to this broker.
//!
//! Checkpoint entries name a topic but not its id, and an entry without a partition directory
//! proves a loss. So the entries are removed durably before the directory is renamed. Otherwise a
//! crash would make a later replica of the same name look lost.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_runtime::{Unpoisoned, machine};
use barnabas_storage::directory::TopicPartition;

use super::Partitions;
use crate::{LogDir, PartitionKey, Replica};

/// A replica that no longer serves requests, but whose files are still there.
pub(super) struct Removal {
    partition: TopicPartition,
    /// `None` if the log was not opened.
    replica: Option<Arc<Replica>>,
}

impl Partitions {
    /// Stops a replica. Returns `None` if the partition was not assigned to this broker.
    pub(super) fn retire(&self, key: &PartitionKey) -> Option<Removal> {
        let pending = self.unopened.take_pending(key);
        self.unopened.remove(key);
        let Some(replica) = self.take(key) else {
            return pending.map(|partition| Removal { partition, replica: None });
        };
        Self::resign_leadership(&replica);
        self.moves.cancel(key);
        // Wait for a completing move to write its checkpoints.
        drop(replica.appending.lock().unpoisoned());
        Some(Removal { partition: replica.log.partition().clone(), replica: Some(replica) })
    }

    /// Deletes the files of retired replicas. Each checkpoint file is written at most once.
    pub(super) async fn remove_all(&self, removals: Vec<Removal>) {
        if removals.is_empty() {
            return;
        }
        // A shutdown does not close these logs, so it waits for their removal.
        let _opening = self.opening.lock().await;
        for dir in &self.dirs {
            for removal in &removals {
                dir.checkpoints.remove(&removal.partition);
            }
            purge_checkpoints(dir).await;
        }
        machine::wait_for_disk(|| {
            for Removal { partition, replica } in removals {
                if let Some(replica) = replica {
                    Self::discard(&replica);
                }
                self.dirs.iter().for_each(|dir| dir.remove_claimed(&partition));
            }
        });
    }

    /// Durably removes the checkpoint entries of partitions that are not assigned to this broker.
    /// The metadata must be current.
    pub(super) async fn prune_checkpoints(&self) {
        let _opening = self.opening.lock().await;
        let open = self.all().into_iter().map(|replica| replica.log.partition().clone());
        let assigned: BTreeSet<TopicPartition> = open.chain(self.unopened.pending()).collect();
        for dir in &self.dirs {
            for partition in dir.checkpoints.partitions().difference(&assigned) {
                dir.checkpoints.remove(partition);
            }
            purge_checkpoints(dir).await;
        }
    }
}

/// Writes the checkpoint files that still list removed partitions. A failure stops no deletion,
/// which must free space on a full volume. Each deleted log then retries the write.
pub(super) async fn purge_checkpoints(dir: &Arc<LogDir>) {
    while !dir.is_offline() && dir.checkpoints.has_stale() {
        let at = Arc::clone(dir);
        let Ok(purged) = dir.threads.run(move || at.checkpoints.purge()).await else {
            // The thread pool's queue is full; let it drain.
            tokio::time::sleep(Duration::from_millis(1)).await;
            continue;
        };
        if let Err(error) = purged {
            tracing::error!(dir = %dir.path.display(), %error, "failed to write checkpoints");
            dir.handle_disk_error(&error);
        }
        return;
    }
}
