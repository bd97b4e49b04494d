mod dead_letters;

use super::*;

/// Records per batch in the test log.
const BATCH: i64 = 10;

fn persisted_state(start_offset: i64, batches: Vec<StateBatch>) -> PersistedShareState {
    PersistedShareState { state_epoch: 1, start_offset, batches }
}

fn read(batches: i64) -> Vec<ReadBatch> {
    (0..batches)
        .map(|number| ReadBatch {
            first: number * BATCH,
            last: number * BATCH + BATCH - 1,
            is_hidden: false,
        })
        .collect()
}

fn member(name: &str) -> Arc<str> {
    Arc::from(name)
}

struct Fixture {
    partition: SharePartition,
    limits: Limits,
    now_ms: i64,
}

impl Fixture {
    fn new(limits: Limits) -> Self {
        let partition = SharePartition::new(&persisted_state(0, Vec::new())).unwrap();
        Self { partition, limits, now_ms: 0 }
    }

    /// Returns the acquired ranges as (first offset, last offset, delivery count).
    fn fetch(&mut self, name: &str, records: i64, read: &[ReadBatch]) -> Vec<(i64, i64, i16)> {
        self.fetch_with_mode(AcquireMode::BatchOptimized, name, records, read)
    }

    fn fetch_with_mode(
        &mut self,
        mode: AcquireMode,
        name: &str,
        records: i64,
        read: &[ReadBatch],
    ) -> Vec<(i64, i64, i16)> {
        let request = AcquireRequest { member: &member(name), mode, records, batch_size: 1_000 };
        let offset = self.partition.next_fetch_offset();
        let read = &read[read.partition_point(|batch| batch.last < offset)..];
        let acquired = self.partition.acquire(&request, offset, read, &self.limits, self.now_ms);
        acquired.into_iter().map(|run| (run.first, run.last, run.count)).collect()
    }

    fn acknowledge(&mut self, name: &str, first: i64, last: i64, id: i8) -> Result<(), AckError> {
        let acks = acknowledgements([(first, last, &[id][..])], true)?;
        let (limits, now_ms) = (self.limits, self.now_ms);
        self.partition.acknowledge(&member(name), &acks, &limits, now_ms).map(|_| ())
    }

    fn write(&mut self, succeeds: bool) -> Option<Write> {
        let write = self.partition.next_write()?;
        self.partition.complete_write(succeeds, &self.limits, self.now_ms);
        Some(write)
    }
}

#[test]
fn only_record_limit_mode_splits_batches() {
    let log = read(3);
    let mut fixture = Fixture::new(Limits::default());
    assert_eq!(fixture.fetch("a", 5, &log), [(0, 9, 1)]);
    let exact = AcquireMode::RecordLimit;
    assert_eq!(fixture.fetch_with_mode(exact, "b", 5, &log), [(10, 14, 1)]);
    assert_eq!(fixture.fetch_with_mode(exact, "c", 2, &log), [(15, 16, 1)]);
    assert_eq!(fixture.fetch("a", 100, &log), [(17, 29, 1)]);
    assert_eq!(fixture.fetch("a", 100, &log), []);
}

#[test]
fn start_offset_advances_after_write() {
    let mut fixture = Fixture::new(Limits::default());
    fixture.fetch("a", 20, &read(2));
    fixture.acknowledge("a", 10, 19, 1).unwrap();
    fixture.acknowledge("a", 0, 4, 3).unwrap();
    assert_eq!(fixture.partition.start_offset(), 0);
    let write = fixture.write(true).unwrap();
    assert_eq!((write.start_offset, write.delivery_complete_count), (0, 15));
    let batch = |first_offset, last_offset, delivery_state| StateBatch {
        first_offset,
        last_offset,
        delivery_state,
        delivery_count: 1,
    };
    assert_eq!(write.batches, [batch(0, 4, 4), batch(10, 19, 2)]);
    assert_eq!(fixture.partition.start_offset(), 5);
    fixture.acknowledge("a", 5, 9, 1).unwrap();
    fixture.write(true).unwrap();
    assert_eq!((fixture.partition.start_offset(), fixture.write(true)), (20, None));
}

