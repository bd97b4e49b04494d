//! A share group of a simulation: its members get the records of a topic, each for a while.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{
    Producer, Router, ShareGroup, Sharer, TopicPlan, begin_share_group, configure_group,
    create_topics,
};
use crate::history::{Guarantee, History, Partition};
use crate::random::Random;
use crate::scenario::Scenario;

/// The topic that the group consumes.
pub const TOPIC: &str = "queue";
const GROUP: &str = "sharers";
const PARTITIONS: i32 = 2;
/// The number of the first producer. Others have lower ones.
const FIRST: u32 = 20_000;
/// Mean pause of a producer, ms: members deliver some records again, and must keep up.
const PAUSE_MS: u64 = 500;

/// The group; none in most simulations.
#[must_use]
pub fn group(scenario: &Scenario) -> Option<ShareGroup> {
    let partitions: Vec<Partition> =
        (0..PARTITIONS).map(|number| Partition::new(TOPIC, number)).collect();
    let producers = Arc::new(AtomicUsize::new(partitions.len()));
    let renewals = Random::named(scenario.seed, "renewals");
    let group = ShareGroup {
        name: GROUP.to_owned(),
        churns: scenario.workload.sharer_churn,
        partitions,
        producers,
        renewals,
        is_slow: scenario.workload.slow_sharers,
    };
    (scenario.sharers > 0).then_some(group)
}

/// Makes the topic and the group. Returns whether that was possible.
pub async fn prepare(
    group: &ShareGroup,
    scenario: &Scenario,
    router: &mut Router,
    patience: Duration,
) -> bool {
    let topic =
        TopicPlan { name: TOPIC.to_owned(), partitions: PARTITIONS, ..scenario.topics[0].clone() };
    let prepared = async {
        // Whoever knows the topic knows where the group starts.
        configure_group(router, &group.name, "share.auto.offset.reset", "earliest").await;
        create_topics(router, &[topic]).await;
        begin_share_group(router, group).await;
    };
    timeout(patience, Box::pin(prepared)).await.is_ok()
}

/// Starts the members, and who writes for them. `router` makes each of them its way to the brokers.
pub fn start(
    group: &ShareGroup,
    members: usize,
    history: &Arc<History>,
    router: impl Fn() -> Router,
    stop: &watch::Receiver<bool>,
    clients: &mut JoinSet<()>,
) {
    for (partition, number) in group.partitions.iter().zip(FIRST..) {
        let producer = Producer {
            router: router(),
            history: Arc::clone(history),
            number,
            partition: partition.clone(),
            guarantee: Guarantee { acks: -1, idempotent: true },
            pause_ms: PAUSE_MS,
            burst_bytes: 0,
            corrupts: false,
            stop: stop.clone(),
        };
        let producers = Arc::clone(&group.producers);
        clients.spawn(async move {
            producer.run().await;
            producers.fetch_sub(1, Ordering::Relaxed);
        });
    }
    for _ in 0..members {
        let sharer = Sharer::new(router(), Arc::clone(history), group.clone());
        clients.spawn(sharer.run(stop.clone()));
    }
}

/// Judges what became of all records, when all clients have stopped.
pub fn judge(group: &ShareGroup, history: &History) {
    for partition in &group.partitions {
        history.judge_shares(partition);
    }
}

/// All partitions that the group needs, those of its share coordinators included.
#[must_use]
pub fn involved(group: &ShareGroup) -> Vec<Partition> {
    let coordinators = (0..2).map(|number| Partition::new("__share_group_state", number));
    group.partitions.iter().cloned().chain(coordinators).collect()
}
