//! Requests from share partition leaders and the group coordinator.

use super::{Coordinator, StoredPartition};
use crate::batch::{StateBatch, combine};
use crate::error::StateError;
use crate::key::ShareKey;
use crate::record::{Record, Snapshot, StateRecord, Update};

/// Sentinel for an unknown epoch or count.
const NONE: i32 = -1;

/// A state update from the leader of a share partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateUpdate {
    /// The state epoch that the leader read.
    pub state_epoch: i32,
    /// The sender's leader epoch.
    pub leader_epoch: i32,
    /// The share partition start offset. Earlier records are complete.
    pub start_offset: i64,
    /// The number of complete records from the start offset on, or -1 if not reported.
    pub delivery_complete_count: i32,
    /// The changed batches.
    pub batches: Vec<StateBatch>,
}

/// The persisted state from which a new leader resumes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PersistedShareState {
    /// The epoch in which the state was initialized.
    pub state_epoch: i32,
    /// The share partition start offset, or -1 if the leader must choose it.
    pub start_offset: i64,
    /// The record states from the start offset on.
    pub batches: Vec<StateBatch>,
}

/// A summary of a share partition's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareStateSummary {
    /// The epoch in which the state was initialized.
    pub state_epoch: i32,
    /// The epoch of the last leader.
    pub leader_epoch: i32,
    /// The share partition start offset, or -1 until a leader chooses it.
    pub start_offset: i64,
    /// The number of complete records from the start offset on, or -1 if unknown.
    pub delivery_complete_count: i32,
    /// The log offset after the state's last snapshot, or 0 without state. Unlike the state epoch,
    /// it does not restart when a group is deleted and created again.
    pub revision: i64,
}

