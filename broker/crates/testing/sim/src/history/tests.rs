//! Fixed histories: a valid and an invalid one for each check.

use barnabas_wire::ErrorCode;

use super::*;

const ALL: Guarantee = Guarantee { acks: -1, idempotent: true };
const PLAIN: Guarantee = Guarantee { acks: -1, idempotent: false };
const LEADER_ONLY: Guarantee = Guarantee { acks: 1, idempotent: false };

const fn value(number: u32) -> Value {
    Value { producer: 1, number }
}

/// Records with these values, one after the other from an offset.
fn reads(from: i64, values: &[u32]) -> Vec<Read> {
    let read = |(index, number): (usize, &u32)| Read {
        offset: from + index as i64,
        epoch: 1,
        value: Some(value(*number)),
    };
    values.iter().enumerate().map(read).collect()
}

/// A history of one partition.
struct Fixture {
    history: History,
    partition: Partition,
}

impl Fixture {
    fn new(durable: bool) -> Self {
        let history = History::new(Trace::new(false), ClusterGuarantees { durable });
        Self { history, partition: Partition::new("topic", 0) }
    }

    fn durable() -> Self {
        Self::new(true)
    }

    /// Each value is sent alone and acknowledged at the offset beside it.
    fn acked(self, guarantee: Guarantee, batches: &[(u32, i64)]) -> Self {
        for (number, offset) in batches {
            self.history.sent(&self.partition, value(*number), guarantee);
            self.history.acked(&self.partition, &[value(*number)], Some(*offset));
        }
        self
    }

    fn abandoned(self, number: u32, uncertain: bool) -> Self {
        self.history.sent(&self.partition, value(number), ALL);
        self.history.abandoned(&self.partition, &[value(number)], uncertain);
        self
    }

    fn read(self, from: i64, found: &[Read]) -> Self {
        self.history.read(&self.partition, from, found);
        self
    }

    fn finally(self, found: &[Read]) -> Self {
        self.history.read_finally(&self.partition, found);
        self
    }

    #[track_caller]
    fn is_accepted(&self) {
        assert_eq!(self.history.violations(), []);
    }

    #[track_caller]
    fn is_rejected(&self, kind: ViolationKind) {
        let kinds: Vec<ViolationKind> =
            self.history.violations().iter().map(|found| found.kind).collect();
        assert!(!kinds.is_empty() && kinds.iter().all(|found| *found == kind), "{kinds:?}");
    }
}

#[test]
fn acknowledged_records_must_survive() {
    let acked = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]);
    acked().finally(&reads(0, &[0, 1])).is_accepted();
    acked().finally(&reads(0, &[0])).is_rejected(ViolationKind::AckedLost);
}

#[test]
fn acks_1_records_may_be_lost() {
    Fixture::durable().acked(LEADER_ONLY, &[(0, 0), (1, 1)]).finally(&reads(0, &[0])).is_accepted();
    let undurable = Fixture::new(false).acked(PLAIN, &[(0, 0), (1, 1)]);
    undurable.finally(&reads(0, &[0])).is_accepted();
}

#[test]
fn idempotent_producer_has_no_duplicates() {
    let found = reads(0, &[0, 1, 1]);
    Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]).finally(&found).is_accepted();
    Fixture::durable()
        .acked(ALL, &[(0, 0), (1, 1)])
        .finally(&found)
        .is_rejected(ViolationKind::Duplicate);
}

#[test]
fn values_of_an_idempotent_producer_are_in_order() {
    let found = reads(0, &[1, 0]);
    Fixture::durable().acked(PLAIN, &[(0, 1), (1, 0)]).finally(&found).is_accepted();
    Fixture::durable()
        .acked(ALL, &[(0, 1), (1, 0)])
        .finally(&found)
        .is_rejected(ViolationKind::Reordered);
}

#[test]
fn an_offset_keeps_its_value() {
    let read = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]).read(0, &reads(0, &[0, 1]));
    read().read(0, &reads(0, &[0, 1])).is_accepted();
    read().read(1, &reads(1, &[0])).is_rejected(ViolationKind::InconsistentOffset);
}

#[test]
fn records_come_in_order_and_without_a_gap() {
    let acked = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1), (2, 2)]);
    let mut found = reads(0, &[0, 1, 2]);
    acked().read(0, &found).is_accepted();
    acked().read(0, &[found[0], found[2]]).is_rejected(ViolationKind::SkippedRead);
    acked().read(1, &found).is_rejected(ViolationKind::NonMonotonicRead);
    found.swap(1, 2);
    let fixture = acked().read(0, &found);
    let kinds: Vec<ViolationKind> = fixture.history.violations().iter().map(|it| it.kind).collect();
    assert_eq!(kinds, [ViolationKind::SkippedRead, ViolationKind::NonMonotonicRead]);
}

