//! Describes streams groups (KIP-1071). Task n of a subtopology reads partition n of each of its
//! source topics.

use std::collections::BTreeMap;

use barnabas_wire::api::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, Subtopology,
};

use super::members::{GroupDescription, MemberDescription, not_found};
use crate::PeerAddress;
use crate::cluster::Client;
use crate::cluster::error::{Rejection, Result};

impl Client {
    pub(super) async fn streams_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<GroupDescription> {
        let request = StreamsGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            ..StreamsGroupDescribeRequest::default()
        };
        let response = self.send(coordinator, request).await?;
        let group = response.groups.into_iter().next().ok_or_else(|| not_found(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        let mut description = from_streams_group(group);
        // The largest topic determines the task count, so drop partitions that do not exist.
        let topics = description.topics();
        let metadata = self.metadata(Some(&topics)).await?;
        description.owners.retain(|(topic, number), _| {
            !metadata.leader(topic, *number).is_err_and(|error| error.is_not_found())
        });
        Ok(description)
    }
}

/// Converts a group description. The result may include partitions that do not exist.
fn from_streams_group(group: DescribedGroup) -> GroupDescription {
    let subtopologies = group.topology.and_then(|it| it.subtopologies).unwrap_or_default();
    let read: BTreeMap<String, Vec<String>> =
        subtopologies.into_iter().map(source_topics).collect();
    let (state, members) = (group.group_state, group.members.len());
    let mut description =
        GroupDescription { kind: "streams", state, members, ..GroupDescription::default() };
    for member in group.members {
        let owner = MemberDescription {
            client: member.client_id,
            host: member.client_host,
            member: member.member_id,
        };
        description.consumers.push(owner.clone());
        for task in member.assignment.active_tasks {
            for topic in read.get(&task.subtopology_id).into_iter().flatten() {
                let partitions = task.partitions.iter().map(|index| (topic.clone(), *index));
                description.owners.extend(partitions.map(|partition| (partition, owner.clone())));
            }
        }
    }
    description
}

/// Returns a subtopology's ID and source topics.
fn source_topics(subtopology: Subtopology) -> (String, Vec<String>) {
    let internal = subtopology.repartition_source_topics.into_iter().map(|topic| topic.name);
    (subtopology.subtopology_id, subtopology.source_topics.into_iter().chain(internal).collect())
}

#[cfg(test)]
mod tests {
    use barnabas_wire::api::streams_group_describe::{
        Assignment, Member, TaskIds, TopicInfo, Topology,
    };

    use super::*;

    #[test]
    fn maps_active_tasks_to_source_partitions() {
        let repartition = TopicInfo { name: "again".to_owned(), ..TopicInfo::default() };
        let subtopology = Subtopology {
            subtopology_id: "0".to_owned(),
            source_topics: vec!["words".to_owned()],
            repartition_source_topics: vec![repartition],
            ..Subtopology::default()
        };
        let task = |id: &str| TaskIds { subtopology_id: id.to_owned(), partitions: vec![1] };
        let assignment = Assignment {
            active_tasks: vec![task("0"), task("unknown")],
            standby_tasks: vec![TaskIds { partitions: vec![0], ..task("0") }],
            ..Assignment::default()
        };
        let description = from_streams_group(DescribedGroup {
            topology: Some(Topology { epoch: 0, subtopologies: Some(vec![subtopology]) }),
            members: vec![Member { assignment, ..Member::default() }],
            ..DescribedGroup::default()
        });
        let read: Vec<_> =
            description.owners.keys().map(|(topic, index)| (&topic[..], *index)).collect();
        assert_eq!(read, [("again", 1), ("words", 1)]);
    }
}
