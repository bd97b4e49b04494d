//! Requests with very many entries.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use barnabas_metadata::image::AclsImage;
use barnabas_net::ListenerRole;
use barnabas_server::access::{Authorizer, Operation, Requester, Resource, ResourceType};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::delete_records::{
    DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic,
};
use barnabas_wire::api::describe_groups::DescribeGroupsRequest;
use barnabas_wire::api::list_config_resources::ListConfigResourcesRequest;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};

use super::broker::{self, TOPIC};

const MANY: i32 = 1_000;

/// Denies everything and counts the checks.
#[derive(Debug, Default)]
struct CountingAuthorizer(AtomicUsize);

impl Authorizer for CountingAuthorizer {
    fn allows(&self, _: Requester<'_>, _: Operation, _: Resource<'_>) -> bool {
        self.0.fetch_add(1, Ordering::Relaxed);
        false
    }

    fn allows_any(&self, _: Requester<'_>, _: Operation, _: ResourceType) -> bool {
        false
    }

    fn has_acls(&self) -> bool {
        true
    }

    fn apply(&self, _: &AclsImage) {}
}

#[tokio::test]
async fn denies_all_partitions_with_one_check() {
    let authorizer = Arc::new(CountingAuthorizer::default());
    let broker =
        broker::start(|node| node.security.authorizer = Arc::clone(&authorizer) as _).await;
    let denied = vec![ErrorCode::TOPIC_AUTHORIZATION_FAILED; MANY as usize];

    let partitions = (0..MANY).map(|index| DeleteRecordsPartition {
        partition_index: index,
        ..DeleteRecordsPartition::default()
    });
    let topic = DeleteRecordsTopic { name: TOPIC.into(), partitions: partitions.collect() };
    let request = DeleteRecordsRequest { topics: vec![topic], timeout_ms: 1_000 };
    let deleted = broker.call(2, &request).await;
    let codes = deleted.topics[0].partitions.iter().map(|partition| partition.error_code);
    assert!(codes.eq(denied.iter().copied()));
    assert_eq!(authorizer.0.swap(0, Ordering::Relaxed), 1);

    // The authorization error takes precedence over the duplicate-partition error.
    let partitions = vec![ListOffsetsPartition::default(); MANY as usize];
    let topics = vec![ListOffsetsTopic { name: TOPIC.into(), partitions }];
    let request = ListOffsetsRequest { replica_id: -1, topics, ..ListOffsetsRequest::default() };
    let listed = broker.call(7, &request).await;
    let codes = listed.topics[0].partitions.iter().map(|partition| partition.error_code);
    assert!(codes.eq(denied));
    assert_eq!(authorizer.0.swap(0, Ordering::Relaxed), 1);
}

#[tokio::test]
async fn deduplicates_config_resource_types() {
    const TOPICS: i8 = 2;
    let broker = broker::start(|_| {}).await;
    let request = ListConfigResourcesRequest { resource_types: vec![TOPICS; MANY as usize] };
    let listed = broker.call(1, &request).await.config_resources;
    let names: Vec<&str> = listed.iter().map(|resource| resource.resource_name.as_str()).collect();
    assert_eq!(names, [TOPIC]);
}

#[tokio::test]
async fn oversized_describe_request_closes_connection() {
    let broker = broker::start(|_| {}).await;
    let groups = vec!["g".repeat(32_000); 530];
    let request = DescribeGroupsRequest { groups, ..DescribeGroupsRequest::default() };
    assert!(broker.local("PLAINTEXT", ListenerRole::Broker).start(5, &request).await.is_err());
}
