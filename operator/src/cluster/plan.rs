//! Computes the ordered steps of one reconciliation. No I/O.

pub(crate) mod addresses;
pub(crate) mod admission;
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
pub(crate) mod maintenance;
pub(crate) mod metadata_version;
mod min_isr;
pub(crate) mod moves;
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
pub(crate) mod tls_migration;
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
pub(crate) fn plan(target: &DesiredState, state: &ClusterState) -> ClusterPlan {
    let (cluster, observed, live) = (&target.cluster, &state.observed, state.live.as_ref());
    let mut nodes = nodes(cluster, observed);
    racks::mark_outdated(&mut nodes, cluster, observed, live);
    addresses::mark_outdated(&mut nodes, cluster, observed);
    let mut is_complete = false;
    let (proposals, next, conflict) = match object_changes(target, state) {
        Ok(changes) => {
            is_complete = live.is_some_and(|live| live.quorum.leader.is_some())
                && restarts::unsettled_pools(cluster, observed, &changes).is_empty();
            let (proposals, next) = proposals(target, state, &nodes, changes);
            (proposals, next, None)
        }
        // An exemption from the budget must not outlive its cause.
        Err(conflict) => {
            let budget = objects::budget_change(cluster, &cluster.budget, observed);
            let proposal = Proposal::housekeeping(budget.map(PlanStep::Kubernetes));
            (vec![proposal], RollAction::Done, Some(conflict))
        }
    };
    let review = maintenance::review(cluster, state, &proposals, is_complete);
    let mut schedule = schedule(&proposals, review.hold.is_some());
    budget::close_for_steps(&mut schedule, cluster, state);
    let next = restarts::as_scheduled(next, &schedule.steps, review.hold.is_some());
    ClusterPlan { steps: schedule.steps, next, conflict, nodes, started: schedule.started, review }
}

/// Returns the changes to Kubernetes objects. Fails if an object of the same name has another
/// owner, or the PVCs belong to another cluster.
fn object_changes(
    target: &DesiredState,
    state: &ClusterState,
) -> Result<Vec<KubeAction>, Conflict> {
    let (cluster, observed) = (&target.cluster, &state.observed);
    quorum::check_not_moved(cluster, observed)?;
    let mut actions = objects::changes(cluster, &target.objects, observed)?;
    actions.extend(racks::rack_actions(cluster, observed));
    actions.extend(addresses::address_actions(cluster, observed));
    actions.extend(quorum::marks(cluster, observed, state.live.as_ref()));
    Ok(actions)
}

/// Collects every feature's proposals, and the next action of the rolling update.
fn proposals(
    target: &DesiredState,
    state: &ClusterState,
    nodes: &[Node],
    changes: Vec<KubeAction>,
) -> (Vec<Proposal>, RollAction) {
    let (cluster, observed, live) = (&target.cluster, &state.observed, state.live.as_ref());
    let unsettled = restarts::unsettled_pools(cluster, observed, &changes);
    let mut all = vec![Proposal::housekeeping(changes.into_iter().map(PlanStep::Kubernetes))];

    all.push(min_isr::propose(cluster, live));
    all.push(dynamic_config::propose(cluster, state, unsettled.is_empty()));
    all.push(metadata_version::propose(cluster, nodes, live, unsettled.is_empty()));
    all.push(Proposal::housekeeping(extensions::step(cluster, nodes, live, unsettled.is_empty())));

    let quotas = quotas::request(cluster, live).or_else(|| quotas::exemption(cluster, live));
    all.push(Proposal::housekeeping(quotas.map(PlanStep::Kafka)));
    all.extend(healing::propose(cluster, state));
    let leaving = cordon::admitted(cluster, state);
    all.push(Proposal::housekeeping(cordon::steps(cluster, &leaving, observed, live)));

    let (roll, mut next) = restarts::propose(cluster, state, nodes, &unsettled);
    all.push(roll);
    all.push(Proposal { actions: state.holds.actions(), ..Proposal::idle(Operation::Roll) });

    let mut voter_change = VoterChange::Nothing;
    if unsettled.is_empty() {
        voter_change = voters::next(cluster, nodes, live);
        all.push(Proposal::housekeeping(removal::clean_up(cluster, state)));
    }
    all.push(voters::propose(cluster, live, voter_change, &mut next));
    all.push(removal::propose(cluster));

    all.extend(moves::propose(cluster, state));

    (all, next)
}

/// Plans for `cluster` as it is, without the adjustments of [`desired::desired_state`].
#[cfg(test)]
pub(crate) fn steps_for(cluster: &super::target::Target, state: &ClusterState) -> Vec<PlanStep> {
    let blank = desired::desired_state(&super::fixtures::spec(|_| {}), &ClusterState::default());
    let objects = super::resources::build(cluster);
    let plan = plan(&DesiredState { cluster: cluster.clone(), objects, ..blank.unwrap() }, state);
    assert_eq!(plan.conflict, None);
    plan.steps
}
