use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_crds::KafkaTopic;
use barnabas_metadata::link::{LinkedTopic, TopicAccess};
use barnabas_wire::{ErrorCode, Uuid};
use serde_json::{Value, json};

use super::super::observe::{ObservedTopics, add_completed};
use super::super::tenancy::confine;
use super::super::validate::{Topic, claimants, superseded, validate};
use super::{Requests, THROTTLED_REPLICAS, TopicStep, gather, only_throttles, plan, rejected};
use crate::kafka::{ApiError, Assignment, ConfigChange, Partition, TopicState};
use crate::reason::Reason;
use crate::tenant::{Grant, tenant};

pub(crate) fn resource(spec: &Value) -> Arc<KafkaTopic> {
    Arc::new(
        serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1",
            "kind": "KafkaTopic",
            "metadata": {"name": "orders", "namespace": "kafka", "uid": "1", "generation": 1},
            "spec": spec.clone(),
        }))
        .unwrap(),
    )
}

/// A topic that was taken over.
fn topic(spec: &Value) -> Topic {
    Topic { taken_over_id: Some(Uuid([7; 16]).to_string()), ..validate(&resource(spec)) }
}

/// Three brokers in three racks, and a topic with one replica of each partition.
pub(crate) fn observed(partitions: i32, configs: &[(&str, &str)]) -> ObservedTopics {
    let partition = |index: i32| Partition {
        topic: "orders".into(),
        index,
        leader: Some(index % 3),
        replicas: vec![index % 3],
        isr: vec![index % 3],
        adding: Vec::new(),
    };
    let partitions = (0..partitions).map(partition).collect();
    let state = TopicState { id: Uuid([7; 16]), partitions, internal: false };
    let configs =
        configs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    ObservedTopics {
        topics: BTreeMap::from([("orders".to_owned(), Ok(state))]),
        configs: BTreeMap::from([("orders".to_owned(), Ok(configs))]),
        brokers: (0..3).map(|id| (id, Some(format!("zone-{id}")))).collect(),
        brokers_wanted: 3,
        ..ObservedTopics::default()
    }
}

fn spec() -> Value {
    json!({"clusterRef": {"name": "events"}, "partitions": 3, "config": {"retention.ms": 1000}})
}

#[test]
fn creates_missing_topic() {
    let TopicStep::Create(new) = plan(&topic(&spec()), &ObservedTopics::default()) else {
        panic!()
    };
    assert_eq!((new.name.as_str(), new.partitions, new.replicas), ("orders", 3, -1));
    assert_eq!(new.configs["retention.ms"], "1000");
}

#[test]
fn matching_topic_needs_no_step() {
    assert_eq!(
        plan(&topic(&spec()), &observed(3, &[("retention.ms", "1000")])),
        TopicStep::Nothing
    );
}

#[test]
fn keeps_reassignment_that_completed_before_it_was_listed() {
    let topic = topic(&json!({"clusterRef": {"name": "events"}, "replicas": 1}));
    let with_replicas = |replicas: Vec<i32>| {
        let mut found = observed(1, &[]);
        found.topics.get_mut("orders").unwrap().as_mut().unwrap().partitions[0].replicas = replicas;
        found
    };
    let (mut during, after) = (with_replicas(vec![2, 0]), with_replicas(vec![2]));
    assert_ne!(plan(&topic, &during), TopicStep::Nothing);
    add_completed(&mut during.moves, &during.topics, &after.topics);
    assert_eq!(plan(&topic, &during), TopicStep::Nothing);
}

#[test]
fn reverts_config_drift_and_adds_partitions() {
    let found = observed(2, &[("retention.ms", "5"), ("segment.ms", "9")]);
    let expected = TopicStep::Change {
        partitions: Some(3),
        placed: Vec::new(),
        configs: BTreeMap::from([
            ("retention.ms".to_owned(), Some("1000".to_owned())),
            ("segment.ms".to_owned(), None),
        ]),
        misplaced: 0,
    };
    assert_eq!(plan(&topic(&spec()), &found), expected);
}

