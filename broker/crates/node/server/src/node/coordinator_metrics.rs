//! Coordinator metrics.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::{Core, Shard, TxnOperation};
use barnabas_metadata::Image;
use barnabas_metrics::{GroupTotals, ShardGauges, TransactionTotals};
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::ErrorCode;

use super::Node;

impl Node {
    /// Calls
    /// [`TransactionCoordinator::add_or_verify`](barnabas_coordinators::TransactionCoordinator::add_or_verify)
    /// and records verification metrics.
    pub async fn join_transaction(
        &self,
        image: &Image,
        transactional_id: &str,
        producer: Producer,
        partitions: &[TopicPartition],
        operation: TxnOperation,
    ) -> BTreeMap<TopicPartition, ErrorCode> {
        let started_ms = self.clock.monotonic_ms();
        let images = || self.cluster.image.load_full();
        let rejected = self
            .coordinators
            .transactions
            .add_or_verify(image, &images, transactional_id, producer, partitions, operation)
            .await;
        let ms = self.clock.monotonic_ms() - started_ms;
        self.monitoring.metrics.coordinators.verified(ms, rejected.len());
        rejected
    }

    /// Updates the group, transaction and shard gauges, and returns the number of groups.
    pub(super) fn count_coordinated(&self) -> usize {
        let coordinators = &self.monitoring.metrics.coordinators;
        set_gauges(&coordinators.group_shards, &self.coordinators.groups.all());
        set_gauges(&coordinators.transaction_shards, &self.coordinators.transactions.all());
        set_gauges(&coordinators.share_shards, &self.coordinators.share_states.all());
        coordinators.update(|| (self.group_totals(), self.transaction_totals()))
    }

    fn group_totals(&self) -> GroupTotals {
        let mut groups = GroupTotals::default();
        for shard in self.coordinators.groups.all() {
            let (stats, epoch) = (shard.stats(), (shard.partition(), shard.leader_epoch()));
            for (kind, count) in stats.groups {
                *groups.groups.entry(kind).or_default() += count;
            }
            groups.offsets += stats.offsets;
            groups.classic_rebalances.insert(epoch, stats.events.classic_rebalances);
            groups.consumer_rebalances.insert(epoch, stats.events.consumer_rebalances);
            groups.share_rebalances.insert(epoch, stats.events.share_rebalances);
            groups.streams_rebalances.insert(epoch, stats.events.streams_rebalances);
            groups.offset_commits.insert(epoch, stats.events.offset_commits);
        }
        groups
    }

    fn transaction_totals(&self) -> TransactionTotals {
        let mut transactions = TransactionTotals::default();
        for shard in self.coordinators.transactions.all() {
            let (states, timed_out) = shard.stats();
            for (state, count) in states {
                *transactions.states.entry(state).or_default() += count;
            }
            transactions.timed_out.insert((shard.partition(), shard.leader_epoch()), timed_out);
        }
        transactions
    }
}

fn set_gauges<C: Core>(gauges: &ShardGauges, shards: &[Arc<Shard<C>>]) {
    let active = shards.iter().filter(|shard| shard.is_active()).count();
    let load_ms_max = shards.iter().map(|shard| shard.load_ms()).max().unwrap_or(0);
    gauges.set(active, shards.len() - active, load_ms_max);
}
