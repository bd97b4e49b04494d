//! ShareGroupMemberMetadata (type 10) and ShareGroupMetadata (type 11).

use barnabas_wire::Message;

/// A member, as it describes itself.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ShareSubscription {
    /// `client.rack`.
    #[field(default = None)]
    pub rack_id: Option<String>,
    /// `client.id`.
    pub client_id: String,
    /// Address as Java prints it.
    pub client_host: String,
    /// Topics that it names.
    pub subscribed_topic_names: Vec<String>,
}

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct ShareGroupEpoch {
    /// Counts the changes of members, subscriptions and topics.
    pub epoch: i32,
    /// Of the topics that the group is subscribed to, as they were.
    pub metadata_hash: i64,
}
