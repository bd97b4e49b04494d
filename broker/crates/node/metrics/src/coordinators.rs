//! `kafka.server:type=group-coordinator-metrics`, `kafka.server:type=AddPartitionsToTxnManager` and
//! `kafka.coordinator.group:type=GroupMetadataManager`. Apache Kafka has no transaction counts, so
//! their names follow the group metrics.

use std::collections::BTreeMap;
use std::sync::Mutex;

use barnabas_bugs::Unpoisoned;
use prometheus::{Histogram, HistogramOpts, IntCounter, IntGauge, IntGaugeVec, Opts, Registry};

use crate::register::register;
use crate::requests::BUCKETS_MS;
use crate::shards::ShardGauges;

/// The states of classic groups. `Dead` is always zero, but dashboards query it.
const CLASSIC_STATES: [&str; 5] =
    ["Empty", "PreparingRebalance", "CompletingRebalance", "Stable", "Dead"];

/// The types of groups, each with its states.
const TYPES: [(&str, &[&str]); 4] = [
    ("classic", &CLASSIC_STATES),
    ("consumer", &["Empty", "Assigning", "Reconciling", "Stable", "Dead"]),
    ("share", &["Empty", "Stable", "Dead"]),
    ("streams", &["Empty", "NotReady", "Assigning", "Reconciling", "Stable", "Dead"]),
];

/// The states of transactional ids.
const TRANSACTION_STATES: [&str; 6] =
    ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"];

/// A shard's partition index and leader epoch.
pub type ShardEpoch = (i32, i32);

/// Totals across all group shards.
#[derive(Clone, Debug, Default)]
pub struct GroupTotals {
    /// Group counts by type and state.
    pub groups: BTreeMap<(&'static str, &'static str), usize>,
    /// The number of committed offsets.
    pub offsets: usize,
    /// Rebalances of classic groups since each shard was loaded.
    pub classic_rebalances: BTreeMap<ShardEpoch, u64>,
    /// Rebalances of consumer groups.
    pub consumer_rebalances: BTreeMap<ShardEpoch, u64>,
    /// Rebalances of share groups.
    pub share_rebalances: BTreeMap<ShardEpoch, u64>,
    /// Rebalances of streams groups.
    pub streams_rebalances: BTreeMap<ShardEpoch, u64>,
    /// Offset commits.
    pub offset_commits: BTreeMap<ShardEpoch, u64>,
}

/// Totals across all transaction shards.
#[derive(Clone, Debug, Default)]
pub struct TransactionTotals {
    /// Transactional id counts by state.
    pub states: BTreeMap<&'static str, usize>,
    /// Transaction timeouts since each shard was loaded.
    pub timed_out: BTreeMap<ShardEpoch, u64>,
}

/// Outcomes of topology description requests (KIP-1331).
#[derive(Debug)]
pub struct TopologyDescriptionCounters {
    /// Stored uploads.
    pub stored: IntCounter,
    /// Uploads that exceeded a memory limit.
    pub rejected: IntCounter,
    /// Descriptions returned to clients.
    pub served: IntCounter,
}

impl TopologyDescriptionCounters {
    fn new(registry: &Registry) -> Self {
        let prefix = "kafka_server_group_coordinator_metrics_streams_group_topology_description";
        let counter = |name: &str, help: &str| {
            register(registry, IntCounter::new(format!("{prefix}_{name}_count"), help))
        };
        Self {
            stored: counter("set_success", "Stored topology descriptions."),
            rejected: counter("set_error", "Topology descriptions that exceeded a memory limit."),
            served: counter("get_success", "Topology descriptions returned to clients."),
        }
    }
}

/// Metrics of the group, transaction and share coordinators.
#[derive(Debug)]
pub struct CoordinatorMetrics {
    /// `__consumer_offsets`.
    pub group_shards: ShardGauges,
    /// `__transaction_state`.
    pub transaction_shards: ShardGauges,
    /// `__share_group_state`.
    pub share_shards: ShardGauges,
    /// Topology descriptions of streams groups.
    pub topology_descriptions: TopologyDescriptionCounters,
    groups: IntGaugeVec,
    /// Groups by state, in the order of [`TYPES`].
    states: Vec<IntGaugeVec>,
    /// `NumGroupsStable` and others, in the order of [`CLASSIC_STATES`].
    num_groups: Vec<IntGauge>,
    offsets: IntGauge,
    num_offsets: IntGauge,
    classic_rebalances: ShardCounter,
    consumer_rebalances: ShardCounter,
    share_rebalances: ShardCounter,
    streams_rebalances: ShardCounter,
    offset_commits: ShardCounter,
    transactions: IntGaugeVec,
    timed_out: ShardCounter,
    verification_failures: IntCounter,
    verification_times: Histogram,
    reading: Mutex<()>,
}

