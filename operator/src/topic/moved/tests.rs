use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_crds::KafkaTopic;
use barnabas_metadata::link::TopicAccess;
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use serde_json::json;

use super::super::FINALIZER;
use super::super::observe::ObservedTopics;
use super::super::plan::plan;
use super::super::plan::tests::{copied, observed, resource};
use super::super::status::{status, unknown};
use super::super::step::TopicStep;
use super::super::validate::{superseded, validate};
use crate::condition::Health;
use crate::reason::Reason;

const NOW: Timestamp = Timestamp::UNIX_EPOCH;

/// A resource with `deletionPolicy: Delete` that manages its topic in the cluster `events`.
fn managing() -> KafkaTopic {
    let spec = json!({"clusterRef": {"name": "events"}, "deletionPolicy": "Delete"});
    let mut topic = Arc::unwrap_or_clone(resource(&spec));
    topic.metadata.finalizers = Some(vec![FINALIZER.to_owned()]);
    assert_eq!(reconcile(&mut topic, "events", &observed(3, &[])), TopicStep::Nothing);
    topic
}

/// Points the resource at `cluster`, and stores the resulting status.
fn reconcile(resource: &mut KafkaTopic, cluster: &str, found: &ObservedTopics) -> TopicStep {
    resource.spec.cluster_ref.name = cluster.to_owned();
    let topic = validate(&Arc::new(resource.clone()));
    let step = plan(&topic, found);
    resource.status = Some(status(&topic, found, &step, NOW));
    step
}

fn is_stalled(step: &TopicStep, expected: Reason) -> bool {
    matches!(step, TopicStep::Stall { reason, .. } if *reason == expected)
}

#[test]
fn creates_no_topic_however_often_it_moves() {
    let (mut topic, empty) = (managing(), ObservedTopics::default());
    for cluster in ["typo", "typo", "events", "restored"] {
        let step = reconcile(&mut topic, cluster, &empty);
        assert!(is_stalled(&step, Reason::TopicNotFound), "{cluster}: {step:?}");
        assert_eq!(topic.status.as_ref().unwrap().topic_id, None);
    }
    assert_eq!(reconcile(&mut topic, "restored", &observed(3, &[])), TopicStep::Nothing);
    assert_eq!(topic.status.as_ref().unwrap().moved_from, None);
    assert!(matches!(reconcile(&mut topic, "restored", &empty), TopicStep::Create(_)), "drift");
}

#[test]
fn creates_topic_after_first_reference_is_corrected() {
    let mut topic = Arc::unwrap_or_clone(resource(&json!({"clusterRef": {"name": "typo"}})));
    let waiting = Health::reconciling(Reason::WaitingForCluster, "");
    topic.status = Some(unknown(&validate(&Arc::new(topic.clone())), &waiting, NOW));
    let step = reconcile(&mut topic, "events", &ObservedTopics::default());
    assert!(matches!(step, TopicStep::Create(_)), "{step:?}");
}

#[test]
fn equal_topic_id_proves_no_adoption() {
    let (mut topic, restored) = (managing(), observed(3, &[("retention.ms", "-1")]));
    assert!(is_stalled(&reconcile(&mut topic, "restored", &restored), Reason::ConfigsNotInSpec));
}

#[test]
fn keeps_configs_of_mirror_topic() {
    let (mut topic, mirror) =
        (managing(), copied(TopicAccess::Mirroring, &[("retention.ms", "5")]));
    let step = reconcile(&mut topic, "standby", &mirror);
    assert_eq!(step, TopicStep::Nothing);
    assert_eq!(topic.status.unwrap().copied_configs, ["retention.ms"]);
}

#[test]
fn deletes_topic_only_after_adoption() {
    let found = observed(3, &[]);
    let mut topic = managing();
    topic.spec.cluster_ref.name = "restored".to_owned();
    assert_eq!(validate(&Arc::new(topic.clone())).finalizer_change(false), Some(false));
    let delete = |mut topic: KafkaTopic| {
        topic.metadata.deletion_timestamp = Some(Time(NOW));
        plan(&validate(&Arc::new(topic)), &found)
    };
    assert_eq!(delete(topic.clone()), TopicStep::Release);
    reconcile(&mut topic, "restored", &ObservedTopics::default());
    assert_eq!(delete(topic.clone()), TopicStep::Release, "the topic appeared after the stall");
    reconcile(&mut topic, "restored", &found);
    assert!(matches!(delete(topic), TopicStep::Delete(_)));
}

#[test]
fn readiness_in_old_cluster_does_not_carry_over() {
    let mut topic = managing();
    topic.spec.cluster_ref.name = "restored".to_owned();
    let status = unknown(&validate(&Arc::new(topic)), &Health::last_known(), NOW);
    assert_eq!((&*status.conditions[0].status, status.partitions), ("False", None));
}

#[test]
fn older_resource_takes_no_topic_from_its_holder() {
    let (mut older, mut holder) = (managing(), managing());
    older.status.as_mut().unwrap().cluster_ref.as_mut().unwrap().name = "lost".to_owned();
    (holder.metadata.uid, holder.metadata.name) = (Some("2".to_owned()), Some("new".to_owned()));
    holder.spec.topic_name = Some("orders".to_owned());
    holder.metadata.creation_timestamp = Some(Time(NOW));
    let all = [older, holder].map(Arc::new);
    assert_eq!(superseded(&all), BTreeMap::from([("1".to_owned(), "new".to_owned())]));
}
