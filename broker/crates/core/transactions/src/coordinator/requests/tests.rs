//! Tests of transactional producer request sequences.

use std::sync::Arc;

use super::*;
use crate::Config;
use crate::record::{TransactionValue, decode, encode};
use crate::transaction::StoredTransaction;

const ID: &str = "app";
const TIMEOUT_MS: i32 = 60_000;
const COMMIT: bool = true;
const ABORT: bool = false;
const VERSIONS: [TransactionVersion; 2] = [TransactionVersion::V1, TransactionVersion::V2];

const CONCURRENT: TransactionError = TransactionError::ConcurrentTransactions;
const FENCED: TransactionError = TransactionError::ProducerFenced;
const INVALID_STATE: TransactionError = TransactionError::InvalidTxnState;

/// A coordinator with a log and a clock.
#[derive(Default)]
struct Fixture {
    coordinator: Coordinator,
    records: Vec<Record>,
    now_ms: i64,
    next_id: i64,
}

impl Fixture {
    fn init(&mut self, expected: Option<Producer>) -> Result<Producer, TransactionError> {
        let Producer { id, epoch } = expected.unwrap_or(Producer { id: -1, epoch: -1 });
        let request = InitProducerIdRequest {
            transactional_id: Some(ID.into()),
            transaction_timeout_ms: TIMEOUT_MS,
            producer_id: id,
            producer_epoch: epoch,
            ..InitProducerIdRequest::default()
        };
        let mut fresh_id = None;
        loop {
            self.now_ms += 1;
            let init = InitParams { request: &request, fresh_id, record_version: 1 };
            match self.coordinator.init_producer_id(init, self.now_ms, &mut self.records)? {
                NextProducer::Producer(producer) => return Ok(producer),
                NextProducer::NeedsId => fresh_id = Some(self.fresh_id()),
            }
        }
    }

    fn add(
        &mut self,
        producer: Producer,
        version: TransactionVersion,
    ) -> Result<(), TransactionError> {
        let partitions = [partition(0)];
        let (now_ms, records) = (self.now_ms, &mut self.records);
        self.coordinator.add_partitions(ID, producer, &partitions, version, now_ms, records)
    }

    fn end(
        &mut self,
        producer: Producer,
        is_committed: bool,
        version: TransactionVersion,
    ) -> Result<Producer, TransactionError> {
        let mut fresh_id = None;
        loop {
            let end = EndParams { transactional_id: ID, producer, is_committed, version, fresh_id };
            match self.coordinator.end_transaction(end, self.now_ms, &mut self.records)? {
                NextProducer::Producer(producer) => return Ok(producer),
                NextProducer::NeedsId => fresh_id = Some(self.fresh_id()),
            }
        }
    }

    /// Writes all pending markers and returns their epochs.
    fn complete(&mut self) -> Vec<i16> {
        let decided = self.coordinator.decided();
        for marker in &decided {
            self.coordinator.marker_written(marker, self.now_ms, &mut self.records);
        }
        decided.iter().map(|marker| marker.producer_epoch).collect()
    }

    /// Lets the open transaction time out.
    fn time_out(&mut self) {
        self.now_ms += i64::from(TIMEOUT_MS);
        self.coordinator.expire(self.now_ms, &mut self.records);
        assert_eq!(self.coordinator.decided().len(), 1);
    }

    /// Simulates a failover by replaying the log.
    fn fail_over(&mut self) {
        self.coordinator = Coordinator::default();
        for record in &self.records {
            self.coordinator.replay(&record.key, record.value.clone()).unwrap();
        }
    }

    /// A producer in the last epoch that a client can have.
    fn exhausted(&mut self) -> Producer {
        let last = Producer { id: 77, epoch: i16::MAX - 1 };
        let value = TransactionValue {
            producer_id: last.id,
            producer_epoch: last.epoch,
            timeout_ms: TIMEOUT_MS,
            ..TransactionValue::default()
        };
        let record = encode(ID, 1, &value).unwrap();
        self.coordinator.replay(&record.key, record.value.clone()).unwrap();
        self.records.push(record);
        last
    }

    fn fresh_id(&mut self) -> i64 {
        self.next_id += 1;
        self.next_id
    }
}

fn partition(partition: i32) -> TopicPartition {
    TopicPartition { topic: "t".into(), partition }
}

fn bump_epoch(producer: Producer, epochs: i16) -> Producer {
    Producer { epoch: producer.epoch + epochs, ..producer }
}

