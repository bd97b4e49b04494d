//! Incremental fetch sessions (KIP-227, `kafka.server.FetchManager`).
//!
//! A session remembers which partitions a client fetches and what was last sent to it, so that
//! requests carry only changes and responses only news.
//!
//! A fetch reads only the *active* partitions of its session. One that was read to its end and has
//! had no news for a while is *idle*: the shell [watches](SessionWatch) it, and it costs nothing
//! until it changes or a request names it.

mod shard;
mod state;
#[cfg(test)]
mod tests;

pub use state::{Answered, FetchPartition};

use std::sync::Arc;

use shard::Shard;
use state::{Noted, Session};

/// Names a session; 0 is "no session".
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SessionId(pub i32);

/// Where a partition stands in the line of its session. An idle partition keeps its place.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LinePlace(u64);

/// Learns of changes of the idle partitions of one session.
pub trait SessionWatch: Default {
    /// The partitions that have changed since the last call.
    fn take_changed(&self) -> Vec<LinePlace>;
}

/// No session is made for more partitions: the client goes on with full requests.
pub(crate) const SESSION_PARTITIONS_MAX: usize = 100_000;

/// Sessions idle or alive for less are not evicted by their equals, in milliseconds
/// (`FetchSessionCache`'s MIN_INCREMENTAL_FETCH_SESSION_EVICTION_MS).
const EVICTION_MS: i64 = 120_000;

const SHARDS: usize = 8;

/// What a Fetch request says of sessions.
#[derive(Debug)]
pub struct SessionRequest<K> {
    /// `session_id`.
    pub id: SessionId,
    /// `session_epoch`: 0 asks for a new session, -1 for none, else the next of a session.
    pub epoch: i32,
    /// Whether a follower asks (it may displace consumers).
    pub follower: bool,
    /// Whether partitions are named by topic id (Fetch v13 and later).
    pub uses_topic_ids: bool,
    /// The partitions named, in order.
    pub partitions: Vec<(K, FetchPartition)>,
    /// `forgotten_topics_data`.
    pub forgotten: Vec<K>,
}

/// What to read for a request, in order.
#[derive(Debug)]
pub struct FetchPlan<K, W> {
    /// All partitions of the request, or the active ones of its session.
    pub partitions: Vec<(K, FetchPartition)>,
    /// The watch of the session; none unless the request is incremental.
    pub watch: Option<Arc<W>>,
    /// Whether the session has further partitions, which are idle.
    pub has_idle: bool,
    kind: Kind,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Sessionless,
    Full { follower: bool, uses_topic_ids: bool },
    Incremental { id: SessionId, next_epoch: i32 },
}

impl<K, W> FetchPlan<K, W> {
    fn complete(partitions: Vec<(K, FetchPartition)>, kind: Kind) -> Self {
        Self { partitions, watch: None, has_idle: false, kind }
    }

    /// The session that goes on when the answer is empty.
    #[must_use]
    pub fn session_id(&self) -> SessionId {
        match self.kind {
            Kind::Incremental { id, .. } => id,
            Kind::Sessionless | Kind::Full { .. } => SessionId(0),
        }
    }
}

/// How to answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionAnswer {
    /// `session_id` of the response.
    pub session_id: SessionId,
    /// For every partition of the plan whether the response includes it.
    pub included: Vec<bool>,
    /// The partitions that may [become idle](SessionCache::set_idle), by their index in the plan.
    pub quiet: Vec<(usize, LinePlace)>,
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
pub struct SessionCache<K, W> {
    shards: Vec<Shard<K, W>>,
    /// Ids count up from a start that the shell draws, so that a client of a previous incarnation
    /// does not hit another's session.
    next_id: u32,
    /// How often access rights have changed.
    rights: u64,
}

impl<K: Clone + Ord, W: SessionWatch> SessionCache<K, W> {
    /// A cache of `slots` sessions (`max.incremental.fetch.session.cache.slots`).
    #[must_use]
    pub fn new(slots: usize, random: u32) -> Self {
        let shards = if slots < SHARDS { 1 } else { SHARDS };
        let shards = (0..shards).map(|_| Shard::new(slots / shards)).collect();
        Self { shards, next_id: random, rights: 0 }
    }

    /// Finds out what a request fetches.
    ///
    /// # Errors
    /// When it refers to a session that is not there or not in that state.
    pub fn plan(
        &mut self,
        request: SessionRequest<K>,
        now_ms: i64,
    ) -> Result<FetchPlan<K, W>, SessionError> {
        if request.epoch > 0 {
            return self.plan_incremental(&request, now_ms);
        }
        if request.id.0 != 0 {
            self.remove(request.id);
        }
        let kind = if request.epoch == 0 {
            let SessionRequest { follower, uses_topic_ids, .. } = request;
            Kind::Full { follower, uses_topic_ids }
        } else {
            Kind::Sessionless
        };
        Ok(FetchPlan::complete(request.partitions, kind))
    }

    /// Adds the idle partitions that have changed since to the end of a plan.
    ///
    /// # Errors
    /// When the session went on without this request in the meantime.
    pub fn extend(&mut self, plan: &mut FetchPlan<K, W>) -> Result<(), SessionError> {
        if let Kind::Incremental { id, next_epoch } = plan.kind {
            let session = self.session_at(id, next_epoch)?;
            plan.partitions.extend(session.activate_changed());
            plan.has_idle = session.idle_len() > 0;
        }
        Ok(())
    }