#[test]
fn takes_over_topic_only_if_spec_lists_all_configs() {
    let new = validate(&resource(&spec()));
    let found =
        observed(2, &[("retention.ms", "-1"), ("segment.ms", "9"), (THROTTLED_REPLICAS[0], "*")]);
    let TopicStep::Stall { reason, message } = plan(&new, &found) else { panic!() };
    assert_eq!(reason, Reason::ConfigsNotInSpec);
    assert!(message.ends_with("Missing from the spec: segment.ms=9"), "{message}");
    // Configs in the spec are set to the spec's value.
    let TopicStep::Change { configs, .. } = plan(&new, &observed(2, &[("retention.ms", "-1")]))
    else {
        panic!()
    };
    assert_eq!(configs, BTreeMap::from([("retention.ms".to_owned(), Some("1000".to_owned()))]));
    // A different topic with the same name must be taken over again.
    let other = Topic { taken_over_id: Some(Uuid([8; 16]).to_string()), ..new };
    assert!(matches!(plan(&other, &found), TopicStep::Stall { .. }));
}

#[test]
fn truncates_config_list_in_message() {
    let names: Vec<String> = (10..40).map(|number| format!("config.{number}")).collect();
    let configs: Vec<(&str, &str)> = names.iter().map(|name| (name.as_str(), "1")).collect();
    let new = validate(&resource(&spec()));
    let TopicStep::Stall { message, .. } = plan(&new, &observed(3, &configs)) else { panic!() };
    assert!(message.ends_with("config.19=1, and 20 more"), "{message}");
}

#[test]
fn ignores_partition_count_if_unspecified() {
    let any = topic(&json!({"clusterRef": {"name": "events"}}));
    assert_eq!(plan(&any, &observed(17, &[])), TopicStep::Nothing);
}

#[test]
fn partition_decrease_stalls_with_advice() {
    let TopicStep::Stall { reason, message } = plan(&topic(&spec()), &observed(4, &[])) else {
        panic!()
    };
    assert_eq!(reason, Reason::PartitionsCannotDecrease);
    assert!(message.contains("set partitions: 4"), "{message}");
}

#[test]
fn rejection_reports_kafka_error() {
    let rejection = ApiError {
        code: ErrorCode::INVALID_CONFIG,
        message: "retention.ms is too small".to_owned(),
    };
    let TopicStep::Stall { reason, message } = rejected(&rejection, &observed(1, &[])) else {
        panic!()
    };
    assert_eq!(reason, Reason::InvalidConfig);
    assert!(message.contains("retention.ms is too small"), "{message}");
    let rejection = ApiError { code: ErrorCode::POLICY_VIOLATION, ..rejection };
    let step = rejected(&rejection, &observed(1, &[]));
    assert!(matches!(step, TopicStep::Stall { reason, .. } if reason == Reason::PolicyViolation));
    let rejection = ApiError { code: ErrorCode::TOPIC_DELETION_DISABLED, message: String::new() };
    let TopicStep::Stall { message, .. } = rejected(&rejection, &observed(1, &[])) else {
        panic!()
    };
    assert!(message.contains("deletionPolicy: Retain"), "{message}");
}

#[test]
fn waits_on_transient_rejection() {
    let rejected_with = |code, observed: &ObservedTopics| {
        rejected(&ApiError { code, message: String::new() }, observed)
    };
    let mut observed = observed(1, &[]);
    for code in [
        ErrorCode::NOT_CONTROLLER,
        ErrorCode::REQUEST_TIMED_OUT,
        // Stale plan: a broker left, or another client changed the topic.
        ErrorCode::INVALID_REPLICA_ASSIGNMENT,
        // The queried broker had a stale partition count.
        ErrorCode::INVALID_PARTITIONS,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ErrorCode::UNKNOWN_TOPIC_ID,
    ] {
        assert!(matches!(rejected_with(code, &observed), TopicStep::Wait { .. }), "{code}");
    }
    // The default of three replicas is too many only until the third broker is there.
    let few = ErrorCode::INVALID_REPLICATION_FACTOR;
    assert!(matches!(rejected_with(few, &observed), TopicStep::Stall { .. }));
    observed.brokers.pop_last();
    assert!(matches!(rejected_with(few, &observed), TopicStep::Wait { .. }));
}

