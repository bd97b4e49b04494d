//! Quorum requests and responses, independent of wire versions.

use barnabas_wire::ErrorCode;
use bytes::Bytes;

use crate::{Endpoint, Epoch, LogPosition, NodeId, ReplicaKey, Voter};

/// A request between nodes.
#[derive(Clone, Debug, PartialEq)]
pub enum Request {
    /// Requests a vote or pre-vote.
    Vote(VoteRequest),
    /// A leader announces itself.
    BeginQuorumEpoch(BeginQuorumEpochRequest),
    /// A leader resigns.
    EndQuorumEpoch(EndQuorumEpochRequest),
    /// Fetches records.
    Fetch(FetchRequest),
    /// Fetches a snapshot chunk.
    FetchSnapshot(FetchSnapshotRequest),
    /// Adds a voter.
    AddVoter(AddVoterRequest),
    /// Removes a voter.
    RemoveVoter(RemoveVoterRequest),
    /// Updates a voter's endpoints or supported versions.
    UpdateVoter(UpdateVoterRequest),
}

/// The response to a [`Request`].
#[derive(Clone, Debug, PartialEq)]
pub enum Response {
    /// Response to Vote.
    Vote(VoteResponse),
    /// Response to BeginQuorumEpoch.
    BeginQuorumEpoch(BeginQuorumEpochResponse),
    /// Response to EndQuorumEpoch.
    EndQuorumEpoch(EndQuorumEpochResponse),
    /// Response to Fetch.
    Fetch(FetchResponse),
    /// Response to FetchSnapshot.
    FetchSnapshot(FetchSnapshotResponse),
    /// Response to AddVoter.
    AddVoter(VoterChangeResponse),
    /// Response to RemoveVoter.
    RemoveVoter(VoterChangeResponse),
    /// Response to UpdateVoter.
    UpdateVoter(VoterChangeResponse),
}

/// The responder's view of the epoch and leader, included in every response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Leadership {
    /// The responder's current epoch.
    pub epoch: Epoch,
    /// The leader of that epoch, when known.
    pub leader: Option<NodeId>,
    /// The leader's controller endpoint, if known.
    pub endpoint: Option<Endpoint>,
}

/// Vote (KIP-595, pre-vote of KIP-996).
#[derive(Clone, Debug, PartialEq)]
pub struct VoteRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The intended recipient.
    pub voter: ReplicaKey,
    /// The candidate.
    pub candidate: ReplicaKey,
    /// The candidate's epoch, which a pre-vote does not increment.
    pub epoch: Epoch,
    /// The end of the candidate's log.
    pub last: LogPosition,
    /// Whether this is a non-binding pre-vote.
    pub pre_vote: bool,
}

/// Response to a Vote.
#[derive(Clone, Debug, PartialEq)]
pub struct VoteResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
    /// Whether the vote is granted.
    pub granted: bool,
}

/// BeginQuorumEpoch.
#[derive(Clone, Debug, PartialEq)]
pub struct BeginQuorumEpochRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The voter that the request is meant for; no key in version 0.
    pub voter: Option<ReplicaKey>,
    /// The new leader.
    pub leader: NodeId,
    /// The epoch that the new leader has won.
    pub epoch: Epoch,
    /// The leader's endpoints; empty in version 0.
    pub endpoints: Vec<Endpoint>,
}

/// Response to a BeginQuorumEpoch.
#[derive(Clone, Debug, PartialEq)]
pub struct BeginQuorumEpochResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
}

/// EndQuorumEpoch.
#[derive(Clone, Debug, PartialEq)]
pub struct EndQuorumEpochRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The leader that resigns.
    pub leader: NodeId,
    /// The epoch from which the leader resigns.
    pub epoch: Epoch,
    /// Voters, the most caught up first.
    pub successors: Vec<ReplicaKey>,
    /// The resigning leader's endpoints.
    pub endpoints: Vec<Endpoint>,
}

/// Response to an EndQuorumEpoch.
#[derive(Clone, Debug, PartialEq)]
pub struct EndQuorumEpochResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
}

