//! The rate of the replication throttle, and the replicas that it applies to (KIP-73).

use barnabas_balancer::{ADJUST_INTERVAL_SECONDS, Signals, Throttle};

use super::view::{MoveView, total_bytes};
use crate::cluster::state::moves::{Cause, MoveRecord, Run};
use crate::cluster::target::defaults::THROTTLES;
use crate::kafka::{ALL_REPLICAS, ConfigChange, Configs, THROTTLED_REPLICAS};

/// Minimum number of requests for a meaningful latency.
const REQUESTS_MIN: u64 = 20;

/// Starts, adjusts or ends the current series of moves.
pub(super) fn next_run(view: &MoveView<'_>) -> Option<Run> {
    let remaining = view.remaining();
    let is_copying = view.moves.active().any(|it| it.adding().next().is_some());
    if !is_copying {
        // Keep the rate between two batches, but not through a pause.
        let is_recent = |run: &Run| view.now.duration_since(run.adjusted_at).as_secs() < 60;
        return view.moves.run.filter(|run| !remaining.is_empty() && is_recent(run));
    }
    let bytes_left = total_bytes(&remaining);
    let under_replicated = view.live.under_replicated().count();
    let Some(run) = view.moves.run else {
        let configured = view.live.defaults.get(THROTTLES[0]).and_then(|it| it.parse().ok());
        let throttle = Throttle::resume(configured.unwrap_or_else(|| rate(view)));
        return Some(Run { throttle, adjusted_at: view.now, bytes_left, under_replicated });
    };
    let sampled_at = view.usage.at.unwrap_or(view.now);
    let seconds = u64::try_from(sampled_at.duration_since(run.adjusted_at).as_secs()).unwrap_or(0);
    if seconds < ADJUST_INTERVAL_SECONDS {
        return Some(run);
    }
    // A higher rate does not help moves that wait for a broker, and would hit it on its return.
    if !view.moves.active().any(|it| can_copy(view, it)) {
        return Some(Run { adjusted_at: sampled_at, bytes_left, ..run });
    }
    // A new plan has new sizes, so the difference would not measure progress.
    let is_same_plan = view.moves.targets.as_ref().is_some_and(|it| it.basis.at <= run.adjusted_at);
    let copied = run.bytes_left.saturating_sub(bytes_left);
    let signals = Signals {
        progress_rate: (is_same_plan && run.bytes_left > 0).then_some(copied / seconds),
        is_degraded: under_replicated > run.under_replicated,
        ..signals(view)
    };
    Some(Run {
        throttle: run.throttle.adjust(&signals),
        adjusted_at: sampled_at,
        bytes_left,
        under_replicated: under_replicated.min(run.under_replicated),
    })
}

/// The rate for moves, in bytes per second.
pub(crate) fn rate(view: &MoveView<'_>) -> u64 {
    let throttle = view.moves.run.map_or_else(|| Throttle::start(&signals(view)), |it| it.throttle);
    throttle.rate.min(cap(view).unwrap_or(u64::MAX))
}

/// `replicationThrottle`, which is also the rate while the operator moves nothing.
pub(super) fn cap(view: &MoveView<'_>) -> Option<u64> {
    view.target.replication_throttle.map(i64::unsigned_abs)
}

/// The p99 produce latency of the slowest broker.
pub(super) fn latency_micros(view: &MoveView<'_>) -> Option<u64> {
    let latency = view.usage.produce_latency().filter(|it| it.requests >= REQUESTS_MIN)?;
    u64::try_from(latency.p99.as_micros()).ok()
}

/// The median latency before the moves.
pub(super) fn baseline_micros(view: &MoveView<'_>) -> Option<u64> {
    let mut idle: Vec<u64> = view.moves.idle_latencies.iter().map(|(_, it)| *it).collect();
    idle.sort_unstable();
    view.moves.journal.baseline_micros.or(idle.get(idle.len().saturating_sub(1) / 2).copied())
}

/// Whether a move has a leader and a live destination that is still catching up.
fn can_copy(view: &MoveView<'_>, record: &MoveRecord) -> bool {
    view.partition(&record.topic, record.partition).is_some_and(|it| {
        it.leader.is_some() && record.adding().any(|id| view.is_live(id) && !it.isr.contains(&id))
    })
}

fn signals(view: &MoveView<'_>) -> Signals {
    let inflow = |id: &i32| {
        let moves = view.moves.active().filter(|it| it.adding().any(|added| added == *id));
        let rates = moves.filter_map(|it| view.usage.partition_rates(&it.topic, it.partition));
        rates.map(|it| it.bytes_in).fold(0, u64::saturating_add)
    };
    Signals {
        cap: cap(view),
        produce_rate: view.live.brokers.keys().map(inflow).max().unwrap_or(0),
        latency_micros: latency_micros(view),
        baseline_latency_micros: baseline_micros(view),
        ..Signals::default()
    }
}

/// Returns the change to a topic's lists of throttled replicas. Other tools' entries are kept.
///
/// A KafkaTopic change throttles the whole topic. Other moves list only their own replicas, so that
/// a restarted broker catches up at full speed.
pub(crate) fn list_change(
    topic: &str,
    found: &Configs,
    keep: &[MoveRecord],
    release: &[MoveRecord],
) -> ConfigChange {
    let is_relevant = |it: &&MoveRecord| it.topic == topic && it.is_throttled;
    let mut change = ConfigChange::new();
    for (name, is_leader) in THROTTLED_REPLICAS.into_iter().zip([true, false]) {
        let entries = |moves: &[MoveRecord]| -> Vec<String> {
            let of_move = |it: &MoveRecord| -> Vec<String> {
                let sources = it.from.iter().copied().filter(|_| is_leader);
                sources.chain(it.adding()).map(|id| format!("{}:{id}", it.partition)).collect()
            };
            moves.iter().filter(is_relevant).flat_map(of_move).collect()
        };
        let covers_topic = |moves: &[MoveRecord]| {
            moves.iter().filter(is_relevant).any(|it| it.cause == Cause::Topic)
        };
        let (kept, released) = (entries(keep), entries(release));
        let before = found.get(name).map_or("", String::as_str);
        let is_released = |entry: &str| {
            released.iter().any(|it| it == entry) || entry == ALL_REPLICAS && covers_topic(release)
        };
        let mut list: Vec<&str> = before.split(',').map(str::trim).collect();
        list.retain(|entry| !entry.is_empty() && !is_released(entry));
        if list.is_empty() && covers_topic(keep) {
            list.push(ALL_REPLICAS);
        }
        for entry in &kept {
            if list != [ALL_REPLICAS] && !list.contains(&entry.as_str()) {
                list.push(entry);
            }
        }
        let after = list.join(",");
        if after != before {
            change.insert(name.to_owned(), (!after.is_empty()).then_some(after));
        }
    }
    change
}
