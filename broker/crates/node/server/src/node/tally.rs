//! What this broker coordinates, in numbers.

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::{Core, Joining, Shard};
use barnabas_metadata::Image;
use barnabas_metrics::{GroupTotals, ShardGauges, TransactionTotals};
use barnabas_transactions::{Producer, TopicPartition};
use barnabas_wire::ErrorCode;

use super::Node;

impl Node {
    /// Asks the coordinator of a transaction, see
    /// [`TransactionCoordinator::join`](barnabas_coordinators::TransactionCoordinator::join), and
    /// counts its answers.
    pub async fn join_transaction(
        &self,
        image: &Image,
        transaction: (&str, Producer),
        partitions: &[TopicPartition],
        joining: Joining,
    ) -> BTreeMap<TopicPartition, ErrorCode> {
        let began_ms = self.clock.monotonic_ms();
        let images = || self.cluster.image.load_full();
        let refused = self
            .coordinators
            .transactions
            .join(image, &images, transaction, partitions, joining)
            .await;
        let ms = self.clock.monotonic_ms() - began_ms;
        self.monitoring.metrics.coordinators.verified(ms, refused.len());
        refused
    }

    /// Counts groups, transactions and the partitions that have them; returns how many groups there
    /// are.
    pub(super) fn count_coordinated(&self) -> usize {
        let coordinators = &self.monitoring.metrics.coordinators;
        show(&coordinators.group_shards, &self.coordinators.groups.all());
        show(&coordinators.transaction_shards, &self.coordinators.transactions.all());
        show(&coordinators.share_shards, &self.coordinators.share_states.all());
        coordinators.update(|| (self.group_totals(), self.transaction_totals()))
    }

    fn group_totals(&self) -> GroupTotals {
        let mut groups = GroupTotals::default();
        for shard in self.coordinators.groups.all() {
            let (census, epoch) = (shard.census(), (shard.partition(), shard.leader_epoch()));
            for (kind, count) in census.groups {
                *groups.groups.entry(kind).or_default() += count;
            }
            groups.offsets += census.offsets;
            groups.classic_rebalances.insert(epoch, census.events.classic_rebalances);
            groups.consumer_rebalances.insert(epoch, census.events.consumer_rebalances);
            groups.share_rebalances.insert(epoch, census.events.share_rebalances);
            groups.streams_rebalances.insert(epoch, census.events.streams_rebalances);
            groups.offset_commits.insert(epoch, census.events.offset_commits);
        }
        groups
    }

    fn transaction_totals(&self) -> TransactionTotals {
        let mut transactions = TransactionTotals::default();
        for shard in self.coordinators.transactions.all() {
            let (states, timed_out) = shard.census();
            for (state, count) in states {
                *transactions.states.entry(state).or_default() += count;
            }
            transactions.timed_out.insert((shard.partition(), shard.leader_epoch()), timed_out);
        }
        transactions
    }
}

fn show<C: Core>(gauges: &ShardGauges, shards: &[Arc<Shard<C>>]) {
    let active = shards.iter().filter(|shard| shard.is_active()).count();
    let load_ms_max = shards.iter().map(|shard| shard.load_ms()).max().unwrap_or(0);
    gauges.set(active, shards.len() - active, load_ms_max);
}
