//! DescribeTopicPartitions: topics page by page, with eligible leader replicas (KIP-966).

use std::collections::BTreeSet;

use barnabas_controller::validate_topic_name;
use barnabas_metadata::Image;
use barnabas_metadata::image::{PartitionImage, TopicImage, is_internal};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::describe_topic_partitions::{
    DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic, ResponseCursor,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::cluster::metadata::partition_error;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DescribeTopicPartitionsRequest,
) -> DescribeTopicPartitionsResponse {
    let image = cluster.image.load();
    let max_partitions = usize::try_from(cluster.bounds.described_partitions_max).unwrap_or(1);
    let limit = usize::try_from(request.response_partition_limit).unwrap_or(0);
    let mut page = Page {
        ctx,
        image: &image,
        left: limit.clamp(1, max_partitions),
        response: DescribeTopicPartitionsResponse::default(),
    };
    let (first, mut from) = match &request.cursor {
        Some(cursor) => (cursor.topic_name.as_str(), cursor.partition_index.max(0)),
        None => ("", 0),
    };
    let all = request.topics.is_empty();
    let requested: BTreeSet<&str> =
        request.topics.iter().map(|topic| topic.name.as_str()).collect();
    let names: Box<dyn Iterator<Item = &str>> = if all {
        let topics = image.topics.by_name(first).into_iter().chain(image.topics.after(Some(first)));
        Box::new(topics.map(|topic| &*topic.name))
    } else {
        Box::new(requested.range(first..).copied())
    };
    for name in names {
        let start = if name == first { std::mem::take(&mut from) } else { 0 };
        if !page.add(name, start, all) {
            break;
        }
    }
    page.response
}

struct Page<'a> {
    ctx: &'a RequestContext,
    image: &'a Image,
    left: usize,
    response: DescribeTopicPartitionsResponse,
}

impl Page<'_> {
    /// Adds a topic, starting at partition `from`. Returns `false` once the page is full.
    fn add(&mut self, name: &str, from: i32, skip_forbidden: bool) -> bool {
        let resource = Resource::Topic(name);
        let allowed = if skip_forbidden {
            self.ctx.allows_unaudited(Operation::Describe, resource)
        } else {
            self.ctx.allows(Operation::Describe, resource)
        };
        let topic = match self.image.topics.by_name(name) {
            _ if !allowed && skip_forbidden => return true,
            _ if !allowed => Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED),
            None if validate_topic_name(name).is_err() => Err(ErrorCode::INVALID_TOPIC_EXCEPTION),
            None => Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
            Some(topic) => Ok(topic),
        };
        if self.left == 0 {
            self.next_cursor(name, from);
            return false;
        }
        let response = match topic {
            Ok(topic) => self.topic(topic, from),
            Err(error_code) => {
                self.left -= 1;
                let mut response = DescribeTopicPartitionsResponseTopic {
                    error_code,
                    name: Some(name.to_owned()),
                    is_internal: is_internal(name),
                    ..DescribeTopicPartitionsResponseTopic::default()
                };
                // Authorized operations do not depend on whether the topic exists.
                if allowed {
                    response.topic_authorized_operations = self.ctx.authorized_operations(resource);
                }
                response
            }
        };
        self.response.topics.push(response);
        self.response.next_cursor.is_none()
    }

    fn topic(&mut self, topic: &TopicImage, from: i32) -> DescribeTopicPartitionsResponseTopic {
        let mut partitions = Vec::new();
        for (index, partition) in topic.partitions.range(from..) {
            if self.left == 0 {
                self.next_cursor(&topic.name, *index);
                break;
            }
            self.left -= 1;
            partitions.push(self.partition(*index, partition));
        }
        let resource = Resource::Topic(&topic.name);
        DescribeTopicPartitionsResponseTopic {
            error_code: ErrorCode::NONE,
            name: Some(topic.name.to_string()),
            topic_id: topic.id,
            is_internal: is_internal(&topic.name),
            partitions,
            topic_authorized_operations: self.ctx.authorized_operations(resource),
        }
    }

    fn partition(
        &self,
        index: i32,
        image: &PartitionImage,
    ) -> DescribeTopicPartitionsResponsePartition {
        let online = |id: &i32| image.is_online(*id, &self.image.cluster);
        let (error_code, leader_id) = partition_error(self.ctx, self.image, image);
        DescribeTopicPartitionsResponsePartition {
            error_code,
            partition_index: index,
            leader_id,
            leader_epoch: image.leader_epoch,
            replica_nodes: image.replicas.clone(),
            isr_nodes: image.isr.clone(),
            eligible_leader_replicas: Some(image.elr.clone()),
            last_known_elr: Some(image.last_known_elr.clone()),
            offline_replicas: image.replicas.iter().copied().filter(|id| !online(id)).collect(),
        }
    }

    fn next_cursor(&mut self, topic: &str, partition_index: i32) {
        self.response.next_cursor =
            Some(ResponseCursor { topic_name: topic.to_owned(), partition_index });
    }
}
