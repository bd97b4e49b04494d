//! Retries of forwarded requests that the controller may already have applied.

use std::time::Duration;

use barnabas_controller::{Question, resend};
use barnabas_metadata::Image;
use barnabas_wire::Request;
use barnabas_wire::api::{
    AddRaftVoterRequest, AlterClientQuotasRequest, AlterConfigsRequest,
    AlterPartitionReassignmentsRequest, AlterUserScramCredentialsRequest, CreateAclsRequest,
    CreateDelegationTokenRequest, CreatePartitionsRequest, CreateTopicsRequest, DeleteAclsRequest,
    DeleteTopicsRequest, DescribeQuorumRequest, ElectLeadersRequest, ExpireDelegationTokenRequest,
    IncrementalAlterConfigsRequest, ListPartitionReassignmentsRequest, RemoveRaftVoterRequest,
    RenewDelegationTokenRequest, UnregisterBrokerRequest, UpdateFeaturesRequest,
};

use crate::controller_link::add_voter_wait;

/// A forwardable request. Requests for the controller core delegate to [`resend`].
pub(in crate::api) trait Repeat: Request + Clone {
    /// The minimum response timeout, for requests that the controller may delay.
    fn least_wait(&self) -> Duration {
        Duration::ZERO
    }

    /// Makes the request safe to retry. `before` is the metadata at the first attempt.
    fn again(self, _before: &Image) -> Self {
        self
    }

    /// Adjusts the response to a retried request. `now` is the metadata after the last attempt.
    fn settle(&self, response: Self::Response, _before: &Image, _now: &Image) -> Self::Response {
        response
    }
}

// Handled by the quorum.
impl Repeat for AddRaftVoterRequest {
    fn least_wait(&self) -> Duration {
        add_voter_wait(self)
    }
}
impl Repeat for DescribeQuorumRequest {}
impl Repeat for RemoveRaftVoterRequest {}

// Safe to retry: an orphaned token expires, and expiry times can be set twice.
impl Repeat for CreateDelegationTokenRequest {}
impl Repeat for ExpireDelegationTokenRequest {}
impl Repeat for RenewDelegationTokenRequest {}

macro_rules! decided_by_controller {
    ($($request:ident)*) => {$(
        impl Repeat for $request {
            fn again(self, before: &Image) -> Self {
                Self::question(resend::again(self.clone().into(), before)).unwrap_or(self)
            }

            fn settle(
                &self,
                response: Self::Response,
                before: &Image,
                now: &Image,
            ) -> Self::Response {
                let (request, received) = (self.clone().into(), response.clone().into());
                let settled = resend::settle(&request, received, before, now);
                Self::answer(settled).unwrap_or(response)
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
    UpdateFeaturesRequest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_forwarded_add_raft_voter_is_awaited_beyond_its_own_timeout() {
        let request =
            |timeout_ms| AddRaftVoterRequest { timeout_ms, ..AddRaftVoterRequest::default() };
        assert!(request(90_000).least_wait() > Duration::from_secs(90));
        assert_eq!(request(-1).least_wait(), request(0).least_wait());
    }
}
