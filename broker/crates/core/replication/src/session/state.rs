//! One session: its partitions in the order in which they are read.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_quotas::Account;

use super::{SessionId, SessionPosition, SessionRequest, SessionWatch};
use crate::partition::UNKNOWN_OFFSET;

/// One partition of a Fetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPartition {
    /// `fetch_offset`.
    pub fetch_offset: i64,
    /// `partition_max_bytes`.
    pub max_bytes: i32,
    /// `current_leader_epoch`, -1 when not given.
    pub current_leader_epoch: i32,
    /// `last_fetched_epoch`, -1 when not given.
    pub last_fetched_epoch: i32,
    /// `log_start_offset` of a follower, else -1.
    pub log_start_offset: i64,
    /// `high_watermark` of a follower that needs immediate updates, otherwise `i64::MAX`.
    pub high_watermark: i64,
    /// `cleaned_offset` of a follower, else -1.
    pub cleaned_offset: i64,
}

/// The parts of a partition's read result that affect the session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadSummary {
    /// The high watermark for the response.
    pub high_watermark: i64,
    /// The log start offset for the response.
    pub log_start_offset: i64,
    /// The removal bound for the response; -1 for consumers.
    pub removal_bound: i64,
    /// Whether there are records.
    pub has_records: bool,
    /// Whether there is an error.
    pub has_error: bool,
    /// Whether there is a diverging epoch or a preferred read replica to return.
    pub redirects: bool,
    /// Whether the partition was read to its end, and reports its next change to the watch.
    pub is_idle: bool,
}

/// An idle partition of a session, as its reader knows it.
#[derive(Debug)]
pub struct IdleEntry<'a, K> {
    /// The position that the partition reports.
    pub position: SessionPosition,
    /// The partition.
    pub key: &'a K,
    /// The requested offset.
    pub fetch_offset: i64,
    /// The high watermark of the last response.
    pub high_watermark: i64,
}

/// The state of one fetch session.
#[derive(Debug)]
pub struct Session<K, W> {
    pub(super) id: SessionId,
    pub(super) epoch: i32,
    pub(super) owner: Account,
    pub(super) follower: bool,
    pub(super) uses_topic_ids: bool,
    pub(super) last_used_ms: i64,
    pub(super) watch: Arc<W>,
    /// Whether the next request must read all partitions, to authorize them again.
    pub(super) have_acls_changed: bool,
    /// Indexed by position.
    slots: Vec<Option<CachedPartition<K>>>,
    /// The positions of empty slots.
    free: Vec<SessionPosition>,
    positions: BTreeMap<K, SessionPosition>,
    /// The partitions that are read: all but the idle ones.
    active: Vec<SessionPosition>,
    last_rank: u64,
}

#[derive(Debug)]
struct CachedPartition<K> {
    key: K,
    request: FetchPartition,
    /// The read order. A partition that returned records moves to the end, for fairness (KIP-227).
    rank: u64,
    is_active: bool,
    sent_high_watermark: i64,
    sent_log_start_offset: i64,
    sent_removal_bound: i64,
    /// Whether the partition was ever idle and so may hold the watch. A change report does not
    /// clear this, because it may be from an earlier idle period.
    was_idle: bool,
}

/// Partitions to read, and their positions in the session.
pub(super) type Planned<K> = (Vec<(K, FetchPartition)>, Vec<SessionPosition>);

impl<K: Clone + Ord, W: SessionWatch> Session<K, W> {
    pub(super) fn new(
        id: SessionId,
        owner: Account,
        follower: bool,
        uses_topic_ids: bool,
        now_ms: i64,
    ) -> Self {
        Self {
            id,
            epoch: 1,
            owner,
            follower,
            uses_topic_ids,
            last_used_ms: now_ms,
            watch: Arc::default(),
            have_acls_changed: false,
            slots: Vec::new(),
            free: Vec::new(),
            positions: BTreeMap::new(),
            active: Vec::new(),
            last_rank: 0,
        }
    }

    /// Session ids can be guessed, so only its own user can use or close a session if a tenant is
    /// involved.
    pub(super) fn is_visible_to(&self, sender: &Account) -> bool {
        !(self.owner.party.is_tenant() || sender.party.is_tenant())
            || self.owner.user == sender.user
    }

    pub(super) fn add(&mut self, key: &K, request: FetchPartition, result: &ReadSummary) {
        let position = self.put(key, request);
        // The partition does not report to this session's watch yet.
        self.record_result(position, &ReadSummary { is_idle: false, ..*result });
    }

    pub(super) fn update(&mut self, request: &SessionRequest<K>) {
        for (key, partition) in &request.partitions {
            self.put(key, *partition);
        }
        let mut forgets_idle = false;
        for key in &request.forgotten {
            if let Some(position) = self.positions.remove(key) {
                let cached = self.slots.get_mut(position.index()).and_then(Option::take);
                forgets_idle |= cached.is_some_and(|cached| cached.was_idle);
                self.free.push(position);
            }
        }
        if !request.forgotten.is_empty() {
            self.retain_active();
        }
        if forgets_idle && self.follower {
            // The removed partition still holds the watch and must not see further fetches.
            self.watch = Arc::default();
            self.activate_all();
        }
    }

