//! Which resources of other namespaces keep to what they were granted: pure.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use kube::{Resource, ResourceExt};

use super::grant::{Broken, Grant, Grants};
use super::limits::{Amounts, Claim, ClaimState, Used, judge};
use super::warning::Warning;
use crate::condition::Health;

/// What a resource asks for.
#[derive(Clone, Debug)]
pub(crate) enum Asked {
    /// Something that belongs to others: it has no say about that.
    Foreign(Broken),
    /// That much, and perhaps something that is not granted.
    Own(Amounts, Option<Broken>),
}

/// What is said of the resources of other namespaces, by uid.
#[derive(Debug, Default)]
pub(crate) struct Rulings {
    /// Why nothing is done for them.
    pub refused: BTreeMap<String, Broken>,
    /// Those that name what belongs to others. Nothing is ever done for them.
    pub foreign: BTreeSet<String>,
    /// Those that nothing is known of at the moment: they are left as they are.
    pub unknown: BTreeSet<String>,
    /// Warnings for resources that keep working.
    pub warnings: BTreeMap<String, Warning>,
    /// What is used.
    pub used: Used,
    /// What they were ruled by.
    pub grants: Grants,
}

impl Rulings {
    /// How a resource stands that nothing is done for, because what it names belongs to others.
    #[must_use]
    pub(crate) fn foreign(&self, uid: &str) -> Option<Health> {
        self.refused.get(uid).filter(|_| self.foreign.contains(uid)).map(Broken::health)
    }

    /// How a resource stands that is left as it is, because nothing is known of its namespace.
    #[must_use]
    pub(crate) fn unknown(&self, uid: &str) -> Option<Health> {
        let message = "it is not known yet what this namespace may have of the KafkaCluster";
        let health = || Health::reconciling("WaitingForTenant", message).unseen_for(Duration::ZERO);
        self.unknown.contains(uid).then(health)
    }

    /// Whether a resource that has something already (`is_adopted`) keeps its status, because
    /// nothing is known of its namespace. A status about the present spec would say that it was
    /// allowed: see [`ClaimState::new`].
    #[must_use]
    pub(crate) fn leaves<K: Resource>(&self, resource: &K, is_adopted: bool) -> bool {
        is_adopted
            && resource.meta().deletion_timestamp.is_none()
            && resource.uid().is_some_and(|uid| self.unknown.contains(&uid))
    }

    /// How a resource stands when Kafka is not asked about it: as `health` says, unless it breaks a
    /// rule. None if it keeps its status.
    #[must_use]
    pub(crate) fn unasked<'a, K: Resource>(
        &self,
        resource: &K,
        is_adopted: bool,
        health: &'a Health,
    ) -> Option<Cow<'a, Health>> {
        if self.leaves(resource, is_adopted) {
            return None;
        }
        let stays = resource.meta().deletion_timestamp.is_none();
        let broken = resource.uid().filter(|_| stays).and_then(|uid| self.refused.get(&uid));
        Some(broken.map_or(Cow::Borrowed(health), |broken| Cow::Owned(broken.health())))
    }
}

/// Rules about resources of other namespaces than their cluster's. `ask` says what one asks for,
/// `state` what it has, and `unclaimed` what a namespace uses without any.
#[must_use]
pub(crate) fn rule<K: Resource>(
    resources: &[Arc<K>],
    grants: Grants,
    ask: impl Fn(&K, &Grant) -> Asked,
    state: impl Fn(&K) -> ClaimState,
    unclaimed: impl Fn(&Grant) -> Amounts,
) -> Rulings {
    let mut by_age: Vec<&Arc<K>> = resources.iter().collect();
    by_age.sort_by_key(|resource| (resource.creation_timestamp(), resource.name_any()));
    let mut rulings = Rulings::default();
    let mut claims: BTreeMap<String, (&Grant, Vec<Claim>)> = BTreeMap::new();
    for resource in by_age {
        let uid = resource.uid().unwrap_or_default();
        let namespace = resource.namespace().unwrap_or_default();
        let asked = match grants.get(&namespace) {
            None => {
                rulings.unknown.insert(uid);
                continue;
            }
            Some(None) => Err(not_granted(&namespace)),
            Some(Some(grant)) => match ask(&**resource, grant) {
                Asked::Foreign(broken) => Err(broken),
                Asked::Own(asks, broken) => Ok((grant, asks, broken)),
            },
        };
        match asked {
            Err(broken) => {
                rulings.foreign.insert(uid.clone());
                rulings.refused.insert(uid, broken);
            }
            // It is about to give back what it has.
            Ok(_) if resource.meta().deletion_timestamp.is_some() => {}
            Ok((grant, asks, broken)) => {
                let claim = Claim { uid, asks, broken, state: state(&**resource) };
                claims.entry(namespace).or_insert_with(|| (grant, Vec::new())).1.push(claim);
            }
        }
    }
    for (namespace, (grant, claims)) in claims {
        let (used, refused) = judge(&grant.limits(), unclaimed(grant), &claims);
        rulings.refused.extend(refused);
        rulings.used.insert((grant.tenant.name_any(), namespace), used);
    }
    rulings.grants = grants;
    rulings
}

