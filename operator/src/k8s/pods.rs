//! Classifies pod state. No I/O.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerState, ContainerStatus, Pod, PodCondition};

use crate::reason::Reason;

/// Grace period for an unschedulable pod, since a node or volume may be provisioning.
const SCHEDULING_MAX: SignedDuration = SignedDuration::from_mins(5);
/// Grace period for the [`RETRIED`] reasons.
const RETRIED_MAX: SignedDuration = SignedDuration::from_mins(1);
/// How long a pod may outlive its termination grace period.
const TERMINATING_MAX: SignedDuration = SignedDuration::from_mins(1);

/// Waiting reasons of a container that the runtime often resolves by retrying.
const RETRIED: &[Reason] = &[
    Reason::ErrImagePull,
    Reason::ImagePullBackOff,
    Reason::ImageInspectError,
    Reason::RegistryUnavailable,
    Reason::CreateContainerError,
    Reason::CreateContainerConfigError,
    Reason::ContainerStatusUnknown,
];
/// The waiting reasons of a normal start. All others are failures.
const CREATING: &[&str] = &["", "ContainerCreating", "PodInitializing"];
/// Grace period for attaching volumes, pulling images and running init containers.
const CREATING_MAX: SignedDuration = SignedDuration::from_mins(5);

/// The lifecycle state of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PodState {
    /// Ready and not terminating.
    Ready,
    /// Starting, or no longer ready.
    Starting,
    /// Not running yet, for a reason that may be transient.
    Delayed,
    /// Cannot start without user action.
    Stuck,
    /// Unschedulable beyond the grace period.
    Unschedulable,
    /// Terminating.
    Stopping,
    /// Stuck terminating, because its Kubernetes node has not confirmed the shutdown.
    Lost,
}

/// Identifies the container that runs a workload's main process, as opposed to sidecars.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MainContainer {
    pub name: &'static str,
    /// The condition reason to report if the container exits with an error.
    pub failure_reason: Reason,
}

/// Whether the main container has passed its startup probe.
#[must_use]
pub(crate) fn has_started(pod: &Pod, main: MainContainer) -> bool {
    is_ready(pod) || container(pod, main).is_some_and(|container| container.started == Some(true))
}

/// Returns the uptime of the main container, if it is running.
#[must_use]
pub(crate) fn runs_for(pod: &Pod, main: MainContainer, now: Timestamp) -> Option<SignedDuration> {
    let started = container(pod, main)?.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0;
    Some(now.duration_since(started))
}

/// Returns how long the main container ran before it last exited.
#[must_use]
pub(crate) fn last_ran_for(pod: &Pod, main: MainContainer) -> Option<SignedDuration> {
    let status = container(pod, main)?;
    let run =
        status.state.iter().chain(&status.last_state).find_map(|it| it.terminated.as_ref())?;
    Some(run.finished_at.as_ref()?.0.duration_since(run.started_at.as_ref()?.0))
}

/// Returns how often the main container has restarted.
#[must_use]
pub(crate) fn restart_count(pod: &Pod, main: MainContainer) -> i32 {
    container(pod, main).map_or(0, |container| container.restart_count)
}

/// Whether the main container has exited without an error. Sidecars may still run.
#[must_use]
pub(crate) fn has_succeeded(pod: &Pod, main: MainContainer) -> bool {
    let ended = container(pod, main).and_then(|it| it.state.as_ref()?.terminated.as_ref());
    ended.is_some_and(|run| run.exit_code == 0)
}

/// Returns the termination message of the main container's last failure, even if it runs again.
#[must_use]
pub(crate) fn last_error(pod: &Pod, main: MainContainer) -> Option<String> {
    let status = container(pod, main)?;
    let runs = status.state.iter().chain(&status.last_state);
    let failed = runs.filter_map(|it| it.terminated.as_ref()).find(|run| run.exit_code != 0)?;
    failed.message.clone().or_else(|| failed.reason.clone())
}

fn container(pod: &Pod, main: MainContainer) -> Option<&ContainerStatus> {
    let containers = pod.status.as_ref()?.container_statuses.as_ref()?;
    containers.iter().find(|container| container.name == main.name)
}

/// Whether a pod is ready and not terminating.
#[must_use]
pub(crate) fn is_serving(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_none() && is_ready(pod)
}

/// Like [`is_serving`], but ignores sidecars and readiness gates.
#[must_use]
pub(crate) fn is_main_serving(pod: &Pod, main: MainContainer) -> bool {
    // On a lost Kubernetes node, the container's status is stale.
    let reason = condition(pod, "Ready").and_then(|it| it.reason.as_deref());
    is_serving(pod)
        || pod.metadata.deletion_timestamp.is_none()
            && matches!(reason, Some("ContainersNotReady" | "ReadinessGatesNotReady"))
            && container(pod, main).is_some_and(|it| it.ready)
}

/// Classifies a pod.
#[must_use]
pub(crate) fn phase(pod: &Pod, main: MainContainer, now: Timestamp) -> PodState {
    if is_lost(pod, now) {
        PodState::Lost
    } else if pod.metadata.deletion_timestamp.is_some() {
        PodState::Stopping
    } else if is_ready(pod) {
        PodState::Ready
    } else if is_transient_failure(pod, main, now) {
        PodState::Delayed
    } else if stuck(pod, main).is_some() {
        PodState::Stuck
    } else if unschedulable(pod).is_some() {
        PodState::Unschedulable
    } else if has_never_run(pod, main) {
        PodState::Delayed
    } else {
        PodState::Starting
    }
}

/// Whether a pod is still terminating well past its grace period.
#[must_use]
pub(crate) fn is_lost(pod: &Pod, now: Timestamp) -> bool {
    // The deletion timestamp already includes the grace period.
    let end = pod.metadata.deletion_timestamp.as_ref();
    end.is_some_and(|end| now.duration_since(end.0) > TERMINATING_MAX)
}

