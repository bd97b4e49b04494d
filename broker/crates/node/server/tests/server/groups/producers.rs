//! Transactional producers: responses, and the visibility of their records and offsets.

use std::time::Duration;

use barnabas_coordinators::OFFSETS_TOPIC;
use barnabas_metadata::link::{LinkedTopic, TopicAccess};
use barnabas_net::ListenerRole;
use barnabas_records::{BatchOptions, Batches, ProducerFields};
use barnabas_registry_api::Settings;
use barnabas_server::http_api::HttpListeners;
use barnabas_transactions::Producer;
use barnabas_wire::api::add_offsets_to_txn::AddOffsetsToTxnRequest;
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnTopic,
};
use barnabas_wire::api::describe_transactions::DescribeTransactionsRequest;
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::fetch::FetchRequest;
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::list_offsets::ListOffsetsRequest;
use barnabas_wire::api::list_transactions::ListTransactionsRequest;
use barnabas_wire::api::produce::ProduceRequest;
use barnabas_wire::api::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use barnabas_wire::{ErrorCode, Records, Uuid};
use futures::future::join_all;

use super::broker::{self, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, fetch_response, wait_until_loaded};
use crate::support::{Broker, SOON, poll, records, requests, until};

const ID: &str = "payments";
pub(super) const COMMIT: bool = true;
pub(super) const ABORT: bool = false;
const TIMEOUT_MS: i32 = 60_000;
const STATE_ID: Uuid = Uuid([4; 16]);
const STATE_PARTITIONS: i32 = 2;

/// The versions of the requests of a client, before and after KIP-890.
#[derive(Clone, Copy)]
pub(super) struct Versions {
    produce: i16,
    end: i16,
    offsets: i16,
}

pub(super) const V1: Versions = Versions { produce: 9, end: 3, offsets: 3 };
const V2: Versions = Versions { produce: 12, end: 5, offsets: 6 };

/// A broker that coordinates all transactions.
async fn start() -> Broker {
    let broker = broker::start().await;
    coordinate_transactions(&broker).await;
    broker
}

/// Makes a broker the coordinator of all transactions.
pub(super) async fn coordinate_transactions(broker: &Broker) {
    broker
        .commit(&records::topic("__transaction_state", STATE_ID, STATE_PARTITIONS, &[NODE]))
        .await;
    wait_until_loaded(broker).await;
}

/// Begins a transaction with a record in partition 0.
pub(super) async fn begin_transaction(broker: &Broker) -> Producer {
    let producer = init(broker).await;
    assert_eq!(produce(broker, V2, producer, 0).await, ErrorCode::NONE);
    producer
}

/// Ends a transaction, and waits for its marker.
pub(super) async fn end_transaction(broker: &Broker, producer: Producer, committed: bool) {
    end(broker, V2, producer, committed).await.unwrap();
    ended(broker).await;
}

/// Retries while the error is retriable.
pub(super) async fn with_retries<T>(
    call: impl AsyncFn() -> Result<T, ErrorCode>,
) -> Result<T, ErrorCode> {
    let is_final = |result: &Result<T, ErrorCode>| !matches!(result, Err(it) if it.is_retriable());
    poll(SOON, "a final response", async || Some(call().await).filter(is_final)).await
}

async fn init_once(broker: &Broker, timeout_ms: i32) -> Result<Producer, ErrorCode> {
    let request = requests::init_producer_id(ID, timeout_ms);
    let response = broker.call(5, &request).await;
    let producer = Producer { id: response.producer_id, epoch: response.producer_epoch };
    if response.error_code == ErrorCode::NONE { Ok(producer) } else { Err(response.error_code) }
}

pub(super) async fn init(broker: &Broker) -> Producer {
    with_retries(async || init_once(broker, TIMEOUT_MS).await).await.unwrap()
}

fn produce_request(broker: &Broker, producer: Producer, base_sequence: i32) -> ProduceRequest {
    let producer = ProducerFields { id: producer.id, epoch: producer.epoch, base_sequence };
    let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
    let records = requests::record(options, broker.now_ms(), None, Some(b"paid")).to_bytes();
    let request = requests::produce(TOPIC, Uuid::ZERO, 0, records);
    ProduceRequest { transactional_id: Some(ID.into()), ..request }
}

