//! The clients that seeds with a link add to the usual ones.

use std::sync::Arc;

use tokio::sync::watch;
use tokio::task::JoinSet;

use super::pair::LinkSide;
use crate::client::{LeaderRotator, Producer, TxnProducer, TxnProfile, grow_topic, write_entry};
use crate::history::Partition;
use crate::transfers;

/// A group that commits [`IDLE_OFFSET`] before the faults, and nothing else.
pub(super) const IDLE_GROUP: &str = "idle";
pub(super) const IDLE_OFFSET: i64 = 1;
/// The number of the first producer. The usual producers have lower ones.
pub(super) const FIRST_PRODUCER: u32 = 70_000;

impl LinkSide<'_> {
    /// The partition for which most groups commit offsets.
    pub(super) fn first_partition(&self) -> Partition {
        Partition::new(&self.run.scenario.topics[0].name, 0)
    }

    pub(super) fn transactional_partitions(&self) -> Vec<Partition> {
        transfers::topic(self.run.scenario).iter().flat_map(transfers::partitions).collect()
    }

    /// Adds a partition to the first topic during the faults, and writes to it.
    pub(super) fn start_growth(&self, workers: &mut JoinSet<()>, stop: &watch::Receiver<bool>) {
        let topic = self.run.scenario.topics[0].clone();
        let mut producer = self.producer(Partition::new(&topic.name, topic.partitions), stop);
        let delay = self.run.world.random.millis(0..self.run.scenario.seconds * 1_000 + 1);
        workers.spawn(async move {
            tokio::time::sleep(delay).await;
            grow_topic(&mut producer.router, &topic.name, topic.partitions + 1).await;
            producer.run().await;
        });
    }

    /// Starts the clients of the target. Their writes must fail until the cut-over.
    pub(super) fn local_clients(&self, stop: &watch::Receiver<bool>) -> JoinSet<()> {
        let mut workers = JoinSet::new();
        for partition in self.run.partitions() {
            workers.spawn(self.producer(partition, stop).run());
        }
        // This entry has the producer id and the sequence number of the first copied record.
        let (mut router, history) = (self.router(), Arc::clone(self.run.history));
        let partition = self.first_partition();
        workers.spawn(async move { write_entry(&mut router, &history, &partition, 0).await });
        if self.run.scenario.workload.leader_rotation {
            let topics = self.run.topics().into_iter().map(|topic| (topic.name, 0.2)).collect();
            workers
                .spawn(LeaderRotator { router: self.router(), topics, stop: stop.clone() }.run());
        }
        workers
    }

    /// A producer that stops after its first commit.
    pub(super) fn txn_producer(&self, number: u32, timeout_ms: i32) -> TxnProducer {
        TxnProducer {
            router: self.router(),
            history: Arc::clone(self.run.history),
            transactional_id: transfers::transactional_id(FIRST_PRODUCER + number),
            number: FIRST_PRODUCER + number,
            partitions: self.transactional_partitions(),
            has_epoch_per_transaction: self.run.world.random.chance(0.5),
            profile: TxnProfile {
                commits_offsets: false,
                partition_probability: 1.0,
                timeout_ms,
                ..TxnProfile::default()
            },
            has_stray_request: false,
            late: None,
            dies: false,
            pause_ms: self.run.scenario.pause_ms,
            stop: watch::channel(true).1,
        }
    }

    fn producer(&self, partition: Partition, stop: &watch::Receiver<bool>) -> Producer {
        Producer {
            router: self.router(),
            history: Arc::clone(self.run.history),
            number: FIRST_PRODUCER + partition.number.unsigned_abs(),
            partition,
            guarantee: self.run.scenario.producers[0],
            pause_ms: self.run.scenario.pause_ms,
            burst_bytes: 0,
            corrupts: false,
            stop: stop.clone(),
        }
    }
}
