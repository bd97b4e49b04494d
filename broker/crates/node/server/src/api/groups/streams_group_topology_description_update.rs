//! StreamsGroupTopologyDescriptionUpdate: stores the processor graph of a Kafka Streams
//! application (KIP-1331).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};

use super::group;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::node::{ClusterState, Coordinators, Monitoring};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: StreamsGroupTopologyDescriptionUpdateRequest,
) -> StreamsGroupTopologyDescriptionUpdateResponse {
    let stored = async {
        let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
        group::check_streams_protocol(cluster)?;
        shard.query(|core, now_ms| core.store_topology_description(&request, now_ms)).await
    };
    let (error_code, error_message) = match stored.await {
        Ok(Ok(())) => (ErrorCode::NONE, None),
        Ok(Err(error)) => (error.code(), Some(error.to_string())),
        Err(error_code) => (error_code, None),
    };
    let counters = &monitoring.metrics.coordinators.topology_descriptions;
    match error_code {
        ErrorCode::NONE => counters.stored.inc(),
        ErrorCode::STREAMS_TOPOLOGY_DESCRIPTION_UPDATE_FAILED => counters.rejected.inc(),
        _ => {}
    }
    StreamsGroupTopologyDescriptionUpdateResponse { throttle_time_ms: 0, error_code, error_message }
}
