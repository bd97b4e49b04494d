//! Maps quorum request types to their response types.

use crate::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
    EndQuorumEpochResponse, FetchRequest, FetchResponse, FetchSnapshotRequest,
    FetchSnapshotResponse, Request, Response, UpdateVoterRequest, VoteRequest, VoteResponse,
    VoterChangeResponse,
};

/// A typed quorum request and its response type.
pub trait TypedRequest: Into<Request> {
    /// The matching response type.
    type Response;

    /// Extracts the typed response. Returns `None` for another API.
    fn extract_response(response: Response) -> Option<Self::Response>;
}

macro_rules! typed_requests {
    ($($kind:ident($request:ident) -> $response:ident,)*) => {$(
        impl From<$request> for Request {
            fn from(request: $request) -> Self {
                Self::$kind(request)
            }
        }

        impl TypedRequest for $request {
            type Response = $response;

            fn extract_response(response: Response) -> Option<$response> {
                match response {
                    Response::$kind(response) => Some(response),
                    _ => None,
                }
            }
        }
    )*};
}

typed_requests! {
    Vote(VoteRequest) -> VoteResponse,
    BeginQuorumEpoch(BeginQuorumEpochRequest) -> BeginQuorumEpochResponse,
    EndQuorumEpoch(EndQuorumEpochRequest) -> EndQuorumEpochResponse,
    Fetch(FetchRequest) -> FetchResponse,
    FetchSnapshot(FetchSnapshotRequest) -> FetchSnapshotResponse,
    UpdateVoter(UpdateVoterRequest) -> VoterChangeResponse,
}
