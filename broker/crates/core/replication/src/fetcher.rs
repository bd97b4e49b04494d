//! Follower fetch state for one source broker (`kafka.server.ReplicaFetcherThread`,
//! `org.apache.kafka.clients.FetchSessionHandler`).
//!
//! The caller sends the [requests](Fetcher::request) of a [`Fetcher`] one at a time, runs the task
//! that [`Fetcher::on_partition_response`] returns for each partition, and reports the new
//! position. The response is ignored for partitions that were added, removed or changed leader
//! epoch while the request was in flight.

mod partition;
mod scale;
mod session;
#[cfg(test)]
mod tests;
mod timeout;

use std::collections::{BTreeMap, BTreeSet};

pub use partition::{FetchFailure, FetchPosition, FetchTask, PartitionFetchOutcome};
pub use scale::FetcherScale;
pub use session::{FetcherRequest, SessionFailure};
pub use timeout::FetchTimeout;

use crate::deadlines::Deadlines;
use crate::ids::LeaderEpoch;
use partition::{FetchState, FollowedPartition};
use session::Session;

/// Exponential backoff after failures.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// Initial delay, in milliseconds.
    pub first_ms: i64,
    /// Maximum delay, in milliseconds: `replica.fetch.backoff.ms`.
    pub longest_ms: i64,
}

/// The partitions that are fetched from one broker.
#[derive(Debug)]
pub struct Fetcher<K> {
    backoff: Backoff,
    partitions: BTreeMap<K, FollowedPartition>,
    delayed: Deadlines<K>,
    /// Partitions that wait for the follower throttle, the longest waiting first.
    held: BTreeMap<u64, K>,
    /// Partitions that wait for the disk.
    syncing: BTreeSet<K>,
    session: Session<K>,
    /// Partitions whose session state must be resent to the leader.
    dirty: BTreeSet<K>,
    ready: usize,
    /// Consecutive request failures.
    failures: u32,
    paused_until_ms: i64,
}

impl<K: Copy + Ord> Fetcher<K> {
    /// A fetcher without partitions.
    #[must_use]
    pub fn new(backoff: Backoff) -> Self {
        Self {
            backoff,
            partitions: BTreeMap::new(),
            delayed: Deadlines::default(),
            held: BTreeMap::new(),
            syncing: BTreeSet::new(),
            session: Session::default(),
            dirty: BTreeSet::new(),
            ready: 0,
            failures: 0,
            paused_until_ms: i64::MIN,
        }
    }

    /// Starts fetching a partition, or restarts in a new leader epoch. No-op for the same epoch.
    pub fn follow(&mut self, key: K, position: FetchPosition) {
        let existing = self.partitions.get(&key);
        if existing.is_some_and(|existing| existing.position.leader_epoch >= position.leader_epoch)
        {
            return;
        }
        self.set(key, FollowedPartition::new(position));
    }

    /// Stops fetching a partition.
    pub fn unfollow(&mut self, key: &K) {
        if let Some(followed) = self.partitions.remove(key) {
            self.untrack(*key, &followed);
            self.dirty.insert(*key);
        }
    }

    /// The next request; `None` when there is nothing to fetch before [`Fetcher::next_deadline`].
    pub fn request(&mut self, now_ms: i64) -> Option<FetcherRequest<K>> {
        self.resume_delayed(now_ms);
        if now_ms < self.paused_until_ms {
            return None;
        }
        if self.ready == 0 {
            self.session.abandon();
            return None;
        }
        let dirty = std::mem::take(&mut self.dirty);
        let ready = self.partitions.iter().filter(|(_, followed)| followed.is_ready());
        Some(if self.session.is_open() {
            let changed = dirty.into_iter().map(|key| {
                let followed = self.partitions.get(&key).filter(|followed| followed.is_ready());
                (key, followed.map(|followed| followed.position))
            });
            self.session.incremental(changed)
        } else {
            self.session.full(ready.map(|(key, followed)| (*key, followed.position)))
        })
    }

