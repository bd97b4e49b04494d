use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_metadata::link::TopicAccess;
use barnabas_wire::ErrorCode;
use jiff::Timestamp;
use serde_json::json;

use super::super::observe::ObservedTopics;
use super::super::plan::plan;
use super::super::plan::tests::{copied, observed, resource};
use super::super::step::TopicStep;
use super::super::validate::{Topic, validate};
use super::status;
use crate::kafka::ApiError;
use crate::reason::Reason;

#[test]
fn topic_in_sync_is_ready() {
    let topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
    let status = status(&topic, &observed(3, &[]), &TopicStep::Nothing, Timestamp::UNIX_EPOCH);
    assert_eq!((status.partitions, status.replicas), (Some(3), Some(1)));
    assert_eq!(status.topic_name.as_deref(), Some("orders"));
    assert!(status.topic_id.is_some());
    assert_eq!(status.observed_generation, Some(1));
    let types: Vec<&str> = status.conditions.iter().map(|c| c.type_.as_str()).collect();
    assert_eq!(types, ["Ready"]);
    assert_eq!(status.conditions[0].status, "True");
}

#[test]
fn warns_if_omitted_replicas_are_below_default() {
    let warned = |replicas: Option<i16>, of_tenant, default| {
        let spec = json!({"clusterRef": {"name": "events"}, "replicas": replicas});
        let topic = Topic { default_replicas: of_tenant, ..validate(&resource(&spec)) };
        let mut observed = observed(3, &[]);
        observed.layout.defaults.replicas = default;
        assert_eq!(plan(&topic, &observed), TopicStep::Nothing, "nothing moves");
        let status = status(&topic, &observed, &TopicStep::Nothing, Timestamp::UNIX_EPOCH);
        assert_eq!(status.conditions[0].status, "True");
        status.conditions.into_iter().find(|it| it.type_ == "Warning")
    };
    let warning = warned(None, None, 3).unwrap();
    assert_eq!(warning.reason, Reason::FewerReplicasThanDefault);
    assert!(warning.message.contains("set spec.replicas to 3"), "{}", warning.message);
    assert_eq!(warned(None, None, 1), None);
    assert_eq!(warned(Some(1), None, 3), None);
    assert_eq!(warned(None, Some(1), 3), None);
}

#[test]
fn keeps_topic_id_after_takeover() {
    let mut topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
    let observed = observed(3, &[("retention.ms", "-1")]);
    let id = |topic: &Topic, step: &TopicStep| {
        status(topic, &observed, step, Timestamp::UNIX_EPOCH).topic_id
    };
    let stalled = plan(&topic, &observed);
    assert_eq!(id(&topic, &stalled), None);
    let taken_over_id = id(&topic, &TopicStep::Nothing);
    assert!(taken_over_id.is_some());
    topic.taken_over_id.clone_from(&taken_over_id);
    assert_eq!(id(&topic, &stalled), taken_over_id);
    // A broker with stale metadata.
    let unknown =
        status(&topic, &ObservedTopics::default(), &TopicStep::Nothing, Timestamp::UNIX_EPOCH);
    assert_eq!(unknown.topic_id, taken_over_id);
}

#[test]
fn offline_partitions_make_topic_unready() {
    let topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
    let mut observed = observed(3, &[]);
    if let Some(Ok(state)) = observed.topics.get_mut("orders") {
        state.partitions[0].leader = None;
        state.partitions[2].leader = None;
    }
    let status = status(&topic, &observed, &TopicStep::Nothing, Timestamp::UNIX_EPOCH);
    assert_eq!(status.conditions[0].status, "False");
    assert_eq!(status.conditions[0].message, "2 of 3 partitions have no leader");
}

#[test]
fn under_replicated_topic_stays_ready() {
    let topic = validate(&resource(&json!({"clusterRef": {"name": "events"}, "replicas": 2})));
    let mut observed = observed(3, &[]);
    if let Some(Ok(state)) = observed.topics.get_mut("orders") {
        state.partitions[1].replicas = vec![1, 2];
    }
    let status_of = |observed: &ObservedTopics| {
        status(&topic, observed, &TopicStep::Nothing, Timestamp::UNIX_EPOCH)
    };
    let status = status_of(&observed);
    assert_eq!(status.under_replicated, Some(1));
    assert_eq!(status.conditions[0].status, "True");
    assert_eq!(status.conditions[0].message, "1 of 3 partitions have replicas out of sync");
    // Under-replicated because of a reassignment.
    observed.moves = BTreeMap::from([("orders".to_owned(), [(1, vec![1, 2])].into())]);
    let status = status_of(&observed);
    assert_eq!(status.conditions[0].status, "True");
    assert_eq!(status.conditions[1].reason, "MovingReplicas");
}

