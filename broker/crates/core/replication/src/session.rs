//! Incremental fetch sessions (KIP-227, `kafka.server.FetchManager`).
//!
//! A session caches a client's partitions and the state last sent for each, so that requests and
//! responses carry only changes.
//!
//! A fetch reads only the *active* partitions of its session. A partition that was read to its end
//! is *idle*: the caller [watches](SessionWatch) it, and it costs nothing until it changes or a
//! request lists it.

mod shard;
mod state;
#[cfg(test)]
mod tests;

pub use state::{FetchPartition, IdleEntry, ReadSummary, Session};

use std::sync::{Arc, Weak};

use barnabas_quotas::Account;
use shard::Shard;

/// A fetch session id; 0 means no session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub i32);

/// Identifies a partition within its session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionPosition(pub u64);

impl SessionPosition {
    fn index(self) -> usize {
        self.0 as usize
    }
}

/// Collects changes to the idle partitions of one session.
pub trait SessionWatch: Default {
    /// The partitions that have changed since the last call.
    fn take_changed(&self) -> Vec<SessionPosition>;
}

/// A [`Session`] behind the caller's lock, which may be taken while the cache is locked.
pub trait SharedSession {
    /// Identifies a partition.
    type Key: Clone + Ord;
    /// Reports changes to idle partitions.
    type Watch: SessionWatch;

    /// Puts a session behind its own lock.
    fn new(session: Session<Self::Key, Self::Watch>) -> Self;

    /// Calls `access` with the session locked.
    fn with<T>(&self, access: impl FnOnce(&mut Session<Self::Key, Self::Watch>) -> T) -> T;
}

/// Maximum partitions per session. Larger fetches fall back to full requests.
pub const SESSION_PARTITIONS_MAX: usize = 100_000;

/// Minimum age or idle time before a session can be evicted by another of equal priority
/// (`FetchSessionCache`'s MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS).
const EVICTION_MS: i64 = 120_000;

const SHARDS: usize = 8;

/// The session fields of a Fetch request.
#[derive(Debug)]
pub struct SessionRequest<K> {
    /// `session_id`.
    pub id: SessionId,
    /// `session_epoch`: 0 for a new session, -1 for none, otherwise the session's next epoch.
    pub epoch: i32,
    /// The sender. A tenant has its own share of the cache.
    pub owner: Account,
    /// Whether the sender is a follower, which may evict consumer sessions.
    pub follower: bool,
    /// Whether partitions are named by topic id (Fetch v13 and later).
    pub uses_topic_ids: bool,
    /// The requested partitions, in order.
    pub partitions: Vec<(K, FetchPartition)>,
    /// `forgotten_topics_data`.
    pub forgotten: Vec<K>,
}

/// The partitions to read for a request, in order.
#[derive(Debug)]
pub struct FetchPlan<S: SharedSession> {
    /// All partitions of the request, or the active ones of its session.
    pub partitions: Vec<(S::Key, FetchPartition)>,
    /// What each of `partitions` reports to the watch. Empty without a session.
    pub positions: Vec<SessionPosition>,
    /// The watch of the session's idle partitions.
    pub watch: Option<Arc<S::Watch>>,
    /// Whether the session also has idle partitions.
    pub has_idle: bool,
    session: Weak<S>,
    kind: FetchKind,
}

#[derive(Debug)]
enum FetchKind {
    Sessionless,
    Full { owner: Account, follower: bool, uses_topic_ids: bool },
    Incremental { id: SessionId, next_epoch: i32 },
}

impl FetchKind {
    fn with_session<S: SharedSession, T>(
        &self,
        session: &Weak<S>,
        access: impl FnOnce(&mut Session<S::Key, S::Watch>) -> T,
    ) -> Result<T, SessionError> {
        let Self::Incremental { next_epoch, .. } = *self else {
            return Err(SessionError::NotFound);
        };
        session.upgrade().ok_or(SessionError::NotFound)?.with(|session| {
            (session.epoch == next_epoch).then(|| access(session)).ok_or(SessionError::InvalidEpoch)
        })
    }
}

impl<S: SharedSession> FetchPlan<S> {
    /// The plan of a request that neither uses nor opens a session.
    #[must_use]
    pub fn sessionless(partitions: Vec<(S::Key, FetchPartition)>) -> Self {
        let (session, kind) = (Weak::new(), FetchKind::Sessionless);
        Self { partitions, positions: Vec::new(), watch: None, has_idle: false, session, kind }
    }

