//! StreamsGroupMemberMetadata (type 19): what a member says about itself.

use barnabas_wire::Message;
use barnabas_wire::api::streams_group_heartbeat::{Endpoint, KeyValue};

/// A member, as it describes itself.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct StreamsMember {
    /// Reserved for static members: Apache Kafka 4.3 has none.
    #[field(default = None)]
    pub instance_id: Option<String>,
    /// `client.rack`.
    #[field(default = None)]
    pub rack_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// Address as Java prints it.
    pub client_host: String,
    /// How long it may take to give up tasks, ms.
    #[field(default = -1)]
    pub rebalance_timeout_ms: i32,
    /// The topology that it runs.
    #[field(default = -1)]
    pub topology_epoch: i32,
    /// The process that it is a thread of.
    pub process_id: String,
    /// Where others ask for the state that it keeps (`application.server`).
    #[field(default = None)]
    pub user_endpoint: Option<Endpoint>,
    /// `client.tag.*`, by name.
    pub client_tags: Vec<KeyValue>,
}
