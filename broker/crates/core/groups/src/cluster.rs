//! The cluster metadata that groups depend on.

use std::fmt::Debug;
use std::sync::Arc;

use barnabas_wire::Uuid;

/// The topic metadata needed for assignments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// The topic id. A recreated topic gets a new id.
    pub id: Uuid,
    /// The name by which members subscribe to the topic.
    pub name: Arc<str>,
    /// The partition count.
    pub partitions: i32,
}

/// A snapshot of cluster metadata. The caller supplies a new snapshot after each change.
pub trait Cluster: Debug + Send + Sync {
    /// Looks up a topic by name.
    fn topic_by_name(&self, name: &str) -> Option<Topic>;

    /// Looks up a topic by id.
    fn topic(&self, id: Uuid) -> Option<Topic>;

    /// Increases when a topic is created, is deleted or gains partitions.
    fn topics_version(&self) -> i64;

    /// A per-group config override, such as `consumer.session.timeout.ms`.
    fn group_config(&self, group: &str, name: &str) -> Option<i32>;

    /// A per-group config override that is not a 32-bit integer.
    fn group_config_text(&self, group: &str, name: &str) -> Option<&str>;

    /// The cluster link that keeps a topic read-only.
    fn link_of(&self, _topic: Uuid) -> Option<&str> {
        None
    }

    /// The wall time before which the retention of no offset starts. A restore sets it, so that
    /// the time in a backup does not count.
    fn offset_retention_start_ms(&self) -> i64 {
        i64::MIN
    }

    /// Whether a deleted topic may be restored, so that its offsets are worth keeping.
    fn has_backups(&self) -> bool {
        false
    }

    /// The topic id and the end offset of the backup that a partition was restored from.
    fn restored_from(&self, _topic: Uuid, _partition: i32) -> Option<(Uuid, i64)> {
        None
    }

    /// Whether the limits of tenants leave room for a new group. If so, the group counts at once.
    /// The coordinator has `total` groups, and `count` returns those with a prefix.
    fn admits_group(&self, _group: &str, _total: usize, _count: &dyn Fn(&str) -> usize) -> bool {
        true
    }
}

/// An empty placeholder, used until the caller supplies cluster metadata.
#[derive(Debug)]
pub(crate) struct NoCluster;

impl Cluster for NoCluster {
    fn topic_by_name(&self, _: &str) -> Option<Topic> {
        None
    }

    fn topic(&self, _: Uuid) -> Option<Topic> {
        None
    }

    fn topics_version(&self) -> i64 {
        -1
    }

    fn group_config(&self, _: &str, _: &str) -> Option<i32> {
        None
    }

    fn group_config_text(&self, _: &str, _: &str) -> Option<&str> {
        None
    }
}
