//! StreamsGroupDescribe and ListGroups for streams groups.

use std::sync::Arc;

use barnabas_wire::api::list_groups::ListedGroup;
use barnabas_wire::api::streams_group_describe::{
    Assignment, DescribedGroup, Endpoint, KeyValue, Member as DescribedMember, Subtopology,
    TaskIds, TopicInfo, Topology,
};
use barnabas_wire::api::streams_group_heartbeat as heartbeat;

use super::topics::Topics;
use super::{Group, Member, assignor, task_offsets};
use crate::cluster::Cluster;
use crate::record::StreamsTopology;
use crate::tasks::{Roles, Tasks, without_epochs};

/// The group type name, also used as the protocol type.
pub(crate) const GROUP_TYPE: &str = "streams";

impl Group {
    pub(crate) fn describe(&self, cluster: &dyn Cluster) -> DescribedGroup {
        let topology = self.topology.as_ref().map(|topology| {
            // After a failover the topics may not have been resolved yet.
            let topics = self.topics.clone().or_else(|| {
                let topics = Topics::resolve(topology, cluster);
                topics.ok().map(Arc::new)
            });
            describe_topology(topology, topics.as_deref().filter(|topics| topics.is_ready()))
        });
        DescribedGroup {
            group_id: self.id.clone(),
            group_state: self.state_name().to_owned(),
            group_epoch: self.metadata.epoch,
            assignment_epoch: self.target_epoch,
            topology,
            assignor_name: Some(assignor::NAME.to_owned()),
            members: self.members.values().map(|member| self.describe_member(member)).collect(),
            ..DescribedGroup::default()
        }
    }

    pub(crate) fn list(&self) -> ListedGroup {
        ListedGroup {
            group_id: self.id.clone(),
            protocol_type: GROUP_TYPE.to_owned(),
            group_state: self.state_name().to_owned(),
            group_type: GROUP_TYPE.to_owned(),
        }
    }

    pub(crate) fn members_len(&self) -> usize {
        self.members.len()
    }

    /// Kafka's name of the state.
    pub(crate) fn state_name(&self) -> &'static str {
        let is_validated = |topology: &Arc<StreamsTopology>| {
            topology.epoch == self.metadata.validated_topology_epoch
        };
        if self.members.is_empty() {
            "Empty"
        } else if !self.topology.as_ref().is_some_and(is_validated) {
            "NotReady"
        } else if self.metadata.epoch > self.target_epoch {
            "Assigning"
        } else if self.members.values().all(|it| it.current.is_reconciled_to(self.target_epoch)) {
            "Stable"
        } else {
            "Reconciling"
        }
    }

    fn describe_member(&self, member: &Member) -> DescribedMember {
        let description = &member.description;
        let endpoint = description.user_endpoint.as_ref();
        let target = self.targets.get(&member.id).map_or_default(assignment);
        DescribedMember {
            member_id: member.id.clone(),
            member_epoch: member.current.epoch,
            instance_id: description.instance_id.clone(),
            rack_id: description.rack_id.clone(),
            client_id: description.client_id.clone(),
            client_host: description.client_host.clone(),
            topology_epoch: description.topology_epoch,
            process_id: description.process_id.clone(),
            user_endpoint: endpoint.map(|it| Endpoint { host: it.host.clone(), port: it.port }),
            client_tags: key_values(&description.client_tags),
            assignment: assignment(&member.current.assigned.map(without_epochs)),
            target_assignment: target,
            task_offsets: task_offsets::to_wire(&member.task_offsets.positions),
            task_end_offsets: task_offsets::to_wire(&member.task_offsets.ends),
            ..DescribedMember::default()
        }
    }
}

/// The topology, with the partitions of its internal topics where they are known.
fn describe_topology(topology: &StreamsTopology, topics: Option<&Topics>) -> Topology {
    let sorted = |names: &[String]| {
        let mut names = names.to_vec();
        names.sort_unstable();
        names
    };
    let internal = |infos: &[heartbeat::TopicInfo]| {
        let mut infos: Vec<TopicInfo> = infos
            .iter()
            .map(|topic| TopicInfo {
                name: topic.name.clone(),
                partitions: topics.map_or(topic.partitions, |topics| topics.partitions_of(topic)),
                replication_factor: topic.replication_factor,
                topic_configs: key_values(&topic.topic_configs),
            })
            .collect();
        infos.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        infos
    };
    let subtopologies = topology.subtopologies.iter().map(|subtopology| Subtopology {
        subtopology_id: subtopology.subtopology_id.clone(),
        source_topics: sorted(&subtopology.source_topics),
        repartition_sink_topics: sorted(&subtopology.repartition_sink_topics),
        state_changelog_topics: internal(&subtopology.state_changelog_topics),
        repartition_source_topics: internal(&subtopology.repartition_source_topics),
    });
    Topology { epoch: topology.epoch, subtopologies: Some(subtopologies.collect()) }
}

fn assignment(tasks: &Roles<Tasks>) -> Assignment {
    let Roles { active, standby, warmup } = tasks.map(|tasks| {
        let tasks = tasks.iter().map(|(subtopology_id, partitions)| TaskIds {
            subtopology_id: subtopology_id.clone(),
            partitions: partitions.iter().copied().collect(),
        });
        tasks.collect::<Vec<TaskIds>>()
    });
    Assignment { active_tasks: active, standby_tasks: standby, warmup_tasks: warmup }
}

fn key_values(pairs: &[heartbeat::KeyValue]) -> Vec<KeyValue> {
    let pairs = pairs.iter().map(|it| KeyValue { key: it.key.clone(), value: it.value.clone() });
    pairs.collect()
}