    /// Resumes the partitions whose backoff has ended, as [`Fetcher::request`] does.
    pub fn resume_delayed(&mut self, now_ms: i64) {
        while let Some(key) = self.delayed.pop_due(now_ms) {
            self.set_state(key, FetchState::Fetching);
        }
    }

    /// The positions that the next request may report for the first time.
    pub fn unreported(&self) -> impl Iterator<Item = (K, FetchPosition)> + '_ {
        let changed = self.dirty.iter().filter_map(|key| Some((*key, self.partitions.get(key)?)));
        changed.filter(|(_, followed)| followed.is_ready()).map(|(key, it)| (key, it.position))
    }

    /// Leaves the partitions out of requests until their position is durable.
    pub fn hold_until_durable(&mut self, is_durable: impl Fn(K, &FetchPosition) -> bool) {
        let unsynced = self.unreported().filter(|(key, position)| !is_durable(*key, position));
        for (key, _) in unsynced.collect::<Vec<_>>() {
            self.set_state(key, FetchState::Syncing);
        }
    }

    /// Resumes the held partitions that have become durable.
    pub fn resume_durable(&mut self, is_durable: impl Fn(K, &FetchPosition) -> bool) {
        let is_synced = |key: &K| is_durable(*key, &self.partitions[key].position);
        for key in self.syncing.iter().copied().filter(is_synced).collect::<Vec<_>>() {
            self.set_state(key, FetchState::Fetching);
        }
    }

    /// Whether a partition is held until it is durable.
    #[must_use]
    pub fn is_syncing(&self) -> bool {
        !self.syncing.is_empty()
    }

    /// The earliest time at which a request can be sent.
    #[must_use]
    pub fn next_deadline(&self) -> Option<i64> {
        if self.ready > 0 {
            return Some(self.paused_until_ms);
        }
        self.delayed.next().map(|next| next.max(self.paused_until_ms))
    }

    /// Whether the in-flight request omits fetchable partitions. That request can take
    /// `replica.fetch.wait.max.ms`, so the caller may abandon it with [`Fetcher::supersede`].
    #[must_use]
    pub fn has_new_partitions(&self) -> bool {
        let is_new = |key: &K| {
            self.partitions.get(key).is_some_and(|followed| {
                followed.is_ready() && self.session.requested(key).is_none()
            })
        };
        self.dirty.iter().any(is_new)
    }

    /// Abandons the in-flight request. The next request starts a new session.
    pub fn supersede(&mut self) {
        self.session.abandon();
    }

    /// Records the session id of a successful response.
    pub fn on_session_response(&mut self, session_id: i32) {
        self.failures = 0;
        self.session.on_response(session_id);
    }

    /// Handles a request-level failure.
    pub fn session_failed(&mut self, failure: SessionFailure, now_ms: i64) {
        match failure {
            SessionFailure::NotFound => self.session.reset(),
            SessionFailure::Rejected if self.session.is_open() => self.session.abandon(),
            // A new session does not help against the rejection of a full request.
            SessionFailure::Rejected | SessionFailure::Unreachable => {
                self.session.abandon();
                self.paused_until_ms = now_ms + self.backoff.after(self.failures);
                self.failures += 1;
            }
        }
    }

    /// Clears the backoff because the broker may be reachable again or has a new address.
    pub fn retry_now(&mut self) {
        self.failures = 0;
        self.paused_until_ms = i64::MIN;
    }

    /// Handles one partition of a response. Returns the requested position and the task to run, or
    /// `None` if the partition's state has changed since the request.
    pub fn on_partition_response(
        &mut self,
        key: K,
        response: PartitionFetchOutcome,
        now_ms: i64,
    ) -> Option<(FetchPosition, FetchTask)> {
        let requested = self.session.requested(&key)?;
        let mut followed = self.partitions.get(&key).copied()?;
        if !followed.is_ready() || followed.position != requested {
            return None;
        }
        let task = match response {
            PartitionFetchOutcome::Fetched => return Some((requested, FetchTask::Store)),
            PartitionFetchOutcome::Diverging(epoch, end_offset) => {
                followed.state = FetchState::Busy;
                FetchTask::Truncate(epoch, end_offset)
            }
            PartitionFetchOutcome::Failed(FetchFailure::OutOfRange) => {
                followed.state = FetchState::Busy;
                FetchTask::Reset
            }
            PartitionFetchOutcome::Failed(FetchFailure::Tiered) => {
                followed.state = FetchState::Busy;
                FetchTask::Bootstrap
            }
            PartitionFetchOutcome::Failed(FetchFailure::Fenced) => {
                followed.state = FetchState::Failed;
                FetchTask::Nothing
            }
            PartitionFetchOutcome::Failed(FetchFailure::Retriable) => {
                self.delay_one(key, followed, now_ms);
                return Some((requested, FetchTask::Nothing));
            }
        };
        self.set(key, followed);
        Some((requested, task))
    }

    /// Updates the position after an append or truncation. Ignored if the leader epoch has changed.
    pub fn update_position(&mut self, key: K, position: FetchPosition) {
        if let Some(followed) = self.current(&key, position.leader_epoch) {
            if followed.position == position && followed.is_ready() && followed.failures == 0 {
                return;
            }
            let state = FetchState::Fetching;
            self.set(key, FollowedPartition { position, state, failures: 0, ..followed });
        }
    }

    /// Stops fetching a partition until its position is updated or it is delayed.
    pub fn set_busy(&mut self, key: K, leader_epoch: LeaderEpoch) {
        if let Some(followed) = self.current(&key, leader_epoch) {
            self.set(key, FollowedPartition { state: FetchState::Busy, ..followed });
        }
    }

    /// Replaces a [`FetchTask::Store`] with a [`FetchTask::Bootstrap`], at most once per leader
    /// epoch, so that replication proceeds without the bucket. Returns whether it did.
    pub fn try_bootstrap(&mut self, key: K, leader_epoch: LeaderEpoch) -> bool {
        let untried = self.current(&key, leader_epoch).filter(|it| !it.has_tried_bootstrap);
        let Some(followed) = untried else { return false };
        let state = FetchState::Busy;
        self.set(key, FollowedPartition { state, has_tried_bootstrap: true, ..followed });
        true
    }

    /// The partition's cleaned offset changed: the next request reports it. Must not be called
    /// while a request is in flight, whose response would no longer match the position.
    pub fn set_cleaned_offset(&mut self, key: K, cleaned_offset: i64) {
        if let Some(followed) = self.partitions.get_mut(&key) {
            followed.position.cleaned_offset = cleaned_offset;
            self.dirty.insert(key);
        }
    }

    /// Backs off a partition whose task failed.
    pub fn delay(&mut self, key: K, leader_epoch: LeaderEpoch, now_ms: i64) {
        if let Some(followed) = self.current(&key, leader_epoch) {
            self.delay_one(key, followed, now_ms);
        }
    }

    /// Pauses fetching a partition because the follower throttle is exceeded.
    pub fn throttle(&mut self, key: K, leader_epoch: LeaderEpoch) {
        if let Some(mut followed) = self.current(&key, leader_epoch)
            && followed.is_ready()
        {
            let ticket = self.held.last_key_value().map_or(0, |(last, _)| last + 1);
            followed.state = FetchState::Held { ticket };
            self.set(key, followed);
        }
    }

    /// The partitions that are not delayed, throttled, failed or being truncated.
    pub fn fetching(&self) -> impl Iterator<Item = K> + '_ {
        self.partitions.iter().filter(|(_, followed)| followed.is_ready()).map(|(key, _)| *key)
    }

    /// The throttled partitions, oldest first.
    pub fn held(&self) -> impl Iterator<Item = K> + '_ {
        self.held.values().copied()
    }

    /// Resumes fetching a throttled partition.
    pub fn release(&mut self, key: K) {
        if let Some(followed) = self.partitions.get(&key).copied()
            && matches!(followed.state, FetchState::Held { .. })
        {
            self.set(key, FollowedPartition { state: FetchState::Fetching, ..followed });
        }
    }

    /// Suspends fetching until `until_ms`. The leader sees no fetches meanwhile and stops delaying
    /// appends for this replica.
    pub fn suspend(&mut self, key: K, leader_epoch: LeaderEpoch, until_ms: i64) {
        if let Some(mut followed) = self.current(&key, leader_epoch) {
            followed.state = FetchState::Delayed { until_ms };
            self.set(key, followed);
        }
    }

    /// The partition's log failed: it is not fetched until it gets a new leader epoch.
    pub fn fail(&mut self, key: K, leader_epoch: LeaderEpoch) {
        if let Some(mut followed) = self.current(&key, leader_epoch) {
            followed.state = FetchState::Failed;
            self.set(key, followed);
        }
    }

    /// How many partitions are followed, and how many of them failed.
    #[must_use]
    pub fn counts(&self) -> (usize, usize) {
        let failed =
            self.partitions.values().filter(|followed| followed.state == FetchState::Failed);
        (self.partitions.len(), failed.count())
    }

    /// The partition's consecutive failures.
    #[must_use]
    pub fn failures(&self, key: &K) -> u32 {
        self.partitions.get(key).map_or(0, |followed| followed.failures)
    }

    /// Whether the partition is followed here.
    #[must_use]
    pub fn follows(&self, key: &K) -> bool {
        self.partitions.contains_key(key)
    }

    fn set_state(&mut self, key: K, state: FetchState) {
        if let Some(followed) = self.partitions.get(&key).copied() {
            self.set(key, FollowedPartition { state, ..followed });
        }
    }

    fn current(&self, key: &K, leader_epoch: LeaderEpoch) -> Option<FollowedPartition> {
        let followed = self.partitions.get(key).copied();
        followed.filter(|followed| followed.position.leader_epoch == leader_epoch)
    }

    fn delay_one(&mut self, key: K, mut followed: FollowedPartition, now_ms: i64) {
        let until_ms = now_ms + self.backoff.after(followed.failures);
        followed.failures += 1;
        followed.state = FetchState::Delayed { until_ms };
        self.set(key, followed);
    }

    fn set(&mut self, key: K, followed: FollowedPartition) {
        if let Some(before) = self.partitions.insert(key, followed) {
            self.untrack(key, &before);
        }
        match followed.state {
            FetchState::Fetching => self.ready += 1,
            FetchState::Delayed { until_ms } => self.delayed.insert(until_ms, key),
            FetchState::Held { ticket } => drop(self.held.insert(ticket, key)),
            FetchState::Syncing => drop(self.syncing.insert(key)),
            FetchState::Busy | FetchState::Failed => {}
        }
        self.dirty.insert(key);
    }

    fn untrack(&mut self, key: K, before: &FollowedPartition) {
        match before.state {
            FetchState::Fetching => self.ready -= 1,
            FetchState::Delayed { until_ms } => {
                self.delayed.remove(until_ms, key);
            }
            FetchState::Held { ticket } => drop(self.held.remove(&ticket)),
            FetchState::Syncing => drop(self.syncing.remove(&key)),
            FetchState::Busy | FetchState::Failed => {}
        }
    }
}

impl Backoff {
    fn after(&self, failures: u32) -> i64 {
        let factor = 1_i64.checked_shl(failures.min(30)).unwrap_or(i64::MAX);
        self.first_ms.saturating_mul(factor).min(self.longest_ms)
    }
}
