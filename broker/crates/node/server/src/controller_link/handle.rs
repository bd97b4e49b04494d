//! A handle to the controller link, which is set during startup.

use std::sync::{Arc, OnceLock};

use barnabas_bugs::invariant;
use barnabas_controller::{Request, Response, TypedRequest};
use barnabas_quorum::QuorumView;

use super::{ControllerLink, ControllerScope, ControllerUnavailable, VoterChange, VoterChanged};

/// A shared, set-once link to the active controller.
#[derive(Clone, Debug, Default)]
pub struct ControllerHandle {
    link: Arc<OnceLock<Arc<dyn ControllerLink>>>,
    scope: ControllerScope,
}

impl ControllerHandle {
    /// Returns a handle to the same link with another scope.
    #[must_use]
    pub fn within(&self, scope: ControllerScope) -> Self {
        Self { link: Arc::clone(&self.link), scope }
    }

    /// The link, if it has been set.
    #[must_use]
    pub fn get(&self) -> Option<&Arc<dyn ControllerLink>> {
        self.link.get()
    }

    /// Sets the link.
    ///
    /// # Errors
    ///
    /// Returns `link` if a link is already set.
    pub fn set(&self, link: Arc<dyn ControllerLink>) -> Result<(), Arc<dyn ControllerLink>> {
        self.link.set(link)
    }

    /// Sends an already authorized request: see [`ControllerLink::send`].
    ///
    /// # Errors
    ///
    /// Fails if there is no active controller.
    pub async fn call<Q: TypedRequest>(
        &self,
        request: Q,
    ) -> Result<Q::Response, ControllerUnavailable> {
        typed_response::<Q>(self.send(request.into()).await?)
    }

    /// As [`ControllerHandle::call`], for any request.
    ///
    /// # Errors
    /// Fails if there is no active controller.
    pub async fn send(&self, request: Request) -> Result<Response, ControllerUnavailable> {
        self.link()?.send(self.scope, request).await
    }

    /// As [`ControllerLink::describe_quorum`].
    ///
    /// # Errors
    /// Fails if the quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<QuorumView, ControllerUnavailable> {
        self.link()?.describe_quorum(self.scope).await
    }

    /// Adds or removes a quorum voter. The caller must authorize the change.
    ///
    /// # Errors
    ///
    /// Fails if the quorum has no leader.
    pub async fn change_voters(
        &self,
        change: VoterChange,
    ) -> Result<VoterChanged, ControllerUnavailable> {
        self.link()?.change_voters(self.scope, change).await
    }

    fn link(&self) -> Result<&Arc<dyn ControllerLink>, ControllerUnavailable> {
        self.get().ok_or(ControllerUnavailable)
    }
}

/// Extracts the typed response. A type mismatch is a bug, reported to the client as retriable.
pub(crate) fn typed_response<Q: TypedRequest>(
    response: Response,
) -> Result<Q::Response, ControllerUnavailable> {
    let typed = Q::extract_response(response);
    if !invariant!(typed.is_some(), "the controller response does not match the request") {
        tracing::error!("bug: the controller response does not match the request");
    }
    typed.ok_or(ControllerUnavailable)
}