#[test]
fn consumed_records_must_not_vanish() {
    let read = || Fixture::durable().acked(LEADER_ONLY, &[(0, 0), (1, 1)]);
    let read = || read().read(0, &reads(0, &[0, 1]));
    read().finally(&reads(0, &[0, 1])).is_accepted();
    read().finally(&reads(0, &[0])).is_rejected(ViolationKind::Vanished);
    let fixture = read();
    fixture.history.out_of_range(&fixture.partition, 2);
    fixture.is_rejected(ViolationKind::Vanished);
}

#[test]
fn record_is_at_acknowledged_offset() {
    let acked = |offset| Fixture::durable().acked(ALL, &[(0, 0), (1, offset)]);
    acked(1).read(0, &reads(0, &[0, 1])).is_accepted();
    acked(0).read(0, &reads(0, &[0, 1])).is_rejected(ViolationKind::WrongOffset);
    // The other way round: read first, acknowledged then.
    let early = |offset| {
        let fixture = Fixture::durable();
        fixture.history.sent(&fixture.partition, value(0), ALL);
        fixture.history.sent(&fixture.partition, value(1), ALL);
        let fixture = fixture.read(0, &reads(0, &[0, 1]));
        fixture.history.acked(&fixture.partition, &[value(1)], Some(offset));
        fixture
    };
    early(1).is_accepted();
    early(0).is_rejected(ViolationKind::WrongOffset);
}

#[test]
fn duplicate_response_may_omit_offset() {
    for unknown in [None, Some(-1)] {
        let fixture = Fixture::durable();
        fixture.history.sent(&fixture.partition, value(0), ALL);
        fixture.history.acked(&fixture.partition, &[value(0)], unknown);
        fixture.read(0, &reads(0, &[0])).finally(&reads(0, &[0])).is_accepted();
    }
}

#[test]
fn failed_records_must_not_be_read() {
    let abandoned = |uncertain| Fixture::durable().acked(ALL, &[(0, 0)]).abandoned(1, uncertain);
    abandoned(true).read(0, &reads(0, &[0, 1])).is_accepted();
    abandoned(true).read(0, &reads(0, &[0])).is_accepted();
    abandoned(false).read(0, &reads(0, &[0, 1])).is_rejected(ViolationKind::FailedRead);
}

#[test]
fn unsent_records_must_not_be_read() {
    Fixture::durable()
        .acked(ALL, &[(0, 0)])
        .read(0, &reads(0, &[0, 1]))
        .is_rejected(ViolationKind::Foreign);
}

#[test]
fn a_partition_that_acknowledges_nothing_is_not_available() {
    Fixture::durable().abandoned(0, true).finally(&[]).is_rejected(ViolationKind::Unavailable);
}

#[test]
fn producers_learn_whether_a_partition_still_lacks_an_acknowledgement() {
    let has_acked = |fixture: &Fixture| fixture.history.has_acked(&fixture.partition);
    assert!(!has_acked(&Fixture::durable()));
    let fixture = Fixture::durable().abandoned(0, true).read(0, &reads(0, &[0]));
    assert!(!has_acked(&fixture));
    let fixture = fixture.acked(ALL, &[(1, 1)]);
    assert!(has_acked(&fixture));
    fixture.finally(&reads(0, &[0, 1])).is_accepted();
}

#[test]
fn a_producer_keeps_its_sequence() {
    let lost = |durable, guarantee| {
        let fixture = Fixture::new(durable);
        let code = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
        fixture.history.sequence_lost(&fixture.partition, code, guarantee);
        fixture
    };
    lost(false, ALL).is_accepted();
    lost(true, LEADER_ONLY).is_accepted();
    lost(true, ALL).is_rejected(ViolationKind::SequenceLost);
}

#[test]
fn producer_ids_are_unique() {
    let given = |ids: [(i64, i16); 2]| {
        let fixture = Fixture::durable();
        for (id, epoch) in ids {
            fixture.history.producer_id(id, epoch);
        }
        fixture
    };
    given([(1, 0), (2, 0)]).is_accepted();
    given([(1, 0), (1, 1)]).is_accepted();
    given([(1, 0), (1, 0)]).is_rejected(ViolationKind::ProducerId);
}

/// A group that attempts the commits in `tried` and then fetches the offsets in `fetched`.
fn commits(durable: bool, tried: &[(i64, bool)], fetched: &[i64]) -> Fixture {
    let fixture = Fixture::new(durable);
    let Fixture { history, partition } = &fixture;
    for (offset, acked) in tried {
        history.committing("group", partition, *offset);
        if *acked {
            history.committed("group", partition, *offset);
        }
    }
    for offset in fetched {
        history.fetched_commit("group", partition, *offset);
    }
    fixture
}

#[test]
fn a_committed_offset_is_neither_lost_nor_older() {
    commits(true, &[(5, true)], &[5]).is_accepted();
    commits(true, &[(5, true)], &[-1]).is_rejected(ViolationKind::CommitLost);
    commits(true, &[(5, true), (7, true)], &[5]).is_rejected(ViolationKind::CommitLost);
    commits(false, &[(5, true)], &[-1]).is_accepted();
}

