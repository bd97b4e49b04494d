//! Retries of forwarded requests that the controller may already have applied.

use std::time::Duration;

use barnabas_controller::{TokenPrincipal, TypedRequest, resend};
use barnabas_metadata::Image;
use barnabas_wire::Request;
use barnabas_wire::api::{
    AddRaftVoterRequest, AlterClientQuotasRequest, AlterConfigsRequest,
    AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    CreateDelegationTokenRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteAclsRequest,
    DeleteTopicsRequest, DescribeQuorumRequest, ElectLeadersRequest, ExpireDelegationTokenRequest,
    IncrementalAlterConfigsRequest, ListPartitionReassignmentsRequest, RemoveRaftVoterRequest,
    RenewDelegationTokenRequest, UnregisterBrokerRequest, UnregisterControllerRequest,
    UpdateFeaturesRequest,
};

use crate::access::{Operation, Resource};
use crate::api::context::RequestContext;
use crate::controller_link::add_voter_wait;

/// A forwardable request. Requests for the controller core delegate to [`resend`].
pub(in crate::api) trait Retryable: Request + Clone {
    /// How long to wait for a response, given the node's usual `limit`.
    fn timeout(&self, limit: Duration) -> Duration {
        limit
    }

    /// Whether this broker has established that the client may send the request, so that even a
    /// controller without an authorizer can serve it.
    fn is_authorized(&self, _ctx: &RequestContext) -> bool {
        false
    }

    /// Makes the request safe to retry. `before` is the metadata at the first attempt.
    fn for_retry(self, _before: &Image) -> Self {
        self
    }

    /// Adjusts the response to a retried request. `now` is the metadata after the last attempt.
    fn settle(&self, response: Self::Response, _before: &Image, _now: &Image) -> Self::Response {
        response
    }
}

// Handled by the quorum.
impl Retryable for AddRaftVoterRequest {
    fn timeout(&self, limit: Duration) -> Duration {
        limit.max(add_voter_wait(self))
    }
}
impl Retryable for DescribeQuorumRequest {}
impl Retryable for RemoveRaftVoterRequest {}

// Safe to retry: an orphaned token expires, and expiry times can be set twice.
// Only an envelope can carry these requests, and only a token for another owner needs an ACL.
impl Retryable for CreateDelegationTokenRequest {
    fn is_authorized(&self, ctx: &RequestContext) -> bool {
        let owner = TokenPrincipal::owner(&ctx.principal, self).to_string();
        owner == ctx.principal.to_string()
            || ctx.allows_unaudited(Operation::CreateTokens, Resource::User(&owner))
    }
}
impl Retryable for ExpireDelegationTokenRequest {
    fn is_authorized(&self, _: &RequestContext) -> bool {
        true
    }
}
impl Retryable for RenewDelegationTokenRequest {
    fn is_authorized(&self, _: &RequestContext) -> bool {
        true
    }
}

macro_rules! decided_by_controller {
    ($($request:ident)*) => {$(
        impl Retryable for $request {
            fn timeout(&self, limit: Duration) -> Duration {
                resend::retry_timeout(&self.clone().into(), limit)
            }

            fn for_retry(self, before: &Image) -> Self {
                let retry = resend::prepare_retry(self.clone().into(), before);
                Self::from_request(retry).unwrap_or(self)
            }

            fn settle(
                &self,
                response: Self::Response,
                before: &Image,
                now: &Image,
            ) -> Self::Response {
                let (request, received) = (self.clone().into(), response.clone().into());
                let settled = resend::adjust_response(&request, received, before, now);
                Self::extract_response(settled).unwrap_or(response)
            }
        }
    )*};
}

decided_by_controller! {
    AlterClientQuotasRequest
    AlterConfigsRequest
    AlterPartitionReassignmentsRequest
    AlterUserScramCredentialsRequest
    CreateAclsRequest
    CreatePartitionsRequest
    CreateTopicsRequest
    DeleteAclsRequest
    DeleteTopicsRequest
    ElectLeadersRequest
    IncrementalAlterConfigsRequest
    ListPartitionReassignmentsRequest
    UnregisterBrokerRequest
    UnregisterControllerRequest
    UpdateFeaturesRequest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn add_raft_voter_wait_exceeds_request_timeout() {
        let request =
            |timeout_ms| AddRaftVoterRequest { timeout_ms, ..AddRaftVoterRequest::default() };
        assert!(request(90_000).timeout(Duration::ZERO) > Duration::from_secs(90));
        assert_eq!(request(-1).timeout(Duration::ZERO), request(0).timeout(Duration::ZERO));
    }
}
