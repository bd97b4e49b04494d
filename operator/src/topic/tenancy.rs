//! Tenant rules for KafkaTopics. No I/O.

use std::collections::BTreeMap;

use barnabas_crds::{KafkaTopic, KafkaTopicStatus, Placement};
use barnabas_metadata::config::Layers;
use barnabas_metadata::tenant::policy::TopicShape;
use kube::ResourceExt;

use super::observe::Layout;
use super::step::TopicStep;
use super::validate::{Intent, Topic, configs};
use crate::k8s::ownership::controller_of;
use crate::placement::requirements::{Requirement, Requirements, prefix_key};
use crate::reason::Reason;
use crate::tenant::{
    Amounts, ClaimState, Grant, GrantRequest, Grants, PrefixScope, TenancyDecisions, Violation,
    name_list,
};

const SUBJECT: &str = "this namespace";

/// The topic's request against its grant. Its `actual` usage in Kafka is charged if higher, because
/// a spec that requests less may be rejected.
#[must_use]
pub(super) fn grant_request(
    topic: &KafkaTopic,
    grant: &Grant,
    actual: &Amounts,
    broker_configs: &BTreeMap<String, String>,
) -> GrantRequest {
    let is_foreign = !grant.allows_topic(topic.topic_name());
    // Messages must not reveal the size of another team's topic.
    let actual = if is_foreign { Amounts::default() } else { *actual };
    let partitions = i64::from(topic.spec.partitions.unwrap_or_default()).max(actual.partitions);
    let mut amounts = Amounts::from(TopicShape { partitions, configs: &configs(topic) }.usage());
    amounts.storage_bytes = amounts.storage_bytes.max(actual.storage_bytes);
    amounts.remote_storage_bytes = amounts.remote_storage_bytes.max(actual.remote_storage_bytes);
    let violations = violations(topic, grant, Layers::of_file(broker_configs));
    GrantRequest { amounts, violations, is_foreign }
}

/// The violations that do not depend on other resources.
fn violations(topic: &KafkaTopic, grant: &Grant, defaults: Layers<'_>) -> Vec<Violation> {
    let (spec, mut rules) = (&topic.spec, grant.rules());
    let mut violations = Vec::new();
    let name = topic.topic_name();
    if !grant.allows_topic(name) {
        let message = format!(
            "topic {name} must start with {} in this namespace: recreate the KafkaTopic with a \
             different topicName",
            grant.topic_prefixes()
        );
        violations.push(Violation { rule: Reason::TopicPrefix, message });
    }
    // A tenant can forge the owner, so the grant of Connect itself is what allows the exemption.
    let owner = controller_of(&topic.metadata).map(|owner| owner.kind.as_str());
    rules.policy.connect_topics &= matches!(owner, Some("KafkaConnect" | "KafkaMirror"));
    let (partitions, configs) = (i64::from(spec.partitions.unwrap_or_default()), configs(topic));
    let shape = TopicShape { partitions, configs: &configs };
    let is_default = |name: &str, value: &str| defaults.is_topic_default(name, value);
    let mut found = rules.check_topic(SUBJECT, None, shape, &is_default);
    let factor = spec.replicas.map(|it| i16::try_from(it).unwrap_or(i16::MAX));
    found.extend(factor.and_then(|it| rules.policy.check_replicas(SUBJECT, it)));
    violations.extend(found.into_iter().map(|it| {
        let rule = Reason::named(it.rule).unwrap_or(Reason::PolicyViolation);
        Violation { rule, message: it.message }
    }));
    let pools = spec.placement.iter().flat_map(|it| &it.pools);
    if let Some(names) = name_list(pools.filter(|pool| !allows_pool(grant, pool))) {
        let message = format!(
            "topics in this namespace may not use node pools {names}: remove placement.pools, or \
             choose among {}",
            grant.tenant.spec.pools.join(", ")
        );
        violations.push(Violation { rule: Reason::TopicPool, message });
    }
    violations
}

