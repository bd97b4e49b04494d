//! Publishes Kubernetes Events for the operator's actions.

use barnabas_crds::condition::{READY, STALLED};
use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::runtime::events::{Event, EventType, Recorder, Reporter};
use kube::{Client, Resource};

use crate::condition::Health;
use crate::reason::Reason;

/// Maximum note length that the API server accepts, in bytes.
const NOTE_MAX: usize = 1000;

/// Publishes Events. Failures are logged and not retried.
#[derive(Clone)]
pub(crate) struct Events {
    recorder: Recorder,
}

impl Events {
    /// Events reported by `instance`, the operator's pod.
    pub(crate) fn new(client: Client, instance: &str) -> Self {
        let reporter =
            Reporter { controller: crate::MANAGER.into(), instance: Some(instance.to_owned()) };
        Self { recorder: Recorder::new(client, reporter) }
    }

    /// Publishes an Event about `resource`.
    pub(crate) async fn publish<K>(&self, resource: &K, type_: EventType, reason: &str, note: &str)
    where
        K: Resource<DynamicType = ()>,
    {
        self.publish_about(resource, None, type_, reason, note).await;
    }

    /// Publishes an Event with a related object. Events that differ only in their note are
    /// aggregated into a series.
    pub(crate) async fn publish_about<K>(
        &self,
        resource: &K,
        related: Option<ObjectReference>,
        type_: EventType,
        reason: &str,
        note: &str,
    ) where
        K: Resource<DynamicType = ()>,
    {
        let end = (0..=note.len().min(NOTE_MAX)).rfind(|end| note.is_char_boundary(*end));
        let event = Event {
            type_,
            reason: reason.to_owned(),
            note: Some(note[..end.unwrap_or(0)].to_owned()),
            action: "Reconcile".to_owned(),
            secondary: related,
        };
        match self.recorder.publish(&event, &resource.object_ref(&())).await {
            Err(error) if !is_namespace_terminating(&error) => {
                tracing::warn!(reason, error = error_text(&error), "failed to publish Event");
            }
            _ => {}
        }
    }

    /// Publishes a warning when a resource stalls, or stalls for another reason than before.
    pub(crate) async fn stall<K>(&self, resource: &K, before: &[Condition], now: &[Condition])
    where
        K: Resource<DynamicType = ()>,
    {
        let stalled = now.iter().find(|condition| condition.type_ == STALLED);
        if let Some(Condition { reason, message, .. }) = stalled
            && is_new_stall(before, reason)
        {
            self.publish(resource, EventType::Warning, reason, message).await;
        }
    }

    /// Publishes an Event when a resource becomes ready, or stalls for another reason than before.
    pub(crate) async fn transition<K>(&self, resource: &K, before: &[Condition], health: &Health)
    where
        K: Resource<DynamicType = ()>,
    {
        let was_ready = before.iter().any(|old| old.type_ == READY && old.status == "True");
        if let Some(reason) = health.stalled.map(Reason::name) {
            if is_new_stall(before, &reason) {
                self.publish(resource, EventType::Warning, &reason, &health.message).await;
            }
        } else if health.ready.0 && !was_ready {
            self.publish(resource, EventType::Normal, &health.ready.1.name(), &health.message)
                .await;
        }
    }
}

/// Whether `reason` differs from the previous `Stalled` reason.
fn is_new_stall(before: &[Condition], reason: &str) -> bool {
    !before.iter().any(|old| old.type_ == STALLED && old.reason == reason)
}

/// Whether the request was rejected because the namespace is terminating.
#[must_use]
pub(crate) fn is_namespace_terminating(error: &kube::Error) -> bool {
    let kube::Error::Api(status) = error else { return false };
    let causes = status.details.as_ref().map_or(&[][..], |details| &details.causes);
    status.code == 403 && causes.iter().any(|cause| cause.reason == "NamespaceTerminating")
}

/// The API server's error message or, without a response, the root cause (such as "connection
/// refused"), which kube's own message omits.
#[must_use]
pub(crate) fn error_text(error: &kube::Error) -> String {
    if let kube::Error::Api(status) = error {
        return status.message.clone();
    }
    let mut cause: &dyn std::error::Error = error;
    while let Some(source) = cause.source() {
        cause = source;
    }
    cause.to_string()
}
