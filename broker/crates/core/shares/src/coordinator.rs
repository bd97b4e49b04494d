//! The share partitions of one `__share_group_state` partition (`ShareCoordinatorShard`).

mod requests;
#[cfg(test)]
mod tests;

pub use requests::{PersistedShareState, ShareStateSummary, StateUpdate};

use std::collections::{BTreeMap, BTreeSet};

use barnabas_bugs::{Bug, is_seeded};
use barnabas_wire::Uuid;
use bytes::Bytes;

use crate::batch::combine;
use crate::error::StateError;
use crate::key::ShareKey;
use crate::record::{Record, RecordError, Snapshot, StateRecord, Update, decode, encode};

/// Maximum number of cold snapshots per call, so that requests are not starved.
const SNAPSHOTS_PER_CALL: usize = 1_000;
/// The encoded size of a state batch.
const BATCH_BYTES: usize = 20;
/// The encoded size of the rest of a record, excluding the group id.
const RECORD_OVERHEAD: usize = 128;

/// Share coordinator configs.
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
    /// The time of the next cold partition check. `None` while all partitions have a cold snapshot.
    cold_check_ms: Option<i64>,
    /// The last known log end offset.
    end_offset: i64,
    /// The number of records emitted but not yet appended, and the snapshots among them.
    unappended: i64,
    unappended_snapshots: Vec<(i64, ShareKey)>,
    record_max_bytes: usize,
    wall_ahead_ms: i64,
}

/// The stored state of a share partition.
#[derive(Clone, Debug)]
struct StoredPartition {
    /// The last snapshot with all later updates applied.
    latest: Snapshot,
    /// The highest leader epoch seen. Lower epochs are fenced.
    leader_epoch: i32,
    /// Updates since the last snapshot.
    updates: i32,
    /// The log offset of the last snapshot. Earlier records of this partition are redundant.
    snapshot_offset: i64,
}

impl StoredPartition {
    /// Whether the latest snapshot is a cold snapshot.
    fn is_cold(&self) -> bool {
        self.latest.created_ms != self.latest.last_write_ms
    }
}

impl Coordinator {
    /// A coordinator without share partitions.
    #[must_use]
    pub fn new(config: Config) -> Self {
        Self {
            config,
            states: BTreeMap::new(),
            cold_check_ms: None,
            end_offset: 0,
            unappended: 0,
            unappended_snapshots: Vec::new(),
            record_max_bytes: usize::MAX,
            wall_ahead_ms: 0,
        }
    }

    /// Applies the log record at `offset`.
    ///
    /// # Errors
    ///
    /// Fails if the record cannot be decoded. The share partition keeps its previous state.
    pub fn replay(
        &mut self,
        offset: i64,
        key: Bytes,
        value: Option<Bytes>,
    ) -> Result<(), RecordError> {
        self.end_offset = self.end_offset.max(offset + 1);
        let (key, change) = decode(key, value)?;
        if !(is_seeded(Bug::ForgetShareUpdates) && matches!(change, StateRecord::Update(_))) {
            self.apply(&key, change, offset);
        }
        Ok(())
    }

    /// Starts the cold snapshot timer after log replay.
    pub fn loaded(&mut self, now_ms: i64) {
        self.schedule_cold_check(now_ms);
    }

    /// Sets the maximum record size.
    pub fn set_record_max_bytes(&mut self, bytes: usize) {
        self.record_max_bytes = bytes;
    }

    /// Sets the offset of the wall clock from the monotonic `now_ms`.
    pub fn set_wall_ahead_ms(&mut self, ahead_ms: i64) {
        self.wall_ahead_ms = ahead_ms;
    }

    /// Notes that all records so far have been appended, up to `end_offset`.
    pub fn appended(&mut self, end_offset: i64) {
        let first = end_offset - self.unappended;
        for (number, key) in std::mem::take(&mut self.unappended_snapshots) {
            if let Some(state) = self.states.get_mut(&key) {
                state.snapshot_offset = first + number;
            }
        }
        self.unappended = 0;
        self.end_offset = self.end_offset.max(end_offset);
    }

