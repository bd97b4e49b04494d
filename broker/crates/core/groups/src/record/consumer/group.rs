//! ConsumerGroupMetadata (type 3) and ConsumerGroupRegularExpression (type 16).

use barnabas_wire::Message;

/// The epoch of a group.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct GroupEpoch {
    /// Bumped when members, subscriptions or topics change.
    pub epoch: i32,
    /// The hash of the subscribed topics' metadata in this epoch.
    #[field(tag = 0)]
    pub metadata_hash: i64,
}

/// The topics that match a regular expression.
#[derive(Clone, Debug, PartialEq, Eq, Message)]
#[message(versions = "0", flexible = "0+")]
pub struct MatchedTopics {
    /// The names of the topics that match.
    pub topics: Vec<String>,
    /// The topics version used for the resolution.
    pub version: i64,
    /// The time of the resolution.
    pub timestamp: i64,
}
