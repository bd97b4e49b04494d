//! A share partition that this broker leads: its state behind a lock, and the acknowledgements
//! waiting to be persisted.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_partitions::Replica;
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::Unpoisoned;
use barnabas_shares::{
    AckError, Acknowledgement, AcquireRequest, Acquired, Limits, ReadBatch, ShareKey,
    SharePartition, Write, WriteNumber,
};
use barnabas_wire::ErrorCode;
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, oneshot};

/// Resolves when a member's acknowledgements are persisted or have failed.
pub(super) type Persisted = oneshot::Receiver<Result<(), ErrorCode>>;

#[derive(Debug)]
pub(super) struct LedSharePartition {
    pub(super) key: ShareKey,
    pub(super) replica: Arc<Replica>,
    /// The leader epoch in which the state was read.
    pub(super) leader_epoch: i32,
    state: Mutex<LeaderState>,
    changed: Notify,
}

#[derive(Debug)]
enum LeaderState {
    /// The state is being read from the coordinator.
    Loading,
    Active(Box<Active>),
    /// Leadership moved, or the coordinator has no state for the partition.
    Lost(ErrorCode),
}

#[derive(Debug)]
struct Active {
    core: SharePartition,
    waiting: BTreeMap<WriteNumber, Vec<oneshot::Sender<Result<(), ErrorCode>>>>,
}

impl LedSharePartition {
    pub(super) fn new(key: ShareKey, replica: Arc<Replica>, leader_epoch: i32) -> Self {
        let state = Mutex::new(LeaderState::Loading);
        Self { key, replica, leader_epoch, state, changed: Notify::new() }
    }

    /// Whether this broker has led the partition continuously since `leader_epoch`.
    pub(super) fn is_current(&self) -> bool {
        let epoch = LeaderEpoch(self.leader_epoch);
        !self.replica.is_offline() && self.replica.inspect(|core| core.leads_since(epoch))
    }

    /// Whether the state has been loaded and is still valid.
    pub(super) fn is_active(&self) -> bool {
        matches!(*self.state(), LeaderState::Active(_))
    }

    /// The error that made this share partition unusable, if any.
    pub(super) fn failure(&self) -> Option<ErrorCode> {
        match &*self.state() {
            LeaderState::Lost(error) => Some(*error),
            LeaderState::Loading | LeaderState::Active(_) => None,
        }
    }

    /// Resolves when records may have become available or the leader state has changed.
    pub(super) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    pub(super) fn activate(&self, core: SharePartition) {
        let mut state = self.state();
        // Leadership may have moved during the load.
        if matches!(*state, LeaderState::Loading) {
            let active = Active { core, waiting: BTreeMap::new() };
            *state = LeaderState::Active(Box::new(active));
        }
        drop(state);
        self.changed.notify_waiters();
    }

    /// Resigns leadership of the share partition. Waiting requests fail with `error`.
    pub(super) fn resign(&self, error: ErrorCode) {
        let before = std::mem::replace(&mut *self.state(), LeaderState::Lost(error));
        if let LeaderState::Active(active) = before {
            notify(active.waiting, Err(error));
        }
        self.changed.notify_waiters();
    }

    /// Releases records with expired locks and returns their number.
    pub(super) fn expire(&self, limits: &Limits, now_ms: i64) -> u64 {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.expire(limits, now_ms),
            LeaderState::Loading | LeaderState::Lost(_) => 0,
        }
    }

    /// The next fetch offset, or `None` while no records can be acquired.
    pub(super) fn fetch_offset(&self, limits: &Limits) -> Result<Option<i64>, ErrorCode> {
        let log_start = self.replica.log.start_offset();
        match &mut *self.state() {
            LeaderState::Loading => Ok(None),
            LeaderState::Lost(error) => Err(*error),
            LeaderState::Active(active) => {
                let core = &mut active.core;
                core.update_log_start_offset(log_start);
                Ok(core.can_acquire(limits).then(|| core.next_fetch_offset()))
            }
        }
    }

    /// The expiry time of the next acquisition lock.
    pub(super) fn next_deadline(&self) -> Option<i64> {
        match &*self.state() {
            LeaderState::Active(active) => active.core.next_deadline(),
            LeaderState::Loading | LeaderState::Lost(_) => None,
        }
    }

    pub(super) fn acquire(
        &self,
        request: &AcquireRequest<'_>,
        read: (i64, &[ReadBatch]),
        limits: &Limits,
        now_ms: i64,
    ) -> Vec<Acquired> {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.acquire(request, read, limits, now_ms),
            LeaderState::Loading | LeaderState::Lost(_) => Vec::new(),
        }
    }

    /// Applies acknowledgements. Returns `None` if nothing needs to be persisted.
    pub(super) fn acknowledge(
        &self,
        member: &Arc<str>,
        acknowledged: &[Acknowledgement],
        limits: &Limits,
        now_ms: i64,
    ) -> Result<Option<Persisted>, ErrorCode> {
        let mut state = self.state();
        let active = match &mut *state {
            LeaderState::Active(active) => active,
            LeaderState::Lost(error) => return Err(*error),
            LeaderState::Loading => return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        };
        let result = active.core.acknowledge(member, acknowledged, limits, now_ms);
        let number = result.map_err(AckError::code)?;
        Ok(number.map(|number| {
            let (sender, persisted) = oneshot::channel();
            active.waiting.entry(number).or_default().push(sender);
            persisted
        }))
    }

    /// Releases the records of a departed member.
    pub(super) fn release(&self, member: &str, limits: &Limits) {
        if let LeaderState::Active(active) = &mut *self.state() {
            active.core.release(member, limits);
        }
    }

    /// Starts the next state write, if any.
    pub(super) fn next_write(&self) -> Option<Write> {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.next_write(),
            LeaderState::Loading | LeaderState::Lost(_) => None,
        }
    }

    /// Completes the in-flight write and resolves its acknowledgements.
    pub(super) fn complete_write(
        &self,
        outcome: Result<(), ErrorCode>,
        limits: &Limits,
        now_ms: i64,
    ) {
        let mut state = self.state();
        let LeaderState::Active(active) = &mut *state else { return };
        let was_full = !active.core.can_acquire(limits);
        let number = active.core.complete_write(outcome.is_ok(), limits, now_ms);
        let has_capacity = was_full && active.core.can_acquire(limits);
        let should_wake = has_capacity || active.core.has_released();
        let mut done = BTreeMap::new();
        while let Some(first) = active.waiting.first_entry().filter(|it| *it.key() <= number) {
            done.extend([first.remove_entry()]);
        }
        drop(state);
        notify(done, outcome);
        // Wake fetches only if records became acquirable.
        if should_wake {
            self.changed.notify_waiters();
        }
    }

    /// Whether the share partition can be evicted without losing state.
    pub(super) fn is_idle(&self) -> bool {
        match &*self.state() {
            LeaderState::Active(active) => active.core.is_written() && !active.core.is_acquired(),
            LeaderState::Loading => false,
            LeaderState::Lost(_) => true,
        }
    }

    fn state(&self) -> MutexGuard<'_, LeaderState> {
        self.state.lock().unpoisoned()
    }
}

/// Sends the outcome to all waiters, ignoring those that have disconnected.
fn notify(
    waiting: BTreeMap<WriteNumber, Vec<oneshot::Sender<Result<(), ErrorCode>>>>,
    outcome: Result<(), ErrorCode>,
) {
    for sender in waiting.into_values().flatten() {
        let _ = sender.send(outcome);
    }
}