/// Fetch of the metadata log.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The sender; absent for a reader that is not a replica.
    pub replica: Option<ReplicaKey>,
    /// The sender's current epoch.
    pub epoch: Epoch,
    /// The sender's log end offset.
    pub fetch_offset: i64,
    /// The epoch of the sender's last record.
    pub last_fetched_epoch: Epoch,
    /// How long the leader may wait for new data.
    pub max_wait_ms: i32,
    /// The maximum number of bytes to return.
    pub max_bytes: i32,
    /// The sender's high watermark; absent before version 18, -1 if unknown.
    pub high_watermark: Option<i64>,
}

/// Response to a Fetch.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
    /// The leader's high watermark, -1 when not known.
    pub high_watermark: i64,
    /// The leader's log start.
    pub log_start_offset: i64,
    /// Records, a divergence point or a snapshot id.
    pub body: FetchBody,
}

/// The payload of a Fetch response.
#[derive(Clone, Debug, PartialEq)]
pub enum FetchBody {
    /// Records to append; may be empty.
    Records(Bytes),
    /// The logs diverge here, and the follower must truncate.
    Diverging(LogPosition),
    /// Fetch this snapshot.
    Snapshot(LogPosition),
}

/// FetchSnapshot (KIP-630).
#[derive(Clone, Debug, PartialEq)]
pub struct FetchSnapshotRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The sender; absent for a reader that is not a replica.
    pub replica: Option<ReplicaKey>,
    /// The sender's current epoch.
    pub epoch: Epoch,
    /// The id of the requested snapshot.
    pub snapshot: LogPosition,
    /// First byte.
    pub position: i64,
    /// The maximum number of bytes to return.
    pub max_bytes: i32,
}

/// Response to a FetchSnapshot.
#[derive(Clone, Debug, PartialEq)]
pub struct FetchSnapshotResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
    /// The id of the requested snapshot.
    pub snapshot: LogPosition,
    /// The total snapshot size in bytes.
    pub size: u64,
    /// The byte position of this chunk.
    pub position: u64,
    /// The piece of the snapshot that starts at `position`.
    pub bytes: Bytes,
}

/// AddRaftVoter (KIP-853).
#[derive(Clone, Debug, PartialEq)]
pub struct AddVoterRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// How long the change may take.
    pub timeout_ms: i32,
    /// The new voter, with the versions that it was found to support.
    pub voter: Voter,
    /// Whether to respond after the commit instead of after the append.
    pub ack_when_committed: bool,
}

/// RemoveRaftVoter (KIP-853).
#[derive(Clone, Debug, PartialEq)]
pub struct RemoveVoterRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The voter to remove.
    pub key: ReplicaKey,
}

/// UpdateRaftVoter (KIP-853).
#[derive(Clone, Debug, PartialEq)]
pub struct UpdateVoterRequest {
    /// The sender's cluster id.
    pub cluster_id: Option<String>,
    /// The sender's current epoch.
    pub epoch: Epoch,
    /// The voter as it is now.
    pub voter: Voter,
}

/// Response to a change of the voters.
#[derive(Clone, Debug, PartialEq)]
pub struct VoterChangeResponse {
    /// The error code.
    pub error: ErrorCode,
    /// The responder's current epoch and leader.
    pub leadership: Leadership,
}

impl Request {
    /// Whether this request may change the voter set.
    #[must_use]
    pub fn changes_voters(&self) -> bool {
        matches!(self, Self::AddVoter(_) | Self::RemoveVoter(_) | Self::UpdateVoter(_))
    }
}

impl Response {
    /// The error code.
    #[must_use]
    pub fn error(&self) -> ErrorCode {
        match self {
            Self::Vote(response) => response.error,
            Self::BeginQuorumEpoch(response) => response.error,
            Self::EndQuorumEpoch(response) => response.error,
            Self::Fetch(response) => response.error,
            Self::FetchSnapshot(response) => response.error,
            Self::AddVoter(response)
            | Self::RemoveVoter(response)
            | Self::UpdateVoter(response) => response.error,
        }
    }

    pub(crate) fn leadership(&self) -> &Leadership {
        match self {
            Self::Vote(response) => &response.leadership,
            Self::BeginQuorumEpoch(response) => &response.leadership,
            Self::EndQuorumEpoch(response) => &response.leadership,
            Self::Fetch(response) => &response.leadership,
            Self::FetchSnapshot(response) => &response.leadership,
            Self::AddVoter(response)
            | Self::RemoveVoter(response)
            | Self::UpdateVoter(response) => &response.leadership,
        }
    }
}
