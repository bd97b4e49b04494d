//! `_schemas-0` for the registry: the local replica on the leader, and Kafka requests elsewhere.

use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::{PeerAddress, Peers};
use barnabas_metadata::Image;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::link::{CutoverKind, LinkPhase};
use barnabas_metadata::reserved::RESTORED_LINK;
use barnabas_partitions::Partitions;
use barnabas_partitions::follower::ReplicaSettings;
use barnabas_records::EncodedBatch;
use barnabas_registry_api::{
    Code, Error, Fetched, Leader, LogBound, LogError, SchemaLog, TOPIC, TopicLink,
};
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::fetch::FetchPartition;
use futures::future::{BoxFuture, try_join, try_join_all};

use super::{local, remote};
use crate::controller_link::ControllerHandle;
use crate::creation::AutoTopicCreator;
use crate::node::cluster::ClusterState;
use crate::node::replicas::ReplicaManager;

const FETCH_WAIT_MS: i32 = 5_000;
const FETCH_BYTES: i32 = 4 << 20;

#[derive(Debug)]
pub(super) struct PartitionLog {
    node_id: i32,
    topic: CreatableTopic,
    image: Arc<ArcSwap<Image>>,
    partitions: Arc<Partitions>,
    replication: ReplicaSettings,
    controller: ControllerHandle,
    creations: AutoTopicCreator,
    fetches: Peers,
    /// Separate connections, because responses queue behind a waiting fetch.
    queries: Peers,
}

impl PartitionLog {
    pub(super) fn new(
        cluster: &ClusterState,
        replicas: &ReplicaManager,
        topic: CreatableTopic,
    ) -> Self {
        let node_id = cluster.identity.node_id;
        let peers = || Peers::new(Arc::clone(&cluster.dialer), format!("broker-{node_id}-schemas"));
        Self {
            node_id,
            topic,
            image: Arc::clone(&cluster.image),
            partitions: Arc::clone(&replicas.partitions),
            replication: replicas.replication.clone(),
            controller: cluster.controller.clone(),
            creations: cluster.creations.clone(),
            fetches: peers(),
            queries: peers(),
        }
    }

    /// Why the topic cannot be created yet. It is never created with fewer replicas.
    fn blocker(&self) -> Option<String> {
        if let Err(error) = self.image.load().serving_kafka_nodes().check("the Schema Registry") {
            return Some(error.to_string());
        }
        let active = self.image.load().cluster.brokers().filter(|it| it.is_active()).count();
        let needed = usize::try_from(self.topic.replication_factor).unwrap_or(1);
        (active < needed).then(|| {
            format!("offsets.topic.replication.factor needs {needed} active brokers, not {active}")
        })
    }

    async fn leader_offset(&self, leader: Leader, bound: LogBound) -> Result<i64, LogError> {
        if leader.node_id == self.node_id {
            return local::offset(&self.partitions, leader, bound);
        }
        let address = self.address(&self.queries, leader.node_id)?;
        remote::offset(&self.queries, &address, leader, bound).await
    }

    /// A leader that was paused or cut off does not know that it was replaced, and would report its
    /// successor's schemas as missing. The successor is one of its in-sync followers.
    async fn confirm(&self, leader: Leader) -> Result<(), LogError> {
        let confirmations = self.in_sync_followers(leader)?.into_iter().map(|id| async move {
            if id == self.node_id {
                return local::confirm(&self.partitions, leader);
            }
            remote::confirm(&self.queries, &self.address(&self.queries, id)?, leader).await
        });
        try_join_all(confirmations).await.map(drop)
    }

    fn in_sync_followers(&self, leader: Leader) -> Result<Vec<i32>, LogError> {
        let image = self.image.load();
        let partition = image.topics.by_name(TOPIC).and_then(|topic| topic.partition(0));
        let partition = partition
            .filter(|partition| partition.leader_epoch == leader.epoch)
            .ok_or_else(|| LogError::Unavailable("its leader changed".into()))?;
        // Two other replicas could have rejoined and committed without the leader's knowledge.
        let replicas = partition.replicas.len().saturating_sub(partition.adding_replicas.len());
        if partition.isr.len() < 2 && replicas >= 3 {
            return Err(LogError::Unavailable("it has only one in-sync replica".into()));
        }
        Ok(partition.isr.iter().copied().filter(|id| *id != leader.node_id).collect())
    }