/// Whether a failure to schedule or create the pod is still within its grace period.
#[must_use]
pub(crate) fn is_transient_failure(pod: &Pod, main: MainContainer, now: Timestamp) -> bool {
    let is_retried = |(reason, _): (Reason, String)| RETRIED.contains(&reason);
    let (unmet, longest) = if unschedulable(pod).is_some() {
        ("PodScheduled", SCHEDULING_MAX)
    } else if stuck(pod, main).is_some_and(is_retried) {
        ("Ready", RETRIED_MAX)
    } else if has_never_run(pod, main) && stuck(pod, main).is_none() {
        ("PodScheduled", CREATING_MAX)
    } else {
        return false;
    };
    let since = condition(pod, unmet).and_then(|unmet| unmet.last_transition_time.as_ref());
    since.is_some_and(|since| now.duration_since(since.0) <= longest)
}

/// Returns the reason and termination message of a container that cannot start.
#[must_use]
pub(crate) fn stuck(pod: &Pod, main: MainContainer) -> Option<(Reason, String)> {
    let status = container(pod, main)?;
    let termination_message = |state: &Option<ContainerState>| {
        let ended = state.as_ref()?.terminated.as_ref()?;
        (ended.exit_code != 0).then(|| ended.message.clone().unwrap_or_default())
    };
    let ended =
        termination_message(&status.state).or_else(|| termination_message(&status.last_state));
    let waiting = status.state.as_ref().and_then(|state| state.waiting.as_ref());
    match waiting {
        Some(waiting) => {
            let detail = ended.filter(|text| !text.is_empty()).or_else(|| waiting.message.clone());
            waiting_failure(waiting.reason.as_deref()?, detail.unwrap_or_default())
        }
        None if status.state.as_ref().is_some_and(|state| state.terminated.is_some()) => {
            ended.map(|text| (main.failure_reason, text))
        }
        None => None,
    }
}

/// Translates the kubelet's reason for a waiting container, unless it is that of a normal start.
fn waiting_failure(name: &str, detail: String) -> Option<(Reason, String)> {
    match Reason::named(name) {
        _ if CREATING.contains(&name) => None,
        Some(reason) => Some((reason, detail)),
        None => Some((Reason::ContainerFailed, format!("{name}: {detail}"))),
    }
}

/// Whether the main container has not been started. Replacing such a pod disrupts nothing.
#[must_use]
pub(crate) fn has_never_run(pod: &Pod, main: MainContainer) -> bool {
    let mut states =
        container(pod, main).into_iter().flat_map(|it| it.state.iter().chain(&it.last_state));
    pod.status.as_ref().is_some_and(|it| it.phase.as_deref() == Some("Pending"))
        && states.all(|it| it.running.is_none() && it.terminated.is_none())
}

/// Returns how long a scheduled pod has been waiting for its main container's first start.
#[must_use]
pub(crate) fn creating_for(
    pod: &Pod,
    main: MainContainer,
    now: Timestamp,
) -> Option<SignedDuration> {
    let scheduled = condition(pod, "PodScheduled")
        .filter(|it| it.status == "True" && has_never_run(pod, main))?;
    Some(now.duration_since(scheduled.last_transition_time.as_ref()?.0))
}

/// Returns the reason and message of a problem outside the main container. `warning` is the pod's
/// latest Event.
#[must_use]
pub(crate) fn obstacle(
    pod: &Pod,
    main: MainContainer,
    now: Timestamp,
    warning: Option<&String>,
) -> Option<(Reason, String)> {
    failing_container(pod).or_else(|| {
        let is_overdue = creating_for(pod, main, now)? > CREATING_MAX;
        let detail =
            warning.cloned().or_else(|| is_overdue.then(|| "see the pod's Events".to_owned()))?;
        Some((Reason::ContainerCreating, detail))
    })
}

/// Whether any container, including a sidecar or an init container, cannot start without user
/// action. The grace period is that of the main container.
#[must_use]
pub(crate) fn has_stuck_container(pod: &Pod, now: Timestamp) -> bool {
    let since = condition(pod, "Ready").and_then(|it| it.last_transition_time.as_ref());
    let is_recent = since.is_some_and(|since| now.duration_since(since.0) <= RETRIED_MAX);
    failing_container(pod).is_some_and(|(reason, _)| !is_recent || !RETRIED.contains(&reason))
}

fn failing_container(pod: &Pod) -> Option<(Reason, String)> {
    let status = pod.status.as_ref()?;
    let mut all = status.init_container_statuses.iter().chain(&status.container_statuses).flatten();
    all.find_map(|it| {
        let waiting = it.state.as_ref()?.waiting.as_ref()?;
        let message = waiting.message.as_deref().unwrap_or_default();
        waiting_failure(waiting.reason.as_deref()?, format!("container {}: {message}", it.name))
    })
}

/// Returns the scheduler's message for an unschedulable pod.
#[must_use]
pub(crate) fn unschedulable(pod: &Pod) -> Option<String> {
    let scheduled = condition(pod, "PodScheduled")?;
    (scheduled.reason.as_deref() == Some("Unschedulable"))
        .then(|| scheduled.message.clone().unwrap_or_default())
}

fn is_ready(pod: &Pod) -> bool {
    condition(pod, "Ready").is_some_and(|ready| ready.status == "True")
}

fn condition<'a>(pod: &'a Pod, type_: &str) -> Option<&'a PodCondition> {
    let conditions = pod.status.as_ref()?.conditions.as_ref()?;
    conditions.iter().find(|condition| condition.type_ == type_)
}
