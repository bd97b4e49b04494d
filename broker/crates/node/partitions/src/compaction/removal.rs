//! The cleaner's side of coordinated tombstone and marker removal. See
//! [`barnabas_replication::Partition::removal_bound`].

use barnabas_bugs::{Bug, is_seeded};
use barnabas_replication::{NodeId, UNKNOWN_OFFSET};
use barnabas_runtime::Unpoisoned;

use crate::{Partitions, Replica};

impl Partitions {
    /// Copies the cleaner checkpoint into the replication state, to be sent to other replicas.
    pub(crate) fn publish_cleaned_offset(&self, replica: &Replica) {
        if self.cleaned_offset(replica) == replica.core().cleaned_offset() {
            return;
        }
        // A truncation holds this lock until it has lowered the checkpoint.
        let appending = replica.appending.lock().unpoisoned();
        let offset = self.cleaned_offset(replica);
        replica.lock_and_notify().set_cleaned_offset(offset);
        drop(appending);
        // Every fetch scans this set, and no fetcher would take a leader's entry out of it.
        if replica.following().is_some() {
            self.cleaner.add_unreported(replica.key);
        }
    }

    /// Remembers which expired tombstones and markers a cleaning had to keep, and logs why.
    pub(super) fn record_retained(&self, replica: &Replica, held: Option<i64>) {
        let Some(offset) = held else {
            self.cleaner.logs().first_deferred_offsets.remove(&replica.key);
            return;
        };
        self.cleaner.logs().first_deferred_offsets.insert(replica.key, offset);
        let (topic, partition) = (replica.topic(), replica.key.partition);
        let (behind, isr) =
            replica.inspect(|core| (core.followers_not_cleaned_past(offset), core.isr()));
        let out_of_sync = behind.iter().filter(|node| !isr.contains(node));
        let replicas: Vec<i32> = out_of_sync.map(|NodeId(id)| *id).collect();
        if replicas.is_empty() {
            tracing::info!(
                topic,
                partition,
                offset,
                "keeping expired tombstones and transaction markers until every replica has \
                 compacted past them"
            );
        } else {
            tracing::warn!(
                topic,
                partition,
                offset,
                ?replicas,
                "out-of-sync replicas block the removal of expired tombstones and transaction \
                 markers; bring these brokers back or reassign the partition"
            );
        }
    }

    /// Whether the removal bound has passed a tombstone or marker that the last cleaning retained.
    pub(super) fn can_remove_retained(&self, replica: &Replica) -> bool {
        let held = self.cleaner.logs().first_deferred_offsets.get(&replica.key).copied();
        held.is_some_and(|offset| offset < removal_bound(replica))
    }

    fn cleaned_offset(&self, replica: &Replica) -> i64 {
        let log = &replica.log;
        let checkpoint = replica.dir().checkpoints.offsets_for(log.partition()).cleaned;
        // An unfinished copy may hold records that its source has lost to compaction.
        if self.moves.active().contains_key(&replica.key) {
            return UNKNOWN_OFFSET;
        }
        let start = log.start_offset();
        if (start..=log.end_offset()).contains(&checkpoint) { checkpoint } else { start }
    }
}

/// The offset below which a cleaning that starts now may remove tombstones and markers.
pub(super) fn removal_bound(replica: &Replica) -> i64 {
    if is_seeded(Bug::CleanMarkersEarly) { i64::MAX } else { replica.core().removal_bound() }
}
