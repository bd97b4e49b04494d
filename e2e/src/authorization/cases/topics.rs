//! Topics and partitions. Deletions run last.

use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::create_topics::{CreatableTopic, CreateTopicsRequest};
use barnabas_wire::api::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use barnabas_wire::api::describe_topic_partitions::{DescribeTopicPartitionsRequest, TopicRequest};
use barnabas_wire::api::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use barnabas_wire::api::list_partition_reassignments::ListPartitionReassignmentsRequest;
use barnabas_wire::api::metadata::{MetadataRequest, MetadataRequestTopic};

use crate::authorization::case::{Row, row};
use crate::authorization::permission::{Operation, ResourceType};
use crate::authorization::resources::{ABSENT, DOOMED, existing_and_absent};

/// The last version that returns the operations allowed on the cluster.
const LAST_WITH_CLUSTER_OPERATIONS: i16 = 10;
/// The last DeleteTopics version without topic IDs.
const DELETE_BY_NAME: i16 = 5;

pub(super) fn rows() -> Vec<Row> {
    use Operation::{Alter, Create, Delete, Describe};
    use ResourceType::{Cluster, Topic};
    let mut rows = metadata();
    rows.extend([
        row(&[(Describe, Topic)], |_| describe_request(&existing_and_absent())),
        row(&[(Describe, Topic)], |_| describe_request(&[])).with_label("all"),
        row(&[(Create, Topic)], |_| create_request()),
        row(&[(Create, Cluster)], |_| create_request()).with_label("of the cluster"),
        row(&[(Alter, Topic)], |_| CreatePartitionsRequest {
            topics: existing_and_absent()
                .map(|name| CreatePartitionsTopic { name, count: 2, assignments: None })
                .into(),
            timeout_ms: 10_000,
            validate_only: true,
        }),
        row(&[(Alter, Cluster)], |_| ElectLeadersRequest {
            topic_partitions: Some(
                existing_and_absent()
                    .map(|topic| TopicPartitions { topic, partitions: vec![0] })
                    .into(),
            ),
            timeout_ms: 10_000,
            ..ElectLeadersRequest::default()
        }),
        row(&[(Alter, Cluster)], |_| AlterPartitionReassignmentsRequest {
            topics: existing_and_absent().map(cancellation).into(),
            timeout_ms: 10_000,
            ..AlterPartitionReassignmentsRequest::default()
        }),
        row(&[(Describe, Cluster)], |_| ListPartitionReassignmentsRequest {
            topics: None,
            timeout_ms: 10_000,
        }),
        row(&[(Delete, Topic)], |_| DeleteTopicsRequest {
            topic_names: vec![DOOMED[0].to_owned(), ABSENT.to_owned()],
            timeout_ms: 10_000,
            ..DeleteTopicsRequest::default()
        })
        .with_version(DELETE_BY_NAME),
        row(&[(Delete, Topic)], |ids| DeleteTopicsRequest {
            topics: vec![DeleteTopicState { name: None, topic_id: ids.doomed }],
            timeout_ms: 10_000,
            ..DeleteTopicsRequest::default()
        })
        .with_label("by id"),
    ]);
    rows.extend(auto_create_rows());
    rows
}

fn metadata() -> Vec<Row> {
    use Operation::Describe;
    use ResourceType::{Cluster, Topic};
    vec![
        row(&[(Describe, Topic)], |_| {
            metadata_request(Some(existing_and_absent().map(|name| topic_by_name(&name)).into()))
        }),
        row(&[(Describe, Topic)], |_| metadata_request(None)).with_label("all"),
        row(&[(Describe, Cluster)], |_| MetadataRequest {
            include_cluster_authorized_operations: true,
            ..metadata_request(Some(Vec::new()))
        })
        .with_version(LAST_WITH_CLUSTER_OPERATIONS),
        row(&[(Describe, Topic)], |ids| {
            let topic_by_id = MetadataRequestTopic { topic_id: ids.topic, name: None };
            metadata_request(Some(vec![topic_by_id]))
        })
        .with_label("by id"),
    ]
}

/// Apache Kafka responds before the topics exist, so no later row may list topics.
fn auto_create_rows() -> Vec<Row> {
    use Operation::{Create, Describe};
    use ResourceType::{Cluster, Topic};
    vec![
        row(&[(Describe, Topic), (Create, Topic)], |_| auto_create_request("made-2"))
            .with_label("that creates"),
        row(&[(Describe, Topic), (Create, Cluster)], |_| auto_create_request("made-3"))
            .with_label("that creates in the cluster"),
    ]
}

fn topic_by_name(name: &str) -> MetadataRequestTopic {
    MetadataRequestTopic { name: Some(name.to_owned()), ..MetadataRequestTopic::default() }
}

fn metadata_request(topics: Option<Vec<MetadataRequestTopic>>) -> MetadataRequest {
    MetadataRequest {
        topics,
        allow_auto_topic_creation: false,
        include_topic_authorized_operations: true,
        ..MetadataRequest::default()
    }
}

fn auto_create_request(name: &str) -> MetadataRequest {
    MetadataRequest {
        allow_auto_topic_creation: true,
        ..metadata_request(Some(vec![topic_by_name(name)]))
    }
}

fn describe_request(names: &[String]) -> DescribeTopicPartitionsRequest {
    DescribeTopicPartitionsRequest {
        topics: names.iter().map(|name| TopicRequest { name: name.clone() }).collect(),
        response_partition_limit: 1_000,
        ..DescribeTopicPartitionsRequest::default()
    }
}

fn create_request() -> CreateTopicsRequest {
    let topic = |name| CreatableTopic {
        name,
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    CreateTopicsRequest {
        topics: existing_and_absent().map(topic).into(),
        timeout_ms: 10_000,
        validate_only: true,
    }
}

fn cancellation(name: String) -> ReassignableTopic {
    ReassignableTopic { name, partitions: vec![ReassignablePartition::default()] }
}
