//! Share groups (KIP-932).

mod dead_letters;

use std::time::Duration;

use barnabas_coordinators::SHARE_STATE_TOPIC;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::quota;
use barnabas_metadata::record::FeatureLevelRecord;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_server::http::HttpServer;
use barnabas_server::lag::measure;
use barnabas_wire::api::alter_share_group_offsets::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsRequestPartition,
    AlterShareGroupOffsetsRequestTopic,
};
use barnabas_wire::api::initialize_share_group_state::{
    InitializeShareGroupStateRequest, InitializeStateData, PartitionData as NewState,
};
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::api::share_acknowledge::ShareAcknowledgeRequest;
use barnabas_wire::api::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, newest, wait_until_loaded};
use super::producers::{
    ABORT, COMMIT, begin_transaction, coordinate_transactions, end_transaction,
};
use crate::support::{Broker, records, requests, until};

const STATE_ID: Uuid = Uuid([6; 16]);
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;

/// A broker with a share group that starts with the first record.
async fn start() -> Broker {
    let broker = broker::start().await;
    let feature = FeatureLevelRecord { name: "share.version".to_owned(), feature_level: 1 };
    let mut metadata = records::topic(SHARE_STATE_TOPIC, STATE_ID, 3, &[NODE]);
    metadata.push(feature.into());
    broker.commit(&metadata).await;
    initialize(&broker, 1, 0).await;
    broker
}

async fn set_group(broker: &Broker, name: &str, value: &str) {
    broker.commit(&[records::config(ConfigResource::group(GROUP), name, value)]).await;
}

/// Initializes the share state at an offset, as the group coordinator does.
async fn initialize(broker: &Broker, state_epoch: i32, start_offset: i64) {
    initialize_in(broker, TOPIC_ID, NewState { partition: 0, state_epoch, start_offset }).await;
}

async fn initialize_in(broker: &Broker, topic_id: Uuid, state: NewState) {
    let request = InitializeShareGroupStateRequest {
        group_id: GROUP.into(),
        topics: vec![InitializeStateData { topic_id, partitions: vec![state] }],
    };
    loop {
        let response = broker.call(newest::<InitializeShareGroupStateRequest>(), &request).await;
        match response.results[0].partitions[0].error_code {
            ErrorCode::NONE => return,
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            error => panic!("{error}"),
        }
    }
}

/// Produces one batch with the given number of records.
async fn produce(broker: &Broker, records: usize) {
    produce_to(broker, TOPIC_ID, 0, records).await;
}

async fn produce_to(broker: &Broker, topic_id: Uuid, index: i32, records: usize) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for _ in 0..records {
        builder.append(1_000, None, Some(b"value"));
    }
    let request = requests::produce("", topic_id, index, builder.build().to_bytes());
    let response = broker.call(newest::<ProduceRequest>(), &request).await;
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
}

/// Sends a ShareFetch. Each acknowledgement is a first offset, last offset and type.
async fn fetch(
    broker: &Broker,
    member: &str,
    epoch: i32,
    acks: &[(i64, i64, i8)],
) -> PartitionData {
    let request = request(member, epoch, acks);
    let mut response = broker.call(newest::<ShareFetchRequest>(), &request).await;
    assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
    response.responses.remove(0).partitions.remove(0)
}

fn request(member: &str, epoch: i32, acks: &[(i64, i64, i8)]) -> ShareFetchRequest {
    let batch = |(first_offset, last_offset, kind): &(i64, i64, i8)| AcknowledgementBatch {
        first_offset: *first_offset,
        last_offset: *last_offset,
        acknowledge_types: vec![*kind],
    };
    let acknowledgement_batches = acks.iter().map(batch).collect();
    ShareFetchRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(member.into()),
        share_session_epoch: epoch,
        max_wait_ms: 60_000,
        min_bytes: 1,
        max_records: 1,
        batch_size: 1,
        topics: vec![FetchTopic {
            topic_id: TOPIC_ID,
            partitions: vec![FetchPartition { partition_index: 0, acknowledgement_batches }],
        }],
        ..ShareFetchRequest::default()
    }
}

/// Closes a member's share session.
async fn leave(broker: &Broker, member: &str) -> ErrorCode {
    let last = ShareAcknowledgeRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(member.into()),
        share_session_epoch: -1,
        ..ShareAcknowledgeRequest::default()
    };
    broker.call(newest::<ShareAcknowledgeRequest>(), &last).await.error_code
}

