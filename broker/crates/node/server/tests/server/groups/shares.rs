//! Share groups (KIP-932).

use std::time::Duration;

use barnabas_coordinators::SHARE_STATE_TOPIC;
use barnabas_metadata::quota;
use barnabas_metadata::record::{
    ClientQuotaRecord, ConfigRecord, EntityData, FeatureLevelRecord, MetadataRecord,
    PartitionChangeRecord,
};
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
use barnabas_wire::api::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use barnabas_wire::api::share_acknowledge::ShareAcknowledgeRequest;
use barnabas_wire::api::share_fetch::{
    AcknowledgementBatch, FetchPartition, FetchTopic, PartitionData, ShareFetchRequest,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{Broker, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, loaded, newest};
use super::producers::{
    ABORT, COMMIT, begin_transaction, coordinate_transactions, end_transaction,
};
use crate::support::records;

const STATE_ID: Uuid = Uuid([6; 16]);
/// Resource type of groups.
const GROUPS: i8 = 32;
const ACCEPT: i8 = 1;
const RELEASE: i8 = 2;

/// A broker with a share group that starts with the first record.
async fn start() -> Broker {
    let broker = Broker::start().await;
    let feature = FeatureLevelRecord { name: "share.version".to_owned(), feature_level: 1 };
    let mut metadata = records::topic(SHARE_STATE_TOPIC, STATE_ID, 3, &[NODE]);
    metadata.push(feature.into());
    broker.apply(metadata).await;
    initialize(&broker, 1, 0).await;
    broker
}

/// Has the group begin at an offset, as its coordinator does.
async fn initialize(broker: &Broker, state_epoch: i32, start_offset: i64) {
    initialize_in(broker, TOPIC_ID, NewState { partition: 0, state_epoch, start_offset }).await;
}

async fn initialize_in(broker: &Broker, topic_id: Uuid, state: NewState) {
    let request = InitializeShareGroupStateRequest {
        group_id: GROUP.into(),
        topics: vec![InitializeStateData { topic_id, partitions: vec![state] }],
    };
    loop {
        let response = broker.ask(newest::<InitializeShareGroupStateRequest>(), &request).await;
        match response.results[0].partitions[0].error_code {
            ErrorCode::NONE => return,
            ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            error => panic!("{error}"),
        }
    }
}

/// Produces a batch of so many records.
async fn produce(broker: &Broker, records: usize) {
    produce_to(broker, (TOPIC, TOPIC_ID, 0), records).await;
}

async fn produce_to(broker: &Broker, (topic, topic_id, index): (&str, Uuid, i32), records: usize) {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for _ in 0..records {
        builder.append(1_000, None, Some(b"value"));
    }
    let records = Some(builder.build().to_bytes());
    let request = ProduceRequest {
        acks: -1,
        timeout_ms: 10_000,
        topic_data: vec![TopicProduceData {
            name: topic.into(),
            topic_id,
            partition_data: vec![PartitionProduceData { index, records }],
        }],
        ..ProduceRequest::default()
    };
    let response = broker.ask(newest::<ProduceRequest>(), &request).await;
    assert_eq!(response.responses[0].partition_responses[0].error_code, ErrorCode::NONE);
}

/// What a member gets when it says this of its records, each as first and last offset with a type.
async fn fetch(
    broker: &Broker,
    member: &str,
    epoch: i32,
    said: &[(i64, i64, i8)],
) -> PartitionData {
    let request = request(member, epoch, said);
    let mut response = broker.ask(newest::<ShareFetchRequest>(), &request).await;
    assert_eq!(response.error_code, ErrorCode::NONE, "{:?}", response.error_message);
    response.responses.remove(0).partitions.remove(0)
}

fn request(member: &str, epoch: i32, said: &[(i64, i64, i8)]) -> ShareFetchRequest {
    let batch = |(first_offset, last_offset, kind): &(i64, i64, i8)| AcknowledgementBatch {
        first_offset: *first_offset,
        last_offset: *last_offset,
        acknowledge_types: vec![*kind],
    };
    let acknowledgement_batches = said.iter().map(batch).collect();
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

/// The last request of a member.
async fn leave(broker: &Broker, member: &str) -> ErrorCode {
    let last = ShareAcknowledgeRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(member.into()),
        share_session_epoch: -1,
        ..ShareAcknowledgeRequest::default()
    };
    broker.ask(newest::<ShareAcknowledgeRequest>(), &last).await.error_code
}

/// First and last offset of what a member has now, with the count of deliveries.
fn acquired(partition: &PartitionData) -> Vec<(i64, i64, i16)> {
    let acquired = partition.acquired_records.iter();
    acquired.map(|run| (run.first_offset, run.last_offset, run.delivery_count)).collect()
}

#[tokio::test]
async fn members_share_a_partition_and_a_new_leader_goes_on() {
    let broker = start().await;
    produce(&broker, 3).await;
    produce(&broker, 2).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 2, 1)]);
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(3, 4, 1)]);
    let next = fetch(&broker, "a", 1, &[(0, 1, ACCEPT), (2, 2, RELEASE)]).await;
    assert_eq!(next.acknowledge_error_code, ErrorCode::NONE);
    assert_eq!(acquired(&next), [(2, 2, 2)], "it was given back");
    for (kind, records) in [("Accept", 2), ("Release", 1), ("Reject", 0)] {
        let counted = "kafka_server_sharegroupmetrics_recordacknowledgements_total";
        let counted = format!("{counted}{{ackType=\"{kind}\"}} {records}");
        assert!(broker.node.metrics().lines().any(|line| line == counted), "{counted}");
    }
    let broker = broker.killed().await;
    assert_eq!(acquired(&fetch(&broker, "c", 0, &[]).await), [(2, 2, 2)]);
    assert_eq!(acquired(&fetch(&broker, "c", 1, &[]).await), [(3, 4, 1)]);
}