impl CoordinatorMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            register(registry, IntGauge::with_opts(Opts::new(format!("kafka_{name}"), help)))
        };
        let manager = "coordinator_group_groupmetadatamanager";
        let num_groups = CLASSIC_STATES.map(|state| {
            let name = format!("{manager}_numgroups{}", state.to_ascii_lowercase());
            gauge(&name, &format!("Classic groups in state {state}."))
        });
        let transactions = Opts::new(
            "kafka_server_transaction_coordinator_metrics_transaction_count",
            "Transactional ids by state.",
        );
        let verification = "kafka_server_addpartitionstotxnmanager_verification";
        let times = HistogramOpts::new(
            format!("{verification}timems"),
            "Time to verify a transaction with its coordinator in milliseconds.",
        );
        let failures = Opts::new(
            format!("{verification}failurerate_count"),
            "Partitions that failed transaction verification.",
        );
        let counts = "server_group_coordinator_metrics";
        let sum =
            |name: &str, help: &str| ShardCounter::new(registry, &format!("{counts}_{name}"), help);
        let shards = |coordinator, topic| ShardGauges::new(registry, coordinator, topic);
        Self {
            group_shards: shards("group", "__consumer_offsets"),
            transaction_shards: shards("transaction", "__transaction_state"),
            share_shards: shards("share", "__share_group_state"),
            topology_descriptions: TopologyDescriptionCounters::new(registry),
            groups: gauges(registry, "group_count", "Groups by protocol.", "protocol"),
            states: states(registry),
            num_groups: num_groups.into(),
            offsets: gauge(&format!("{counts}_offset_count"), "Committed offsets."),
            num_offsets: gauge(&format!("{manager}_numoffsets"), "Committed offsets."),
            classic_rebalances: sum(
                "group_completed_rebalance_count",
                "Rebalances of classic groups.",
            ),
            consumer_rebalances: sum(
                "consumer_group_rebalance_count",
                "Rebalances of consumer groups.",
            ),
            share_rebalances: sum("share_group_rebalance_count", "Rebalances of share groups."),
            streams_rebalances: sum(
                "streams_group_rebalance_count",
                "Rebalances of streams groups.",
            ),
            offset_commits: sum(
                "offset_commit_count",
                "Offsets that groups have committed outside of transactions.",
            ),
            transactions: register(registry, IntGaugeVec::new(transactions, &["state"])),
            timed_out: ShardCounter::new(
                registry,
                "server_transaction_coordinator_metrics_transaction_timeout_count",
                "Transactions aborted on timeout.",
            ),
            verification_failures: register(registry, IntCounter::with_opts(failures)),
            verification_times: register(
                registry,
                Histogram::with_opts(times.buckets(BUCKETS_MS.to_vec())),
            ),
            reading: Mutex::default(),
        }
    }

    /// Updates the metrics from `read` and returns the number of groups. Calls are serialized,
    /// because an out-of-order update would look like a counter reset and be counted twice.
    pub fn update(&self, read: impl FnOnce() -> (GroupTotals, TransactionTotals)) -> usize {
        let _reading = self.reading.lock().unpoisoned();
        let (groups, transactions) = read();
        let count = groups.groups.values().sum();
        self.set_groups(groups);
        self.set_transactions(transactions);
        count
    }

    fn set_groups(&self, totals: GroupTotals) {
        let group_count = |kind: &'static str, state: &'static str| {
            totals.groups.get(&(kind, state)).copied().unwrap_or_default()
        };
        for (state, num_groups) in CLASSIC_STATES.into_iter().zip(&self.num_groups) {
            num_groups.set(to_i64(group_count("classic", state)));
        }
        for ((name, states), gauges) in TYPES.into_iter().zip(&self.states) {
            for &state in states {
                gauges.with_label_values(&[state]).set(to_i64(group_count(name, state)));
            }
            let count = states.iter().map(|&state| group_count(name, state)).sum();
            self.groups.with_label_values(&[name]).set(to_i64(count));
        }
        self.offsets.set(to_i64(totals.offsets));
        self.num_offsets.set(to_i64(totals.offsets));
        self.classic_rebalances.update(totals.classic_rebalances);
        self.consumer_rebalances.update(totals.consumer_rebalances);
        self.share_rebalances.update(totals.share_rebalances);
        self.streams_rebalances.update(totals.streams_rebalances);
        self.offset_commits.update(totals.offset_commits);
    }

    fn set_transactions(&self, totals: TransactionTotals) {
        for state in TRANSACTION_STATES {
            let count = totals.states.get(state).copied().unwrap_or_default();
            self.transactions.with_label_values(&[state]).set(to_i64(count));
        }
        self.timed_out.update(totals.timed_out);
    }

    /// Records the duration of a transaction verification and the number of rejected partitions.
    pub fn verified(&self, ms: i64, rejected: usize) {
        self.verification_times.observe(ms as f64);
        self.verification_failures.inc_by(rejected as u64);
    }
}

