//! Fixed histories: a valid and an invalid one for each check.

use std::collections::BTreeSet;

use barnabas_wire::ErrorCode;

use super::*;

const ALL: Guarantee = Guarantee { acks: -1, idempotent: true };
const PLAIN: Guarantee = Guarantee { acks: -1, idempotent: false };
const LEADER_ONLY: Guarantee = Guarantee { acks: 1, idempotent: false };

const fn value(number: u32) -> Value {
    Value { producer: 1, number }
}

/// Builds records with consecutive offsets, starting at `from`.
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

    /// Records one acknowledged batch per `(value, offset)` pair.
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

    fn final_read(self, found: &[Read]) -> Self {
        self.history.check_final_read(&self.partition, found);
        self
    }

    #[track_caller]
    fn assert_valid(&self) {
        assert_eq!(self.history.violations(), []);
    }

    #[track_caller]
    fn assert_violation(&self, kind: ViolationKind) {
        let kinds: Vec<ViolationKind> =
            self.history.violations().iter().map(|found| found.kind).collect();
        assert!(!kinds.is_empty() && kinds.iter().all(|found| *found == kind), "{kinds:?}");
    }
}

#[test]
fn acknowledged_records_must_survive() {
    let acked = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]);
    acked().final_read(&reads(0, &[0, 1])).assert_valid();
    acked().final_read(&reads(0, &[0])).assert_violation(ViolationKind::AckedLost);
}

#[test]
fn acks_1_records_may_be_lost() {
    Fixture::durable()
        .acked(LEADER_ONLY, &[(0, 0), (1, 1)])
        .final_read(&reads(0, &[0]))
        .assert_valid();
    let undurable = Fixture::new(false).acked(PLAIN, &[(0, 0), (1, 1)]);
    undurable.final_read(&reads(0, &[0])).assert_valid();
}

#[test]
fn idempotent_producer_has_no_duplicates() {
    let found = reads(0, &[0, 1, 1]);
    Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]).final_read(&found).assert_valid();
    Fixture::durable()
        .acked(ALL, &[(0, 0), (1, 1)])
        .final_read(&found)
        .assert_violation(ViolationKind::Duplicate);
}

#[test]
fn detects_reordered_idempotent_writes() {
    let found = reads(0, &[1, 0]);
    Fixture::durable().acked(PLAIN, &[(0, 1), (1, 0)]).final_read(&found).assert_valid();
    Fixture::durable()
        .acked(ALL, &[(0, 1), (1, 0)])
        .final_read(&found)
        .assert_violation(ViolationKind::Reordered);
}

#[test]
fn detects_changed_value_at_offset() {
    let read = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1)]).read(0, &reads(0, &[0, 1]));
    read().read(0, &reads(0, &[0, 1])).assert_valid();
    read().read(1, &reads(1, &[0])).assert_violation(ViolationKind::InconsistentOffset);
}

#[test]
fn detects_skipped_and_reordered_reads() {
    let acked = || Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1), (2, 2)]);
    let mut found = reads(0, &[0, 1, 2]);
    acked().read(0, &found).assert_valid();
    acked().read(0, &[found[0], found[2]]).assert_violation(ViolationKind::SkippedRead);
    acked().read(1, &found).assert_violation(ViolationKind::NonMonotonicRead);
    found.swap(1, 2);
    let fixture = acked().read(0, &found);
    let kinds: Vec<ViolationKind> = fixture.history.violations().iter().map(|it| it.kind).collect();
    assert_eq!(kinds, [ViolationKind::SkippedRead, ViolationKind::NonMonotonicRead]);
}

#[test]
fn reads_skip_only_deleted_remote_records() {
    let found = reads(0, &[0, 1, 2, 3]);
    let deleted = || {
        let fixture = Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1), (2, 2), (3, 3)]);
        fixture.history.deleted_remote(&fixture.partition, 2);
        fixture
    };
    deleted().read(0, &[found[0], found[2]]).assert_valid();
    deleted().read(0, &[found[0], found[3]]).assert_violation(ViolationKind::SkippedRead);
}

#[test]
fn consumed_records_must_not_vanish() {
    let read = || Fixture::durable().acked(LEADER_ONLY, &[(0, 0), (1, 1)]);
    let read = || read().read(0, &reads(0, &[0, 1]));
    read().final_read(&reads(0, &[0, 1])).assert_valid();
    read().final_read(&reads(0, &[0])).assert_violation(ViolationKind::Vanished);
    let fixture = read();
    fixture.history.out_of_range(&fixture.partition, 2);
    fixture.assert_violation(ViolationKind::Vanished);
}