fn not_granted(namespace: &str) -> Broken {
    let message = format!(
        "no KafkaTenant beside the KafkaCluster is for namespace {namespace}: ask the owner of the \
         KafkaCluster for one, or remove clusterRef.namespace in a new resource"
    );
    Broken { rule: "NotGranted", message }
}

#[cfg(test)]
mod tests {
    use barnabas_crds::KafkaTopic;
    use serde_json::{Value, json};

    use super::super::grant::tests::tenant;
    use super::*;

    fn topic(namespace: &str, uid: &str, more: &Value) -> Arc<KafkaTopic> {
        let mut topic = json!({
            "apiVersion": "kafka.barnabas.dev/v1alpha1", "kind": "KafkaTopic",
            "metadata": {"name": uid, "namespace": namespace, "uid": uid},
            "spec": {"clusterRef": {"name": "events", "namespace": "kafka"}},
        });
        json_patch::merge(&mut topic["metadata"], more);
        Arc::new(serde_json::from_value(topic).unwrap())
    }

    #[test]
    fn nothing_is_done_for_who_names_what_belongs_to_others() {
        let leaving = json!({"deletionTimestamp": "2026-11-21T12:00:00Z", "finalizers": ["x"]});
        let topics = [
            topic("shop", "own", &json!({})),
            topic("shop", "gone", &leaving),
            topic("shop", "taken", &leaving),
            topic("stranger", "any", &json!({})),
            topic("unseen", "late", &json!({})),
        ];
        let shop = Grant::new(tenant("a", &json!({})), "shop");
        let grants = Grants::from([("shop".to_owned(), Some(shop)), ("stranger".to_owned(), None)]);
        let ask = |topic: &KafkaTopic, _: &Grant| {
            if topic.name_any() == "taken" {
                return Asked::Foreign(Broken { rule: "TopicPrefix", message: String::new() });
            }
            Asked::Own(Amounts { topics: 1, ..Amounts::default() }, None)
        };
        let rulings = rule(&topics, grants, ask, |_| ClaimState::New, |_| Amounts::default());
        let reason = |uid: &str| rulings.foreign(uid).and_then(|health| health.stalled);
        assert_eq!(reason("taken").as_deref(), Some("TopicPrefix"), "although it is leaving");
        assert_eq!(reason("any").as_deref(), Some("NotGranted"));
        assert_eq!([reason("own"), reason("gone"), reason("late")], [None, None, None]);
        assert!(rulings.unknown("late").is_some() && rulings.unknown("own").is_none());
        let used = rulings.used[&("a".to_owned(), "shop".to_owned())];
        assert_eq!(used.topics, 1, "what is leaving needs no room");
    }

    #[test]
    fn no_status_says_that_a_spec_was_allowed_before_it_is_known() {
        let broken = Broken { rule: "PartitionLimit", message: String::new() };
        let rulings = Rulings {
            refused: BTreeMap::from([("large".to_owned(), broken)]),
            unknown: BTreeSet::from(["late".to_owned()]),
            ..Rulings::default()
        };
        let waiting = Health::reconciling("WaitingForCluster", "");
        let stall_reason = |uid: &str, is_adopted: bool, metadata: &Value| {
            let topic = topic("shop", uid, metadata);
            let health = rulings.unasked(&*topic, is_adopted, &waiting)?;
            Some(health.stalled.clone().unwrap_or_default())
        };
        let stays = json!({});
        assert_eq!(stall_reason("large", true, &stays).as_deref(), Some("PartitionLimit"));
        assert_eq!(stall_reason("other", true, &stays).as_deref(), Some(""));
        assert_eq!(stall_reason("late", true, &stays), None);
        assert_eq!(stall_reason("late", false, &stays).as_deref(), Some(""), "it has nothing yet");
        let leaving = json!({"deletionTimestamp": "2026-11-21T12:00:00Z", "finalizers": ["x"]});
        assert_eq!(stall_reason("late", true, &leaving).as_deref(), Some(""));
        assert_eq!(stall_reason("large", true, &leaving).as_deref(), Some(""));
    }
}
