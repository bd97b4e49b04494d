//! Helpers shared by the handlers of metadata quorum requests.

pub(in crate::api) use barnabas_metadata::METADATA_TOPIC as TOPIC;
pub(in crate::api) use barnabas_metadata_log::only;
use barnabas_quorum::{Endpoint, Leadership, NodeId, ReplicaKey, TypedRequest};
use barnabas_wire::{ErrorCode, Uuid};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::node::ClusterState;

/// From this version on, responses of every API but Fetch contain the leader's endpoints.
const WITH_ENDPOINTS: i16 = 1;

/// The only partition of a request, if that is the metadata log's.
macro_rules! metadata_partition {
    ($topics:expr) => {{
        let topic = $crate::api::quorum::quorum_peer::only($topics)
            .filter(|topic| topic.topic_name == $crate::api::quorum::quorum_peer::TOPIC);
        let partition =
            topic.and_then(|topic| $crate::api::quorum::quorum_peer::only(topic.partitions));
        partition.filter(|partition| partition.partition_index == 0)
    }};
}
pub(super) use metadata_partition;

/// Requires `ClusterAction`. Call this before any other validation.
pub(in crate::api) fn authorize(ctx: &RequestContext) -> Result<(), ErrorCode> {
    if ctx.allows(Operation::ClusterAction, Resource::Cluster) {
        Ok(())
    } else {
        Err(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
    }
}

/// Passes a request to the quorum. A cluster id mismatch is a top-level error.
pub(in crate::api) async fn send_to_quorum<Q: TypedRequest>(
    cluster: &ClusterState,
    request: Q,
) -> Result<Q::Response, ErrorCode> {
    let controller = cluster.controller.get().ok_or(ErrorCode::BROKER_NOT_AVAILABLE)?;
    let response = controller.peer(request.into()).await;
    let response = response.map_err(|_| ErrorCode::BROKER_NOT_AVAILABLE)?;
    if response.error() == ErrorCode::INCONSISTENT_CLUSTER_ID {
        return Err(ErrorCode::INCONSISTENT_CLUSTER_ID);
    }
    Q::extract_response(response).ok_or(ErrorCode::UNKNOWN_SERVER_ERROR)
}

/// Builds endpoints from (listener, host, port) tuples.
pub(super) fn endpoints(given: impl Iterator<Item = (String, String, u16)>) -> Vec<Endpoint> {
    given.map(|(listener, host, port)| Endpoint { listener, host, port }).collect()
}

/// The leader's endpoint converted by `form`, if the request version has endpoints.
pub(super) fn node_endpoints<E>(
    ctx: &RequestContext,
    leadership: &Leadership,
    form: impl FnOnce(i32, String, u16) -> E,
) -> Vec<E> {
    let leader = leader_endpoint(leadership, ctx.version >= WITH_ENDPOINTS);
    leader.map(|(id, at)| form(id, at.host.clone(), at.port)).into_iter().collect()
}

/// Builds a replica key. A zero directory id means none (before KIP-853).
pub(in crate::api) fn replica(id: i32, directory: Uuid) -> ReplicaKey {
    ReplicaKey { id: NodeId(id), directory: (!directory.is_zero()).then_some(directory) }
}

/// The leader's id, -1 for none.
pub(in crate::api) fn leader_id(leadership: &Leadership) -> i32 {
    leadership.leader.map_or(-1, |leader| leader.0)
}

/// The leader's id and endpoint, if the request version has endpoints.
pub(in crate::api) fn leader_endpoint(
    leadership: &Leadership,
    has_endpoints: bool,
) -> Option<(i32, &Endpoint)> {
    let endpoint = leadership.endpoint.as_ref().filter(|_| has_endpoints)?;
    Some((leadership.leader?.0, endpoint))
}
