//! FetchSnapshot: reads a chunk of a metadata snapshot (KIP-630).

use barnabas_quorum::{self as quorum, Epoch, LogPosition};
use barnabas_wire::api::fetch_snapshot::{
    FetchSnapshotRequest, FetchSnapshotResponse, LeaderIdAndEpoch, NodeEndpoint,
    ResponsePartitionSnapshot, ResponseSnapshotId, ResponseTopicSnapshot,
};
use barnabas_wire::{ErrorCode, Records};

use super::quorum_peer::{
    TOPIC, authorize, leader_id, node_endpoints, only, replica, send_to_quorum,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: FetchSnapshotRequest,
) -> FetchSnapshotResponse {
    let rejected =
        |error_code| FetchSnapshotResponse { error_code, ..FetchSnapshotResponse::default() };
    if let Err(code) = authorize(ctx) {
        return rejected(code);
    }
    let Some(topic) = only(request.topics) else { return rejected(ErrorCode::INVALID_REQUEST) };
    let name = topic.name;
    let Some(partition) = only(topic.partitions) else {
        return rejected(ErrorCode::INVALID_REQUEST);
    };
    if name != TOPIC || partition.partition != 0 {
        let unknown = ResponsePartitionSnapshot {
            index: partition.partition,
            error_code: ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
            ..ResponsePartitionSnapshot::default()
        };
        return build_response(name, unknown, Vec::new());
    }
    let command = quorum::FetchSnapshotRequest {
        cluster_id: request.cluster_id,
        replica: (request.replica_id >= 0)
            .then(|| replica(request.replica_id, partition.replica_directory_id)),
        epoch: Epoch(partition.current_leader_epoch),
        snapshot: LogPosition {
            offset: partition.snapshot_id.end_offset,
            epoch: Epoch(partition.snapshot_id.epoch),
        },
        position: partition.position,
        max_bytes: request.max_bytes,
    };
    let response = match send_to_quorum(cluster, command).await {
        Ok(response) => response,
        Err(code) => return rejected(code),
    };
    let node_endpoints = node_endpoints(ctx, &response.leadership, |node_id, host, port| {
        NodeEndpoint { node_id, host, port }
    });
    let data = ResponsePartitionSnapshot {
        index: 0,
        error_code: response.error,
        snapshot_id: ResponseSnapshotId {
            end_offset: response.snapshot.offset,
            epoch: response.snapshot.epoch.0,
        },
        current_leader: LeaderIdAndEpoch {
            leader_id: leader_id(&response.leadership),
            leader_epoch: response.leadership.epoch.0,
        },
        size: response.size.cast_signed(),
        position: response.position.cast_signed(),
        unaligned_records: Records::Inline(response.bytes),
    };
    build_response(name, data, node_endpoints)
}

fn build_response(
    name: String,
    partition: ResponsePartitionSnapshot,
    node_endpoints: Vec<NodeEndpoint>,
) -> FetchSnapshotResponse {
    FetchSnapshotResponse {
        throttle_time_ms: 0,
        error_code: ErrorCode::NONE,
        topics: vec![ResponseTopicSnapshot { name, partitions: vec![partition] }],
        node_endpoints,
    }
}