    /// Plans an incremental request without the cache. If the plan has no session id, the session
    /// has ended and the caller must [remove](SessionCache::remove) it.
    ///
    /// # Errors
    ///
    /// Fails without any change if the session does not match the request.
    pub fn resume(
        shared: &Arc<S>,
        request: &SessionRequest<S::Key>,
        now_ms: i64,
    ) -> Result<Self, SessionError> {
        shared.with(|session| {
            if session.id != request.id || !session.is_visible_to(&request.owner) {
                return Err(SessionError::NotFound);
            }
            if session.epoch != request.epoch {
                return Err(SessionError::InvalidEpoch);
            }
            if session.uses_topic_ids != request.uses_topic_ids {
                return Err(SessionError::TopicIds);
            }
            let too_large = session.len() + request.partitions.len() > SESSION_PARTITIONS_MAX;
            session.activate_changed(|_, _, _| {});
            session.update(request);
            if std::mem::take(&mut session.have_acls_changed) || too_large {
                session.activate_all();
            }
            let (partitions, positions) = session.plan();
            if session.is_empty() || too_large {
                return Ok(Self::sessionless(partitions));
            }
            session.last_used_ms = now_ms;
            session.epoch = next_epoch(session.epoch);
            Ok(Self {
                partitions,
                positions,
                watch: Some(Arc::clone(&session.watch)),
                has_idle: session.idle_len() > 0,
                session: Arc::downgrade(shared),
                kind: FetchKind::Incremental { id: session.id, next_epoch: session.epoch },
            })
        })
    }

    /// The session of an incremental request. The handle expires when the cache drops the session.
    #[must_use]
    pub fn session(&self) -> Weak<S> {
        Weak::clone(&self.session)
    }

    /// Whether the request asks for a new session, which takes [`SessionCache::respond`].
    #[must_use]
    pub fn opens_session(&self) -> bool {
        matches!(self.kind, FetchKind::Full { .. })
    }

    /// Takes the reports of the watch, and appends the session's idle partitions that have changed.
    ///
    /// # Errors
    ///
    /// Fails if the session was removed or a later request advanced it.
    pub fn extend(&mut self) -> Result<(), SessionError> {
        let Self { partitions, positions, watch, has_idle, session, kind } = self;
        if !matches!(kind, FetchKind::Incremental { .. }) {
            drop(watch.as_deref().map(SessionWatch::take_changed));
            return Ok(());
        }
        kind.with_session(session, |session| {
            session.activate_changed(|key, requested, position| {
                partitions.push((key.clone(), requested));
                positions.push(position);
            });
            *has_idle = session.idle_len() > 0;
        })
    }

    /// Determines the partitions to include in the response. `results` are in plan order.
    ///
    /// # Errors
    ///
    /// Fails if the session was removed or a later request advanced it.
    ///
    /// # Panics
    ///
    /// Panics unless there is one result per partition.
    pub fn respond(&self, results: &[ReadSummary]) -> Result<SessionResponse, SessionError> {
        assert_eq!(self.partitions.len(), results.len(), "expected one result per partition");
        let session_id = self.session_id();
        if session_id == SessionId(0) {
            return Ok(SessionResponse { session_id, included: vec![true; results.len()] });
        }
        self.kind.with_session(&self.session, |session| SessionResponse {
            session_id,
            included: session.record_results(&self.positions, results),
        })
    }

    /// The session id to return in an empty response.
    #[must_use]
    pub fn session_id(&self) -> SessionId {
        match self.kind {
            FetchKind::Incremental { id, .. } => id,
            FetchKind::Sessionless | FetchKind::Full { .. } => SessionId(0),
        }
    }
}

/// The session's part of a Fetch response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionResponse {
    /// `session_id` of the response.
    pub session_id: SessionId,
    /// For every partition of the plan whether the response includes it.
    pub included: Vec<bool>,
}

/// The request's session cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SessionError {
    /// FETCH_SESSION_ID_NOT_FOUND.
    #[error("no such fetch session")]
    NotFound,
    /// INVALID_FETCH_SESSION_EPOCH.
    #[error("not the next epoch of the fetch session")]
    InvalidEpoch,
    /// FETCH_SESSION_TOPIC_ID_ERROR.
    #[error("the session names topics by id and the request by name, or the other way round")]
    TopicIds,
}

/// All sessions of one broker.
#[derive(Debug)]
pub struct SessionCache<S> {
    shards: Vec<Shard<S>>,
    /// Starts at a random value, so that ids from before a restart do not match another client's
    /// session.
    next_id: u32,
}

