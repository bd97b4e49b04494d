use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::level_record;
use barnabas_metadata::link::{
    CopyGaps, Cutover, DesiredState, NewTopic, Reason, Selection, TopicChange, TopicStep,
};
use barnabas_metadata::tenant::Tenant;
use barnabas_wire::Uuid;
use barnabas_wire::api::alter_configs::{AlterConfigsRequest, AlterConfigsResource};
use barnabas_wire::api::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use barnabas_wire::api::delete_topics::DeleteTopicsRequest;

use super::*;
use crate::tests::Cluster;
use crate::{Request, Response};

impl Cluster {
    /// Link `old` copies topic `t`.
    pub(crate) fn with_copy() -> Self {
        let mut cluster = Self::new(3);
        assert_eq!(cluster.put("old", "*", DesiredState::Paused), ErrorCode::UNSUPPORTED_VERSION);
        cluster.controller.apply(&[level_record(EXTENSIONS_FEATURE, 2)]).unwrap();
        cluster.connect_link("old", "*");
        assert_eq!(cluster.step_topic("old", "t", add("t", 1)), None);
        cluster
    }

    pub(crate) fn put(&mut self, name: &str, pattern: &str, state: DesiredState) -> ErrorCode {
        let topics = Selection { include: vec![pattern.to_owned()], exclude: Vec::new() };
        let bootstrap = vec!["old:9092".to_owned()];
        let definition = LinkDefinition { bootstrap, topics, state, ..Default::default() }.into();
        let current = self.controller.state.links.get(name).filter(|it| !it.is_deleted);
        let expected = current.map(|it| Box::new(it.definition.clone()));
        let request = LinkRequest::Put { name: name.to_owned(), definition, expected };
        ErrorCode(self.send_link(request).error_code)
    }

    pub(crate) fn try_step(&mut self, step: LinkStep) -> bool {
        self.step_link("old", step).error_code == 0
    }

    pub(crate) fn step_topic(&mut self, link: &str, name: &str, step: TopicStep) -> Option<Reason> {
        let topic_id = self.controller.state.topics.by_name(name).map_or(Uuid::ZERO, |it| it.id);
        let changes = vec![TopicChange { name: name.to_owned(), topic_id, step }];
        let response = self.step_link(link, LinkStep::Topics(changes));
        assert_eq!(response.message, "");
        response.rejected.first().map(|it| it.reason)
    }

    pub(crate) fn claim_new_topic(&mut self, name: &str) -> Uuid {
        let id = self.create_on(name, &[0]);
        assert_eq!(self.step_topic("old", name, add(name, 1)), None);
        assert!(self.controller.state.is_read_only(name));
        id
    }

    /// Releases topic `t`, also if its link is deleted.
    pub(crate) fn fail_link_over(&mut self) {
        self.put("old", "*", DesiredState::FailedOver);
        assert!(self.try_step(LinkStep::Stop(CutoverKind::Failover)));
        self.step_topic("old", "t", TopicStep::Seal);
        self.step_topic("old", "t", TopicStep::Release(vec![Cutover::default()]));
        assert!(self.try_step(LinkStep::Finish));
    }

    fn connect_link(&mut self, name: &str, pattern: &str) {
        assert_eq!(self.put(name, pattern, DesiredState::Mirroring), ErrorCode::NONE);
        for (id, is_accepted) in [("cluster", false), ("source", true), ("other", false)] {
            let response = self.step_link(name, LinkStep::Pin { source_cluster_id: id.to_owned() });
            assert_eq!(response.error_code == 0, is_accepted);
        }
    }

    fn step_link(&mut self, name: &str, step: LinkStep) -> LinkResponse {
        let revision = self.controller.state.links.get(name).unwrap().revision;
        self.send_link(LinkRequest::Step { name: name.to_owned(), revision, now_ms: 5, step })
    }

    pub(crate) fn send_link(&mut self, request: LinkRequest) -> LinkResponse {
        match self.send(&Request::Link(request)) {
            Response::Link(response) => response,
            other => panic!("{other:?}"),
        }
    }
}

const REJECTED: Option<Reason> = Some(Reason::TopicRejected);

