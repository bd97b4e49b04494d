//! The requests of members with the types of their answers.

use crate::{
    BeginQuorumEpochRequest, BeginQuorumEpochResponse, EndQuorumEpochRequest,
    EndQuorumEpochResponse, FetchRequest, FetchResponse, FetchSnapshotRequest,
    FetchSnapshotResponse, Request, Response, UpdateVoterRequest, VoteRequest, VoteResponse,
    VoterChangeResponse,
};

/// What a member of the quorum can be asked, with the type of the answer.
pub trait Question: Into<Request> {
    /// The type of the member's answer to this question.
    type Answer;

    /// The answer in a response; none in a response to something else.
    fn answer(response: Response) -> Option<Self::Answer>;
}

macro_rules! questions {
    ($($kind:ident($question:ident) -> $answer:ident,)*) => {$(
        impl From<$question> for Request {
            fn from(question: $question) -> Self {
                Self::$kind(question)
            }
        }

        impl Question for $question {
            type Answer = $answer;

            fn answer(response: Response) -> Option<$answer> {
                match response {
                    Response::$kind(answer) => Some(answer),
                    _ => None,
                }
            }
        }
    )*};
}

questions! {
    Vote(VoteRequest) -> VoteResponse,
    BeginQuorumEpoch(BeginQuorumEpochRequest) -> BeginQuorumEpochResponse,
    EndQuorumEpoch(EndQuorumEpochRequest) -> EndQuorumEpochResponse,
    Fetch(FetchRequest) -> FetchResponse,
    FetchSnapshot(FetchSnapshotRequest) -> FetchSnapshotResponse,
    UpdateVoter(UpdateVoterRequest) -> VoterChangeResponse,
}