    /// The partitions that are read, in order.
    pub(super) fn plan(&mut self) -> Planned<K> {
        let Self { slots, active, .. } = self;
        active.sort_unstable_by_key(|at| slots[at.index()].as_ref().map(|cached| cached.rank));
        let cached = active.iter().filter_map(|at| slots[at.index()].as_ref());
        let mut partitions = Vec::with_capacity(active.len());
        partitions.extend(cached.map(|cached| (cached.key.clone(), cached.request)));
        (partitions, active.clone())
    }

    /// Activates the idle partitions that have changed, and passes them to `activated`.
    pub(super) fn activate_changed(
        &mut self,
        mut activated: impl FnMut(&K, FetchPartition, SessionPosition),
    ) {
        for position in self.watch.take_changed() {
            // A forgotten partition still reports its position, which may be empty or reused.
            if let Some(cached) = self.activate(position) {
                activated(&cached.key, cached.request, position);
            }
        }
    }

    pub(super) fn activate_all(&mut self) {
        for position in 0..self.slots.len() as u64 {
            self.activate(SessionPosition(position));
        }
    }

    /// Returns for each result whether the response includes its partition.
    pub(super) fn record_results(
        &mut self,
        positions: &[SessionPosition],
        results: &[ReadSummary],
    ) -> Vec<bool> {
        let results = positions.iter().zip(results);
        let included = results.map(|(at, result)| self.record_result(*at, result)).collect();
        self.retain_active();
        included
    }

    fn record_result(&mut self, position: SessionPosition, result: &ReadSummary) -> bool {
        let Some(Some(cached)) = self.slots.get_mut(position.index()) else { return false };
        let changed = cached.sent_high_watermark != result.high_watermark
            || cached.sent_log_start_offset != result.log_start_offset
            || cached.sent_removal_bound != result.removal_bound;
        cached.sent_removal_bound = result.removal_bound;
        cached.sent_log_start_offset = result.log_start_offset;
        // After an error, send the next successful result even if it is unchanged.
        cached.sent_high_watermark = if result.has_error { -1 } else { result.high_watermark };
        if result.has_records {
            self.last_rank += 1;
            cached.rank = self.last_rank;
        } else if result.is_idle {
            (cached.was_idle, cached.is_active) = (true, false);
        }
        changed || result.has_records || result.has_error || result.redirects
    }

    /// The partitions that are not read.
    pub fn idle(&self) -> impl Iterator<Item = IdleEntry<'_, K>> {
        let cached = self.slots.iter().zip(0..).filter_map(|(slot, at)| Some((at, slot.as_ref()?)));
        cached.filter(|(_, cached)| !cached.is_active).map(|(position, cached)| IdleEntry {
            position: SessionPosition(position),
            key: &cached.key,
            fetch_offset: cached.request.fetch_offset,
            high_watermark: cached.sent_high_watermark,
        })
    }

    /// The watch that idle partitions report to.
    pub fn watch(&self) -> &W {
        &self.watch
    }

    /// Whether a follower opened the session.
    pub fn is_follower(&self) -> bool {
        self.follower
    }

    pub(super) fn len(&self) -> usize {
        self.positions.len()
    }

    pub(super) fn idle_len(&self) -> usize {
        self.positions.len() - self.active.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.positions.is_empty()
    }

    fn put(&mut self, key: &K, request: FetchPartition) -> SessionPosition {
        let position =
            self.positions.get(key).copied().unwrap_or_else(|| self.insert(key, request));
        if let Some(cached) = &mut self.slots[position.index()] {
            if cached.request.current_leader_epoch != request.current_leader_epoch {
                // A follower resets the bound in each leader epoch.
                cached.sent_removal_bound = UNKNOWN_OFFSET;
            }
            cached.request = request;
        }
        self.activate(position);
        position
    }

    fn insert(&mut self, key: &K, request: FetchPartition) -> SessionPosition {
        let position = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            SessionPosition(self.slots.len() as u64 - 1)
        });
        self.last_rank += 1;
        self.slots[position.index()] = Some(CachedPartition {
            key: key.clone(),
            request,
            rank: self.last_rank,
            is_active: false,
            sent_high_watermark: -1,
            sent_log_start_offset: -1,
            sent_removal_bound: UNKNOWN_OFFSET,
            was_idle: false,
        });
        self.positions.insert(key.clone(), position);
        position
    }

    /// Returns the partition if it was idle.
    fn activate(&mut self, position: SessionPosition) -> Option<&CachedPartition<K>> {
        let cached = self.slots.get_mut(position.index())?.as_mut().filter(|it| !it.is_active)?;
        cached.is_active = true;
        self.active.push(position);
        Some(cached)
    }

    fn retain_active(&mut self) {
        self.active.retain(|at| self.slots[at.index()].as_ref().is_some_and(|it| it.is_active));
    }
}
