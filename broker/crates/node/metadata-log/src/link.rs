//! The interface to the metadata thread.

use barnabas_controller::Request;
use barnabas_quorum::QuorumView;
use tokio::sync::mpsc::error::TrySendError;
use tokio::sync::{mpsc, oneshot};

use super::command::{Command, ControllerReply};
use super::thread::MetadataThread;

/// This node is not the active controller. The request may be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this node is not the active controller")]
pub struct NotController;

/// A handle for sending commands to the metadata thread.
#[derive(Clone, Debug)]
pub struct MetadataLink {
    commands: mpsc::Sender<Command>,
}

impl MetadataLink {
    /// Creates a link to `thread`.
    #[must_use]
    pub fn new(thread: &MetadataThread) -> Self {
        Self { commands: thread.commands.clone() }
    }

    /// Creates a link without a thread, for tests that handle the commands themselves.
    #[must_use]
    pub fn mock() -> (Self, mpsc::Receiver<Command>) {
        let (commands, receiver) = mpsc::channel(8);
        (Self { commands }, receiver)
    }

    /// Submits a request to the controller and waits until its records are committed.
    ///
    /// # Errors
    ///
    /// Fails if this node is not the active controller or loses leadership.
    pub async fn submit(&self, request: Request) -> Result<ControllerReply, NotController> {
        let (reply, response) = oneshot::channel();
        self.send(Command::Submit { request: Box::new(request), reply })?;
        response.await.map_err(|_| NotController)
    }

    /// Returns the replication status of the quorum.
    ///
    /// # Errors
    ///
    /// Fails if this node is not the leader.
    pub async fn describe_quorum(&self) -> Result<QuorumView, NotController> {
        let (reply, response) = oneshot::channel();
        self.send(Command::Describe { reply })?;
        response.await.map_err(|_| NotController)
    }

    /// Passes a peer's request to the quorum core.
    ///
    /// # Errors
    ///
    /// Fails if the thread has stopped or is overloaded.
    pub async fn peer(
        &self,
        request: barnabas_quorum::Request,
    ) -> Result<barnabas_quorum::Response, NotController> {
        let (reply, response) = oneshot::channel();
        self.send(Command::Peer { request, reply })?;
        response.await.map_err(|_| NotController)
    }

    /// Flushes the log and stops the thread.
    pub async fn shut_down(&self) {
        let (reply, done) = oneshot::channel();
        if self.commands.send(Command::Shutdown { reply }).await.is_ok() {
            // An error means that the thread has already stopped.
            let _ = done.await;
        }
    }

    fn send(&self, command: Command) -> Result<(), NotController> {
        self.commands.try_send(command).map_err(|error| {
            if matches!(error, TrySendError::Full(_)) {
                tracing::warn!("metadata thread queue is full; rejecting request");
            }
            NotController
        })
    }
}
