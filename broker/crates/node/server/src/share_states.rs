//! Requests from the group coordinator to share coordinators, which store share partition state
//! (`PersisterStateManager`).
//!
//! Each share partition has its own coordinator. Requests are sent concurrently and retried for
//! coordinators that are not ready.

mod ends;
mod group;
mod requests;

pub(crate) use ends::{ends, starts};
pub(crate) use group::{delete, initialize_group};
pub(crate) use requests::{StateSummary, summaries, summaries_of};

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
/// Per-partition results of a request.
pub(crate) type Results<T> = BTreeMap<Partition, Result<T, ErrorCode>>;

/// Per-partition results in one response.
type ResponseEntries<T> = Vec<(Partition, Result<T, ErrorCode>)>;

/// Retry backoffs. A new coordinator must load its log first.
const BACKOFFS_MS: [u64; 4] = [200, 400, 800, 1_600];

/// A request fanned out to share coordinators, with a payload `P` per partition.
struct FanOut<'a, P, B, A> {
    node: &'a Node,
    group: &'a str,
    /// Partitions without a final result.
    pending: BTreeMap<Partition, P>,
    /// Builds the request for one coordinator's partitions, grouped by topic.
    build: B,
    /// Parses a response.
    read: A,
}

impl<P, B, A> FanOut<'_, P, B, A>
where
    P: Copy,
{
    /// Retries until every partition has a final result or the retries are exhausted.
    async fn send<R, T>(mut self) -> Results<T>
    where
        R: StateRequest,
        B: Fn(BTreeMap<Uuid, Vec<(i32, P)>>) -> R,
        A: Fn(R::Response) -> ResponseEntries<T>,
    {
        let mut results = Results::new();
        for pause_ms in BACKOFFS_MS.into_iter().map(Some).chain([None]) {
            results.extend(self.send_once::<R, T>().await);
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

    async fn send_once<R, T>(&self) -> Results<T>
    where
        R: StateRequest,
        B: Fn(BTreeMap<Uuid, Vec<(i32, P)>>) -> R,
        A: Fn(R::Response) -> ResponseEntries<T>,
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
        let requests = by_coordinator.into_iter().map(|(coordinator, topics)| {
            node.coordinators.persister.send_to(&image, coordinator, (self.build)(topics))
        });
        let mut results = Results::new();
        for response in join_all(requests).await.into_iter().flatten() {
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