/// Returns the first offset, last offset and delivery count of each acquired range.
fn acquired(partition: &PartitionData) -> Vec<(i64, i64, i16)> {
    let acquired = partition.acquired_records.iter();
    acquired.map(|run| (run.first_offset, run.last_offset, run.delivery_count)).collect()
}

#[tokio::test]
async fn members_share_partition_and_state_survives_restart() {
    let broker = start().await;
    produce(&broker, 3).await;
    produce(&broker, 2).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 2, 1)]);
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(3, 4, 1)]);
    let next = fetch(&broker, "a", 1, &[(0, 1, ACCEPT), (2, 2, RELEASE)]).await;
    assert_eq!(next.acknowledge_error_code, ErrorCode::NONE);
    assert_eq!(acquired(&next), [(2, 2, 2)], "the record was released");
    for (kind, records) in [("Accept", 2), ("Release", 1), ("Reject", 0)] {
        let counted = "kafka_server_sharegroupmetrics_recordacknowledgements_total";
        let counted = format!("{counted}{{ackType=\"{kind}\"}} {records}");
        assert!(broker.node.metrics().lines().any(|line| line == counted), "{counted}");
    }
    let broker = broker.crash_and_restart().await;
    assert_eq!(acquired(&fetch(&broker, "c", 0, &[]).await), [(2, 2, 2)]);
    assert_eq!(acquired(&fetch(&broker, "c", 1, &[]).await), [(3, 4, 1)]);
}

#[tokio::test]
async fn offline_directory_returns_not_leader() {
    let broker = start().await;
    produce(&broker, 1).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 0, 1)]);
    for replica in broker.node.replicas.partitions.all() {
        replica.dir().take_offline(&std::io::Error::other("broken"));
    }
    for (member, epoch) in [("a", 1), ("b", 0)] {
        let rejection = fetch(&broker, member, epoch, &[]).await.error_code;
        assert_eq!(rejection, ErrorCode::NOT_LEADER_OR_FOLLOWER, "{member}");
    }
}

#[tokio::test]
async fn read_committed_skips_aborted_and_open_transactions() {
    let broker = start().await;
    coordinate_transactions(&broker).await;
    set_group(&broker, "share.isolation.level", "read_committed").await;
    // Each transaction takes two offsets: its record and its marker.
    for result in [ABORT, COMMIT] {
        let producer = begin_transaction(&broker).await;
        end_transaction(&broker, producer, result).await;
    }
    let open = begin_transaction(&broker).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(2, 2, 1)]);
    let brief = ShareFetchRequest { max_wait_ms: 50, ..request("a", 1, &[]) };
    let response = broker.call(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    let mut partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
    assert!(partitions.all(|it| it.acquired_records.is_empty()), "it is open: {response:?}");
    end_transaction(&broker, open, COMMIT).await;
    assert_eq!(acquired(&fetch(&broker, "a", 2, &[]).await), [(4, 4, 1)]);
}

#[tokio::test]
async fn counts_acquisition_lock_timeouts() {
    let broker = start().await;
    set_group(&broker, "share.record.lock.duration.ms", "100").await;
    produce(&broker, 2).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 1, 1)]);
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(0, 1, 2)]);
    await_metric(&broker, "sharepartitionmetrics_acquisitionlocktimeout_total 2").await;
    // The coordinator has written the state.
    await_metric(&broker, "share_coordinator_metrics_write_total 1").await;
    await_metric(&broker, "share_coordinator_metrics_num_partitions{state=\"active\"} 3").await;
}

async fn await_metric(broker: &Broker, expected: &str) {
    let expected = format!("kafka_server_{expected}");
    until(&expected, async || broker.node.metrics().lines().any(|line| line == expected)).await;
}

