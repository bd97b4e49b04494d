//! Maps interactive query endpoints to the partitions that they serve
//! (`EndpointToPartitionsManager`).

use std::collections::BTreeMap;

use barnabas_wire::api::streams_group_heartbeat::{
    Endpoint, EndpointToPartitions, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    TopicPartition,
};

use super::{Group, GroupUpdate, Member, topics};
use crate::cluster::Cluster;
use crate::context::GroupContext;
use crate::record::StreamsTopology;
use crate::tasks::{OwnedTasks, Roles, Tasks};

impl Group {
    /// Adds the endpoint mapping to the response, unless the member's copy is current.
    pub(super) fn add_endpoints(
        &self,
        member: &Member,
        request: &StreamsGroupHeartbeatRequest,
        topology: &StreamsTopology,
        context: GroupContext<'_>,
        response: &mut StreamsGroupHeartbeatResponse,
        changes: &GroupUpdate,
    ) {
        let epoch = self.endpoints_epoch + i32::from(changes.endpoints_changed);
        response.endpoint_information_epoch = epoch;
        if epoch == request.endpoint_information_epoch {
            return;
        }
        let others = self.members.values().filter(|other| !member.supersedes(other));
        let endpoints = tasks_by_endpoint(others.chain([member]));
        let endpoints = endpoints.into_iter().map(|((host, port), tasks)| EndpointToPartitions {
            user_endpoint: Endpoint { host: host.to_owned(), port },
            active_partitions: partitions(&tasks.active, topology, context.cluster),
            standby_partitions: partitions(&tasks.standby, topology, context.cluster),
        });
        response.partitions_by_user_endpoint = Some(endpoints.collect());
    }
}

/// Merges tasks by endpoint. The threads of a process share an endpoint, and clients keep only one
/// entry per endpoint.
fn tasks_by_endpoint<'a>(
    members: impl Iterator<Item = &'a Member>,
) -> BTreeMap<(&'a str, u16), Roles<Tasks>> {
    let mut endpoints = BTreeMap::<(&str, u16), Roles<Tasks>>::new();
    for member in members {
        let Some(endpoint) = &member.description.user_endpoint else { continue };
        let tasks = endpoints.entry((endpoint.host.as_str(), endpoint.port)).or_default();
        add(&mut tasks.active, &member.current.assigned.active);
        add(&mut tasks.standby, &member.current.assigned.standby);
    }
    endpoints
}

fn add(tasks: &mut Tasks, owned: &OwnedTasks) {
    for (subtopology, partitions) in owned {
        tasks.entry(subtopology.clone()).or_default().extend(partitions.keys());
    }
}

/// The input partitions of `tasks`. A topic may have fewer partitions than its subtopology has
/// tasks.
fn partitions(
    tasks: &Tasks,
    topology: &StreamsTopology,
    cluster: &dyn Cluster,
) -> Vec<TopicPartition> {
    let mut inputs = Vec::new();
    for subtopology in &topology.subtopologies {
        let Some(tasks) = tasks.get(&subtopology.subtopology_id) else { continue };
        for topic in topics::sources(subtopology).filter_map(|name| cluster.topic_by_name(name)) {
            let partitions: Vec<i32> = tasks.range(..topic.partitions).copied().collect();
            if !partitions.is_empty() {
                inputs.push(TopicPartition { topic: topic.name.to_string(), partitions });
            }
        }
    }
    inputs
}
