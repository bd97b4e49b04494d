use super::*;
use DeadLetterCause::{DeliveryLimit, Rejected};

/// A fixture in which member `a` holds offsets 0 to 9.
fn holding(delivery_count: i16) -> Fixture {
    let limits = Limits { has_dead_letter_queue: true, delivery_count, ..Limits::default() };
    let mut fixture = Fixture::new(limits);
    fixture.fetch("a", 10, &read(1));
    fixture
}

/// Archives the next dead letters and returns their offsets and causes.
fn drain(fixture: &mut Fixture) -> Vec<(i64, DeadLetterCause)> {
    let next = fixture.partition.next_dead_letters(&fixture.limits);
    let letters = next.map_or_default(|next| next.letters);
    fixture.partition.archive(&letters);
    letters.iter().map(|letter| (letter.offset, letter.cause)).collect()
}

#[test]
fn persists_archiving_before_dead_letter_and_archived_after() {
    let mut fixture = holding(1);
    // Reject, release, gap and accept.
    for (offset, id) in (0..).zip([3, 2, 0, 1]) {
        fixture.acknowledge("a", offset, offset, id).unwrap();
    }
    assert_eq!(drain(&mut fixture), []);
    let write = fixture.write(true).unwrap();
    let states: Vec<i8> = write.batches.iter().map(|batch| batch.delivery_state).collect();
    assert_eq!((states, write.delivery_complete_count), (vec![3, 4, 2], 2));
    assert_eq!(fixture.partition.start_offset(), 0);
    assert_eq!(drain(&mut fixture), [(0, Rejected), (1, DeliveryLimit)]);
    assert_eq!(fixture.write(true).unwrap().start_offset, 4);
}

#[test]
fn expired_records_wait_for_successful_state_write() {
    let mut fixture = holding(1);
    fixture.acknowledge("a", 0, 4, 1).unwrap();
    fixture.now_ms = 60_000;
    fixture.partition.expire(&fixture.limits, fixture.now_ms);
    assert_eq!(drain(&mut fixture), []);
    fixture.write(false);
    assert_eq!(drain(&mut fixture), []);
    let archiving = state_batch(0, 9, 1, RecordState::Archiving(None));
    assert_eq!(fixture.write(true).unwrap().batches, [archiving]);
    assert_eq!(drain(&mut fixture).len(), 10);
}

#[test]
fn new_leader_resumes_archiving() {
    let archiving =
        |offset, count| state_batch(offset, offset, count, RecordState::Archiving(None));
    let state = persisted_state(0, vec![archiving(0, 1), archiving(1, 5)]);
    let mut fixture = Fixture { partition: SharePartition::new(&state).unwrap(), ..holding(5) };
    assert_eq!(fixture.fetch("b", 10, &read(1)), [(2, 9, 1)]);
    assert_eq!(drain(&mut fixture), [(0, Rejected), (1, DeliveryLimit)]);
}

#[test]
fn keeps_holders_apart() {
    let mut fixture = holding(5);
    fixture.fetch("b", 10, &read(2));
    fixture.acknowledge("a", 9, 9, 3).unwrap();
    fixture.acknowledge("b", 10, 10, 3).unwrap();
    fixture.write(true);
    for (name, offset) in [("a", 9), ("b", 10)] {
        let next = fixture.partition.next_dead_letters(&fixture.limits).unwrap();
        assert_eq!(next.holder, Some(member(name)));
        assert_eq!(drain(&mut fixture), [(offset, Rejected)]);
    }
}

#[test]
fn retention_keeps_pending_and_acquired_records() {
    let mut fixture = holding(5);
    fixture.acknowledge("a", 0, 0, 3).unwrap();
    fixture.acknowledge("a", 2, 9, 2).unwrap();
    fixture.write(true);
    fixture.partition.update_log_start_offset(45, &fixture.limits);
    assert_eq!(fixture.partition.next_fetch_offset(), 45);
    fixture.acknowledge("a", 1, 1, 3).unwrap();
    fixture.write(true);
    assert_eq!(drain(&mut fixture), [(0, Rejected), (1, Rejected)]);
    assert_eq!(fixture.partition.start_offset(), 45);
}

#[test]
fn persists_records_of_unauthorized_holder_as_available() {
    let mut fixture = holding(1);
    fixture.fetch("b", 10, &read(2));
    fixture.acknowledge("a", 0, 8, 1).unwrap();
    fixture.acknowledge("a", 9, 9, 3).unwrap();
    fixture.partition.expire(&fixture.limits, 60_000);
    let write = fixture.partition.next_write().unwrap();
    for (allowed, a, b) in [("a", 3, 0), ("b", 0, 3)] {
        let mut write = write.clone();
        fixture.partition.withhold_unauthorized(&mut write, |holder| holder == allowed);
        let batches = write.batches.iter();
        let states = batches.map(|it| (it.first_offset, it.last_offset, it.delivery_state));
        assert_eq!(states.collect::<Vec<_>>(), [(0, 8, 2), (9, 9, a), (10, 19, b)]);
    }
}
