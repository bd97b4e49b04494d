//! The compacted topic of a simulation: plain and transactional producers write keys and
//! tombstones, and the cleaner removes tombstones and markers within a second.

use std::sync::Arc;

use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::client::{KeyedProducer, Router, TopicSpec, TxnProducer, TxnProfile};
use crate::history::{History, Partition};
use crate::scenario::Scenario;

/// The name of the topic.
pub const TOPIC: &str = "changelog";
/// The number of the first producer. Other producers have lower ones.
const FIRST: u32 = 30_000;
/// Mean pause of a producer, in milliseconds.
const PAUSE_MS: u64 = 150;

/// The compacted topic, if the scenario enables it.
#[must_use]
pub fn topic(scenario: &Scenario) -> Option<TopicSpec> {
    if !scenario.workload.compaction {
        return None;
    }
    let random = scenario.choice("configs of the compacted topic");
    let configs = [
        ("cleanup.policy", "compact".to_owned()),
        ("delete.retention.ms", random.within(0..1_000).to_string()),
        ("internal.segment.bytes", random.within(1_000..4_000).to_string()),
        ("min.cleanable.dirty.ratio", "0.01".to_owned()),
    ];
    let mut topic =
        TopicSpec { name: TOPIC.to_owned(), partitions: 1, ..scenario.topics[0].clone() };
    // A compacted topic cannot be tiered.
    topic.configs.retain(|(name, _)| name == "min.insync.replicas");
    topic.configs.extend(configs.map(|(name, value)| (name.to_owned(), value)));
    if scenario.has_link() {
        // A link stops for good once it lags by more than this.
        topic.set("delete.retention.ms", &86_400_000);
    }
    Some(topic)
}

/// The only partition of the topic.
#[must_use]
pub fn partition() -> Partition {
    Partition::new(TOPIC, 0)
}

/// Starts the producers. `router` creates the router of each.
pub fn start(
    history: &Arc<History>,
    router: impl Fn() -> Router,
    stop: &watch::Receiver<bool>,
    clients: &mut JoinSet<()>,
) {
    let producer = KeyedProducer {
        router: router(),
        history: Arc::clone(history),
        number: FIRST,
        partition: partition(),
        pause_ms: PAUSE_MS,
        stop: stop.clone(),
    };
    clients.spawn(producer.run());
    let router = router();
    let keeps_epoch = router.random().chance(0.5);
    let txn_producer = TxnProducer {
        router,
        history: Arc::clone(history),
        transactional_id: "changelog writer".to_owned(),
        number: FIRST + 1,
        partitions: vec![partition()],
        has_epoch_per_transaction: !keeps_epoch,
        profile: TxnProfile {
            keeps_epoch,
            has_keys: true,
            commits_offsets: false,
            commit_probability: 0.6,
            open_max_ms: 2 * PAUSE_MS,
            ..TxnProfile::default()
        },
        has_stray_request: false,
        late: None,
        dies: false,
        pause_ms: PAUSE_MS / 2,
        stop: stop.clone(),
    };
    clients.spawn(txn_producer.run());
}
