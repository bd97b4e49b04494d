//! Checks cross-namespace resources against their grants. No I/O.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kube::{Resource, ResourceExt};

use super::grant::{Grant, Grants, Violation};
use super::limits::{Amounts, Claim, ClaimState, UsageByTenant, check_limits};
use super::warning::Warning;
use crate::condition::Health;
use crate::key::ClusterKey;
use crate::reason::Reason;

/// The request that a resource makes of its grant.
#[derive(Clone, Debug)]
pub(crate) struct GrantRequest {
    pub amounts: Amounts,
    /// The violations that do not depend on other resources, the most important first.
    pub violations: Vec<Violation>,
    /// Whether a violation is that the resource names something its namespace does not own.
    pub is_foreign: bool,
}

/// The results of the tenancy check of cross-namespace resources, by UID.
#[derive(Debug, Default)]
pub(crate) struct TenancyDecisions {
    /// Rejected resources with their violations.
    pub rejected: BTreeMap<String, Violation>,
    /// Resources that name something their namespace does not own. These never affect Kafka.
    pub foreign: BTreeSet<String>,
    /// Resources whose grant is not known yet. These are left unchanged.
    pub unknown: BTreeSet<String>,
    /// Warnings for resources that keep working.
    pub warnings: BTreeMap<String, Warning>,
    /// Usage per tenant and namespace.
    pub used: UsageByTenant,
    /// The grants that were applied.
    pub grants: Grants,
}

impl TenancyDecisions {
    /// Reports the missing `cluster` in place of a missing grant, because KafkaTenants are lost
    /// with their cluster's namespace. The resources stay rejected: see [`ClaimState::new`].
    pub(crate) fn report_missing(&mut self, cluster: &ClusterKey) {
        let message = format!(
            "there is no KafkaCluster {} in namespace {}: ask its owner, or correct clusterRef",
            cluster.cluster, cluster.namespace
        );
        for violation in self.rejected.values_mut().filter(|it| it.rule == Reason::NotGranted) {
            *violation = Violation { rule: Reason::ClusterNotFound, message: message.clone() };
        }
    }

    /// The health of a resource that names something its namespace does not own.
    #[must_use]
    pub(crate) fn foreign(&self, uid: &str) -> Option<Health> {
        self.rejected.get(uid).filter(|_| self.foreign.contains(uid)).map(Violation::health)
    }

    /// The health of a resource whose grant is not known yet.
    #[must_use]
    pub(crate) fn unknown(&self, uid: &str) -> Option<Health> {
        let message = "waiting to determine this namespace's access to the KafkaCluster";
        let health = || {
            Health::reconciling(Reason::WaitingForTenant, message).unobserved_for(Duration::ZERO)
        };
        self.unknown.contains(uid).then(health)
    }

    /// Whether a resource keeps its status because it manages something and its grant is unknown. A
    /// status for the current generation would imply that the spec was permitted: see
    /// [`ClaimState::new`].
    #[must_use]
    pub(crate) fn keeps_status<K: Resource>(&self, resource: &K, is_taken_over: bool) -> bool {
        is_taken_over
            && resource.meta().deletion_timestamp.is_none()
            && resource.uid().is_some_and(|uid| self.unknown.contains(&uid))
    }

    /// The health to report without querying Kafka: a violation, or else `health`. `None` keeps the
    /// current status.
    #[must_use]
    pub(crate) fn health_without_kafka<'a, K: Resource>(
        &self,
        resource: &K,
        is_taken_over: bool,
        health: &'a Health,
    ) -> Option<Cow<'a, Health>> {
        if self.keeps_status(resource, is_taken_over) {
            return None;
        }
        let active = resource.meta().deletion_timestamp.is_none();
        let violation = resource.uid().filter(|_| active).and_then(|uid| self.rejected.get(&uid));
        Some(violation.map_or(Cow::Borrowed(health), |violation| Cow::Owned(violation.health())))
    }
}

/// Checks cross-namespace resources against their grants. `request` returns a resource's request,
/// `state` its current allocation, and `unclaimed` a namespace's usage outside any resource.
#[must_use]
pub(crate) fn check_tenancy<K: Resource>(
    resources: &[Arc<K>],
    cluster: &ClusterKey,
    grants: Grants,
    request: impl Fn(&K, &Grant) -> GrantRequest,
    state: impl Fn(&K) -> ClaimState,
    unclaimed: impl Fn(&Grant) -> Amounts,
) -> TenancyDecisions {
    let mut by_age: Vec<&Arc<K>> = resources.iter().collect();
    by_age.sort_by_key(|resource| (resource.creation_timestamp(), resource.name_any()));
    let mut decisions = TenancyDecisions::default();
    let mut claims: BTreeMap<String, (&Grant, Vec<Claim>)> = BTreeMap::new();
    for resource in by_age {
        let uid = resource.uid().unwrap_or_default();
        let namespace = resource.namespace().unwrap_or_default();
        let Some(grant) = grants.get(&namespace) else {
            decisions.unknown.insert(uid);
            continue;
        };
        let Some(grant) = grant else {
            decisions.foreign.insert(uid.clone());
            decisions.rejected.insert(uid, not_granted(&namespace, cluster));
            continue;
        };
        let GrantRequest { amounts, violations, is_foreign } = request(&**resource, grant);
        let state = if is_foreign {
            decisions.foreign.insert(uid.clone());
            // A rejected new claim is not charged.
            ClaimState::New
        } else if resource.meta().deletion_timestamp.is_some() {
            // A resource being deleted is about to free its allocation.
            continue;
        } else {
            state(&**resource)
        };
        let claim = Claim { uid, requested: amounts, violations, state };
        claims.entry(namespace).or_insert_with(|| (grant, Vec::new())).1.push(claim);
    }
    for (namespace, (grant, claims)) in claims {
        let (used, rejected) = check_limits(&grant.limits(), unclaimed(grant), &claims);
        decisions.rejected.extend(rejected);
        decisions.used.insert((grant.tenant.name_any(), namespace), used);
    }
    decisions.grants = grants;
    decisions
}

