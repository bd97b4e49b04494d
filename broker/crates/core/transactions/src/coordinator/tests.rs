use super::*;
use crate::TopicPartition;
use crate::record::{TransactionPartitions, TransactionValue, encode};
use crate::state::State;

const ID: &str = "app";
const STARTED_MS: i64 = 1_000_000;
const TIMEOUT_MS: i32 = 60_000;

/// An open transaction with records in partitions 0 and 2.
fn ongoing() -> TransactionValue {
    TransactionValue {
        producer_id: 7,
        producer_epoch: 4,
        timeout_ms: TIMEOUT_MS,
        status: State::Ongoing.id(),
        partitions: Some(vec![TransactionPartitions { topic: "t".into(), partitions: vec![0, 2] }]),
        started_ms: STARTED_MS,
        ..TransactionValue::default()
    }
}

fn replay(coordinator: &mut Coordinator, value: &TransactionValue) {
    let record = encode(ID, 1, value).unwrap();
    coordinator.replay(&record.key, record.value).unwrap();
}

fn loaded(value: &TransactionValue) -> Coordinator {
    let mut coordinator = Coordinator::default();
    replay(&mut coordinator, value);
    coordinator
}

/// Decodes the last record.
fn written(records: &[Record]) -> TransactionValue {
    let record = records.last().unwrap().clone();
    decode(record.key, record.value).unwrap().value.unwrap().1
}

fn partition(partition: i32) -> TopicPartition {
    TopicPartition { topic: "t".into(), partition }
}

#[test]
fn deletes_only_idle_ids() {
    for (state, idle_ms, expected) in [
        (State::Ongoing, 0, Err(KeptId::Unfinished)),
        (State::PrepareCommit, 0, Err(KeptId::Unfinished)),
        (State::PrepareAbort, 0, Err(KeptId::Unfinished)),
        (State::CompleteCommit, 11, Err(KeptId::Recent)),
        (State::CompleteCommit, 10, Ok(())),
        (State::CompleteAbort, 0, Ok(())),
        (State::Empty, 0, Ok(())),
    ] {
        let value =
            TransactionValue { status: state.id(), last_update_ms: STARTED_MS, ..ongoing() };
        let (mut coordinator, mut records) = (loaded(&value), Vec::new());
        coordinator.set_wall_ahead_ms(STARTED_MS);
        let found = coordinator.idle_ids("a", idle_ms, STARTED_MS + 10).count();
        assert_eq!(found, usize::from(expected.is_ok()));
        assert_eq!(coordinator.delete_idle("b", 0, 10, &mut records), Err(KeptId::Unknown));
        assert_eq!(coordinator.delete_idle(ID, idle_ms, 10, &mut records), expected, "{state:?}");
        let mut successor = loaded(&value);
        for record in records {
            successor.replay(&record.key, record.value).unwrap();
        }
        assert_eq!([coordinator, successor].map(|it| it.contains(ID)), [expected.is_err(); 2]);
    }
}

#[test]
fn timeout_aborts_transaction_and_fences_producer() {
    for client_transaction_version in [0, 1, 2] {
        let epoch = 5;
        let mut coordinator = loaded(&TransactionValue { client_transaction_version, ..ongoing() });
        let mut records = Vec::new();
        let deadline_ms = STARTED_MS + i64::from(TIMEOUT_MS);
        assert_eq!(coordinator.next_deadline(), Some(deadline_ms));
        coordinator.expire(deadline_ms - 1, &mut records);
        assert!(records.is_empty() && coordinator.decided().is_empty());
        assert_eq!((coordinator.states().get("Ongoing"), coordinator.timed_out()), (Some(&1), 0));
        coordinator.expire(deadline_ms, &mut records);
        let aborting = coordinator.states();
        assert_eq!((aborting.get("PrepareAbort"), coordinator.timed_out()), (Some(&1), 1));
        let value = written(&records);
        assert_eq!((value.status, value.producer_epoch), (State::PrepareAbort.id(), epoch));
        let decided = coordinator.decided();
        let [marker] = &decided[..] else { panic!("expected exactly one marker") };
        assert_eq!((marker.is_committed, marker.producer_epoch), (false, epoch));
        assert_eq!(marker.partitions, [partition(0), partition(2)]);
        assert_eq!(coordinator.next_deadline(), None);
    }
}

