//! The share partitions of one `__share_group_state` partition (`ShareCoordinatorShard`).

mod requests;
#[cfg(test)]
mod tests;

pub use requests::{Progress, StateUpdate, Summary};

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::Uuid;
use bytes::Bytes;

use crate::batch::combine;
use crate::error::StateError;
use crate::key::ShareKey;
use crate::record::{Change, Record, RecordError, Snapshot, Update, decode, encode};

/// Snapshots of quiet share partitions with one call: others get their turn in between.
const SNAPSHOTS_AT_ONCE: usize = 1_000;
/// Bytes that a batch takes in a record.
const BATCH_BYTES: usize = 20;
/// Bytes that the rest of a record takes, the group's name apart.
const RECORD_OVERHEAD: usize = 128;

/// What an operator can set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Config {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: i32,
    /// `share.coordinator.cold.partition.snapshot.interval.ms`.
    pub cold_snapshot_interval_ms: i64,
}

impl Default for Config {
    fn default() -> Self {
        Self { updates_per_snapshot: 500, cold_snapshot_interval_ms: 300_000 }
    }
}

/// The state of one `__share_group_state` partition. First every record of the log is
/// [replayed](Coordinator::replay).
#[derive(Debug)]
pub struct Coordinator {
    config: Config,
    states: BTreeMap<ShareKey, StoredPartition>,
    /// When to look for quiet share partitions; none while each of them has had its snapshot.
    quiet_check_ms: Option<i64>,
    /// Where the log ends, as far as it is known.
    end_offset: i64,
    /// Records of this step that are not in the log yet, and which of them are snapshots.
    unplaced: i64,
    unplaced_snapshots: Vec<(i64, ShareKey)>,
    record_max_bytes: usize,
    wall_ahead_ms: i64,
}

/// What is known of a share partition.
#[derive(Clone, Debug)]
struct StoredPartition {
    /// All of it, as a snapshot has it.
    latest: Snapshot,
    /// The highest epoch of a leader that was seen: older ones are fenced.
    leader_epoch: i32,
    /// Updates since the last snapshot.
    updates: i32,
    /// Where the last snapshot is in the log: what is before says nothing about this partition.
    snapshot_offset: i64,
}

impl StoredPartition {
    /// Nobody has written since the last snapshot of a quiet partition.
    fn is_quiet(&self) -> bool {
        self.latest.created_ms != self.latest.written_ms
    }
}

