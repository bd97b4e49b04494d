//! Late markers, responses and verifications, for producers that keep their epoch.

use std::time::Duration;

use barnabas_coordinators::TxnOperation;
use barnabas_metadata::record::RegisterBrokerRecord;
use barnabas_server::access::{Operation, ResourceType};
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::api::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnResult,
    AddPartitionsToTxnTopic,
};
use barnabas_wire::api::end_txn::EndTxnRequest;
use barnabas_wire::api::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use barnabas_wire::api::write_txn_markers::{
    MarkerTarget, WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopic, WritableTxnMarkerTopicResult, WriteTxnMarkersRequest,
    WriteTxnMarkersResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, committed};
use super::peers::{Received, Requests, THIRD_NODE, with_peers};
use super::producers::{COMMIT, V1, add_partition, end, ended, init, with_retries};
use crate::support::{Broker, records, replica, requests};

const REMOTE: &str = "remote";
const REMOTE_ID: Uuid = Uuid([3; 16]);

/// A coordinator with one shard and a commit marker in flight to [`OTHER_NODE`].
async fn committing() -> (Broker, Requests, Producer, Received) {
    let (broker, mut requests) = with_peers().await;
    broker.commit(&records::topic("__transaction_state", Uuid([4; 16]), 1, &[NODE])).await;
    broker.commit(&records::topic(REMOTE, REMOTE_ID, 1, &[OTHER_NODE, THIRD_NODE])).await;
    let producer = init(&broker).await;
    assert_eq!(add_partition(&broker, producer, REMOTE).await, ErrorCode::NONE);
    end(&broker, V1, producer, COMMIT).await.unwrap();
    let first = requests.next().await;
    assert_eq!(first.to, OTHER_NODE);
    (broker, requests, producer, first)
}

/// Commits a transaction of another producer in the same partition. Returns its producer id.
async fn commit_another(broker: &Broker) -> i64 {
    let id = || "another".to_owned();
    let request = requests::init_producer_id(&id(), 60_000);
    let init = async || {
        let response = broker.call(4, &request).await;
        if response.error_code == ErrorCode::NONE { Ok(response) } else { Err(response.error_code) }
    };
    let producer_id = with_retries(init).await.unwrap().producer_id;
    let topic = AddPartitionsToTxnTopic { name: REMOTE.into(), partitions: vec![0] };
    let add = AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: id(),
        v3_and_below_producer_id: producer_id,
        v3_and_below_topics: vec![topic],
        ..AddPartitionsToTxnRequest::default()
    };
    broker.call(3, &add).await;
    let end =
        EndTxnRequest { transactional_id: id(), producer_id, producer_epoch: 0, committed: true };
    assert_eq!(broker.call(3, &end).await.error_code, ErrorCode::NONE);
    producer_id
}

async fn elect(broker: &Broker, topic_id: Uuid, leader: i32) {
    broker.commit(&[records::leader(topic_id, 0, leader).into()]).await;
}

fn only_marker(received: &Received) -> WritableTxnMarker {
    let mut markers = received.request::<WriteTxnMarkersRequest>().markers;
    assert_eq!(markers.len(), 1, "{markers:?}");
    markers.remove(0)
}

fn confirm(received: Received) {
    let partitions = vec![WritableTxnMarkerPartitionResult::default()];
    let topics = vec![WritableTxnMarkerTopicResult { name: REMOTE.into(), partitions }];
    let producer_id = only_marker(&received).producer_id;
    let markers = vec![WritableTxnMarkerResult { producer_id, topics }];
    received.respond(&WriteTxnMarkersResponse { markers });
}

#[tokio::test]
async fn does_not_resend_in_flight_marker_to_new_leader() {
    let (broker, mut requests, _, first) = committing().await;
    elect(&broker, REMOTE_ID, THIRD_NODE).await;
    let another = commit_another(&broker).await;
    let second = requests.next().await;
    assert_eq!((second.to, only_marker(&second).producer_id), (THIRD_NODE, another));
    confirm(first);
    assert_eq!(ended(&broker).await, "CompleteCommit");
}

#[tokio::test]
async fn in_flight_marker_does_not_block_other_markers() {
    let (broker, mut requests, _, _first) = committing().await;
    let another = commit_another(&broker).await;
    let second = requests.next().await;
    assert_eq!((second.to, only_marker(&second).producer_id), (OTHER_NODE, another));
}

#[tokio::test]
async fn resends_marker_immediately_when_broker_is_fenced() {
    let (broker, mut requests, producer, first) = committing().await;
    elect(&broker, REMOTE_ID, THIRD_NODE).await;
    let fenced = RegisterBrokerRecord { fenced: true, ..records::broker(OTHER_NODE, "host", 9092) };
    broker.commit(&[fenced.into()]).await;
    let second = requests.next().await;
    let retry = only_marker(&second);
    assert_eq!((second.to, retry.producer_id), (THIRD_NODE, producer.id));
    assert!(retry.sequence > only_marker(&first).sequence);
    assert_eq!(retry.targets[0].leader_epoch, 1);
    confirm(second);
    assert_eq!(ended(&broker).await, "CompleteCommit");
}

