//! Transactional offset commits in data migrated from Apache Kafka.

use std::sync::Arc;
use std::time::Duration;

use barnabas_coordinators::OFFSETS_TOPIC;
use barnabas_groups::Placement;
use barnabas_metadata::link::LinkedTopic;
use barnabas_metadata::record::{MetadataRecord, PartitionChangeRecord};
use barnabas_partitions::Replica;
use barnabas_records::{BatchOptions, ControlType, EncodedBatch};
use barnabas_runtime::{Clock, SystemClock};
use barnabas_wire::api::list_transactions::{
    CoveredPartition, ListTransactionsRequest, ListTransactionsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::broker::{self, NODE, OTHER_NODE, TOPIC, TOPIC_ID};
use super::client::{GROUP, commit, committed, fetch_response};
use super::peers::{Requests, THIRD_NODE, with_peers};
use crate::support::{Broker, SOON, poll, records, replica, requests, until};

const PRODUCER: i64 = 77;
const STATE: &str = "__transaction_state";
const STATE_ID: Uuid = Uuid([6; 16]);
const ONGOING: u8 = 1;
const PREPARE_COMMIT: u8 = 2;
/// The default of `transaction.max.timeout.ms`.
const TIMEOUT_MAX_MS: i64 = 900_000;
/// Check times. The transaction is overdue at the last two.
const OVERDUE: [i64; 3] = [0, TIMEOUT_MAX_MS + 1, TIMEOUT_MAX_MS + 2];

/// An offset for partition 0 of the topic, as a record of type 1 with a value of version 3.
fn offset(offset: i64) -> EncodedBatch {
    let text =
        |text: &str| [&i16::try_from(text.len()).unwrap().to_be_bytes(), text.as_bytes()].concat();
    let key = [&1_i16.to_be_bytes()[..], &text(GROUP), &text(TOPIC), &[0; 4]].concat();
    let committed_ms = i64::MAX.to_be_bytes();
    let value =
        [&3_i16.to_be_bytes()[..], &offset.to_be_bytes(), &[0xff; 4], &text(""), &committed_ms];
    requests::record(requests::transactional(PRODUCER, 0), 0, Some(&key), Some(&value.concat()))
}

fn replica(broker: &Broker) -> Arc<Replica> {
    let partition = Placement::default().partition_of(GROUP, 4);
    replica::find(&broker.node, OFFSETS_TOPIC, partition)
}

fn append(broker: &Broker, batch: EncodedBatch) {
    replica::append(&broker.node, &replica(broker), batch);
}

/// A version 0 transaction state record, as Apache Kafka writes it.
fn state(status: u8, timeout_ms: i32, started_ms: i64, partition: i32) -> EncodedBatch {
    let value = [
        &[0, 0][..],
        &PRODUCER.to_be_bytes(),
        &[0, 0],
        &timeout_ms.to_be_bytes(),
        &[status],
        &[0, 0, 0, 1, 0, OFFSETS_TOPIC.len() as u8],
        OFFSETS_TOPIC.as_bytes(),
        &[0, 0, 0, 1],
        &partition.to_be_bytes(),
        &[0; 8],
        &started_ms.to_be_bytes(),
    ];
    requests::record(BatchOptions::default(), 0, Some(b"\0\0\0\x03app"), Some(&value.concat()))
}

#[tokio::test]
async fn loads_transactional_offsets_only_if_committed() {
    for (kind, expected) in [(ControlType::Abort, 5), (ControlType::Commit, 9)] {
        let broker = broker::loaded().await;
        assert_eq!(commit(&broker, GROUP, TOPIC, 5).await, ErrorCode::NONE);
        append(&broker, offset(9));
        append(&broker, replica::marker(PRODUCER, kind, 0));
        let broker = broker.crash_and_reload().await;
        assert_eq!(committed(&broker, GROUP).await, expected, "{kind:?}");
    }
}

/// Starts a broker with a pending transactional offset and the given transaction state.
async fn migrated(state: impl FnOnce(i32) -> EncodedBatch) -> Broker {
    migrated_with(records::topic(STATE, STATE_ID, 1, &[NODE]), state).await
}

/// Like [`migrated`], with custom metadata for `__transaction_state`.
async fn migrated_with(
    topic: Vec<MetadataRecord>,
    state: impl FnOnce(i32) -> EncodedBatch,
) -> Broker {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 5).await, ErrorCode::NONE);
    append(&broker, offset(9));
    broker.commit(&topic).await;
    let partition = replica(&broker).key.partition;
    let state_replica = replica::find(&broker.node, STATE, 0);
    replica::append(&broker.node, &state_replica, state(partition));
    broker.crash_and_reload().await
}

