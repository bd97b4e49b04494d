//! Sends controller requests over the network and detects `NOT_CONTROLLER` responses.

use std::time::Duration;

use barnabas_client::cluster::link_wire::{LinkCall, parse_reply};
use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_controller::{ApiError, Request, Response};
use barnabas_metadata::link::LinkResponse;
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
                    let body = CreateDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::CreateDelegationToken(body))
                }
                Request::ExpireDelegationToken(_) => {
                    let error_code = ErrorCode::NOT_CONTROLLER;
                    let body = ExpireDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::ExpireDelegationToken(body))
                }
                Request::RenewDelegationToken(_) => {
                    let error_code = ErrorCode::NOT_CONTROLLER;
                    let body = RenewDelegationTokenResponse { error_code, ..Default::default() };
                    Ok(Response::RenewDelegationToken(body))
                }
                Request::Link(request) => {
                    let request = LinkCall::Controller(request).request();
                    let reply = parse_reply(peers.call(to, request, limit).await?);
                    Ok(Response::Link(reply.unwrap_or_else(|error| LinkResponse {
                        error_code: error.code().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR).0,
                        message: error.to_string(),
                        ..LinkResponse::default()
                    })))
                }
                // Only sent by a controller to itself.
                Request::BrokerUnreachable { .. } => Ok(Response::BrokerUnreachable(false)),
                Request::Restore(_) => {
                    let message = "the active controller has changed, or has no authorizer: retry, \
                                   and check its authorizer.class.name";
                    Ok(Response::Restore(Err(ApiError::new(ErrorCode::NOT_CONTROLLER, message))))
                }
            }
        };
    }
    call! {
        AllocateProducerIds AlterClientQuotas AlterConfigs AlterPartition
        AlterPartitionReassignments AlterUserScramCredentials AssignReplicasToDirs BrokerHeartbeat
        BrokerRegistration ControllerRegistration CreateAcls CreatePartitions CreateTopics
        DeleteAcls DeleteTopics ElectLeaders IncrementalAlterConfigs ListPartitionReassignments
        UnregisterBroker UnregisterController UpdateFeatures
    }
}

/// Whether the response is from a node that is not the active controller.
pub(super) fn is_not_controller(response: &Response) -> bool {
    let is_inactive = |code: ErrorCode| code == ErrorCode::NOT_CONTROLLER;
    match response {
        Response::AllocateProducerIds(response) => is_inactive(response.error_code),
        Response::AlterClientQuotas(response) => {
            response.entries.iter().any(|entry| is_inactive(entry.error_code))
        }
        Response::AlterConfigs(response) => {
            response.responses.iter().any(|resource| is_inactive(resource.error_code))
        }
        // On a partition, the code means that the controller's state is behind the leader's.
        Response::AlterPartition(response) => is_inactive(response.error_code),
        Response::AlterPartitionReassignments(response) => is_inactive(response.error_code),
        Response::AlterUserScramCredentials(response) => {
            response.results.iter().any(|user| is_inactive(user.error_code))
        }
        Response::AssignReplicasToDirs(response) => is_inactive(response.error_code),
        Response::ElectLeaders(response) => is_inactive(response.error_code),
        Response::Link(response) => is_inactive(ErrorCode(response.error_code)),
        Response::ListPartitionReassignments(response) => is_inactive(response.error_code),
        Response::UnregisterBroker(response) => is_inactive(response.error_code),
        Response::UnregisterController(response) => is_inactive(response.error_code),
        Response::UpdateFeatures(response) => is_inactive(response.error_code),
        // Passed on to the client: see `send`.
        Response::CreateDelegationToken(_)
        | Response::ExpireDelegationToken(_)
        | Response::RenewDelegationToken(_)
        | Response::Restore(_)
        | Response::BrokerUnreachable(_) => false,
        Response::BrokerHeartbeat(response) => is_inactive(response.error_code),
        Response::BrokerRegistration(response) => is_inactive(response.error_code),
        Response::ControllerRegistration(response) => is_inactive(response.error_code),
        Response::CreateAcls(response) => {
            response.results.iter().any(|entry| is_inactive(entry.error_code))
        }
        Response::CreatePartitions(response) => {
            response.results.iter().any(|topic| is_inactive(topic.error_code))
        }
        Response::CreateTopics(response) => {
            response.topics.iter().any(|topic| is_inactive(topic.error_code))
        }
        Response::DeleteAcls(response) => {
            response.filter_results.iter().any(|filter| is_inactive(filter.error_code))
        }
        Response::DeleteTopics(response) => {
            response.responses.iter().any(|topic| is_inactive(topic.error_code))
        }
        Response::IncrementalAlterConfigs(response) => {
            response.responses.iter().any(|resource| is_inactive(resource.error_code))
        }
    }
}

/// Whether clients expect to see the request's effect on the broker that they called.
pub(super) fn is_visible_to_clients(request: &Request) -> bool {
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
