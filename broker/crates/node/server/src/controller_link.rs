//! The interface to the active controller, local or remote.

mod cluster;
mod forward;
mod handle;
mod quorum_view;
mod remote;
mod voters;

pub use cluster::ClusterController;
pub use handle::ControllerHandle;
pub(crate) use handle::typed_response;
pub(crate) use voters::add_voter_wait;
pub use voters::{VoterChange, VoterChanged};

use std::fmt::Debug;

use barnabas_controller::{Request, Response};
use barnabas_quorum::QuorumView;
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::{ApiKey, SecretBytes};
use futures::future::BoxFuture;
use tokio::time::Instant;

/// The active controller is unreachable. Retriable.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no controller is active")]
pub struct ControllerUnavailable;

/// A node's local view of the metadata quorum.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumState {
    /// The active controller, if one is known.
    pub leader: Option<i32>,
    /// The level of `kraft.version`.
    pub kraft_version: i16,
    /// The ids of the voters.
    pub voters: Vec<i32>,
}

/// The controller that a request targets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ControllerScope {
    /// The active controller, on any node.
    #[default]
    Cluster,
    /// The controller in this process. The client gets `NOT_CONTROLLER` if it is not active.
    Process,
}

/// The outcome of forwarding an envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ForwardOutcome {
    /// The response to the embedded request, including its header.
    Responded(SecretBytes),
    /// The controller accepts no envelopes from this node, for example because it is in the same
    /// process, or it could not authorize the client. The request was not applied.
    Declined,
    /// The controller failed to produce a response and may have applied the request. A retry would
    /// fail in the same way.
    Failed,
    /// No controller could be reached.
    Unreachable,
    /// The controller lost leadership or the connection broke. The request may have been applied.
    Unknown,
}

/// A link to the active controller.
pub trait ControllerLink: Debug + Send + Sync {
    /// Sends an already authorized request to the controller. Completes once the change is
    /// committed and, if visible to clients, applied to this node's image.
    ///
    /// With [`ControllerScope::Cluster`], retries across controller elections.
    fn send(
        &self,
        scope: ControllerScope,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>>;

    /// Makes one attempt to forward a client's `api` request to the active controller, which may
    /// have changed by the time a failure is returned. A response is returned once its effect is
    /// visible on this node. With `needs_authorizer`, a controller without one gets no envelope.
    fn deliver(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        needs_authorizer: bool,
        deadline: Instant,
    ) -> BoxFuture<'_, ForwardOutcome> {
        // The default suits a controller in this process.
        drop((api, envelope, needs_authorizer, deadline));
        Box::pin(async { ForwardOutcome::Declined })
    }

    /// The replication progress of the metadata log.
    fn describe_quorum(
        &self,
        scope: ControllerScope,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>>;

    /// The locally known quorum state.
    fn quorum_state(&self) -> QuorumState;

    /// Adds or removes a voter of the metadata quorum.
    fn change_voters(
        &self,
        scope: ControllerScope,
        change: VoterChange,
    ) -> BoxFuture<'_, Result<VoterChanged, ControllerUnavailable>> {
        // The default suits a link without a quorum.
        drop((scope, change));
        Box::pin(async { Err(ControllerUnavailable) })
    }

    /// Passes a peer's request to the metadata quorum of this process.
    fn peer(
        &self,
        request: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>>;
}
