//! The executor of all replica moves and leader evacuations. No I/O.
//!
//! A move is recorded in the journal, throttled and started, in that order. Its record is deleted
//! last, so that a restarted operator can tell its own reassignments and throttles from others.

mod cordons;
mod leaders;
mod model;
pub(crate) mod targets;
pub(crate) mod throttle;
mod upkeep;
pub(crate) mod view;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_balancer::{Limits, Move, Reason, batch};
use barnabas_crds::cluster::{ActionType, BalancingMode, PlannedAction};
use jiff::SignedDuration;

use self::view::{MoveView, total_bytes};
use super::schedule::{Operation, Proposal, action};
use super::step::moves::{MoveRequest, MoveStep};
use super::step::{AdminRequest, PlanStep};
use crate::cluster::spec::Pool;
use crate::cluster::state::ClusterState;
use crate::cluster::state::moves::{Cause, JournalEdit, MoveRecord};
use crate::cluster::target::Target;

/// The pause after a failed step, which lets operations of lower priority run.
const RETRY_DELAY: SignedDuration = SignedDuration::from_secs(5);
/// The number of samples from which the baseline latency is taken.
const BASELINE_SAMPLES: usize = 9;

/// Updates the throttle controller and the executor's other in-memory state.
pub(crate) fn track(target: &Target, state: &mut ClusterState) {
    state.moves.own_cordons = cordons::own(target, state);
    let planned = state.moves.targets.as_ref().and_then(|it| it.balance.as_ref());
    state.moves.is_switch_to_auto = target.balancing != BalancingMode::Auto
        || state.moves.is_switch_to_auto && planned.is_none_or(|moves| !moves.is_empty());
    let Some(view) = MoveView::new(target, state) else { return };
    let run = throttle::next_run(&view);
    let is_idle = view.moves.ongoing.is_empty() && view.moves.journal.moves.is_empty();
    let sample = view.usage.at.zip(throttle::latency_micros(&view)).filter(|_| is_idle);
    let fenced = view.live.brokers.keys().filter(|id| !view.is_live(**id));
    let since = |id: &i32| (*id, view.moves.fenced_since.get(id).copied().unwrap_or(view.now));
    let fenced_since = fenced.map(since).collect();
    drop(view);
    (state.moves.run, state.moves.fenced_since) = (run, fenced_since);
    let latencies = &mut state.moves.idle_latencies;
    if run.is_none() && latencies.back() != sample.as_ref() {
        latencies.extend(sample);
        latencies.drain(..latencies.len().saturating_sub(BASELINE_SAMPLES));
    }
}

/// Proposes the upkeep of started moves and the next batch of each kind.
#[must_use]
pub(crate) fn propose(target: &Target, state: &ClusterState) -> Vec<Proposal> {
    let Some(view) = MoveView::new(target, state) else { return Vec::new() };
    let mut balance = proposal(&view, Operation::Balance, view.pending_balance());
    if view.live.under_replicated().next().is_some() {
        balance.steps.clear();
    }
    let cached = super::dns::cached_by_clients(target, &state.observed);
    let is_cached = |(id, pool): (i32, &Pool)| cached.contains_key(&pool.pod(id)).then_some(id);
    let leadership = leadership(&view, &target.nodes().filter_map(is_cached).collect());
    let mut all = vec![
        Proposal::housekeeping(upkeep::steps(&view).into_iter().map(plan_step)),
        leadership,
        proposal(&view, Operation::RequiredMoves, view.pending(|it| &it.required)),
        balance,
    ];
    let failed_at = view.moves.failure.as_ref().map(|(at, _)| *at);
    if failed_at.is_some_and(|at| view.now.duration_since(at) < RETRY_DELAY) {
        all.iter_mut().for_each(|it| it.steps.clear());
    }
    all
}

/// `cached` are the brokers whose previous address clients may still have, and which must not lead.
fn leadership(view: &MoveView<'_>, cached: &BTreeSet<i32>) -> Proposal {
    let mut pending = leaders::evacuations(view, cached);
    if pending.is_empty() {
        pending = leaders::restorations(view).0;
    }
    let is_cached = |replicas: &[i32]| replicas.first().is_some_and(|id| cached.contains(id));
    let mut proposal = proposal(view, Operation::EvacuateLeaders, pending.clone());
    if pending.iter().any(|it| is_cached(&it.to)) {
        pending.retain(|it| !is_cached(&it.to));
        let step = start(view, Operation::EvacuateLeaders, &view.startable(pending));
        proposal.steps = step.map(plan_step).into_iter().collect();
    }
    let elections = leaders::awaiting_election(view).filter(|it| !is_cached(&it.replicas));
    let mut elections: Vec<_> = elections.map(|it| (it.topic.to_string(), it.index)).collect();
    elections.truncate(Limits::default().total);
    if proposal.steps.is_empty() && !elections.is_empty() {
        let nodes = view.target.demoted.iter().copied();
        proposal.actions.push(action(ActionType::MoveLeaders, why(Cause::Evacuation), nodes));
        proposal.steps.push(plan_step(MoveStep(vec![MoveRequest::Elect(elections)])));
    }
    proposal
}