/// Waits until the offsets partition has no open transaction.
async fn ended(broker: &Broker) {
    let replica = replica(broker);
    until("the marker", async || replica.last_stable_offset() == replica.high_watermark()).await;
}

/// The state of the transactional id, once it is complete.
async fn completed(broker: &Broker) -> String {
    poll(SOON, "a complete transaction", async || {
        let mut listed = broker.call(2, &ListTransactionsRequest::default()).await;
        let state = listed.transaction_states.pop()?.transaction_state;
        state.starts_with("Complete").then_some(state)
    })
    .await
}

#[tokio::test]
async fn completes_prepared_transaction_with_offsets() {
    let broker = migrated(|partition| state(PREPARE_COMMIT, 0, 0, partition)).await;
    ended(&broker).await;
    let found = fetch_response(&broker, GROUP, false).await;
    assert_eq!(found.topics[0].partitions[0].committed_offset, 9);
    assert_eq!(completed(&broker).await, "CompleteCommit");
    let broker = broker.crash_and_restart().await;
    assert_eq!(completed(&broker).await, "CompleteCommit");
}

#[tokio::test]
async fn aborts_open_transaction_after_its_timeout() {
    let now_ms = SystemClock::default().wall_ms();
    let broker = migrated(|partition| state(ONGOING, 500, now_ms, partition)).await;
    ended(&broker).await;
    assert_eq!(completed(&broker).await, "CompleteAbort");
    assert_eq!(committed(&broker, GROUP).await, 5);
}

/// `__transaction_state` with one in-sync replica and `min.insync.replicas=2`.
fn under_min_isr_topic() -> Vec<MetadataRecord> {
    let mut topic = records::topic(STATE, STATE_ID, 1, &[NODE, OTHER_NODE]);
    let alone = PartitionChangeRecord {
        partition_id: 0,
        topic_id: STATE_ID,
        isr: Some(vec![NODE]),
        ..PartitionChangeRecord::default()
    };
    topic.push(alone.into());
    topic.extend(min_in_sync("2"));
    topic
}

fn min_in_sync(replicas: &str) -> Vec<MetadataRecord> {
    records::configs(STATE, &[("min.insync.replicas", replicas)]).collect()
}

#[tokio::test]
async fn abort_waits_for_min_isr_without_reloading() {
    let state = |partition| state(ONGOING, 0, 0, partition);
    let broker = migrated_with(under_min_isr_topic(), state).await;
    listed(&broker).await;
    for _ in 0..100 {
        let listed = broker.call(2, &ListTransactionsRequest::default()).await;
        assert_eq!(listed.error_code, ErrorCode::NONE);
        assert_eq!(listed.transaction_states[0].transaction_state, "Ongoing");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    broker.commit(&min_in_sync("1")).await;
    assert_eq!(completed(&broker).await, "CompleteAbort");
}

/// Waits until the transactional ids are loaded.
async fn listed(broker: &Broker) {
    let request = ListTransactionsRequest::default();
    until("the ids to load", async || broker.call(2, &request).await.error_code.is_none()).await;
}

/// Re-elects the same leader to force a reload of the transaction state.
async fn elect_again(broker: &Broker) {
    for leader in [-1, NODE] {
        broker.commit(&[records::leader(STATE_ID, 0, leader).into()]).await;
    }
}

#[tokio::test]
async fn writes_markers_once_after_min_isr_is_restored() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 5).await, ErrorCode::NONE);
    append(&broker, offset(9));
    let offsets = replica(&broker);
    let open_end = offsets.log.end_offset();
    // Commit the decision before the partition falls below its minimum ISR.
    broker.commit(&under_min_isr_topic()).await;
    broker.commit(&min_in_sync("1")).await;
    listed(&broker).await;
    let state_replica = replica::find(&broker.node, STATE, 0);
    let decision = state(PREPARE_COMMIT, 0, 0, offsets.key.partition);
    replica::append(&broker.node, &state_replica, decision);
    broker.commit(&min_in_sync("2")).await;
    elect_again(&broker).await;
    listed(&broker).await;
    for _ in 0..100 {
        assert_eq!(offsets.log.end_offset(), open_end);
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    broker.commit(&min_in_sync("1")).await;
    assert_eq!(completed(&broker).await, "CompleteCommit");
    assert_eq!(offsets.log.end_offset(), open_end + 1);
}

