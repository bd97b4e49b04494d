//! Builds `status.plan` and applies pause, approval and maintenance windows to it. No I/O.
//!
//! A plan keeps its ID while its work only shrinks. New work gets a new ID, which invalidates the
//! approval.

mod windows;

use barnabas_crds::cluster::{ActionType, Approval, PlanStatus, PlannedAction};
use jiff::Timestamp;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use super::schedule::{Operation, Proposal};
use crate::cluster::spec::Spec;
use crate::cluster::state::ClusterState;
use crate::cluster::state::live::KafkaState;
use crate::cluster::target::Target;
use crate::fingerprint;
use crate::reason::Reason;

/// The reason that disruptive operations may not start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Hold {
    /// A window cannot be evaluated, for this reason.
    InvalidWindow(String),
    Paused,
    AwaitingApproval,
    /// The next window opens at this time.
    OutsideWindow(Timestamp),
}

impl Hold {
    /// The condition reason.
    pub(crate) fn reason(&self) -> Reason {
        match self {
            Self::InvalidWindow(_) => Reason::InvalidMaintenanceWindow,
            Self::Paused => Reason::Paused,
            Self::AwaitingApproval => Reason::AwaitingApproval,
            Self::OutsideWindow(_) => Reason::OutsideMaintenanceWindow,
        }
    }
}

/// The pending disruptive work and whether it may run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Review {
    pub status: Option<PlanStatus>,
    /// Set even if there is no work to hold.
    pub hold: Option<Hold>,
    /// The held operation with the highest priority.
    pub held: Option<Operation>,
}

/// Reviews the proposals. `is_complete` is false if work may be missing from them because part of
/// the state is unknown.
#[must_use]
pub(crate) fn review(
    target: &Target,
    state: &ClusterState,
    proposals: &[Proposal],
    is_complete: bool,
) -> Review {
    let mut pending: Vec<&Proposal> = proposals.iter().filter(|it| it.is_pending()).collect();
    pending.sort_by_key(|it| it.operation);
    // Other work changes the load, so a rebalance gets its own plan afterwards.
    if pending.first().is_some_and(|it| it.operation < Operation::Balance) {
        pending.retain(|it| it.operation != Operation::Balance);
    }
    let has_work = |it: &&&Proposal| !it.actions.is_empty() || !it.steps.is_empty();
    let mut with_work = pending.iter().filter(has_work).map(|it| it.operation);
    let mut actions: Vec<PlannedAction> =
        pending.iter().flat_map(|it| it.actions.clone()).collect();
    let stored = state.remembered.history.plan.as_ref();
    let plan = match stored.filter(|plan| pending.iter().all(|it| covers(plan, it))) {
        Some(plan) if !is_complete => Some((plan.id.clone(), plan.actions.clone())),
        Some(plan) => {
            if is_replanning_moves(target, state) {
                let is_move = |it: &PlannedAction| it.type_ == ActionType::MoveReplicas;
                actions.retain(|it| !is_move(it));
                let at = actions.iter().position(|it| it.type_ == ActionType::RemoveNodes);
                let at = at.unwrap_or(actions.len());
                actions.splice(at..at, plan.actions.iter().filter(|it| is_move(it)).cloned());
            }
            (!pending.is_empty() || !actions.is_empty()).then(|| (plan.id.clone(), actions))
        }
        None => with_work.clone().next().map(|_| (new_id(target, state), actions)),
    };
    let hold = hold(target, state, plan.as_ref().map(|(id, _)| id));
    let held = with_work.find(|operation| hold.is_some() && operation.can_be_held());
    let effective = held.and(hold.as_ref());
    let status = plan.map(|(id, actions)| PlanStatus {
        id,
        actions,
        held_by: effective.map(|hold| hold.reason().to_string()),
        next_window_time: match effective {
            Some(Hold::OutsideWindow(opens)) => Some(Time(*opens)),
            _ => None,
        },
    });
    Review { status, hold, held }
}

/// Whether an action that is carried out through the desired state, not through steps, may start.
#[must_use]
pub(crate) fn allows(spec: &Spec, state: &ClusterState, type_: ActionType) -> bool {
    let stored = state.remembered.history.plan.as_ref();
    let listed = stored.filter(|plan| plan.actions.iter().any(|it| it.type_ == type_));
    hold(spec, state, listed.map(|plan| &plan.id)).is_none()
}

/// Approval is reported before windows, so that a plan can be approved ahead of its window.
fn hold(spec: &Spec, state: &ClusterState, id: Option<&String>) -> Option<Hold> {
    let maintenance = &spec.maintenance;
    let is_approved = maintenance.approval != Some(Approval::Manual)
        || id.is_some() && id == spec.approved_plan.as_ref();
    match windows::closed_until(&maintenance.windows, state.observed.at) {
        Err(message) => Some(Hold::InvalidWindow(message)),
        Ok(_) if maintenance.paused => Some(Hold::Paused),
        Ok(_) if !is_approved => Some(Hold::AwaitingApproval),
        Ok(opens) => opens.map(Hold::OutsideWindow),
    }
}

/// Whether moves may be missing from the proposals for a while, as after an operator restart.
fn is_replanning_moves(target: &Target, state: &ClusterState) -> bool {
    let moves = &state.moves;
    let Some(targets) = moves.targets.as_ref().filter(|_| moves.is_observed) else { return true };
    moves.requirements.is_none()
        || state.usage.at.is_none()
        || state.live.as_ref().is_none_or(KafkaState::is_degraded)
        || targets.deferred.is_some() && !target.leaving.is_empty()
        || moves.journal.is_rebalancing && moves.active().next().is_none()
}

/// Whether all work of a proposal is part of the plan.
fn covers(plan: &PlanStatus, proposal: &Proposal) -> bool {
    proposal.actions.iter().all(|new| {
        let listed = || plan.actions.iter().filter(|old| old.type_ == new.type_);
        let has_reason = |old: &PlannedAction| old.reason == new.reason;
        // Moves are replanned after each batch, so their brokers can change.
        match proposal.operation {
            Operation::Balance => plan.actions.iter().any(has_reason),
            Operation::RequiredMoves => {
                listed().any(|old| has_reason(old) && new.partitions <= old.partitions)
            }
            _ => {
                listed().next().is_some()
                    && new.nodes.iter().all(|id| listed().any(|old| old.nodes.contains(id)))
            }
        }
    })
}

/// Returns an ID that differs even from earlier plans with the same actions.
fn new_id(target: &Target, state: &ClusterState) -> String {
    let previous = state.remembered.history.plan.as_ref().map(|plan| &plan.id);
    let seed = format!("{} {previous:?} {:?}", state.observed.at, target.approved_plan);
    format!("{}-{:.8}", state.remembered.history.request, fingerprint::compute(&seed))
}

#[cfg(test)]
mod tests;