#[test]
fn record_is_at_acknowledged_offset() {
    let acked = |offset| Fixture::durable().acked(ALL, &[(0, 0), (1, offset)]);
    acked(1).read(0, &reads(0, &[0, 1])).assert_valid();
    acked(0).read(0, &reads(0, &[0, 1])).assert_violation(ViolationKind::WrongOffset);
    // The record is read before it is acknowledged.
    let early = |offset| {
        let fixture = Fixture::durable();
        fixture.history.sent(&fixture.partition, value(0), ALL);
        fixture.history.sent(&fixture.partition, value(1), ALL);
        let fixture = fixture.read(0, &reads(0, &[0, 1]));
        fixture.history.acked(&fixture.partition, &[value(1)], Some(offset));
        fixture
    };
    early(1).assert_valid();
    early(0).assert_violation(ViolationKind::WrongOffset);
}

#[test]
fn duplicate_response_may_omit_offset() {
    for unknown in [None, Some(-1)] {
        let fixture = Fixture::durable();
        fixture.history.sent(&fixture.partition, value(0), ALL);
        fixture.history.acked(&fixture.partition, &[value(0)], unknown);
        fixture.read(0, &reads(0, &[0])).final_read(&reads(0, &[0])).assert_valid();
    }
}

#[test]
fn failed_records_must_not_be_read() {
    let abandoned = |uncertain| Fixture::durable().acked(ALL, &[(0, 0)]).abandoned(1, uncertain);
    abandoned(true).read(0, &reads(0, &[0, 1])).assert_valid();
    abandoned(true).read(0, &reads(0, &[0])).assert_valid();
    abandoned(false).read(0, &reads(0, &[0, 1])).assert_violation(ViolationKind::FailedRead);
}

#[test]
fn unsent_records_must_not_be_read() {
    Fixture::durable()
        .acked(ALL, &[(0, 0)])
        .read(0, &reads(0, &[0, 1]))
        .assert_violation(ViolationKind::Foreign);
}

#[test]
fn reports_partition_without_acks_as_unavailable() {
    Fixture::durable()
        .abandoned(0, true)
        .final_read(&[])
        .assert_violation(ViolationKind::Unavailable);
}

#[test]
fn tracks_whether_partition_has_acks() {
    let has_acked = |fixture: &Fixture| fixture.history.has_acked(&fixture.partition);
    assert!(!has_acked(&Fixture::durable()));
    let fixture = Fixture::durable().abandoned(0, true).read(0, &reads(0, &[0]));
    assert!(!has_acked(&fixture));
    let fixture = fixture.acked(ALL, &[(1, 1)]);
    assert!(has_acked(&fixture));
    fixture.final_read(&reads(0, &[0, 1])).assert_valid();
}

