//! The KafkaTopics for the compacted internal topics of Kafka Connect and MirrorMaker. As
//! resources, they are subject to a tenant's limits, and need no `Create` ACL.

use barnabas_crds::condition::STALLED;
use barnabas_crds::config::{ConfigValue, Configs};
use barnabas_crds::topic::ClusterRef;
use barnabas_crds::{DeletionPolicy, KafkaTopic, KafkaTopicSpec};
use kube::Client;

use super::owned::Parent;
use crate::condition::Health;
use crate::reason::Reason;

const SMALL_SEGMENT_BYTES: i64 = 4 << 20;

/// An internal topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct InternalTopic {
    /// Name of the KafkaTopic.
    pub resource: String,
    pub topic: String,
    pub partitions: i32,
    /// Whether Connect reads the whole topic often. Small segments get compacted early.
    pub is_reread: bool,
}

/// Creates the KafkaTopics. Fails until all topics exist.
pub(super) async fn ensure(
    client: &Client,
    parent: &Parent,
    cluster: &ClusterRef,
    topics: &[InternalTopic],
) -> Result<(), Health> {
    let mut result = Ok(());
    for topic in topics {
        let live = parent.ensure(client, resource(parent, cluster, topic)).await?;
        result = result.and(readiness(&live, &topic.resource));
    }
    result
}

fn resource(parent: &Parent, cluster: &ClusterRef, topic: &InternalTopic) -> KafkaTopic {
    let mut config =
        Configs::from([("cleanup.policy".into(), ConfigValue::Text("compact".into()))]);
    if topic.is_reread {
        config.insert("segment.bytes".to_owned(), ConfigValue::Number(SMALL_SEGMENT_BYTES));
    }
    let spec = KafkaTopicSpec {
        cluster_ref: cluster.clone(),
        topic_name: Some(topic.topic.clone()),
        partitions: Some(topic.partitions),
        replicas: None,
        placement: None,
        config,
        // A recreated owner continues from the stored offsets.
        deletion_policy: DeletionPolicy::Retain,
    };
    KafkaTopic { metadata: parent.metadata(&topic.resource), spec, status: None }
}

fn readiness(topic: &KafkaTopic, name: &str) -> Result<(), Health> {
    let status = topic.status.clone().unwrap_or_default();
    if status.topic_id.is_some() {
        return Ok(());
    }
    Err(match status.conditions.iter().find(|condition| condition.type_ == STALLED) {
        Some(stalled) => {
            Health::stalled(Reason::TopicStalled, format!("KafkaTopic {name}: {}", stalled.message))
        }
        None => {
            Health::reconciling(Reason::WaitingForTopics, format!("waiting for KafkaTopic {name}"))
        }
    })
}
