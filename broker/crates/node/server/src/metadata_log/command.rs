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
pub(crate) enum Command {
    Ask {
        request: Box<Request>,
        reply: oneshot::Sender<ControllerAnswer>,
    },
    Describe {
        reply: oneshot::Sender<QuorumView>,
    },
    Peer {
        request: barnabas_quorum::Request,
        reply: oneshot::Sender<barnabas_quorum::Response>,
    },
    /// A peer answered a request of this node, or did not.
    Answered(Event),
    Shutdown {
        reply: oneshot::Sender<()>,
    },
}
