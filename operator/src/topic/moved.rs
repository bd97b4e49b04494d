//! Rules for a KafkaTopic whose `clusterRef` has changed. No I/O.

use std::sync::Arc;

use barnabas_crds::{KafkaTopic, KafkaTopicStatus};

use super::step::TopicStep;
use crate::managed::ManagedResource;
use crate::reason::Reason;

/// Drops a status that describes another cluster. A restored cluster has the same topic IDs, so
/// `topicId` would count as proof that the resource manages its topic.
#[must_use]
pub(super) fn localized(resource: &Arc<KafkaTopic>) -> Arc<KafkaTopic> {
    let status = resource.status.as_ref();
    let Some(old) = status.filter(|it| resource.has_left(it.cluster_ref.as_ref())) else {
        return Arc::clone(resource);
    };
    // Correcting the cluster of a resource that never had a topic is not a move.
    let had_topic = old.topic_id.is_some() || old.partitions.is_some();
    let status = KafkaTopicStatus {
        observed_generation: old.observed_generation,
        cluster_ref: Some(resource.resolved_ref()),
        moved_from: old
            .moved_from
            .as_ref()
            .or(old.cluster_ref.as_ref().filter(|_| had_topic))
            .cloned(),
        ..KafkaTopicStatus::default()
    };
    Arc::new(KafkaTopic { status: Some(status), ..KafkaTopic::clone(resource) })
}

/// Whether the status shows that the resource manages a topic of its current cluster.
#[must_use]
pub(super) fn holds_topic(resource: &KafkaTopic) -> bool {
    let status = resource.status.as_ref();
    status.is_some_and(|it| it.topic_id.is_some() && !resource.has_left(it.cluster_ref.as_ref()))
}

/// Stalls a moved resource whose topic is missing. An empty topic would hide the loss of its
/// records, and keep a restore or a cluster link from using the name.
#[must_use]
pub(super) fn not_found(resource: &KafkaTopic) -> TopicStep {
    let message = format!(
        "KafkaCluster {}/{} has no topic {}, and a KafkaTopic whose clusterRef has changed creates \
         none: correct clusterRef, or restore or copy the topic. For an empty topic, delete this \
         resource and apply it again",
        resource.cluster_namespace(),
        resource.spec.cluster_ref.name,
        resource.topic_name()
    );
    TopicStep::Stall { reason: Reason::TopicNotFound, message }
}

#[cfg(test)]
mod tests;
