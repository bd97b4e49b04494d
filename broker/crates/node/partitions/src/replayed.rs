//! The journals that earlier processes left in a log directory.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use barnabas_runtime::{DiskMutex, Unpoisoned};
use barnabas_storage::directory::TopicPartition;
use barnabas_storage::disk::Entry;
use barnabas_storage::journal::{Bounds, Replayed};
use barnabas_storage::{Disk, DiskError};

use crate::checkpoints::Checkpoints;

/// Kept until every log in them has been opened or removed.
#[derive(Debug)]
pub(super) struct OldJournals {
    journals: DiskMutex<Replayed>,
    /// See [`Replayed::is_complete`].
    pub(super) is_complete: bool,
    /// Whether everything that was found at the start is durable.
    pub(super) was_volume_synced: bool,
}

impl OldJournals {
    /// Replays the journals among `entries`. After a crash, also syncs the volume if possible,
    /// because the directory's `logs` may have records that are only in the page cache.
    pub(super) fn replay(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        entries: &[Entry],
        logs: impl Iterator<Item = TopicPartition>,
        checkpoints: &Checkpoints,
        has_crashed: bool,
    ) -> Result<Self, DiskError> {
        let names = entries.iter().map(|entry| entry.name.as_str());
        let mut journals = Replayed::read(Arc::clone(disk), dir, names)?;
        let volume = disk.volume(dir);
        let syncs_volume = volume.syncs() && (has_crashed || !journals.is_empty());
        let partitions: Vec<TopicPartition> = journals.partitions().cloned().collect();
        if !partitions.is_empty() {
            tracing::info!(dir = %dir.display(), logs = partitions.len(), "replaying the journal");
        }
        for partition in &partitions {
            let synced = checkpoints.offsets_for(partition).durable();
            match journals.replay(partition, synced, !syncs_volume) {
                Err(error) if error.is_sync() => return Err(error),
                // Opening the log repeats the replay, and reports its failure.
                Err(error) => tracing::warn!(%partition, %error, "failed to replay the journal"),
                Ok(_) => {}
            }
        }
        // The journal drops a log's durable end once the recovery point has reached it.
        if checkpoints.were_unreadable() || !journals.is_complete() {
            journals.set_incomplete(logs);
        }
        match journals.store_verdict() {
            // A full volume must still start. This process reports the verdict in any case.
            Err(error) if error.is_full() && !error.is_sync() => {}
            stored => stored?,
        }
        if syncs_volume {
            volume.sync(dir)?;
        }
        let is_complete = journals.is_complete();
        Ok(Self {
            journals: DiskMutex::new(journals),
            is_complete,
            was_volume_synced: syncs_volume,
        })
    }

    /// Completes the replay of a partition whose recovery point is `synced`, and returns its
    /// bounds.
    pub(super) fn bounds(
        &self,
        partition: &TopicPartition,
        synced: i64,
    ) -> Result<Option<Bounds>, DiskError> {
        self.journals.lock().unpoisoned().replay(partition, synced, true)
    }

    /// See [`Replayed::highest_end`].
    pub(super) fn highest_end(&self, partition: &TopicPartition) -> i64 {
        self.journals.lock().unpoisoned().highest_end(partition)
    }

    /// The partitions with entries; `None` once the journals are removed.
    pub(super) fn partitions(&self) -> Option<BTreeSet<TopicPartition>> {
        let journals = self.journals.lock().unpoisoned();
        (!journals.is_empty()).then(|| journals.partitions().cloned().collect())
    }

    pub(super) fn remove(&self) -> Result<(), DiskError> {
        self.journals.lock().unpoisoned().remove()
    }
}