fn with_replicas(replicas: i32) -> Topic {
    topic(&json!({"clusterRef": {"name": "events"}, "replicas": replicas}))
}

/// The number of partitions that wait for the cluster controller.
fn misplaced(topic: &Topic, observed: &ObservedTopics) -> usize {
    match plan(topic, observed) {
        TopicStep::Change { misplaced, .. } => misplaced,
        other => panic!("{other:?}"),
    }
}

#[test]
fn counts_partitions_with_other_replication_factor() {
    assert_eq!(misplaced(&with_replicas(3), &observed(2, &[])), 2);
    let mut larger = observed(2, &[]);
    if let Some(Ok(state)) = larger.topics.get_mut("orders") {
        state.partitions[0].replicas = vec![0, 1];
        state.partitions[0].isr = vec![0, 1];
    }
    assert_eq!(misplaced(&with_replicas(1), &larger), 1);
}

#[test]
fn leaving_broker_keeps_replicas_but_gets_none() {
    let mut found = observed(3, &[]);
    found.brokers.insert(3, Some("zone-3".to_owned()));
    // Broker 0 is still there, and in no pool any more.
    found.layout.pools = BTreeMap::from([("brokers".to_owned(), (1..4).collect())]);
    assert_eq!(plan(&with_replicas(1), &found), TopicStep::Nothing);
    assert_eq!(misplaced(&with_replicas(3), &found), 3);
    assert!(matches!(plan(&with_replicas(4), &found), TopicStep::Stall { .. }));
}

#[test]
fn plans_against_reassignment_target() {
    let mut moving = observed(1, &[]);
    if let Some(Ok(state)) = moving.topics.get_mut("orders") {
        // A manual reassignment from broker 0 to broker 1.
        state.partitions[0].replicas = vec![1, 0];
    }
    moving.moves = BTreeMap::from([("orders".to_owned(), Assignment::from([(0, vec![1])]))]);
    assert_eq!(plan(&with_replicas(1), &moving), TopicStep::Nothing);
}

#[test]
fn too_few_brokers_waits_or_stalls() {
    let mut absent = observed(1, &[]);
    absent.topics.clear();
    absent.brokers.pop_last();
    assert!(matches!(plan(&with_replicas(3), &absent), TopicStep::Wait { .. }));
    let TopicStep::Stall { reason, message } = plan(&with_replicas(4), &absent) else { panic!() };
    assert_eq!(reason, Reason::NotEnoughBrokers);
    assert!(message.contains("lower replicas, or add brokers"), "{message}");
    assert!(matches!(plan(&with_replicas(4), &observed(1, &[])), TopicStep::Stall { .. }));
}

#[test]
fn raises_min_isr_after_adding_replicas() {
    let desired = topic(&json!({
        "clusterRef": {"name": "events"}, "replicas": 3, "config": {"min.insync.replicas": 2},
    }));
    let mut found = observed(1, &[]);
    let TopicStep::Change { configs, misplaced, .. } = plan(&desired, &found) else { panic!() };
    assert!(configs.is_empty() && misplaced == 1);
    let set = |found: &mut ObservedTopics, isr: &[i32]| {
        if let Some(Ok(state)) = found.topics.get_mut("orders") {
            state.partitions[0].replicas = vec![0, 1, 2];
            state.partitions[0].isr = isr.to_vec();
        }
    };
    set(&mut found, &[0]);
    assert!(matches!(
        plan(&desired, &found),
        TopicStep::Wait { reason: Reason::MovingReplicas, .. }
    ));
    set(&mut found, &[0, 1]);
    let TopicStep::Change { configs, .. } = plan(&desired, &found) else { panic!() };
    assert_eq!(configs["min.insync.replicas"].as_deref(), Some("2"));
}

/// Three partitions with two replicas on brokers of the pool `large`, 10 to 12, in racks a, b, b.
fn placed(change: impl FnOnce(&mut Value)) -> Topic {
    let mut spec = json!({
        "clusterRef": {"name": "events"}, "partitions": 3, "replicas": 2,
        "placement": {"pools": ["large"]},
    });
    change(&mut spec);
    topic(&spec)
}

