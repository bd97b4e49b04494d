//! Interactive queries: members learn from each other where users can ask for the state of a
//! partition (`EndpointToPartitionsManager`).

use std::collections::BTreeMap;

use barnabas_wire::api::streams_group_heartbeat::{
    Endpoint, EndpointToPartitions, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    TopicPartition,
};

use super::{Group, Member, Plan, topics};
use crate::cluster::Cluster;
use crate::record::StreamsTopology;
use crate::surroundings::Surroundings;
use crate::tasks::{OwnedTasks, Roles, Tasks};

impl Group {
    /// Adds to the response where the partitions are, unless the member knows that already.
    pub(super) fn add_endpoints(
        &self,
        member: &Member,
        (request, topology): (&StreamsGroupHeartbeatRequest, &StreamsTopology),
        surroundings: Surroundings<'_>,
        response: &mut StreamsGroupHeartbeatResponse,
        plan: &Plan,
    ) {
        let epoch = self.endpoints_epoch + i32::from(plan.moves_endpoints);
        response.endpoint_information_epoch = epoch;
        if epoch == request.endpoint_information_epoch {
            return;
        }
        let others = self.members.values().filter(|other| other.id != member.id);
        let endpoints = tasks_by_endpoint(others.chain([member]));
        let endpoints = endpoints.into_iter().map(|((host, port), tasks)| EndpointToPartitions {
            user_endpoint: Endpoint { host: host.to_owned(), port },
            active_partitions: partitions(&tasks.active, topology, surroundings.cluster),
            standby_partitions: partitions(&tasks.standby, topology, surroundings.cluster),
        });
        response.partitions_by_user_endpoint = Some(endpoints.collect());
    }
}

/// The threads of a process are members with the same endpoint. Clients keep only one entry for
/// each, so that it needs the tasks of all.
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

/// What the tasks read. Not every topic has a partition for each task of its subtopology.
fn partitions(
    tasks: &Tasks,
    topology: &StreamsTopology,
    cluster: &dyn Cluster,
) -> Vec<TopicPartition> {
    let mut found = Vec::new();
    for subtopology in &topology.subtopologies {
        let Some(tasks) = tasks.get(&subtopology.subtopology_id) else { continue };
        for topic in topics::sources(subtopology).filter_map(|name| cluster.topic_named(name)) {
            let partitions: Vec<i32> = tasks.range(..topic.partitions).copied().collect();
            if !partitions.is_empty() {
                found.push(TopicPartition { topic: topic.name.to_string(), partitions });
            }
        }
    }
    found
}
