//! The health of a KafkaConnect's workers. No I/O.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;

use super::observe::ObservedPod;
use super::pod::{PLUGIN_PREFIX, WORKER_CONTAINER};
use crate::condition::Health;
use crate::connect::redact::Redactor;
use crate::k8s::pods::{self, PodState};
use crate::reason::Reason;

/// How long a running worker may fail its health check before the cause is reported.
const JOIN_MAX: SignedDuration = SignedDuration::from_mins(2);

/// The health, given the number of requested and of updated workers.
pub(super) fn health(
    observed: &[ObservedPod],
    replicas: usize,
    updated: usize,
    redactor: &Redactor,
    now: Timestamp,
) -> Health {
    let ready = observed.iter().filter(|it| it.worker.is_some()).count();
    let message = format!("{ready} of {replicas} workers are ready");
    let is_rolling = updated < observed.len();
    let health = if replicas == 0 && observed.is_empty() {
        Health::ready(Reason::ScaledToZero, "replicas is 0, so no connector runs")
    } else if ready > 0 && (ready >= replicas || is_rolling) {
        Health::ready(Reason::Running, message)
    } else {
        Health::reconciling(Reason::Starting, message)
    };
    if let Some(problem) = observed.iter().find_map(|it| problem(it, redactor, now)) {
        return health.with_failure(problem);
    }
    if !is_rolling {
        return health;
    }
    health.or_reconciling(Reason::Rolling, format!("{updated} of {replicas} workers are updated"))
}

/// Whether stopped brokers can explain `health`. Workers crash or fail their checks without Kafka.
pub(super) fn may_need_kafka(health: &Health) -> bool {
    health.reconciling.is_some() || health.stalled == Some(WORKER_CONTAINER.failure_reason)
}

fn problem(observed: &ObservedPod, redactor: &Redactor, now: Timestamp) -> Option<Health> {
    let (pod, name) = (&observed.pod, observed.pod.name_any());
    if let Some((plugin, cause)) = failed_plugin(pod) {
        let message = format!(
            "pod {name} cannot copy plugin {plugin}: {}. Check its image and path; the image needs \
             a cp command",
            redactor.last_line(&cause)
        );
        return Some(Health::stalled(Reason::PluginFailed, message));
    }
    let (reason, cause) = match pods::phase(pod, WORKER_CONTAINER, now) {
        PodState::Delayed | PodState::Starting
            if !pods::is_transient_failure(pod, WORKER_CONTAINER, now) =>
        {
            pods::obstacle(pod, WORKER_CONTAINER, now, None)?
        }
        PodState::Stuck => pods::stuck(pod, WORKER_CONTAINER)?,
        PodState::Unschedulable => (Reason::Unschedulable, pods::unschedulable(pod)?),
        PodState::Lost => (Reason::NodeLost, "its Kubernetes node is unreachable".to_owned()),
        PodState::Ready if pods::runs_for(pod, WORKER_CONTAINER, now)? > JOIN_MAX => {
            let cause = format!("the health check fails: {}", observed.error.as_ref()?);
            (WORKER_CONTAINER.failure_reason, cause)
        }
        _ => return None,
    };
    // A crashing worker alternates between two container states.
    let is_crash = reason == Reason::CrashLoopBackOff;
    let reason = if is_crash { WORKER_CONTAINER.failure_reason } else { reason };
    let cause = redactor.last_line(&cause);
    Some(Health::stalled(reason, format!("pod {name}: {cause}. See its log and Events")))
}

/// The name of a plugin whose init container fails, and the cause.
fn failed_plugin(pod: &Pod) -> Option<(&str, String)> {
    let containers = pod.status.as_ref()?.init_container_statuses.as_ref()?;
    containers.iter().filter(|container| !container.ready).find_map(|container| {
        let runs = container.state.iter().chain(&container.last_state);
        let failed = runs.filter_map(|it| it.terminated.as_ref()).find(|run| run.exit_code != 0);
        let waiting = container.state.as_ref().and_then(|state| state.waiting.as_ref());
        let cause = failed.and_then(|run| run.message.clone().or_else(|| run.reason.clone()));
        let cause = cause.or_else(|| waiting?.message.clone())?;
        Some((container.name.strip_prefix(PLUGIN_PREFIX)?, cause))
    })
}

#[cfg(test)]
mod tests;
