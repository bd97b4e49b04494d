//! RemoveRaftVoter: takes a voter out of the metadata quorum (KIP-853).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::remove_raft_voter::{RemoveRaftVoterRequest, RemoveRaftVoterResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::controller_link::VoterChange;

/// Serves the API; the leader of the quorum decides.
pub(crate) async fn handle(
    ctx: &RequestContext,
    request: RemoveRaftVoterRequest,
) -> RemoveRaftVoterResponse {
    let answer = |error_code, error_message| RemoveRaftVoterResponse {
        throttle_time_ms: 0,
        error_code,
        error_message,
    };
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        return answer(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, None);
    }
    match ctx.controller().change_voters(VoterChange::Remove(request)).await {
        Ok(changed) => answer(changed.code, changed.message),
        Err(error) => answer(ErrorCode::NOT_LEADER_OR_FOLLOWER, Some(error.to_string())),
    }
}
