//! The requests that go to the active controller, each with its answer and whether that says
//! "not me".

use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_controller::{Request, Response};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::{
    CreateDelegationTokenResponse, ExpireDelegationTokenResponse, RenewDelegationTokenResponse,
};

/// Sends a request in its wire form.
pub(super) async fn send(
    peers: &Peers,
    to: &PeerAddress,
    request: Request,
    limit: Duration,
) -> Result<Response, PeerError> {
    macro_rules! call {
        ($($api:ident)*) => {
            match request {
                $(Request::$api(request) => {
                    peers.call(to, request, limit).await.map(Response::$api)
                })*
                // Only an envelope carries the client's principal. Another node has become the
                // active controller meanwhile: the client's next request goes there in an envelope.
                Request::CreateDelegationToken(_) => {
                    let error_code = ErrorCode::NOT_CONTROLLER;
                    let answer = CreateDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::CreateDelegationToken(answer))
                }
                Request::ExpireDelegationToken(_) => {
                    let error_code = ErrorCode::NOT_CONTROLLER;
                    let answer = ExpireDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::ExpireDelegationToken(answer))
                }
                Request::RenewDelegationToken(_) => {
                    let error_code = ErrorCode::NOT_CONTROLLER;
                    let answer = RenewDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::RenewDelegationToken(answer))
                }
                // The observation of a controller about its own cluster: for itself only.
                Request::BrokerUnreachable { .. } => Ok(Response::BrokerUnreachable(false)),
            }
        };
    }
    call! {
        AllocateProducerIds AlterClientQuotas AlterConfigs AlterPartition
        AlterPartitionReassignments AlterUserScramCredentials AssignReplicasToDirs BrokerHeartbeat
        BrokerRegistration ControllerRegistration CreateAcls CreatePartitions CreateTopics
        DeleteAcls DeleteTopics ElectLeaders IncrementalAlterConfigs ListPartitionReassignments
        UnregisterBroker UpdateFeatures
    }
}

/// Whether the answer is that of a node that is not the active controller.
pub(super) fn is_refusal(response: &Response) -> bool {
    let refusal = |code: ErrorCode| code == ErrorCode::NOT_CONTROLLER;
    match response {
        Response::AllocateProducerIds(response) => refusal(response.error_code),
        Response::AlterClientQuotas(response) => {
            response.entries.iter().any(|entry| refusal(entry.error_code))
        }
        Response::AlterConfigs(response) => {
            response.responses.iter().any(|resource| refusal(resource.error_code))
        }
        // Of a partition it means that the controller knows less than the asking leader.
        Response::AlterPartition(response) => refusal(response.error_code),
        Response::AlterPartitionReassignments(response) => refusal(response.error_code),
        Response::AlterUserScramCredentials(response) => {
            response.results.iter().any(|user| refusal(user.error_code))
        }
        Response::AssignReplicasToDirs(response) => refusal(response.error_code),
        Response::ElectLeaders(response) => refusal(response.error_code),
        Response::ListPartitionReassignments(response) => refusal(response.error_code),
        Response::UnregisterBroker(response) => refusal(response.error_code),
        Response::UpdateFeatures(response) => refusal(response.error_code),
        // For the client: see `send`.
        Response::CreateDelegationToken(_)
        | Response::ExpireDelegationToken(_)
        | Response::RenewDelegationToken(_)
        | Response::BrokerUnreachable(_) => false,
        Response::BrokerHeartbeat(response) => refusal(response.error_code),
        Response::BrokerRegistration(response) => refusal(response.error_code),
        Response::ControllerRegistration(response) => refusal(response.error_code),
        Response::CreateAcls(response) => {
            response.results.iter().any(|entry| refusal(entry.error_code))
        }
        Response::CreatePartitions(response) => {
            response.results.iter().any(|topic| refusal(topic.error_code))
        }
        Response::CreateTopics(response) => {
            response.topics.iter().any(|topic| refusal(topic.error_code))
        }
        Response::DeleteAcls(response) => {
            response.filter_results.iter().any(|filter| refusal(filter.error_code))
        }
        Response::DeleteTopics(response) => {
            response.responses.iter().any(|topic| refusal(topic.error_code))
        }
        Response::IncrementalAlterConfigs(response) => {
            response.responses.iter().any(|resource| refusal(resource.error_code))
        }
    }
}

/// Whether clients look for the effect of the request on the broker that they sent it to.
pub(super) fn effect_is_seen(request: &Request) -> bool {
    !matches!(
        request,
        Request::AllocateProducerIds(_)
            | Request::AlterPartition(_)
            | Request::AssignReplicasToDirs(_)
            | Request::ListPartitionReassignments(_)
            | Request::BrokerHeartbeat(_)
            | Request::BrokerRegistration(_)
            | Request::ControllerRegistration(_)
    )
}
