//! Histories of transactional producers, and their outcomes.

use std::sync::Arc;

use super::*;
use crate::Config;
use crate::record::{TransactionValue, decode, encode};
use crate::transaction::Kept;

const ID: &str = "app";
const TIMEOUT_MS: i32 = 60_000;
const COMMIT: bool = true;
const ABORT: bool = false;
const VERSIONS: [TransactionVersion; 2] = [TransactionVersion::V1, TransactionVersion::V2];

const CONCURRENT: TransactionError = TransactionError::ConcurrentTransactions;
const FENCED: TransactionError = TransactionError::ProducerFenced;
const INVALID_STATE: TransactionError = TransactionError::InvalidTxnState;

/// A coordinator with its log, and time that passes.
#[derive(Default)]
struct Bench {
    coordinator: Coordinator,
    records: Vec<Record>,
    now_ms: i64,
    next_id: i64,
}

impl Bench {
    fn init(&mut self, known: Option<Producer>) -> Result<Producer, TransactionError> {
        let Producer { id, epoch } = known.unwrap_or(Producer { id: -1, epoch: -1 });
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
            let init = Init { request: &request, fresh_id, record_version: 1 };
            match self.coordinator.init_producer_id(init, self.now_ms, &mut self.records)? {
                Successor::Producer(producer) => return Ok(producer),
                Successor::NeedsId => fresh_id = Some(self.fresh_id()),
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
            let end = End { transactional_id: ID, producer, is_committed, version, fresh_id };
            match self.coordinator.end_transaction(end, self.now_ms, &mut self.records)? {
                Successor::Producer(producer) => return Ok(producer),
                Successor::NeedsId => fresh_id = Some(self.fresh_id()),
            }
        }
    }

    /// All partitions get their markers; returns the epochs of these.
    fn complete(&mut self) -> Vec<i16> {
        let decided = self.coordinator.decided();
        for marker in &decided {
            self.coordinator.marked(marker, self.now_ms, &mut self.records);
        }
        decided.iter().map(|marker| marker.producer_epoch).collect()
    }

    /// The open transaction takes too long.
    fn time_out(&mut self) {
        self.now_ms += i64::from(TIMEOUT_MS);
        self.coordinator.expire(self.now_ms, &mut self.records);
        assert_eq!(self.coordinator.decided().len(), 1);
    }