#[test]
fn init_fences_previous_producer_and_aborts() {
    for version in VERSIONS {
        let mut fixture = Fixture::default();
        let first = fixture.init(None).unwrap();
        assert_eq!(first.epoch, 0);
        fixture.add(first, version).unwrap();
        assert_eq!(fixture.init(None), Err(CONCURRENT));
        assert!(!fixture.coordinator.decided()[0].is_committed);
        assert_eq!(fixture.init(None), Err(CONCURRENT));
        fixture.complete();
        let second = fixture.init(None).unwrap();
        assert_eq!(fixture.add(first, version), Err(FENCED));
        assert_eq!(fixture.end(first, COMMIT, version), Err(FENCED));
        assert_eq!(fixture.init(Some(first)), Err(FENCED));
        fixture.add(second, version).unwrap();
        assert_eq!(fixture.init(Some(first)), Err(FENCED));
        assert!(fixture.coordinator.decided().is_empty(), "a fenced producer aborts nothing");
    }
}

/// KAFKA-19367: fencing bumped the epoch twice, which could exhaust it.
#[test]
fn fencing_bumps_epoch_once() {
    for version in VERSIONS {
        let mut fixture = Fixture::default();
        let first = fixture.init(None).unwrap();
        fixture.add(first, version).unwrap();
        assert_eq!(fixture.init(None), Err(CONCURRENT));
        assert_eq!(fixture.complete(), [first.epoch + 1]);
        assert_eq!(fixture.init(None), Ok(bump_epoch(first, 2)));
    }
}

/// KAFKA-20090: the transaction stayed open forever, or its producer got an epoch that cannot be
/// fenced.
#[test]
fn fencing_at_last_epoch_rotates_producer_id() {
    let fences: [fn(&mut Fixture); 2] =
        [Fixture::time_out, |fixture| assert_eq!(fixture.init(None), Err(CONCURRENT))];
    let resume: [fn(&mut Fixture, Producer) -> Producer; 3] = [
        |fixture, _| fixture.init(None).unwrap(),
        |fixture, last| fixture.init(Some(last)).unwrap(),
        |fixture, last| fixture.end(last, ABORT, TransactionVersion::V2).unwrap(),
    ];
    for (fence, resume) in fences.into_iter().flat_map(|fence| resume.map(|it| (fence, it))) {
        let mut fixture = Fixture::default();
        let last = fixture.exhausted();
        fixture.add(last, TransactionVersion::V2).unwrap();
        fence(&mut fixture);
        assert_eq!(fixture.complete(), [i16::MAX]);
        let next = resume(&mut fixture, last);
        assert!(next.id != last.id && next.epoch == 0, "{next:?}");
        fixture.add(next, TransactionVersion::V2).unwrap();
        assert_ne!(fixture.add(last, TransactionVersion::V2), Ok(()));
    }
}

#[test]
fn recovery_bumps_epoch_once() {
    let mut fixture = Fixture::default();
    let first = fixture.init(None).unwrap();
    let next = fixture.init(Some(first)).unwrap();
    assert_eq!(next, bump_epoch(first, 1));
    assert_eq!(fixture.init(Some(first)), Ok(next), "retry after a lost response");
}

/// librdkafka aborts this way, without EndTxn, after an error that requires an epoch bump.
#[test]
fn recovering_producer_aborts_and_continues() {
    for version in VERSIONS {
        let mut fixture = Fixture::default();
        let first = fixture.init(None).unwrap();
        fixture.add(first, version).unwrap();
        assert_eq!(fixture.init(Some(first)), Err(CONCURRENT));
        let marker = fixture.coordinator.decided().remove(0);
        assert_eq!(
            marker.transaction_version, 2,
            "a late marker must not end the next transaction"
        );
        fixture.complete();
        let next = fixture.init(Some(first)).unwrap();
        assert_eq!(next, bump_epoch(first, 1));
        fixture.add(next, version).unwrap();
    }
}

#[test]
fn end_txn_is_idempotent() {
    for version in VERSIONS {
        for result in [COMMIT, ABORT] {
            let mut fixture = Fixture::default();
            let producer = fixture.init(None).unwrap();
            fixture.add(producer, version).unwrap();
            let next = fixture.end(producer, result, version).unwrap();
            assert_eq!(next.epoch, i16::from(version == TransactionVersion::V2));
            for result in [COMMIT, ABORT] {
                assert_eq!(fixture.end(producer, result, version), Err(CONCURRENT));
            }
            fixture.fail_over();
            fixture.complete();
            let records = fixture.records.len();
            assert_eq!(fixture.end(producer, result, version), Ok(next));
            let is_like_timeout = version == TransactionVersion::V2 && result == ABORT;
            let rejected = if is_like_timeout { FENCED } else { INVALID_STATE };
            assert_eq!(fixture.end(producer, !result, version), Err(rejected));
            assert_eq!(fixture.records.len(), records);
            fixture.add(next, version).unwrap();
        }
    }
}

