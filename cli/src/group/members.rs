//! Groups of consumers, by the classic protocol or that of KIP-848.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::api::consumer_group_describe as consumer;
use barnabas_wire::api::describe_groups as classic;
use barnabas_wire::api::{ConsumerGroupDescribeRequest, DescribeGroupsRequest};
use barnabas_wire::consumer_protocol::ConsumerProtocolAssignment;
use barnabas_wire::{Decoder, ErrorCode, Message};
use bytes::Bytes;

use crate::cluster::{Cluster, Partition};
use crate::error::{Error, Rejection, Result};

/// A group as its coordinator has it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Group {
    /// Its type, as brokers list it.
    pub kind: &'static str,
    pub state: String,
    pub members: usize,
    /// Who reads which partition.
    pub readers: BTreeMap<Partition, Reader>,
    /// The members of a share group. Several may have the same partition.
    pub sharing: Vec<(Reader, Vec<Partition>)>,
}

/// A member of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reader {
    pub client: String,
    pub host: String,
    pub member: String,
}

impl Cluster {
    pub(super) async fn consumer_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<Group> {
        let request = ConsumerGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            include_authorized_operations: false,
        };
        let answer = self.send(coordinator, request).await?;
        let group = answer.groups.into_iter().next().ok_or_else(|| absent(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        Ok(of_consumers(group))
    }

    pub(super) async fn classic_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<Group> {
        let groups = vec![name.to_owned()];
        let request = DescribeGroupsRequest { groups, ..DescribeGroupsRequest::default() };
        let answer = self.send(coordinator, request).await?;
        let group = answer.groups.into_iter().next().ok_or_else(|| absent(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        // So older brokers say that there is none.
        if group.group_state == "Dead" { Err(absent(name)) } else { Ok(of_classic(group)) }
    }
}

/// There is no group of that name.
pub(super) fn absent(name: &str) -> Error {
    let code = ErrorCode::GROUP_ID_NOT_FOUND;
    Rejection { resource: name.to_owned(), code, message: String::new() }.into()
}

fn of_consumers(group: consumer::DescribedGroup) -> Group {
    let (state, members) = (group.group_state, group.members.len());
    let mut found = Group { kind: "consumer", state, members, ..Group::default() };
    for member in group.members {
        let reader =
            Reader { client: member.client_id, host: member.client_host, member: member.member_id };
        for topic in member.assignment.topic_partitions {
            let partitions = topic.partitions.into_iter();
            let partitions = partitions.map(|index| (topic.topic_name.clone(), index));
            found.readers.extend(partitions.map(|partition| (partition, reader.clone())));
        }
    }
    found
}

fn of_classic(group: classic::DescribedGroup) -> Group {
    let are_consumers = group.protocol_type == "consumer";
    let (state, members) = (group.group_state, group.members.len());
    let mut found = Group { kind: "classic", state, members, ..Group::default() };
    for member in group.members {
        let reader =
            Reader { client: member.client_id, host: member.client_host, member: member.member_id };
        let assigned = if are_consumers { assigned(member.member_assignment) } else { Vec::new() };
        found.readers.extend(assigned.into_iter().map(|partition| (partition, reader.clone())));
    }
    found
}

/// What a consumer was given. It wrote that itself: what cannot be read is left out.
fn assigned(bytes: Bytes) -> Vec<Partition> {
    let mut decoder = Decoder::new(bytes);
    let Ok(version) = decoder.array().map(i16::from_be_bytes) else { return Vec::new() };
    let version = version.min(ConsumerProtocolAssignment::VERSIONS.max);
    let Ok(assignment) = ConsumerProtocolAssignment::decode(&mut decoder, version) else {
        return Vec::new();
    };
    let topics = assignment.assigned_partitions.into_iter();
    let partitions =
        topics.flat_map(|it| it.partitions.into_iter().map(move |index| (it.topic.clone(), index)));
    partitions.collect()
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Encoder;
    use barnabas_wire::consumer_protocol::assignment::TopicPartition;

    use super::*;

    fn member(assignment: Bytes) -> classic::DescribedGroupMember {
        classic::DescribedGroupMember {
            member_id: "m".to_owned(),
            client_id: "c".to_owned(),
            client_host: "/h".to_owned(),
            member_assignment: assignment,
            ..classic::DescribedGroupMember::default()
        }
    }

    #[test]
    fn readers_are_found_in_what_consumers_were_given() {
        let partitions = vec![TopicPartition { topic: "t".to_owned(), partitions: vec![0, 2] }];
        let assignment =
            ConsumerProtocolAssignment { assigned_partitions: partitions, user_data: None };
        let mut encoder = Encoder::new();
        encoder.put(&1_i16.to_be_bytes());
        assignment.encode(&mut encoder, 1).unwrap();
        let group = classic::DescribedGroup {
            group_state: "Stable".to_owned(),
            protocol_type: "consumer".to_owned(),
            members: vec![member(encoder.into_bytes()), member(Bytes::from_static(b"\0"))],
            ..classic::DescribedGroup::default()
        };
        let found = of_classic(group.clone());
        assert_eq!((found.state.as_str(), found.members), ("Stable", 2));
        let read: Vec<&Partition> = found.readers.keys().collect();
        assert_eq!(read, [&("t".to_owned(), 0), &("t".to_owned(), 2)]);
        let other = classic::DescribedGroup { protocol_type: "connect".to_owned(), ..group };
        assert!(of_classic(other).readers.is_empty());
    }
}
