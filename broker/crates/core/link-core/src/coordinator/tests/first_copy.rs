use barnabas_metadata::link::*;

use super::fixture::Fixture;

/// Topic `b` is marked, and copied up to offset 10 of 20.
fn copying() -> Fixture {
    let mut it = Fixture::new();
    it.topics[1].first_copy_ms = Some(5);
    it.write(1, 20, 20);
    it
}

#[test]
fn stores_gaps_and_then_ends_first_copy() {
    let mut it = copying();
    assert!(it.topic_steps().is_empty());
    let gaps = CopyGaps { has_skipped: true, ..CopyGaps::default() };
    it.report.topics[1].gaps = gaps;
    assert_eq!(it.topic_steps(), [TopicStep::CaughtUp { at_ms: 0, gaps }]);
    it.topics[1].gaps = gaps;
    assert!(it.topic_steps().is_empty());
    it.copy(1, 20);
    assert_eq!(it.topic_steps(), [TopicStep::CaughtUp { at_ms: 40_000, gaps }]);
    it.topics[1].first_copy_ms = None;
    assert!(it.topic_steps().is_empty());
}

#[test]
fn first_copy_of_busy_topic_lasts_until_it_is_close_to_source() {
    let mut it = copying();
    assert!((0..5).all(|_| it.topic_steps().is_empty()));
    it.write(1, 30, 30);
    it.copy(1, 20);
    assert!(it.topic_steps().is_empty());
    it.write(1, 31, 31);
    it.copy(1, 30);
    let gaps = CopyGaps::default();
    assert_eq!(it.topic_steps(), [TopicStep::CaughtUp { at_ms: 60_000, gaps }]);
}

#[test]
fn first_copy_holds_back_offsets_only_until_link_has_caught_up() {
    for (mark, synced_at_ms, rounds) in
        [(Some(5), Some(1), Some(6)), (Some(5), None, None), (None, Some(1), None)]
    {
        let mut it = copying();
        (it.topics[1].first_copy_ms, it.link.synced_at_ms) = (mark, synced_at_ms);
        assert_eq!((0..10).position(|_| it.synced().is_some()), rounds);
    }
}

#[test]
fn syncs_offsets_in_added_topic_before_its_mark_is_cleared() {
    let mut it = copying();
    it.link.synced_at_ms = Some(1);
    it.group().offsets.insert(("b".to_owned(), 0), (15, String::new()));
    let offsets = (0..10).find_map(|_| it.round().offsets).unwrap();
    assert_eq!(offsets[0].offsets.len(), 1);
    it.copy(1, 20);
    assert_eq!(it.round().offsets.unwrap()[0].offsets[1].offset, 15);
}

#[test]
fn copy_that_may_miss_removals_syncs_offsets_but_needs_approval() {
    let mut it = Fixture::new();
    it.topics[0].gaps.may_miss_removals = true;
    it.link.definition.state = DesiredState::Promoted;
    for _ in 0..10 {
        let plan = it.round();
        assert_eq!((plan.steps.len(), plan.offsets.unwrap().len()), (0, 1));
    }
    it.link.definition.approvals.push(format!("a:{COMPACTION_VERIFIED}"));
    assert_eq!(it.round().steps, [LinkStep::Claim]);
}

#[test]
fn names_progress_and_quota_between_throttled_fetches() {
    let mut it = copying();
    it.leader(1).is_verified = false;
    it.leader(1).is_throttled = true;
    let blockers = it.round().status.blockers;
    let message = &blockers.iter().find(|it| it.reason == Reason::Lagging).unwrap().message;
    assert!(message.contains("offset 10 of 20") && message.contains("quota"), "{message}");
}
