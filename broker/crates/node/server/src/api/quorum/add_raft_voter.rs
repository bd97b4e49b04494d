//! AddRaftVoter: makes a controller a voter of the metadata quorum (KIP-853).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_raft_voter::{AddRaftVoterRequest, AddRaftVoterResponse};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::controller_link::VoterChange;

pub(crate) async fn handle(
    ctx: &RequestContext,
    request: AddRaftVoterRequest,
) -> AddRaftVoterResponse {
    let respond = |error_code, error_message| AddRaftVoterResponse {
        throttle_time_ms: 0,
        error_code,
        error_message,
    };
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        return respond(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, None);
    }
    match ctx.controller().change_voters(VoterChange::Add(request)).await {
        Ok(changed) => respond(changed.code, changed.message),
        Err(error) => respond(ErrorCode::NOT_LEADER_OR_FOLLOWER, Some(error.to_string())),
    }
}
