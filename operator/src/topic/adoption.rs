//! Publishes an Event when a KafkaTopic adopts a topic that has records, such as one that an
//! earlier namespace of the same name left behind.

use std::time::Duration;

use barnabas_crds::{KafkaTopic, KafkaTopicStatus};
use futures::StreamExt;
use kube::runtime::events::EventType;
use tokio::time::timeout;

use super::validate::Topic;
use crate::k8s::requests::concurrently;
use crate::key::ClusterKey;
use crate::managed::WorkerContext;

/// Bounds the query of the partition leaders, which delays the statuses of a batch.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Whether `status` is the first in which the resource manages this topic.
#[must_use]
pub(super) fn is_first(topic: &Topic, status: &KafkaTopicStatus) -> bool {
    status.topic_id.is_some() && status.topic_id != topic.taken_over_id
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
    use super::*;

    #[test]
    fn reports_topic_unless_it_is_known_to_be_empty() {
        assert_eq!(note("orders", Some(0)), None);
        assert!(note("orders", Some(7)).unwrap().ends_with("already has up to 7 records"));
        assert!(note("orders", None).unwrap().ends_with("may already have records"));
    }
}