fn not_granted(namespace: &str, key: &ClusterKey) -> Violation {
    let message = format!(
        "no KafkaTenant grants namespace {namespace} access to KafkaCluster {}/{}: ask its owner \
         for one, or correct clusterRef",
        key.namespace, key.cluster
    );
    Violation { rule: Reason::NotGranted, message }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaTopic;
    use serde_json::{Value, json};

    use super::super::grant::tests::tenant;
    use super::*;

    fn topic(namespace: &str, uid: &str, overrides: &Value) -> Arc<KafkaTopic> {
        let mut topic = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": uid, "namespace": namespace, "uid": uid},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}},
        });
        json_patch::merge(&mut topic["metadata"], overrides);
        Arc::new(serde_json::from_value(topic).unwrap())
    }

    #[test]
    fn rejects_resources_with_foreign_names() {
        let terminating = json!({"deletionTimestamp": "2026-11-21T12:00:00Z", "finalizers": ["x"]});
        let topics = [
            topic("shop", "own", &json!({})),
            topic("shop", "gone", &terminating),
            topic("shop", "taken", &terminating),
            topic("stranger", "any", &json!({})),
            topic("unseen", "late", &json!({})),
        ];
        let shop = Grant::new(tenant("a", &json!({})), "shop");
        let grants = Grants::from([("shop".to_owned(), Some(shop)), ("stranger".to_owned(), None)]);
        let request = |topic: &KafkaTopic, _: &Grant| {
            let is_foreign = topic.name_any() == "taken";
            let violation = Violation { rule: Reason::TopicPrefix, message: String::new() };
            let violations = is_foreign.then_some(violation).into_iter().collect();
            let amounts = Amounts { topics: 1, ..Amounts::default() };
            GrantRequest { amounts, violations, is_foreign }
        };
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "event".to_owned() };
        let decisions = check_tenancy(
            &topics,
            &key,
            grants,
            request,
            |_| ClaimState::New,
            |_| Amounts::default(),
        );
        let reason = |uid: &str| decisions.foreign(uid).and_then(|health| health.stalled);
        assert_eq!(reason("taken"), Some(Reason::TopicPrefix), "even during deletion");
        assert_eq!(reason("any"), Some(Reason::NotGranted));
        assert!(decisions.rejected["any"].message.contains("KafkaCluster kafka/event:"));
        assert_eq!([reason("own"), reason("gone"), reason("late")], [None, None, None]);
        assert!(decisions.unknown("late").is_some() && decisions.unknown("own").is_none());
        let used = decisions.used[&("a".to_owned(), "shop".to_owned())];
        assert_eq!(used.topics, 1, "deleted resources are not counted");
    }

    #[test]
    fn keeps_status_while_grant_is_unknown() {
        let violation = Violation { rule: Reason::PartitionLimit, message: String::new() };
        let decisions = TenancyDecisions {
            rejected: BTreeMap::from([("large".to_owned(), violation)]),
            unknown: BTreeSet::from(["late".to_owned()]),
            ..TenancyDecisions::default()
        };
        let waiting = Health::reconciling(Reason::WaitingForCluster, "");
        let stall_reason = |uid: &str, is_taken_over: bool, metadata: &Value| {
            let topic = topic("shop", uid, metadata);
            let health = decisions.health_without_kafka(&*topic, is_taken_over, &waiting)?;
            Some(health.stalled)
        };
        let active = json!({});
        assert_eq!(stall_reason("large", true, &active), Some(Some(Reason::PartitionLimit)));
        assert_eq!(stall_reason("other", true, &active), Some(None));
        assert_eq!(stall_reason("late", true, &active), None);
        assert_eq!(stall_reason("late", false, &active), Some(None), "not taken over yet");
        let terminating = json!({"deletionTimestamp": "2026-11-21T12:00:00Z", "finalizers": ["x"]});
        assert_eq!(stall_reason("late", true, &terminating), Some(None));
        assert_eq!(stall_reason("large", true, &terminating), Some(None));
    }
}
