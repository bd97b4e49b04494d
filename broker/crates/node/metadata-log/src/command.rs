//! Commands for the metadata thread, and their replies.

use barnabas_controller::{Request, Response};
use barnabas_quorum::{Event, QuorumView};
use tokio::sync::oneshot;

/// A controller response and the offset at which the request takes effect.
#[derive(Clone, Debug)]
pub struct ControllerReply {
    /// The controller's response to the request.
    pub response: Response,
    /// Images that end at or after this offset reflect the request.
    pub end_offset: i64,
}

/// A command for the metadata thread. A dropped reply sender means that this node is not the active
/// controller.
#[derive(Debug)]
pub enum Command {
    /// Submits a request to the controller.
    Submit {
        /// The decoded request.
        request: Box<Request>,
        /// Receives the result.
        reply: oneshot::Sender<ControllerReply>,
    },
    /// Describes the quorum.
    Describe {
        /// Receives the result.
        reply: oneshot::Sender<QuorumView>,
    },
    /// Handles a request from another quorum member.
    Peer {
        /// The decoded request.
        request: barnabas_quorum::Request,
        /// Receives the result.
        reply: oneshot::Sender<barnabas_quorum::Response>,
    },
    /// Reports the outcome of a request to a peer.
    PeerEvent(Event),
    /// Stops the thread.
    Shutdown {
        /// Receives the result.
        reply: oneshot::Sender<()>,
    },
}