/// Follows the EndTxn state table in Kafka's `TransactionCoordinator`.
#[test]
fn v2_end_txn_detects_retries_by_epoch() {
    let v2 = TransactionVersion::V2;
    let mut fixture = Fixture::default();
    let first = fixture.init(None).unwrap();
    let empty = fixture.init(None).unwrap();
    for result in [COMMIT, ABORT] {
        assert_eq!(fixture.end(first, result, v2), Err(FENCED), "this cannot be a retry");
    }
    assert_eq!(fixture.end(empty, COMMIT, v2), Err(INVALID_STATE));
    let next = fixture.end(empty, ABORT, v2).expect("aborting without a transaction is allowed");
    assert_eq!(fixture.end(next, ABORT, v2), Err(CONCURRENT), "the markers are pending");
    fixture.complete();
    assert_eq!(fixture.end(next, COMMIT, v2), Err(INVALID_STATE));
    assert_eq!(fixture.end(next, ABORT, v2), Ok(bump_epoch(next, 1)));
}

#[test]
fn v1_end_txn_requires_open_transaction() {
    let mut fixture = Fixture::default();
    let producer = fixture.init(None).unwrap();
    for result in [COMMIT, ABORT] {
        assert_eq!(fixture.end(producer, result, TransactionVersion::V1), Err(INVALID_STATE));
    }
}

/// KAFKA-20785: any other error kills a Kafka Streams thread.
#[test]
fn fences_commit_after_timeout() {
    for version in VERSIONS {
        let mut fixture = Fixture::default();
        let producer = fixture.init(None).unwrap();
        fixture.add(producer, version).unwrap();
        fixture.time_out();
        fixture.complete();
        assert_eq!(fixture.end(producer, COMMIT, version), Err(FENCED));
        assert_eq!(fixture.add(producer, version), Err(FENCED));
    }
}

#[test]
fn rotates_producer_id_on_epoch_exhaustion() {
    let mut fixture = Fixture::default();
    let last = fixture.exhausted();
    fixture.add(last, TransactionVersion::V2).unwrap();
    let next = fixture.end(last, COMMIT, TransactionVersion::V2).unwrap();
    assert!(next.id != last.id && next.epoch == 0);
    let too_early = [
        fixture.add(next, TransactionVersion::V2),
        fixture.end(next, ABORT, TransactionVersion::V2).map(drop),
    ];
    assert_eq!(too_early, [Err(CONCURRENT); 2], "errors should be retriable");
    assert_eq!(fixture.complete(), [i16::MAX]);
    fixture.fail_over();
    let retried = fixture.end(last, COMMIT, TransactionVersion::V2);
    assert_eq!(retried, Ok(next), "retry after a lost response");
    fixture.add(next, TransactionVersion::V2).unwrap();
}

#[test]
fn verifies_partitions_of_open_transaction() {
    let mut fixture = Fixture::default();
    let producer = fixture.init(None).unwrap();
    let missing = |fixture: &Fixture, producer| {
        let requested = [partition(0), partition(1)];
        let missing = fixture.coordinator.missing_partitions(ID, producer, &requested);
        missing.map(|missing| missing.len())
    };
    assert_eq!(missing(&fixture, producer), Ok(2));
    fixture.add(producer, TransactionVersion::V1).unwrap();
    assert_eq!(missing(&fixture, producer), Ok(1));
    assert_eq!(missing(&fixture, bump_epoch(producer, 1)), Err(FENCED));
    let other = Producer { id: 99, epoch: 0 };
    assert_eq!(missing(&fixture, other), Err(TransactionError::InvalidProducerIdMapping));
    fixture.end(producer, COMMIT, TransactionVersion::V1).unwrap();
    assert_eq!(missing(&fixture, producer), Err(CONCURRENT));
    fixture.complete();
    assert_eq!(missing(&fixture, producer), Ok(2));
}

#[test]
fn rejects_invalid_and_oversized_requests() {
    let mut fixture = Fixture::default();
    let request = |transactional_id: &str, transaction_timeout_ms| InitProducerIdRequest {
        transactional_id: Some(transactional_id.to_owned()),
        transaction_timeout_ms,
        ..InitProducerIdRequest::default()
    };
    let max_ms = Config::default().max_timeout_ms;
    let cases = [
        (request("", 1), TransactionError::InvalidRequest),
        (request(ID, 0), TransactionError::InvalidTimeout),
        (request(ID, max_ms + 1), TransactionError::InvalidTimeout),
    ];
    for (request, error) in cases {
        let init = InitParams { request: &request, fresh_id: Some(1), record_version: 1 };
        let result = fixture.coordinator.init_producer_id(init, 0, &mut fixture.records);
        assert_eq!(result, Err(error));
    }
    let producer = fixture.init(None).unwrap();
    let records = fixture.records.len();
    fixture.coordinator.set_record_max_bytes(40);
    let rejected = fixture.add(producer, TransactionVersion::V1);
    assert_eq!(rejected, Err(TransactionError::TooManyPartitions));
    assert_eq!(fixture.records.len(), records);
    assert_eq!(fixture.coordinator.describe(ID).unwrap().transaction_state, "Empty");
}