/// Produces a record to partition 0.
async fn produce(
    broker: &Broker,
    versions: Versions,
    producer: Producer,
    sequence: i32,
) -> ErrorCode {
    let request = produce_request(broker, producer, sequence);
    let response = broker.call(versions.produce, &request).await;
    response.responses[0].partition_responses[0].error_code
}

pub(super) async fn end(
    broker: &Broker,
    versions: Versions,
    producer: Producer,
    committed: bool,
) -> Result<Producer, ErrorCode> {
    let request = EndTxnRequest {
        transactional_id: ID.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        committed,
    };
    let response = broker.call(versions.end, &request).await;
    let next = Producer { id: response.producer_id, epoch: response.producer_epoch };
    if response.error_code == ErrorCode::NONE { Ok(next) } else { Err(response.error_code) }
}

/// Returns the end offset of partition 0 at an isolation level.
async fn end_offset(broker: &Broker, isolation_level: i8) -> i64 {
    offset_at(broker, isolation_level, -1).await.1
}

/// Looks up an offset of partition 0 by timestamp.
async fn offset_at(broker: &Broker, isolation_level: i8, timestamp: i64) -> (ErrorCode, i64) {
    let request =
        ListOffsetsRequest { isolation_level, ..requests::list_offsets(TOPIC, timestamp) };
    let found = broker.call(7, &request).await.topics.remove(0).partitions.remove(0);
    (found.error_code, found.offset)
}

/// Waits until the last stable offset reaches the high watermark.
async fn stable(broker: &Broker) -> i64 {
    poll(SOON, "the end of the transaction", async || {
        let stable = end_offset(broker, 1).await;
        (stable == end_offset(broker, 0).await).then_some(stable)
    })
    .await
}

pub(super) async fn add_partition(broker: &Broker, producer: Producer, topic: &str) -> ErrorCode {
    let topic = AddPartitionsToTxnTopic { name: topic.into(), partitions: vec![0] };
    let request = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: ID.into(),
        v3_and_below_producer_id: producer.id,
        v3_and_below_producer_epoch: producer.epoch,
        v3_and_below_topics: vec![topic],
        ..AddPartitionsToTxnRequest::default()
    };
    let response = broker.call(3, &request).await;
    response.results_by_topic_v3_and_below[0].results_by_partition[0].partition_error_code
}

/// The state of the transactional id, once all partitions have their markers.
pub(super) async fn ended(broker: &Broker) -> String {
    let request = DescribeTransactionsRequest { transactional_ids: vec![ID.into()] };
    poll(SOON, "the markers", async || {
        let described = broker.call(0, &request).await.transaction_states.remove(0);
        let is_loaded = described.error_code == ErrorCode::NONE;
        Some(described.transaction_state).filter(|state| is_loaded && !state.starts_with("Prepare"))
    })
    .await
}

#[tokio::test]
async fn finds_transaction_coordinator() {
    let broker = start().await;
    let request = FindCoordinatorRequest { key_type: 1, ..requests::find_coordinator(ID) };
    let found = broker.call(4, &request).await.coordinators.remove(0);
    assert_eq!((found.error_code, found.node_id), (ErrorCode::NONE, NODE));
}

#[tokio::test]
async fn late_end_on_abandoned_connection_spares_next_transaction() {
    let broker = start().await;
    let abandoned = broker.local("PLAINTEXT", ListenerRole::Broker);
    let producer = init(&broker).await;
    assert_eq!(add_partition(&broker, producer, TOPIC).await, ErrorCode::NONE);
    let commit = EndTxnRequest {
        transactional_id: ID.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        committed: COMMIT,
    };
    let current = broker.local("PLAINTEXT", ListenerRole::Broker);
    assert_eq!(current.call(V1.end, &commit).await.error_code, ErrorCode::NONE);
    assert_eq!(ended(&broker).await, "CompleteCommit");
    let topic = AddPartitionsToTxnTopic { name: TOPIC.into(), partitions: vec![0] };
    let begin = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: ID.into(),
        v3_and_below_producer_id: producer.id,
        v3_and_below_producer_epoch: producer.epoch,
        v3_and_below_topics: vec![topic],
        ..AddPartitionsToTxnRequest::default()
    };
    abandoned.call(3, &begin).await;
    assert_eq!(ended(&broker).await, "CompleteCommit");
    current.call(3, &begin).await;
    let late = abandoned.call(V1.end, &commit).await;
    assert_eq!(late.error_code, ErrorCode::CONCURRENT_TRANSACTIONS);
    assert_eq!(ended(&broker).await, "Ongoing");
}

