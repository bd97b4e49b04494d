use barnabas_metadata::image::{Delta, Provenance};
use barnabas_metadata::record::{MetadataRecord, PartitionRecord, TopicRecord};
use barnabas_wire::Uuid;
use barnabas_wire::api::create_partitions::{CreatePartitionsTopic, CreatePartitionsTopicResult};
use barnabas_wire::api::delete_topics::{DeletableTopicResult, DeleteTopicState};

use super::*;

const ID: Uuid = Uuid([9; 16]);

/// An image with topic `t`, which has `partitions` partitions of two replicas.
fn image(partitions: i32) -> Image {
    let mut delta = Delta::new(&Image::default());
    if partitions > 0 {
        let topic = TopicRecord { name: "t".into(), topic_id: ID };
        delta.replay(&MetadataRecord::from(topic)).unwrap();
    }
    for partition_id in 0..partitions {
        let record = PartitionRecord {
            partition_id,
            topic_id: ID,
            replicas: vec![1, 2],
            isr: vec![1, 2],
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            directories: vec![Uuid::UNASSIGNED_DIR; 2],
            ..PartitionRecord::default()
        };
        delta.replay(&record.into()).unwrap();
    }
    delta.finish(Provenance::default()).0
}

/// The adjusted result of a retried topic creation.
fn creation(num_partitions: i32, before: &Image, now: &Image) -> CreatableTopicResult {
    let requested = CreatableTopic {
        name: "t".into(),
        num_partitions,
        replication_factor: -1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![requested], ..CreateTopicsRequest::default() };
    let rejected = CreatableTopicResult {
        name: "t".into(),
        error_code: ErrorCode::TOPIC_ALREADY_EXISTS,
        ..CreatableTopicResult::default()
    };
    let response = CreateTopicsResponse { topics: vec![rejected], ..Default::default() };
    let (request, response) = (Request::CreateTopics(request), Response::CreateTopics(response));
    match adjust_response(&request, response, before, now) {
        Response::CreateTopics(mut response) => response.topics.remove(0),
        other => panic!("{other:?}"),
    }
}

#[test]
fn retried_topic_creation_succeeds() {
    let result = creation(3, &image(0), &image(3));
    assert_eq!((result.error_code, result.topic_id), (ErrorCode::NONE, ID));
    assert_eq!(result.error_message, None);
}

#[test]
fn topic_created_by_another_client_remains_an_error() {
    let exists = ErrorCode::TOPIC_ALREADY_EXISTS;
    assert_eq!(creation(3, &image(3), &image(3)).error_code, exists, "existed before");
    assert_eq!(creation(4, &image(0), &image(3)).error_code, exists, "different topic");
    assert_eq!(creation(3, &image(0), &image(0)).error_code, exists, "not in the image yet");
}

#[test]
fn retried_deletion_uses_the_topic_id() {
    let by_name = DeleteTopicState { name: Some("t".into()), topic_id: Uuid::ZERO };
    let request = DeleteTopicsRequest { topics: vec![by_name], ..DeleteTopicsRequest::default() };
    let first = Request::DeleteTopics(request);
    let Request::DeleteTopics(second) = prepare_retry(first.clone(), &image(1)) else {
        unreachable!()
    };
    assert_eq!(second.topics, [DeleteTopicState { name: None, topic_id: ID }]);
    let gone = DeletableTopicResult {
        topic_id: ID,
        error_code: ErrorCode::UNKNOWN_TOPIC_ID,
        ..DeletableTopicResult::default()
    };
    let response = DeleteTopicsResponse { responses: vec![gone], ..Default::default() };
    let response = Response::DeleteTopics(response);
    let Response::DeleteTopics(adjusted) = adjust_response(&first, response, &image(1), &image(0))
    else {
        unreachable!()
    };
    assert_eq!(adjusted.responses[0].error_code, ErrorCode::NONE);
    assert_eq!(adjusted.responses[0].name.as_deref(), Some("t"));
}

#[test]
fn retried_partition_creation_succeeds() {
    let error_code = |count, before: &Image, now: &Image| {
        let topic = CreatePartitionsTopic { name: "t".into(), count, assignments: None };
        let request = CreatePartitionsRequest { topics: vec![topic], ..Default::default() };
        let rejected = CreatePartitionsTopicResult {
            name: "t".into(),
            error_code: ErrorCode::INVALID_PARTITIONS,
            error_message: None,
        };
        let response = CreatePartitionsResponse { results: vec![rejected], ..Default::default() };
        let request = Request::CreatePartitions(request);
        match adjust_response(&request, Response::CreatePartitions(response), before, now) {
            Response::CreatePartitions(response) => response.results[0].error_code,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(error_code(3, &image(1), &image(3)), ErrorCode::NONE);
    assert_eq!(error_code(3, &image(3), &image(3)), ErrorCode::INVALID_PARTITIONS);
    assert_eq!(error_code(2, &image(1), &image(3)), ErrorCode::INVALID_PARTITIONS);
}

#[test]
fn retried_cancellation_and_election_succeed() {
    use barnabas_metadata::record::PartitionChangeRecord;
    use barnabas_wire::api::alter_partition_reassignments::{
        AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
        ReassignablePartitionResponse, ReassignableTopicResponse,
    };
    use barnabas_wire::api::elect_leaders::{
        ElectLeadersRequest, ElectLeadersResponse, PartitionResult, ReplicaElectionResult,
    };

    let after = image(1);
    let mut delta = Delta::new(&after);
    let moving = PartitionChangeRecord {
        partition_id: 0,
        topic_id: ID,
        adding_replicas: Some(vec![2]),
        leader: 2,
        ..PartitionChangeRecord::default()
    };
    delta.replay(&moving.into()).unwrap();
    let before = delta.finish(Provenance::default()).0;

    let partitions = vec![ReassignablePartitionResponse {
        error_code: ErrorCode::NO_REASSIGNMENT_IN_PROGRESS,
        ..ReassignablePartitionResponse::default()
    }];
    let responses = vec![ReassignableTopicResponse { name: "t".into(), partitions }];
    let response = AlterPartitionReassignmentsResponse { responses, ..Default::default() };
    let request =
        Request::AlterPartitionReassignments(AlterPartitionReassignmentsRequest::default());
    let cancelled = |before: &Image| {
        let response = Response::AlterPartitionReassignments(response.clone());
        match adjust_response(&request, response, before, &after) {
            Response::AlterPartitionReassignments(it) => it.responses[0].partitions[0].error_code,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(cancelled(&before), ErrorCode::NONE);
    assert_eq!(cancelled(&after), ErrorCode::NO_REASSIGNMENT_IN_PROGRESS, "never reassigned");

    let result =
        PartitionResult { error_code: ErrorCode::ELECTION_NOT_NEEDED, ..Default::default() };
    let replica_election_results =
        vec![ReplicaElectionResult { topic: "t".into(), partition_result: vec![result] }];
    let response = ElectLeadersResponse { replica_election_results, ..Default::default() };
    let request = Request::ElectLeaders(ElectLeadersRequest::default());
    let elected = |before: &Image| match adjust_response(
        &request,
        Response::ElectLeaders(response.clone()),
        before,
        &after,
    ) {
        Response::ElectLeaders(it) => it.replica_election_results[0].partition_result[0].error_code,
        other => panic!("{other:?}"),
    };
    assert_eq!(elected(&before), ErrorCode::NONE);
    assert_eq!(elected(&after), ErrorCode::ELECTION_NOT_NEEDED, "leader unchanged");
}
