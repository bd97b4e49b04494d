use barnabas_metadata::link::*;

use super::fixture::Fixture;
use super::{Change, about_to_stop};
use crate::coordinator::{Plan, Relation, SourceGroup};

#[test]
fn only_groups_that_belong_block_promotion() {
    for (subscription, is_unstable, is_blocked) in [
        (Relation::Unrelated, false, false),
        (Relation::Unrelated, true, true),
        (Relation::Reader, false, true),
        (Relation::Unknown, false, true),
    ] {
        let mut it = about_to_stop();
        let active = SourceGroup { is_unstable, subscription, ..SourceGroup::default() };
        it.survey.groups.insert("h".to_owned(), active);
        let plan = it.round();
        assert_eq!(plan.steps.is_empty(), is_blocked, "{plan:?}");
        assert_eq!(plan.status.blockers.iter().any(|it| it.subject == "h"), is_blocked);
        assert_eq!(plan.status.group_count, 1 + usize::from(is_blocked));
    }
}

#[test]
fn promotion_awaits_inspection_of_unselected_groups_and_names_them() {
    let mut it = about_to_stop();
    it.survey.uninspected = 1;
    assert!(it.round().steps.is_empty());

    let mut it = about_to_stop();
    it.survey.warnings = LinkWarning::list(LinkWarning::GROUP_NOT_SELECTED, [("h", String::new())]);
    assert_eq!(it.round().steps, [LinkStep::Stop(CutoverKind::Promotion)]);
    it.link.phase = LinkPhase::Finished(CutoverKind::Promotion);
    assert_eq!(it.round().status.warnings, it.survey.warnings);
}

/// The floor of the fixture's group in the next round.
fn floor(it: &mut Fixture) -> Option<i64> {
    Some(it.round().floors.first()?.floors[0].offset)
}

#[test]
fn lost_positions_block_promotion_until_approved_but_no_failover() {
    let hide: Change = |it| {
        it.survey.warnings = LinkWarning::list(LinkWarning::GROUPS_HIDDEN, [("", String::new())]);
    };
    let cases: [(Change, bool); 4] = [
        (hide, false),
        (|it| it.survey.unselected.push(("g".to_owned(), Relation::Reader)), true),
        (|it| it.survey.unselected.push(("g".to_owned(), Relation::Unknown)), false),
        (|it| it.leader(0).log_start = 8, true),
    ];
    for (change, is_problem) in cases {
        let mut it = about_to_stop();
        change(&mut it);
        it.link.definition.approvals.push("other:position=lost".to_owned());
        for _ in 0..4 {
            let Plan { steps, status, .. } = it.round();
            assert_eq!((steps, status.problems.len()), (Vec::new(), usize::from(is_problem)));
            assert!(status.blockers[0].message.contains("`*:position=lost`"), "{status:?}");
        }
        it.link.definition.state = DesiredState::FailedOver;
        assert_eq!(it.round().steps, [LinkStep::Stop(CutoverKind::Failover)]);
        it.link.definition.state = DesiredState::Promoted;
        it.link.definition.approvals.push("*:position=lost".to_owned());
        let steps: Vec<_> = (0..3).flat_map(|_| it.round().steps).collect();
        assert_eq!(steps, [LinkStep::Claim, LinkStep::Stop(CutoverKind::Promotion)]);
    }
}

#[test]
fn trimmed_position_moves_to_log_start_if_source_still_has_it() {
    for (source_start, log_start, expected) in [(0, 7, 7), (7, 9, 9), (8, 9, 7)] {
        let mut it = Fixture::new();
        (it.leader(0).source_start, it.leader(0).log_start) = (source_start, log_start);
        assert_eq!(it.synced(), Some(expected));
        let status = it.round().status;
        let count = usize::from(expected != 7);
        assert_eq!((status.warnings.len(), status.blockers.len()), (count, count), "{status:?}");
    }
}

#[test]
fn offset_that_cannot_be_stored_gets_log_start_as_floor() {
    let mut it = Fixture::new();
    it.write(1, 20, 20);
    assert_eq!(floor(&mut it), Some(0));
    it.leader(0).log_start = 3;
    assert_eq!(floor(&mut it), Some(3));
    it.copy(1, 20);
    assert_eq!(floor(&mut it), None);
    it.topics[0].fault = Some(super::problem(Reason::SourceTruncated, "a", ""));
    assert_eq!((it.synced(), floor(&mut it)), (None, Some(3)));
}

#[test]
fn repeats_only_first_failed_sync_at_once() {
    let mut it = Fixture::new();
    for is_due in [true, false] {
        it.round();
        it.planner.offsets_stored(&["g".to_owned()], &[]);
        let query = it.planner.query(&Default::default(), &it.link, 0).unwrap();
        assert_eq!(query.needs_survey, is_due);
    }
}

#[test]
fn promotes_drained_share_group_at_end_that_predates_its_lag() {
    for (state, lag, expected) in [
        (DesiredState::Promoted, 0, 10),
        (DesiredState::Promoted, 2, 7),
        (DesiredState::Promoted, -1, 7),
        (DesiredState::Mirroring, 0, 7),
    ] {
        let mut it = Fixture::new();
        it.group().lags.insert(("a".to_owned(), 0), lag);
        assert_eq!(it.round().status.warnings.len(), usize::from(lag != 0));
        it.link.definition.state = state;
        it.write(0, 12, 12);
        it.copy(0, 12);
        assert_eq!(it.synced(), Some(expected), "{state} {lag}");
    }
}

#[test]
fn stores_time_of_last_complete_offset_sync() {
    let mut it = Fixture::new();
    it.link.synced_at_ms = Some(1);
    it.topics[1].fault = Some(super::problem(Reason::SourceTruncated, "b", ""));
    let groups = ["g".to_owned()];
    it.round();
    it.planner.offsets_stored(&groups, &[SyncOutcome::Stored]);
    let step = LinkStep::Synced { at_ms: 1, offsets_at_ms: Some(10_000) };
    assert_eq!(it.full_round().steps, [step]);
    it.planner.offsets_stored(&groups, &[]);
    let plan = it.full_round();
    assert_eq!((plan.steps, plan.status.offsets_synced_at_ms), (Vec::new(), Some(10_000)));
}