/// The first batch waits for the coordinator. A client sends the next ones meanwhile.
#[tokio::test]
async fn appends_pipelined_batches_in_order() {
    let broker = start().await;
    let mut producer = init(&broker).await;
    for (round, result) in [COMMIT, ABORT, COMMIT].into_iter().enumerate() {
        ended(&broker).await;
        let before = stable(&broker).await;
        let batches = (0..5).map(|sequence| produce(&broker, V2, producer, sequence));
        assert_eq!(join_all(batches).await, [ErrorCode::NONE; 5], "round {round}");
        assert_eq!(end_offset(&broker, 1).await, before, "nothing is committed yet");
        assert_eq!(end_offset(&broker, 0).await, before + 5);
        let next = end(&broker, V2, producer, result).await.unwrap();
        assert_eq!(next, Producer { epoch: producer.epoch + 1, ..producer });
        assert_eq!(stable(&broker).await, before + 6, "with the marker");
        producer = next;
    }
}

#[tokio::test]
async fn end_of_transaction_completes_fetch_that_lacks_its_bytes() {
    for committed in [COMMIT, ABORT] {
        let broker = start().await;
        let producer = init(&broker).await;
        for sequence in 0..5 {
            assert_eq!(produce(&broker, V2, producer, sequence).await, ErrorCode::NONE);
        }
        // More bytes than the marker has, and fewer than the records.
        let request = FetchRequest {
            isolation_level: 1,
            min_bytes: 300,
            max_wait_ms: i32::MAX,
            ..requests::fetch(TOPIC, TOPIC_ID, &[(0, 0)])
        };
        let consumer = broker.local("PLAINTEXT", ListenerRole::Broker);
        let fetch = tokio::time::timeout(SOON, consumer.call(13, &request));
        let (response, ()) = tokio::join!(fetch, async {
            let waiters = &broker.node.replicas.partitions.waiters;
            until("a delayed fetch", async || waiters.len().0 == 1).await;
            end_transaction(&broker, producer, committed).await;
        });
        let found = response.unwrap().responses.remove(0).partitions.remove(0);
        let Some(Records::Inline(records)) = found.records else { panic!("no records") };
        let offsets = Batches::new(records).map(|batch| batch.unwrap().header.base_offset);
        assert_eq!((Vec::from_iter(offsets), found.last_stable_offset), (Vec::from_iter(0..6), 6));
        assert_eq!(found.aborted_transactions.unwrap_or_default().len(), usize::from(!committed));
    }
}

#[tokio::test]
async fn timestamp_lookup_hides_open_transaction() {
    let broker = start().await;
    let producer = init(&broker).await;
    assert_eq!(produce(&broker, V2, producer, 0).await, ErrorCode::NONE);
    assert_eq!(offset_at(&broker, 1, 0).await, (ErrorCode::NONE, -1));
    assert_eq!(
        offset_at(&broker, 0, 0).await,
        (ErrorCode::NONE, 0),
        "read_uncommitted sees the record"
    );
    end(&broker, V2, producer, COMMIT).await.unwrap();
    stable(&broker).await;
    assert_eq!(offset_at(&broker, 1, 0).await, (ErrorCode::NONE, 0));
}

#[tokio::test]
async fn old_client_must_add_partition_first() {
    let broker = start().await;
    let producer = init(&broker).await;
    assert_eq!(produce(&broker, V1, producer, 0).await, ErrorCode::INVALID_TXN_STATE);
    assert_eq!(add_partition(&broker, producer, TOPIC).await, ErrorCode::NONE);
    assert_eq!(produce(&broker, V1, producer, 0).await, ErrorCode::NONE);
    assert_eq!(produce(&broker, V1, producer, 1).await, ErrorCode::NONE);
    end(&broker, V1, producer, COMMIT).await.unwrap();
    assert_eq!(stable(&broker).await, 3);
    assert_eq!(ended(&broker).await, "CompleteCommit");
    assert_eq!(produce(&broker, V1, producer, 2).await, ErrorCode::INVALID_TXN_STATE);
}