#[test]
fn stays_ready_with_planned_reassignment() {
    let spec = json!({"clusterRef": {"name": "events"}, "replicas": 2});
    let topic = validate(&resource(&spec));
    let ready = |observed: &ObservedTopics, partitions: Option<i32>| {
        let (placed, configs) = (Vec::new(), BTreeMap::new());
        let step = TopicStep::Change { partitions, placed, configs, misplaced: 1 };
        let status = status(&topic, observed, &step, Timestamp::UNIX_EPOCH);
        let reason = if partitions.is_some() { "Changing" } else { "MovingReplicas" };
        assert_eq!(status.conditions[1].reason, reason);
        status.conditions[0].status == "True"
    };
    let mut observed = observed(3, &[]);
    assert!(ready(&observed, None));
    assert!(!ready(&observed, Some(6)));
    if let Some(Ok(state)) = observed.topics.get_mut("orders") {
        state.partitions[1].leader = None;
    }
    assert!(!ready(&observed, None));
}

#[test]
fn stays_ready_during_reassignment() {
    let topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
    let step = TopicStep::Wait { reason: Reason::MovingReplicas, message: String::new() };
    let status = status(&topic, &observed(3, &[]), &step, Timestamp::UNIX_EPOCH);
    assert_eq!(status.conditions[0].status, "True");
    assert_eq!(status.conditions[1].reason, "MovingReplicas");
}

#[test]
fn unobserved_topic_keeps_readiness() {
    let mut topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
    let at = Timestamp::UNIX_EPOCH;
    let ready = status(&topic, &observed(3, &[]), &TopicStep::Nothing, at);
    let rejection = ApiError { code: ErrorCode::NOT_CONTROLLER, message: String::new() };
    let mut silent = observed(3, &[]);
    silent.topics.insert("orders".to_owned(), Err(rejection));
    let reported = |topic: &Topic| {
        let status = status(topic, &silent, &plan(topic, &silent), at);
        status.conditions.iter().map(|c| format!("{}={}", c.type_, c.status)).collect::<Vec<_>>()
    };
    assert_eq!(reported(&topic), ["Ready=False", "Reconciling=True"]);
    topic.taken_over_id.clone_from(&ready.topic_id);
    Arc::make_mut(&mut topic.resource).status = Some(ready);
    assert_eq!(reported(&topic), ["Ready=True", "Reconciling=True"]);
    // The new generation was not applied.
    Arc::make_mut(&mut topic.resource).metadata.generation = Some(2);
    assert_eq!(reported(&topic), ["Ready=False", "Reconciling=True"]);
}

#[test]
fn reports_progress_while_adding_partitions() {
    let spec = json!({"clusterRef": {"name": "events"}, "partitions": 30_000});
    let topic = validate(&resource(&spec));
    let observed = observed(9_900, &[]);
    let status = status(&topic, &observed, &plan(&topic, &observed), Timestamp::UNIX_EPOCH);
    let ready = &status.conditions[0];
    assert_eq!((ready.status.as_str(), ready.reason.as_str()), ("False", "Changing"));
    assert_eq!(ready.message, "adding partitions: 9900 of 30000 created");
    assert_eq!((status.partitions, status.topic_id.is_some()), (Some(9_900), true));
}

#[test]
fn remembers_copied_configs_for_brokers_without_links() {
    let mut stored = resource(&json!({"clusterRef": {"name": "events"}}));
    let configs = [("retention.ms", "-1")];
    for found in [
        copied(TopicAccess::Released, &configs),
        ObservedTopics::default(),
        observed(3, &configs),
        observed(3, &configs),
    ] {
        let topic = validate(&stored);
        let step = plan(&topic, &found);
        assert!(step == TopicStep::Nothing || found.topics.is_empty(), "{step:?}");
        let status = status(&topic, &found, &step, Timestamp::UNIX_EPOCH);
        assert_eq!(status.copied_configs, ["retention.ms"]);
        Arc::make_mut(&mut stored).status = Some(status);
    }
}

#[test]
fn pause_stops_changes_but_not_deletion() {
    let spec = json!({"clusterRef": {"name": "events"}, "deletionPolicy": "Delete"});
    let mut paused = Arc::unwrap_or_clone(resource(&spec));
    paused.metadata.annotations = Some([(super::PAUSED.to_owned(), "true".to_owned())].into());
    let (found, missing) = (observed(3, &[("retention.ms", "5")]), ObservedTopics::default());
    let id = Some(found.topics["orders"].as_ref().unwrap().id.to_string());
    for (taken_over_id, found, ready) in
        [(id.clone(), &found, "True"), (id.clone(), &missing, "False"), (None, &found, "False")]
    {
        let topic = Topic { taken_over_id, ..validate(&Arc::new(paused.clone())) };
        assert_eq!(plan(&topic, found), TopicStep::Pause);
        let status = status(&topic, found, &TopicStep::Pause, Timestamp::UNIX_EPOCH);
        assert_eq!((status.paused, &status.topic_id), (Some(true), &topic.taken_over_id));
        let condition = &status.conditions[0];
        assert_eq!((&*condition.status, &*condition.reason), (ready, "Paused"));
    }
    paused.metadata.deletion_timestamp =
        Some(serde_json::from_value(json!("2026-11-21T12:00:00Z")).unwrap());
    let topic = Topic { taken_over_id: id, ..validate(&Arc::new(paused)) };
    assert!(matches!(plan(&topic, &found), TopicStep::Delete(_)));
}
