//! Checks that all in-sync replicas have identical records below the high watermark.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use barnabas_partitions::PartitionKey;
use barnabas_storage::EpochEntry;

use super::Finding;
use crate::history::ViolationKind;

#[derive(Debug, Default)]
pub(super) struct CommitChecker {
    partitions: BTreeMap<PartitionKey, Prefix>,
    /// Violations already reported, to avoid duplicates.
    reported: BTreeSet<(PartitionKey, i32, ViolationKind)>,
}

/// A partition's records up to the highest high watermark that was ever seen.
#[derive(Debug, Default)]
struct Prefix {
    /// Records below this offset were deleted before they were observed.
    start: i64,
    end: i64,
    /// Leader epochs by start offset.
    epochs: BTreeMap<i64, i32>,
}

/// The state of one replica.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReplicaView<'a> {
    pub(super) broker: i32,
    /// Records below this offset may be deleted.
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) high_watermark: i64,
    /// Leader epochs with their start offsets.
    pub(super) epochs: &'a [EpochEntry],
}

impl CommitChecker {
    /// Compares a replica with the known committed prefix, and extends the prefix.
    pub(super) fn observe(
        &mut self,
        partition: PartitionKey,
        replica: ReplicaView<'_>,
    ) -> Option<Finding> {
        let prefix = self.partitions.entry(partition).or_default();
        let upper = replica.high_watermark;
        let actual = lineage(replica.epochs, upper);
        if replica.start > prefix.end {
            prefix.start = replica.start;
        }
        let common = replica.start.max(prefix.start)..upper.min(prefix.end);
        let differs = !common.is_empty() && part(&actual, &common) != part(&prefix.epochs, &common);
        if upper > prefix.end {
            prefix.epochs.extend(actual.range(prefix.end..));
        }
        prefix.end = prefix.end.max(upper);
        if !differs
            || !self.reported.insert((partition, replica.broker, ViolationKind::ReplicasDiffer))
        {
            return None;
        }
        let (broker, expected) = (replica.broker, &self.partitions[&partition].epochs);
        let text = format!("{partition} of {broker} in {common:?} is {actual:?}, was {expected:?}");
        Some((ViolationKind::ReplicasDiffer, text))
    }

    /// Checks a replica that the newest metadata lists as in sync.
    pub(super) fn in_sync(
        &mut self,
        partition: PartitionKey,
        replica: ReplicaView<'_>,
    ) -> Option<Finding> {
        let committed = self.partitions.get(&partition).map_or(0, |prefix| prefix.end);
        let ReplicaView { broker, end, .. } = replica;
        if end >= committed
            || !self.reported.insert((partition, broker, ViolationKind::InSyncBehind))
        {
            return None;
        }
        let text = format!("{partition}: {broker} ends at {end}, {committed} was committed");
        Some((ViolationKind::InSyncBehind, text))
    }
}

/// The leader epochs within `range`, with their start offsets.
fn part(epochs: &BTreeMap<i64, i32>, range: &Range<i64>) -> Vec<(i64, i32)> {
    let first = epochs.range(..=range.start).next_back().map(|(_, epoch)| (range.start, *epoch));
    let later = epochs.range(range.start + 1..range.end).map(|(start, epoch)| (*start, *epoch));
    first.into_iter().chain(later).collect()
}

/// First offsets of the epochs that have records below an offset.
fn lineage(epochs: &[EpochEntry], upper: i64) -> BTreeMap<i64, i32> {
    // If several epochs start at the same offset, only the last has records.
    let started = epochs.iter().filter(|entry| entry.start_offset < upper);
    started.map(|entry| (entry.start_offset, entry.epoch)).collect()
}