impl Coordinator {
    /// Handles InitializeShareGroupState. A `start_offset` of -1 lets the leader choose.
    ///
    /// # Errors
    ///
    /// Fails with `FencedStateEpoch` if `state_epoch` is stale.
    pub fn initialize(
        &mut self,
        key: &ShareKey,
        state_epoch: i32,
        start_offset: i64,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let existing = self.states.get(key);
        check_state_epoch(existing, state_epoch)?;
        // A delayed duplicate must not reset the start offset that a leader has already chosen. The
        // next leader would choose it again and skip records.
        let is_same_epoch = existing.is_some_and(|state| state.latest.state_epoch == state_epoch);
        if start_offset < 0 && state_epoch != NONE && is_same_epoch {
            return Ok(());
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let snapshot = Snapshot {
            snapshot_epoch: existing.map_or(0, |state| state.latest.snapshot_epoch.wrapping_add(1)),
            state_epoch,
            leader_epoch: 0,
            start_offset,
            delivery_complete_count: if start_offset < 0 { NONE } else { 0 },
            created_ms: wall_ms,
            last_write_ms: wall_ms,
            state_batches: Vec::new(),
        };
        self.emit(key, StateRecord::Snapshot(snapshot), records)?;
        self.schedule_cold_check(now_ms);
        Ok(())
    }

    /// Handles WriteShareGroupState.
    ///
    /// # Errors
    ///
    /// Fails with any [`StateError`], leaving the state unchanged.
    pub fn write(
        &mut self,
        key: &ShareKey,
        request: StateUpdate,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let state = self.states.get(key).ok_or(StateError::Uninitialized)?;
        check_leader_epoch(state, request.leader_epoch)?;
        check_state_epoch(Some(state), request.state_epoch)?;
        let StoredPartition { latest, updates, .. } = state;
        let start_offset = latest.start_offset.max(request.start_offset);
        let batches = latest.state_batches.iter().copied().chain(request.batches.iter().copied());
        let merged = combine(batches.collect(), start_offset);
        if !self.fits(key, merged.len().max(request.batches.len())) {
            return Err(StateError::TooLarge);
        }
        let delivery_complete_count = request.delivery_complete_count;
        if *updates < self.config.updates_per_snapshot {
            let update = Update {
                snapshot_epoch: latest.snapshot_epoch,
                leader_epoch: latest.leader_epoch,
                start_offset: request.start_offset,
                delivery_complete_count,
                state_batches: combine(request.batches, request.start_offset),
            };
            return self.emit(key, StateRecord::Update(update), records);
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let snapshot = Snapshot {
            snapshot_epoch: latest.snapshot_epoch.wrapping_add(1),
            state_epoch: latest.state_epoch,
            leader_epoch: latest.leader_epoch,
            start_offset,
            delivery_complete_count,
            created_ms: wall_ms,
            last_write_ms: wall_ms,
            state_batches: merged,
        };
        self.emit(key, StateRecord::Snapshot(snapshot), records)?;
        self.schedule_cold_check(now_ms);
        Ok(())
    }

    /// Handles ReadShareGroupState and fences older leader epochs.
    ///
    /// # Errors
    ///
    /// Fails with `Uninitialized` or `FencedLeaderEpoch`.
    pub fn read(
        &mut self,
        key: &ShareKey,
        leader_epoch: i32,
        records: &mut Vec<Record>,
    ) -> Result<PersistedShareState, StateError> {
        let state = self.states.get(key).ok_or(StateError::Uninitialized)?;
        check_leader_epoch(state, leader_epoch)?;
        let latest = &state.latest;
        let persisted = PersistedShareState {
            state_epoch: latest.state_epoch,
            start_offset: latest.start_offset,
            batches: latest.state_batches.clone(),
        };
        if leader_epoch != NONE && leader_epoch != state.leader_epoch {
            let update = Update {
                snapshot_epoch: latest.snapshot_epoch,
                leader_epoch,
                start_offset: latest.start_offset,
                delivery_complete_count: latest.delivery_complete_count,
                state_batches: Vec::new(),
            };
            self.emit(key, StateRecord::Update(update), records)?;
        }
        Ok(persisted)
    }

    /// Handles ReadShareGroupStateSummary. An unknown share partition has start offset -1.
    #[must_use]
    pub fn summary(&self, key: &ShareKey) -> ShareStateSummary {
        let uninitialized = ShareStateSummary {
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: -1,
            delivery_complete_count: NONE,
            revision: 0,
        };
        self.states.get(key).map_or(uninitialized, |state @ StoredPartition { latest, .. }| {
            ShareStateSummary {
                state_epoch: latest.state_epoch,
                leader_epoch: latest.leader_epoch,
                start_offset: latest.start_offset,
                delivery_complete_count: latest.delivery_complete_count,
                revision: state.snapshot_offset + 1,
            }
        })
    }

    /// Handles DeleteShareGroupState. Deleting missing state succeeds.
    ///
    /// # Errors
    ///
    /// Fails with `FencedStateEpoch` if the state is newer than `revision`, unless that is -1.
    pub fn delete(
        &mut self,
        key: &ShareKey,
        revision: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let Some(state) = self.states.get(key) else { return Ok(()) };
        let is_unappended = || self.unappended_snapshots.iter().any(|(_, it)| it == key);
        if revision >= 0 && (state.snapshot_offset >= revision || is_unappended()) {
            return Err(StateError::FencedStateEpoch);
        }
        self.emit(key, StateRecord::Removed, records)
    }
}

fn check_leader_epoch(state: &StoredPartition, leader_epoch: i32) -> Result<(), StateError> {
    let is_fenced = leader_epoch != NONE && leader_epoch < state.leader_epoch;
    if is_fenced { Err(StateError::FencedLeaderEpoch) } else { Ok(()) }
}

fn check_state_epoch(state: Option<&StoredPartition>, state_epoch: i32) -> Result<(), StateError> {
    let is_newer = |state: &StoredPartition| state_epoch < state.latest.state_epoch;
    let is_fenced = state_epoch != NONE && state.is_some_and(is_newer);
    if is_fenced { Err(StateError::FencedStateEpoch) } else { Ok(()) }
}
