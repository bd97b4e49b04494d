//! A follower's offset lookups at its leader.

use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_partitions::Replica;
use barnabas_replication::{FetchTimeout, LeaderEpoch};
use barnabas_storage::EpochEnd;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::list_offsets::{
    ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic,
};
use barnabas_wire::api::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::node::Node;

/// `ListOffsetsRequest.CONSUMER_REPLICA_ID`.
const CONSUMER_ID: i32 = -1;
/// `ListOffsetsRequest.LATEST_TIMESTAMP`.
const LATEST: i64 = -1;
/// `ListOffsetsRequest.EARLIEST_TIMESTAMP`.
const EARLIEST: i64 = -2;
/// `ListOffsetsRequest.EARLIEST_LOCAL_TIMESTAMP`.
const EARLIEST_LOCAL: i64 = -4;

/// The log of a replica's leader in one epoch. Lookups return `None` on failure.
pub(super) struct LeaderLog<'a> {
    pub(super) node: &'a Node,
    pub(super) broker: i32,
    pub(super) replica: &'a Replica,
    pub(super) leader_epoch: LeaderEpoch,
}

impl LeaderLog<'_> {
    pub(super) async fn end(&self) -> Option<i64> {
        self.offset(self.node.cluster.identity.node_id, LATEST).await
    }

    /// The first offset that this broker can get. Without a bucket, that is the local start of a
    /// leader that runs Apache Kafka. A Barnabas leader returns its log start to any replica.
    pub(super) async fn start(&self) -> Option<i64> {
        let timestamp = if self.node.bucket().is_some() { EARLIEST } else { EARLIEST_LOCAL };
        self.offset(self.node.cluster.identity.node_id, timestamp).await
    }

    pub(super) async fn local_start(&self) -> Option<i64> {
        self.offset(CONSUMER_ID, EARLIEST_LOCAL).await
    }

    async fn offset(&self, replica_id: i32, timestamp: i64) -> Option<i64> {
        let request = ListOffsetsRequest {
            replica_id,
            topics: vec![ListOffsetsTopic {
                name: self.replica.topic().to_owned(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: self.replica.key.partition,
                    current_leader_epoch: self.leader_epoch.0,
                    timestamp,
                }],
            }],
            ..ListOffsetsRequest::default()
        };
        let to = address(self.node, self.broker)?;
        let response = self.node.cluster.peers.call(&to, request, timeout(self.node)).await;
        let response = response.inspect_err(|error| {
            tracing::debug!(broker = self.broker, %error, "failed to list the leader's offsets");
        });
        let found = response.ok()?.topics.pop()?.partitions.pop()?;
        (found.error_code == ErrorCode::NONE && found.offset >= 0).then_some(found.offset)
    }

    pub(super) async fn epoch_end(&self, leader_epoch: i32) -> Option<EpochEnd> {
        let request = OffsetForLeaderEpochRequest {
            replica_id: self.node.cluster.identity.node_id,
            topics: vec![OffsetForLeaderTopic {
                topic: self.replica.topic().to_owned(),
                partitions: vec![OffsetForLeaderPartition {
                    partition: self.replica.key.partition,
                    current_leader_epoch: self.leader_epoch.0,
                    leader_epoch,
                }],
            }],
        };
        let to = address(self.node, self.broker)?;
        let response = self.node.cluster.peers.call(&to, request, timeout(self.node)).await;
        let response = response.inspect_err(|error| {
            tracing::debug!(broker = self.broker, %error, "failed to query the leader's epochs");
        });
        let found = response.ok()?.topics.pop()?.partitions.pop()?;
        let end = EpochEnd { epoch: found.leader_epoch, end_offset: found.end_offset };
        (found.error_code == ErrorCode::NONE).then_some(end)
    }
}

/// The inter-broker endpoint of a broker.
pub(super) fn address(node: &Node, id: i32) -> Option<PeerAddress> {
    let image = node.cluster.image.load();
    let endpoint = node.replicas.replication.endpoint(image.cluster.broker(id)?)?;
    Some(PeerAddress { id, host: endpoint.host.clone(), port: endpoint.port })
}

pub(super) fn timeout(node: &Node) -> Duration {
    let timeout = FetchTimeout::new(node.replicas.replication.socket_timeout_ms);
    Duration::from_millis(timeout.ms().unsigned_abs())
}
