//! Finishes, cancels and throttles the moves that have started.

use barnabas_crds::cluster::BalancingMode;
use jiff::SignedDuration;

use super::view::MoveView;
use super::{leaders, model, throttle};
use crate::cluster::plan::step::moves::{MoveRequest, MoveStep};
use crate::cluster::state::moves::{Cause, JournalEdit, MoveRecord};
use crate::cluster::target::defaults::THROTTLES;

/// How long a move waits for a fenced destination, which may only be restarting.
const FENCED_MAX: SignedDuration = SignedDuration::from_mins(5);

/// Returns independent steps, which run whatever else is scheduled.
pub(super) fn steps(view: &MoveView<'_>) -> Vec<MoveStep> {
    let all = [finish(view), Vec::from_iter(revert(view)), Vec::from_iter(rate(view))];
    all.into_iter().filter(|it| !it.is_empty()).map(MoveStep).collect()
}

/// Cleans up after moves that have completed, were cancelled or never started.
fn finish(view: &MoveView<'_>) -> Vec<MoveRequest> {
    let is_over = |it: &&MoveRecord| view.moves.target_of(&it.topic, it.partition).is_none();
    let over: Vec<MoveRecord> = view.moves.journal.moves.iter().filter(is_over).cloned().collect();
    let mut requests = Vec::new();
    if over.iter().any(|it| it.is_throttled) {
        let shares_topic = |it: &&MoveRecord| over.iter().any(|other| other.topic == it.topic);
        let keep = view.moves.active().filter(shares_topic).cloned().collect();
        requests.push(MoveRequest::Throttle { keep, release: over.clone() });
    }
    let elections = over.iter().filter(|it| {
        let partition = view.partition(&it.topic, it.partition);
        partition.is_some_and(|partition| leaders::needs_election(view, partition))
    });
    let elections: Vec<_> = elections.map(|it| (it.topic.clone(), it.partition)).collect();
    if !elections.is_empty() {
        requests.push(MoveRequest::Elect(elections));
    }
    if !over.is_empty() {
        requests.push(MoveRequest::Record(JournalEdit::Finish(over)));
    }
    let (_, obsolete) = leaders::restorations(view);
    if !obsolete.is_empty() {
        requests.push(MoveRequest::Record(JournalEdit::ForgetDisplaced(obsolete)));
    }
    if view.moves.journal.is_rebalancing && is_rebalance_over(view) {
        requests.push(MoveRequest::Record(JournalEdit::EndRebalance));
    }
    requests
}

fn is_rebalance_over(view: &MoveView<'_>) -> bool {
    let is_planned = view.moves.targets.as_ref().is_some_and(|it| it.balance.is_some());
    view.target.balancing != BalancingMode::Auto
        || is_planned && view.moves.journal.moves.is_empty() && view.pending_balance().is_empty()
}

/// Reverts moves to brokers that are gone or no longer eligible. The next plan redirects them.
///
/// The controller completes a move by itself. That is safe once a new replica has caught up, so
/// only a move without one is reverted for damage.
fn revert(view: &MoveView<'_>) -> Option<MoveRequest> {
    let is_gone = |id: i32| {
        let fenced_since = view.moves.fenced_since.get(&id);
        !view.live.brokers.contains_key(&id)
            || fenced_since.is_some_and(|at| view.now.duration_since(*at) >= FENCED_MAX)
    };
    let is_obsolete = |it: &&MoveRecord| {
        let factor = view.requirement(&it.topic).and_then(|it| it.replicas);
        let placement = factor.and_then(|_| model::placement(view, &it.topic));
        let is_excluded = |id: i32| placement.as_ref().is_some_and(|it| it.excludes(id));
        it.adding().any(|id| is_gone(id) || view.target.is_cordoned(id) || is_excluded(id))
            || it.cause == Cause::Topic && factor.is_some_and(|factor| factor < it.to.len())
            || it.adding().next().is_none()
                && view.endangers_repair(&it.topic, it.partition, &it.to)
    };
    let reverted = |it: &MoveRecord| MoveRecord { from: fallback(view, it), ..it.clone() };
    let mut obsolete: Vec<_> = view.moves.active().filter(is_obsolete).map(reverted).collect();
    obsolete.retain(|it| !view.endangers_repair(&it.topic, it.partition, &it.from));
    (!obsolete.is_empty()).then_some(MoveRequest::Revert(obsolete))
}

/// The original replicas, with in-sync new ones in place of those that are out of sync. Otherwise a
/// revert would delete good copies, or wait forever for a broker that does not return.
fn fallback(view: &MoveView<'_>, it: &MoveRecord) -> Vec<i32> {
    let Some(partition) = view.partition(&it.topic, it.partition) else { return it.from.clone() };
    let mut copied = it.adding().filter(|id| partition.isr.contains(id));
    let keep =
        |&id: &i32| if partition.isr.contains(&id) { id } else { copied.next().unwrap_or(id) };
    it.from.iter().map(keep).collect()
}

fn rate(view: &MoveView<'_>) -> Option<MoveRequest> {
    let is_copying = view.moves.active().any(|it| it.adding().next().is_some());
    let rate = if is_copying { Some(throttle::rate(view)) } else { throttle::cap(view) };
    let value = rate.map(|it| it.to_string());
    let differs = THROTTLES.iter().any(|name| view.live.defaults.get(*name) != value.as_ref());
    differs.then_some(MoveRequest::SetRate(rate))
}
