//! The topic with a hanging transaction, which its leader has to abort. The progress check waits
//! for that.

use std::time::Duration;

use crate::client::{Router, TopicSpec, read_committed};
use crate::history::{History, Partition};
use crate::scenario::Scenario;

const TOPIC: &str = "hanging";

/// The topic, if the scenario has a hanging transaction.
#[must_use]
pub fn topic(scenario: &Scenario) -> Option<TopicSpec> {
    let topic = TopicSpec { name: TOPIC.to_owned(), partitions: 1, ..scenario.topics[0].clone() };
    scenario.workload.hanging_transaction.then_some(topic)
}

/// The only partition of the topic.
#[must_use]
pub fn partition() -> Partition {
    Partition::new(TOPIC, 0)
}

/// Checks that a `read_committed` consumer gets past the transaction without seeing it.
pub async fn check(history: &History, router: &mut Router, max_wait: Duration) {
    let partition = partition();
    let end = history.transactional_end(&partition);
    match read_committed(router, &partition, 0..end, max_wait).await {
        Some(reads) => history.read_committed(&partition, &reads, end),
        None => history.unavailable(&format!("the end of the transaction in {partition}")),
    }
}