#[tokio::test]
async fn exports_share_group_lag() {
    let broker = start().await;
    wait_until_loaded(&broker).await;
    let partition = AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 0 };
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.into(),
        partitions: vec![partition],
    };
    let alter = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic] };
    let altered = broker.call(newest::<AlterShareGroupOffsetsRequest>(), &alter).await;
    assert_eq!(altered.responses[0].partitions[0].error_code, ErrorCode::NONE);
    produce(&broker, 3).await;
    fetch(&broker, "a", 0, &[]).await;
    // The second and the third are done, the first is not.
    fetch(&broker, "a", 1, &[(0, 0, RELEASE), (1, 2, ACCEPT)]).await;
    measure(&broker.node, &mut barnabas_metrics::LagMeter::default()).await;
    let metrics = broker.node.metrics();
    let topic = format!("consumergroup=\"{GROUP}\",topic=\"{TOPIC}\"");
    for expected in [
        format!("kafka_consumergroup_lag{{{topic},partition=\"0\"}} 1"),
        format!("kafka_consumergroup_current_offset{{{topic},partition=\"0\"}} 2"),
        format!("kafka_consumergroup_lag_sum{{{topic}}} 1"),
        "kafka_consumergroup_groups_without_partitions 0".to_owned(),
    ] {
        assert!(metrics.lines().any(|line| line == expected), "{expected}");
    }
}

#[tokio::test]
async fn full_response_does_not_wait_for_min_bytes() {
    let broker = start().await;
    // More than 800 KB each.
    produce(&broker, 60_000).await;
    produce(&broker, 60_000).await;
    let greedy = ShareFetchRequest { min_bytes: 2 << 20, ..request("a", 0, &[]) };
    let response = broker.call(newest::<ShareFetchRequest>(), &greedy);
    let response = tokio::time::timeout(Duration::from_secs(30), response).await;
    let response = response.expect("response should arrive before the timeout");
    assert_eq!(acquired(&response.responses[0].partitions[0]), [(0, 59_999, 1)]);
}

#[tokio::test]
async fn throttled_fetch_still_returns_acquired_records() {
    let broker = start().await;
    produce(&broker, 1).await;
    produce(&broker, 1).await;
    // One batch is more than the quota allows in its whole window.
    let limit = records::default_quota(quota::CLIENT_ID, quota::CONSUMER_BYTE_RATE, Some(1.0));
    broker.commit(&[limit]).await;
    let version = newest::<ShareFetchRequest>();
    let first = broker.call(version, &request("a", 0, &[])).await;
    assert_eq!(acquired(&first.responses[0].partitions[0]), [(0, 0, 1)]);
    assert_eq!(first.throttle_time_ms, 0, "the first batch is always allowed");
    let next = broker.call(version, &request("a", 1, &[(0, 0, ACCEPT)])).await;
    assert_eq!(acquired(&next.responses[0].partitions[0]), [(1, 1, 1)], "already acquired");
    assert!(next.throttle_time_ms > 1_000, "{next:?}");
}

#[tokio::test]
async fn limits_partitions_with_records_per_response() {
    let broker = start().await;
    let (name, topic_id, partitions) = ("wide", Uuid([5; 16]), 70);
    broker.commit(&records::topic(name, topic_id, partitions, &[NODE])).await;
    for partition in 0..partitions {
        let state = NewState { partition, state_epoch: 1, start_offset: 0 };
        initialize_in(&broker, topic_id, state).await;
    }
    let requested = (0..partitions).map(|partition_index| FetchPartition {
        partition_index,
        acknowledgement_batches: Vec::new(),
    });
    // Load all partitions while they are empty.
    let mut next = ShareFetchRequest {
        max_wait_ms: 500,
        max_records: 1_000,
        topics: vec![FetchTopic { topic_id, partitions: requested.collect() }],
        ..request("a", 0, &[])
    };
    assert!(broker.call(newest::<ShareFetchRequest>(), &next).await.responses.is_empty());
    for partition in 0..partitions {
        produce_to(&broker, topic_id, partition, 1).await;
    }
    next.topics.clear();
    let mut found = Vec::new();
    while i32::try_from(found.len()).unwrap() < partitions {
        next.share_session_epoch += 1;
        let response = broker.call(newest::<ShareFetchRequest>(), &next).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        let with_records = response.responses.iter().flat_map(|topic| &topic.partitions);
        let with_records: Vec<i32> = with_records.map(|it| it.partition_index).collect();
        assert!(with_records.len() <= 64, "each has an open file");
        found.extend(with_records);
    }
    found.sort_unstable();
    assert!(found.into_iter().eq(0..partitions));
}