fn two_pools(partitions: i32, configs: &[(&str, &str)]) -> ObservedTopics {
    let mut observed = observed(partitions, configs);
    let rack = |id: i32| Some(if id == 10 { "a" } else { "b" }.to_owned());
    observed.brokers.extend((10..13).map(|id| (id, rack(id))));
    observed.brokers_wanted = 6;
    observed.layout.pools = BTreeMap::from([
        ("small".to_owned(), (0..3).collect()),
        ("large".to_owned(), (10..13).collect()),
    ]);
    observed
}

#[test]
fn tenant_pools_and_bounds_apply_to_new_topics() {
    let rules = json!({
        "pools": ["large", "gone", "empty"], "defaultPools": ["gone", "empty"], "maxReplicas": 2,
    });
    let grant = Grant::new(tenant("a", &rules), "shop");
    let mut absent = two_pools(0, &[]);
    absent.topics.clear();
    absent.layout.pools.entry("empty".to_owned()).or_default();
    (absent.layout.defaults.partitions, absent.layout.defaults.replicas) = (3, 3);
    let withdrawn = placed(|spec| spec["placement"]["pools"] = json!(["small"]));
    for mut topic in [topic(&json!({"clusterRef": {"name": "events"}})), withdrawn] {
        confine(&mut topic, &grant, &absent.layout);
        let TopicStep::Create(new) = plan(&topic, &absent) else { panic!() };
        assert_eq!(new.assignment, [[10, 11], [12, 10], [11, 10]]);
    }
}

#[test]
fn placement_applies_to_new_topics_and_partitions() {
    let mut absent = two_pools(0, &[]);
    absent.topics.clear();
    let TopicStep::Create(new) = plan(&placed(|_| {}), &absent) else { panic!() };
    assert_eq!(new.assignment, [[10, 11], [12, 10], [11, 10]]);
    let mut larger = two_pools(1, &[]);
    if let Some(Ok(state)) = larger.topics.get_mut("orders") {
        state.partitions[0].replicas = vec![10, 11];
        state.partitions[0].isr = vec![10, 11];
    }
    let TopicStep::Change { partitions, placed, misplaced, .. } = plan(&placed(|_| {}), &larger)
    else {
        panic!()
    };
    assert_eq!((partitions, placed.len(), misplaced), (Some(3), 2, 0));
    assert!(placed.iter().flatten().all(|id| *id >= 10), "{placed:?}");
    // Without a placement, the controller assigns replicas.
    let TopicStep::Create(new) = plan(&with_replicas(3), &absent) else { panic!() };
    assert_eq!(new.assignment, Vec::<Vec<i32>>::new());
}

#[test]
fn limits_new_partitions_per_request() {
    let large = placed(|spec| spec["partitions"] = json!(30_000));
    let mut absent = two_pools(0, &[]);
    absent.topics.clear();
    let TopicStep::Create(new) = plan(&large, &absent) else { panic!() };
    assert_eq!((new.partitions, new.assignment.len()), (9_900, 9_900));
    let large = topic(&json!({"clusterRef": {"name": "events"}, "partitions": 30_000}));
    let next = |has: i32| match plan(&large, &observed(has, &[])) {
        TopicStep::Change { partitions, .. } => partitions,
        _ => None,
    };
    let totals: Vec<i32> = std::iter::successors(Some(9_900), |has| next(*has)).collect();
    assert_eq!(totals, [9_900, 19_800, 29_700, 30_000]);
}

#[test]
fn removes_topic_wide_throttle_only_after_reassignment() {
    let mut found = two_pools(3, &THROTTLED_REPLICAS.map(|name| (name, "*")));
    let waiting = BTreeMap::from([("orders".to_owned(), plan(&placed(|_| {}), &found))]);
    assert_eq!(gather(&waiting), Requests::default());
    let replicas = Assignment::from([(0, vec![10, 11]), (1, vec![12, 10]), (2, vec![11, 10])]);
    found.moves = BTreeMap::from([("orders".to_owned(), replicas.clone())]);
    assert_eq!(plan(&placed(|_| {}), &found), TopicStep::Nothing);
    found.moves.clear();
    if let Some(Ok(state)) = found.topics.get_mut("orders") {
        for partition in &mut state.partitions {
            partition.replicas = replicas[&partition.index].clone();
            partition.isr = partition.replicas.clone();
        }
    }
    let end = plan(&placed(|_| {}), &found);
    assert!(only_throttles(&end), "{end:?}");
    let TopicStep::Change { configs, .. } = end else { panic!() };
    assert_eq!(
        configs,
        THROTTLED_REPLICAS.iter().map(|name| ((*name).to_owned(), None)).collect::<ConfigChange>()
    );
}

