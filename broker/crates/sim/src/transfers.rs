//! Transactions of a simulation: clients write to several partitions of a topic at once, and others
//! read what is committed there.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::client::{Auditor, Late, Router, TopicPlan, Transactor, read_committed};
use crate::history::{History, Partition};
use crate::scenario::{Faults, Scenario};

const PARTITIONS: i32 = 3;
/// Transactional producers: one of today, and one of before KIP-890.
const PRODUCERS: u32 = 2;
/// The number of the first one. Other producers have lower ones.
const FIRST: u32 = 10_000;
/// Mean pause between two transactions, ms.
const PAUSE_MS: u64 = 100;

/// The topic that gets the transactions; none in some simulations. What is promised about
/// transactions needs logs that last.
#[must_use]
pub fn topic(scenario: &Scenario) -> Option<TopicPlan> {
    scenario.workload.transactions.then(|| TopicPlan {
        name: "transfers".to_owned(),
        partitions: PARTITIONS,
        ..scenario.topics[0].clone()
    })
}

/// Starts the clients. `router` makes each of them its way to the brokers.
pub fn start(
    topic: &TopicPlan,
    faults: Faults,
    history: &Arc<History>,
    router: impl Fn() -> Router,
    stop: &watch::Receiver<bool>,
    clients: &mut JoinSet<()>,
) {
    for number in 0..PRODUCERS {
        let transactor = Transactor {
            router: router(),
            history: Arc::clone(history),
            transactional_id: format!("transactor{number}"),
            number: FIRST + number,
            partitions: partitions(topic),
            has_epoch_per_transaction: number == 0,
            late: faults.late.then(Late::default),
            dies: faults.orphans,
            pause_ms: PAUSE_MS,
            stop: stop.clone(),
        };
        clients.spawn(transactor.run());
    }
    for partition in partitions(topic) {
        let (history, stop) = (Arc::clone(history), stop.clone());
        let auditor = Auditor { router: router(), history, partition, stop };
        clients.spawn(auditor.run());
    }
}

/// Reads everything that is committed, when all clients have stopped, and judges it.
pub async fn judge(topic: &TopicPlan, history: &History, router: &mut Router, patience: Duration) {
    let mut reads = Vec::new();
    for partition in partitions(topic) {
        let end = history.transactional_end(&partition);
        let Some(committed) = read_committed(router, &partition, end, patience).await else {
            history.unavailable(&format!("the end of the transactions of {partition}"));
            return;
        };
        history.judge_reader(&partition, &committed);
        reads.extend(committed);
    }
    history.judge_transactions(&reads);
}

/// All partitions that transactions need, those of their coordinators included.
#[must_use]
pub fn involved(topic: &TopicPlan) -> Vec<Partition> {
    let coordinators = (0..2).map(|number| Partition::new("__transaction_state", number));
    partitions(topic).into_iter().chain(coordinators).collect()
}

fn partitions(topic: &TopicPlan) -> Vec<Partition> {
    (0..topic.partitions).map(|number| Partition::new(&topic.name, number)).collect()
}