fn add(name: &str, partitions: i32) -> TopicStep {
    let (name, configs) = (name.to_owned(), [("retention.ms".to_owned(), "7".to_owned())].into());
    TopicStep::Add(NewTopic { name, partitions, source_epoch: 4, configs, ..NewTopic::default() })
}

fn config<'a>(cluster: &'a Cluster, topic: &str, name: &str) -> Option<&'a str> {
    cluster.controller.state.configs.value(&ConfigResource::topic(topic), name)
}

/// Whether a client can reset the configs of topic `t`, and add a partition.
fn edit_as_client(cluster: &mut Cluster) -> [bool; 2] {
    let resource_name = "t".to_owned();
    let resources = vec![AlterConfigsResource { resource_type: 2, resource_name, configs: vec![] }];
    let topics = vec![CreatePartitionsTopic { name: "t".to_owned(), count: 2, assignments: None }];
    let requests = [
        Request::AlterConfigs(AlterConfigsRequest { resources, ..Default::default() }),
        Request::CreatePartitions(CreatePartitionsRequest { topics, ..Default::default() }),
    ];
    requests.map(|request| {
        cluster.send(&request);
        !cluster.records.is_empty()
    })
}

#[test]
fn promotes_only_in_order() {
    let mut cluster = Cluster::with_copy();
    let release = || TopicStep::Release(vec![Cutover::default()]);
    assert!(!cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
    cluster.put("old", "*", DesiredState::Promoted);
    assert_eq!(cluster.step_topic("old", "t", TopicStep::Seal), REJECTED);
    assert!(!cluster.try_step(LinkStep::Stop(CutoverKind::Failover)));
    assert!(cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
    let floor = cluster.controller.state.links.producer_id_floor();
    assert_eq!(cluster.controller.state.producer_ids.next_producer_id, floor);
    assert!(floor > 1 << 32, "a source that was itself promoted has skipped as many ids");
    assert_eq!(cluster.put("old", "*", DesiredState::Mirroring), ErrorCode::NONE);
    assert_eq!(cluster.step_topic("old", "u", add("u", 1)), REJECTED);
    assert_eq!(cluster.step_topic("old", "t", release()), REJECTED);
    assert_eq!(cluster.step_topic("old", "t", TopicStep::Seal), None);
    assert_eq!(cluster.step_topic("old", "t", TopicStep::Release(Vec::new())), REJECTED);
    assert!(!cluster.try_step(LinkStep::Finish));
    assert_eq!(edit_as_client(&mut cluster), [false; 2]);
    assert_eq!(cluster.step_topic("old", "t", release()), None);
    assert!(cluster.try_step(LinkStep::Finish));
    for count in [3, 2] {
        assert!(cluster.try_step(LinkStep::LateRecords(count)));
        assert_eq!(cluster.controller.state.links.get("old").unwrap().late_records, 3);
    }
    assert_eq!(edit_as_client(&mut cluster), [true; 2]);
}

#[test]
fn fault_blocks_promotion_but_not_failover() {
    let mut cluster = Cluster::with_copy();
    let (subject, message) = (String::new(), String::new());
    let fault = Problem { reason: Reason::SourceTruncated, subject, message };
    cluster.step_topic("old", "t", TopicStep::Fail(fault));
    cluster.put("old", "*", DesiredState::Promoted);
    assert!(!cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
    cluster.put("old", "*", DesiredState::FailedOver);
    assert!(cluster.try_step(LinkStep::Stop(CutoverKind::Failover)));
}

#[test]
fn raises_epochs_without_marking_partitions_restored() {
    let mut cluster = Cluster::with_copy();
    assert_eq!(cluster.partition("t").leader_epoch, 10_004);
    for source_epoch in [9_000, 5, i32::MAX] {
        cluster.step_topic("old", "t", TopicStep::RaiseEpoch { source_epoch });
    }
    cluster.step_topic("old", "t", TopicStep::Grow { partitions: 2 });
    let partitions = cluster.controller.state.topics.by_name("t").unwrap().partitions.values();
    let epochs: Vec<_> = partitions.map(|it| (it.leader_epoch, it.is_restored())).collect();
    assert_eq!(epochs, [(19_000, false); 2]);
}

#[test]
fn configures_claimed_topic_only_when_confirmed() {
    let mut cluster = Cluster::with_copy();
    cluster.claim_new_topic("a");
    cluster.claim_new_topic("b");
    cluster.step_topic("old", "a", TopicStep::Confirm);
    assert_eq!(cluster.step_topic("old", "a", TopicStep::Unclaim), REJECTED);
    cluster.send_link(LinkRequest::Delete { name: "old".to_owned() });
    assert_eq!(["a", "b"].map(|it| config(&cluster, it, "retention.ms")), [Some("7"), None]);
    assert_eq!(["a", "b"].map(|it| cluster.controller.state.is_read_only(it)), [true, false]);
}

#[test]
fn keeps_deleted_link_while_it_has_copies_and_fences_its_steps() {
    let mut cluster = Cluster::with_copy();
    let revision = cluster.controller.state.links.get("old").unwrap().revision;
    cluster.connect_link("new", "*");
    assert_eq!(cluster.step_topic("new", "t", add("t", 1)), Some(Reason::TopicConflict));
    cluster.send_link(LinkRequest::Delete { name: "old".to_owned() });
    assert_eq!(cluster.step_topic("new", "t", add("t", 1)), None);
    cluster.send_link(LinkRequest::Delete { name: "new".to_owned() });
    assert_eq!(cluster.controller.state.links.iter().count(), 1);
    let topic_names = vec!["t".to_owned()];
    cluster.send(&Request::DeleteTopics(DeleteTopicsRequest { topic_names, ..Default::default() }));
    assert!(cluster.controller.state.links.is_empty());
    cluster.connect_link("old", "*");
    let (name, step) = ("old".to_owned(), LinkStep::Claim);
    let response = cluster.send_link(LinkRequest::Step { name, revision, now_ms: 5, step });
    assert_eq!(response.error_code, ErrorCode::INVALID_UPDATE_VERSION.0);
}

#[test]
fn applies_tenant_limits_and_defers_topics_beyond_one_batch() {
    let mut cluster = Cluster::with_copy();
    let tenant = Tenant::parse("shop", "topics=1").unwrap();
    let tenant = Tenant { topic_prefixes: vec!["shop".to_owned()], ..tenant };
    cluster.controller.apply(&[tenant.record()]).unwrap();
    let topics = [("shop1", 1), ("shop2", 1), ("a", 5_000), ("b", 5_000)];
    let changes = topics.map(|(name, count)| TopicChange {
        name: name.to_owned(),
        topic_id: Uuid::ZERO,
        step: add(name, count),
    });
    assert_eq!(cluster.step_link("old", LinkStep::Topics(changes.into())).rejected.len(), 1);
    let created = topics.map(|(name, _)| cluster.controller.state.is_read_only(name));
    assert_eq!(created, [true, false, true, false]);
}

#[test]
fn creates_schemas_topic_as_registry_does() {
    let mut cluster = Cluster::with_copy();
    cluster.connect_link("schemas", "_schemas");
    assert_eq!(cluster.step_topic("old", "_schemas", add("_schemas", 1)), REJECTED);
    assert_eq!(cluster.step_topic("schemas", "_schemas", add("_schemas", 2)), REJECTED);
    assert_eq!(cluster.step_topic("schemas", "_schemas", add("_schemas", 1)), None);
    assert_eq!(config(&cluster, "_schemas", "cleanup.policy"), Some("compact"));
    assert_eq!(cluster.partition("_schemas").replicas.len(), 3);
}

#[test]
fn ends_claims_without_coordinator() {
    for (pattern, state, is_kept) in [
        ("*", DesiredState::Promoted, true),
        ("*", DesiredState::Paused, false),
        ("*", DesiredState::FailedOver, false),
        ("t", DesiredState::Mirroring, false),
    ] {
        let mut cluster = Cluster::with_copy();
        cluster.claim_new_topic("a");
        cluster.put("old", pattern, state);
        assert_eq!(["t", "a"].map(|it| cluster.controller.state.is_read_only(it)), [true, is_kept]);
    }
}

#[test]
fn raises_retention_of_paused_copy() {
    let mut cluster = Cluster::with_copy();
    cluster.put("old", "*", DesiredState::Paused);
    let configs = [("retention.ms".to_owned(), "-1".to_owned())].into();
    assert_eq!(cluster.step_topic("old", "t", TopicStep::Configure(configs)), None);
    assert_eq!(config(&cluster, "t", "retention.ms"), Some("-1"));
}

#[test]
fn takes_over_copy_whose_source_has_gained_topic_ids() {
    let mut cluster = Cluster::with_copy();
    let with_id = |name: &str, id: u8| {
        let (name, source_topic_id) = (name.to_owned(), Uuid([id; 16]));
        TopicStep::Add(NewTopic { name, source_topic_id, partitions: 1, ..NewTopic::default() })
    };
    assert_eq!(cluster.step_topic("old", "u", with_id("u", 1)), None);
    cluster.send_link(LinkRequest::Delete { name: "old".to_owned() });
    cluster.connect_link("new", "*");
    assert_eq!(cluster.step_topic("new", "t", with_id("t", 2)), None);
    assert_eq!(cluster.step_topic("new", "u", with_id("u", 3)), Some(Reason::TopicConflict));
}

#[test]
fn copies_released_topic_again_only_after_deletion() {
    let mut cluster = Cluster::with_copy();
    cluster.fail_link_over();
    let released = cluster.controller.state.links.topics_of("old").next().unwrap().record();
    cluster.send_link(LinkRequest::Delete { name: "old".to_owned() });
    // A snapshot that was written during a rollback still has this record.
    cluster.controller.apply(&[released]).unwrap();
    cluster.connect_link("old", "*");
    assert_eq!(cluster.step_topic("old", "t", add("t", 1)), Some(Reason::TopicConflict));
    let topic_names = vec!["t".to_owned()];
    cluster.send(&Request::DeleteTopics(DeleteTopicsRequest { topic_names, ..Default::default() }));
    assert_eq!(cluster.step_topic("old", "t", add("t", 1)), None);
    assert!(cluster.controller.state.is_read_only("t"));
}

#[test]
fn marks_new_copy_until_it_has_caught_up() {
    let mut cluster = Cluster::with_copy();
    let skipped = CopyGaps { has_skipped: true, ..CopyGaps::default() };
    for (at_ms, gaps, mark) in [(0, skipped, Some(5)), (3, CopyGaps::default(), None)] {
        assert_eq!(cluster.step_topic("old", "t", TopicStep::CaughtUp { at_ms, gaps }), None);
        let linked = cluster.controller.state.read_only_topic("t").unwrap();
        assert_eq!((linked.first_copy_ms, linked.gaps), (mark, skipped));
    }
}

#[test]
fn takeover_does_not_revive_mark_of_copy_that_has_caught_up() {
    let mut cluster = Cluster::with_copy();
    assert!(cluster.try_step(LinkStep::Synced { at_ms: 6, offsets_at_ms: None }));
    cluster.send_link(LinkRequest::Delete { name: "old".to_owned() });
    cluster.connect_link("new", "*");
    assert_eq!(cluster.step_topic("new", "t", add("t", 1)), None);
    assert_eq!(cluster.controller.state.read_only_topic("t").unwrap().first_copy_ms, None);
}

#[test]
fn unverified_copy_blocks_promotion() {
    let mut cluster = Cluster::with_copy();
    let gaps = CopyGaps { may_miss_removals: true, ..CopyGaps::default() };
    cluster.step_topic("old", "t", TopicStep::CaughtUp { at_ms: 9, gaps });
    cluster.put("old", "*", DesiredState::Promoted);
    assert!(!cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
    let mut link = Link::clone(cluster.controller.state.links.get("old").unwrap());
    link.definition.approvals.push("t:compaction=verified".to_owned());
    cluster.controller.apply(&[link.record()]).unwrap();
    assert!(cluster.try_step(LinkStep::Stop(CutoverKind::Promotion)));
}
