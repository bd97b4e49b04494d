//! Streams groups (KIP-1071): members have tasks. The tasks of a subtopology with the number n read
//! the partitions n of its topics.

use std::collections::BTreeMap;

use barnabas_client::PeerAddress;
use barnabas_wire::api::streams_group_describe::{
    DescribedGroup, StreamsGroupDescribeRequest, Subtopology,
};

use super::members::{Group, Reader, absent};
use super::topics;
use crate::cluster::Cluster;
use crate::error::{Rejection, Result};

impl Cluster {
    pub(super) async fn streams_group(
        &self,
        coordinator: &PeerAddress,
        name: &str,
    ) -> Result<Group> {
        let request = StreamsGroupDescribeRequest {
            group_ids: vec![name.to_owned()],
            include_authorized_operations: false,
        };
        let answer = self.send(coordinator, request).await?;
        let group = answer.groups.into_iter().next().ok_or_else(|| absent(name))?;
        Rejection::check(name, group.error_code, group.error_message.clone())?;
        let mut found = found(group);
        // There are as many tasks as the largest topic has partitions: others have fewer.
        let metadata = self.metadata(Some(&topics(found.readers.keys()))).await?;
        found.readers.retain(|(topic, number), _| {
            !metadata.leader(topic, *number).is_err_and(|error| error.is_not_found())
        });
        Ok(found)
    }
}

/// The group, with readers also of partitions that do not exist.
fn found(group: DescribedGroup) -> Group {
    let subtopologies = group.topology.and_then(|it| it.subtopologies).unwrap_or_default();
    let read: BTreeMap<String, Vec<String>> = subtopologies.into_iter().map(read_by).collect();
    let (state, members) = (group.group_state, group.members.len());
    let mut found = Group { kind: "streams", state, members, ..Group::default() };
    for member in group.members {
        let reader =
            Reader { client: member.client_id, host: member.client_host, member: member.member_id };
        for task in member.assignment.active_tasks {
            for topic in read.get(&task.subtopology_id).into_iter().flatten() {
                let partitions = task.partitions.iter().map(|index| (topic.clone(), *index));
                found.readers.extend(partitions.map(|partition| (partition, reader.clone())));
            }
        }
    }
    found
}

/// The topics that a subtopology reads, by its id.
fn read_by(subtopology: Subtopology) -> (String, Vec<String>) {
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
    fn tasks_read_what_their_subtopology_reads() {
        let again = TopicInfo { name: "again".to_owned(), ..TopicInfo::default() };
        let subtopology = Subtopology {
            subtopology_id: "0".to_owned(),
            source_topics: vec!["words".to_owned()],
            repartition_source_topics: vec![again],
            ..Subtopology::default()
        };
        let task = |id: &str| TaskIds { subtopology_id: id.to_owned(), partitions: vec![1] };
        let assignment = Assignment {
            active_tasks: vec![task("0"), task("unknown")],
            standby_tasks: vec![TaskIds { partitions: vec![0], ..task("0") }],
            ..Assignment::default()
        };
        let found = found(DescribedGroup {
            topology: Some(Topology { epoch: 0, subtopologies: Some(vec![subtopology]) }),
            members: vec![Member { assignment, ..Member::default() }],
            ..DescribedGroup::default()
        });
        let read: Vec<_> =
            found.readers.keys().map(|(topic, index)| (&topic[..], *index)).collect();
        assert_eq!(read, [("again", 1), ("words", 1)]);
    }
}
