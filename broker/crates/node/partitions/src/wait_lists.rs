//! The delayed produces of one replica, and the state that a produce shares with its replicas.
//!
//! Lock order: the replication state, the replica's list, one request.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_replication::{Ack, AckOutcome, LeaderEpoch, WaitingProduce};
use barnabas_runtime::Unpoisoned;
use tokio::sync::Notify;

use crate::PartitionKey;

pub(super) type Acks = Vec<(PartitionKey, AckOutcome)>;

#[derive(Debug)]
pub(super) struct DelayedProduce {
    state: Mutex<ProduceState>,
    /// Notified when no partition is pending any more.
    pub(super) done: Notify,
}

#[derive(Debug)]
struct ProduceState {
    /// `TimedOut` while a partition is pending.
    outcomes: Acks,
    pending: usize,
}

impl DelayedProduce {
    pub(super) fn new(waits: &[WaitingProduce<PartitionKey>]) -> Self {
        let outcomes = waits.iter().map(|wait| (wait.partition, AckOutcome::TimedOut)).collect();
        let state = ProduceState { outcomes, pending: waits.len() };
        Self { state: Mutex::new(state), done: Notify::new() }
    }

    /// Sets the outcome of a partition. Call at most once per index.
    pub(super) fn settle(&self, index: usize, outcome: AckOutcome) {
        let mut state = self.state.lock().unpoisoned();
        let Some(entry) = state.outcomes.get_mut(index) else { return };
        entry.1 = outcome;
        state.pending -= 1;
        if state.pending == 0 {
            drop(state);
            self.done.notify_one();
        }
    }

    pub(super) fn is_pending(&self) -> bool {
        self.state.lock().unpoisoned().pending > 0
    }

    pub(super) fn take_outcomes(&self) -> Acks {
        std::mem::take(&mut self.state.lock().unpoisoned().outcomes)
    }
}

/// The produces that wait for one replica. Allocated on first use.
#[derive(Debug, Default)]
pub(super) struct WaitLists(Mutex<Option<Box<Lists>>>);

#[derive(Debug, Default)]
struct Lists {
    /// Sorted by required offset.
    produces: VecDeque<ProduceEntry>,
}

#[derive(Debug)]
struct ProduceEntry {
    leader_epoch: LeaderEpoch,
    required_offset: i64,
    /// The partition's position in the request.
    index: usize,
    request: Arc<DelayedProduce>,
}

impl WaitLists {
    pub(super) fn add_produce(
        &self,
        request: &Arc<DelayedProduce>,
        index: usize,
        wait: &WaitingProduce<PartitionKey>,
    ) {
        let (leader_epoch, required_offset) = (wait.leader_epoch, wait.required_offset);
        let request = Arc::clone(request);
        let mut lists = self.lists();
        let produces = &mut lists.get_or_insert_default().produces;
        let at = produces.partition_point(|entry| entry.required_offset <= required_offset);
        produces.insert(at, ProduceEntry { leader_epoch, required_offset, index, request });
    }

    pub(super) fn remove_produce(&self, request: &Arc<DelayedProduce>, required_offset: i64) {
        let mut guard = self.lists();
        let Some(Lists { produces }) = guard.as_deref_mut() else { return };
        let first = produces.partition_point(|entry| entry.required_offset < required_offset);
        let found = produces
            .range(first..)
            .take_while(|entry| entry.required_offset == required_offset)
            .position(|entry| Arc::ptr_eq(&entry.request, request));
        if let Some(at) = found {
            produces.remove(first + at);
        }
    }

    /// Settles produces in offset order, up to the first that is pending.
    pub(super) fn settle_produces(&self, mut ack: impl FnMut(LeaderEpoch, i64) -> Ack) {
        let mut guard = self.lists();
        let Some(Lists { produces }) = guard.as_deref_mut() else { return };
        while let Some(entry) = produces.front()
            && let Some(outcome) = AckOutcome::of(ack(entry.leader_epoch, entry.required_offset))
        {
            entry.request.settle(entry.index, outcome);
            produces.pop_front();
        }
    }

    /// Frees unused capacity. Steady requests reuse it between calls.
    pub(super) fn shrink(&self) {
        let mut guard = self.lists();
        let Some(lists) = guard.as_deref_mut() else { return };
        lists.produces.shrink_to_fit();
        if lists.produces.is_empty() {
            *guard = None;
        }
    }

    #[cfg(test)]
    pub(super) fn is_allocated(&self) -> bool {
        self.lists().is_some()
    }

    fn lists(&self) -> MutexGuard<'_, Option<Box<Lists>>> {
        self.0.lock().unpoisoned()
    }
}
