//! What consumer groups have to know about the cluster.

use std::fmt::Debug;
use std::sync::Arc;

use barnabas_wire::Uuid;

/// A topic, as far as assignments depend on it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// The topic id; a topic that is created again under the same name has a new one.
    pub id: Uuid,
    /// The name by which members subscribe to the topic.
    pub name: Arc<str>,
    /// How many partitions it has.
    pub partitions: i32,
}

/// The cluster at one time: the shell passes a new one when something has changed.
pub trait Cluster: Debug + Send + Sync {
    /// The topic that has the name.
    fn topic_named(&self, name: &str) -> Option<Topic>;

    /// The topic that has the id.
    fn topic(&self, id: Uuid) -> Option<Topic>;

    /// Grows when a topic is created, deleted or extended.
    fn topics_version(&self) -> i64;

    /// A config that an operator has set for the group, such as `consumer.session.timeout.ms`.
    fn group_config(&self, group: &str, name: &str) -> Option<i32>;
}

/// Stands for the cluster until the shell has passed one.
#[derive(Debug)]
pub(crate) struct NoCluster;

impl Cluster for NoCluster {
    fn topic_named(&self, _: &str) -> Option<Topic> {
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
}
