//! The seam to the controller: what handlers ask it, whether it runs in this process or not.

mod cluster;
mod forward;
mod handle;
mod quorum_view;
mod remote;
mod voters;

pub use cluster::ClusterController;
pub use handle::ControllerHandle;
pub(crate) use handle::answer;
pub(crate) use voters::add_voter_wait;
pub use voters::{VoterChange, VoterChanged};

use std::fmt::Debug;

use barnabas_controller::{Request, Response};
use barnabas_quorum::QuorumView;
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::{ApiKey, SecretBytes};
use futures::future::BoxFuture;
use tokio::time::Instant;

/// The active controller cannot be reached: worth another try.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("no controller is active")]
pub struct ControllerUnavailable;

/// What a node knows of the metadata quorum.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumState {
    /// The active controller, if one is known.
    pub leader: Option<i32>,
    /// The level of `kraft.version`.
    pub kraft_version: i16,
}

/// Which controller a request is for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Reach {
    /// The active one, wherever it runs.
    #[default]
    Cluster,
    /// That of this process: the client takes it for the active one, and gets `NOT_CONTROLLER` if
    /// it is not.
    Process,
}

/// What became of an envelope.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// The controller has answered the request inside: with these bytes, header included.
    Answered(SecretBytes),
    /// The controller takes no envelopes from this node. It runs in the same process, say, or is of
    /// an earlier release. Nothing has been done.
    Declined,
    /// The controller has no answer to the request inside, and may have acted on it. Another
    /// attempt would fail in the same way.
    Failed,
    /// No controller could be reached.
    Unanswered,
    /// It is not the active controller any more, or the connection broke: it may have acted on the
    /// request.
    Unknown,
}

/// A way to the active controller.
pub trait ControllerLink: Debug + Send + Sync {
    /// Asks the active controller, on behalf of a principal that may ask this. The answer comes
    /// when what it says is committed and, if clients look for its effect, in this node's image.
    ///
    /// Within the cluster, it retries while no controller is active, or another one becomes it.
    fn ask(
        &self,
        reach: Reach,
        request: Request,
    ) -> BoxFuture<'_, Result<Response, ControllerUnavailable>>;

    /// Hands the request of a client, which is for `api`, to the active controller. It is tried
    /// once, and where that fails, on return there may be another controller. An answer comes when
    /// clients can see its effect at this node.
    fn deliver(
        &self,
        api: ApiKey,
        envelope: EnvelopeRequest,
        deadline: Instant,
    ) -> BoxFuture<'_, Delivery> {
        // A link to a controller in this process.
        drop((api, envelope, deadline));
        Box::pin(async { Delivery::Declined })
    }

    /// How far the replicas of the metadata log are.
    fn describe_quorum(
        &self,
        reach: Reach,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>>;

    /// What this node knows of the quorum without asking.
    fn quorum_state(&self) -> QuorumState;

    /// Adds or removes a voter of the metadata quorum.
    fn change_voters(
        &self,
        reach: Reach,
        change: VoterChange,
    ) -> BoxFuture<'_, Result<VoterChanged, ControllerUnavailable>> {
        // A link without a quorum behind it.
        drop((reach, change));
        Box::pin(async { Err(ControllerUnavailable) })
    }

    /// Hands a request of another member to the metadata quorum of this process.
    fn peer(
        &self,
        request: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>>;
}
