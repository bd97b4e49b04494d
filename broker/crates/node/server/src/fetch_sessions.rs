//! Incremental fetch sessions (KIP-227).

mod implicit;

pub(crate) use implicit::{IdlePartition, ImplicitSession, Listed};

use std::sync::{Arc, Mutex, Weak};

use barnabas_partitions::Watch;
use barnabas_replication::{
    FetchPlan, Session, SessionCache, SessionError, SessionId, SessionPosition, SessionRequest,
    SharedSession,
};
use barnabas_runtime::Unpoisoned;
use barnabas_wire::Uuid;

/// The position of a partition that no session keeps.
pub(crate) const UNTRACKED: SessionPosition = SessionPosition(u64::MAX);

/// The fetch sessions of a broker.
pub(crate) type FetchSessions = SessionCache<LockedSession>;

/// The partitions that one fetch reads.
pub(crate) type SessionPlan = FetchPlan<LockedSession>;

/// A fetch session with its own lock.
#[derive(Debug)]
pub struct LockedSession(Mutex<Session<SessionKey, Watch>>);

impl SharedSession for LockedSession {
    type Key = SessionKey;
    type Watch = Watch;

    fn new(session: Session<SessionKey, Watch>) -> Self {
        Self(Mutex::new(session))
    }

    fn with<T>(&self, access: impl FnOnce(&mut Session<SessionKey, Watch>) -> T) -> T {
        let mut session = self.0.lock().unpoisoned();
        access(&mut session)
    }
}

/// What a connection keeps between its fetches.
#[derive(Debug, Default)]
pub(crate) struct ConnectionFetches {
    last_session: Mutex<Weak<LockedSession>>,
    /// Held for a whole request. Pipelined requests do without it.
    pub(crate) implicit: tokio::sync::Mutex<Option<Box<ImplicitSession>>>,
}

impl ConnectionFetches {
    /// Determines the partitions to read. Locks `cache` only if the connection changes its session.
    pub(crate) fn plan(
        &self,
        cache: &Mutex<FetchSessions>,
        request: SessionRequest<SessionKey>,
        now_ms: i64,
    ) -> Result<SessionPlan, SessionError> {
        if request.id == SessionId(0) && request.epoch < 0 {
            return Ok(SessionPlan::sessionless(request.partitions));
        }
        let mut last_session = self.last_session.lock().unpoisoned();
        if let Some(session) = last_session.upgrade()
            && let Ok(plan) = SessionPlan::resume(&session, &request, now_ms)
        {
            if plan.session_id() != request.id {
                cache.lock().unpoisoned().remove(request.id);
            }
            return Ok(plan);
        }
        let plan = cache.lock().unpoisoned().plan(request, now_ms)?;
        *last_session = plan.session();
        Ok(plan)
    }
}

/// A topic as identified in a Fetch request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TopicRef {
    /// By id, from Fetch version 13 on.
    Id(Uuid),
    /// By name.
    Name(Arc<str>),
}

/// A partition as identified in a Fetch request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SessionKey {
    pub topic: TopicRef,
    /// Partition number.
    pub partition: i32,
}
