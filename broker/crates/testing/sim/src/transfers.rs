//! The transactional workload: multi-partition transactions and `read_committed` consumers.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::client::{
    CommittedConsumer, DelayedRequests, Router, TopicSpec, TxnProducer, TxnProfile, read_committed,
};
use crate::history::{History, Partition};
use crate::scenario::Scenario;
use crate::workload::LONG_TRANSACTION_MS;

/// The topic of the transaction coordinators.
pub const STATE_TOPIC: &str = "__transaction_state";

const PARTITIONS: i32 = 3;
/// Transactional producers: one with KIP-890 and one without.
const PRODUCERS: usize = 2;
/// Producers that keep their epoch: more than there are coordinator shards.
const EPOCH_KEEPERS: usize = 4;
/// Producers whose transactions stay open for long.
const SLOW_PRODUCERS: usize = 3;
/// The number of the first producer. Other producers have lower numbers.
const FIRST: u32 = 10_000;
/// Mean pause between two transactions, in milliseconds.
const PAUSE_MS: u64 = 100;

/// The workload's topic, if enabled. The transaction checks require durable logs.
#[must_use]
pub fn topic(scenario: &Scenario) -> Option<TopicSpec> {
    let mut topic = TopicSpec {
        name: "transfers".to_owned(),
        partitions: PARTITIONS,
        ..scenario.topics[0].clone()
    };
    if scenario.workload.long_transactions {
        // As in production, the active segment is older than any transaction may be.
        topic.configs.push(("segment.ms".to_owned(), "604800000".to_owned()));
    }
    scenario.workload.transactions.then_some(topic)
}

/// Starts the clients. `router` creates a router for each.
pub fn start(
    topic: &TopicSpec,
    scenario: &Scenario,
    history: &Arc<History>,
    router: impl Fn() -> Router,
    stop: &watch::Receiver<bool>,
    clients: &mut JoinSet<()>,
) {
    let Scenario { faults, workload, .. } = scenario;
    let txn_producer = |number: u32, profile: TxnProfile| TxnProducer {
        router: router(),
        history: Arc::clone(history),
        transactional_id: transactional_id(number),
        number: FIRST + number,
        partitions: partitions(topic),
        has_epoch_per_transaction: !profile.keeps_epoch,
        profile,
        has_stray_request: false,
        late: None,
        dies: false,
        pause_ms: 2 * PAUSE_MS,
        stop: stop.clone(),
    };
    let mut numbers = 0_u32..;
    for number in numbers.by_ref().take(PRODUCERS) {
        let txn_producer = TxnProducer {
            has_epoch_per_transaction: number == 0,
            late: faults.late.then(DelayedRequests::default),
            dies: faults.orphans,
            pause_ms: PAUSE_MS,
            ..txn_producer(
                number,
                TxnProfile { bumps_epoch: workload.epoch_bumps, ..TxnProfile::default() },
            )
        };
        clients.spawn(txn_producer.run());
    }
    for number in numbers.by_ref().take(if workload.epoch_keepers { EPOCH_KEEPERS } else { 0 }) {
        // Small transactions with mixed outcomes, so that a missing marker changes an outcome.
        let profile = TxnProfile {
            keeps_epoch: true,
            commits_offsets: number.is_multiple_of(4),
            partition_probability: 0.2,
            commit_probability: 0.55,
            open_max_ms: 2 * PAUSE_MS,
            ..TxnProfile::default()
        };
        clients.spawn(txn_producer(number, profile).run());
    }
    for number in numbers.take(if workload.long_transactions { SLOW_PRODUCERS } else { 0 }) {
        let profile = TxnProfile {
            keeps_epoch: number.is_multiple_of(2),
            commits_offsets: false,
            // Some of them time out.
            open_max_ms: u64::from(LONG_TRANSACTION_MS.unsigned_abs()) * 5 / 4,
            timeout_ms: LONG_TRANSACTION_MS,
            ..TxnProfile::default()
        };
        clients.spawn(txn_producer(number, profile).run());
    }
    for partition in partitions(topic) {
        let (history, stop) = (Arc::clone(history), stop.clone());
        let committed_consumer = CommittedConsumer { router: router(), history, partition, stop };
        clients.spawn(committed_consumer.run());
    }
}

/// Reads and checks all committed records after the clients have stopped.
pub async fn check(topic: &TopicSpec, history: &History, router: &mut Router, max_wait: Duration) {
    let mut reads = Vec::new();
    for partition in partitions(topic) {
        let range = history.origin(&partition)..history.transactional_end(&partition);
        let Some(committed) = read_committed(router, &partition, range, max_wait).await else {
            history.unavailable(&format!("the end of the transactions of {partition}"));
            return;
        };
        history.check_reader(&partition, &committed);
        reads.extend(committed);
    }
    history.check_transactions(&reads);
}

/// All partitions that transactions need, those of their coordinators included.
#[must_use]
pub fn required_partitions(topic: &TopicSpec) -> Vec<Partition> {
    let coordinators = (0..2).map(|number| Partition::new(STATE_TOPIC, number));
    partitions(topic).into_iter().chain(coordinators).collect()
}

pub(crate) fn transactional_id(number: u32) -> String {
    format!("transactor{number}")
}

pub(crate) fn partitions(topic: &TopicSpec) -> Vec<Partition> {
    (0..topic.partitions).map(|number| Partition::new(&topic.name, number)).collect()
}