    /// Finds out what the response includes; `answers` are those of the plan's partitions in order.
    ///
    /// # Errors
    /// When the session went on without this request in the meantime.
    ///
    /// # Panics
    /// When there are not as many answers as partitions.
    pub fn answer(
        &mut self,
        plan: &FetchPlan<K, W>,
        answers: &[Answered],
        now_ms: i64,
    ) -> Result<SessionAnswer, SessionError> {
        assert_eq!(plan.partitions.len(), answers.len(), "one answer for each partition");
        match plan.kind {
            Kind::Sessionless => Ok(SessionAnswer::all(SessionId(0), answers.len())),
            Kind::Full { follower, uses_topic_ids } => {
                let id = self.create(plan, answers, follower, uses_topic_ids, now_ms);
                Ok(SessionAnswer::all(id, answers.len()))
            }
            Kind::Incremental { id, next_epoch } => {
                let session = self.session_at(id, next_epoch)?;
                let (mut included, mut quiet) = (Vec::with_capacity(answers.len()), Vec::new());
                for ((key, _), answered) in plan.partitions.iter().zip(answers) {
                    let noted = session.note_answer(key, answered);
                    if let Noted::Quiet(place) = noted {
                        quiet.push((included.len(), place));
                    }
                    included.push(noted == Noted::Included);
                }
                Ok(SessionAnswer { session_id: id, included, quiet })
            }
        }
    }

    /// These partitions of an answered plan are not read until its watch reports them. They stay
    /// active if the session has gone on: the next request may have taken such a report already.
    pub fn set_idle(&mut self, plan: &FetchPlan<K, W>, watched: &[LinePlace]) {
        if let Kind::Incremental { id, next_epoch } = plan.kind
            && let Ok(session) = self.session_at(id, next_epoch)
        {
            watched.iter().for_each(|place| session.set_idle(*place));
        }
    }

    /// Access rights have changed: the next fetch of each session reads its idle partitions, too.
    pub fn rights_changed(&mut self) {
        self.rights += 1;
    }

    /// Ends a session.
    pub fn remove(&mut self, id: SessionId) {
        self.shard_of(id).remove(id);
    }

    /// How many sessions there are.
    #[must_use]
    pub fn len(&self) -> usize {
        self.shards.iter().map(Shard::len).sum()
    }

    /// Whether there is none.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// How many partitions all sessions remember.
    #[must_use]
    pub fn partitions(&self) -> usize {
        self.shards.iter().map(Shard::partitions).sum()
    }

    /// How many of those are idle.
    #[must_use]
    pub fn idle_partitions(&self) -> usize {
        self.shards.iter().map(Shard::idle_partitions).sum()
    }

    fn session_at(
        &mut self,
        id: SessionId,
        epoch: i32,
    ) -> Result<&mut Session<K, W>, SessionError> {
        let session = self.shard_of(id).get_mut(id).ok_or(SessionError::NotFound)?;
        if session.epoch == epoch { Ok(session) } else { Err(SessionError::InvalidEpoch) }
    }

    fn plan_incremental(
        &mut self,
        request: &SessionRequest<K>,
        now_ms: i64,
    ) -> Result<FetchPlan<K, W>, SessionError> {
        let (id, rights) = (request.id, self.rights);
        let session = self.session_at(id, request.epoch)?;
        if session.uses_topic_ids != request.uses_topic_ids {
            return Err(SessionError::TopicIds);
        }
        let too_large = session.len() + request.partitions.len() > SESSION_PARTITIONS_MAX;
        session.activate_changed();
        session.update(request);
        if too_large || session.rights != rights {
            session.rights = rights;
            session.activate_all();
        }
        if session.is_empty() || too_large {
            let partitions = session.plan();
            self.remove(id);
            return Ok(FetchPlan::complete(partitions, Kind::Sessionless));
        }
        session.last_used_ms = now_ms;
        session.epoch = next_epoch(session.epoch);
        let kind = Kind::Incremental { id, next_epoch: session.epoch };
        let (watch, has_idle) = (Some(Arc::clone(&session.watch)), session.idle_len() > 0);
        Ok(FetchPlan { partitions: session.plan(), watch, has_idle, kind })
    }

    fn create(
        &mut self,
        plan: &FetchPlan<K, W>,
        answers: &[Answered],
        follower: bool,
        uses_topic_ids: bool,
        now_ms: i64,
    ) -> SessionId {
        let id = self.unused_id();
        let (size, rights) = (plan.partitions.len(), self.rights);
        let shard = self.shard_of(id);
        if size > SESSION_PARTITIONS_MAX || !shard.make_room(follower, size, now_ms) {
            return SessionId(0);
        }
        let mut session = Session::new(follower, uses_topic_ids, rights, now_ms);
        for ((key, partition), answered) in plan.partitions.iter().zip(answers) {
            session.add(key, *partition, answered);
        }
        shard.insert(id, session);
        id
    }

    fn unused_id(&mut self) -> SessionId {
        loop {
            self.next_id = self.next_id.wrapping_add(1);
            let id = SessionId((self.next_id & 0x7fff_ffff).cast_signed());
            if id.0 != 0 && self.shard_of(id).get_mut(id).is_none() {
                return id;
            }
        }
    }

    fn shard_of(&mut self, id: SessionId) -> &mut Shard<K, W> {
        let index = id.0.unsigned_abs() as usize % self.shards.len();
        &mut self.shards[index]
    }
}

impl SessionAnswer {
    fn all(session_id: SessionId, partitions: usize) -> Self {
        Self { session_id, included: vec![true; partitions], quiet: Vec::new() }
    }
}

fn next_epoch(epoch: i32) -> i32 {
    if epoch == i32::MAX { 1 } else { epoch + 1 }
}
