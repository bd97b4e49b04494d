//! Reports drains, replica moves and the balance. No I/O.

use barnabas_balancer::estimate_seconds;
use barnabas_crds::KafkaClusterStatus;
use barnabas_crds::cluster::{BalancingMode, BalancingStatus, MovesStatus};
use jiff::{Timestamp, Unit};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;

use crate::cluster::plan::moves::throttle;
use crate::cluster::plan::moves::view::{MoveView, id_list, total_bytes};
use crate::cluster::state::ClusterState;
use crate::cluster::target::Target;
use crate::condition::Health;
use crate::reason::Reason;

/// Changes of the measured imbalance up to these percentage points are not worth a status write.
const BYTES_NOISE: u32 = 2;
const TRAFFIC_NOISE: u32 = 20;

/// Sets `moves` and `balancing`. Whatever is unknown now keeps its value from `before`.
pub(crate) fn fill(
    status: &mut KafkaClusterStatus,
    before: Option<&KafkaClusterStatus>,
    target: &Target,
    state: &ClusterState,
) {
    let moves = before.and_then(|it| it.moves.as_ref());
    let view = MoveView::new(target, state).filter(|it| it.moves.requirements.is_some());
    status.moves = view.map_or_else(|| moves.cloned(), |view| progress(&view, moves));
    let old = before.and_then(|it| it.balancing.as_ref());
    let new = state.moves.targets.as_ref().and_then(|it| it.balancing.as_ref());
    let changed = new.filter(|new| !old.is_some_and(|old| is_similar(old, new)));
    status.balancing = changed.or(old).filter(|_| target.balancing != BalancingMode::Off).cloned();
}

/// The `Stalled` reason and message of an infeasible drain or scale-in.
pub(crate) fn blocked(state: &ClusterState) -> Option<&(Reason, String)> {
    state.moves.targets.as_ref()?.blocked.as_ref()
}

/// The progress message of an incomplete drain.
pub(crate) fn drain_progress(target: &Target, state: &ClusterState) -> Option<String> {
    let live = state.live.as_ref().filter(|_| !target.drained.is_empty())?;
    let is_drained = |id: &i32| target.drained.contains(id);
    let rest = match live.partitions.iter().filter(|it| it.replicas.iter().any(is_drained)).count()
    {
        0 if live.cordoned => return None,
        0 => "waiting for the cordon to take effect".to_owned(),
        left => format!("{left} partitions are left"),
    };
    Some(format!("draining brokers {}: {rest}", id_list(&target.drained)))
}

/// The status note that lists the drained brokers.
pub(crate) fn drained_note(target: &Target) -> Option<String> {
    (!target.drained.is_empty())
        .then(|| format!("drained brokers get no replicas: {}", id_list(&target.drained)))
}

/// Adds moves and their problems to `health`, without affecting `Ready`. `is_starting` is whether
/// this reconciliation starts moves.
pub(crate) fn explain(mut health: Health, state: &ClusterState, is_starting: bool) -> Health {
    let (journal, targets) = (&state.moves.journal, state.moves.targets.as_deref());
    let has_required = targets.is_some_and(|it| !it.required.is_empty());
    if is_starting || has_required || !journal.moves.is_empty() {
        let message = "partitions are being reassigned: see status.moves".to_owned();
        health = health.or_reconciling(Reason::MovingReplicas, message);
    }
    if let Some(why) = targets.and_then(|it| it.deferred.as_ref()) {
        health.message = format!("{}; {why}", health.message);
    }
    if let Some((_, error)) = &state.moves.failure {
        health.message = format!("{}; {error}; retrying", health.message);
        let message = health.message.clone();
        health = health.or_reconciling(Reason::TryingAgain, message);
    }
    health
}

fn progress(view: &MoveView<'_>, before: Option<&MovesStatus>) -> Option<MovesStatus> {
    let remaining = view.remaining();
    if remaining.is_empty() && view.moves.journal.moves.is_empty() {
        return None;
    }
    let active = view.moves.active().count();
    let rate = (active > 0).then(|| throttle::rate(view));
    let now = Timestamp::round(view.now, Unit::Second).ok().filter(|_| active > 0).map(Time);
    let count = |value: usize| i32::try_from(value).unwrap_or(i32::MAX);
    let signed = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
    Some(MovesStatus {
        start_time: before.and_then(|it| it.start_time.clone()).or(now),
        active: count(active),
        pending: count(remaining.len() - active),
        bytes_left: signed(total_bytes(&remaining)),
        throttle: rate.map(signed),
        estimated_seconds: rate.map(|rate| signed(estimate_seconds(&remaining, rate))),
    })
}

/// Whether two statuses differ only by the drift of sizes and rates.
fn is_similar(old: &BalancingStatus, new: &BalancingStatus) -> bool {
    let is_close = |a: i64, b: i64| a.abs_diff(b) <= a.unsigned_abs() / 4;
    let (a, b) = (old.imbalance, new.imbalance);
    (a.replicas, a.leaders) == (b.replicas, b.leaders)
        && a.bytes.abs_diff(b.bytes) <= BYTES_NOISE
        && b.traffic.is_none_or(|b| a.traffic.is_some_and(|a| a.abs_diff(b) <= TRAFFIC_NOISE))
        && is_close(old.proposed_moves.into(), new.proposed_moves.into())
        && is_close(old.proposed_bytes, new.proposed_bytes)
}