    /// Another broker takes over, with what the log has.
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

fn after(producer: Producer, epochs: i16) -> Producer {
    Producer { epoch: producer.epoch + epochs, ..producer }
}

#[test]
fn a_new_producer_fences_the_one_before_and_aborts_its_transaction() {
    for version in VERSIONS {
        let mut bench = Bench::default();
        let first = bench.init(None).unwrap();
        assert_eq!(first.epoch, 0);
        bench.add(first, version).unwrap();
        assert_eq!(bench.init(None), Err(CONCURRENT));
        assert!(!bench.coordinator.decided()[0].is_committed);
        assert_eq!(bench.init(None), Err(CONCURRENT));
        bench.complete();
        let second = bench.init(None).unwrap();
        assert_eq!(bench.add(first, version), Err(FENCED));
        assert_eq!(bench.end(first, COMMIT, version), Err(FENCED));
        assert_eq!(bench.init(Some(first)), Err(FENCED));
        bench.add(second, version).unwrap();
        assert_eq!(bench.init(Some(first)), Err(FENCED));
        assert!(bench.coordinator.decided().is_empty(), "a fenced producer aborts nothing");
    }
}

/// KAFKA-19367: each of these took two epochs, until there were none left.
#[test]
fn a_fenced_transaction_takes_one_epoch_and_its_successor_the_next() {
    for version in VERSIONS {
        let mut bench = Bench::default();
        let first = bench.init(None).unwrap();
        bench.add(first, version).unwrap();
        assert_eq!(bench.init(None), Err(CONCURRENT));
        assert_eq!(bench.complete(), [first.epoch + 1]);
        assert_eq!(bench.init(None), Ok(after(first, 2)));
    }
}

/// KAFKA-20090: the transaction stayed open for ever, or its producer got the epoch that nobody can
/// fence.
#[test]
fn a_transaction_in_the_last_epoch_can_be_fenced_and_its_producer_goes_on_with_another_id() {
    let fences: [fn(&mut Bench); 2] =
        [Bench::time_out, |bench| assert_eq!(bench.init(None), Err(CONCURRENT))];
    let goes_on: [fn(&mut Bench, Producer) -> Producer; 3] = [
        |bench, _| bench.init(None).unwrap(),
        |bench, last| bench.init(Some(last)).unwrap(),
        |bench, last| bench.end(last, ABORT, TransactionVersion::V2).unwrap(),
    ];
    for (fence, goes_on) in fences.into_iter().flat_map(|fence| goes_on.map(|it| (fence, it))) {
        let mut bench = Bench::default();
        let last = bench.exhausted();
        bench.add(last, TransactionVersion::V2).unwrap();
        fence(&mut bench);
        assert_eq!(bench.complete(), [i16::MAX]);
        let next = goes_on(&mut bench, last);
        assert!(next.id != last.id && next.epoch == 0, "{next:?}");
        bench.add(next, TransactionVersion::V2).unwrap();
        assert_ne!(bench.add(last, TransactionVersion::V2), Ok(()));
    }
}

#[test]
fn a_producer_that_recovers_gets_the_next_epoch_once() {
    let mut bench = Bench::default();
    let first = bench.init(None).unwrap();
    let next = bench.init(Some(first)).unwrap();
    assert_eq!(next, after(first, 1));
    assert_eq!(bench.init(Some(first)), Ok(next), "the answer was lost");
}

/// librdkafka aborts like this after an error that asks for a new epoch, without EndTxn.
#[test]
fn a_producer_that_recovers_aborts_its_transaction_and_goes_on() {
    for version in VERSIONS {
        let mut bench = Bench::default();
        let first = bench.init(None).unwrap();
        bench.add(first, version).unwrap();
        assert_eq!(bench.init(Some(first)), Err(CONCURRENT));
        let marker = bench.coordinator.decided().remove(0);
        assert_eq!(marker.transaction_version, 2, "a late one must not end the next transaction");
        bench.complete();
        let next = bench.init(Some(first)).unwrap();
        assert_eq!(next, after(first, 1));
        bench.add(next, version).unwrap();
    }
}

#[test]
fn an_end_that_is_repeated_changes_nothing() {
    for version in VERSIONS {
        for result in [COMMIT, ABORT] {
            let mut bench = Bench::default();
            let producer = bench.init(None).unwrap();
            bench.add(producer, version).unwrap();
            let next = bench.end(producer, result, version).unwrap();
            assert_eq!(next.epoch, i16::from(version == TransactionVersion::V2));
            for result in [COMMIT, ABORT] {
                assert_eq!(bench.end(producer, result, version), Err(CONCURRENT));
            }
            bench.fail_over();
            bench.complete();
            let records = bench.records.len();
            assert_eq!(bench.end(producer, result, version), Ok(next));
            let is_like_timeout = version == TransactionVersion::V2 && result == ABORT;
            let refused = if is_like_timeout { FENCED } else { INVALID_STATE };
            assert_eq!(bench.end(producer, !result, version), Err(refused));
            assert_eq!(bench.records.len(), records);
            bench.add(next, version).unwrap();
        }
    }
}

/// The table of `TransactionCoordinator`: what an end means in each state.
#[test]
fn ends_of_the_second_version_are_distinguished_by_their_epochs() {
    let v2 = TransactionVersion::V2;
    let mut bench = Bench::default();
    let first = bench.init(None).unwrap();
    let empty = bench.init(None).unwrap();
    for result in [COMMIT, ABORT] {
        assert_eq!(bench.end(first, result, v2), Err(FENCED), "nothing of it can have ended");
    }
    assert_eq!(bench.end(empty, COMMIT, v2), Err(INVALID_STATE));
    let next = bench.end(empty, ABORT, v2).expect("to make sure that nothing is open");
    assert_eq!(bench.end(next, ABORT, v2), Err(CONCURRENT), "the markers are on their way");
    bench.complete();
    assert_eq!(bench.end(next, COMMIT, v2), Err(INVALID_STATE));
    assert_eq!(bench.end(next, ABORT, v2), Ok(after(next, 1)));
}

#[test]
fn clients_of_the_first_version_cannot_end_what_they_have_not_begun() {
    let mut bench = Bench::default();
    let producer = bench.init(None).unwrap();
    for result in [COMMIT, ABORT] {
        assert_eq!(bench.end(producer, result, TransactionVersion::V1), Err(INVALID_STATE));
    }
}

/// KAFKA-20785: any other error ends a thread of Kafka Streams.
#[test]
fn a_producer_whose_transaction_timed_out_is_fenced_when_it_commits() {
    for version in VERSIONS {
        let mut bench = Bench::default();
        let producer = bench.init(None).unwrap();
        bench.add(producer, version).unwrap();
        bench.time_out();
        bench.complete();
        assert_eq!(bench.end(producer, COMMIT, version), Err(FENCED));
        assert_eq!(bench.add(producer, version), Err(FENCED));
    }
}

#[test]
fn a_producer_with_exhausted_epochs_gets_another_id() {
    let mut bench = Bench::default();
    let last = bench.exhausted();
    bench.add(last, TransactionVersion::V2).unwrap();
    let next = bench.end(last, COMMIT, TransactionVersion::V2).unwrap();
    assert!(next.id != last.id && next.epoch == 0);
    let too_early = [
        bench.add(next, TransactionVersion::V2),
        bench.end(next, ABORT, TransactionVersion::V2).map(drop),
    ];
    assert_eq!(too_early, [Err(CONCURRENT); 2], "the client tries again");
    assert_eq!(bench.complete(), [i16::MAX]);
    bench.fail_over();
    let again = bench.end(last, COMMIT, TransactionVersion::V2);
    assert_eq!(again, Ok(next), "the answer was lost");
    bench.add(next, TransactionVersion::V2).unwrap();
}

#[test]
fn partitions_are_verified_while_the_transaction_is_open() {
    let mut bench = Bench::default();
    let producer = bench.init(None).unwrap();
    let missing = |bench: &Bench, producer| {
        let asked = [partition(0), partition(1)];
        let missing = bench.coordinator.missing_partitions(ID, producer, &asked);
        missing.map(|missing| missing.len())
    };
    assert_eq!(missing(&bench, producer), Ok(2));
    bench.add(producer, TransactionVersion::V1).unwrap();
    assert_eq!(missing(&bench, producer), Ok(1));
    assert_eq!(missing(&bench, after(producer, 1)), Err(FENCED));
    let other = Producer { id: 99, epoch: 0 };
    assert_eq!(missing(&bench, other), Err(TransactionError::InvalidProducerIdMapping));
    bench.end(producer, COMMIT, TransactionVersion::V1).unwrap();
    assert_eq!(missing(&bench, producer), Err(CONCURRENT));
    bench.complete();
    assert_eq!(missing(&bench, producer), Ok(2));
}

#[test]
fn what_cannot_be_kept_is_refused_and_changes_nothing() {
    let mut bench = Bench::default();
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
        let init = Init { request: &request, fresh_id: Some(1), record_version: 1 };
        let answer = bench.coordinator.init_producer_id(init, 0, &mut bench.records);
        assert_eq!(answer, Err(error));
    }
    let producer = bench.init(None).unwrap();
    let records = bench.records.len();
    bench.coordinator.set_record_max_bytes(40);
    let refused = bench.add(producer, TransactionVersion::V1);
    assert_eq!(refused, Err(TransactionError::TooManyPartitions));
    assert_eq!(bench.records.len(), records);
    assert_eq!(bench.coordinator.describe(ID).unwrap().transaction_state, "Empty");
}