/// Checks for hanging transactions at these times. Returns whether the transaction is still open.
async fn stays_open(broker: &Broker, times_ms: &[i64]) -> bool {
    let (image, mut suspects) = (broker.node.cluster.image.load_full(), Default::default());
    for time_ms in times_ms {
        broker.node.coordinators.transactions.abort_hanging(&image, &mut suspects, *time_ms).await;
    }
    replica(broker).log.producer(PRODUCER).unwrap().txn_first_offset.is_some()
}

/// The segment's age must not be taken as the transaction's age.
#[tokio::test]
async fn aborts_hanging_transaction_after_max_timeout() {
    let broker = broker::loaded().await;
    assert_eq!(commit(&broker, GROUP, TOPIC, 5).await, ErrorCode::NONE);
    append(&broker, offset(9));
    let broker = broker.crash_and_reload().await;
    assert!(stays_open(&broker, &[0, 1, TIMEOUT_MAX_MS - 1, TIMEOUT_MAX_MS]).await);
    assert!(stays_open(&broker, &OVERDUE[..2]).await, "two checks have to agree");
    assert!(!stays_open(&broker, &OVERDUE).await);
    ended(&broker).await;
    assert_eq!(committed(&broker, GROUP).await, 5);
    let broker = broker.crash_and_reload().await;
    assert_eq!(committed(&broker, GROUP).await, 5);
}

#[tokio::test]
async fn does_not_abort_transaction_in_linked_topic() {
    let broker = broker::loaded().await;
    let copy = replica::find(&broker.node, TOPIC, 0);
    replica::append(&broker.node, &copy, offset(9));
    append(&broker, offset(9));
    broker.commit(&[LinkedTopic { topic_id: TOPIC_ID, ..LinkedTopic::default() }.record()]).await;
    assert!(!stays_open(&broker, &OVERDUE).await, "other topics are still checked");
    assert_eq!(copy.log.end_offset(), 1);
}

/// The transaction has no timeout and awaits an external decision.
#[tokio::test]
async fn does_not_abort_transaction_tracked_by_coordinator() {
    let broker = migrated(|partition| state(ONGOING, i32::MAX, 0, partition)).await;
    assert!(stays_open(&broker, &OVERDUE).await);
}

/// A broker with an open transaction and a mock remote coordinator.
async fn with_remote_coordinator() -> (Broker, Requests) {
    let (broker, requests) = with_peers().await;
    let moved = records::leader(STATE_ID, 0, OTHER_NODE);
    broker.commit(&records::topic(STATE, STATE_ID, 1, &[THIRD_NODE, OTHER_NODE])).await;
    broker.commit(&[moved.into()]).await;
    append(&broker, offset(9));
    (broker, requests)
}

/// Responds to the two checks of [`OVERDUE`] with no transactions, after calling `meanwhile`.
async fn list_nothing(requests: &mut Requests, leader_epoch: Option<i32>, meanwhile: impl Fn()) {
    for _ in 0..2 {
        let request = requests.next().await;
        meanwhile();
        let covered = |leader_epoch| CoveredPartition { partition_index: 0, leader_epoch };
        let coverage = leader_epoch.map(covered).into_iter().collect();
        request.respond(&ListTransactionsResponse { coverage, ..Default::default() });
    }
}

#[tokio::test]
async fn trusts_empty_list_only_with_current_coverage() {
    for (leader_epoch, expected) in [(None, true), (Some(0), true), (Some(1), false)] {
        let (broker, mut requests) = with_remote_coordinator().await;
        let coordinator = list_nothing(&mut requests, leader_epoch, || ());
        let (is_open, ()) = tokio::join!(stays_open(&broker, &OVERDUE), coordinator);
        assert_eq!(is_open, expected, "{leader_epoch:?}");
    }
}

#[tokio::test]
async fn does_not_abort_records_appended_during_check() {
    let (broker, mut requests) = with_remote_coordinator().await;
    let coordinator = list_nothing(&mut requests, Some(1), || append(&broker, offset(10)));
    assert!(tokio::join!(stays_open(&broker, &OVERDUE), coordinator).0);
}

#[tokio::test]
async fn list_transactions_reports_coverage_on_request() {
    let broker = migrated(|partition| state(ONGOING, i32::MAX, 0, partition)).await;
    listed(&broker).await;
    for (include_coverage, expected) in [(false, 0), (true, 1)] {
        let request = ListTransactionsRequest { include_coverage, ..Default::default() };
        assert_eq!(broker.call(2, &request).await.coverage.len(), expected);
    }
}
