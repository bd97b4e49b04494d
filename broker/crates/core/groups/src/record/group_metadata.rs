//! GroupMetadata (type 2): the last stable or empty state of a classic group.

use barnabas_wire::Message;
use bytes::Bytes;

#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0")]
pub(super) struct GroupMetadataKey {
    pub group: String,
}

/// A group, stable or empty.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0-4", flexible = "4+")]
pub struct GroupMetadataValue {
    /// `consumer`, `connect`, …; empty for a group that never had members.
    pub protocol_type: String,
    /// The generation id, incremented by each rebalance.
    pub generation: i32,
    /// The chosen protocol.
    pub protocol: Option<String>,
    /// Member id of the leader.
    pub leader: Option<String>,
    /// When the group entered this state.
    #[field(versions = "2+", default = -1, ignorable)]
    pub current_state_timestamp: i64,
    /// The members; none when the group is empty.
    pub members: Vec<MemberMetadata>,
}

/// A member of a stable group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
pub struct MemberMetadata {
    /// The id assigned by the coordinator.
    pub member_id: String,
    /// `group.instance.id` of a static member.
    #[field(versions = "3+", default = None, ignorable)]
    pub group_instance_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// The client address in Java format, such as `/127.0.0.1`.
    pub client_host: String,
    /// Milliseconds; -1 in old records.
    #[field(versions = "1+", default = -1, ignorable)]
    pub rebalance_timeout: i32,
    /// Milliseconds.
    pub session_timeout: i32,
    /// The member's metadata for the chosen protocol.
    pub subscription: Bytes,
    /// The assignment computed by the leader.
    pub assignment: Bytes,
}
