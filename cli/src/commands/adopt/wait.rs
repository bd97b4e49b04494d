//! Waits, and reports what for.

use std::time::Duration;

use barnabas_crds::condition::{READY, RECONCILING, STALLED};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::objects::{Manifest, Resource, Scope, active, parse};
use crate::error::{Error, Result};
use crate::kubernetes::{KAFKA_CLUSTER, POD};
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

impl Poll<()> {
    pub(super) fn done_if(is_done: bool, pending: String) -> Self {
        if is_done { Self::Done(()) } else { Self::Pending(pending) }
    }
}

pub(super) async fn until<T>(mut look: impl AsyncFnMut() -> Result<Poll<T>>) -> Result<T> {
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
pub(super) fn progress(resource: &Manifest, reason: Option<&str>) -> Poll<()> {
    if resource.status.observed_generation != resource.metadata.generation {
        return Poll::Pending("waiting for Barnabas's operator".to_owned());
    }
    let conditions = &resource.status.conditions;
    match (active(conditions, STALLED), active(conditions, RECONCILING)) {
        (Some(stalled), _) => Poll::Stalled(stalled.message.clone()),
        (_, Some(work)) => Poll::done_if(work.reason.as_deref() == reason, work.message.clone()),
        (None, None) => {
            let is_idle = reason.is_none() && active(conditions, READY).is_some();
            let ready = conditions.iter().find(|it| it.r#type == READY);
            Poll::done_if(is_idle, ready.map_or_default(|it| it.message.clone()))
        }
    }
}

/// Waits for the [`progress`] of the KafkaCluster.
pub(super) async fn cluster(scope: &Scope, reason: Option<&str>) -> Result<()> {
    until(async || {
        let cluster = Box::pin(scope.namespace.get(KAFKA_CLUSTER, &scope.name)).await?;
        Ok(match progress(&parse::<Manifest>(&json!(cluster))?, reason) {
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
        let found = scope.find::<Resource>(POD, pod).await?;
        let owners = found.and_then(|it| it.metadata.owner_references).unwrap_or_default();
        let message = format!("waiting for the {owner} controller to stop {pod}");
        Ok(Poll::done_if(owners.iter().all(|it| it.kind != owner), message))
    })
    .await
}
