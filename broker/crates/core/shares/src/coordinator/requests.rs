//! What leaders of partitions and the group coordinator ask for.

use super::{Coordinator, StoredPartition};
use crate::batch::{StateBatch, combine};
use crate::error::StateError;
use crate::key::ShareKey;
use crate::record::{Change, Record, Snapshot, Update};

/// Stands for an epoch that whoever asks does not know, and for a start that the leader chooses.
const NONE: i32 = -1;

/// What the leader of a share partition reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateUpdate {
    /// Of the state that the leader has read.
    pub state_epoch: i32,
    /// Since when it leads.
    pub leader_epoch: i32,
    /// Records below are done.
    pub start_offset: i64,
    /// Records from there on that are done; -1 if the leader does not say.
    pub delivery_complete_count: i32,
    /// What has changed.
    pub batches: Vec<StateBatch>,
}

/// What a new leader goes on from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Progress {
    /// Counts how often the state was initialized.
    pub state_epoch: i32,
    /// Records below are done; -1: the leader chooses where to start.
    pub start_offset: i64,
    /// What is known of the records from there on.
    pub batches: Vec<StateBatch>,
}

/// How far a share partition is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Counts how often the state was initialized.
    pub state_epoch: i32,
    /// Of the last leader.
    pub leader_epoch: i32,
    /// Records below are done; -1 before there is a leader.
    pub start_offset: i64,
    /// Records from there on that are done; -1 if nobody knows.
    pub delivery_complete_count: i32,
}

impl Coordinator {
    /// InitializeShareGroupState: the group starts at an offset, or where its leader chooses if
    /// that is -1.
    ///
    /// # Errors
    /// `FencedStateEpoch`.
    pub fn initialize(
        &mut self,
        key: &ShareKey,
        state_epoch: i32,
        start_offset: i64,
        now_ms: i64,
        records: &mut Vec<Record>,
    ) -> Result<(), StateError> {
        let known = self.states.get(key);
        check_state_epoch(known, state_epoch)?;
        // A request that arrives after its retry must not discard the start that a leader has
        // chosen since: the next leader would choose again, and skip records.
        let is_same_epoch = known.is_some_and(|state| state.latest.state_epoch == state_epoch);
        if start_offset < 0 && state_epoch != NONE && is_same_epoch {
            return Ok(());
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let snapshot = Snapshot {
            snapshot_epoch: known.map_or(0, |state| state.latest.snapshot_epoch.wrapping_add(1)),
            state_epoch,
            leader_epoch: 0,
            start_offset,
            delivery_complete_count: if start_offset < 0 { NONE } else { 0 },
            created_ms: wall_ms,
            written_ms: wall_ms,
            state_batches: Vec::new(),
        };
        self.write_down(key, Change::Snapshot(snapshot), records)?;
        self.watch_for_quiet(now_ms);
        Ok(())
    }

    /// WriteShareGroupState.
    ///
    /// # Errors
    /// Any [`StateError`]; then nothing has changed.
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
            return self.write_down(key, Change::Update(update), records);
        }
        let wall_ms = now_ms + self.wall_ahead_ms;
        let snapshot = Snapshot {
            snapshot_epoch: latest.snapshot_epoch.wrapping_add(1),
            state_epoch: latest.state_epoch,
            leader_epoch: latest.leader_epoch,
            start_offset,
            delivery_complete_count,
            created_ms: wall_ms,
            written_ms: wall_ms,
            state_batches: merged,
        };
        self.write_down(key, Change::Snapshot(snapshot), records)?;
        self.watch_for_quiet(now_ms);
        Ok(())
    }

    /// ReadShareGroupState: from now on, leaders of older epochs are fenced.
    ///
    /// # Errors
    /// `Uninitialized` or `FencedLeaderEpoch`.
    pub fn read(
        &mut self,
        key: &ShareKey,
        leader_epoch: i32,
        records: &mut Vec<Record>,
    ) -> Result<Progress, StateError> {
        let state = self.states.get(key).ok_or(StateError::Uninitialized)?;
        check_leader_epoch(state, leader_epoch)?;
        let latest = &state.latest;
        let progress = Progress {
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
            self.write_down(key, Change::Update(update), records)?;
        }
        Ok(progress)
    }

    /// ReadShareGroupStateSummary; of an unknown share partition it says that nobody has begun.
    #[must_use]
    pub fn summary(&self, key: &ShareKey) -> Summary {
        let nothing = Summary {
            state_epoch: 0,
            leader_epoch: 0,
            start_offset: -1,
            delivery_complete_count: NONE,
        };
        self.states.get(key).map_or(nothing, |StoredPartition { latest, .. }| Summary {
            state_epoch: latest.state_epoch,
            leader_epoch: latest.leader_epoch,
            start_offset: latest.start_offset,
            delivery_complete_count: latest.delivery_complete_count,
        })
    }

    /// DeleteShareGroupState. What is not there counts as deleted.
    ///
    /// # Errors
    /// None that a caller could meet: the record is smaller than the one that it removes.
    pub fn delete(&mut self, key: &ShareKey, records: &mut Vec<Record>) -> Result<(), StateError> {
        if !self.states.contains_key(key) {
            return Ok(());
        }
        self.write_down(key, Change::Removed, records)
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