#[test]
fn full_coordinator_rejects_only_new_ids() {
    let mut fixture = Fixture::default();
    let first = fixture.init(None).unwrap();
    let other =
        |id: usize| (Arc::<str>::from(id.to_string()), StoredTransaction::new(Transaction::new(1)));
    let others = (1..IDS_MAX).map(other);
    fixture.coordinator.transactions.extend(others);
    let request = InitProducerIdRequest {
        transactional_id: Some("new".to_owned()),
        transaction_timeout_ms: TIMEOUT_MS,
        ..InitProducerIdRequest::default()
    };
    let init = InitParams { request: &request, fresh_id: Some(1), record_version: 1 };
    let rejected = fixture.coordinator.init_producer_id(init, 0, &mut fixture.records);
    assert_eq!(rejected, Err(TransactionError::CoordinatorNotAvailable));
    assert_eq!(fixture.init(None), Ok(bump_epoch(first, 1)));
}

/// Flink uses a new id for each checkpoint of each subtask and leaves it to expire.
#[test]
fn idle_id_uses_at_most_200_bytes() {
    let assert_small = |fixture: &Fixture| {
        let (id, stored) = fixture.coordinator.transactions.first_key_value().unwrap();
        assert!(matches!(stored, StoredTransaction::Idle(_)), "{stored:?}");
        assert_eq!(Arc::strong_count(id), 2, "deadline should share the id allocation");
    };
    for (version, result) in VERSIONS.into_iter().flat_map(|it| [(it, COMMIT), (it, ABORT)]) {
        let mut fixture = Fixture::default();
        let producer = fixture.init(None).unwrap();
        assert_small(&fixture);
        fixture.add(producer, version).unwrap();
        fixture.end(producer, result, version).unwrap();
        fixture.complete();
        assert_small(&fixture);
        fixture.fail_over();
        assert_small(&fixture);
    }
    // A B-tree node allocates 11 entries and holds 6 after in-order insertion.
    let entries = size_of::<(Arc<str>, StoredTransaction)>() + size_of::<(i64, Arc<str>)>();
    let id = 2 * size_of::<usize>() + "orders-12-345678".len();
    let bytes = entries * 11 / 6 + id;
    assert!(bytes <= 200, "{bytes}");
}

#[test]
fn id_expires_only_after_transaction_completes() {
    let mut fixture = Fixture::default();
    let producer = fixture.init(None).unwrap();
    fixture.add(producer, TransactionVersion::V2).unwrap();
    fixture.time_out();
    let expiration_ms = Config::default().id_expiration_ms;
    fixture.now_ms += 2 * expiration_ms;
    fixture.coordinator.expire(fixture.now_ms, &mut fixture.records);
    fixture.complete();
    let completed_ms = fixture.now_ms;
    assert_eq!(fixture.coordinator.next_deadline(), Some(completed_ms + expiration_ms));
    fixture.coordinator.expire(completed_ms + expiration_ms, &mut fixture.records);
    let last = fixture.records.last().unwrap().clone();
    assert_eq!(decode(last.key, last.value).unwrap().value, None);
    assert!(fixture.coordinator.describe(ID).is_none());
    assert_eq!(fixture.init(None).map(|producer| producer.epoch), Ok(0));
}

/// After a suspend, the wall clock is ahead of the monotonic clock.
#[test]
fn timeout_is_independent_of_wall_clock_offset() {
    let mut fixture = Fixture::default();
    fixture.coordinator.set_wall_ahead_ms(3_600_000);
    let producer = fixture.init(None).unwrap();
    fixture.add(producer, TransactionVersion::V2).unwrap();
    let deadline_ms = fixture.now_ms + i64::from(TIMEOUT_MS);
    assert_eq!(fixture.coordinator.next_deadline(), Some(deadline_ms));
    fixture.time_out();
}

#[test]
fn older_connections_work_after_retries_or_with_new_epoch() {
    let mut fixture = Fixture::default();
    let old = fixture.init(None).unwrap();
    let passes = [2, 1, 0, 2, 1, 1, 0, 3, 2]
        .map(|connection| fixture.coordinator.check_connection(ID, old, connection).is_ok());
    assert_eq!(passes, [true, false, false, true, false, true, true, true, false]);
    let new = fixture.init(None).unwrap();
    for (producer, connection) in [(old, 0), (new, 1), (old, 9), (new, 1)] {
        assert_eq!(fixture.coordinator.check_connection(ID, producer, connection), Ok(()));
    }
    fixture.coordinator.expire(i64::MAX, &mut fixture.records);
    assert!(fixture.coordinator.connections.is_empty());
}
