use super::*;

/// Offsets of a batch in the log of these tests.
const BATCH: i64 = 10;

fn progress(start_offset: i64, batches: Vec<StateBatch>) -> Progress {
    Progress { state_epoch: 1, start_offset, batches }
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

struct Group {
    partition: SharePartition,
    limits: Limits,
    now_ms: i64,
}

impl Group {
    fn new(limits: Limits) -> Self {
        let partition = SharePartition::new(&progress(0, Vec::new())).unwrap();
        Self { partition, limits, now_ms: 0 }
    }

    /// What a member gets, as first and last offset with the count of deliveries.
    fn fetch(&mut self, name: &str, records: i64, read: &[ReadBatch]) -> Vec<(i64, i64, i16)> {
        self.fetch_in(AcquireMode::BatchOptimized, name, records, read)
    }

    fn fetch_in(
        &mut self,
        mode: AcquireMode,
        name: &str,
        records: i64,
        read: &[ReadBatch],
    ) -> Vec<(i64, i64, i16)> {
        let asked = Asked { member: &member(name), mode, records, batch_size: 1_000 };
        let offset = self.partition.next_fetch_offset();
        let read = &read[read.partition_point(|batch| batch.last < offset)..];
        let acquired = self.partition.acquire(&asked, (offset, read), &self.limits, self.now_ms);
        acquired.into_iter().map(|run| (run.first, run.last, run.count)).collect()
    }

    fn say(&mut self, name: &str, first: i64, last: i64, id: i8) -> Result<(), AckError> {
        let said = acknowledgements([(first, last, &[id][..])], true)?;
        let (limits, now_ms) = (self.limits, self.now_ms);
        self.partition.acknowledge(&member(name), &said, &limits, now_ms).map(|_| ())
    }

    fn write(&mut self, succeeds: bool) -> Option<Write> {
        let write = self.partition.next_write()?;
        self.partition.written(succeeds, &self.limits, self.now_ms);
        Some(write)
    }
}

#[test]
fn batches_stay_whole_unless_the_member_means_its_limit() {
    let log = read(3);
    let mut group = Group::new(Limits::default());
    assert_eq!(group.fetch("a", 5, &log), [(0, 9, 1)]);
    let exact = AcquireMode::RecordLimit;
    assert_eq!(group.fetch_in(exact, "b", 5, &log), [(10, 14, 1)]);
    assert_eq!(group.fetch_in(exact, "c", 2, &log), [(15, 16, 1)]);
    assert_eq!(group.fetch("a", 100, &log), [(17, 29, 1)]);
    assert_eq!(group.fetch("a", 100, &log), []);
}

#[test]
fn the_start_moves_when_the_coordinator_knows() {
    let mut group = Group::new(Limits::default());
    group.fetch("a", 20, &read(2));
    group.say("a", 10, 19, 1).unwrap();
    group.say("a", 0, 4, 3).unwrap();
    assert_eq!(group.partition.start_offset(), 0);
    let write = group.write(true).unwrap();
    assert_eq!((write.start_offset, write.delivery_complete_count), (0, 15));
    let batch = |first_offset, last_offset, delivery_state| StateBatch {
        first_offset,
        last_offset,
        delivery_state,
        delivery_count: 1,
    };
    assert_eq!(write.batches, [batch(0, 4, 4), batch(10, 19, 2)]);
    assert_eq!(group.partition.start_offset(), 5);
    group.say("a", 5, 9, 1).unwrap();
    group.write(true).unwrap();
    assert_eq!((group.partition.start_offset(), group.write(true)), (20, None));
}

#[test]
fn a_failed_write_leaves_the_records_with_their_member() {
    let mut group = Group::new(Limits::default());
    group.fetch("a", 10, &read(1));
    group.say("a", 0, 9, 1).unwrap();
    assert_eq!(group.say("a", 0, 9, 1), Err(AckError::NotAcquired), "it is being written");
    group.write(false).unwrap();
    assert_eq!(group.say("b", 0, 9, 1), Err(AckError::NotAcquired));
    group.say("a", 0, 9, 2).unwrap();
    // The lock ends while the coordinator is asked.
    group.partition.next_write().unwrap();
    group.now_ms = 30_000;
    group.partition.written(false, &group.limits, group.now_ms);
    assert_eq!(group.fetch("b", 10, &read(1)), [(0, 9, 2)]);
}

#[test]
fn the_coordinator_hears_of_ended_locks_however_often_it_fails() {
    let mut group = Group::new(Limits::default());
    group.fetch("a", 10, &read(1));
    group.now_ms = 30_000;
    group.partition.expire(&group.limits, group.now_ms);
    let sent = group.write(false).unwrap().batches;
    assert_eq!((sent[0].delivery_state, sent[0].delivery_count), (0, 1));
    assert_eq!(group.write(true).unwrap().batches, sent);
    assert_eq!(group.write(true), None);
}

#[test]
fn locks_end_unless_they_are_renewed() {
    let mut group = Group::new(Limits::default());
    group.fetch("a", 10, &read(1));
    group.now_ms = 20_000;
    group.say("a", 0, 4, 4).unwrap();
    group.now_ms = 30_000;
    assert_eq!(group.partition.expire(&group.limits, group.now_ms), 5);
    assert_eq!(group.fetch("b", 10, &read(1)), [(5, 9, 2)]);
    assert_eq!(group.partition.next_deadline(), Some(50_000));
    assert_eq!(group.say("a", 0, 9, 1), Err(AckError::NotAcquired));
    group.say("a", 0, 4, 1).unwrap();
    group.limits.renews = false;
    assert_eq!(group.say("b", 5, 9, 4), Err(AckError::NotRenewable));
}

#[test]
fn records_that_fail_again_and_again_are_set_apart_and_then_archived() {
    let mut group = Group::new(Limits::default());
    let log = read(2);
    for count in 1..=3 {
        assert_eq!(group.fetch("a", 8, &log), [(0, 9, count)]);
        group.say("a", 0, 9, 2).unwrap();
        group.write(true);
    }
    assert_eq!(group.fetch("a", 100, &log), [(0, 4, 4)], "half of the batch");
    group.say("a", 0, 4, 2).unwrap();
    group.write(true);
    assert_eq!(group.fetch("a", 100, &log), [(0, 0, 5)], "the last time, alone");
    group.say("a", 0, 0, 2).unwrap();
    group.write(true);
    assert_eq!(group.partition.start_offset(), 1);
}

#[test]
fn members_hold_only_so_many_records() {
    let mut group = Group::new(Limits { locks: 25, ..Limits::default() });
    let log = read(5);
    assert_eq!(group.fetch("a", 100, &log), [(0, 29, 1)]);
    assert!(!group.partition.can_acquire(&group.limits));
    assert_eq!(group.fetch("b", 100, &log), []);
    group.say("a", 20, 29, 2).unwrap();
    group.write(true);
    assert_eq!(group.fetch("b", 100, &log), [(20, 29, 2)], "what was given back");
    group.say("a", 0, 19, 1).unwrap();
    group.write(true);
    assert_eq!(group.fetch("b", 100, &log), [(30, 49, 1)]);
}

#[test]
fn nobody_gets_what_is_hidden_or_gone() {
    let mut group = Group::new(Limits::default());
    let mut log = read(5);
    log[0].is_hidden = true;
    log[2].is_hidden = true;
    log.remove(3);
    assert_eq!(group.fetch("a", 100, &log), [(10, 19, 1), (40, 49, 1)]);
    assert_eq!(group.partition.start_offset(), 10);
    group.partition.log_started_at(45);
    assert_eq!(group.say("a", 10, 19, 1), Ok(()), "it is too late to matter");
    group.say("a", 40, 49, 1).unwrap();
    group.write(true);
    assert_eq!(group.partition.start_offset(), 50);
}

#[test]
fn the_coordinator_hears_that_hidden_records_are_done() {
    let mut group = Group::new(Limits::default());
    let mut log = read(2);
    log[1].is_hidden = true;
    group.fetch("a", 10, &log[..1]);
    group.say("a", 0, 9, 1).unwrap();
    // They are found while the write of the others is under way.
    group.partition.next_write().unwrap();
    assert_eq!(group.fetch("a", 10, &log), []);
    group.partition.written(true, &group.limits, group.now_ms);
    let write = group.write(true).unwrap();
    assert_eq!((write.start_offset, write.delivery_complete_count), (20, 0));
    assert_eq!(group.write(true), None);
}

#[test]
fn a_new_leader_goes_on() {
    let batch = |first_offset, last_offset, delivery_state| StateBatch {
        first_offset,
        last_offset,
        delivery_state,
        delivery_count: 2,
    };
    let batches = vec![batch(5, 6, 4), batch(10, 14, 2), batch(15, 19, 0)];
    let mut group = Group::new(Limits::default());
    group.partition = SharePartition::new(&progress(5, batches)).unwrap();
    assert_eq!(group.partition.start_offset(), 7);
    assert_eq!(group.fetch("a", 100, &read(3)), [(7, 9, 1), (15, 19, 3), (20, 29, 1)]);
    for damaged in [batch(4, 9, 0), batch(9, 8, 0), batch(5, 9, 7)] {
        assert!(SharePartition::new(&progress(5, vec![damaged])).is_err());
    }
}

#[test]
fn a_member_that_leaves_gives_everything_back() {
    let mut group = Group::new(Limits::default());
    group.fetch("a", 10, &read(1));
    group.fetch("b", 10, &read(2));
    assert!(group.partition.release("a", &group.limits).is_some());
    assert_eq!(group.partition.release("c", &group.limits), None);
    group.write(true);
    assert_eq!(group.fetch("c", 100, &read(2)), [(0, 9, 2)]);
}

#[test]
fn acknowledgements_that_make_no_sense_are_refused() {
    let of = |first, last, types: &[i8]| acknowledgements([(first, last, types)], false);
    let run = |first, last, kind| Acknowledgement { first, last, kind };
    let mixed = vec![run(5, 6, AckType::Accept), run(7, 7, AckType::Gap)];
    assert_eq!(of(5, 7, &[1, 1, 0]), Ok(mixed));
    assert_eq!(of(5, 7, &[2]), Ok(vec![run(5, 7, AckType::Release)]));
    let last = i64::MAX - 1;
    assert_eq!(of(last, last, &[3]), Ok(vec![run(last, last, AckType::Reject)]));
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
        assert_eq!(of(first, last, types), Err(AckError::Invalid), "{first}-{last} {types:?}");
    }
    let twice = [(5, 7, &[1][..]), (7, 8, &[1][..])];
    assert_eq!(acknowledgements(twice, false), Err(AckError::Invalid));
}