/// Applies the tenant's pools and replication bounds. A rejected topic is confined too, so that it
/// cannot hold on to a withdrawn pool.
pub(super) fn confine(topic: &mut Topic, grant: &Grant, layout: &Layout) {
    let mut placement = topic.placement.take().unwrap_or_default();
    placement.pools.retain(|pool| allows_pool(grant, pool));
    if placement.pools.is_empty() {
        placement.pools = default_pools(grant, layout);
    }
    topic.placement = Some(placement).filter(|it| *it != Placement::default());
    topic.tenant_pools.clone_from(&grant.tenant.spec.pools);
    let factor = grant.rules().policy.nearest_replicas(layout.defaults.replicas);
    topic.default_replicas =
        (topic.placement.is_some() || factor != layout.defaults.replicas).then_some(factor);
}

/// Keeps the moves of topics without a KafkaTopic within their tenants' pools.
#[must_use]
pub(super) fn prefix_requirements(grants: &Grants, layout: &Layout) -> Requirements {
    let mut requirements = Requirements::new();
    for grant in grants.values().flatten() {
        let pools = default_pools(grant, layout);
        if pools.is_empty() {
            continue;
        }
        let requirement = Requirement {
            placement: Some(Placement { pools, racks: Vec::new() }),
            tenant_pools: grant.tenant.spec.pools.clone(),
            ..Requirement::default()
        };
        for prefix in grant.prefixes(PrefixScope::Topics) {
            requirements.insert(prefix_key(prefix), requirement.clone());
        }
    }
    requirements
}

fn allows_pool(grant: &Grant, pool: &str) -> bool {
    let allowed = &grant.tenant.spec.pools;
    allowed.is_empty() || allowed.iter().any(|it| it == pool)
}

/// The default pools with brokers, or else the allowed ones. Empty allows all, so a tenant whose
/// allowed pools are all gone keeps their names.
fn default_pools(grant: &Grant, layout: &Layout) -> Vec<String> {
    let spec = &grant.tenant.spec;
    let has_brokers = |name: &str| layout.pools.get(name).is_some_and(|ids| !ids.is_empty());
    // A default must not pin topics to a pool, or its removal would never become feasible.
    let stays = |name: &String| has_brokers(name) && !layout.retiring.contains(name);
    let defaults = if spec.default_pools.iter().any(stays) { &spec.default_pools[..] } else { &[] };
    let existing = [defaults, &spec.pools]
        .map(|pools| pools.iter().filter(|it| has_brokers(it)).cloned().collect::<Vec<_>>());
    existing.into_iter().find(|pools| !pools.is_empty()).unwrap_or_else(|| spec.pools.clone())
}

/// Derives the claim state from the status. `exists` is whether Kafka has a topic of this name.
#[must_use]
pub(super) fn state(
    topic: &KafkaTopic,
    status: Option<&KafkaTopicStatus>,
    exists: bool,
) -> ClaimState {
    let Some(status) = status.filter(|status| status.topic_id.is_some()) else {
        // A topic left by an earlier resource uses capacity even if it is never taken over.
        return if exists { ClaimState::Changing } else { ClaimState::New };
    };
    let is_current = status.observed_generation == topic.metadata.generation;
    ClaimState::new(true, is_current, &status.conditions)
}

