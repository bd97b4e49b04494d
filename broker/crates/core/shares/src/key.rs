//! The key that identifies a share partition.

use std::fmt::{self, Display, Formatter};
use std::str::FromStr;

use barnabas_wire::{Message, Uuid};

/// A topic partition as consumed by one share group (`SharePartitionKey`).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Message)]
#[message(versions = "0")]
pub struct ShareKey {
    /// The share group that consumes the partition.
    pub group_id: String,
    /// The topic that the partition belongs to.
    pub topic_id: Uuid,
    /// The partition index.
    pub partition: i32,
}

/// The string that is hashed to select the `__share_group_state` partition.
impl Display for ShareKey {
    fn fmt(&self, formatter: &mut Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}:{}", self.group_id, self.topic_id, self.partition)
    }
}

/// The string is not a valid share partition key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a share partition key must have the form group:topicId:partition")]
pub struct ParseShareKeyError;

impl FromStr for ShareKey {
    type Err = ParseShareKeyError;

    fn from_str(text: &str) -> Result<Self, ParseShareKeyError> {
        // The group id may contain colons.
        let mut parts = text.rsplitn(3, ':');
        let partition = parts.next().and_then(|partition| partition.parse().ok());
        let topic_id = parts.next().and_then(|id| id.parse().ok());
        let group = parts.next().filter(|group| !group.is_empty());
        match (group, topic_id, partition) {
            (Some(group), Some(topic_id), Some(partition)) => {
                Ok(Self { group_id: group.to_owned(), topic_id, partition })
            }
            _ => Err(ParseShareKeyError),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_round_trips() {
        let text = "a:b:3s9oQZTES4mPlexVPLo_XA:7";
        let key: ShareKey = text.parse().unwrap();
        assert_eq!((key.group_id.as_str(), key.partition), ("a:b", 7));
        assert_eq!(key.to_string(), text);
        for text in ["", "g", "g:3s9oQZTES4mPlexVPLo_XA", ":3s9oQZTES4mPlexVPLo_XA:7", "g:t:7"] {
            assert_eq!(text.parse::<ShareKey>(), Err(ParseShareKeyError), "{text}");
        }
    }
}
