//! StreamsGroupMetadata (type 17) and StreamsGroupTopology (type 23).

use barnabas_wire::Message;
use barnabas_wire::api::streams_group_heartbeat::Subtopology;

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StreamsEpoch {
    /// Bumped when members, topics or configs change.
    pub epoch: i32,
    /// The hash of the application's topic metadata in this epoch.
    pub metadata_hash: i64,
    /// The topology epoch if all required topics exist, otherwise -1.
    #[field(tag = 0, default = -1)]
    pub validated_topology_epoch: i32,
    /// The assignor configs in this epoch.
    #[field(tag = 1)]
    pub last_assignment_configs: Option<Vec<AssignmentConfig>>,
    /// The topology epoch whose description Apache Kafka's plugin holds (KIP-1331). Carried over
    /// unchanged, so that Kafka still finds and deletes the description after a migration back.
    #[field(tag = 2, default = -1)]
    pub stored_description_topology_epoch: i32,
    /// The topology epoch whose description that plugin rejected. Also carried over unchanged.
    #[field(tag = 3, default = -1)]
    pub failed_description_topology_epoch: i32,
}

/// A config of the assignor, such as `num.standby.replicas`.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct AssignmentConfig {
    /// The config name without its group config prefix.
    pub key: String,
    pub value: String,
}

/// An application's topology. Subtopologies are encoded as in StreamsGroupHeartbeat.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StreamsTopology {
    /// Increases when the topology changes.
    pub epoch: i32,
    /// The subtopologies, which read disjoint sets of topics.
    pub subtopologies: Vec<Subtopology>,
}