#[tokio::test]
async fn rejects_adding_offsets_topic_directly() {
    let broker = start().await;
    let producer = init(&broker).await;
    let rejected = add_partition(&broker, producer, OFFSETS_TOPIC).await;
    assert_eq!(rejected, ErrorCode::TOPIC_AUTHORIZATION_FAILED);
}

#[tokio::test]
async fn new_producer_fences_previous_producer() {
    let broker = start().await;
    let first = init(&broker).await;
    assert_eq!(produce(&broker, V2, first, 0).await, ErrorCode::NONE);
    let rejected = init_once(&broker, TIMEOUT_MS).await;
    assert_eq!(rejected, Err(ErrorCode::CONCURRENT_TRANSACTIONS));
    let second = init(&broker).await;
    assert_eq!(second, Producer { epoch: first.epoch + 2, ..first });
    assert_eq!(stable(&broker).await, 2);
    assert_eq!(produce(&broker, V2, first, 1).await, ErrorCode::INVALID_PRODUCER_EPOCH);
    assert_eq!(end(&broker, V2, first, COMMIT).await, Err(ErrorCode::PRODUCER_FENCED));
    assert_eq!(end(&broker, V1, first, COMMIT).await, Err(ErrorCode::PRODUCER_FENCED));
    assert_eq!(produce(&broker, V2, second, 0).await, ErrorCode::NONE);
}

#[tokio::test]
async fn completes_committed_transaction_after_restart() {
    let broker = start().await;
    let producer = init(&broker).await;
    assert_eq!(produce(&broker, V2, producer, 0).await, ErrorCode::NONE);
    end(&broker, V2, producer, COMMIT).await.unwrap();
    let broker = broker.crash_and_restart().await;
    let retry_result = with_retries(async || end(&broker, V2, producer, COMMIT).await).await;
    assert_eq!(retry_result, Ok(Producer { epoch: producer.epoch + 1, ..producer }));
    assert_eq!(ended(&broker).await, "CompleteCommit");
    assert_eq!(end_offset(&broker, 1).await, end_offset(&broker, 0).await);
}

#[tokio::test]
async fn aborts_timed_out_transaction() {
    let broker = start().await;
    let producer = with_retries(async || init_once(&broker, 100).await).await.unwrap();
    assert_eq!(produce(&broker, V2, producer, 0).await, ErrorCode::NONE);
    assert_eq!(stable(&broker).await, 2);
    let late = with_retries(async || end(&broker, V2, producer, COMMIT).await).await;
    assert_eq!(late, Err(ErrorCode::PRODUCER_FENCED));
    assert_eq!(ended(&broker).await, "CompleteAbort");
    let too_long = init_once(&broker, i32::MAX).await;
    assert_eq!(too_long, Err(ErrorCode::INVALID_TRANSACTION_TIMEOUT));
}

#[tokio::test]
async fn offsets_become_visible_on_commit() {
    for versions in [V1, V2] {
        let broker = start().await;
        let mut producer = init(&broker).await;
        for (result, offset, expected) in [(COMMIT, 9, 9), (ABORT, 20, 9)] {
            ended(&broker).await;
            if versions.offsets == V1.offsets {
                let request = AddOffsetsToTxnRequest {
                    transactional_id: ID.into(),
                    producer_id: producer.id,
                    producer_epoch: producer.epoch,
                    group_id: GROUP.into(),
                };
                let rejected = commit_offset(&broker, versions, producer, offset).await;
                assert_eq!(rejected, ErrorCode::INVALID_TXN_STATE);
                assert_eq!(broker.call(3, &request).await.error_code, ErrorCode::NONE);
            }
            let committed = commit_offset(&broker, versions, producer, offset).await;
            assert_eq!(committed, ErrorCode::NONE);
            let unstable = fetch_response(&broker, GROUP, true).await.topics.remove(0);
            assert_eq!(unstable.partitions[0].error_code, ErrorCode::UNSTABLE_OFFSET_COMMIT);
            let next = end(&broker, versions, producer, result).await.unwrap();
            if versions.end == V2.end {
                producer = next;
            }
            assert_eq!(committed_offset(&broker).await, expected);
        }
    }
}

