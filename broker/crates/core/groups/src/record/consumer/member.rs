//! ConsumerGroupMemberMetadata (type 5).

use barnabas_wire::Message;
use bytes::Bytes;

/// The metadata and subscription of a member.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct MemberSubscription {
    /// `group.instance.id` of a static member.
    #[field(default = None)]
    pub instance_id: Option<String>,
    /// `client.rack`.
    #[field(default = None)]
    pub rack_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// The client address in Java format, such as `/127.0.0.1`.
    pub client_host: String,
    pub subscribed_topic_names: Vec<String>,
    /// The subscribed regular expression, or empty if there is none.
    pub subscribed_topic_regex: Option<String>,
    /// The time allowed for revoking partitions.
    #[field(default = -1)]
    pub rebalance_timeout_ms: i32,
    /// The preferred assignor.
    #[field(default = None)]
    pub server_assignor: Option<String>,
    /// Set only for members that use the classic protocol. An absent tag is how Barnabas up to
    /// 0.3.0 writes null, whereas Kafka reads it as an empty struct.
    #[field(tag = 0, default = None)]
    pub classic_member_metadata: Option<ClassicMember>,
}

/// Metadata specific to classic members.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ClassicMember {
    pub session_timeout_ms: i32,
    /// The protocols, in order of preference.
    pub supported_protocols: Vec<ClassicProtocol>,
}

/// A protocol (assignor) with its metadata.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ClassicProtocol {
    pub name: String,
    /// The member's subscription, for this protocol.
    pub metadata: Bytes,
}
