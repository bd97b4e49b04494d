//! What the group coordinator asks share coordinators: they keep the state of the partitions that
//! share groups consume (`PersisterStateManager`).
//!
//! Each partition of a group has a coordinator of its own. A request goes to all of them side by
//! side, and those that are not ready are asked again.

mod ends;
mod requests;

pub(crate) use ends::ends;
pub(crate) use requests::{StateSummary, delete, initialize, summaries, summaries_of};

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_coordinators::{SHARE_STATE_TOPIC, StateRequest, share_coordinator_of};
use barnabas_groups::Partitions;
use barnabas_shares::ShareKey;
use barnabas_wire::{ErrorCode, Uuid};
use futures::future::join_all;

use crate::node::Node;

/// A partition of a topic.
pub(crate) type Partition = (Uuid, i32);
/// What came of a request, for each partition.
pub(crate) type Results<T> = BTreeMap<Partition, Result<T, ErrorCode>>;

/// What a response says about partitions.
type Answers<T> = Vec<(Partition, Result<T, ErrorCode>)>;

/// Pauses before those that are not ready are asked again. A new coordinator loads its log first.
const PAUSES_MS: [u64; 4] = [200, 400, 800, 1_600];

/// A request to share coordinators, for partitions with something to say about each.
struct Question<'a, P, B, A> {
    node: &'a Node,
    group: &'a str,
    /// The partitions that have no final answer yet.
    pending: BTreeMap<Partition, P>,
    /// Makes the request for some of them, by topic.
    build: B,
    /// Reads the response to it.
    read: A,
}

impl<P, B, A> Question<'_, P, B, A>
where
    P: Copy,
{
    /// Asks until every partition has its answer, or it is too late.
    async fn ask<R, T>(mut self) -> Results<T>
    where
        R: StateRequest,
        B: Fn(BTreeMap<Uuid, Vec<(i32, P)>>) -> R,
        A: Fn(R::Response) -> Answers<T>,
    {
        let mut results = Results::new();
        for pause_ms in PAUSES_MS.into_iter().map(Some).chain([None]) {
            results.extend(self.ask_once::<R, T>().await);
            self.pending.retain(|partition, _| match results.get(partition) {
                Some(Ok(_)) => false,
                Some(Err(error)) => is_retriable(*error),
                None => true,
            });
            let Some(pause_ms) = pause_ms.filter(|_| !self.pending.is_empty()) else { break };
            tokio::time::sleep(Duration::from_millis(pause_ms)).await;
        }
        results
    }

    async fn ask_once<R, T>(&self) -> Results<T>
    where
        R: StateRequest,
        B: Fn(BTreeMap<Uuid, Vec<(i32, P)>>) -> R,
        A: Fn(R::Response) -> Answers<T>,
    {
        let node = self.node;
        if node.cluster.image.load().topics.by_name(SHARE_STATE_TOPIC).is_none() {
            node.cluster
                .create_topics(
                    vec![node.coordinators.share_states.topic()],
                    node.clock.monotonic_ms(),
                )
                .await;
        }
        let image = node.cluster.image.load_full();
        let mut by_coordinator = BTreeMap::<i32, BTreeMap<Uuid, Vec<(i32, P)>>>::new();
        for ((topic, number), payload) in &self.pending {
            let (group_id, topic_id, partition) = (self.group.to_owned(), *topic, *number);
            let key = ShareKey { group_id, topic_id, partition };
            if let Some(coordinator) = share_coordinator_of(&image, &key) {
                let topics = by_coordinator.entry(coordinator).or_default();
                topics.entry(topic_id).or_default().push((partition, *payload));
            }
        }
        let asked = by_coordinator.into_iter().map(|(coordinator, topics)| {
            node.coordinators.persister.ask_broker(&image, coordinator, (self.build)(topics))
        });
        let mut results = Results::new();
        for response in join_all(asked).await.into_iter().flatten() {
            results.extend((self.read)(response));
        }
        for partition in self.pending.keys() {
            results.entry(*partition).or_insert(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
        }
        results
    }
}

/// Partitions by topic.
#[must_use]
pub(crate) fn by_topic(partitions: impl IntoIterator<Item = Partition>) -> Partitions {
    let mut topics = Partitions::new();
    for (topic, number) in partitions {
        topics.entry(topic).or_default().insert(number);
    }
    topics
}

fn is_retriable(error: ErrorCode) -> bool {
    matches!(
        error,
        ErrorCode::COORDINATOR_NOT_AVAILABLE
            | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            | ErrorCode::NOT_COORDINATOR
    )
}
