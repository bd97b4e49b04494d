//! ListPartitionReassignments.

use barnabas_metadata::image::TopicImage;
use barnabas_wire::api::list_partition_reassignments::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    OngoingPartitionReassignment, OngoingTopicReassignment,
};

use crate::{Controller, ControllerResult};

impl Controller {
    pub(crate) fn list_partition_reassignments(
        &self,
        request: &ListPartitionReassignmentsRequest,
    ) -> ControllerResult<ListPartitionReassignmentsResponse> {
        let topics: Vec<_> = match &request.topics {
            None => self
                .state
                .topics
                .iter()
                .map(|topic| ongoing(topic, topic.partitions.keys()))
                .collect(),
            Some(requested) => requested
                .iter()
                .filter_map(|requested| {
                    let topic = self.state.topics.by_name(&requested.name)?;
                    Some(ongoing(topic, &requested.partition_indexes))
                })
                .collect(),
        };
        let topics = topics.into_iter().filter(|topic| !topic.partitions.is_empty()).collect();
        ControllerResult::new(
            Vec::new(),
            ListPartitionReassignmentsResponse { topics, ..Default::default() },
        )
    }
}

fn ongoing<'a>(
    topic: &TopicImage,
    partitions: impl IntoIterator<Item = &'a i32>,
) -> OngoingTopicReassignment {
    let partitions = partitions.into_iter().filter_map(|id| {
        let partition = topic.partition(*id).filter(|partition| partition.is_reassigning())?;
        Some(OngoingPartitionReassignment {
            partition_index: *id,
            replicas: partition.replicas.clone(),
            adding_replicas: partition.adding_replicas.clone(),
            removing_replicas: partition.removing_replicas.clone(),
        })
    });
    OngoingTopicReassignment { name: topic.name.to_string(), partitions: partitions.collect() }
}
