//! Protocol (assignor) selection and subscription parsing.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::consumer_protocol::ConsumerProtocolSubscription;
use barnabas_wire::{Decoder, Message};
use bytes::Bytes;

use super::{ClassicState, Group};

/// The protocol type of consumers; only their metadata can be read here.
pub(super) const CONSUMER: &str = "consumer";

impl Group {
    /// Whether the protocol type matches and at least one of `protocols` is supported by all
    /// members.
    pub(super) fn supports<'a>(
        &self,
        protocol_type: &str,
        mut protocols: impl Iterator<Item = &'a str>,
    ) -> bool {
        if self.state == ClassicState::Empty || self.members.is_empty() {
            return !protocol_type.is_empty() && protocols.next().is_some();
        }
        self.protocol_type.as_deref() == Some(protocol_type)
            && protocols.any(|name| self.members.values().all(|member| member.supports(name)))
    }

    /// Selects by vote among the protocols that all members support. The first member's preference
    /// breaks ties.
    pub(super) fn select_protocol(&self) -> Option<String> {
        let first = self.members.values().next()?;
        let candidates: Vec<&str> = first
            .protocols
            .iter()
            .map(|(name, _)| name.as_str())
            .filter(|name| self.members.values().all(|member| member.supports(name)))
            .collect();
        let mut votes: BTreeMap<&str, usize> = BTreeMap::new();
        for member in self.members.values() {
            let preferred = member
                .protocols
                .iter()
                .map(|(name, _)| name.as_str())
                .find(|name| candidates.contains(name));
            *votes.entry(preferred?).or_default() += 1;
        }
        let max_votes = votes.values().max().copied()?;
        candidates
            .into_iter()
            .find(|name| votes.get(name) == Some(&max_votes))
            .map(ToOwned::to_owned)
    }

    /// The subscribed topics of all members. `None` unless the protocol type is `consumer` and
    /// every subscription parses.
    pub(super) fn read_subscriptions(&self) -> Option<BTreeSet<String>> {
        if !self.is_consumer() {
            return None;
        }
        if self.members.is_empty() {
            return Some(BTreeSet::new());
        }
        let protocol = self.protocol.as_deref()?;
        let mut topics = BTreeSet::new();
        for member in self.members.values() {
            topics.extend(subscription(member.metadata(protocol)?.clone())?);
        }
        Some(topics)
    }
}

/// Parses the topics of a subscription, which are the first field in every version. Later fields
/// are ignored because kafka-go omits some of them.
fn subscription(metadata: Bytes) -> Option<Vec<String>> {
    let mut decoder = Decoder::new(metadata);
    let _version: [u8; 2] = decoder.array().ok()?;
    ConsumerProtocolSubscription::decode(&mut decoder, 0).ok().map(|read| read.topics)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_topics_regardless_of_trailing_fields() {
        let topics = [&[0, 0, 0, 1, 0, 1, b't'][..], &[0xff; 4]].concat();
        let read = |version: i16, rest: &[u8]| {
            subscription([&version.to_be_bytes()[..], &topics, rest].concat().into())
        };
        assert_eq!(read(0, &[]), Some(vec!["t".to_owned()]));
        assert_eq!(read(1, &[]), read(0, &[]), "kafka-go leaves out the owned partitions");
        assert_eq!(read(99, &[1, 2, 3]), read(0, &[]));
        assert_eq!(subscription(Bytes::from_static(&[0])), None);
    }
}