/// Returns a Stall step for each rejected topic, keyed by topic name. A topic that is being deleted
/// is not stalled.
#[must_use]
pub(super) fn rejected(
    topics: &[&Topic],
    decisions: &TenancyDecisions,
) -> BTreeMap<String, TopicStep> {
    let steps = topics.iter().filter(|topic| topic.intent == Intent::Exist).filter_map(|topic| {
        let violation = decisions.rejected.get(&topic.resource.uid()?)?;
        let (reason, message) = (violation.rule, violation.message.clone());
        Some((topic.name.clone(), TopicStep::Stall { reason, message }))
    });
    steps.collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::tenant::tenant;

    const POLICY: &str = "cleanup.policy";

    fn request(grant: &Value, topic: &Value) -> GrantRequest {
        let mut resource = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": "shop.orders", "namespace": "shop", "uid": "1"},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}},
        });
        json_patch::merge(&mut resource["spec"], topic);
        let topic: KafkaTopic = serde_json::from_value(resource).unwrap();
        let defaults = [("min.insync.replicas".to_owned(), "2".to_owned())].into();
        let grant = Grant::new(tenant("a", grant), "shop");
        grant_request(&topic, &grant, &Amounts::default(), &defaults)
    }

    #[test]
    fn accepts_default_of_cluster_for_any_config() {
        let violations = |value: i32| {
            let topic = json!({"config": {"min.insync.replicas": value}});
            request(&json!({"topicConfigs": []}), &topic).violations.len()
        };
        assert_eq!([2, 1].map(violations), [0, 1]);
    }

    #[test]
    fn exempts_only_compacted_topics_of_connect_from_storage_rules() {
        let rules = |connect: Value, owner: &str, config: Value| {
            let grant =
                json!({"limits": {"storageBytes": 1}, "topicConfigs": [], "connect": connect});
            let owner = json!({
                "apiVersion": "", "kind": owner, "name": "a", "uid": "1", "controller": true,
            });
            let topic = json!({
                "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
                "metadata": {"name": "shop.a", "ownerReferences": [owner]},
                "spec": {"clusterRef": {"name": "events"}, "partitions": 1, "config": config},
            });
            let grant = Grant::new(tenant("a", &grant), "shop");
            let topic = serde_json::from_value(topic).unwrap();
            violations(&topic, &grant, Layers::of_file(&BTreeMap::new())).len()
        };
        let (granted, compact) = (|| json!({"maxReplicas": 1}), || json!({POLICY: "compact"}));
        assert_eq!(rules(granted(), "KafkaConnect", compact()), 0);
        assert_eq!(rules(Value::Null, "KafkaConnect", compact()), 2);
        assert_eq!(rules(granted(), "Deployment", compact()), 2);
        assert_eq!(rules(granted(), "KafkaMirror", json!({POLICY: "compact", "segment.ms": 1})), 2);
    }

    /// Returns the requested storage, or -1 for a foreign name, and the first violated rule.
    fn check(grant: &Value, topic: &Value) -> (i64, Option<Reason>) {
        let GrantRequest { amounts, violations, is_foreign } = request(grant, topic);
        let bytes = if is_foreign { -1 } else { amounts.storage_bytes };
        (bytes, violations.first().map(|violation| violation.rule))
    }

    #[test]
    fn reports_all_violated_rules() {
        let grant = json!({"limits": {"storageBytes": 1000}, "topicConfigs": []});
        let topic = json!({"topicName": "other", "config": {"flush.ms": 1, "segment.ms": 1}});
        let found = request(&grant, &topic).violations;
        let rules: Vec<_> = found.iter().map(|it| it.rule.name()).collect();
        assert_eq!(
            rules,
            ["TopicPrefix", "TopicConfig", "PartitionsRequired", "RetentionRequired"]
        );
        assert!(found[1].message.contains("flush.ms, segment.ms"), "{found:?}");
    }

    #[test]
    fn rejects_other_pools_and_replication_factors() {
        let grant = json!({"pools": ["a"], "minReplicas": 2, "maxReplicas": 3});
        let rule = |replicas: i32, pool: &str| {
            check(&grant, &json!({"replicas": replicas, "placement": {"pools": [pool]}})).1
        };
        assert_eq!([rule(2, "a"), rule(3, "b")], [None, Some(Reason::TopicPool)]);
        assert_eq!([rule(1, "a"), rule(4, "a")], [Some(Reason::ReplicationFactor); 2]);
    }

    #[test]
    fn read_only_prefix_grants_no_ownership() {
        let grant = json!({"readOnlyTopicPrefixes": ["bank."]});
        assert_eq!(
            check(&grant, &json!({"topicName": "bank.rates"})),
            (-1, Some(Reason::TopicPrefix))
        );
    }

    #[test]
    fn reports_violated_rule() {
        let storage = json!({"limits": {"storageBytes": 1000}});
        let sized = |config: Value| json!({"partitions": 3, "config": config});
        assert_eq!(check(&json!({}), &json!({})), (0, None));
        assert_eq!(
            check(&json!({}), &json!({"topicName": "other"})),
            (-1, Some(Reason::TopicPrefix))
        );
        assert_eq!(check(&storage, &json!({})), (0, Some(Reason::PartitionsRequired)));
        assert_eq!(check(&storage, &sized(json!({}))), (0, Some(Reason::RetentionRequired)));
        let kept = sized(json!({"retention.bytes": 100}));
        assert_eq!(check(&storage, &kept), (300, None));
        assert_eq!(
            check(&json!({"topicConfigs": ["retention.ms"]}), &kept),
            (300, Some(Reason::TopicConfig))
        );
        let compacted = sized(json!({"retention.bytes": 100, "cleanup.policy": "compact"}));
        assert_eq!(check(&storage, &compacted), (0, Some(Reason::RetentionRequired)));
        let both = sized(json!({"retention.bytes": 100, "cleanup.policy": "compact, delete"}));
        assert_eq!(check(&storage, &both), (300, None));
        let unlimited = sized(json!({"retention.bytes": -1}));
        assert_eq!(check(&storage, &unlimited), (0, Some(Reason::RetentionRequired)));
    }

    #[test]
    fn remote_limit_applies_to_tiered_topics_only() {
        let local = json!({"limits": {"storageBytes": 1000}});
        let remote = json!({"limits": {"remoteStorageBytes": 1000}});
        assert_eq!(check(&remote, &json!({})), (0, None));
        let mut tiered =
            json!({"config": {"remote.storage.enable": "true", "local.retention.bytes": 10}});
        assert_eq!(check(&remote, &tiered), (0, Some(Reason::PartitionsRequired)));
        tiered["partitions"] = json!(3);
        assert_eq!(check(&local, &tiered), (30, None));
        assert_eq!(check(&remote, &tiered), (30, Some(Reason::RetentionRequired)));
        tiered["config"]["retention.bytes"] = json!(100);
        assert_eq!(check(&remote, &tiered), (30, None));
        assert_eq!(request(&remote, &tiered).amounts.remote_storage_bytes, 300);
    }

    #[test]
    fn default_pool_does_not_prevent_its_removal() {
        let pools = [("old".to_owned(), [0].into()), ("new".to_owned(), [1].into())].into();
        let mut layout = Layout { pools, ..Layout::default() };
        let grant = |spec: Value| Grant::new(tenant("a", &spec), "shop");
        let (sole, both) =
            (json!({"defaultPools": ["old"]}), json!({"defaultPools": ["old", "new"]}));
        assert_eq!(default_pools(&grant(sole.clone()), &layout), ["old"]);
        layout.retiring.insert("old".to_owned());
        assert!(default_pools(&grant(sole), &layout).is_empty());
        assert_eq!(default_pools(&grant(both), &layout), ["old", "new"]);
    }

    #[test]
    fn charges_actual_usage_if_higher() {
        let topic: KafkaTopic = serde_json::from_value(json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": "shop.orders", "namespace": "shop", "uid": "1"},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}, "partitions": 2},
        }))
        .unwrap();
        let grant = Grant::new(tenant("a", &json!({})), "shop");
        let counted = |partitions: i64, storage_bytes: i64| {
            let actual = Amounts { partitions, storage_bytes, ..Amounts::default() };
            let amounts = grant_request(&topic, &grant, &actual, &BTreeMap::new()).amounts;
            (amounts.partitions, amounts.storage_bytes)
        };
        assert_eq!([counted(0, 0), counted(1, 0), counted(9, 5)], [(2, 0), (2, 0), (9, 5)]);
        let rejected = KafkaTopicStatus::default();
        assert_eq!(state(&topic, Some(&rejected), false), ClaimState::New);
        assert_eq!(
            state(&topic, Some(&rejected), true),
            ClaimState::Changing,
            "existing topic is counted"
        );
        let taken_over = KafkaTopicStatus { topic_id: Some("id".to_owned()), ..rejected };
        assert_eq!(state(&topic, Some(&taken_over), true), ClaimState::Applied);
    }
}
