mod first_copy;
mod fixture;
mod groups;

use barnabas_metadata::link::*;
use barnabas_wire::Uuid;

use self::fixture::Fixture;
use super::problem;

type Change = fn(&mut Fixture);

/// A promotion whose next round would stop the link.
fn about_to_stop() -> Fixture {
    let mut it = Fixture::new();
    it.link.definition.state = DesiredState::Promoted;
    assert_eq!(it.round().status.blockers[0].reason, Reason::SourceActive);
    assert_eq!(it.round().steps, [LinkStep::Claim]);
    assert_eq!(it.synced(), Some(7));
    it
}

#[test]
fn promotes_after_final_sync() {
    let mut it = about_to_stop();
    it.planner.offsets_stored(&["g".to_owned()], &[SyncOutcome::InUse]);
    assert_eq!(it.round().steps, [LinkStep::Stop(CutoverKind::Promotion)]);
}

#[test]
fn names_blockers_until_last_round() {
    let cases: [(Reason, Change); 17] = [
        (Reason::SourceActive, |it| it.write(1, 11, 11)),
        (Reason::SourceActive, |it| it.leader(1).log_end = 11),
        (Reason::OpenTransactions, |it| it.write(1, 10, 9)),
        (Reason::OpenTransactions, |it| it.group().is_unstable = true),
        (Reason::GroupsActive, |it| it.group().is_empty = false),
        (Reason::GroupsActive, |it| it.commit(8)),
        (Reason::Lagging, |it| it.leader(1).committed = 9),
        (Reason::Lagging, |it| it.leader(1).is_verified = false),
        (Reason::Lagging, |it| it.survey.configs.clear()),
        (Reason::Lagging, |it| it.source.topics.clear()),
        (Reason::CopyUnavailable, |it| it.leader(1).leader_epoch -= 1),
        (Reason::SourceUnreachable, |it| it.source_topic(1).ends[0] = None),
        (Reason::SourceClusterChanged, |it| it.source.cluster_id.push('2')),
        (Reason::TopicNotSelected, |it| it.link.definition.topics.exclude.push("b".to_owned())),
        (Reason::GroupSyncFailed, |it| it.planner.offsets_stored(&["g".to_owned()], &[])),
        (Reason::GroupInUse, |it| {
            it.planner.offsets_stored(&["g".to_owned()], &[SyncOutcome::Behind]);
        }),
        (Reason::SourceAccessDenied, |it| {
            it.survey.problems.push(problem(Reason::SourceAccessDenied, "g", ""));
        }),
    ];
    for (reason, change) in cases {
        let mut it = about_to_stop();
        change(&mut it);
        let plan = it.round();
        assert!(plan.steps.is_empty(), "{plan:?}");
        assert!(plan.status.blockers.iter().any(|it| it.reason == reason), "{reason}: {plan:?}");
    }
}

#[test]
fn restarts_promotion_for_new_group() {
    let mut it = about_to_stop();
    let group = it.group().clone();
    it.survey.groups.insert("h".to_owned(), group);
    assert!(it.round().steps.is_empty());
    assert_eq!(it.round().steps, [LinkStep::Claim]);
}

#[test]
fn syncs_offsets_while_output_always_lags() {
    let mut it = Fixture::new();
    it.write(1, 20, 20);
    assert_eq!(it.synced(), None);
    it.commit(9);
    it.write(1, 30, 30);
    it.copy(1, 20);
    assert_eq!(it.synced(), Some(7));
    assert_eq!(it.round().status.lag_records, Some(10));
}

#[test]
fn syncs_offsets_after_source_loses_uncopied_records() {
    let mut it = Fixture::new();
    it.write(1, 20, 20);
    assert_eq!(it.synced(), None);
    it.write(1, 10, 10);
    assert_eq!(it.synced(), Some(7));
}

