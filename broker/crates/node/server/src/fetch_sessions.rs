//! Incremental fetch sessions (KIP-227).

use std::sync::Arc;

use barnabas_partitions::Watch;
use barnabas_replication::{FetchPlan, SessionCache};
use barnabas_wire::Uuid;

/// The fetch sessions of a broker.
pub(crate) type FetchSessions = SessionCache<SessionKey, Watch>;

/// The partitions that one fetch reads.
pub(crate) type SessionPlan = FetchPlan<SessionKey, Watch>;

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
