use barnabas_metadata::link::*;

use super::about_to_stop;
use super::fixture::Fixture;
use crate::coordinator::{Relation, SourceGroup};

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