#[test]
fn released_topic_of_restored_link_blocks_nothing() {
    let mut it = about_to_stop();
    it.topics[1].access = TopicAccess::Released;
    it.link.definition.topics.exclude.push("b".to_owned());
    let plan = it.round();
    assert_eq!(plan.steps, [LinkStep::Stop(CutoverKind::Promotion)]);
    assert_eq!(plan.status.lag_records, Some(0));
}

#[test]
fn offsets_wait_for_transaction_markers() {
    let mut it = Fixture::new();
    it.write(1, 10, 5);
    assert_eq!(it.synced(), None);
    it.write(1, 11, 11);
    assert_eq!(it.synced(), None);
    it.copy(1, 11);
    assert_eq!(it.synced(), Some(7));
}

#[test]
fn one_broken_topic_does_not_starve_offsets() {
    let cases: [(usize, Change); 3] = [
        (0, |it| it.topics[1].fault = Some(problem(Reason::SourceTruncated, "b", ""))),
        (2, |it| it.write(1, 10, 5)),
        (6, |it| it.leader(1).is_verified = false),
    ];
    for (rounds, change) in cases {
        let mut it = Fixture::new();
        change(&mut it);
        assert_eq!((0..10).position(|_| it.synced().is_some()), Some(rounds));
    }
}

#[test]
fn clamps_offsets_and_follows_resets() {
    let mut it = Fixture::new();
    it.commit(99);
    assert_eq!(it.synced(), Some(10));
    it.commit(2);
    assert_eq!(it.synced(), Some(2));
}

#[test]
fn keeping_less_needs_approval() {
    for (key, value) in [
        ("retention.ms", "999"),
        ("retention.bytes", "5"),
        ("cleanup.policy", "compact,delete"),
        ("delete.retention.ms", "1"),
    ] {
        let mut it = Fixture::new();
        it.configure(key, value);
        it.link.definition.approvals = vec![format!("b:{key}={value}"), format!("a:{key}=7")];
        let plan = it.round();
        assert!(plan.steps.is_empty());
        assert_eq!(plan.status.problems[0].reason, Reason::ConfigApprovalRequired);
        it.link.definition.approvals = vec![format!("*:{key}={value}")];
        assert_eq!(it.topic_steps(), [TopicStep::Configure(it.survey.configs["a"].clone())]);
    }
}

#[test]
fn omits_default_invalid_and_unlisted_configs() {
    let mut it = Fixture::new();
    it.configure("retention.ms", "-1");
    let expected = it.survey.configs["a"].clone();
    it.configure("compression.type", "producer");
    it.configure("segment.bytes", "100");
    it.configure("min.insync.replicas", "5");
    assert_eq!(it.topic_steps(), [TopicStep::Configure(expected)]);
}

#[test]
fn fits_tiering_to_each_topic() {
    const TIERED: &str = "remote.storage.enable";
    let mut it = Fixture::new();
    let overrides = [(TIERED, "true"), ("local.retention.ms", "1001")];
    it.link.definition.topic_config = overrides.map(|(k, v)| (k.to_owned(), v.to_owned())).into();
    it.link.definition.approvals = vec!["a:cleanup.policy=compact".to_owned()];
    it.configure("cleanup.policy", "compact");
    for was_tiered in [false, true] {
        it.topics[0].configs.insert(TIERED.to_owned(), was_tiered.to_string());
        let steps = it.topic_steps();
        let [TopicStep::Configure(a), TopicStep::Configure(b)] = &steps[..] else {
            panic!("{steps:?}");
        };
        assert_eq!((a.contains_key(TIERED), b.contains_key(TIERED)), (was_tiered, true));
        assert_eq!(b["local.retention.ms"], "-2");
    }
}

#[test]
fn follows_epochs_and_partitions() {
    let mut it = Fixture::new();
    it.source_topic(0).epoch = 9_500;
    it.source_topic(1).ends.push(None);
    let raise = TopicStep::RaiseEpoch { source_epoch: 9_500 };
    assert_eq!(it.topic_steps(), [raise, TopicStep::Grow { partitions: 2 }]);
    it.write(0, 0, 0);
    assert_eq!(it.topic_steps(), [TopicStep::Grow { partitions: 2 }]);
}

