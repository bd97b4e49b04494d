//! A share partition of a topic partition that this broker leads: the core behind a lock, and the
//! members that wait for the coordinator to know what they said.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_partitions::Replica;
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::Unpoisoned;
use barnabas_shares::{
    AckError, Acknowledgement, Acquired, Asked, Limits, ReadBatch, ShareKey, SharePartition, Write,
    WriteNumber,
};
use barnabas_wire::ErrorCode;
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, oneshot};

/// Resolves when a member's acknowledgements are kept, or with the reason why they are not.
pub(super) type Kept = oneshot::Receiver<Result<(), ErrorCode>>;

#[derive(Debug)]
pub(super) struct Leading {
    pub(super) key: ShareKey,
    pub(super) replica: Arc<Replica>,
    /// The epoch in which this broker has read the state.
    pub(super) leader_epoch: i32,
    state: Mutex<LeaderState>,
    changed: Notify,
}

#[derive(Debug)]
enum LeaderState {
    /// The coordinator is asked for it.
    Loading,
    Active(Box<Active>),
    /// Another broker has it, or the coordinator does not know it.
    Lost(ErrorCode),
}

#[derive(Debug)]
struct Active {
    core: SharePartition,
    waiting: BTreeMap<WriteNumber, Vec<oneshot::Sender<Result<(), ErrorCode>>>>,
}

impl Leading {
    pub(super) fn new(key: ShareKey, replica: Arc<Replica>, leader_epoch: i32) -> Self {
        let state = Mutex::new(LeaderState::Loading);
        Self { key, replica, leader_epoch, state, changed: Notify::new() }
    }

    /// Whether this broker has led the partition ever since.
    pub(super) fn is_current(&self) -> bool {
        let since = LeaderEpoch(self.leader_epoch);
        !self.replica.is_offline() && self.replica.inspect(|core| core.leads_since(since))
    }

    /// Whether the state has been loaded and is still valid.
    pub(super) fn is_active(&self) -> bool {
        matches!(*self.state(), LeaderState::Active(_))
    }

    /// Why nobody can use it any longer.
    pub(super) fn failure(&self) -> Option<ErrorCode> {
        match &*self.state() {
            LeaderState::Lost(error) => Some(*error),
            LeaderState::Loading | LeaderState::Active(_) => None,
        }
    }

    /// Ends when there may be records for others, or another answer.
    pub(super) fn changed(&self) -> Notified<'_> {
        self.changed.notified()
    }

    pub(super) fn activate(&self, core: SharePartition) {
        let mut state = self.state();
        // Another broker may lead by now.
        if matches!(*state, LeaderState::Loading) {
            let active = Active { core, waiting: BTreeMap::new() };
            *state = LeaderState::Active(Box::new(active));
        }
        drop(state);
        self.changed.notify_waiters();
    }

    /// Gives it up; members that wait get the error.
    pub(super) fn lose(&self, error: ErrorCode) {
        let before = std::mem::replace(&mut *self.state(), LeaderState::Lost(error));
        if let LeaderState::Active(active) = before {
            answer(active.waiting, Err(error));
        }
        self.changed.notify_waiters();
    }

    /// Takes records away from members that had them for too long; returns how many there were.
    pub(super) fn expire(&self, limits: &Limits, now_ms: i64) -> u64 {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.expire(limits, now_ms),
            LeaderState::Loading | LeaderState::Lost(_) => 0,
        }
    }

    /// Where to read next; none while members can get nothing.
    pub(super) fn fetch_offset(&self, limits: &Limits) -> Result<Option<i64>, ErrorCode> {
        let log_start = self.replica.log.start_offset();
        match &mut *self.state() {
            LeaderState::Loading => Ok(None),
            LeaderState::Lost(error) => Err(*error),
            LeaderState::Active(active) => {
                let core = &mut active.core;
                core.log_started_at(log_start);
                Ok(core.can_acquire(limits).then(|| core.next_fetch_offset()))
            }
        }
    }

    /// When the next lock ends.
    pub(super) fn next_deadline(&self) -> Option<i64> {
        match &*self.state() {
            LeaderState::Active(active) => active.core.next_deadline(),
            LeaderState::Loading | LeaderState::Lost(_) => None,
        }
    }

    pub(super) fn acquire(
        &self,
        asked: &Asked<'_>,
        read: (i64, &[ReadBatch]),
        limits: &Limits,
        now_ms: i64,
    ) -> Vec<Acquired> {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.acquire(asked, read, limits, now_ms),
            LeaderState::Loading | LeaderState::Lost(_) => Vec::new(),
        }
    }

    /// Takes what a member says; none if there is nothing to keep.
    pub(super) fn acknowledge(
        &self,
        member: &Arc<str>,
        acknowledged: &[Acknowledgement],
        limits: &Limits,
        now_ms: i64,
    ) -> Result<Option<Kept>, ErrorCode> {
        let mut state = self.state();
        let active = match &mut *state {
            LeaderState::Active(active) => active,
            LeaderState::Lost(error) => return Err(*error),
            LeaderState::Loading => return Err(ErrorCode::COORDINATOR_NOT_AVAILABLE),
        };
        let taken = active.core.acknowledge(member, acknowledged, limits, now_ms);
        let number = taken.map_err(AckError::code)?;
        Ok(number.map(|number| {
            let (sender, kept) = oneshot::channel();
            active.waiting.entry(number).or_default().push(sender);
            kept
        }))
    }

    /// A member has gone.
    pub(super) fn release(&self, member: &str, limits: &Limits) {
        if let LeaderState::Active(active) = &mut *self.state() {
            active.core.release(member, limits);
        }
    }

    /// What to send to the coordinator now.
    pub(super) fn next_write(&self) -> Option<Write> {
        match &mut *self.state() {
            LeaderState::Active(active) => active.core.next_write(),
            LeaderState::Loading | LeaderState::Lost(_) => None,
        }
    }

    /// The coordinator knows, or does not.
    pub(super) fn written(&self, outcome: Result<(), ErrorCode>, limits: &Limits, now_ms: i64) {
        let mut state = self.state();
        let LeaderState::Active(active) = &mut *state else { return };
        let was_full = !active.core.can_acquire(limits);
        let number = active.core.written(outcome.is_ok(), limits, now_ms);
        let has_room = was_full && active.core.can_acquire(limits);
        let is_news = has_room || active.core.has_returned();
        let mut done = BTreeMap::new();
        while let Some(first) = active.waiting.first_entry().filter(|it| *it.key() <= number) {
            done.extend([first.remove_entry()]);
        }
        drop(state);
        answer(done, outcome);
        // Members that wait for the log to grow are left alone.
        if is_news {
            self.changed.notify_waiters();
        }
    }

    /// Whether nothing is lost without it.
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

/// A member that has gone does not take its answer.
fn answer(
    waiting: BTreeMap<WriteNumber, Vec<oneshot::Sender<Result<(), ErrorCode>>>>,
    outcome: Result<(), ErrorCode>,
) {
    for sender in waiting.into_values().flatten() {
        let _ = sender.send(outcome);
    }
}