#[tokio::test]
async fn completes_fetch_once_loaded_partitions_reach_min_bytes() {
    // Each partition has one batch of between 1,000 and 2,000 bytes.
    for (min_bytes, expected) in [(1, 1), (2_000, 2)] {
        let broker = start().await;
        let (name, topic_id) = ("cold", Uuid([5; 16]));
        broker.commit(&records::topic(name, topic_id, 3, &[NODE])).await;
        for partition in 0..3 {
            let state = NewState { partition, state_epoch: 1, start_offset: 0 };
            initialize_in(&broker, topic_id, state).await;
            produce_to(&broker, topic_id, partition, 100).await;
        }
        let requested = (0..3).map(|partition_index| FetchPartition {
            partition_index,
            acknowledgement_batches: Vec::new(),
        });
        let mut next = ShareFetchRequest {
            min_bytes,
            max_records: 1_000,
            topics: vec![FetchTopic { topic_id, partitions: requested.collect() }],
            ..request("a", 0, &[])
        };
        let mut counts = Vec::new();
        while counts.iter().sum::<usize>() < 3 {
            let response = broker.call(newest::<ShareFetchRequest>(), &next).await;
            assert_eq!(response.error_code, ErrorCode::NONE);
            let partitions = response.responses.iter().flat_map(|topic| &topic.partitions);
            let count = partitions.filter(|it| !it.acquired_records.is_empty()).count();
            assert!(count > 0, "{response:?}");
            counts.push(count);
            next.share_session_epoch += 1;
            next.min_bytes = 1;
        }
        assert_eq!(counts[0], expected, "min_bytes {min_bytes}");
    }
}

#[tokio::test]
async fn only_acquiring_member_can_acknowledge() {
    let broker = start().await;
    produce(&broker, 1).await;
    produce(&broker, 1).await;
    fetch(&broker, "a", 0, &[]).await;
    fetch(&broker, "b", 0, &[]).await;
    produce(&broker, 1).await;
    let rejected = fetch(&broker, "b", 1, &[(0, 0, ACCEPT)]).await;
    assert_eq!(rejected.acknowledge_error_code, ErrorCode::INVALID_RECORD_STATE);
    assert_eq!((rejected.error_code, acquired(&rejected)), (ErrorCode::NONE, vec![(2, 2, 1)]));
}

#[tokio::test]
async fn leaving_releases_acquired_records() {
    let broker = start().await;
    produce(&broker, 2).await;
    fetch(&broker, "a", 0, &[]).await;
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(0, 1, 2)]);
    assert_eq!(leave(&broker, "a").await, ErrorCode::SHARE_SESSION_NOT_FOUND);
}

#[tokio::test]
async fn short_lived_member_leaves_no_stale_state() {
    let broker = start().await;
    produce(&broker, 3).await;
    let brief = ShareFetchRequest { max_wait_ms: 0, ..request("a", 0, &[]) };
    let response = broker.call(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    // The partition may be loaded only now, when an administrator sets its offset.
    tokio::time::sleep(Duration::from_millis(50)).await;
    initialize(&broker, 2, 2).await;
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(2, 2, 1)]);
}

#[tokio::test]
async fn evicts_unloadable_partition_when_last_member_leaves() {
    let broker = start().await;
    let mut brief = ShareFetchRequest { max_wait_ms: 0, ..request("a", 0, &[]) };
    // The group has no state for this partition.
    brief.topics[0].partitions[0].partition_index = 1;
    let response = broker.call(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    until("eviction", async || broker.node.coordinators.share_partitions.is_empty()).await;
}

#[tokio::test]
async fn unknown_partition_does_not_complete_delayed_share_fetch() {
    let broker = start().await;
    let mut request = request("a", 0, &[]);
    let unknown = FetchPartition { partition_index: 9, acknowledgement_batches: Vec::new() };
    request.topics[0].partitions.push(unknown);
    let later = async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        produce(&broker, 1).await;
    };
    let (response, ()) = tokio::join!(broker.call(newest::<ShareFetchRequest>(), &request), later);
    let partitions = &response.responses[0].partitions;
    let codes: Vec<_> = partitions.iter().map(|partition| partition.error_code).collect();
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION]);
    assert_eq!(acquired(&partitions[0]), [(0, 0, 1)]);
}

#[tokio::test]
async fn not_leader_error_includes_new_leader() {
    let broker = start().await;
    produce(&broker, 1).await;
    fetch(&broker, "a", 0, &[]).await;
    broker.commit(&[records::leader(TOPIC_ID, 0, OTHER_NODE).into()]).await;
    let rejected = fetch(&broker, "a", 1, &[(0, 0, ACCEPT)]).await;
    let moved = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!((rejected.acknowledge_error_code, rejected.error_code), (moved, moved));
    assert_eq!(rejected.current_leader.leader_id, OTHER_NODE);
}
