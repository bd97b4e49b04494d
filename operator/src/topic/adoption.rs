//! Publishes an Event when a KafkaTopic adopts a topic that has records, such as one that an
//! earlier namespace of the same name left behind.

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_crds::{KafkaTopic, KafkaTopicStatus};
use futures::StreamExt;
use kube::ResourceExt;
use kube::runtime::events::EventType;
use tokio::time::timeout;

use super::validate::Topic;
use crate::k8s::requests::concurrently;
use crate::key::ClusterKey;
use crate::managed::WorkerContext;

/// Bounds the query of the partition leaders, which delays the statuses of a batch.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The UIDs of the resources whose topics were created and are not in the metadata yet. When such a
/// topic appears, it looks like an existing one.
#[derive(Default)]
pub(super) struct Creations(BTreeSet<String>);

impl Creations {
    /// Whether `status` is the first in which the resource manages a topic that it did not create.
    /// `is_created` is whether this reconciliation created the topic.
    pub(super) fn is_adoption(
        &mut self,
        topic: &Topic,
        status: &KafkaTopicStatus,
        is_created: bool,
    ) -> bool {
        let uid = topic.resource.uid().unwrap_or_default();
        if is_created {
            self.0.insert(uid.clone());
        }
        status.topic_id.is_some() && status.topic_id != topic.taken_over_id && !self.0.remove(&uid)
    }

    /// Forgets all resources except those of `uids`.
    pub(super) fn retain(&mut self, uids: &BTreeSet<String>) {
        self.0.retain(|uid| uids.contains(uid));
    }
}

/// Publishes the Events of the `adopted` topics. If the leaders do not respond, every topic gets
/// one, because it may have records.
pub(super) async fn report(
    context: &WorkerContext<KafkaTopic>,
    key: &ClusterKey,
    adopted: &[&Topic],
) {
    if adopted.is_empty() {
        return;
    }
    let names: Vec<String> = adopted.iter().map(|topic| topic.name.clone()).collect();
    let client = context.connections.lag(key);
    let counts = timeout(TIMEOUT, Box::pin(client.record_counts(&names))).await;
    let counts = counts.ok().and_then(Result::ok).unwrap_or_default();
    let events = adopted.iter().filter_map(|topic| {
        let note = note(&topic.name, counts.get(&topic.name).copied())?;
        let (events, resource) = (&context.events, &*topic.resource);
        Some(async move { events.publish(resource, EventType::Normal, "Adopted", &note).await })
    });
    concurrently(events).collect::<()>().await;
}

/// `records` is `None` if the count is unknown.
fn note(name: &str, records: Option<i64>) -> Option<String> {
    let content = match records {
        Some(0) => return None,
        Some(count) => format!("already has up to {count} records"),
        None => "may already have records".to_owned(),
    };
    Some(format!("adopted the existing topic {name}, which {content}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::plan::tests::resource;
    use super::super::validate::validate;
    use super::*;

    #[test]
    fn created_topic_that_appears_late_is_not_adopted() {
        let topic = validate(&resource(&json!({"clusterRef": {"name": "events"}})));
        let found = KafkaTopicStatus { topic_id: Some("a".to_owned()), ..Default::default() };
        let mut creations = Creations::default();
        assert!(!creations.is_adoption(&topic, &found, true));
        assert!(!creations.is_adoption(&topic, &KafkaTopicStatus::default(), true));
        assert!(!creations.is_adoption(&topic, &found, false));
        assert!(creations.is_adoption(&topic, &found, false));
        let managed = Topic { taken_over_id: found.topic_id.clone(), ..topic };
        assert!(!creations.is_adoption(&managed, &found, false));
    }

    #[test]
    fn reports_topic_unless_it_is_known_to_be_empty() {
        assert_eq!(note("orders", Some(0)), None);
        assert!(note("orders", Some(7)).unwrap().ends_with("already has up to 7 records"));
        assert!(note("orders", None).unwrap().ends_with("may already have records"));
    }
}
