//! What is below a high watermark is committed: every in-sync replica has it, and the same.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use barnabas_partitions::PartitionKey;
use barnabas_storage::EpochEntry;

use super::Finding;
use crate::history::Kind;

#[derive(Debug, Default)]
pub(super) struct Committed {
    partitions: BTreeMap<PartitionKey, Prefix>,
    /// Who was found to be wrong: once is enough.
    accused: BTreeSet<(PartitionKey, i32, Kind)>,
}

/// A partition's records up to the highest high watermark that was ever seen.
#[derive(Debug, Default)]
struct Prefix {
    /// What is below was deleted before anybody looked.
    start: i64,
    end: i64,
    /// First offset and leader epoch of its parts.
    epochs: BTreeMap<i64, i32>,
}

/// What a broker has of a partition.
#[derive(Clone, Copy, Debug)]
pub(super) struct Copy<'a> {
    pub(super) broker: i32,
    /// What is below is deleted, or may be.
    pub(super) start: i64,
    pub(super) end: i64,
    pub(super) high_watermark: i64,
    /// Its leader epochs, with the offsets where they begin.
    pub(super) epochs: &'a [EpochEntry],
}

impl Committed {
    /// A replica showed this.
    pub(super) fn shown(&mut self, partition: PartitionKey, copy: Copy<'_>) -> Option<Finding> {
        let prefix = self.partitions.entry(partition).or_default();
        let upper = copy.high_watermark;
        let own = lineage(copy.epochs, upper);
        if copy.start > prefix.end {
            prefix.start = copy.start;
        }
        let common = copy.start.max(prefix.start)..upper.min(prefix.end);
        let differs = !common.is_empty() && part(&own, &common) != part(&prefix.epochs, &common);
        if upper > prefix.end {
            prefix.epochs.extend(own.range(prefix.end..));
        }
        prefix.end = prefix.end.max(upper);
        if !differs || !self.accused.insert((partition, copy.broker, Kind::ReplicasDiffer)) {
            return None;
        }
        let (broker, known) = (copy.broker, &self.partitions[&partition].epochs);
        let text = format!("{partition} of {broker} in {common:?} is {own:?}, was {known:?}");
        Some((Kind::ReplicasDiffer, text))
    }

    /// A replica is in sync, as the newest metadata says.
    pub(super) fn in_sync(&mut self, partition: PartitionKey, copy: Copy<'_>) -> Option<Finding> {
        let committed = self.partitions.get(&partition).map_or(0, |prefix| prefix.end);
        let Copy { broker, end, .. } = copy;
        if end >= committed || !self.accused.insert((partition, broker, Kind::InSyncBehind)) {
            return None;
        }
        let text = format!("{partition}: {broker} ends at {end}, {committed} was committed");
        Some((Kind::InSyncBehind, text))
    }
}

/// The epochs of a range of offsets, with where they begin in it.
fn part(epochs: &BTreeMap<i64, i32>, range: &Range<i64>) -> Vec<(i64, i32)> {
    let first = epochs.range(..=range.start).next_back().map(|(_, epoch)| (range.start, *epoch));
    let later = epochs.range(range.start + 1..range.end).map(|(start, epoch)| (*start, *epoch));
    first.into_iter().chain(later).collect()
}

/// First offsets of the epochs that have records below an offset.
fn lineage(epochs: &[EpochEntry], upper: i64) -> BTreeMap<i64, i32> {
    // Of several that begin at one offset, only the last one has records.
    let begun = epochs.iter().filter(|entry| entry.start_offset < upper);
    begun.map(|entry| (entry.start_offset, entry.epoch)).collect()
}
