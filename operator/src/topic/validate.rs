//! Converts KafkaTopics to their desired state and assigns each Kafka topic one owner.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::labels::PAUSED;
use barnabas_crds::topic::ClusterRef;
use barnabas_crds::{DeletionPolicy, KafkaTopic, KafkaTopicStatus, Placement, config};
use kube::ResourceExt;

use super::{FINALIZER, moved};
use crate::kafka::{Configs, TopicState};

/// The desired state of a topic.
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
    /// Placement constraints, if any.
    pub placement: Option<Placement>,
    /// The node pools that the topic's tenant may use. Empty allows all.
    pub tenant_pools: Vec<String>,
    /// The replication factor at creation, if a tenant's rules override the brokers' default.
    pub default_replicas: Option<i16>,
    /// Configs set on the topic itself.
    pub configs: Configs,
    pub intent: Intent,
    /// The ID of the topic that the resource has taken over.
    pub taken_over_id: Option<String>,
    /// `status.copiedConfigs`.
    pub copied_configs: Vec<String>,
    /// `status.movedFrom`.
    pub moved_from: Option<ClusterRef>,
}

/// The desired lifecycle state of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Intent {
    /// The topic must exist and match the spec.
    Exist,
    /// The resource is being deleted and the topic is retained.
    Release,
    /// Both the resource and the topic are being deleted.
    Delete,
}

impl Topic {
    /// Takes what the resource manages from its last status.
    pub(super) fn recall(&mut self, status: &KafkaTopicStatus) {
        self.taken_over_id.clone_from(&status.topic_id);
        self.copied_configs.clone_from(&status.copied_configs);
        self.moved_from.clone_from(&status.moved_from);
        self.intent = intent(&self.resource, self.moved_from.is_some());
    }

    /// Whether the resource already manages this topic.
    #[must_use]
    pub(super) fn has_taken_over(&self, state: &TopicState) -> bool {
        self.taken_over_id.as_ref() == Some(&state.id.to_string())
    }

    /// Whether the resource carries the operator's finalizer.
    #[must_use]
    pub(super) fn has_finalizer(&self) -> bool {
        self.resource.finalizers().iter().any(|finalizer| finalizer == FINALIZER)
    }

    /// Whether to add (`true`) or remove the finalizer, if either. `is_managed` means that the
    /// topic is taken over or about to be created. An unmanaged topic must outlive the resource.
    #[must_use]
    pub(super) fn finalizer_change(&self, is_managed: bool) -> Option<bool> {
        if self.intent != Intent::Exist {
            return None;
        }
        let deletes = self.resource.spec.deletion_policy == DeletionPolicy::Delete;
        match (deletes, self.has_finalizer()) {
            (true, false) => is_managed.then_some(true),
            (false, true) => Some(false),
            (true, true) if self.moved_from.is_some() && !is_managed => Some(false),
            _ => None,
        }
    }
}

/// The typed form of a resource.
#[must_use]
pub(super) fn validate(resource: &Arc<KafkaTopic>) -> Topic {
    let resource = &moved::localized(resource);
    let spec = &resource.spec;
    let mut topic = Topic {
        resource: Arc::clone(resource),
        name: resource.topic_name().to_owned(),
        partitions: spec.partitions,
        replicas: spec.replicas.map(|replicas| i16::try_from(replicas).unwrap_or(i16::MAX)),
        placement: spec.placement.clone(),
        tenant_pools: Vec::new(),
        default_replicas: None,
        configs: configs(resource),
        intent: intent(resource, false),
        taken_over_id: None,
        copied_configs: Vec::new(),
        moved_from: None,
    };
    if let Some(status) = &resource.status {
        topic.recall(status);
    }
    topic
}

/// A resource that `is_moving` has neither created nor adopted a topic of its current cluster.
fn intent(resource: &KafkaTopic, is_moving: bool) -> Intent {
    match (&resource.metadata.deletion_timestamp, resource.spec.deletion_policy) {
        (None, _) => Intent::Exist,
        (Some(_), DeletionPolicy::Delete) if !is_moving => Intent::Delete,
        (Some(_), _) => Intent::Release,
    }
}

/// Whether the resource has the annotation [`PAUSED`].
#[must_use]
pub(super) fn is_paused(resource: &KafkaTopic) -> bool {
    resource.annotations().get(PAUSED).is_some_and(|value| value == "true")
}

/// The configs of the spec, as Kafka stores them.
#[must_use]
pub(super) fn configs(resource: &KafkaTopic) -> Configs {
    let configs = resource.spec.config.iter();
    configs.map(|(name, value)| (name.clone(), config::topic::canonical(name, value))).collect()
}

/// The resources of `all` that name one of the `topics`. No others affect who owns these topics.
#[must_use]
pub(super) fn claimants(mut all: Vec<Arc<KafkaTopic>>, topics: &[Topic]) -> Vec<Arc<KafkaTopic>> {
    let names: BTreeSet<&str> = topics.iter().map(|topic| topic.name.as_str()).collect();
    all.retain(|resource| names.contains(resource.topic_name()));
    all
}

/// Maps the UID of each resource whose topic has another owner to that owner's name. The resource
/// that manages the topic wins, even against an older one that moves in, and otherwise the oldest.
/// A resource being deleted yields, so that renaming a resource keeps the records.
#[must_use]
pub(super) fn superseded(resources: &[Arc<KafkaTopic>]) -> BTreeMap<String, String> {
    let mut by_age: Vec<&Arc<KafkaTopic>> = resources.iter().collect();
    by_age.sort_by_cached_key(|resource| {
        let is_leaving = resource.metadata.deletion_timestamp.is_some();
        let rank = (is_leaving, !moved::holds_topic(resource));
        (rank, resource.creation_timestamp(), resource.name_any(), resource.namespace())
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
