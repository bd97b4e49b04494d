//! ConsumerGroupMetadata (type 3) and ConsumerGroupRegularExpression (type 16).

use barnabas_wire::Message;

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct GroupEpoch {
    /// Counts the changes of members, subscriptions and topics.
    pub epoch: i32,
    /// Of the topics that the group is subscribed to, as they were.
    #[field(tag = 0)]
    pub metadata_hash: i64,
}

/// The topics that match a regular expression.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct MatchedTopics {
    /// The names of the topics that match.
    pub topics: Vec<String>,
    /// The topics that were looked at, as the coordinator counted them.
    pub version: i64,
    /// When they were looked at.
    pub timestamp: i64,
}