/// Sends a numbered marker to the broker. Returns whether it was appended.
async fn appends(broker: &Broker, sequence: i64, topic_id: Uuid, leader_epoch: i32) -> bool {
    let marker = WritableTxnMarker {
        producer_id: 7,
        topics: vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0] }],
        sequence,
        targets: vec![MarkerTarget { topic_id, partition_index: 0, leader_epoch }],
        ..WritableTxnMarker::default()
    };
    let replica = replica::find(&broker.node, TOPIC, 0);
    let before = replica.log.end_offset();
    let response = broker.call(2, &WriteTxnMarkersRequest { markers: vec![marker] }).await;
    let is_appended = replica.log.end_offset() > before;
    let error_code = response.markers[0].topics[0].partitions[0].error_code;
    assert_eq!(error_code == ErrorCode::NONE, is_appended, "{error_code:?}");
    is_appended
}

#[tokio::test]
async fn rejects_marker_superseded_by_retry() {
    let broker = broker::start().await;
    assert!(appends(&broker, 6, TOPIC_ID, 0).await);
    assert!(!appends(&broker, 5, TOPIC_ID, 0).await);
    assert!(!appends(&broker, 6, TOPIC_ID, 0).await);
    assert!(appends(&broker, 7, TOPIC_ID, 0).await);
}

#[tokio::test]
async fn admin_marker_number_does_not_block_coordinator() {
    let broker = broker::with_acls().await;
    let grant = |id, operation| records::grant(id, operation, ResourceType::Cluster, "*");
    broker.commit(&[grant(1, Operation::Alter).into()]).await;
    assert!(appends(&broker, i64::MAX, TOPIC_ID, 0).await);
    broker.commit(&[grant(2, Operation::ClusterAction).into()]).await;
    assert!(appends(&broker, 6, TOPIC_ID, 0).await);
    assert!(!appends(&broker, 5, TOPIC_ID, 0).await);
}

#[tokio::test]
async fn rejects_marker_with_stale_leader_epoch() {
    let broker = broker::start().await;
    elect(&broker, TOPIC_ID, -1).await;
    elect(&broker, TOPIC_ID, NODE).await;
    assert!(!appends(&broker, 5, TOPIC_ID, 0).await);
    assert!(!appends(&broker, 6, REMOTE_ID, 2).await, "a deleted topic of the same name");
    assert!(appends(&broker, 7, TOPIC_ID, 2).await);
}

#[tokio::test]
async fn offsets_whose_verification_is_late_do_not_replace_newer_ones() {
    let (broker, mut requests) = with_peers().await;
    let state_id = Uuid([4; 16]);
    broker
        .commit(&records::topic("__transaction_state", state_id, 1, &[OTHER_NODE, THIRD_NODE]))
        .await;
    let commit = async |committed_offset| {
        let partitions =
            vec![TxnOffsetCommitRequestPartition { committed_offset, ..Default::default() }];
        let request = TxnOffsetCommitRequest {
            transactional_id: "app".into(),
            group_id: GROUP.into(),
            producer_id: 7,
            generation_id: -1,
            topics: vec![TxnOffsetCommitRequestTopic {
                name: TOPIC.into(),
                partitions,
                ..Default::default()
            }],
            ..TxnOffsetCommitRequest::default()
        };
        assert_eq!(
            broker.call(3, &request).await.topics[0].partitions[0].error_code,
            ErrorCode::NONE
        );
    };
    let results_by_transaction = vec![AddPartitionsToTxnResult::default()];
    let verified = AddPartitionsToTxnResponse { results_by_transaction, ..Default::default() };
    let overtake = async {
        let late = requests.next().await;
        elect(&broker, state_id, THIRD_NODE).await;
        let coordinators = async {
            // If the second request queries the new coordinator, respond to it first.
            let pause = Duration::from_millis(200);
            if let Ok(second) = tokio::time::timeout(pause, requests.next()).await {
                second.respond(&verified);
                tokio::time::sleep(pause).await;
            }
            late.respond(&verified);
        };
        tokio::join!(commit(9), coordinators);
    };
    tokio::join!(commit(5), overtake);
    let name = barnabas_coordinators::OFFSETS_TOPIC.into();
    let topics = vec![WritableTxnMarkerTopic { name, partition_indexes: (0..4).collect() }];
    let marker = WritableTxnMarker {
        producer_id: 7,
        transaction_result: true,
        topics,
        ..Default::default()
    };
    broker.call(2, &WriteTxnMarkersRequest { markers: vec![marker] }).await;
    assert_eq!(committed(&broker, GROUP).await, 9);
}

#[tokio::test]
async fn verification_ends_when_its_coordinator_is_fenced_or_replaced() {
    let registered = || records::broker(OTHER_NODE, "host", 9092);
    let fenced = RegisterBrokerRecord { fenced: true, ..registered() };
    let broker_epoch = records::epoch_of(OTHER_NODE) + 1;
    let replaced = RegisterBrokerRecord { broker_epoch, ..registered() };
    for registration in [fenced, replaced] {
        let (broker, mut requests) = with_peers().await;
        broker
            .commit(&records::topic("__transaction_state", Uuid([4; 16]), 1, &[OTHER_NODE]))
            .await;
        let image = broker.node.cluster.image.load_full();
        let producer = Producer { id: 7, epoch: 0 };
        let partitions = [TopicPartition { topic: TOPIC.into(), partition: 0 }];
        let verify = broker.node.join_transaction(
            &image,
            "app",
            producer,
            &partitions,
            TxnOperation::Verify,
        );
        // Less than the timeout of requests between brokers.
        let verify = tokio::time::timeout(Duration::from_secs(20), verify);
        let fail = async {
            let pending = requests.next().await;
            broker.commit(&[registration.into()]).await;
            pending
        };
        let (errors, _pending) = tokio::join!(verify, fail);
        assert_eq!(
            errors.expect("verification should complete")[&partitions[0]],
            ErrorCode::NETWORK_EXCEPTION
        );
    }
}