impl<S: SharedSession> SessionCache<S> {
    /// A cache of `slots` sessions (`max.incremental.fetch.session.cache.slots`).
    #[must_use]
    pub fn new(slots: usize, random: u32) -> Self {
        let shards = if slots < SHARDS { 1 } else { SHARDS };
        let shards = (0..shards).map(|_| Shard::new(slots / shards)).collect();
        Self { shards, next_id: random }
    }

    /// Determines the partitions to read.
    ///
    /// # Errors
    ///
    /// Fails if the session does not exist or does not match the request.
    pub fn plan(
        &mut self,
        request: SessionRequest<S::Key>,
        now_ms: i64,
    ) -> Result<FetchPlan<S>, SessionError> {
        let session = self.shard_of(request.id).get(request.id);
        if request.epoch > 0 {
            let plan = FetchPlan::resume(session.ok_or(SessionError::NotFound)?, &request, now_ms)?;
            if plan.session_id() != request.id {
                self.remove(request.id);
            }
            return Ok(plan);
        }
        if session.is_some_and(|session| session.with(|it| it.is_visible_to(&request.owner))) {
            self.remove(request.id);
        }
        let SessionRequest { epoch, owner, follower, uses_topic_ids, partitions, .. } = request;
        let mut plan = FetchPlan::<S>::sessionless(partitions);
        if epoch == 0 {
            plan.kind = FetchKind::Full { owner, follower, uses_topic_ids };
        }
        Ok(plan)
    }

    /// Like [`FetchPlan::respond`], and opens the requested session if it fits.
    ///
    /// # Errors
    ///
    /// See [`FetchPlan::respond`].
    pub fn respond(
        &mut self,
        plan: &FetchPlan<S>,
        results: &[ReadSummary],
        now_ms: i64,
    ) -> Result<SessionResponse, SessionError> {
        let response = plan.respond(results)?;
        let FetchKind::Full { ref owner, follower, uses_topic_ids } = plan.kind else {
            return Ok(response);
        };
        let session_id = self.create(plan, results, owner, follower, uses_topic_ids, now_ms);
        Ok(SessionResponse { session_id, ..response })
    }

    /// Makes the next fetch of each session read its idle partitions too, after an ACL change.
    pub fn acls_changed(&mut self) {
        for session in self.sessions() {
            session.with(|it| it.have_acls_changed = true);
        }
    }

    /// Ends a session.
    pub fn remove(&mut self, id: SessionId) {
        self.shard_of(id).remove(id);
    }

    /// Number of sessions.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shards.iter().map(Shard::len).sum()
    }

    /// Whether there are no sessions.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Number of cached partitions in all sessions.
    #[must_use]
    pub fn partitions(&self) -> usize {
        self.sessions().map(|session| session.with(|it| it.len())).sum()
    }

    /// Number of idle partitions in all sessions.
    #[must_use]
    pub fn idle_partitions(&self) -> usize {
        self.sessions().map(|session| session.with(|it| it.idle_len())).sum()
    }

    /// All sessions.
    pub fn sessions(&self) -> impl Iterator<Item = &S> {
        self.shards.iter().flat_map(Shard::sessions)
    }

    fn create(
        &mut self,
        plan: &FetchPlan<S>,
        results: &[ReadSummary],
        owner: &Account,
        follower: bool,
        uses_topic_ids: bool,
        now_ms: i64,
    ) -> SessionId {
        let id = self.unused_id();
        let size = plan.partitions.len();
        let shard = self.shard_of(id);
        if size > SESSION_PARTITIONS_MAX
            || !shard.try_free_slot(&owner.party, follower, size, now_ms)
        {
            return SessionId(0);
        }
        let mut session = Session::new(id, owner.clone(), follower, uses_topic_ids, now_ms);
        for ((key, partition), result) in plan.partitions.iter().zip(results) {
            session.add(key, *partition, result);
        }
        shard.insert(session);
        id
    }

    fn unused_id(&mut self) -> SessionId {
        loop {
            self.next_id = self.next_id.wrapping_add(1);
            let id = SessionId((self.next_id & 0x7fff_ffff).cast_signed());
            if id.0 != 0 && self.shard_of(id).get(id).is_none() {
                return id;
            }
        }
    }

    fn shard_of(&mut self, id: SessionId) -> &mut Shard<S> {
        let index = id.0.unsigned_abs() as usize % self.shards.len();
        &mut self.shards[index]
    }
}

fn next_epoch(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}
