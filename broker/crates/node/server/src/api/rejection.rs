//! Responses to requests whose lists are too long. Only an error for the whole request is possible,
//! because an error for each entry would be as large as the lists.

use barnabas_net::CompletedRequest;
use barnabas_wire::api::{
    CreateDelegationTokenResponse, DescribeDelegationTokenResponse, ElectLeadersResponse,
    JoinGroupResponse, LeaveGroupResponse, ListConfigResourcesResponse, ListGroupsResponse,
    ListTransactionsResponse, OffsetDeleteResponse, OffsetFetchResponse, SyncGroupResponse,
};
use barnabas_wire::{ApiKey, ErrorCode, Message, Request, encode_counted_response};

use super::call::{BadRequest, Call};
use super::reply::Reply;

const CODE: ErrorCode = ErrorCode::INVALID_REQUEST;

impl Call {
    /// Responds with an error if the lists are too long and the client will see that error.
    /// Otherwise returns `error`, which closes the connection.
    pub(super) fn reject<R: Request>(
        &self,
        error: BadRequest,
    ) -> Result<CompletedRequest, BadRequest> {
        if !matches!(error, BadRequest::Excessive { .. }) {
            return Err(error);
        }
        match R::Response::rejection(CODE, &error.to_string()) {
            Some(response) => self.reject_with(response, error),
            None => self.reject_without_message(error),
        }
    }

    /// Leaves out Fetch, Metadata and DescribeLogDirs, whose error code clients can overlook, and
    /// the APIs that only nodes use.
    fn reject_without_message(&self, error: BadRequest) -> Result<CompletedRequest, BadRequest> {
        macro_rules! code_in {
            ($response:ident) => {
                self.reject_with($response { error_code: CODE, ..$response::default() }, error)
            };
        }
        match self.context.key {
            ApiKey::CreateDelegationToken => code_in!(CreateDelegationTokenResponse),
            ApiKey::DescribeDelegationToken => code_in!(DescribeDelegationTokenResponse),
            ApiKey::ElectLeaders => code_in!(ElectLeadersResponse),
            ApiKey::JoinGroup => code_in!(JoinGroupResponse),
            ApiKey::LeaveGroup => code_in!(LeaveGroupResponse),
            ApiKey::ListConfigResources => code_in!(ListConfigResourcesResponse),
            ApiKey::ListGroups => code_in!(ListGroupsResponse),
            ApiKey::ListTransactions => code_in!(ListTransactionsResponse),
            ApiKey::OffsetDelete => code_in!(OffsetDeleteResponse),
            ApiKey::OffsetFetch => code_in!(OffsetFetchResponse),
            ApiKey::SyncGroup => code_in!(SyncGroupResponse),
            _ => Err(error),
        }
    }

    /// Sends `response`, unless this version lacks its error code.
    fn reject_with<M: Message>(
        &self,
        response: M,
        error: BadRequest,
    ) -> Result<CompletedRequest, BadRequest> {
        let ctx = &self.context;
        let has_error = encode_counted_response(ctx.key, ctx.version, 0, &response, 0)
            .is_ok_and(|(_, errors)| !errors.failures().is_empty());
        if !has_error {
            return Err(error);
        }
        self.log_rejection(&error);
        self.finish(ctx.version, Reply::new(response, Vec::new()))
    }

    fn log_rejection(&self, reason: &BadRequest) {
        let ctx = &self.context;
        let (peer, now_ms) = (ctx.connection.peer, ctx.node().clock.monotonic_ms());
        if let Some(left_out) = ctx.security().list_memory.admit_warning(peer.ip(), now_ms) {
            tracing::warn!(%peer, %reason, left_out, "request rejected");
        }
    }
}