#[test]
fn failed_write_keeps_records_acquired() {
    let mut fixture = Fixture::new(Limits::default());
    fixture.fetch("a", 10, &read(1));
    fixture.acknowledge("a", 0, 9, 1).unwrap();
    assert_eq!(
        fixture.acknowledge("a", 0, 9, 1),
        Err(AckError::NotAcquired),
        "should reject a duplicate while the write is pending"
    );
    fixture.write(false).unwrap();
    assert_eq!(fixture.acknowledge("b", 0, 9, 1), Err(AckError::NotAcquired));
    fixture.acknowledge("a", 0, 9, 2).unwrap();
    // The lock expires while the write is in flight.
    fixture.partition.next_write().unwrap();
    fixture.now_ms = 30_000;
    fixture.partition.complete_write(false, &fixture.limits, fixture.now_ms);
    assert_eq!(fixture.fetch("b", 10, &read(1)), [(0, 9, 2)]);
}

#[test]
fn retries_write_of_expired_locks() {
    let mut fixture = Fixture::new(Limits::default());
    fixture.fetch("a", 10, &read(1));
    fixture.now_ms = 30_000;
    fixture.partition.expire(&fixture.limits, fixture.now_ms);
    let sent = fixture.write(false).unwrap().batches;
    assert_eq!((sent[0].delivery_state, sent[0].delivery_count), (0, 1));
    assert_eq!(fixture.write(true).unwrap().batches, sent);
    assert_eq!(fixture.write(true), None);
}

#[test]
fn locks_expire_unless_renewed() {
    let mut fixture = Fixture::new(Limits::default());
    fixture.fetch("a", 10, &read(1));
    fixture.now_ms = 20_000;
    fixture.acknowledge("a", 0, 4, 4).unwrap();
    fixture.now_ms = 30_000;
    assert_eq!(fixture.partition.expire(&fixture.limits, fixture.now_ms), 5);
    assert_eq!(fixture.fetch("b", 10, &read(1)), [(5, 9, 2)]);
    assert_eq!(fixture.partition.next_deadline(), Some(50_000));
    assert_eq!(fixture.acknowledge("a", 0, 9, 1), Err(AckError::NotAcquired));
    fixture.acknowledge("a", 0, 4, 1).unwrap();
    fixture.limits.allows_renewal = false;
    assert_eq!(fixture.acknowledge("b", 5, 9, 4), Err(AckError::NotRenewable));
}

#[test]
fn isolates_and_archives_poison_records() {
    let mut fixture = Fixture::new(Limits::default());
    let log = read(2);
    for count in 1..=3 {
        assert_eq!(fixture.fetch("a", 8, &log), [(0, 9, count)]);
        fixture.acknowledge("a", 0, 9, 2).unwrap();
        fixture.write(true);
    }
    assert_eq!(fixture.fetch("a", 100, &log), [(0, 4, 4)], "should deliver half of the batch");
    fixture.acknowledge("a", 0, 4, 2).unwrap();
    fixture.write(true);
    assert_eq!(fixture.fetch("a", 100, &log), [(0, 0, 5)], "last attempt should be isolated");
    fixture.acknowledge("a", 0, 0, 2).unwrap();
    fixture.write(true);
    assert_eq!(fixture.partition.start_offset(), 1);
}

#[test]
fn enforces_record_lock_limit() {
    let mut fixture = Fixture::new(Limits { max_locks: 25, ..Limits::default() });
    let log = read(5);
    assert_eq!(fixture.fetch("a", 100, &log), [(0, 29, 1)]);
    assert!(!fixture.partition.can_acquire(&fixture.limits));
    assert_eq!(fixture.fetch("b", 100, &log), []);
    fixture.acknowledge("a", 20, 29, 2).unwrap();
    fixture.write(true);
    assert_eq!(fixture.fetch("b", 100, &log), [(20, 29, 2)], "should get the released records");
    fixture.acknowledge("a", 0, 19, 1).unwrap();
    fixture.write(true);
    assert_eq!(fixture.fetch("b", 100, &log), [(30, 49, 1)]);
}

