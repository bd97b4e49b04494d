//! Chooses the next steps for one connector. No I/O.

use barnabas_connect_client::{Config, Connector, State};
use barnabas_crds::connector::{Restarts, TargetState};
use jiff::{SignedDuration, Timestamp};

use super::desired::{Desired, OWNER};

const RESTART_DELAY_MIN: SignedDuration = SignedDuration::from_secs(10);
const RESTART_DELAY_MAX: SignedDuration = SignedDuration::from_mins(10);

/// A request that changes a connector.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// Validates the config, and creates the connector in this state.
    Create(Config, TargetState),
    /// Validates the config, and replaces the connector's.
    Update(Config),
    /// Like `Update`, but stops the connector first. Connect does not reconfigure paused tasks, so
    /// they would resume with the old config.
    StopAndUpdate(Config),
    SetState(TargetState),
    /// Like `SetState`, for a failed connector, which takes on the state only when restarted.
    SetStateAndRestart(TargetState),
    /// Restarts what has failed.
    Restart,
    Delete,
}

/// The steps for one connector. They are independent, so a slow validation cannot delay a stop.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Plan {
    /// A step with a config.
    pub configure: Option<Step>,
    /// Any other step.
    pub control: Option<Step>,
}

/// What a plan depends on.
pub(super) struct Facts<'a> {
    pub desired: &'a Desired,
    /// The resolved config, unless it has a problem.
    pub config: Option<&'a Config>,
    pub live: Option<&'a Connector>,
    /// Whether the live config uses a Secret that is no longer allowed.
    pub is_revoked: bool,
    pub is_restart_due: bool,
}

impl Step {
    /// The config that the step writes.
    pub(super) fn config(&self) -> Option<&Config> {
        match self {
            Self::Create(config, _) | Self::Update(config) | Self::StopAndUpdate(config) => {
                Some(config)
            }
            _ => None,
        }
    }
}

/// Whether a resource may manage an existing connector. The marker's namespace and KafkaConnect are
/// ignored, so that a restore under other names keeps its connectors. `was_managed` covers a marker
/// that was removed through the REST API.
pub(super) fn may_manage(desired: &Desired, live: &Connector, was_managed: bool) -> bool {
    let marker = live.config.get(OWNER).and_then(|marker| marker.splitn(3, '/').nth(2));
    was_managed || desired.may_take_over || marker == Some(desired.owner.as_str())
}

/// Whether the connector or one of its tasks has failed.
pub(super) fn has_failed(live: &Connector) -> bool {
    live.tasks.values().chain([&live.status]).any(|status| status.state == State::Failed)
}

/// The state that Connect reports once it has reached `target`.
pub(super) fn state_of(target: TargetState) -> State {
    match target {
        TargetState::Running => State::Running,
        TargetState::Paused => State::Paused,
        TargetState::Stopped => State::Stopped,
    }
}

/// Plans the steps for a connector that the resource may manage.
pub(super) fn plan(facts: &Facts<'_>) -> Plan {
    let Some(live) = facts.live else {
        let configure = facts.config.map(|it| Step::Create(it.clone(), facts.desired.state));
        return Plan { configure, control: None };
    };
    let is_current = facts.config == Some(&live.config);
    let update =
        if live.status.state == State::Paused { Step::StopAndUpdate } else { Step::Update };
    let configure = facts.config.filter(|_| !is_current).cloned().map(update);
    // A connector that is about to be paused is stopped instead, until it has its new config.
    let defers_pause = facts.desired.state == TargetState::Paused
        && configure.is_some()
        && live.status.state != State::Paused;
    let target =
        if facts.is_revoked || defers_pause { TargetState::Stopped } else { facts.desired.state };
    let may_restart = facts.desired.auto_restart && facts.is_restart_due && has_failed(live);
    let control = match (live.status.state, target) {
        (State::Unassigned | State::Restarting, TargetState::Running) => None,
        // Resuming with an outdated config could write to the wrong place.
        (State::Paused | State::Stopped, TargetState::Running) => {
            is_current.then_some(Step::SetState(target))
        }
        (_, TargetState::Running) => may_restart.then_some(Step::Restart),
        (State::Failed, _) => Some(Step::SetStateAndRestart(target)),
        (state, _) => (state != state_of(target)).then_some(Step::SetState(target)),
    };
    Plan { configure, control }
}

/// When a connector that has been failing since `failed_at` is restarted.
pub(super) fn restart_time(restarts: Option<&Restarts>, failed_at: Timestamp) -> Timestamp {
    let since = restarts.map_or(failed_at, |it| it.last_time.0.max(failed_at));
    let doublings = restarts.map_or(0, |it| it.count.clamp(0, 16));
    let delay = (RESTART_DELAY_MIN * (1 << doublings)).min(RESTART_DELAY_MAX);
    since.checked_add(delay).unwrap_or(Timestamp::MAX)
}

/// Whether a connector without failures has run long enough to forget its restarts.
pub(super) fn has_recovered(restarts: &Restarts, now: Timestamp) -> bool {
    now.duration_since(restarts.last_time.0) >= RESTART_DELAY_MAX
}