/// Groups of each type by state, in the order of [`TYPES`].
fn states(registry: &Registry) -> Vec<IntGaugeVec> {
    let states = TYPES.map(|(name, _)| {
        let help = format!("Groups of the type {name} by state.");
        gauges(registry, &format!("{name}_group_count"), &help, "state")
    });
    states.into()
}

fn gauges(registry: &Registry, name: &str, help: &str, label: &str) -> IntGaugeVec {
    let name = format!("kafka_server_group_coordinator_metrics_{name}");
    register(registry, IntGaugeVec::new(Opts::new(name, help), &[label]))
}

fn to_i64(count: usize) -> i64 {
    i64::try_from(count).unwrap_or(i64::MAX)
}

/// Accumulates per-shard counters, which reset on load and disappear when the shard moves.
/// Increments between the last update and a move are lost.
#[derive(Debug)]
struct ShardCounter {
    counter: IntCounter,
    last: Mutex<BTreeMap<ShardEpoch, u64>>,
}

impl ShardCounter {
    fn new(registry: &Registry, name: &str, help: &str) -> Self {
        let counter = IntCounter::with_opts(Opts::new(format!("kafka_{name}"), help));
        Self { counter: register(registry, counter), last: Mutex::default() }
    }

    fn update(&self, now: BTreeMap<ShardEpoch, u64>) {
        let mut last = self.last.lock().unpoisoned();
        for (shard, count) in &now {
            let before = last.get(shard).copied().unwrap_or_default();
            // A lower count means that the shard was reloaded.
            self.counter.inc_by(count.checked_sub(before).unwrap_or(*count));
        }
        *last = now;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};
    use std::thread;

    use super::*;

    #[test]
    fn sum_is_monotonic_across_moves_and_reloads() {
        let sum = ShardCounter::new(&Registry::new(), "name", "help");
        let counts = |counts: &[(ShardEpoch, u64)]| counts.iter().copied().collect();
        sum.update(counts(&[((0, 1), 5), ((1, 1), 7)]));
        assert_eq!(sum.counter.get(), 12);
        sum.update(counts(&[((0, 1), 6)]));
        assert_eq!(sum.counter.get(), 13);
        sum.update(counts(&[((0, 1), 2), ((1, 4), 1)]));
        assert_eq!(sum.counter.get(), 16);
    }

    #[test]
    fn concurrent_updates_count_once() {
        let metrics = CoordinatorMetrics::new(&Registry::new());
        let commits = AtomicU64::new(1_000);
        let read = || {
            let count = commits.fetch_add(1, Ordering::SeqCst) + 1;
            // Let other threads overtake this one.
            thread::yield_now();
            let offset_commits = BTreeMap::from([((0, 1), count)]);
            let groups = GroupTotals { offset_commits, ..GroupTotals::default() };
            (groups, TransactionTotals::default())
        };
        thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..100).for_each(|_| assert_eq!(metrics.update(read), 0)));
            }
        });
        assert_eq!(metrics.offset_commits.counter.get(), 1_400);
    }
}
