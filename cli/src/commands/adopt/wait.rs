//! Waits, and reports what for.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::found::Scope;
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, POD, condition, items};
use crate::text::print_note;

const INTERVAL: Duration = Duration::from_millis(500);
/// A stall that lasts this long ends the command. Other waits have no limit, because a large broker
/// can take hours to catch up.
const STALL_MAX: Duration = Duration::from_secs(30);

/// The result of one look.
pub(super) enum Poll<T> {
    Done(T),
    Pending(String),
    Stalled(String),
}

pub(super) async fn until<T>(look: impl AsyncFn() -> Result<Poll<T>>) -> Result<T> {
    let (mut shown, mut progressed_at) = (String::new(), Instant::now());
    loop {
        let message = match look().await? {
            Poll::Done(result) => return Ok(result),
            Poll::Stalled(message) if progressed_at.elapsed() > STALL_MAX => {
                return Err(Error::Failed(message));
            }
            // The operator may not have seen the latest change yet.
            Poll::Stalled(_) => shown.clone(),
            Poll::Pending(message) => {
                progressed_at = Instant::now();
                message
            }
        };
        if message != shown {
            print_note(&message);
            shown = message;
        }
        sleep(INTERVAL).await;
    }
}

/// Whether a resource has reconciled its spec and is `Reconciling` for `reason`, or else is idle.
pub(super) fn progress(resource: &Value, reason: Option<&str>) -> Poll<()> {
    if resource["status"]["observedGeneration"] != resource["metadata"]["generation"] {
        return Poll::Pending("waiting for Barnabas's operator".to_owned());
    }
    let active = |kind| condition(resource, kind).filter(|it| it["status"] == "True");
    let message = |it: &Value| it["message"].as_str().unwrap_or_default().to_owned();
    match (active("Stalled"), active("Reconciling")) {
        (Some(stalled), _) => Poll::Stalled(message(stalled)),
        (_, Some(work)) if work["reason"].as_str() == reason => Poll::Done(()),
        (_, Some(work)) => Poll::Pending(message(work)),
        _ if reason.is_none() && active("Ready").is_some() => Poll::Done(()),
        _ => Poll::Pending(condition(resource, "Ready").map_or_default(message)),
    }
}

/// Waits for the [`progress`] of the KafkaCluster.
pub(super) async fn cluster(scope: &Scope, reason: Option<&str>) -> Result<()> {
    until(async || {
        let cluster = serde_json::json!(scope.namespace.get(KAFKA_CLUSTER, &scope.name).await?);
        Ok(match progress(&cluster, reason) {
            Poll::Stalled(cause) if reason.is_some() => Poll::Stalled(format!(
                "KafkaCluster {}: {cause}. Correct this and repeat the command, or run --back",
                scope.name
            )),
            other => other,
        })
    })
    .await
}

/// Waits until no pod of this name belongs to an `owner` of this kind.
pub(super) async fn pod_gone(scope: &Scope, pod: &str, owner: &str) -> Result<()> {
    until(async || {
        let found = scope.namespace.find(POD, pod).await?.unwrap_or_default();
        let runs = items(&found["metadata"]["ownerReferences"]).any(|it| it["kind"] == owner);
        let message = format!("waiting for the {owner} controller to stop {pod}");
        Ok(if runs { Poll::Pending(message) } else { Poll::Done(()) })
    })
    .await
}
