//! Sends voter changes to the quorum leader.

use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_client::{PeerAddress, Peers, Probe};
use barnabas_metadata::{EXTENSIONS_FEATURE, FORMAT_FEATURE, Image};
use barnabas_metadata_log::MetadataLink;
use barnabas_quorum::{
    AddVoterRequest, Endpoint, NodeId, RemoveVoterRequest, ReplicaKey, Request, Response, Voter,
};
use barnabas_runtime::network::Dialer;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::add_raft_voter::AddRaftVoterRequest;
use barnabas_wire::api::remove_raft_voter::RemoveRaftVoterRequest;
use tokio::time::Instant;

/// The feature whose range a voter must support.
const KRAFT_VERSION: &str = "kraft.version";
/// Time beyond a request's own timeout for the leader's response to arrive.
const RESPONSE_MARGIN: Duration = Duration::from_secs(5);

/// A requested change to the voter set.
#[derive(Clone, Debug)]
pub enum VoterChange {
    /// Adds a voter.
    Add(AddRaftVoterRequest),
    /// Removes a voter.
    Remove(RemoveRaftVoterRequest),
}

/// The result of a voter change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VoterChanged {
    /// `NONE` on success.
    pub code: ErrorCode,
    /// The error message for the client.
    pub message: Option<String>,
}

impl VoterChanged {
    fn new(code: ErrorCode, message: &str) -> Self {
        let message = (code != ErrorCode::NONE).then(|| message.to_owned());
        Self { code, message }
    }

    /// Whether the request reached a node that is not the leader.
    #[must_use]
    pub fn is_not_leader(&self) -> bool {
        matches!(self.code, ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::NOT_CONTROLLER)
    }
}

/// The minimum time that a forwarding node waits for the leader's response.
pub(crate) fn add_voter_wait(request: &AddRaftVoterRequest) -> Duration {
    Duration::from_millis(u64::try_from(request.timeout_ms).unwrap_or(0)) + RESPONSE_MARGIN
}

/// Hands a change to the quorum of this process. A new voter has `probe_limit` to respond to
/// ApiVersions.
pub(super) async fn change_local(
    link: &MetadataLink,
    dialer: &dyn Dialer,
    image: &ArcSwap<Image>,
    change: VoterChange,
    probe_limit: Duration,
) -> VoterChanged {
    let not_leader = "this node does not lead the metadata quorum";
    let requested = match change {
        VoterChange::Add(request) => {
            match prepare_add_voter(dialer, image, request, probe_limit).await {
                Ok(requested) => requested,
                Err(rejected) => return rejected,
            }
        }
        VoterChange::Remove(request) => Request::RemoveVoter(RemoveVoterRequest {
            cluster_id: request.cluster_id,
            key: ReplicaKey::new(NodeId(request.voter_id), request.voter_directory_id),
        }),
    };
    match link.peer(requested).await {
        Ok(Response::AddVoter(response) | Response::RemoveVoter(response)) => {
            VoterChanged::new(response.error, explanation(response.error))
        }
        Ok(_) => VoterChanged::new(ErrorCode::UNKNOWN_SERVER_ERROR, "unexpected response type"),
        Err(_) => VoterChanged::new(ErrorCode::NOT_LEADER_OR_FOLLOWER, not_leader),
    }
}

/// Probes the new voter for its supported versions. The address is user-supplied, so the probe must
/// not send this node's credentials.
async fn prepare_add_voter(
    dialer: &dyn Dialer,
    image: &ArcSwap<Image>,
    request: AddRaftVoterRequest,
    probe_limit: Duration,
) -> Result<Request, VoterChanged> {
    let reject = |code, message: &str| Err(VoterChanged::new(code, message));
    if request.voter_id < 0 || request.voter_directory_id.is_zero() {
        return reject(ErrorCode::INVALID_REQUEST, "a voter must have an id and a directory id");
    }
    let Some(listener) = request.listeners.first() else {
        return reject(ErrorCode::INVALID_REQUEST, "a voter must have an endpoint");
    };
    let to = PeerAddress { id: request.voter_id, host: listener.host.clone(), port: listener.port };
    let started = Instant::now();
    let Ok(voter) = Probe::open_unauthenticated(dialer, &to, probe_limit).await else {
        return reject(ErrorCode::REQUEST_TIMED_OUT, "the new voter cannot be reached");
    };
    let level = image.load().extensions_level();
    if voter.feature(EXTENSIONS_FEATURE).map_or(0, |it| it.max) < level {
        let message =
            format!("the new voter does not support {EXTENSIONS_FEATURE} {level}: upgrade it");
        return reject(ErrorCode::INVALID_REQUEST, &message);
    }
    // A Kafka controller admits Kafka brokers, and drops topic configs that it does not know.
    if voter.feature(FORMAT_FEATURE).is_none()
        && let Some(conflict) = image.load().kafka_conflict(None)
    {
        return reject(ErrorCode::INVALID_REQUEST, &conflict.to_string());
    }
    let probed_ms = i32::try_from(started.elapsed().as_millis()).unwrap_or(i32::MAX);
    let (min, max) = voter.feature(KRAFT_VERSION).map_or((0, 0), |range| (range.min, range.max));
    let endpoints = request.listeners.into_iter().map(|listener| Endpoint {
        listener: listener.name,
        host: listener.host,
        port: listener.port,
    });
    Ok(Request::AddVoter(AddVoterRequest {
        cluster_id: request.cluster_id,
        timeout_ms: request.timeout_ms.saturating_sub(probed_ms).max(0),
        voter: Voter {
            key: ReplicaKey::new(NodeId(request.voter_id), request.voter_directory_id),
            endpoints: endpoints.collect(),
            kraft_version_min: min,
            kraft_version_max: max,
        },
        ack_when_committed: request.ack_when_committed,
    }))
}

/// Sends a change to a remote leader.
pub(super) async fn change_remote(
    peers: &Peers,
    to: &PeerAddress,
    change: VoterChange,
    limit: Duration,
) -> Option<VoterChanged> {
    match change {
        VoterChange::Add(request) => {
            let response = peers.call(to, request, limit).await.ok()?;
            Some(VoterChanged { code: response.error_code, message: response.error_message })
        }
        VoterChange::Remove(request) => {
            let response = peers.call(to, request, limit).await.ok()?;
            Some(VoterChanged { code: response.error_code, message: response.error_message })
        }
    }
}

fn explanation(code: ErrorCode) -> &'static str {
    match code {
        ErrorCode::REQUEST_TIMED_OUT => {
            "another change is in progress, the new voter has not caught up, or the change timed \
             out: try again"
        }
        ErrorCode::DUPLICATE_VOTER => "a voter with this id exists",
        ErrorCode::VOTER_NOT_FOUND => "there is no such voter, or it is the last one",
        ErrorCode::UNSUPPORTED_VERSION => "changing voters requires kraft.version 1 or later",
        ErrorCode::INVALID_REQUEST => {
            "the voter does not support the kraft.version, or has no endpoint on the controller \
             listener"
        }
        ErrorCode::INCONSISTENT_CLUSTER_ID => "the cluster id does not match",
        _ => "the leader of the metadata quorum rejected the change",
    }
}

#[cfg(test)]
mod tests;
