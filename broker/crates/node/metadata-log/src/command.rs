//! What the metadata thread is asked, and what it answers.

use barnabas_controller::{Request, Response};
use barnabas_quorum::{Event, QuorumView};
use tokio::sync::oneshot;

/// The answer of the controller, and the offset from which an image shows its effect.
#[derive(Clone, Debug)]
pub struct ControllerAnswer {
    /// The controller's response to the request.
    pub response: Response,
    /// An image that ends at or above has the effect.
    pub end_offset: i64,
}

/// What the thread can be asked to do. A reply that is dropped means: not the controller.
#[derive(Debug)]
pub enum Command {
    /// Submits a request to the controller.
    Ask {
        /// The decoded request.
        request: Box<Request>,
        /// Receives the result.
        reply: oneshot::Sender<ControllerAnswer>,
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
    /// A peer answered a request of this node, or did not.
    Answered(Event),
    /// Stops the thread.
    Shutdown {
        /// Receives the result.
        reply: oneshot::Sender<()>,
    },
}
