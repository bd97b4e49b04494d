//! Reads whether the members of groups subscribe to a link's topics.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::{Client, ClientError};
use barnabas_link_core::coordinator::{GroupProtocol, Relation};
use barnabas_metadata::link::LinkDefinition;
use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::{
    ConsumerGroupDescribeRequest, DescribeGroupsRequest, ShareGroupDescribeRequest,
    StreamsGroupDescribeRequest, consumer_group_describe, describe_groups, share_group_describe,
    streams_group_describe,
};
use barnabas_wire::consumer_protocol::ConsumerProtocolSubscription;
use barnabas_wire::{Decoder, ErrorCode, Message};
use bytes::Bytes;

/// What a description shows of a group's subscriptions.
struct Subscribed {
    group: String,
    topics: Vec<String>,
    /// Whether the members subscribe to nothing but `topics`.
    is_complete: bool,
}

pub(super) fn protocol(listed: &ListedGroup) -> GroupProtocol {
    // Only classic groups exist before ListGroups has a type.
    match (listed.group_type.to_ascii_lowercase().as_str(), listed.protocol_type.as_str()) {
        ("consumer", _) => GroupProtocol::Consumer,
        ("share", _) => GroupProtocol::Share,
        ("streams", _) => GroupProtocol::Streams,
        ("" | "classic", "consumer") => GroupProtocol::Classic,
        ("" | "classic", "connect" | "sr") => GroupProtocol::Workers,
        _ => GroupProtocol::Opaque,
    }
}

/// Describes groups of one protocol with one request. Groups that it omits are unknown.
pub(super) async fn read(
    client: &Client,
    broker: &PeerAddress,
    definition: &LinkDefinition,
    protocol: GroupProtocol,
    ids: &[String],
) -> Result<BTreeMap<String, Relation>, ClientError> {
    let group_ids = ids.to_vec();
    let described: Vec<Subscribed> = match protocol {
        GroupProtocol::Classic => {
            let request = DescribeGroupsRequest { groups: group_ids, ..Default::default() };
            Box::pin(client.send(broker, request)).await?.groups.into_iter().map(classic).collect()
        }
        GroupProtocol::Consumer => {
            let request = ConsumerGroupDescribeRequest { group_ids, ..Default::default() };
            Box::pin(client.send(broker, request)).await?.groups.into_iter().map(consumer).collect()
        }
        GroupProtocol::Share => {
            let request = ShareGroupDescribeRequest { group_ids, ..Default::default() };
            Box::pin(client.send(broker, request)).await?.groups.into_iter().map(share).collect()
        }
        GroupProtocol::Streams => {
            let request = StreamsGroupDescribeRequest { group_ids, ..Default::default() };
            Box::pin(client.send(broker, request)).await?.groups.into_iter().map(streams).collect()
        }
        GroupProtocol::Workers => {
            return Ok(group_ids.into_iter().map(|id| (id, Relation::Unrelated)).collect());
        }
        GroupProtocol::Opaque => Vec::new(),
    };
    Ok(described.iter().map(|it| (it.group.clone(), it.relation(definition))).collect())
}

impl Subscribed {
    fn new(group: String, code: ErrorCode) -> Self {
        Self { group, topics: Vec::new(), is_complete: code.is_none() }
    }

    fn relation(&self, definition: &LinkDefinition) -> Relation {
        if self.topics.iter().any(|it| definition.selects_topic(it)) {
            Relation::Reader
        } else if self.is_complete {
            Relation::Unrelated
        } else {
            Relation::Unknown
        }
    }
}

/// The members have no metadata during a rebalance.
fn classic(group: describe_groups::DescribedGroup) -> Subscribed {
    let mut found = Subscribed::new(group.group_id, group.error_code);
    for member in group.members {
        let topics = classic_topics(member.member_metadata);
        found.is_complete &= topics.is_some();
        found.topics.extend(topics.into_iter().flatten());
    }
    found
}

/// The topics are the first field in every version, and kafka-go omits some later ones.
fn classic_topics(metadata: Bytes) -> Option<Vec<String>> {
    let mut decoder = Decoder::new(metadata);
    let _version: [u8; 2] = decoder.array().ok()?;
    Some(ConsumerProtocolSubscription::decode(&mut decoder, 0).ok()?.topics)
}

