//! The share group workload.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::client::{
    DeadLetterReader, Producer, Router, ShareConsumer, ShareGroup, TopicSpec, configure_group,
    create_share_group, create_topics, read_all,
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
/// Mean pause of a producer, in milliseconds: members deliver some records again, and must keep up.
const PAUSE_MS: u64 = 500;

/// The share group, if the scenario enables it.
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
        has_dead_letters: scenario.has_dead_letters(),
    };
    (scenario.share_consumers > 0).then_some(group)
}

/// The topic that the group consumes, with its configs.
pub(crate) fn topic(scenario: &Scenario) -> TopicSpec {
    TopicSpec { name: TOPIC.to_owned(), partitions: PARTITIONS, ..scenario.topics[0].clone() }
}

/// Creates the topic and the group. Returns `false` on timeout.
pub async fn prepare(
    group: &ShareGroup,
    scenario: &Scenario,
    router: &mut Router,
    max_wait: Duration,
) -> bool {
    let topic = topic(scenario);
    let prepared = async {
        // Set the config first, so that any broker with the topic also has it.
        configure_group(router, &group.name, "share.auto.offset.reset", "earliest").await;
        if group.has_dead_letters {
            DeadLetterReader::prepare(router, group, &topic).await;
        }
        create_topics(router, &[topic]).await;
        create_share_group(router, group).await;
    };
    timeout(max_wait, Box::pin(prepared)).await.is_ok()
}

/// Starts the members and their producers. `router` creates a router for each.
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
        let share_consumer = ShareConsumer::new(router(), Arc::clone(history), group.clone());
        clients.spawn(share_consumer.run(stop.clone()));
    }
}

/// Checks all deliveries after the clients have stopped.
pub async fn check(group: &ShareGroup, history: &History, router: &mut Router, max_wait: Duration) {
    for partition in &group.partitions {
        history.check_shares(partition);
        if group.has_dead_letters {
            match read_all(router, partition, history, max_wait).await {
                Ok(source) => history.check_dead_letters(partition, &source),
                Err(code) => history.unavailable(&format!("reading {partition} ({code:?})")),
            }
        }
    }
}

/// All partitions that the group needs, those of its share coordinators included.
#[must_use]
pub fn required_partitions(group: &ShareGroup) -> Vec<Partition> {
    let coordinators = (0..2).map(|number| Partition::new("__share_group_state", number));
    group.partitions.iter().cloned().chain(coordinators).collect()
}
