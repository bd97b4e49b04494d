//! What a pod does, as Kubernetes shows it: pure.

use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::core::v1::{ContainerState, ContainerStatus, Pod, PodCondition};

/// How long a pod may find no Kubernetes node: one, or a volume, may be on its way.
const SCHEDULING_MAX: SignedDuration = SignedDuration::from_mins(5);
/// How long an image may fail to be pulled: registries have bad moments.
const PULLING_MAX: SignedDuration = SignedDuration::from_mins(1);
/// How long a pod may be there when its time to shut down is over.
const ENDING_MAX: SignedDuration = SignedDuration::from_mins(1);

/// Waiting reasons of a container whose image cannot be pulled.
const PULLING: &[&str] = &["ErrImagePull", "ImagePullBackOff"];
/// Waiting reasons of a container that time alone does not cure, as a rule.
const STUCK: &[&str] = &[
    "CrashLoopBackOff",
    "ErrImagePull",
    "ImagePullBackOff",
    "InvalidImageName",
    "CreateContainerConfigError",
    "ErrImageNeverPull",
];

/// What a pod does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It is Ready.
    Ready,
    /// It comes up, or has stopped to serve.
    Starting,
    /// It does not come up, for a reason that often passes.
    Held,
    /// It will not come up by itself.
    Stuck,
    /// No Kubernetes node takes it, and that has lasted long.
    Unplaced,
    /// It is on its way out.
    Stopping,
    /// It should have ended long ago: its Kubernetes node does not say that it has.
    Lost,
}

/// Identifies the container that runs a workload's main process, as opposed to sidecars.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MainContainer {
    pub name: &'static str,
    /// The condition reason to report if the container exits with an error.
    pub failure_reason: &'static str,
}

/// Whether the main container has passed its startup probe.
#[must_use]
pub(crate) fn has_started(pod: &Pod, main: MainContainer) -> bool {
    is_ready(pod) || container(pod, main).is_some_and(|container| container.started == Some(true))
}

/// For how long the process of a pod has run, if it runs.
#[must_use]
pub(crate) fn runs_for(pod: &Pod, main: MainContainer, now: Timestamp) -> Option<SignedDuration> {
    let began = container(pod, main)?.state.as_ref()?.running.as_ref()?.started_at.as_ref()?.0;
    Some(now.duration_since(began))
}

fn container(pod: &Pod, main: MainContainer) -> Option<&ContainerStatus> {
    let containers = pod.status.as_ref()?.container_statuses.as_ref()?;
    containers.iter().find(|container| container.name == main.name)
}

/// Whether a pod serves, and is to go on.
#[must_use]
pub(crate) fn serves(pod: &Pod) -> bool {
    pod.metadata.deletion_timestamp.is_none() && is_ready(pod)
}

/// What a pod does.
#[must_use]
pub(crate) fn phase(pod: &Pod, main: MainContainer, now: Timestamp) -> Phase {
    if is_lost(pod, now) {
        Phase::Lost
    } else if pod.metadata.deletion_timestamp.is_some() {
        Phase::Stopping
    } else if is_ready(pod) {
        Phase::Ready
    } else if may_pass(pod, main, now) {
        Phase::Held
    } else if stuck(pod, main).is_some() {
        Phase::Stuck
    } else if unschedulable(pod).is_some() {
        Phase::Unplaced
    } else {
        Phase::Starting
    }
}

/// Whether a pod should have ended long ago. Its Kubernetes node would say that it has.
#[must_use]
pub(crate) fn is_lost(pod: &Pod, now: Timestamp) -> bool {
    // The deletion's time is that of the request and the time to shut down.
    let end = pod.metadata.deletion_timestamp.as_ref();
    end.is_some_and(|end| now.duration_since(end.0) > ENDING_MAX)
}

/// Whether what keeps a pod from starting often ends by itself, and has not lasted long.
#[must_use]
pub(crate) fn may_pass(pod: &Pod, main: MainContainer, now: Timestamp) -> bool {
    let pulls = |(reason, _): (String, String)| PULLING.contains(&reason.as_str());
    let (lacks, longest) = if unschedulable(pod).is_some() {
        ("PodScheduled", SCHEDULING_MAX)
    } else if stuck(pod, main).is_some_and(pulls) {
        ("Ready", PULLING_MAX)
    } else {
        return false;
    };
    let since = condition(pod, lacks).and_then(|lacks| lacks.last_transition_time.as_ref());
    since.is_some_and(|since| now.duration_since(since.0) <= longest)
}

/// Why a pod's container does not come up by itself, with its last words.
#[must_use]
pub(crate) fn stuck(pod: &Pod, main: MainContainer) -> Option<(String, String)> {
    let status = container(pod, main)?;
    let last_words = |state: &Option<ContainerState>| {
        let ended = state.as_ref()?.terminated.as_ref()?;
        (ended.exit_code != 0).then(|| ended.message.clone().unwrap_or_default())
    };
    let ended = last_words(&status.state).or_else(|| last_words(&status.last_state));
    let waiting = status.state.as_ref().and_then(|state| state.waiting.as_ref());
    match waiting {
        Some(waiting) => {
            let reason = waiting.reason.clone().unwrap_or_default();
            let quote = ended.filter(|words| !words.is_empty()).or_else(|| waiting.message.clone());
            STUCK.contains(&reason.as_str()).then(|| (reason, quote.unwrap_or_default()))
        }
        None if status.state.as_ref().is_some_and(|state| state.terminated.is_some()) => {
            ended.map(|words| (main.failure_reason.to_owned(), words))
        }
        None => None,
    }
}

/// Why no Kubernetes node takes a pod.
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
