//! Controller access on behalf of a client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use barnabas_controller::Question;
use barnabas_quorum::QuorumView;
use barnabas_wire::ErrorCode;

use crate::audit::{self, Audit, Occasion};
use crate::controller_link::{
    ControllerHandle, ControllerUnavailable, VoterChange, VoterChanged, typed_response,
};

/// A flag set when a request fails to reach the active controller.
#[derive(Clone, Debug, Default)]
pub(super) struct Missed(Arc<AtomicBool>);

impl Missed {
    pub(super) fn is_so(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn note(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A controller handle that audits the changes made by a client's request.
#[derive(Debug)]
pub struct UserController<'a> {
    pub(super) occasion: Occasion<'a>,
    pub(super) audit: &'a Audit,
    pub(super) handle: ControllerHandle,
    pub(super) missed: &'a Missed,
}

impl UserController<'_> {
    /// As [`ControllerHandle::ask`].
    ///
    /// # Errors
    /// Fails if there is no active controller.
    pub async fn ask<Q: Question>(&self, typed: Q) -> Result<Q::Answer, ControllerUnavailable> {
        let request = typed.into();
        let change = audit::describe(&request);
        let response = self.handle.send(request).await.inspect_err(|_| self.missed.note())?;
        if let Some(change) = change {
            self.audit.changed(self.occasion, &change, &audit::errors(&response));
        }
        typed_response::<Q>(response)
    }

    /// As [`ControllerHandle::describe_quorum`].
    ///
    /// # Errors
    /// Fails if the quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<QuorumView, ControllerUnavailable> {
        self.handle.describe_quorum().await.inspect_err(|_| self.missed.note())
    }

    /// As [`ControllerHandle::change_voters`].
    ///
    /// # Errors
    /// Fails if the quorum has no leader.
    pub async fn change_voters(
        &self,
        change: VoterChange,
    ) -> Result<VoterChanged, ControllerUnavailable> {
        let voter = match &change {
            VoterChange::Add(request) => request.voter_id,
            VoterChange::Remove(request) => request.voter_id,
        };
        let result = self.handle.change_voters(change).await;
        if result.as_ref().map_or(true, VoterChanged::is_refusal) {
            self.missed.note();
        }
        let changed = result?;
        let error = (changed.code != ErrorCode::NONE).then(|| changed.code.to_string());
        let what = format!("voter {voter}");
        self.audit.changed(self.occasion, &what, error.as_deref().unwrap_or_default());
        Ok(changed)
    }
}