    fn address(&self, peers: &Peers, id: i32) -> Result<PeerAddress, LogError> {
        let image = self.image.load();
        let broker = image.cluster.broker(id).inspect(|it| peers.record_broker_epoch(id, it.epoch));
        let endpoint =
            broker.and_then(|broker| self.replication.endpoint(broker)).ok_or_else(|| {
                LogError::Unavailable(format!("broker {id} has no inter-broker listener"))
            })?;
        Ok(PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port })
    }
}

impl SchemaLog for PartitionLog {
    fn leader(&self) -> Result<Leader, LogError> {
        let image = self.image.load();
        let topic = image.topics.by_name(TOPIC).ok_or_else(|| {
            let pending = || "the controller has not created it; see the broker log".to_owned();
            LogError::Missing(self.blocker().unwrap_or_else(pending))
        })?;
        let partition = topic.partition(0).filter(|partition| partition.has_leader());
        let partition =
            partition.ok_or_else(|| LogError::Unavailable("it has no leader".into()))?;
        Ok(Leader { topic_id: topic.id, node_id: partition.leader, epoch: partition.leader_epoch })
    }

    fn link(&self) -> Option<TopicLink> {
        let image = self.image.load();
        let id = image.topics.by_name(TOPIC)?.id;
        let linked = image.links.topic(id).filter(|it| it.link != RESTORED_LINK)?;
        if linked.is_read_only() {
            return Some(TopicLink::ReadOnly { link: linked.link.clone() });
        }
        // A deleted link may have been failed over.
        Some(match image.links.get(&linked.link).map(|it| it.phase) {
            Some(
                LinkPhase::Stopping(CutoverKind::Promotion)
                | LinkPhase::Finished(CutoverKind::Promotion),
            ) => TopicLink::Promoted,
            _ => TopicLink::FailedOver { epoch_floor: linked.epoch_floor },
        })
    }

    fn create(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            if self.blocker().is_none() {
                let (topics, now_ms) =
                    (vec![self.topic.clone()], self.partitions.clock().monotonic_ms());
                self.creations
                    .create(&self.controller, topics, Duration::ZERO, now_ms, |_, _| ())
                    .await;
            }
        })
    }

    fn fetch(
        &self,
        leader: Leader,
        offset: i64,
        last_epoch: i32,
    ) -> BoxFuture<'_, Result<Fetched, LogError>> {
        let position = FetchPartition {
            current_leader_epoch: leader.epoch,
            fetch_offset: offset,
            last_fetched_epoch: last_epoch,
            partition_max_bytes: FETCH_BYTES,
            ..FetchPartition::default()
        };
        Box::pin(async move {
            if leader.node_id == self.node_id {
                return local::fetch(&self.partitions, leader, &position, FETCH_WAIT_MS).await;
            }
            let address = self.address(&self.fetches, leader.node_id)?;
            remote::fetch(&self.fetches, &address, leader, position, FETCH_WAIT_MS).await
        })
    }

    fn offset(&self, leader: Leader, bound: LogBound) -> BoxFuture<'_, Result<i64, LogError>> {
        Box::pin(async move {
            let offset = self.leader_offset(leader, bound);
            if bound == LogBound::Confirmed {
                return Ok(try_join(offset, self.confirm(leader)).await?.0);
            }
            offset.await
        })
    }

    fn end_offset(&self, leader: Leader) -> Result<i64, LogError> {
        Ok(local::replica(&self.partitions, leader)?.log.end_offset())
    }

    fn append(
        &self,
        leader: Leader,
        offset: i64,
        batch: EncodedBatch,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<(), Error>> {
        let count = self.image.load().topics.by_name(TOPIC).map_or(0, |it| it.partitions.len());
        Box::pin(async move {
            check_partition_count(count)?;
            check_own_policy(&self.image.load_full())?;
            local::append(&self.partitions, leader, offset, batch, timeout).await
        })
    }
}

/// An inherited policy would follow a later change of `log.cleanup.policy`.
fn check_own_policy(image: &Image) -> Result<(), Error> {
    let policy = image.configs.value(&ConfigResource::topic(TOPIC), "cleanup.policy");
    let message =
        "Retention could delete schemas; set cleanup.policy=compact on the topic _schemas";
    policy.map(|_| ()).ok_or_else(|| Code::Store.with(message))
}

/// Only partition 0 is replayed, so ids stored in other partitions would be assigned again.
fn check_partition_count(count: usize) -> Result<(), Error> {
    if count <= 1 {
        return Ok(());
    }
    Err(Code::Store.with(format!(
        "The topic _schemas has {count} partitions; back it up and restore it with one partition"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_writes_to_a_topic_with_several_partitions() {
        check_partition_count(1).unwrap();
        assert_eq!(check_partition_count(2).unwrap_err().code, Code::Store);
    }
}
