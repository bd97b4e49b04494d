//! Backups: a generation has everything that was acknowledged when it started.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};

use barnabas_wire::Uuid;

use super::{History, Partition, Registration, ViolationKind};

/// The number of schemas in a [`RecoveryPoint`].
const SCHEMAS_MAX: usize = 10;

/// What clients knew to be committed at one moment.
#[derive(Clone, Debug, Default)]
pub struct RecoveryPoint {
    ends: BTreeMap<Partition, i64>,
    commits: BTreeMap<(String, Partition), i64>,
    /// The newest schemas, which a backup is the most likely to miss.
    pub schemas: Vec<Registration>,
}

#[derive(Debug, Default)]
pub(super) struct Backups {
    /// The offsets in the latest complete generation.
    latest: BTreeMap<Partition, Range<i64>>,
    /// The highest log start offset of the generations in which a partition has this end offset.
    starts: BTreeMap<(Partition, i64), i64>,
    /// The topics whose deletion was requested.
    deleted_topics: BTreeSet<Uuid>,
}

impl History {
    /// The recovery point of a backup that starts now.
    #[must_use]
    pub fn recovery_point(&self) -> RecoveryPoint {
        let schemas = self.kept_schemas().into_iter().rev().take(SCHEMAS_MAX).collect();
        let state = self.state();
        let plain = state.partitions.iter().map(|(partition, log)| (partition.clone(), log.end()));
        let ends = plain.chain(state.transactions.ends().clone()).filter(|(_, end)| *end > 0);
        RecoveryPoint { ends: ends.collect(), commits: state.commits.confirmed(), schemas }
    }

    /// Checks the offsets of a generation that has just ended, except its `stale` partitions.
    pub fn backed_up(
        &self,
        point: &RecoveryPoint,
        ranges: BTreeMap<Partition, Range<i64>>,
        stale: &BTreeSet<Partition>,
    ) {
        for (partition, end) in point.ends.iter().filter(|it| !stale.contains(it.0)) {
            let (start, range) = (self.start(partition), ranges.get(partition));
            if range.is_none_or(|range| range.start > start || range.end < *end) {
                let text = format!("{partition}: the backup has {range:?} of {start}..{end}");
                self.violation(ViolationKind::BackupIncomplete, text);
            }
        }
        let mut state = self.state();
        for (partition, range) in &ranges {
            let start = state.backups.starts.entry((partition.clone(), range.end)).or_default();
            *start = range.start.max(*start);
        }
        if stale.is_empty() {
            state.counts.backups += 1;
            state.backups.latest = ranges;
        } else {
            state.counts.partial_backups += 1;
        }
    }

    /// The end offset of a partition in the latest complete generation, or 0.
    #[must_use]
    pub fn backup_end(&self, partition: &Partition) -> i64 {
        self.state().backups.latest.get(partition).map_or(0, |range| range.end)
    }

    /// The log start offset of a partition's backup that ends at `end`, if there is one.
    #[must_use]
    pub fn backup_start(&self, partition: &Partition, end: i64) -> Option<i64> {
        self.state().backups.starts.get(&(partition.clone(), end)).copied()
    }

    /// The committed offsets that a group may have after a restore to `point`.
    #[must_use]
    pub fn restorable_commits(
        &self,
        point: &RecoveryPoint,
        group: &str,
        partition: &Partition,
    ) -> RangeInclusive<i64> {
        let confirmed = point.commits.get(&(group.to_owned(), partition.clone()));
        confirmed.copied().unwrap_or(-1)..=self.state().commits.attempted(group, partition)
    }

    /// A topic is about to be deleted.
    pub fn deleting_topic(&self, id: Uuid) {
        self.state().backups.deleted_topics.insert(id);
    }

    /// Whether the deletion of a topic was requested.
    #[must_use]
    pub fn may_be_deleted(&self, id: Uuid) -> bool {
        self.state().backups.deleted_topics.contains(&id)
    }

    /// Counts a segment that was added to a manifest or a backup.
    pub fn segment_committed(&self) {
        self.state().counts.remote_segments += 1;
    }

    /// Counts a restore that was checked.
    pub fn restored(&self) {
        self.state().counts.restores += 1;
    }
}
