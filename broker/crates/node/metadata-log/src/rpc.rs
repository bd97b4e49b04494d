//! The client side of the quorum RPCs, with one module per API.

mod add_voter;
mod begin_quorum_epoch;
mod end_quorum_epoch;
mod fetch;
mod fetch_snapshot;
mod remove_voter;
mod update_voter;
mod vote;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use barnabas_client::{PeerAddress, PeerError, Peers};
use barnabas_metadata::METADATA_TOPIC as TOPIC;
use barnabas_quorum::{Endpoint, Epoch, Leadership, NodeId, Request, Response};
use barnabas_wire::ErrorCode;
use tokio::sync::watch;

#[derive(Debug)]
pub(super) enum RpcOutcome {
    Response(Response),
    /// The connection was refused.
    Refused,
    /// The request was not delivered, timed out or got an invalid response.
    Unreachable,
    /// The peer does not support the required API version.
    Unsupported,
}

/// Connections to quorum members. Fetch long-polls at the leader, so it uses separate connections.
#[derive(Debug)]
pub(super) struct QuorumClient {
    pub(super) elections: Peers,
    pub(super) fetches: Peers,
    /// `controller.quorum.request.timeout.ms`.
    pub(super) limit: Duration,
    /// The listener name for endpoints in responses.
    pub(super) listener: String,
    /// Whether a cluster ID mismatch has been logged.
    pub(super) warned: AtomicBool,
    /// Why the last request failed; cleared by a successful Fetch.
    pub(super) last_failure: watch::Sender<Option<String>>,
}

impl QuorumClient {
    pub(super) async fn send(&self, to: &PeerAddress, request: Request) -> RpcOutcome {
        let (elections, limit) = (&self.elections, self.limit);
        let result = match request {
            Request::Vote(request) => {
                let response = elections.call(to, vote::request(request), limit).await;
                response.map(|response| vote::response(response, &self.listener))
            }
            Request::BeginQuorumEpoch(request) => {
                let request = begin_quorum_epoch::request(request);
                let response = elections.call(to, request, limit).await;
                response.map(|response| begin_quorum_epoch::response(response, &self.listener))
            }
            Request::EndQuorumEpoch(request) => {
                let response = elections.call(to, end_quorum_epoch::request(request), limit).await;
                response.map(|response| end_quorum_epoch::response(response, &self.listener))
            }
            Request::Fetch(request) => {
                let request = fetch::request(request);
                let response = self
                    .with_fetch_timeout(
                        to,
                        self.fetches.call_in(to, fetch::VERSIONS, request, limit),
                    )
                    .await;
                response.map(|response| fetch::response(response, &self.listener))
            }
            Request::FetchSnapshot(request) => {
                let request = fetch_snapshot::request(request);
                let response =
                    self.with_fetch_timeout(to, self.fetches.call(to, request, limit)).await;
                response.map(|response| fetch_snapshot::response(response, &self.listener))
            }
            Request::AddVoter(request) => {
                let response = elections.call(to, add_voter::request(request), limit).await;
                response.map(|response| Some(add_voter::response(&response)))
            }
            Request::RemoveVoter(request) => {
                let response = elections.call(to, remove_voter::request(request), limit).await;
                response.map(|response| Some(remove_voter::response(&response)))
            }
            Request::UpdateVoter(request) => {
                let response = elections.call(to, update_voter::request(request), limit).await;
                response.map(|response| Some(update_voter::response(response, &self.listener)))
            }
        };
        self.reply(to, result)
    }

    /// Applies the request timeout to a fetch. The core then retries with a smaller fetch, so the
    /// connection is closed to keep the retry from queuing behind the abandoned response.
    async fn with_fetch_timeout<T>(
        &self,
        to: &PeerAddress,
        call: impl Future<Output = Result<T, PeerError>>,
    ) -> Result<T, PeerError> {
        tokio::time::timeout(self.limit, call).await.unwrap_or_else(|_| {
            self.fetches.close(to.id);
            Err(PeerError::Timeout(self.limit))
        })
    }

    fn reply(&self, to: &PeerAddress, result: Result<Option<Response>, PeerError>) -> RpcOutcome {
        match &result {
            Ok(Some(response)) if response.error() != ErrorCode::NONE => {
                self.last_failure.send_replace(Some(format!("{to}: {}", response.error())));
            }
            Ok(Some(Response::Fetch(_))) => drop(self.last_failure.send_replace(None)),
            Ok(_) => {}
            Err(error) => drop(self.last_failure.send_replace(Some(format!("{to}: {error}")))),
        }
        match result {
            Ok(Some(response)) => {
                let foreign = response.error() == ErrorCode::INCONSISTENT_CLUSTER_ID;
                if foreign && !self.warned.swap(true, Ordering::Relaxed) {
                    tracing::error!(peer = %to, "this controller belongs to another cluster");
                }
                RpcOutcome::Response(response)
            }
            Ok(None) => {
                tracing::warn!(peer = %to, "quorum response is missing the metadata partition");
                RpcOutcome::Unreachable
            }
            Err(PeerError::Unsupported(_) | PeerError::Encode(_)) => RpcOutcome::Unsupported,
            Err(error) => {
                tracing::debug!(peer = %to, %error, "quorum request failed");
                if error.is_connection_refused() {
                    RpcOutcome::Refused
                } else {
                    RpcOutcome::Unreachable
                }
            }
        }
    }
}

/// Converts the leader fields of a response.
fn leadership(
    leader: i32,
    epoch: i32,
    endpoint: Option<(String, u16)>,
    listener: &str,
) -> Leadership {
    let endpoint =
        endpoint.map(|(host, port)| Endpoint { listener: listener.to_owned(), host, port });
    Leadership { epoch: Epoch(epoch), leader: (leader >= 0).then_some(NodeId(leader)), endpoint }
}

/// Returns the top-level error if set, otherwise the partition error.
fn first_error(top_level: ErrorCode, partition: ErrorCode) -> ErrorCode {
    if top_level == ErrorCode::NONE { partition } else { top_level }
}

/// Returns the element of a single-element list, otherwise `None`.
pub fn only<T>(mut items: Vec<T>) -> Option<T> {
    if items.len() == 1 { items.pop() } else { None }
}