#[test]
fn skips_hidden_and_compacted_records() {
    let mut fixture = Fixture::new(Limits::default());
    let mut log = read(5);
    log[0].is_hidden = true;
    log[2].is_hidden = true;
    log.remove(3);
    assert_eq!(fixture.fetch("a", 100, &log), [(10, 19, 1), (40, 49, 1)]);
    assert_eq!(fixture.partition.start_offset(), 10);
    fixture.partition.update_log_start_offset(45, &fixture.limits);
    assert_eq!(fixture.acknowledge("a", 10, 19, 1), Ok(()), "offsets below the start are ignored");
    fixture.acknowledge("a", 40, 49, 1).unwrap();
    fixture.write(true);
    assert_eq!(fixture.partition.start_offset(), 50);
}

#[test]
fn persists_hidden_records_as_complete() {
    let mut fixture = Fixture::new(Limits::default());
    let mut log = read(2);
    log[1].is_hidden = true;
    fixture.fetch("a", 10, &log[..1]);
    fixture.acknowledge("a", 0, 9, 1).unwrap();
    // The hidden records are read while the previous write is in flight.
    fixture.partition.next_write().unwrap();
    assert_eq!(fixture.fetch("a", 10, &log), []);
    fixture.partition.complete_write(true, &fixture.limits, fixture.now_ms);
    let write = fixture.write(true).unwrap();
    assert_eq!((write.start_offset, write.delivery_complete_count), (20, 0));
    assert_eq!(fixture.write(true), None);
}

#[test]
fn restores_persisted_state() {
    let batch = |first_offset, last_offset, delivery_state| StateBatch {
        first_offset,
        last_offset,
        delivery_state,
        delivery_count: 2,
    };
    let batches = vec![batch(5, 6, 4), batch(10, 14, 2), batch(15, 19, 0)];
    let mut fixture = Fixture::new(Limits::default());
    fixture.partition = SharePartition::new(&persisted_state(5, batches)).unwrap();
    assert_eq!(fixture.partition.start_offset(), 7);
    assert_eq!(fixture.fetch("a", 100, &read(3)), [(7, 9, 1), (15, 19, 3), (20, 29, 1)]);
    for corrupt in [batch(4, 9, 0), batch(9, 8, 0), batch(5, 9, 7)] {
        assert!(SharePartition::new(&persisted_state(5, vec![corrupt])).is_err());
    }
}

#[test]
fn releases_records_of_departed_member() {
    let mut fixture = Fixture::new(Limits::default());
    fixture.fetch("a", 10, &read(1));
    fixture.fetch("b", 10, &read(2));
    assert!(fixture.partition.release("a", &fixture.limits).is_some());
    assert_eq!(fixture.partition.release("c", &fixture.limits), None);
    fixture.write(true);
    assert_eq!(fixture.fetch("c", 100, &read(2)), [(0, 9, 2)]);
}

#[test]
fn rejects_invalid_acknowledgements() {
    let parse = |first, last, types: &[i8]| acknowledgements([(first, last, types)], false);
    let run = |first, last, kind| Acknowledgement { first, last, kind };
    let mixed = vec![run(5, 6, AckType::Accept), run(7, 7, AckType::Gap)];
    assert_eq!(parse(5, 7, &[1, 1, 0]), Ok(mixed));
    assert_eq!(parse(5, 7, &[2]), Ok(vec![run(5, 7, AckType::Release)]));
    let last = i64::MAX - 1;
    assert_eq!(parse(last, last, &[3]), Ok(vec![run(last, last, AckType::Reject)]));
    let invalid: [(i64, i64, &[i8]); 7] = [
        (5, 4, &[1]),
        (5, 7, &[]),
        (5, 7, &[1, 1]),
        (5, 7, &[9]),
        (5, 7, &[4]),
        (-1, 0, &[1]),
        (i64::MIN, i64::MAX, &[1]),
    ];
    for (first, last, types) in invalid {
        assert_eq!(parse(first, last, types), Err(AckError::Invalid), "{first}-{last} {types:?}");
    }
    let twice = [(5, 7, &[1][..]), (7, 8, &[1][..])];
    assert_eq!(acknowledgements(twice, false), Err(AckError::Invalid));
}
