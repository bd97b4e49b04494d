//! Error responses of the group coordinator.

use std::collections::BTreeMap;
use std::future::Future;
use std::path::Path;
use std::time::Duration;

use barnabas_coordinators::OFFSETS_TOPIC;
use barnabas_records::{BatchOptions, HEADER_LEN};
use barnabas_storage::disk::{Fault, FaultKind};
use barnabas_wire::api::describe_groups::DescribeGroupsRequest;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::join_group::JoinGroupRequest;
use barnabas_wire::api::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic,
};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::{ErrorCode, Uuid};
use bytes::Bytes;

use super::broker::{self, NODE, OTHER_NODE, TOPIC};
use super::client::{
    GROUP, commit, committed, fetch_response, join, join_request, newest, sync, wait_until_loaded,
};
use crate::support::{Broker, Log, replica, requests, until};

async fn find(broker: &Broker, key_type: i8) -> (ErrorCode, i32) {
    let request = FindCoordinatorRequest { key_type, ..requests::find_coordinator(GROUP) };
    let found = broker.call(newest::<FindCoordinatorRequest>(), &request).await;
    (found.coordinators[0].error_code, found.coordinators[0].node_id)
}

#[tokio::test]
async fn coordinator_is_unavailable_without_offsets_topic() {
    let broker = broker::without_offsets_topic().await;
    assert_eq!(find(&broker, 0).await, (ErrorCode::COORDINATOR_NOT_AVAILABLE, -1));
    let joined = broker.call(9, &join_request("")).await;
    assert_eq!(joined.error_code, ErrorCode::COORDINATOR_NOT_AVAILABLE);
}

#[tokio::test]
async fn unknown_coordinator_type_is_not_retriable() {
    let broker = broker::start().await;
    let (error, _) = find(&broker, 3).await;
    assert!(error != ErrorCode::NONE && !error.is_retriable());
}

#[tokio::test]
async fn another_brokers_groups_are_not_served() {
    let broker = broker::with_replicas(&[OTHER_NODE, NODE]).await;
    assert_eq!(find(&broker, 0).await, (ErrorCode::NONE, OTHER_NODE));
    let joined = broker.call(9, &join_request("")).await;
    assert_eq!(joined.error_code, ErrorCode::NOT_COORDINATOR);
}

#[tokio::test]
async fn rejects_commit_for_unknown_partitions() {
    let broker = broker::loaded().await;
    let mut request = requests::offset_commit(GROUP, TOPIC, Uuid::ZERO, 1);
    let partitions = &mut request.topics[0].partitions;
    partitions.push(partitions[0].clone());
    partitions[0].partition_index = 99;
    let response = broker.call(8, &request).await;
    assert_eq!(response.topics.len(), 1);
    let codes = response.topics[0].partitions.iter().map(|it| (it.partition_index, it.error_code));
    let codes: BTreeMap<i32, ErrorCode> = codes.collect();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(codes, BTreeMap::from([(0, ErrorCode::NONE), (99, unknown)]));
}

#[tokio::test]
async fn rejects_offset_delete_for_unknown_partitions() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    let partition = |partition_index| OffsetDeleteRequestPartition { partition_index };
    let request = OffsetDeleteRequest {
        group_id: GROUP.into(),
        topics: vec![OffsetDeleteRequestTopic {
            name: TOPIC.into(),
            partitions: vec![partition(99), partition(0)],
        }],
    };
    let response = broker.call(0, &request).await;
    assert_eq!((response.error_code, response.topics.len()), (ErrorCode::NONE, 1));
    let codes = response.topics[0].partitions.iter().map(|it| (it.partition_index, it.error_code));
    let codes: BTreeMap<i32, ErrorCode> = codes.collect();
    let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
    assert_eq!(codes, BTreeMap::from([(0, ErrorCode::NONE), (99, unknown)]));
}

#[tokio::test]
async fn clients_cannot_write_to_offsets_topic() {
    let broker = broker::start().await;
    let produce = requests::produce(OFFSETS_TOPIC, Uuid::ZERO, 0, junk(&broker));
    let request = ProduceRequest { acks: 1, ..produce };
    let response = broker.call(9, &request).await;
    let code = response.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ErrorCode::INVALID_TOPIC_EXCEPTION);
}

#[tokio::test]
async fn loading_skips_unknown_records() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 3).await, ErrorCode::NONE);
    let clock = broker.node.clock.as_ref();
    let offsets = broker.node.replicas.partitions.all();
    for replica in offsets.iter().filter(|replica| replica.topic() == OFFSETS_TOPIC) {
        replica.produce(&junk(&broker), false, true, clock).expect("broker should be the leader");
    }
    let broker = broker.crash_and_reload().await;
    assert_eq!(committed(&broker, GROUP).await, 3);
}

/// A batch that no coordinator writes.
fn junk(broker: &Broker) -> Bytes {
    requests::record(BatchOptions::default(), broker.now_ms(), Some(b"k"), Some(b"v")).to_bytes()
}

/// Returns a broker with one stable member, and a second member's join request that will block.
async fn with_waiting_member() -> (Broker, JoinGroupRequest) {
    let broker = broker::loaded().await;
    let first = join(&broker).await;
    sync(&broker, &first).await;
    let second = broker.call(9, &join_request("")).await;
    (broker, join_request(&second.member_id))
}

/// Sends `request`, runs `then` once the join is pending, and returns its error code.
async fn join_error_after(
    broker: &Broker,
    request: &JoinGroupRequest,
    then: impl Future<Output = ()>,
) -> ErrorCode {
    let parked = async {
        while describe(broker).await != "PreparingRebalance" {
            tokio::task::yield_now().await;
        }
        then.await;
    };
    tokio::join!(broker.call(9, request), parked).0.error_code
}