#[test]
fn external_throttle_is_not_drift() {
    let by_hand = [(THROTTLED_REPLICAS[0], "0:1,1:2"), ("retention.ms", "1000")];
    assert_eq!(plan(&topic(&spec()), &observed(3, &by_hand)), TopicStep::Nothing);
}

#[test]
fn placement_racks_restrict_brokers() {
    let in_b = placed(|spec| spec["placement"] = json!({"pools": ["large"], "racks": ["b"]}));
    assert_eq!(misplaced(&in_b, &two_pools(3, &[])), 3);
    let absent = ObservedTopics { topics: BTreeMap::new(), ..two_pools(0, &[]) };
    let TopicStep::Create(new) = plan(&in_b, &absent) else { panic!() };
    let mut used = new.assignment.concat();
    used.sort_unstable();
    used.dedup();
    assert_eq!(used, [11, 12]);
    // A broker that started without an operator has no known rack.
    let mut unknown = two_pools(0, &[]);
    unknown.topics.clear();
    unknown.brokers.insert(12, None);
    let TopicStep::Wait { reason, message } = plan(&in_b, &unknown) else { panic!() };
    assert_eq!(reason, Reason::WaitingForRacks);
    assert!(message.contains("the racks of brokers 12 are unknown"), "{message}");
}

#[test]
fn invalid_placement_stalls() {
    let stalled = |topic: &Topic| match plan(topic, &two_pools(3, &[])) {
        TopicStep::Stall { reason, message } => (reason, message),
        other => panic!("{other:?}"),
    };
    let (reason, message) = stalled(&placed(|spec| spec["placement"]["pools"] = json!(["huge"])));
    assert_eq!(reason, Reason::UnknownPool);
    assert!(message.ends_with("correct placement.pools (available: large, small)"), "{message}");
    let (reason, message) = stalled(&placed(|spec| spec["replicas"] = json!(4)));
    assert_eq!(reason, Reason::NotEnoughBrokers);
    assert!(message.contains("4 replicas and its placement has 3 brokers"), "{message}");
}

/// A topic whose resource is being deleted, and carries the finalizer.
fn deleted(change: &Value) -> Topic {
    let mut spec = spec();
    spec["deletionPolicy"] = json!("Delete");
    json_patch::merge(&mut spec, change);
    let mut raw = (*resource(&spec)).clone();
    raw.metadata.finalizers = Some(vec!["kafka.barnabas.dev/topic".to_owned()]);
    raw.metadata.deletion_timestamp =
        Some(serde_json::from_value(json!("2026-11-21T12:00:00Z")).unwrap());
    validate(&Arc::new(raw))
}

#[test]
fn only_deletion_policy_delete_deletes() {
    let found = observed(3, &[]);
    let with_policy = |policy: &str| {
        let topic = deleted(&json!({"deletionPolicy": policy}));
        Topic { taken_over_id: Some(Uuid([7; 16]).to_string()), ..topic }
    };
    assert_eq!(plan(&with_policy("Retain"), &found), TopicStep::Release);
    assert_eq!(plan(&with_policy("Delete"), &found), TopicStep::Delete(Uuid([7; 16])));
    assert_eq!(plan(&with_policy("Delete"), &ObservedTopics::default()), TopicStep::Release);
}

