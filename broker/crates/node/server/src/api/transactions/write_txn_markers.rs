//! WriteTxnMarkers: writes commit or abort markers to partitions that this broker leads.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::write_txn_markers::{
    WritableTxnMarker, WritableTxnMarkerPartitionResult, WritableTxnMarkerResult,
    WritableTxnMarkerTopicResult, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators};

/// The prefix of the client IDs of brokers.
const BROKER_CLIENT: &str = "broker-";

/// Serves transaction coordinators, and administrators who abort a hanging transaction.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    mut request: WriteTxnMarkersRequest,
) -> WriteTxnMarkersResponse {
    let is_administrator = ctx.allows_unaudited(Operation::Alter, Resource::Cluster);
    if !is_administrator && !ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        let error_code = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
        let markers = request.markers.into_iter().map(|marker| rejected(marker, error_code));
        return WriteTxnMarkersResponse { markers: markers.collect() };
    }
    // Only coordinators number their markers. The leader remembers a number even if it rejects the
    // marker, and a high one would block the producer's real markers.
    let has_cluster_action = ctx.allows_unaudited(Operation::ClusterAction, Resource::Cluster);
    if !has_cluster_action {
        for marker in &mut request.markers {
            marker.sequence = -1;
        }
    }
    let aborts: Vec<bool> = request.markers.iter().map(|it| !it.transaction_result).collect();
    let response =
        coordinators.transactions.write_markers(&cluster.image.load_full(), request).await;
    // Coordinators end transactions all the time. Administrators only abort them, and may use the
    // inter-broker listener with a super user's credentials.
    let has_broker_id = ctx.client_id.as_deref().is_some_and(|id| id.starts_with(BROKER_CLIENT));
    if !(ctx.is_inter_node() && has_cluster_action && has_broker_id) {
        let markers = response.markers.iter().zip(aborts).filter(|(_, is_abort)| *is_abort);
        for (marker, _) in markers {
            audit_abort(ctx, marker);
        }
    }
    response
}

fn audit_abort(ctx: &RequestContext, marker: &WritableTxnMarkerResult) {
    let aborted = marker.topics.iter().flat_map(|topic| {
        let aborted = topic.partitions.iter().filter(|it| it.error_code == ErrorCode::NONE);
        aborted.map(move |it| format!("{}-{}", topic.name, it.partition_index))
    });
    let producer = format!("transaction of producer {}", marker.producer_id);
    ctx.security().audit.changed_parts(ctx.audit_context(), &producer, aborted);
}

fn rejected(marker: WritableTxnMarker, error_code: ErrorCode) -> WritableTxnMarkerResult {
    let topics = marker.topics.into_iter().map(|topic| {
        let partitions = topic.partition_indexes.into_iter();
        let reject =
            |partition_index| WritableTxnMarkerPartitionResult { partition_index, error_code };
        WritableTxnMarkerTopicResult {
            name: topic.name,
            partitions: partitions.map(reject).collect(),
        }
    });
    WritableTxnMarkerResult { producer_id: marker.producer_id, topics: topics.collect() }
}
