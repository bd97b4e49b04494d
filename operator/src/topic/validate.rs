//! Raw resources in, typed topics out, each Kafka topic with one owner.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use barnabas_crds::{DeletionPolicy, KafkaTopic, Placement, config};
use kube::ResourceExt;

use super::FINALIZER;
use crate::kafka::{Configs, TopicState};

/// A topic as its spec wants it.
#[derive(Clone, Debug)]
pub(super) struct Topic {
    /// The resource, for its status and metadata.
    pub resource: Arc<KafkaTopic>,
    /// Name in Kafka.
    pub name: String,
    /// Number of partitions, if managed.
    pub partitions: Option<i32>,
    /// Replication factor, if managed.
    pub replicas: Option<i16>,
    /// Which brokers have it, if not any.
    pub placement: Option<Placement>,
    /// Configs set on the topic itself.
    pub configs: Configs,
    /// What is to become of it.
    pub intent: Intent,
    /// Id of the topic that the resource has looked after so far.
    pub adopted: Option<String>,
}

/// What is to become of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    /// It is to be as the spec says.
    Exist,
    /// The resource goes, the topic stays.
    Release,
    /// The resource goes, and the topic with it.
    Delete,
}

impl Topic {
    /// Whether the resource looks after this topic already.
    #[must_use]
    pub(super) fn has_adopted(&self, state: &TopicState) -> bool {
        self.adopted.as_ref() == Some(&state.id.to_string())
    }

    /// Whether the resource carries the operator's finalizer.
    #[must_use]
    pub(super) fn has_finalizer(&self) -> bool {
        self.resource.finalizers().iter().any(|finalizer| finalizer == FINALIZER)
    }

    /// Whether the resource is to get the finalizer (`true`) or to lose it, if either.
    /// `looks_after` says that it has a topic, or is about to create it: one that it never had must
    /// outlive it.
    #[must_use]
    pub(super) fn finalizer_change(&self, looks_after: bool) -> Option<bool> {
        if self.intent != Intent::Exist {
            return None;
        }
        let deletes = self.resource.spec.deletion_policy == DeletionPolicy::Delete;
        match (deletes, self.has_finalizer()) {
            (true, false) => looks_after.then_some(true),
            (false, true) => Some(false),
            _ => None,
        }
    }
}

/// The typed form of a resource.
#[must_use]
pub(super) fn validate(resource: &Arc<KafkaTopic>) -> Topic {
    let spec = &resource.spec;
    let intent = match (&resource.metadata.deletion_timestamp, spec.deletion_policy) {
        (None, _) => Intent::Exist,
        (Some(_), DeletionPolicy::Retain) => Intent::Release,
        (Some(_), DeletionPolicy::Delete) => Intent::Delete,
    };
    Topic {
        resource: Arc::clone(resource),
        name: resource.topic_name().to_owned(),
        partitions: spec.partitions,
        replicas: spec.replicas.map(|replicas| i16::try_from(replicas).unwrap_or(i16::MAX)),
        placement: spec.placement.clone(),
        configs: spec
            .config
            .iter()
            .map(|(name, value)| (name.clone(), config::topic::canonical(name, value)))
            .collect(),
        intent,
        adopted: resource.status.as_ref().and_then(|status| status.topic_id.clone()),
    }
}

/// Resources whose Kafka topic belongs to another resource, by uid, with the other's name. The
/// oldest one owns it. A resource that is being deleted gives the topic up, so that a renamed
/// resource keeps the records.
#[must_use]
pub(super) fn superseded(resources: &[Arc<KafkaTopic>]) -> BTreeMap<String, String> {
    let mut by_age: Vec<&Arc<KafkaTopic>> = resources.iter().collect();
    by_age.sort_by_cached_key(|resource| {
        let is_leaving = resource.metadata.deletion_timestamp.is_some();
        (is_leaving, resource.creation_timestamp(), resource.name_any(), resource.namespace())
    });
    let mut owners: BTreeMap<&str, String> = BTreeMap::new();
    let mut superseded = BTreeMap::new();
    for resource in by_age {
        match owners.entry(resource.topic_name()) {
            Entry::Vacant(free) => {
                free.insert(resource.name_any());
            }
            Entry::Occupied(owner) => {
                superseded.insert(resource.uid().unwrap_or_default(), owner.get().clone());
            }
        }
    }
    superseded
}