#[test]
fn a_full_coordinator_refuses_new_ids_and_serves_those_that_it_has() {
    let mut bench = Bench::default();
    let first = bench.init(None).unwrap();
    let other = |id: usize| (Arc::<str>::from(id.to_string()), Kept::new(Transaction::created(1)));
    let others = (1..IDS_MAX).map(other);
    bench.coordinator.transactions.extend(others);
    let request = InitProducerIdRequest {
        transactional_id: Some("new".to_owned()),
        transaction_timeout_ms: TIMEOUT_MS,
        ..InitProducerIdRequest::default()
    };
    let init = Init { request: &request, fresh_id: Some(1), record_version: 1 };
    let refused = bench.coordinator.init_producer_id(init, 0, &mut bench.records);
    assert_eq!(refused, Err(TransactionError::CoordinatorNotAvailable));
    assert_eq!(bench.init(None), Ok(after(first, 1)));
}

/// Flink takes a new id for each checkpoint of a subtask, and leaves it until it expires.
#[test]
fn an_id_between_two_transactions_takes_at_most_200_bytes() {
    let assert_small = |bench: &Bench| {
        let (id, kept) = bench.coordinator.transactions.first_key_value().unwrap();
        assert!(matches!(kept, Kept::Idle(_)), "{kept:?}");
        assert_eq!(Arc::strong_count(id), 2, "its deadline shares the id");
    };
    for (version, result) in VERSIONS.into_iter().flat_map(|it| [(it, COMMIT), (it, ABORT)]) {
        let mut bench = Bench::default();
        let producer = bench.init(None).unwrap();
        assert_small(&bench);
        bench.add(producer, version).unwrap();
        bench.end(producer, result, version).unwrap();
        bench.complete();
        assert_small(&bench);
        bench.fail_over();
        assert_small(&bench);
    }
    // A node of a B-tree has room for 11 entries, and 6 if they came in order.
    let entries = size_of::<(Arc<str>, Kept)>() + size_of::<(i64, Arc<str>)>();
    let id = 2 * size_of::<usize>() + "orders-12-345678".len();
    let bytes = entries * 11 / 6 + id;
    assert!(bytes <= 200, "{bytes}");
}