#[test]
fn retains_topic_on_deletion_before_takeover() {
    let matching = observed(3, &[("retention.ms", "1000")]);
    let planned = |change: Value, observed: &ObservedTopics| plan(&deleted(&change), observed);
    // Created by an operator that exited before writing the status.
    assert_eq!(planned(json!({"replicas": 1}), &matching), TopicStep::Delete(Uuid([7; 16])));
    for (why, change, found) in [
        ("more partitions", json!({"partitions": 2}), &matching),
        ("fewer partitions", json!({"partitions": 4}), &matching),
        ("fewer replicas", json!({"replicas": 2}), &matching),
        ("a config that the spec lacks", json!({"config": null}), &matching),
        ("a config that it lacks", json!({}), &observed(3, &[])),
        ("no such pool", json!({"replicas": 1, "placement": {"pools": ["huge"]}}), &matching),
        ("too few brokers", json!({"replicas": 4}), &matching),
    ] {
        assert_eq!(planned(change, found), TopicStep::Release, "{why}");
    }
    // Without the finalizer, the operator cannot have created the topic.
    let mut topic = deleted(&json!({}));
    Arc::make_mut(&mut topic.resource).metadata.finalizers = None;
    assert_eq!(plan(&topic, &matching), TopicStep::Release);
}

#[test]
fn deletion_waits_for_configs_to_decide_ownership() {
    let mut found = observed(3, &[("retention.ms", "1000")]);
    let mut with = |code: ErrorCode| {
        let rejection = ApiError { code, message: String::new() };
        found.configs.insert("orders".to_owned(), Err(rejection));
        plan(&deleted(&json!({})), &found)
    };
    assert!(matches!(with(ErrorCode::REQUEST_TIMED_OUT), TopicStep::Wait { .. }));
    assert_eq!(with(ErrorCode::TOPIC_AUTHORIZATION_FAILED), TopicStep::Release);
    found.configs.clear();
    assert_eq!(plan(&deleted(&json!({})), &found), TopicStep::Nothing);
}

#[test]
fn finalizer_is_set_only_if_topic_must_be_deleted() {
    let change = |policy: &str, finalizers: Value, is_managed: bool| {
        let mut spec = spec();
        spec["deletionPolicy"] = json!(policy);
        let mut raw = (*resource(&spec)).clone();
        raw.metadata.finalizers = serde_json::from_value(finalizers).unwrap();
        validate(&Arc::new(raw)).finalizer_change(is_managed)
    };
    let ours = || json!(["kafka.barnabas.dev/topic"]);
    assert_eq!(change("Retain", json!([]), true), None);
    assert_eq!(change("Delete", json!([]), true), Some(true));
    assert_eq!(change("Delete", json!([]), false), None, "the topic is not taken over");
    assert_eq!(change("Delete", ours(), true), None);
    assert_eq!(change("Delete", ours(), false), None, "creation may be pending");
    assert_eq!(change("Retain", ours(), true), Some(false));
}

#[test]
fn oldest_resource_owns_topic() {
    let created = |name: &str, uid: &str, at: &str| {
        let spec = json!({"clusterRef": {"name": "events"}, "topicName": "t"});
        let mut raw = (*resource(&spec)).clone();
        raw.metadata.name = Some(name.to_owned());
        raw.metadata.uid = Some(uid.to_owned());
        raw.metadata.creation_timestamp = Some(serde_json::from_value(json!(at)).unwrap());
        Arc::new(raw)
    };
    let all =
        [created("b", "2", "2026-11-21T12:00:00Z"), created("a", "1", "2026-11-21T13:00:00Z")];
    assert_eq!(superseded(&all), BTreeMap::from([("1".to_owned(), "b".to_owned())]));
    // Renamed resource: the new one takes over, so the topic is not deleted.
    let mut leaving = (*all[0]).clone();
    leaving.metadata.deletion_timestamp =
        Some(serde_json::from_value(json!("2026-11-21T14:00:00Z")).unwrap());
    let all = [Arc::new(leaving), Arc::clone(&all[1])];
    assert_eq!(superseded(&all), BTreeMap::from([("2".to_owned(), "a".to_owned())]));
}

#[test]
fn only_resources_with_same_topic_name_compete() {
    let all = ["a", "b", "a"]
        .map(|name| resource(&json!({"clusterRef": {"name": "events"}, "topicName": name})));
    let found = claimants(all.to_vec(), &[validate(&all[0])]);
    let names: Vec<&str> = found.iter().map(|it| it.topic_name()).collect();
    assert_eq!(names, ["a", "a"]);
}

