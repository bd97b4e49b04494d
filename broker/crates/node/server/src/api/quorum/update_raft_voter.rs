//! UpdateRaftVoter: a voter sends the leader its endpoints and the versions it supports (KIP-853).

use barnabas_quorum::{self as quorum, Epoch, Voter};
use barnabas_wire::api::update_raft_voter::{
    CurrentLeader, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
};

use super::quorum_peer::{
    authorize, endpoints, leader_endpoint, leader_id, replica, send_to_quorum,
};
use crate::api::RequestContext;
use crate::node::ClusterState;

pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: UpdateRaftVoterRequest,
) -> UpdateRaftVoterResponse {
    let rejected =
        |error_code| UpdateRaftVoterResponse { error_code, ..UpdateRaftVoterResponse::default() };
    if let Err(code) = authorize(ctx) {
        return rejected(code);
    }
    let listeners = request.listeners.into_iter();
    let command = quorum::UpdateVoterRequest {
        cluster_id: request.cluster_id,
        epoch: Epoch(request.current_leader_epoch),
        voter: Voter {
            key: replica(request.voter_id, request.voter_directory_id),
            endpoints: endpoints(
                listeners.map(|listener| (listener.name, listener.host, listener.port)),
            ),
            kraft_version_min: request.kraft_version_feature.min_supported_version,
            kraft_version_max: request.kraft_version_feature.max_supported_version,
        },
    };
    let response = match send_to_quorum(cluster, command).await {
        Ok(response) => response,
        Err(code) => return rejected(code),
    };
    let endpoint = leader_endpoint(&response.leadership, true);
    let (host, port) =
        endpoint.map_or_default(|(_, endpoint)| (endpoint.host.clone(), i32::from(endpoint.port)));
    UpdateRaftVoterResponse {
        throttle_time_ms: 0,
        error_code: response.error,
        current_leader: CurrentLeader {
            leader_id: leader_id(&response.leadership),
            leader_epoch: response.leadership.epoch.0,
            host,
            port,
        },
    }
}
