//! Computes the ordered steps of one reconciliation. No I/O.

pub(crate) mod addresses;
pub(crate) mod admission;
pub(crate) mod adoption;
pub(crate) mod auto_join;
pub(crate) mod budget;
pub(crate) mod claims;
pub(crate) mod client_hold;
mod config_files;
pub(crate) mod config_update;
pub(crate) mod cordon;
mod cutover;
pub(crate) mod desired;
pub(crate) mod dns;
pub(crate) mod dynamic_config;
pub(crate) mod extensions;
pub(crate) mod healing;
pub(crate) mod hibernation;
pub(crate) mod http_apis;
pub(crate) mod image_history;
pub(crate) mod machines;
pub(crate) mod maintenance;
pub(crate) mod metadata_version;
mod min_isr;
pub(crate) mod moves;
pub(crate) mod node_tls;
pub(crate) mod nodes;
pub(crate) mod objects;
mod pod_change;
pub(crate) mod pools;
mod preconditions;
pub(crate) mod quorum;
pub(crate) mod quotas;
mod rack_roll;
pub(crate) mod racks;
pub(crate) mod rebuild_step;
pub(crate) mod recovery;
pub(crate) mod removal;
pub(crate) mod repair;
pub(crate) mod resize;
pub(crate) mod restarts;
pub(crate) mod revocation;
pub(crate) mod roll;
pub(crate) mod scale;
mod scaling;
pub(crate) mod schedule;
pub(crate) mod step;
pub(crate) mod unbound_claims;
pub(crate) mod voters;

use self::desired::DesiredState;
use self::nodes::nodes;
use self::roll::{Node, RollAction};
use self::schedule::{Operation, Proposal, schedule};
use self::step::{KubeAction, PlanStep};
use self::voters::VoterChange;
use super::conflict::Conflict;
use super::state::ClusterState;

/// The plan for one reconciliation.
#[derive(Clone, Debug)]
pub(crate) struct ClusterPlan {
    /// The steps, in order.
    pub steps: Vec<PlanStep>,
    /// The next action of the rolling update.
    pub next: RollAction,
    /// The blocking conflict. If set, only the disruption budget is updated.
    pub conflict: Option<Conflict>,
    /// The nodes that the plan is for.
    pub nodes: Vec<Node>,
    /// The disruptive operation that `steps` advance.
    pub started: Option<Operation>,
    /// All pending disruptive work, and what holds it.
    pub review: maintenance::Review,
}

/// Plans the steps towards the desired state.
#[must_use]
pub(crate) fn plan(desired: &DesiredState, state: &ClusterState) -> ClusterPlan {
    let (target, observed, live) = (&desired.target, &state.observed, state.live.as_ref());
    let mut nodes = nodes(target, observed);
    racks::mark_outdated(&mut nodes, target, observed, live);
    addresses::mark_outdated(&mut nodes, target, observed);
    let mut is_complete = false;
    let (proposals, next, conflict) = match object_changes(desired, state) {
        Ok(changes) => {
            is_complete = live.is_some_and(|live| live.quorum.leader.is_some())
                && restarts::unsettled_pools(target, observed, &changes).is_empty();
            let (proposals, next) = proposals(desired, state, &nodes, changes);
            (proposals, next, None)
        }
        // An exemption from the budget must not outlive its cause.
        Err(conflict) => {
            let budget = objects::budget_change(target, &target.budget, observed);
            let proposal = Proposal::housekeeping(budget.map(PlanStep::Kubernetes));
            (vec![proposal], RollAction::Done, Some(conflict))
        }
    };
    let review = maintenance::review(target, state, &proposals, is_complete);
    let mut schedule = schedule(&proposals, review.hold.is_some());
    budget::close_for_steps(&mut schedule, target, state);
    let next = restarts::as_scheduled(next, &schedule.steps, review.hold.is_some());
    ClusterPlan { steps: schedule.steps, next, conflict, nodes, started: schedule.started, review }
}

/// Returns the changes to Kubernetes objects. Fails if an object of the same name has another
/// owner, or the PVCs belong to another cluster.
fn object_changes(
    desired: &DesiredState,
    state: &ClusterState,
) -> Result<Vec<KubeAction>, Conflict> {
    let (target, observed) = (&desired.target, &state.observed);
    quorum::check_not_moved(target, observed)?;
    let mut actions = objects::changes(target, &desired.objects, observed)?;
    actions.extend(racks::rack_actions(target, observed));
    actions.extend(addresses::address_actions(target, observed));
    actions.extend(quorum::marks(target, observed, state.live.as_ref()));
    Ok(actions)
}

/// Collects every feature's proposals, and the next action of the rolling update.
fn proposals(
    desired: &DesiredState,
    state: &ClusterState,
    nodes: &[Node],
    changes: Vec<KubeAction>,
) -> (Vec<Proposal>, RollAction) {
    let (target, observed, live) = (&desired.target, &state.observed, state.live.as_ref());
    let unsettled = restarts::unsettled_pools(target, observed, &changes);
    let mut all = vec![Proposal::housekeeping(changes.into_iter().map(PlanStep::Kubernetes))];

    all.push(Proposal::housekeeping(machines::step(target, observed, live)));
    all.push(min_isr::propose(target, live));
    all.push(dynamic_config::propose(target, state, unsettled.is_empty()));
    all.push(metadata_version::propose(target, nodes, live, unsettled.is_empty()));
    all.push(Proposal::housekeeping(extensions::step(target, live)));

    let quotas = quotas::request(target, live).or_else(|| quotas::exemption(live));
    all.push(Proposal::housekeeping(quotas.map(PlanStep::Kafka)));
    all.extend(healing::propose(target, state));
    let leaving = cordon::admitted(target, state);
    all.push(Proposal::housekeeping(cordon::steps(target, &leaving, observed, live)));

    let (roll, mut next) = restarts::propose(target, state, nodes, &unsettled);
    all.push(roll);
    all.push(Proposal { actions: state.holds.actions(), ..Proposal::idle(Operation::Roll) });

    all.push(Proposal::housekeeping(quorum::upgrade(live)));
    let mut voter_change = VoterChange::Nothing;
    if target.static_voters.is_some() && target.quorum_formed && next == RollAction::Done {
        voter_change = VoterChange::Wait("converting the static quorum to a dynamic one".into());
    } else if unsettled.is_empty() && target.static_voters.is_none() {
        voter_change = voters::next(target, nodes, live);
        all.push(Proposal::housekeeping(removal::clean_up(target, state)));
    }
    all.push(voters::propose(target, live, voter_change, &mut next));
    all.push(removal::propose(target));

    all.extend(moves::propose(target, state));

    (all, next)
}

/// Plans for `target` as it is, without the adjustments of [`desired::desired_state`].
#[cfg(test)]
pub(crate) fn steps_for(target: &super::target::Target, state: &ClusterState) -> Vec<PlanStep> {
    let blank = desired::desired_state(&super::fixtures::spec(|_| {}), &ClusterState::default());
    let objects = super::resources::build(target);
    let plan = plan(&DesiredState { target: target.clone(), objects, ..blank.unwrap() }, state);
    assert_eq!(plan.conflict, None);
    plan.steps
}
