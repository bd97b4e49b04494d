//! What a KafkaTenant says about the KafkaTopics of a namespace: pure.

use std::collections::BTreeMap;

use barnabas_crds::{KafkaTopic, KafkaTopicStatus, config};
use kube::ResourceExt;

use super::step::Step;
use super::validate::{Intent, Topic};
use crate::tenant::{Amounts, Asked, Broken, ClaimState, Grant, Rulings};

const RETENTION: &str = "retention.bytes";
const POLICY: &str = "cleanup.policy";

/// What a topic asks for. It counts with what it `has` in Kafka, if that is more: a spec that asks
/// for less may be refused.
#[must_use]
pub(super) fn ask(topic: &KafkaTopic, grant: &Grant, has: &Amounts) -> Asked {
    let name = topic.topic_name();
    if !grant.has_topics(name) {
        let message = format!(
            "topics of this namespace begin with {}, and {name} does not: set another topicName in \
             a new KafkaTopic",
            grant.topic_prefixes()
        );
        return Asked::Foreign(Broken { rule: "TopicPrefix", message });
    }
    let partitions = i64::from(topic.spec.partitions.unwrap_or_default()).max(has.partitions);
    let bytes = partitions.saturating_mul(retention_bytes(topic).unwrap_or_default());
    let storage_bytes = bytes.max(has.storage_bytes);
    let amounts = Amounts { topics: 1, partitions, storage_bytes, ..Amounts::default() };
    Asked::Own(amounts, broken(topic, grant))
}

/// The first rule that a topic breaks, whatever others have.
fn broken(topic: &KafkaTopic, grant: &Grant) -> Option<Broken> {
    let (spec, limits) = (&topic.spec, grant.limits());
    if let Some(allowed) = &grant.tenant.spec.topic_configs
        && let Some(name) = spec.config.keys().find(|name| !allowed.contains(*name))
    {
        let message = format!(
            "topics of this namespace may not set {name}: remove it. They may set {}",
            allowed.join(", ")
        );
        return Some(Broken { rule: "TopicConfig", message });
    }
    if spec.partitions.is_none() && (limits.partitions.is_some() || limits.storage_bytes.is_some())
    {
        let message = "this namespace has a limit that counts partitions: set partitions";
        return Some(Broken { rule: "PartitionsRequired", message: message.to_owned() });
    }
    if limits.storage_bytes.is_some() && retention_bytes(topic).is_none() {
        let message = format!(
            "this namespace has a limit of storage, so each topic has to delete old records: set \
             {RETENTION} in config, and leave out {POLICY} or let it contain delete"
        );
        return Some(Broken { rule: "RetentionRequired", message });
    }
    None
}

/// How many bytes a partition keeps; none if there is no end.
fn retention_bytes(topic: &KafkaTopic) -> Option<i64> {
    let value = |name: &str| {
        let value = topic.spec.config.get(name)?;
        Some(config::topic::canonical(name, value))
    };
    let deletes = value(POLICY).is_none_or(|policy| policy.split(',').any(|it| it == "delete"));
    value(RETENTION)?.parse().ok().filter(|bytes| deletes && *bytes >= 0)
}

/// What a topic has, as its status says. `exists` says whether Kafka has a topic of its name.
#[must_use]
pub(super) fn state(
    topic: &KafkaTopic,
    said: Option<&KafkaTopicStatus>,
    exists: bool,
) -> ClaimState {
    let Some(said) = said.filter(|said| said.topic_id.is_some()) else {
        // The topic of an earlier resource needs its room, even if this one never gets it.
        return if exists { ClaimState::Changes } else { ClaimState::New };
    };
    let is_current = said.observed_generation == topic.metadata.generation;
    ClaimState::new(true, is_current, &said.conditions)
}

/// Stalls the topics that break a rule, by name. A topic that is being deleted is not stalled.
#[must_use]
pub(super) fn refused(topics: &[&Topic], rulings: &Rulings) -> BTreeMap<String, Step> {
    let refused = topics.iter().filter(|topic| topic.intent == Intent::Exist).filter_map(|topic| {
        let broken = rulings.refused.get(&topic.resource.uid()?)?;
        let (reason, message) = (broken.rule.to_owned(), broken.message.clone());
        Some((topic.name.clone(), Step::Stall { reason, message }))
    });
    refused.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::tenant::tenant;

    fn asked(grant: &Value, topic: &Value) -> (i64, &'static str) {
        let mut resource = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": "shop.orders", "namespace": "shop", "uid": "1"},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}},
        });
        json_patch::merge(&mut resource["spec"], topic);
        let topic: KafkaTopic = serde_json::from_value(resource).unwrap();
        match ask(&topic, &Grant::new(tenant("a", grant), "shop"), &Amounts::default()) {
            Asked::Foreign(broken) => (-1, broken.rule),
            Asked::Own(amounts, broken) => {
                (amounts.storage_bytes, broken.map_or("", |broken| broken.rule))
            }
        }
    }

    #[test]
    fn the_rule_that_a_topic_breaks_is_named() {
        let storage = json!({"limits": {"storageBytes": 1000}});
        let sized = |config: Value| json!({"partitions": 3, "config": config});
        assert_eq!(asked(&json!({}), &json!({})), (0, ""));
        assert_eq!(asked(&json!({}), &json!({"topicName": "other"})), (-1, "TopicPrefix"));
        assert_eq!(asked(&storage, &json!({})), (0, "PartitionsRequired"));
        assert_eq!(asked(&storage, &sized(json!({}))), (0, "RetentionRequired"));
        let kept = sized(json!({"retention.bytes": 100}));
        assert_eq!(asked(&storage, &kept), (300, ""));
        assert_eq!(asked(&json!({"topicConfigs": ["retention.ms"]}), &kept), (300, "TopicConfig"));
        let compacted = sized(json!({"retention.bytes": 100, "cleanup.policy": "compact"}));
        assert_eq!(asked(&storage, &compacted), (0, "RetentionRequired"));
        let both = sized(json!({"retention.bytes": 100, "cleanup.policy": "compact, delete"}));
        assert_eq!(asked(&storage, &both), (300, ""));
        let endless = sized(json!({"retention.bytes": -1}));
        assert_eq!(asked(&storage, &endless), (0, "RetentionRequired"));
    }

    #[test]
    fn a_topic_counts_with_what_kafka_has_of_it() {
        let topic: KafkaTopic = serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": "shop.orders", "namespace": "shop", "uid": "1"},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}, "partitions": 2},
        }))
        .unwrap();
        let grant = Grant::new(tenant("a", &json!({})), "shop");
        let counted = |partitions: i64, storage_bytes: i64| {
            let has = Amounts { partitions, storage_bytes, ..Amounts::default() };
            match ask(&topic, &grant, &has) {
                Asked::Own(amounts, _) => (amounts.partitions, amounts.storage_bytes),
                Asked::Foreign(broken) => panic!("{broken:?}"),
            }
        };
        assert_eq!([counted(0, 0), counted(1, 0), counted(9, 5)], [(2, 0), (2, 0), (9, 5)]);
        let refused = KafkaTopicStatus::default();
        assert_eq!(state(&topic, Some(&refused), false), ClaimState::New);
        assert_eq!(state(&topic, Some(&refused), true), ClaimState::Changes, "it hides no topic");
        let adopted = KafkaTopicStatus { topic_id: Some("id".to_owned()), ..refused };
        assert_eq!(state(&topic, Some(&adopted), true), ClaimState::Has);
    }
}
