//! A share partition that this broker leads: its state behind a lock, and the acknowledgements
//! waiting to be persisted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_partitions::Replica;
use barnabas_replication::LeaderEpoch;
use barnabas_runtime::Unpoisoned;
use barnabas_shares::{
    AckError, Acknowledgement, AcquireRequest, Acquired, DeadLetter, DeadLetters, Limits,
    ReadBatch, ShareKey, SharePartition, Write, WriteNumber,
};
use barnabas_wire::ErrorCode;
use tokio::sync::futures::Notified;
use tokio::sync::{Notify, oneshot};

use super::member_access::MemberAccess;

/// The number of known holders beyond which those without records are forgotten.
const HOLDERS_UNPRUNED: usize = 16;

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
    /// The members whose records may still need dead letters, and some that no longer have any.
    holders: BTreeMap<Arc<str>, Arc<dyn MemberAccess>>,
    /// The member that fetched last, which stands in for the unknown holders of reloaded records.
    last_fetcher: Arc<dyn MemberAccess>,
    is_writing_dead_letters: bool,
    has_lock_timer: bool,
}

impl Active {
    fn add_holder(&mut self, member: &Arc<str>, access: &Arc<dyn MemberAccess>) {
        let is_new = self.holders.insert(Arc::clone(member), Arc::clone(access)).is_none();
        if is_new && self.holders.len() > HOLDERS_UNPRUNED {
            let current: BTreeSet<_> = self.core.holders().collect();
            self.holders.retain(|member, _| current.contains(member));
        }
    }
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

    pub(super) fn activate(&self, core: SharePartition, last_fetcher: Arc<dyn MemberAccess>) {
        let mut state = self.state();
        // Leadership may have moved during the load.
        if matches!(*state, LeaderState::Loading) {
            let active = Active {
                core,
                waiting: BTreeMap::new(),
                holders: BTreeMap::new(),
                last_fetcher,
                is_writing_dead_letters: false,
                has_lock_timer: false,
            };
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
                core.update_log_start_offset(log_start, limits);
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

    /// Returns whether the caller becomes the lock timer, which must call
    /// [`Self::next_timer_deadline`] until it returns `None`.
    pub(super) fn claim_lock_timer(&self) -> bool {
        let LeaderState::Active(active) = &mut *self.state() else { return false };
        active.core.next_deadline().is_some()
            && !std::mem::replace(&mut active.has_lock_timer, true)
    }

    pub(super) fn next_timer_deadline(&self) -> Option<i64> {
        let LeaderState::Active(active) = &mut *self.state() else { return None };
        let deadline_ms = active.core.next_deadline();
        active.has_lock_timer = deadline_ms.is_some();
        deadline_ms
    }

    pub(super) fn acquire(
        &self,
        request: &AcquireRequest<'_>,
        access: &Arc<dyn MemberAccess>,
        fetch_offset: i64,
        read: &[ReadBatch],
        limits: &Limits,
        now_ms: i64,
    ) -> Vec<Acquired> {
        match &mut *self.state() {
            LeaderState::Active(active) => {
                let acquired = active.core.acquire(request, fetch_offset, read, limits, now_ms);
                active.add_holder(request.member, access);
                acquired
            }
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

    /// Starts the next state write, if any. `may_write` authorizes the holders of dead letters.
    pub(super) fn next_write(
        &self,
        may_write: impl Fn(&dyn MemberAccess) -> bool,
    ) -> Option<Write> {
        let LeaderState::Active(active) = &mut *self.state() else { return None };
        let mut write = active.core.next_write()?;
        active.core.withhold_unauthorized(&mut write, |holder| {
            active.holders.get(holder).is_some_and(|access| may_write(access.as_ref()))
        });
        Some(write)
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

    /// The state epoch, while the state is valid.
    pub(super) fn state_epoch(&self) -> Option<i32> {
        let LeaderState::Active(active) = &*self.state() else { return None };
        Some(active.core.state_epoch())
    }

    pub(super) fn set_last_fetcher(&self, access: &Arc<dyn MemberAccess>) {
        if let LeaderState::Active(active) = &mut *self.state() {
            active.last_fetcher = Arc::clone(access);
        }
    }

    /// Returns whether the caller becomes the writer of pending dead letters. The writer must call
    /// [`Self::next_dead_letters`] until it returns `None`.
    pub(super) fn claim_dead_letters(&self) -> bool {
        let LeaderState::Active(active) = &mut *self.state() else { return false };
        active.core.has_dead_letters()
            && !std::mem::replace(&mut active.is_writing_dead_letters, true)
    }

    /// The dead letters to write next, and the member on whose behalf.
    pub(super) fn next_dead_letters(
        &self,
        limits: &Limits,
    ) -> Option<(Vec<DeadLetter>, Arc<dyn MemberAccess>)> {
        let LeaderState::Active(active) = &mut *self.state() else { return None };
        let next =
            active.core.next_dead_letters(limits).and_then(|DeadLetters { holder, letters }| {
                let access = match holder {
                    Some(holder) => active.holders.get(&holder)?,
                    None => &active.last_fetcher,
                };
                Some((letters, Arc::clone(access)))
            });
        active.is_writing_dead_letters = next.is_some();
        next
    }

    /// Archives records whose dead letters were written, which may free record locks.
    pub(super) fn archive(&self, written: &[DeadLetter]) {
        if let LeaderState::Active(active) = &mut *self.state() {
            active.core.archive(written);
        }
        self.changed.notify_waiters();
    }

    /// Whether the share partition can be evicted without losing state.
    pub(super) fn is_idle(&self) -> bool {
        match &*self.state() {
            LeaderState::Active(active) => {
                active.core.is_written()
                    && !active.core.is_acquired()
                    && !active.is_writing_dead_letters
            }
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
