//! Describes classic and consumer (KIP-848) groups.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_wire::api::consumer_group_describe as consumer;
use barnabas_wire::api::describe_groups as classic;
use barnabas_wire::api::{ConsumerGroupDescribeRequest, DescribeGroupsRequest};
use barnabas_wire::consumer_protocol::ConsumerProtocolAssignment;
use barnabas_wire::{Decoder, ErrorCode, Message};
use bytes::Bytes;

use crate::PeerAddress;
use crate::cluster::error::{ClientError, Rejection, Result};
use crate::cluster::{Client, Partition};

/// A group description from the coordinator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupDescription {
    /// The group type, as in ListGroups.
    pub kind: &'static str,
    /// The state, such as `Stable` or `Empty`.
    pub state: String,
    /// The number of members.
    pub members: usize,
    /// All members, including idle ones. Empty for a share group.
    pub consumers: Vec<MemberDescription>,
    /// The member assigned to each partition.
    pub owners: BTreeMap<Partition, MemberDescription>,
    /// Share group members and their assignments, which may overlap.
    pub share_members: Vec<(MemberDescription, Vec<Partition>)>,
}

/// The identity of a group member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberDescription {
    /// `client.id`.
    pub client: String,
    /// The client's address as the coordinator sees it.
    pub host: String,
    /// The member ID.
    pub member: String,
}

impl GroupDescription {
    /// The partitions that are assigned to any member.
    #[must_use]
    pub fn assigned(&self) -> BTreeSet<&Partition> {
        let shared = self.share_members.iter().flat_map(|(_, partitions)| partitions);
        self.owners.keys().chain(shared).collect()
    }

    /// The topics that are assigned to any member.
    pub(super) fn topics(&self) -> Vec<String> {
        let topics: BTreeSet<&String> = self.assigned().into_iter().map(|it| &it.0).collect();
        topics.into_iter().cloned().collect()
    }
}

impl Client {
    pub(super) async fn consumer_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<GroupDescription> {
        let request = ConsumerGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            include_authorized_operations: false,
        };
        let response = self.send(coordinator, request).await?;
        let group = response.groups.into_iter().next().ok_or_else(|| not_found(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        Ok(from_consumer_group(group))
    }

    pub(super) async fn classic_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<GroupDescription> {
        let groups = vec![name.to_owned()];
        let request = DescribeGroupsRequest { groups, ..DescribeGroupsRequest::default() };
        let response = self.send(coordinator, request).await?;
        let group = response.groups.into_iter().next().ok_or_else(|| not_found(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        // Older brokers report an unknown group as Dead.
        if group.group_state == "Dead" {
            Err(not_found(name))
        } else {
            Ok(from_classic_group(group))
        }
    }
}

/// Returns a `GROUP_ID_NOT_FOUND` error.
pub(super) fn not_found(name: &str) -> ClientError {
    let code = ErrorCode::GROUP_ID_NOT_FOUND;
    Rejection { resource: name.to_owned(), code, message: String::new() }.into()
}

fn from_consumer_group(group: consumer::DescribedGroup) -> GroupDescription {
    let (state, members) = (group.group_state, group.members.len());
    let mut description =
        GroupDescription { kind: "consumer", state, members, ..GroupDescription::default() };
    for member in group.members {
        let owner = MemberDescription {
            client: member.client_id,
            host: member.client_host,
            member: member.member_id,
        };
        description.consumers.push(owner.clone());
        for topic in member.assignment.topic_partitions {
            let partitions = topic.partitions.into_iter();
            let partitions = partitions.map(|index| (topic.topic_name.clone(), index));
            description.owners.extend(partitions.map(|partition| (partition, owner.clone())));
        }
    }
    description
}

fn from_classic_group(group: classic::DescribedGroup) -> GroupDescription {
    let are_consumers = group.protocol_type == "consumer";
    let (state, members) = (group.group_state, group.members.len());
    let mut description =
        GroupDescription { kind: "classic", state, members, ..GroupDescription::default() };
    for member in group.members {
        let owner = MemberDescription {
            client: member.client_id,
            host: member.client_host,
            member: member.member_id,
        };
        description.consumers.push(owner.clone());
        let assigned = if are_consumers { assigned(member.member_assignment) } else { Vec::new() };
        description.owners.extend(assigned.into_iter().map(|partition| (partition, owner.clone())));
    }
    description
}

/// Decodes a member's assignment. Clients encode it, so malformed data is ignored.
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
    fn decodes_owners_from_classic_assignments() {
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
        let description = from_classic_group(group.clone());
        assert_eq!((description.state.as_str(), description.members), ("Stable", 2));
        assert_eq!(description.consumers.len(), 2);
        let read: Vec<&Partition> = description.owners.keys().collect();
        assert_eq!(read, [&("t".to_owned(), 0), &("t".to_owned(), 2)]);
        let other = classic::DescribedGroup { protocol_type: "connect".to_owned(), ..group };
        assert!(from_classic_group(other).owners.is_empty());
    }
}