#[test]
fn unacknowledged_commit_must_persist_once_fetched() {
    let tried = [(5, true), (7, false)];
    commits(true, &tried, &[5, 7]).is_accepted();
    commits(true, &tried, &[7]).is_accepted();
    commits(true, &tried, &[7, 5]).is_rejected(ViolationKind::CommitLost);
}

#[test]
fn an_offset_that_was_never_committed_is_not_found() {
    commits(true, &[(5, true)], &[6]).is_rejected(ViolationKind::CommitForeign);
    commits(true, &[], &[0]).is_rejected(ViolationKind::CommitForeign);
    commits(true, &[], &[-1]).is_accepted();
}

/// A partition of a group is given to members, each in a generation.
fn owned(durable: bool, owners: &[(&str, i32)]) -> Fixture {
    let fixture = Fixture::new(durable);
    for (member, generation) in owners {
        fixture.history.owned("group", *generation, &fixture.partition, member);
    }
    fixture
}

#[test]
fn a_partition_of_a_group_has_one_owner_in_a_generation() {
    owned(true, &[("a", 1), ("a", 1), ("b", 2), ("a", 3)]).is_accepted();
    owned(true, &[("a", 1), ("b", 2), ("b", 1)]).is_rejected(ViolationKind::TwoOwners);
    owned(false, &[("a", 1), ("b", 1)]).is_accepted();
}

#[test]
fn another_group_and_another_partition_have_their_own_owners() {
    let fixture = owned(true, &[("a", 1)]);
    fixture.history.owned("other", 1, &fixture.partition, "b");
    fixture.history.owned("group", 1, &Partition::new("topic", 1), "b");
    fixture.is_accepted();
}

#[test]
fn corrupt_batches_need_not_be_read() {
    let corrupt_batch = |base, end| {
        let fixture = Fixture::durable().acked(ALL, &[(0, 0), (1, 1), (2, 2)]);
        fixture.history.corrupt_batch(&fixture.partition, base, end);
        fixture
    };
    corrupt_batch(1, 3).finally(&reads(0, &[0])).is_accepted();
    corrupt_batch(1, 2).finally(&reads(0, &[0])).is_rejected(ViolationKind::AckedLost);
}

#[test]
fn corruption_requires_injected_bit_flip() {
    let corrupt_batch = |flipped: &[i64]| {
        let fixture = Fixture::durable();
        fixture.history.corrupt_batch(&fixture.partition, 7, 9);
        let flipped = flipped.iter().map(|base| (fixture.partition.clone(), *base)).collect();
        fixture.history.check_corruption(&flipped);
        fixture
    };
    corrupt_batch(&[3, 7]).is_accepted();
    corrupt_batch(&[8]).is_rejected(ViolationKind::Damaged);
}

#[test]
fn the_first_violations_are_kept() {
    let fixture = Fixture::durable();
    for number in 0..100 {
        fixture.history.violation(ViolationKind::Panic, number.to_string());
    }
    let kept = fixture.history.violations();
    assert_eq!(kept.len(), VIOLATIONS_MAX);
    assert_eq!(kept[0], Violation { kind: ViolationKind::Panic, text: "0".to_owned() });
}

#[test]
fn only_deleted_records_may_be_missing() {
    let deleted = |before| {
        let fixture = Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1), (2, 2)]);
        fixture.history.deleting(&fixture.partition, before);
        fixture
    };
    deleted(2).finally(&reads(2, &[2])).is_accepted();
    deleted(2).finally(&reads(0, &[0, 1, 2])).is_accepted();
    deleted(1).finally(&reads(2, &[2])).is_rejected(ViolationKind::AckedLost);
    let fixture = deleted(2);
    fixture.history.out_of_range(&fixture.partition, 1);
    fixture.is_accepted();
    fixture.history.out_of_range(&fixture.partition, 2);
    fixture.is_rejected(ViolationKind::Vanished);
}

#[test]
fn an_acknowledged_deletion_is_done() {
    let fixture = Fixture::durable();
    fixture.history.deleted(&fixture.partition, 5, 7);
    fixture.is_accepted();
    fixture.history.deleted(&fixture.partition, 8, 7);
    fixture.is_rejected(ViolationKind::NotDeleted);
}

#[test]
fn users_have_the_access_that_they_should_have() {
    let levels = [Access::Unauthenticated, Access::Unauthorized, Access::Allowed];
    for (expected, found) in
        levels.iter().flat_map(|expected| levels.map(|found| (*expected, found)))
    {
        let fixture = Fixture::durable();
        fixture.history.accessed("ann", ([10, 0, 0, 1], 9092).into(), expected, found);
        match found.cmp(&expected) {
            Ordering::Equal => fixture.is_accepted(),
            Ordering::Greater => fixture.is_rejected(ViolationKind::AccessKept),
            Ordering::Less => fixture.is_rejected(ViolationKind::AccessLost),
        }
    }
}
