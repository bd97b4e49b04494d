//! Repairs damaged replicas with records that it fetches from the eligible ones.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use barnabas_partitions::{CopyRequest, FetchedCopy, RepairSources, Replica};
use barnabas_records::RecordBatch;
use barnabas_storage::IntactCopy;
use barnabas_wire::api::fetch::{FetchPartition, FetchRequest, FetchTopic, PartitionData};
use barnabas_wire::{ErrorCode, VersionRange};
use futures::future::{BoxFuture, OptionFuture};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use tokio::time::{Instant, sleep_until};

use super::queries::{address, timeout};
use crate::node::Node;

/// Versions with the tagged fields. A source that skips them serves an ordinary consumer's fetch.
const VERSIONS: VersionRange = VersionRange { min: 15, max: 18 };
/// Concurrent repairs, so that the copy of a large log does not hold up the others.
const REPAIRS_MAX: usize = 4;
const RETRY_MIN: Duration = Duration::from_millis(250);
const RETRY_MAX: Duration = Duration::from_secs(10);
/// The first attempts often fail only because a high watermark lags.
const QUIET_ATTEMPTS: u32 = 4;

/// Repairs for as long as it is polled.
pub(super) async fn run(node: &Node) {
    // Until this process is registered, its metadata may name stale replicas as in sync.
    if node.cluster.broker_epoch.subscribe().wait_for(|epoch| *epoch >= 0).await.is_err() {
        return;
    }
    let (partitions, mut attempt) = (&node.replicas.partitions, 0_u32);
    let (mut running, mut busy) = (FuturesUnordered::new(), BTreeSet::new());
    let (mut waiting, mut next_round) = (Vec::new(), Some(Instant::now()));
    loop {
        while running.len() < REPAIRS_MAX
            && let Some(key) = waiting.pop()
        {
            if let Some(replica) = partitions.get(&key).filter(|_| busy.insert(key)) {
                running.push(repair(node, replica, attempt).map(move |()| key));
            }
        }
        tokio::select! {
            biased;
            Some(key) = running.next() => {
                busy.remove(&key);
            }
            () = partitions.damage.repair_due() => {
                (attempt, next_round) = (0, Some(Instant::now()));
            }
            Some(()) = OptionFuture::from(next_round.map(sleep_until)), if waiting.is_empty() => {
                waiting = partitions.damaged().iter().rev().map(|replica| replica.key).collect();
                let delay = RETRY_MAX.min(RETRY_MIN.saturating_mul(2_u32.saturating_pow(attempt)));
                next_round = (!waiting.is_empty()).then(|| Instant::now() + delay);
                attempt = attempt.saturating_add(1);
            }
        }
    }
}

async fn repair(node: &Node, replica: Arc<Replica>, attempt: u32) {
    let is_logged = attempt >= QUIET_ATTEMPTS && attempt.is_power_of_two();
    let sources = Replicas { node, attempt };
    Box::pin(node.replicas.partitions.repair(&replica, &sources, is_logged)).await;
}

struct Replicas<'a> {
    node: &'a Node,
    /// Selects the first source, so that one with a wrong copy does not block the repair.
    attempt: u32,
}

impl RepairSources for Replicas<'_> {
    fn brokers(&self, replica: &Replica) -> Vec<i32> {
        self.eligible(replica).map_or_default(|(brokers, _)| brokers)
    }

    fn fetch<'a>(
        &'a self,
        replica: &'a Replica,
        request: CopyRequest,
    ) -> BoxFuture<'a, FetchedCopy> {
        Box::pin(async move {
            let Some((sources, leader_epoch)) = self.eligible(replica) else {
                return FetchedCopy::Unavailable;
            };
            let mut lost_until = Some(i64::MAX);
            for broker in sources.into_iter().filter(|id| request.broker.is_none_or(|it| it == *id))
            {
                match self.ask(broker, replica, leader_epoch, request).await.map(copy_of) {
                    Some(FetchedCopy::Lost(end)) => lost_until = lost_until.min(Some(end)),
                    Some(FetchedCopy::Unavailable) | None => lost_until = None,
                    Some(found) => return found,
                }
            }
            lost_until.map_or(FetchedCopy::Unavailable, FetchedCopy::Lost)
        })
    }
}

impl Replicas<'_> {
    /// The other brokers in the ISR and the ELR, and the leader epoch. Any other replica may have
    /// records of a deposed leader.
    fn eligible(&self, replica: &Replica) -> Option<(Vec<i32>, i32)> {
        let image = self.node.cluster.image.load();
        let partition = image.topics.by_id(replica.key.topic)?.partition(replica.key.partition)?;
        let mut brokers: Vec<i32> = partition.isr.iter().chain(&partition.elr).copied().collect();
        if brokers.is_empty() {
            return None;
        }
        brokers.retain(|id| *id != self.node.cluster.identity.node_id);
        let first = (self.attempt as usize).checked_rem(brokers.len());
        brokers.rotate_left(first.unwrap_or(0));
        Some((brokers, partition.leader_epoch))
    }

    async fn ask(
        &self,
        broker: i32,
        replica: &Replica,
        current_leader_epoch: i32,
        CopyRequest { offset, max_bytes, is_committed, .. }: CopyRequest,
    ) -> Option<PartitionData> {
        self.node.cluster.image.load().cluster.broker(broker).filter(|it| !it.fenced)?;
        let partition = FetchPartition {
            partition: replica.key.partition,
            current_leader_epoch,
            fetch_offset: offset,
            partition_max_bytes: i32::try_from(max_bytes).unwrap_or(i32::MAX),
            ..FetchPartition::default()
        };
        let (topic_id, partitions) = (replica.key.topic, vec![partition]);
        let request = FetchRequest {
            is_repair: true,
            isolation_level: is_committed.into(),
            topics: vec![FetchTopic { topic_id, partitions, ..FetchTopic::default() }],
            ..FetchRequest::default()
        };
        let (to, limit) = (address(self.node, broker)?, timeout(self.node));
        let response = self.node.cluster.peers.call_in(&to, VERSIONS, request, limit).await;
        let response = response.inspect_err(|error| {
            tracing::debug!(broker, %error, "failed to fetch records for a repair");
        });
        response.ok()?.responses.pop()?.partitions.pop()
    }
}

fn copy_of(data: PartitionData) -> FetchedCopy {
    if data.error_code != ErrorCode::NONE {
        let is_damaged = data.damage_end_offset >= 0;
        return if is_damaged {
            FetchedCopy::Lost(data.damage_end_offset)
        } else {
            FetchedCopy::Unavailable
        };
    }
    let records = data.records.and_then(|records| records.bytes().cloned()).unwrap_or_default();
    // Apache Kafka and earlier releases send what their disk returns.
    if !RecordBatch::parse(&records).is_ok_and(|first| first.verify().is_ok()) {
        return FetchedCopy::Unavailable;
    }
    let aborted = data.aborted_transactions.into_iter().flatten();
    let aborted = aborted.map(|txn| (txn.producer_id, txn.first_offset)).collect();
    FetchedCopy::Found(IntactCopy { records, aborted }, data.high_watermark)
}