fn proposal(view: &MoveView<'_>, operation: Operation, pending: Vec<Move>) -> Proposal {
    let mut by_cause: BTreeMap<Cause, Vec<Move>> = BTreeMap::new();
    for it in view.moves.active().filter(|it| operation_of(it.cause) == operation) {
        by_cause.entry(it.cause).or_default().push(view.rest_of(it));
    }
    let in_progress = !by_cause.is_empty();
    for it in &pending {
        by_cause.entry(cause_of(operation, it)).or_default().push(it.clone());
    }
    let actions = by_cause.iter().map(|(cause, it)| planned_action(view, *cause, it)).collect();
    let steps = start(view, operation, &view.startable(pending)).map(plan_step);
    Proposal { operation, steps: steps.into_iter().collect(), in_progress, actions }
}

/// Returns the step that starts the next batch.
fn start(view: &MoveView<'_>, operation: Operation, startable: &[Move]) -> Option<MoveStep> {
    // Leadership has its own limit, so that it never waits for copies.
    let is_leadership = |operation| operation == Operation::EvacuateLeaders;
    let competing = (view.moves.journal.moves.iter())
        .filter(|it| is_leadership(operation_of(it.cause)) == is_leadership(operation));
    let active: Vec<Move> = competing.map(|it| view.rest_of(it)).collect();
    let record = |it: &Move| MoveRecord {
        topic: it.topic.clone(),
        partition: it.index,
        from: it.from.clone(),
        to: it.to.clone(),
        cause: cause_of(operation, it),
        is_throttled: it.adding().next().is_some()
            && !view.requirement(&it.topic).is_some_and(|it| it.sets_throttle),
    };
    let moves: Vec<MoveRecord> =
        batch(startable, &active, Limits::default()).into_iter().map(record).collect();
    if moves.is_empty() {
        return None;
    }
    let baseline_micros = throttle::baseline_micros(view);
    let begin = JournalEdit::Begin { moves: moves.clone(), baseline_micros };
    let mut requests = vec![MoveRequest::Record(begin)];
    if moves.iter().any(|it| it.adding().next().is_some()) {
        requests.push(MoveRequest::SetRate(Some(throttle::rate(view))));
        requests.push(MoveRequest::Throttle { keep: moves.clone(), release: Vec::new() });
    }
    requests.push(MoveRequest::Start(moves));
    Some(MoveStep(requests))
}

fn planned_action(view: &MoveView<'_>, cause: Cause, moves: &[Move]) -> PlannedAction {
    let (type_, nodes): (_, BTreeSet<i32>) = match cause {
        Cause::Evacuation => (ActionType::MoveLeaders, view.target.demoted.clone()),
        Cause::Restoration => (
            ActionType::MoveLeaders,
            moves.iter().filter_map(|it| it.to.first()).copied().collect(),
        ),
        Cause::Drain => (ActionType::MoveReplicas, &view.target.leaving | &view.target.drained),
        // A later plan may choose other brokers, which must not need another approval.
        _ => (ActionType::MoveReplicas, view.destinations().collect()),
    };
    PlannedAction {
        partitions: i32::try_from(moves.len()).ok(),
        bytes: i64::try_from(total_bytes(moves)).ok().filter(|bytes| *bytes > 0),
        ..action(type_, why(cause), nodes)
    }
}

fn why(cause: Cause) -> &'static str {
    match cause {
        Cause::Drain => "the brokers are being drained or removed",
        Cause::InternalTopic => "internal topics have too few replicas",
        Cause::Topic => "replicas do not match their KafkaTopic",
        Cause::Evacuation => "the Kubernetes node is cordoned",
        Cause::Restoration => "the Kubernetes node is no longer cordoned",
        Cause::Balance => "the brokers are unbalanced",
    }
}

fn cause_of(operation: Operation, it: &Move) -> Cause {
    match (operation, it.reason) {
        (Operation::Balance, _) => Cause::Balance,
        (Operation::EvacuateLeaders, Reason::Demotion) => Cause::Evacuation,
        (Operation::EvacuateLeaders, _) => Cause::Restoration,
        (_, Reason::ReplicationFactor) if model::is_internal(&it.topic) => Cause::InternalTopic,
        (_, Reason::ReplicationFactor | Reason::Placement) => Cause::Topic,
        _ => Cause::Drain,
    }
}

fn operation_of(cause: Cause) -> Operation {
    match cause {
        Cause::Drain | Cause::InternalTopic | Cause::Topic => Operation::RequiredMoves,
        Cause::Evacuation | Cause::Restoration => Operation::EvacuateLeaders,
        Cause::Balance => Operation::Balance,
    }
}

fn plan_step(step: MoveStep) -> PlanStep {
    PlanStep::Kafka(AdminRequest::Move(step))
}

#[cfg(test)]
pub(crate) mod simulation;
#[cfg(test)]
mod tests;
