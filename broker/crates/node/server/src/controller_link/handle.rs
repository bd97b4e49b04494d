//! The place of the way to the controller, which a node finds while it starts.

use std::sync::{Arc, OnceLock};

use barnabas_bugs::invariant;
use barnabas_controller::{Question, Request, Response};
use barnabas_quorum::QuorumView;

use super::{ControllerLink, ControllerUnavailable, Reach, VoterChange, VoterChanged};

/// The way to the active controller; set once, when there is one. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct ControllerHandle {
    link: Arc<OnceLock<Arc<dyn ControllerLink>>>,
    reach: Reach,
}

impl ControllerHandle {
    /// The same way, for requests to this controller.
    #[must_use]
    pub fn within(&self, reach: Reach) -> Self {
        Self { link: Arc::clone(&self.link), reach }
    }

    /// The way, if it is known.
    #[must_use]
    pub fn get(&self) -> Option<&Arc<dyn ControllerLink>> {
        self.link.get()
    }

    /// Sets the way.
    ///
    /// # Errors
    /// The new one, when there is one already.
    pub fn set(&self, link: Arc<dyn ControllerLink>) -> Result<(), Arc<dyn ControllerLink>> {
        self.link.set(link)
    }

    /// Asks the controller, on behalf of a principal that may ask this: see
    /// [`ControllerLink::ask`].
    ///
    /// # Errors
    /// When there is no active controller.
    pub async fn ask<Q: Question>(&self, question: Q) -> Result<Q::Answer, ControllerUnavailable> {
        answer::<Q>(self.send(question.into()).await?)
    }

    /// As [`ControllerHandle::ask`], for any request.
    ///
    /// # Errors
    /// When there is no active controller.
    pub async fn send(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        self.link()?.ask(self.reach, request).await
    }

    /// As [`ControllerLink::describe_quorum`].
    ///
    /// # Errors
    /// When the quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<QuorumView, ControllerUnavailable> {
        self.link()?.describe_quorum(self.reach).await
    }

    /// Adds or removes a voter of the metadata quorum, for a principal that may.
    ///
    /// # Errors
    /// When the quorum has no leader.
    pub async fn change_voters(
        &self,
        change: VoterChange,
    ) -> Result<VoterChanged, ControllerUnavailable> {
        self.link()?.change_voters(self.reach, change).await
    }

    fn link(&self) -> Result<&Arc<dyn ControllerLink>, ControllerUnavailable> {
        self.get().ok_or(ControllerUnavailable)
    }
}

/// The answer in a response. One to something else is a bug, and the client tries again.
pub(crate) fn answer<Q: Question>(response: Response) -> Result<Q::Answer, ControllerUnavailable> {
    let answer = Q::answer(response);
    if !invariant!(answer.is_some(), "the controller answers what it was not asked") {
        tracing::error!("a bug: the controller answers what it was not asked");
    }
    answer.ok_or(ControllerUnavailable)
}