/// Only the assignment shows what a regular expression matches.
fn consumer(group: consumer_group_describe::DescribedGroup) -> Subscribed {
    let mut found = Subscribed::new(group.group_id, group.error_code);
    let (mut has_regex, mut has_assignment) = (false, false);
    for member in group.members {
        has_regex |= member.subscribed_topic_regex.is_some_and(|it| !it.is_empty());
        has_assignment |= !member.target_assignment.topic_partitions.is_empty();
        let assigned = [member.assignment, member.target_assignment].map(|it| it.topic_partitions);
        found.topics.extend(assigned.into_iter().flatten().map(|it| it.topic_name));
        found.topics.extend(member.subscribed_topic_names);
    }
    found.is_complete &=
        !has_regex || (has_assignment && group.assignment_epoch == group.group_epoch);
    found
}

fn share(group: share_group_describe::DescribedGroup) -> Subscribed {
    let topics = group.members.into_iter().flat_map(|it| it.subscribed_topic_names).collect();
    Subscribed { topics, ..Subscribed::new(group.group_id, group.error_code) }
}

fn streams(group: streams_group_describe::DescribedGroup) -> Subscribed {
    let mut found = Subscribed::new(group.group_id, group.error_code);
    let subtopologies = group.topology.and_then(|it| it.subtopologies);
    found.is_complete &= subtopologies.is_some();
    for it in subtopologies.into_iter().flatten() {
        let internal = it.repartition_source_topics.into_iter().chain(it.state_changelog_topics);
        found.topics.extend(it.source_topics.into_iter().chain(internal.map(|topic| topic.name)));
    }
    found
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::consumer_group_describe::TopicPartitions;
    use barnabas_wire::api::streams_group_describe::{Subtopology, Topology};

    use super::*;

    /// The relation to a link of topic `a`.
    fn relation(found: &Subscribed) -> Relation {
        let mut definition = LinkDefinition::default();
        definition.topics.include.push("a".to_owned());
        found.relation(&definition)
    }

    #[test]
    fn reads_subscriptions_of_all_protocols() {
        for (name, expected) in [("a", Relation::Reader), ("b", Relation::Unrelated)] {
            let topics = || vec![name.to_owned()];
            let mut of_classic = describe_groups::DescribedGroup::default();
            of_classic.members.resize_with(1, Default::default);
            let metadata = [b"\0\x03\0\0\0\x01\0\x01", name.as_bytes(), b"\0\0\0\0"].concat();
            of_classic.members[0].member_metadata = metadata.into();
            let mut of_consumer = consumer_group_describe::DescribedGroup::default();
            of_consumer.members.resize_with(1, Default::default);
            let mut of_regex = of_consumer.clone();
            of_consumer.members[0].subscribed_topic_names = topics();
            of_regex.members[0].subscribed_topic_regex = Some(".".to_owned());
            let assigned = TopicPartitions { topic_name: name.to_owned(), ..Default::default() };
            of_regex.members[0].target_assignment.topic_partitions.push(assigned);
            let mut of_share = share_group_describe::DescribedGroup::default();
            of_share.members.resize_with(1, Default::default);
            of_share.members[0].subscribed_topic_names = topics();
            let part = Subtopology { source_topics: topics(), ..Default::default() };
            let topology = Some(Topology { epoch: 0, subtopologies: Some(vec![part]) });
            let of_streams =
                streams_group_describe::DescribedGroup { topology, ..Default::default() };
            let all = [
                classic(of_classic),
                consumer(of_consumer),
                consumer(of_regex),
                share(of_share),
                streams(of_streams),
            ];
            assert_eq!(all.each_ref().map(relation), [expected; 5]);
        }
    }

    #[test]
    fn incomplete_descriptions_are_unknown() {
        let mut rebalancing = describe_groups::DescribedGroup::default();
        rebalancing.members.resize_with(1, Default::default);
        let mut unresolved = consumer_group_describe::DescribedGroup::default();
        unresolved.members.resize_with(1, Default::default);
        unresolved.members[0].subscribed_topic_regex = Some(".".to_owned());
        let error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        let denied = share_group_describe::DescribedGroup { error_code, ..Default::default() };
        let topology = None;
        let starting = streams_group_describe::DescribedGroup { topology, ..Default::default() };
        let all = [classic(rebalancing), consumer(unresolved), share(denied), streams(starting)];
        assert_eq!(all.each_ref().map(relation), [Relation::Unknown; 4]);
    }

    #[test]
    fn only_known_coordination_protocols_are_workers() {
        let protocols = ["connect", "sr", "consumer", "custom"].map(|name| {
            protocol(&ListedGroup { protocol_type: name.to_owned(), ..Default::default() })
        });
        let (workers, classic) = (GroupProtocol::Workers, GroupProtocol::Classic);
        assert_eq!(protocols, [workers, workers, classic, GroupProtocol::Opaque]);
    }
}
