//! ConsumerGroupHeartbeat (key 68): maintains consumer group membership (KIP-848, KIP-1082). Fields
//! unchanged since the last heartbeat may be null.

use crate::{ApiKey, ErrorCode, Message, Request, Uuid};

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-1", flexible = "0+")]
pub struct ConsumerGroupHeartbeatRequest {
    pub group_id: String,
    pub member_id: String,
    pub member_epoch: i32,
    #[field(default = None)]
    pub instance_id: Option<String>,
    #[field(default = None)]
    pub rack_id: Option<String>,
    #[field(default = -1)]
    pub rebalance_timeout_ms: i32,
    #[field(default = None)]
    pub subscribed_topic_names: Option<Vec<String>>,
    #[field(versions = "1+", default = None)]
    pub subscribed_topic_regex: Option<String>,
    #[field(default = None)]
    pub server_assignor: Option<String>,
    #[field(default = None)]
    pub topic_partitions: Option<Vec<TopicPartitions>>,
}

impl Request for ConsumerGroupHeartbeatRequest {
    const KEY: ApiKey = ApiKey::ConsumerGroupHeartbeat;
    type Response = ConsumerGroupHeartbeatResponse;
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct TopicPartitions {
    pub topic_id: Uuid,
    pub partitions: Vec<i32>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-1", flexible = "0+")]
pub struct ConsumerGroupHeartbeatResponse {
    pub throttle_time_ms: i32,
    pub error_code: ErrorCode,
    #[field(default = None)]
    pub error_message: Option<String>,
    #[field(default = None)]
    pub member_id: Option<String>,
    pub member_epoch: i32,
    pub heartbeat_interval_ms: i32,
    #[field(default = None)]
    pub assignment: Option<Assignment>,
}

#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct Assignment {
    pub topic_partitions: Vec<TopicPartitions>,
}
