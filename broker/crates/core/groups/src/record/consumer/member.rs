//! ConsumerGroupMemberMetadata (type 5): what a member wants.

use barnabas_wire::Message;
use bytes::Bytes;

/// A member, as it describes itself.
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
    /// Address as Java prints it.
    pub client_host: String,
    /// Topics that it names.
    pub subscribed_topic_names: Vec<String>,
    /// A regular expression for more topics; empty if there is none.
    pub subscribed_topic_regex: Option<String>,
    /// How long it may take to give up partitions, ms.
    #[field(default = -1)]
    pub rebalance_timeout_ms: i32,
    /// The assignor that it prefers.
    #[field(default = None)]
    pub server_assignor: Option<String>,
    /// Only of a member that speaks the classic protocol.
    #[field(tag = 0, default = None)]
    pub classic_member_metadata: Option<ClassicMember>,
}

/// What only a member with the classic protocol says.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ClassicMember {
    /// Silence after which it is removed, ms.
    pub session_timeout_ms: i32,
    /// Its protocols, the preferred first.
    pub supported_protocols: Vec<ClassicProtocol>,
}

/// A protocol (assignor) with its metadata.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct ClassicProtocol {
    pub name: String,
    /// The member's subscription, for this protocol.
    pub metadata: Bytes,
}