    /// The offset below which all records are superseded. They may be deleted once the log is
    /// committed up to its current end (`ShareCoordinatorOffsetsManager`).
    #[must_use]
    pub fn redundant_below(&self) -> i64 {
        let snapshots = self.states.values().map(|state| state.snapshot_offset);
        snapshots.min().unwrap_or(self.end_offset)
    }

    /// The time at which [`Self::expire`] must next be called.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        self.cold_check_ms
    }

    /// Writes new snapshots of cold share partitions, whose old snapshots prevent
    /// [pruning](Self::redundant_below).
    pub fn expire(&mut self, now_ms: i64, records: &mut Vec<Record>) {
        if self.cold_check_ms.is_none_or(|due_ms| due_ms > now_ms) {
            return;
        }
        if self.states.values().all(StoredPartition::is_cold) {
            self.cold_check_ms = None;
            return;
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let interval_ms = self.config.cold_snapshot_interval_ms;
        let is_due = |state: &StoredPartition| {
            wall_ms.saturating_sub(state.latest.last_write_ms) >= interval_ms
        };
        let due = self.states.iter().filter(|(_, state)| is_due(state)).take(SNAPSHOTS_PER_CALL);
        let snapshots: Vec<(ShareKey, Snapshot)> = due
            .map(|(key, StoredPartition { latest, .. })| {
                let snapshot_epoch = latest.snapshot_epoch.wrapping_add(1);
                let snapshot =
                    Snapshot { snapshot_epoch, last_write_ms: wall_ms, ..latest.clone() };
                (key.clone(), snapshot)
            })
            .collect();
        let has_more = snapshots.len() == SNAPSHOTS_PER_CALL;
        self.cold_check_ms = Some(if has_more { now_ms } else { now_ms + interval_ms });
        for (key, snapshot) in snapshots {
            // Cannot fail: this state has been encoded before.
            let _ = self.emit(&key, StateRecord::Snapshot(snapshot), records);
        }
    }

    /// Deletes the state of all share partitions of deleted topics.
    pub fn topics_deleted(&mut self, topics: &BTreeSet<Uuid>, records: &mut Vec<Record>) {
        let deleted = self.states.keys().filter(|key| topics.contains(&key.topic_id));
        for key in deleted.cloned().collect::<Vec<_>>() {
            // Cannot fail: a tombstone is smaller than the snapshot.
            let _ = self.emit(&key, StateRecord::Removed, records);
        }
    }

    /// Emits the record for a change and applies it.
    fn emit(
        &mut self,
        key: &ShareKey,
        change: StateRecord,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let record = encode(key, &change).map_err(|_| StateError::TooLarge)?;
        records.push(record);
        if matches!(change, StateRecord::Snapshot(_)) {
            self.unappended_snapshots.push((self.unappended, key.clone()));
        }
        self.unappended += 1;
        // Use offset 0 until the real offset is known, so that nothing is pruned.
        self.apply(key, change, 0);
        Ok(())
    }

    fn apply(&mut self, key: &ShareKey, change: StateRecord, offset: i64) {
        match change {
            StateRecord::Removed => {
                self.states.remove(key);
            }
            StateRecord::Snapshot(latest) => {
                let previous_epoch =
                    self.states.get(key).map_or(latest.leader_epoch, |it| it.leader_epoch);
                let leader_epoch = previous_epoch.max(latest.leader_epoch);
                let state =
                    StoredPartition { latest, leader_epoch, updates: 0, snapshot_offset: offset };
                self.states.insert(key.clone(), state);
            }
            StateRecord::Update(update) => {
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

    fn schedule_cold_check(&mut self, now_ms: i64) {
        if self.cold_check_ms.is_none() && !self.states.is_empty() {
            self.cold_check_ms = Some(now_ms + self.config.cold_snapshot_interval_ms);
        }
    }

    /// Whether a state with `batches` batches fits in a record.
    fn fits(&self, key: &ShareKey, batches: usize) -> bool {
        let bytes = batches * BATCH_BYTES + key.group_id.len() + RECORD_OVERHEAD;
        bytes <= self.record_max_bytes
    }
}

impl StoredPartition {
    fn update(&mut self, update: Update) {
        let latest = &mut self.latest;
        // The start offset never decreases within a state epoch. -1 means unchanged.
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
