//! StreamsGroupMetadata (type 17) and StreamsGroupTopology (type 23).

use barnabas_wire::Message;
use barnabas_wire::api::streams_group_heartbeat::Subtopology;

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StreamsEpoch {
    /// Counts the changes of members, topics and configs.
    pub epoch: i32,
    /// Of the topics that the application uses, as they were.
    pub metadata_hash: i64,
    /// The topology that has all its topics, or -1.
    #[field(tag = 0, default = -1)]
    pub validated_topology_epoch: i32,
    /// What the assignor was asked to obey.
    #[field(tag = 1, default = None)]
    pub last_assignment_configs: Option<Vec<AssignmentConfig>>,
}

/// A config of the assignor, such as `num.standby.replicas`.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AssignmentConfig {
    /// Its name, without the prefix of the group config.
    pub key: String,
    pub value: String,
}

/// What an application consists of. Its parts look the same here as in a StreamsGroupHeartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StreamsTopology {
    /// Grows when the application changes.
    pub epoch: i32,
    /// Its parts: each reads other topics.
    pub subtopologies: Vec<Subtopology>,
}