#[tokio::test]
async fn members_are_sent_away_from_a_leader_whose_disk_has_failed() {
    let broker = start().await;
    produce(&broker, 1).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(0, 0, 1)]);
    for replica in broker.node.replicas.partitions.all() {
        replica.dir().take_offline(&std::io::Error::other("broken"));
    }
    for (member, epoch) in [("a", 1), ("b", 0)] {
        let refusal = fetch(&broker, member, epoch, &[]).await.error_code;
        assert_eq!(refusal, ErrorCode::NOT_LEADER_OR_FOLLOWER, "{member}");
    }
}

#[tokio::test]
async fn a_group_that_reads_what_is_committed_gets_no_other_records() {
    let broker = start().await;
    coordinate_transactions(&broker).await;
    let isolation = ConfigRecord {
        resource_type: GROUPS,
        resource_name: GROUP.to_owned(),
        name: "share.isolation.level".to_owned(),
        value: Some("read_committed".to_owned()),
    };
    broker.apply(vec![isolation.into()]).await;
    // Each transaction takes two offsets: its record and its marker.
    for result in [ABORT, COMMIT] {
        let producer = begin_transaction(&broker).await;
        end_transaction(&broker, producer, result).await;
    }
    let open = begin_transaction(&broker).await;
    assert_eq!(acquired(&fetch(&broker, "a", 0, &[]).await), [(2, 2, 1)]);
    let brief = ShareFetchRequest { max_wait_ms: 50, ..request("a", 1, &[]) };
    let answer = broker.ask(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(answer.error_code, ErrorCode::NONE);
    let mut partitions = answer.responses.iter().flat_map(|topic| &topic.partitions);
    assert!(partitions.all(|it| it.acquired_records.is_empty()), "it is open: {answer:?}");
    end_transaction(&broker, open, COMMIT).await;
    assert_eq!(acquired(&fetch(&broker, "a", 2, &[]).await), [(4, 4, 1)]);
}

#[tokio::test]
async fn records_that_a_member_had_for_too_long_are_counted() {
    let broker = start().await;
    let brief = ConfigRecord {
        resource_type: GROUPS,
        resource_name: GROUP.to_owned(),
        name: "share.record.lock.duration.ms".to_owned(),
        value: Some("100".to_owned()),
    };
    broker.apply(vec![brief.into()]).await;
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
    for _ in 0..1_000 {
        if broker.node.metrics().lines().any(|line| line == expected) {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("the metrics do not have {expected}");
}

#[tokio::test]
async fn the_metrics_say_how_many_records_are_left() {
    let broker = start().await;
    loaded(&broker).await;
    let partition = AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 0 };
    let topic = AlterShareGroupOffsetsRequestTopic {
        topic_name: TOPIC.into(),
        partitions: vec![partition],
    };
    let begin = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: vec![topic] };
    let begun = broker.ask(newest::<AlterShareGroupOffsetsRequest>(), &begin).await;
    assert_eq!(begun.responses[0].partitions[0].error_code, ErrorCode::NONE);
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
async fn who_waits_for_more_than_an_answer_holds_gets_a_full_one_at_once() {
    let broker = start().await;
    // More than 800 KB each.
    produce(&broker, 60_000).await;
    produce(&broker, 60_000).await;
    let greedy = ShareFetchRequest { min_bytes: 2 << 20, ..request("a", 0, &[]) };
    let answer = broker.ask(newest::<ShareFetchRequest>(), &greedy);
    let answer = tokio::time::timeout(Duration::from_secs(30), answer).await;
    let answer = answer.expect("no need to wait for a minute");
    assert_eq!(acquired(&answer.responses[0].partitions[0]), [(0, 59_999, 1)]);
}

#[tokio::test]
async fn who_fetches_too_much_gets_its_records_and_is_throttled() {
    let broker = start().await;
    produce(&broker, 1).await;
    produce(&broker, 1).await;
    // One batch is more than the quota allows in its whole window.
    let limit = ClientQuotaRecord {
        entity: vec![EntityData { entity_type: quota::CLIENT_ID.into(), entity_name: None }],
        key: quota::CONSUMER_BYTE_RATE.into(),
        value: 1.0,
        remove: false,
    };
    broker.apply(vec![limit.into()]).await;
    let version = newest::<ShareFetchRequest>();
    let first = broker.ask(version, &request("a", 0, &[])).await;
    assert_eq!(acquired(&first.responses[0].partitions[0]), [(0, 0, 1)]);
    assert_eq!(first.throttle_time_ms, 0, "it has to be sent some time");
    let next = broker.ask(version, &request("a", 1, &[(0, 0, ACCEPT)])).await;
    assert_eq!(acquired(&next.responses[0].partitions[0]), [(1, 1, 1)], "they are locked for it");
    assert!(next.throttle_time_ms > 1_000, "{next:?}");
}

#[tokio::test]
async fn an_answer_leaves_records_of_many_partitions_to_the_next() {
    let broker = start().await;
    let (name, topic_id, partitions) = ("wide", Uuid([5; 16]), 70);
    broker.apply(records::topic(name, topic_id, partitions, &[NODE])).await;
    for partition in 0..partitions {
        let state = NewState { partition, state_epoch: 1, start_offset: 0 };
        initialize_in(&broker, topic_id, state).await;
    }
    let asked = (0..partitions).map(|partition_index| FetchPartition {
        partition_index,
        acknowledgement_batches: Vec::new(),
    });
    // All partitions are loaded while there is nothing to get.
    let mut next = ShareFetchRequest {
        max_wait_ms: 500,
        max_records: 1_000,
        topics: vec![FetchTopic { topic_id, partitions: asked.collect() }],
        ..request("a", 0, &[])
    };
    assert!(broker.ask(newest::<ShareFetchRequest>(), &next).await.responses.is_empty());
    for partition in 0..partitions {
        produce_to(&broker, (name, topic_id, partition), 1).await;
    }
    next.topics.clear();
    let mut found = Vec::new();
    while i32::try_from(found.len()).unwrap() < partitions {
        next.share_session_epoch += 1;
        let answer = broker.ask(newest::<ShareFetchRequest>(), &next).await;
        assert_eq!(answer.error_code, ErrorCode::NONE);
        let with_records = answer.responses.iter().flat_map(|topic| &topic.partitions);
        let with_records: Vec<i32> = with_records.map(|it| it.partition_index).collect();
        assert!(with_records.len() <= 64, "each has an open file");
        found.extend(with_records);
    }
    found.sort_unstable();
    assert!(found.into_iter().eq(0..partitions));
}

#[tokio::test]
async fn a_fetch_ends_with_the_first_loaded_partitions_that_reach_min_bytes() {
    // Each partition has one batch of between 1,000 and 2,000 bytes.
    for (min_bytes, expected) in [(1, 1), (2_000, 2)] {
        let broker = start().await;
        let (name, topic_id) = ("cold", Uuid([5; 16]));
        broker.apply(records::topic(name, topic_id, 3, &[NODE])).await;
        for partition in 0..3 {
            let state = NewState { partition, state_epoch: 1, start_offset: 0 };
            initialize_in(&broker, topic_id, state).await;
            produce_to(&broker, (name, topic_id, partition), 100).await;
        }
        let asked = (0..3).map(|partition_index| FetchPartition {
            partition_index,
            acknowledgement_batches: Vec::new(),
        });
        let mut next = ShareFetchRequest {
            min_bytes,
            max_records: 1_000,
            topics: vec![FetchTopic { topic_id, partitions: asked.collect() }],
            ..request("a", 0, &[])
        };
        let mut counts = Vec::new();
        while counts.iter().sum::<usize>() < 3 {
            let response = broker.ask(newest::<ShareFetchRequest>(), &next).await;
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
async fn only_its_member_acknowledges_a_record() {
    let broker = start().await;
    produce(&broker, 1).await;
    produce(&broker, 1).await;
    fetch(&broker, "a", 0, &[]).await;
    fetch(&broker, "b", 0, &[]).await;
    produce(&broker, 1).await;
    let refused = fetch(&broker, "b", 1, &[(0, 0, ACCEPT)]).await;
    assert_eq!(refused.acknowledge_error_code, ErrorCode::INVALID_RECORD_STATE);
    assert_eq!((refused.error_code, acquired(&refused)), (ErrorCode::NONE, vec![(2, 2, 1)]));
}

#[tokio::test]
async fn a_member_that_leaves_gives_its_records_back() {
    let broker = start().await;
    produce(&broker, 2).await;
    fetch(&broker, "a", 0, &[]).await;
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(0, 1, 2)]);
    assert_eq!(leave(&broker, "a").await, ErrorCode::SHARE_SESSION_NOT_FOUND);
}

#[tokio::test]
async fn a_member_that_was_there_for_a_moment_leaves_nothing_behind() {
    let broker = start().await;
    produce(&broker, 3).await;
    let brief = ShareFetchRequest { max_wait_ms: 0, ..request("a", 0, &[]) };
    let answer = broker.ask(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(answer.error_code, ErrorCode::NONE);
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    // The partition may be loaded only now, when an administrator sets its offset.
    tokio::time::sleep(Duration::from_millis(50)).await;
    initialize(&broker, 2, 2).await;
    assert_eq!(acquired(&fetch(&broker, "b", 0, &[]).await), [(2, 2, 1)]);
}

#[tokio::test]
async fn a_partition_that_cannot_be_loaded_goes_with_its_last_member() {
    let broker = start().await;
    let mut brief = ShareFetchRequest { max_wait_ms: 0, ..request("a", 0, &[]) };
    // The group has not begun there.
    brief.topics[0].partitions[0].partition_index = 1;
    let answer = broker.ask(newest::<ShareFetchRequest>(), &brief).await;
    assert_eq!(answer.error_code, ErrorCode::NONE);
    assert_eq!(leave(&broker, "a").await, ErrorCode::NONE);
    for _ in 0..1_000 {
        if broker.node.coordinators.share_partitions.is_empty() {
            return;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("clients can make the broker keep more and more");
}

#[tokio::test]
async fn an_unknown_partition_does_not_end_the_wait_of_a_member() {
    let broker = start().await;
    let mut request = request("a", 0, &[]);
    let unknown = FetchPartition { partition_index: 9, acknowledgement_batches: Vec::new() };
    request.topics[0].partitions.push(unknown);
    let later = async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        produce(&broker, 1).await;
    };
    let (answer, ()) = tokio::join!(broker.ask(newest::<ShareFetchRequest>(), &request), later);
    let partitions = &answer.responses[0].partitions;
    let codes: Vec<_> = partitions.iter().map(|partition| partition.error_code).collect();
    assert_eq!(codes, [ErrorCode::NONE, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION]);
    assert_eq!(acquired(&partitions[0]), [(0, 0, 1)]);
}

#[tokio::test]
async fn a_member_hears_that_another_broker_leads() {
    let broker = start().await;
    produce(&broker, 1).await;
    fetch(&broker, "a", 0, &[]).await;
    let moved = MetadataRecord::PartitionChange(PartitionChangeRecord {
        partition_id: 0,
        topic_id: TOPIC_ID,
        leader: OTHER_NODE,
        ..PartitionChangeRecord::default()
    });
    broker.apply(vec![moved]).await;
    let refused = fetch(&broker, "a", 1, &[(0, 0, ACCEPT)]).await;
    let moved = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    assert_eq!((refused.acknowledge_error_code, refused.error_code), (moved, moved));
    assert_eq!(refused.current_leader.leader_id, OTHER_NODE);
}