#[test]
fn two_phase_transaction_never_times_out() {
    let coordinator = loaded(&TransactionValue { timeout_ms: i32::MAX, ..ongoing() });
    assert_eq!((coordinator.next_deadline(), coordinator.two_phase_ids().count()), (None, 1));
    assert_eq!(loaded(&ongoing()).two_phase_ids().count(), 0);
}

#[test]
fn completes_after_all_markers_are_written() {
    let decisions = [
        (State::PrepareCommit, State::CompleteCommit),
        (State::PrepareAbort, State::CompleteAbort),
    ];
    for (decided, complete) in decisions {
        let mut coordinator = loaded(&TransactionValue { status: decided.id(), ..ongoing() });
        let marker = coordinator.decided().remove(0);
        assert_eq!(marker.is_committed, decided == State::PrepareCommit);
        let mut records = Vec::new();
        let first = Marker { partitions: vec![partition(2)], ..marker.clone() };
        coordinator.marker_written(&first, 5, &mut records);
        assert!(records.is_empty());
        assert_eq!(coordinator.decided()[0].partitions, [partition(0)]);
        coordinator.marker_written(&marker, 5, &mut records);
        let value = written(&records);
        assert_eq!((value.status, value.producer_epoch), (complete.id(), 4));
        assert_eq!((value.last_update_ms, value.partitions), (5, Some(Vec::new())));
        assert!(coordinator.decided().is_empty());
    }
}

#[test]
fn ignores_marker_of_earlier_transaction() {
    let decided = TransactionValue { status: State::PrepareCommit.id(), ..ongoing() };
    let later = [
        TransactionValue { producer_epoch: 5, ..decided.clone() },
        TransactionValue { last_update_ms: decided.last_update_ms + 1, ..decided.clone() },
        TransactionValue { status: State::PrepareAbort.id(), ..decided.clone() },
    ];
    for later in later {
        let mut coordinator = loaded(&decided);
        let marker = coordinator.decided().remove(0);
        replay(&mut coordinator, &later);
        let mut records = Vec::new();
        coordinator.marker_written(&marker, 5, &mut records);
        assert!(records.is_empty());
        assert_eq!(coordinator.decided()[0].partitions.len(), 2);
    }
}

#[test]
fn completion_rotates_exhausted_producer_id() {
    let mut coordinator = loaded(&TransactionValue {
        status: State::PrepareCommit.id(),
        producer_epoch: i16::MAX,
        next_producer_id: 8,
        client_transaction_version: 2,
        ..ongoing()
    });
    let marker = coordinator.decided().remove(0);
    let mut records = Vec::new();
    coordinator.marker_written(&marker, 5, &mut records);
    let value = written(&records);
    assert_eq!((value.producer_id, value.producer_epoch), (8, 0));
    assert_eq!((value.previous_producer_id, value.next_producer_id), (7, -1));
}

#[test]
fn filters_by_state_producer_and_duration() {
    let coordinator = loaded(&ongoing());
    let none = ListTransactionsRequest::default();
    let cases = [
        (none.clone(), 1),
        (ListTransactionsRequest { state_filters: vec!["Ongoing".into()], ..none.clone() }, 1),
        (ListTransactionsRequest { state_filters: vec!["Empty".into()], ..none.clone() }, 0),
        (ListTransactionsRequest { producer_id_filters: vec![6, 7], ..none.clone() }, 1),
        (ListTransactionsRequest { producer_id_filters: vec![6], ..none.clone() }, 0),
        (ListTransactionsRequest { duration_filter: 9, ..none.clone() }, 1),
        (ListTransactionsRequest { duration_filter: 10, ..none }, 0),
    ];
    for (request, expected) in cases {
        let listed = coordinator.list(&request, STARTED_MS + 10);
        assert_eq!(listed.len(), expected, "{request:?}");
    }
}

#[test]
fn unreadable_record_marks_state_partial_until_replaced() {
    let mut coordinator = loaded(&ongoing());
    let record = encode(ID, 1, &ongoing()).unwrap();
    assert!(coordinator.replay(&record.key, Some(Bytes::from_static(&[0, 9]))).is_err());
    assert!(coordinator.is_partial());
    assert_eq!(coordinator.next_deadline(), Some(STARTED_MS + i64::from(TIMEOUT_MS)));
    coordinator.replay(&record.key, None).unwrap();
    assert!(!coordinator.is_partial());
    assert_eq!(coordinator.next_deadline(), None);
}