#[test]
fn many_steps_make_one_request_of_each_kind() {
    let grown = |partitions: i32| TopicStep::Change {
        partitions: Some(partitions),
        placed: Vec::new(),
        configs: BTreeMap::new(),
        misplaced: 0,
    };
    let steps = BTreeMap::from([
        ("a".to_owned(), TopicStep::Delete(Uuid([1; 16]))),
        ("b".to_owned(), grown(2)),
        ("c".to_owned(), grown(5)),
        ("d".to_owned(), TopicStep::Nothing),
    ]);
    let expected = Requests {
        delete: vec![("a".to_owned(), Uuid([1; 16]))],
        partitions: BTreeMap::from([("b".to_owned(), 2), ("c".to_owned(), 5)]),
        ..Requests::default()
    };
    assert_eq!(gather(&steps), expected);
}

#[test]
fn assigns_no_replicas_to_drained_broker() {
    let mut found = observed(3, &[("retention.ms", "1000")]);
    found.layout.drained = [1].into();
    let mut spec = spec();
    spec["replicas"] = json!(2);
    assert_eq!(misplaced(&topic(&spec), &found), 3);
    spec["replicas"] = json!(3);
    assert!(matches!(plan(&topic(&spec), &found), TopicStep::Stall { .. }));
}

/// A topic with three partitions, all of whose configs a link has copied.
pub(crate) fn copied(access: TopicAccess, configs: &[(&str, &str)]) -> ObservedTopics {
    let mut found = observed(3, configs);
    let configs = found.configs["orders"].clone().unwrap();
    let linked = LinkedTopic { access, configs, ..LinkedTopic::default() };
    found.linked.insert("orders".to_owned(), linked);
    found
}

#[test]
fn stalls_spec_that_changes_what_link_has_copied() {
    for (access, partitions, retention, advice) in [
        (TopicAccess::Mirroring, 3, "-1", Some(r#"retention.ms: "-1""#)),
        (TopicAccess::Mirroring, 4, "1000", Some("partitions: 3")),
        (TopicAccess::Released, 3, "-1", Some(r#"retention.ms: "-1""#)),
        (TopicAccess::Released, 4, "1000", None),
    ] {
        let topic = Topic { partitions: Some(partitions), ..topic(&spec()) };
        match (plan(&topic, &copied(access, &[("retention.ms", retention)])), advice) {
            (TopicStep::Stall { message, .. }, Some(it)) => assert!(message.contains(it), "{it}"),
            (TopicStep::Change { .. }, None) => {}
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn leaves_copied_config_alone_if_spec_omits_it() {
    for access in [TopicAccess::Mirroring, TopicAccess::Sealing, TopicAccess::Released] {
        let mut found = copied(access, &[("retention.ms", "1000"), ("segment.ms", "5")]);
        let (new, managed) = (validate(&resource(&spec())), topic(&spec()));
        assert_eq!(plan(&new, &found), TopicStep::Nothing);
        assert_eq!(plan(&managed, &found), TopicStep::Nothing);

        let configs = found.configs.get_mut("orders").unwrap().as_mut().unwrap();
        configs.insert("flush.ms".to_owned(), "9".to_owned());
        assert!(matches!(plan(&new, &found), TopicStep::Stall { .. }));
        let TopicStep::Change { configs, .. } = plan(&managed, &found) else { panic!() };
        assert_eq!(configs, ConfigChange::from([("flush.ms".to_owned(), None)]));
    }
}

#[test]
fn changes_copied_config_only_if_annotated_and_released() {
    for (access, names, is_changed) in [
        (TopicAccess::Sealing, "retention.ms", false),
        (TopicAccess::Released, "local.retention.ms", false),
        (TopicAccess::Released, "segment.ms, retention.ms", true),
    ] {
        // One spec has another value, and one omits the config.
        for spec in [spec(), json!({"clusterRef": {"name": "events"}})] {
            let mut topic = topic(&spec);
            let annotation = (crate::topic::linked::CHANGE_COPIED.to_owned(), names.to_owned());
            Arc::make_mut(&mut topic.resource).metadata.annotations = Some([annotation].into());
            let step = plan(&topic, &copied(access, &[("retention.ms", "-1")]));
            assert_eq!(matches!(step, TopicStep::Change { .. }), is_changed, "{names} {spec}");
        }
    }
}