#[tokio::test]
async fn offset_commit_reports_errors_by_topic_id() {
    let broker = broker::loaded().await;
    let expected = [
        (Uuid([99; 16]), ErrorCode::UNKNOWN_TOPIC_ID),
        (TOPIC_ID, ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
    ];
    let topics = expected.map(|(topic_id, _)| TxnOffsetCommitRequestTopic {
        name: String::new(),
        topic_id,
        partitions: vec![TxnOffsetCommitRequestPartition {
            partition_index: 9,
            ..Default::default()
        }],
    });
    let request = TxnOffsetCommitRequest {
        transactional_id: ID.into(),
        group_id: GROUP.into(),
        topics: topics.into(),
        ..TxnOffsetCommitRequest::default()
    };
    let topics = broker.call(6, &request).await.topics;
    let errors = topics.iter().map(|topic| (topic.topic_id, topic.partitions[0].error_code));
    assert_eq!(errors.collect::<Vec<_>>(), expected);
}

async fn commit_offset(
    broker: &Broker,
    versions: Versions,
    producer: Producer,
    committed_offset: i64,
) -> ErrorCode {
    let partition = TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() };
    let request = TxnOffsetCommitRequest {
        transactional_id: ID.into(),
        group_id: GROUP.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        topics: vec![TxnOffsetCommitRequestTopic {
            topic_id: TOPIC_ID,
            name: TOPIC.into(),
            partitions: vec![partition],
        }],
        ..TxnOffsetCommitRequest::default()
    };
    broker.call(versions.offsets, &request).await.topics[0].partitions[0].error_code
}

/// The offset of the group, as soon as it is stable.
async fn committed_offset(broker: &Broker) -> i64 {
    let fetch = async || {
        let found = fetch_response(broker, GROUP, true).await.topics.remove(0);
        let partition = &found.partitions[0];
        let is_stable = partition.error_code == ErrorCode::NONE;
        if is_stable { Ok(partition.committed_offset) } else { Err(partition.error_code) }
    };
    with_retries(fetch).await.unwrap()
}

/// KAFKA-21181: leadership has moved, but the coordinator has not processed the change yet.
#[tokio::test]
async fn replaced_coordinator_returns_not_coordinator() {
    let broker = start().await;
    let unknown_producer = Producer { id: 99, epoch: 0 };
    let unknown = with_retries(async || end(&broker, V2, unknown_producer, COMMIT).await).await;
    assert_eq!(unknown, Err(ErrorCode::INVALID_PRODUCER_ID_MAPPING));
    let moved = (0..STATE_PARTITIONS).map(|it| records::leader(STATE_ID, it, OTHER_NODE).into());
    let (next, changes) =
        records::replay(&broker.node.cluster.image.load(), &Vec::from_iter(moved));
    broker.node.replicas.partitions.apply(&next, &changes).await;
    let late = end(&broker, V2, unknown_producer, COMMIT).await;
    assert_eq!(late, Err(ErrorCode::NOT_COORDINATOR));
}