#[test]
fn detects_lost_producer_sequence() {
    let lost = |durable, guarantee| {
        let fixture = Fixture::new(durable);
        let code = ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER;
        fixture.history.sequence_lost(&fixture.partition, code, guarantee);
        fixture
    };
    lost(false, ALL).assert_valid();
    lost(true, LEADER_ONLY).assert_valid();
    lost(true, ALL).assert_violation(ViolationKind::SequenceLost);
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
    given([(1, 0), (2, 0)]).assert_valid();
    given([(1, 0), (1, 1)]).assert_valid();
    given([(1, 0), (1, 0)]).assert_violation(ViolationKind::ProducerId);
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
fn detects_lost_offset_commit() {
    commits(true, &[(5, true)], &[5]).assert_valid();
    commits(true, &[(5, true)], &[-1]).assert_violation(ViolationKind::CommitLost);
    commits(true, &[(5, true), (7, true)], &[5]).assert_violation(ViolationKind::CommitLost);
    commits(false, &[(5, true)], &[-1]).assert_valid();
}

#[test]
fn unacknowledged_commit_must_persist_once_fetched() {
    let tried = [(5, true), (7, false)];
    commits(true, &tried, &[5, 7]).assert_valid();
    commits(true, &tried, &[7]).assert_valid();
    commits(true, &tried, &[7, 5]).assert_violation(ViolationKind::CommitLost);
}

#[test]
fn detects_fetch_of_uncommitted_offset() {
    commits(true, &[(5, true)], &[6]).assert_violation(ViolationKind::CommitForeign);
    commits(true, &[], &[0]).assert_violation(ViolationKind::CommitForeign);
    commits(true, &[], &[-1]).assert_valid();
}

/// Assigns one partition to each `(member, generation)` pair.
fn owned(durable: bool, owners: &[(&str, i32)]) -> Fixture {
    let fixture = Fixture::new(durable);
    for (member, generation) in owners {
        fixture.history.record_assignment("group", *generation, &fixture.partition, member);
    }
    fixture
}

#[test]
fn detects_two_owners_in_one_generation() {
    owned(true, &[("a", 1), ("a", 1), ("b", 2), ("a", 3)]).assert_valid();
    owned(true, &[("a", 1), ("b", 2), ("b", 1)]).assert_violation(ViolationKind::TwoOwners);
    owned(false, &[("a", 1), ("b", 1)]).assert_valid();
}

#[test]
fn tracks_owners_per_group_and_partition() {
    let fixture = owned(true, &[("a", 1)]);
    fixture.history.record_assignment("other", 1, &fixture.partition, "b");
    fixture.history.record_assignment("group", 1, &Partition::new("topic", 1), "b");
    fixture.assert_valid();
}

#[test]
fn no_consumer_may_get_a_corrupt_batch() {
    let fixture = Fixture::durable();
    fixture.history.corrupt_batch(&fixture.partition, 7);
    fixture.assert_violation(ViolationKind::Damaged);
}

#[test]
fn retains_earliest_violations() {
    let fixture = Fixture::durable();
    for number in 0..100 {
        fixture.history.violation(ViolationKind::Panic, number.to_string());
    }
    let violations = fixture.history.violations();
    assert_eq!(violations.len(), VIOLATIONS_MAX);
    assert_eq!(violations[0], Violation { kind: ViolationKind::Panic, text: "0".to_owned() });
}

#[test]
fn only_deleted_records_may_be_missing() {
    let deleted = |before| {
        let fixture = Fixture::durable().acked(PLAIN, &[(0, 0), (1, 1), (2, 2)]);
        fixture.history.deleting(&fixture.partition, before);
        fixture
    };
    deleted(2).final_read(&reads(2, &[2])).assert_valid();
    deleted(2).final_read(&reads(0, &[0, 1, 2])).assert_valid();
    deleted(1).final_read(&reads(2, &[2])).assert_violation(ViolationKind::AckedLost);
    let fixture = deleted(2);
    fixture.history.out_of_range(&fixture.partition, 1);
    fixture.assert_valid();
    fixture.history.out_of_range(&fixture.partition, 2);
    fixture.assert_violation(ViolationKind::Vanished);
}

#[test]
fn detects_unapplied_record_deletion() {
    let fixture = Fixture::durable();
    fixture.history.deleted(&fixture.partition, 5, 7);
    fixture.assert_valid();
    fixture.history.deleted(&fixture.partition, 8, 7);
    fixture.assert_violation(ViolationKind::NotDeleted);
}

#[test]
fn detects_wrong_access_level() {
    let levels = [Access::Unauthenticated, Access::Unauthorized, Access::Allowed];
    for (expected, found) in
        levels.iter().flat_map(|expected| levels.map(|found| (*expected, found)))
    {
        let fixture = Fixture::durable();
        fixture.history.check_access("ann", ([10, 0, 0, 1], 9092).into(), expected, found);
        match found.cmp(&expected) {
            Ordering::Equal => fixture.assert_valid(),
            Ordering::Greater => fixture.assert_violation(ViolationKind::AccessKept),
            Ordering::Less => fixture.assert_violation(ViolationKind::AccessLost),
        }
    }
}

#[test]
fn backup_starts_where_retention_may_have_deleted() {
    let fixture = Fixture::durable();
    let Fixture { history, partition } = &fixture;
    let back_up = |range| {
        let ranges = [(partition.clone(), range)].into();
        history.backed_up(&history.recovery_point(), ranges, &BTreeSet::new());
    };
    history.sent(partition, value(0), ALL);
    history.acked(partition, &[value(0)], Some(140));
    history.deleting(partition, 112);
    back_up(104..141);
    back_up(112..141);
    assert_eq!(history.backup_start(partition, 141), Some(112));
    assert_eq!(history.backup_start(partition, 140), None);
    fixture.assert_valid();
    back_up(113..141);
    fixture.assert_violation(ViolationKind::BackupIncomplete);
}

#[test]
fn partial_backup_exempts_only_stale_partitions() {
    let fixture = Fixture::durable().acked(ALL, &[(0, 0), (1, 1)]);
    let Fixture { history, partition } = &fixture;
    let back_up = |stale: Partition| {
        let ranges = BTreeMap::from([(partition.clone(), 0..1)]);
        history.backed_up(&history.recovery_point(), ranges, &BTreeSet::from([stale]));
    };
    back_up(partition.clone());
    fixture.assert_valid();
    assert_eq!(history.backup_end(partition), 0);
    back_up(Partition::new("another", 0));
    fixture.assert_violation(ViolationKind::BackupIncomplete);
}

#[test]
fn detects_loss_after_faults_without_durability() {
    let fixture = Fixture::new(false).acked(ALL, &[(0, 0), (1, 1)]).acked(LEADER_ONLY, &[(2, 2)]);
    fixture.history.check_late_producers(&fixture.partition, 2, &[]);
    fixture.history.check_late_producers(&fixture.partition, 1, &reads(0, &[0, 1]));
    fixture.assert_valid();
    fixture.history.check_late_producers(&fixture.partition, 1, &reads(1, &[1]));
    fixture.assert_violation(ViolationKind::AckedLost);
}