#[test]
fn only_raises_retention_of_stopped_copies() {
    let mut it = Fixture::new();
    it.link.definition.state = DesiredState::Paused;
    it.topics[1].fault = Some(problem(Reason::SourceTruncated, "b", ""));
    it.link.definition.topic_config.insert("retention.bytes".to_owned(), "5".to_owned());
    assert!(it.topic_steps().is_empty());
    it.link.definition.topic_config.insert("retention.ms".to_owned(), "-1".to_owned());
    it.configure("retention.ms", "-1");
    let raise = TopicStep::Configure(it.survey.configs["a"].clone());
    assert_eq!(it.topic_steps(), [raise.clone(), raise]);
}

#[test]
fn adds_topic_without_copy() {
    let mut it = Fixture::new();
    it.topics.truncate(1);
    assert!(matches!(&it.topic_steps()[..], [TopicStep::Add(new)] if new.name == "b"));
}

#[test]
fn only_lasting_id_change_is_fault() {
    let mut it = Fixture::new();
    let (old, new) = (it.source_topic(0).id, Uuid([77; 16]));
    for id in [new, old, new] {
        it.source_topic(0).id = id;
        assert!(it.topic_steps().is_empty());
    }
    let steps = it.topic_steps();
    assert!(matches!(&steps[..], [TopicStep::Fail(it)] if it.reason == Reason::SourceRecreated));
}

#[test]
fn missing_partition_is_fault_only_without_topic_id() {
    let mut it = Fixture::new();
    it.source_topic(0).ends.clear();
    for _ in 0..3 {
        assert!(it.topic_steps().is_empty());
    }
    assert!(it.round().status.blockers.iter().any(|it| it.subject == "a"));
    it.source_topic(0).id = Uuid::ZERO;
    assert!(it.topic_steps().is_empty());
    let steps = it.topic_steps();
    assert!(matches!(&steps[..], [TopicStep::Fail(it)] if it.reason == Reason::SourceRecreated));
}

#[test]
fn ends_claims_without_source() {
    let mut it = Fixture::new();
    it.source.cluster_id.clear();
    it.topics[0].access = TopicAccess::Claiming;
    assert_eq!(it.topic_steps(), [TopicStep::Unclaim]);
    it.copy(0, 0);
    assert!(it.topic_steps().is_empty());
    it.leader(0).is_unused = true;
    assert_eq!(it.topic_steps(), [TopicStep::Confirm]);
    it.planner.topics_rejected(vec![problem(Reason::TopicRejected, "a", "")], 0);
    assert_eq!(it.topic_steps(), [TopicStep::Unclaim]);
    it.link.definition.state = DesiredState::Paused;
    assert_eq!(it.topic_steps(), [TopicStep::Unclaim]);
}

#[test]
fn failover_releases_once_all_are_sealed() {
    let mut it = Fixture::new();
    it.write(0, 15, 15);
    it.round();
    it.link.definition.state = DesiredState::FailedOver;
    assert_eq!(it.planner.query(&Default::default(), &it.link, 0), None);
    assert_eq!(it.round().steps, [LinkStep::Stop(CutoverKind::Failover)]);
    it.link.phase = LinkPhase::Stopping(CutoverKind::Failover);
    assert_eq!(it.topic_steps(), [TopicStep::Seal, TopicStep::Seal]);
    it.topics.iter_mut().for_each(|topic| topic.access = TopicAccess::Sealing);
    let sealed = Cutover { offset: 10, ..Cutover::default() };
    it.leader(0).sealed = Some(sealed);
    assert!(it.round().steps.is_empty());
    it.leader(1).sealed = Some(sealed);
    let release = |end| TopicStep::Release(vec![Cutover { source_end: Some(end), ..sealed }]);
    assert_eq!(it.topic_steps(), [release(15), release(10)]);

    // A successor completes the cut-over.
    it.planner = super::Planner::default();
    it.topics[0].access = TopicAccess::Released;
    assert_eq!(it.topic_steps(), [TopicStep::Release(vec![sealed])]);
    it.topics[1].access = TopicAccess::Released;
    assert_eq!(it.round().steps, [LinkStep::Finish]);
}