#[test]
fn an_id_that_is_not_used_for_long_is_forgotten_but_never_its_transaction() {
    let mut bench = Bench::default();
    let producer = bench.init(None).unwrap();
    bench.add(producer, TransactionVersion::V2).unwrap();
    bench.time_out();
    let expiration_ms = Config::default().id_expiration_ms;
    bench.now_ms += 2 * expiration_ms;
    bench.coordinator.expire(bench.now_ms, &mut bench.records);
    bench.complete();
    let completed_ms = bench.now_ms;
    assert_eq!(bench.coordinator.next_deadline(), Some(completed_ms + expiration_ms));
    bench.coordinator.expire(completed_ms + expiration_ms, &mut bench.records);
    let last = bench.records.last().unwrap().clone();
    assert_eq!(decode(last.key, last.value).unwrap().value, None);
    assert!(bench.coordinator.describe(ID).is_none());
    assert_eq!(bench.init(None).map(|producer| producer.epoch), Ok(0));
}

/// The machine slept, so that its clock on the wall is ahead of the time that calls are given.
#[test]
fn a_transaction_times_out_on_time_whatever_the_clock_on_the_wall_says() {
    let mut bench = Bench::default();
    bench.coordinator.set_wall_ahead_ms(3_600_000);
    let producer = bench.init(None).unwrap();
    bench.add(producer, TransactionVersion::V2).unwrap();
    let deadline_ms = bench.now_ms + i64::from(TIMEOUT_MS);
    assert_eq!(bench.coordinator.next_deadline(), Some(deadline_ms));
    bench.time_out();
}
