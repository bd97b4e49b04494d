//! ShareGroupMemberMetadata (type 10) and ShareGroupMetadata (type 11).

use barnabas_wire::Message;

/// The metadata and subscription of a member.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ShareSubscription {
    /// `client.rack`.
    #[field(default = None)]
    pub rack_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// The client address in Java format, such as `/127.0.0.1`.
    pub client_host: String,
    pub subscribed_topic_names: Vec<String>,
}

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ShareGroupEpoch {
    /// Bumped when members, subscriptions or topics change.
    pub epoch: i32,
    /// The hash of the subscribed topics' metadata in this epoch.
    pub metadata_hash: i64,
}