#[test]
fn reports_late_writes_except_in_recreated_topics() {
    let mut it = Fixture::new();
    it.link.phase = LinkPhase::Finished(CutoverKind::Promotion);
    it.topics.iter_mut().for_each(|topic| topic.access = TopicAccess::Released);
    it.cutovers = vec![Cutover { offset: 10, ..Cutover::default() }];
    assert!(it.round().status.problems.is_empty());
    it.write(0, 13, 13);
    it.write(1, 50, 50);
    it.source_topic(1).id = Uuid([77; 16]);
    let plan = it.round();
    assert_eq!(plan.steps, [LinkStep::LateRecords(3)]);
    assert_eq!((plan.status.late_records, plan.status.problems[0].subject.as_str()), (3, "a"));

    // A successor reports them without the source.
    (it.planner, it.link.late_records) = (super::Planner::default(), 3);
    it.source.cluster_id.clear();
    let status = it.round().status;
    assert_eq!((status.late_records, status.problems[0].reason), (3, Reason::LateWrites));
}

#[test]
fn reports_late_topics_and_partitions_but_not_deleted_copies() {
    let mut it = about_to_stop();
    it.link.phase = LinkPhase::Finished(CutoverKind::Promotion);
    it.topics.truncate(1);
    it.topics[0].access = TopicAccess::Released;
    it.cutovers = vec![Cutover { offset: 10, ..Cutover::default() }];
    assert_eq!(it.round().status.late_records, 0);
    let new = it.source_topic(1).clone();
    it.source_topic(0).ends.push(new.ends[0]);
    it.source.topics.insert("c".to_owned(), new);
    it.write(1, 11, 11);
    assert_eq!(it.round().status.late_records, 21);
}

#[test]
fn splits_steps_by_topics_and_partitions() {
    for (topics, partitions, steps) in [(1_000, 1, 1), (1_001, 1, 2), (11, 9_000, 3)] {
        let step = TopicStep::Release(vec![Cutover::default(); partitions]);
        let changes = vec![TopicChange { name: String::new(), topic_id: Uuid::ZERO, step }; topics];
        assert_eq!(super::cutover::batches(&changes).len(), steps);
    }
}

#[test]
fn names_way_past_compacted_source_end() {
    let mut it = about_to_stop();
    it.topics[0].configs.insert("cleanup.policy".to_owned(), "compact".to_owned());
    it.configure("cleanup.policy", "compact");
    it.copy(0, 9);
    assert!(it.round().status.blockers.iter().any(|it| it.message.contains("produce a record")));
}

#[test]
fn stopped_copy_reports_growing_lag() {
    let mut it = Fixture::new();
    it.round();
    it.topics[0].fault = Some(problem(Reason::SourceAhead, "a", ""));
    it.write(0, 25, 25);
    let status = it.round().status;
    assert_eq!((status.lag_records, status.topics[0].lag_ms), (Some(15), Some(10_000)));
}

#[test]
fn record_lag_is_unknown_without_current_source_ends() {
    let changes: [Change; 3] = [
        |it| it.link.definition.state = DesiredState::Paused,
        |it| it.source.cluster_id = "other".to_owned(),
        |it| it.source_topic(0).ends[0] = None,
    ];
    for change in changes {
        let mut it = Fixture::new();
        assert_eq!(it.round().status.lag_records, Some(0));
        change(&mut it);
        let status = it.round().status;
        assert_eq!((status.lag_records, status.topics[0].lag_records), (None, None));
        // The lag alert and a failover depend on these.
        assert_eq!(status.lag_ms, Some(10_000));
        assert_eq!(status.topics[0].partitions[0].source_end, Some(10));
    }
}