/// CVE-2018-17196: omitting the transactional ID must not bypass its authorization.
#[tokio::test]
async fn transactional_produce_requires_transactional_id() {
    let broker = start().await;
    let producer = init(&broker).await;
    let request =
        ProduceRequest { transactional_id: None, ..produce_request(&broker, producer, 0) };
    let response = broker.call(V2.produce, &request).await;
    let error = response.responses[0].partition_responses[0].error_code;
    assert_eq!(error, ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
}

#[tokio::test]
async fn rejects_request_with_multiple_transactional_producers() {
    let broker = start().await;
    let producer = init(&broker).await;
    let others = [
        Producer { id: producer.id + 1, ..producer },
        Producer { epoch: producer.epoch + 1, ..producer },
    ];
    for other in others {
        let mut request = produce_request(&broker, producer, 0);
        let mut second = produce_request(&broker, other, 0).topic_data.remove(0).partition_data;
        second[0].index = 1;
        request.topic_data[0].partition_data.extend(second);
        let response = broker.call(V2.produce, &request).await;
        let partitions = response.responses[0].partition_responses.iter();
        let errors: Vec<ErrorCode> = partitions.map(|partition| partition.error_code).collect();
        assert_eq!(errors, [ErrorCode::INVALID_PRODUCER_ID_MAPPING; 2], "{other:?}");
    }
    assert_eq!(end_offset(&broker, 0).await, 0, "nothing is appended");
}

/// How many transactional ids match a pattern.
async fn listed(broker: &Broker, pattern: &str) -> Result<usize, ErrorCode> {
    let request = ListTransactionsRequest {
        transactional_id_pattern: Some(pattern.into()),
        ..ListTransactionsRequest::default()
    };
    let response = broker.call(2, &request).await;
    let count = response.transaction_states.len();
    if response.error_code == ErrorCode::NONE { Ok(count) } else { Err(response.error_code) }
}

#[tokio::test]
async fn lists_transactions_by_size_limited_pattern() {
    let broker = start().await;
    init(&broker).await;
    for (pattern, count) in [("", 1), ("pay.*", 1), ("pay", 0)] {
        let found = with_retries(async || listed(&broker, pattern).await).await;
        assert_eq!(found, Ok(count), "{pattern}");
    }
    for pattern in ["(", "(a{1000}){1000}"] {
        let rejected = listed(&broker, pattern).await;
        assert_eq!(rejected, Err(ErrorCode::INVALID_REGULAR_EXPRESSION), "{pattern}");
    }
}

async fn link(broker: &Broker, topic_id: Uuid, access: TopicAccess) {
    broker.commit(&[LinkedTopic { topic_id, access, ..LinkedTopic::default() }.record()]).await;
}

#[tokio::test]
async fn registry_rejects_producers_during_cutover() {
    let (broker, id) = (start().await, Uuid([5; 16]));
    let (_stop, stopped) = tokio::sync::watch::channel(false);
    let access = HttpListeners::new(&broker.node, stopped).cluster_access();
    broker.node.enable_schema_registry(Settings { takeover: false, max_bytes: 1 << 20 }, access);
    broker.commit(&records::topic("_schemas", id, 1, &[NODE])).await;
    link(&broker, id, TopicAccess::Sealing).await;
    let mut request = produce_request(&broker, init(&broker).await, 0);
    request.topic_data[0].name = "_schemas".into();
    let topic = broker.call(V2.produce, &request).await.responses.remove(0);
    assert_eq!(topic.partition_responses[0].error_code, ErrorCode::POLICY_VIOLATION);
}

#[tokio::test]
async fn transactions_exclude_linked_topic_until_release() {
    let broker = start().await;
    let producer = init(&broker).await;
    let retriable = (ErrorCode::COORDINATOR_LOAD_IN_PROGRESS, ErrorCode::NOT_ENOUGH_REPLICAS);
    for (access, expected) in [
        (TopicAccess::Claiming, retriable),
        (TopicAccess::Mirroring, (ErrorCode::POLICY_VIOLATION, ErrorCode::POLICY_VIOLATION)),
        (TopicAccess::Sealing, retriable),
        (TopicAccess::Released, (ErrorCode::NONE, ErrorCode::NONE)),
    ] {
        assert_eq!(ended(&broker).await, "Empty");
        link(&broker, TOPIC_ID, access).await;
        let added = add_partition(&broker, producer, TOPIC).await;
        assert_eq!((added, produce(&broker, V2, producer, 0).await), expected, "{access}");
    }
}

#[tokio::test]
async fn transaction_ends_without_marker_in_copy() {
    let broker = start().await;
    let producer = init(&broker).await;
    assert_eq!(add_partition(&broker, producer, TOPIC).await, ErrorCode::NONE);
    link(&broker, TOPIC_ID, TopicAccess::Mirroring).await;
    end(&broker, V1, producer, COMMIT).await.unwrap();
    assert_eq!(ended(&broker).await, "CompleteCommit");
    assert_eq!(end_offset(&broker, 0).await, 0);
}

#[tokio::test]
async fn marker_waits_for_failed_claim() {
    let broker = start().await;
    let producer = begin_transaction(&broker).await;
    link(&broker, TOPIC_ID, TopicAccess::Claiming).await;
    end(&broker, V2, producer, COMMIT).await.unwrap();
    for _ in 0..100 {
        assert_eq!(end_offset(&broker, 0).await, 1);
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    broker.commit(&[LinkedTopic::removal(TOPIC_ID)]).await;
    assert_eq!(stable(&broker).await, 2);
}