impl Coordinator {
    /// A coordinator without share partitions.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            states: BTreeMap::new(),
            quiet_check_ms: None,
            end_offset: 0,
            unplaced: 0,
            unplaced_snapshots: Vec::new(),
            record_max_bytes: usize::MAX,
            wall_ahead_ms: 0,
        }
    }

    /// Takes over the record at an offset of the log.
    ///
    /// # Errors
    /// If the record cannot be read. What was known of its share partition stays.
    pub fn replay(
        &mut self,
        offset: i64,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<(), RecordError> {
        self.end_offset = self.end_offset.max(offset + 1);
        let (key, change) = decode(key, value)?;
        if !(is_seeded(Bug::ForgetShareUpdates) && matches!(change, Change::Update(_))) {
            self.apply(&key, change, offset);
        }
        Ok(())
    }

    /// The log has been replayed.
    pub fn loaded(&mut self, now_ms: i64) {
        self.watch_for_quiet(now_ms);
    }

    /// The log takes records of up to `bytes`.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.record_max_bytes = bytes;
    }

    /// The clock on the wall is ahead of the time that calls are given, by so much.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.wall_ahead_ms = ahead_ms;
    }

    /// The records of all calls so far are in the log, which ends at `end_offset`.
    pub fn appended(&mut self, end_offset: i64) {
        let first = end_offset - self.unplaced;
        for (number, key) in std::mem::take(&mut self.unplaced_snapshots) {
            if let Some(state) = self.states.get_mut(&key) {
                state.snapshot_offset = first + number;
            }
        }
        self.unplaced = 0;
        self.end_offset = self.end_offset.max(end_offset);
    }

    /// Records below this offset say nothing that later ones do not: they may be deleted when the
    /// log is committed up to its present end (`ShareCoordinatorOffsetsManager`).
    #[must_use]
    pub fn redundant_below(&self) -> i64 {
        let snapshots = self.states.values().map(|state| state.snapshot_offset);
        snapshots.min().unwrap_or(self.end_offset)
    }

    /// When [`Self::expire`] has something to do.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.quiet_check_ms
    }

    /// Writes snapshots of share partitions that have had none for long: their old ones keep the
    /// log from being [pruned](Self::redundant_below).
    pub fn expire(&mut self, now_ms: i64, records: &mut Vec<Record>) {
        if self.quiet_check_ms.is_none_or(|due_ms| due_ms > now_ms) {
            return;
        }
        if self.states.values().all(StoredPartition::is_quiet) {
            self.quiet_check_ms = None;
            return;
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let interval_ms = self.config.cold_snapshot_interval_ms;
        let is_due = |state: &StoredPartition| {
            wall_ms.saturating_sub(state.latest.written_ms) >= interval_ms
        };
        let due = self.states.iter().filter(|(_, state)| is_due(state)).take(SNAPSHOTS_AT_ONCE);
        let snapshots: Vec<(ShareKey, Snapshot)> = due
            .map(|(key, StoredPartition { latest, .. })| {
                let snapshot_epoch = latest.snapshot_epoch.wrapping_add(1);
                let snapshot = Snapshot { snapshot_epoch, written_ms: wall_ms, ..latest.clone() };
                (key.clone(), snapshot)
            })
            .collect();
        let has_more = snapshots.len() == SNAPSHOTS_AT_ONCE;
        self.quiet_check_ms = Some(if has_more { now_ms } else { now_ms + interval_ms });
        for (key, snapshot) in snapshots {
            // What was read from the log or written to it fits into it again.
            let _ = self.write_down(&key, Change::Snapshot(snapshot), records);
        }
    }

    /// Topics are gone for good, and with them what groups have consumed of them.
    pub fn topics_deleted(&mut self, topics: &BTreeSet<Uuid>, records: &mut Vec<Record>) {
        let gone = self.states.keys().filter(|key| topics.contains(&key.topic_id));
        for key in gone.cloned().collect::<Vec<_>>() {
            // A tombstone is smaller than the snapshot was.
            let _ = self.write_down(&key, Change::Removed, records);
        }
    }

    /// Records a change and takes it over.
    fn write_down(
        &mut self,
        key: &ShareKey,
        change: Change,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let record = encode(key, &change).map_err(|_| StateError::TooLarge)?;
        records.push(record);
        if matches!(change, Change::Snapshot(_)) {
            self.unplaced_snapshots.push((self.unplaced, key.clone()));
        }
        self.unplaced += 1;
        // Until the place of a snapshot is known, nothing is redundant.
        self.apply(key, change, 0);
        Ok(())
    }

    fn apply(&mut self, key: &ShareKey, change: Change, offset: i64) {
        match change {
            Change::Removed => {
                self.states.remove(key);
            }
            Change::Snapshot(latest) => {
                let known = self.states.get(key).map_or(latest.leader_epoch, |it| it.leader_epoch);
                let leader_epoch = known.max(latest.leader_epoch);
                let state =
                    StoredPartition { latest, leader_epoch, updates: 0, snapshot_offset: offset };
                self.states.insert(key.clone(), state);
            }
            Change::Update(update) => {
                let state = self.states.entry(key.clone()).or_insert_with(|| StoredPartition {
                    latest: Snapshot { start_offset: -1, ..Snapshot::default() },
                    leader_epoch: update.leader_epoch,
                    updates: 0,
                    snapshot_offset: offset,
                });
                state.update(update);
            }
        }
    }

    fn watch_for_quiet(&mut self, now_ms: i64) {
        if self.quiet_check_ms.is_none() && !self.states.is_empty() {
            self.quiet_check_ms = Some(now_ms + self.config.cold_snapshot_interval_ms);
        }
    }

    /// Whether a share partition with so many batches fits in a record.
    fn fits(&self, key: &ShareKey, batches: usize) -> bool {
        let bytes = batches * BATCH_BYTES + key.group_id.len() + RECORD_OVERHEAD;
        bytes <= self.record_max_bytes
    }
}

impl StoredPartition {
    fn update(&mut self, update: Update) {
        let latest = &mut self.latest;
        // Within a state epoch, the start never goes back. -1 leaves it where it is.
        latest.start_offset = latest.start_offset.max(update.start_offset);
        latest.delivery_complete_count = update.delivery_complete_count;
        latest.leader_epoch = latest.leader_epoch.max(update.leader_epoch);
        let mut batches = std::mem::take(&mut latest.state_batches);
        batches.extend(update.state_batches);
        latest.state_batches = combine(batches, latest.start_offset);
        self.leader_epoch = self.leader_epoch.max(update.leader_epoch);
        self.updates = self.updates.saturating_add(1);
    }
}