async fn describe(broker: &Broker) -> String {
    let request = DescribeGroupsRequest { groups: vec![GROUP.into()], ..Default::default() };
    broker.call(5, &request).await.groups.remove(0).group_state
}

#[tokio::test]
async fn pending_join_fails_when_coordinator_moves() {
    let (broker, request) = with_waiting_member().await;
    let error = join_error_after(&broker, &request, broker.lose_leadership()).await;
    assert_eq!(error, ErrorCode::NOT_COORDINATOR);
    let after = broker.call(9, &join_request("")).await;
    assert_eq!(after.error_code, ErrorCode::NOT_COORDINATOR);
}

#[tokio::test]
async fn pending_join_does_not_block_shutdown() {
    let (broker, request) = with_waiting_member().await;
    let stop = async { broker.node.coordinators.groups.stop() };
    let error = join_error_after(&broker, &request, stop).await;
    assert_eq!(error, ErrorCode::NOT_COORDINATOR);
}

#[tokio::test]
async fn commit_waits_for_replication() {
    let broker = broker::with_replicas(&[NODE, OTHER_NODE]).await;
    wait_until_loaded(&broker).await;
    // The other replica is in sync and never fetches.
    let error = commit(&broker, GROUP, TOPIC, 1).await;
    assert_eq!(error, ErrorCode::COORDINATOR_NOT_AVAILABLE);
    // The commit may or may not survive, so neither offset is safe for a consumer to start from.
    let consumer = fetch_response(&broker, GROUP, true).await;
    assert_eq!(consumer.error_code, ErrorCode::NOT_COORDINATOR);
    // Without `require_stable`, lag monitors get the last replicated offset immediately.
    let watcher = fetch_response(&broker, GROUP, false).await;
    assert_eq!(watcher.error_code, ErrorCode::NONE);
    assert_eq!(watcher.topics[0].partitions[0].committed_offset, -1);
}

#[tokio::test]
async fn does_not_serve_groups_from_failed_log_directory() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    let failure = std::io::Error::other("the disk is gone");
    broker.node.replicas.partitions.dirs()[0].take_offline(&failure);
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            ..OffsetFetchRequestGroup::default()
        }],
        ..OffsetFetchRequest::default()
    };
    let found = broker.call(newest::<OffsetFetchRequest>(), &request).await;
    assert_eq!(found.groups[0].error_code, ErrorCode::NOT_COORDINATOR);
    assert_eq!(commit(&broker, GROUP, TOPIC, 2).await, ErrorCode::NOT_COORDINATOR);
}

#[tokio::test]
async fn deduplicates_repeated_request_entries() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 3).await, ErrorCode::NONE);
    let group_request = |partition_indexes: Vec<i32>| {
        let name = TOPIC.into();
        let topic = OffsetFetchRequestTopics { name, partition_indexes, ..Default::default() };
        OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            topics: Some(vec![topic; 2]),
            ..OffsetFetchRequestGroup::default()
        }
    };
    let groups = vec![group_request(vec![0; 100]), group_request(vec![0, 1])];
    let request = OffsetFetchRequest { groups, ..OffsetFetchRequest::default() };
    let found = broker.call(8, &request).await.groups;
    assert_eq!((found.len(), found[0].error_code), (1, ErrorCode::NONE));
    let offsets = found[0].topics.iter().flat_map(|topic| &topic.partitions);
    let offsets = offsets.map(|it| (it.partition_index, it.committed_offset));
    assert!(offsets.eq([(0, 3), (1, -1)]), "{found:?}");
    let request = DescribeGroupsRequest { groups: vec![GROUP.into(); 100], ..Default::default() };
    assert_eq!(broker.call(5, &request).await.groups.len(), 1);
}

#[tokio::test]
async fn rejects_offsets_of_unknown_topics() {
    let broker = broker::loaded().await;
    let error = commit(&broker, GROUP, "missing", 1).await;
    assert_eq!(error, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let all = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: GROUP.into(),
            ..OffsetFetchRequestGroup::default()
        }],
        ..OffsetFetchRequest::default()
    };
    let found = broker.call(newest::<OffsetFetchRequest>(), &all).await;
    assert!(found.groups[0].topics.is_empty());
}

#[tokio::test]
async fn disk_error_during_load_takes_log_directory_offline() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    broker.elect(-1).await;
    let (operation, path, kind) = ("read", OFFSETS_TOPIC, FaultKind::Io);
    broker.disk.inject(Fault { operation, path, after: 0, times: u64::MAX, kind });
    broker.elect(NODE).await;
    let dir = replica::find(&broker.node, OFFSETS_TOPIC, 0).dir();
    let offline = tokio::time::timeout(Duration::from_secs(20), dir.offline());
    offline.await.expect("replica should be reported offline");
}

#[tokio::test]
async fn does_not_load_groups_from_corrupt_batch() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 1).await, ErrorCode::NONE);
    broker.elect(-1).await;
    let replicas = broker.node.replicas.partitions.all();
    let partition = replicas.iter().find(|it| it.log.end_offset() > 0).unwrap().key.partition;
    let segment = format!("/data/{OFFSETS_TOPIC}-{partition}/{:020}.log", 0);
    broker.disk.flip_bit(Path::new(&segment), u64::try_from(HEADER_LEN).unwrap() + 10, 0);
    let log = Log::start();
    broker.elect(NODE).await;
    let lines = || log.lines("barnabas_coordinators::shard");
    until("a logged corruption", async || lines().iter().any(|it| it.contains("checksum"))).await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 2).await, ErrorCode::COORDINATOR_LOAD_IN_PROGRESS);
}
