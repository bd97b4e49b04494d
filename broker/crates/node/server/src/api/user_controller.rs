//! Controller access on behalf of a client.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use barnabas_controller::{Request, TypedRequest};
use barnabas_quorum::QuorumView;
use barnabas_wire::ErrorCode;

use crate::audit::{self, Audit, AuditContext};
use crate::controller_link::{
    ControllerHandle, ControllerUnavailable, VoterChange, VoterChanged, typed_response,
};

/// A flag set when a request fails to reach the active controller.
#[derive(Clone, Debug, Default)]
pub(super) struct NotControllerFlag(Arc<AtomicBool>);

impl NotControllerFlag {
    pub(super) fn is_set(&self) -> bool {
        self.0.load(Ordering::Relaxed)
    }

    fn set(&self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// A controller handle that audits the changes made by a client's request.
#[derive(Debug)]
pub struct UserController<'a> {
    pub(super) context: AuditContext<'a>,
    pub(super) audit: &'a Audit,
    pub(super) handle: ControllerHandle,
    pub(super) missed: &'a NotControllerFlag,
}

impl UserController<'_> {
    /// As [`ControllerHandle::call`].
    ///
    /// # Errors
    /// Fails if there is no active controller.
    pub async fn call<Q: TypedRequest>(
        &self,
        typed: Q,
    ) -> Result<Q::Response, ControllerUnavailable> {
        let request = typed.into();
        let change = audit::describe(&request);
        self.send::<Q>(request, change).await
    }

    /// Like [`Self::call`], but the audit log describes `audited`.
    pub(super) async fn call_audited_as<Q: TypedRequest>(
        &self,
        typed: Q,
        audited: Q,
    ) -> Result<Q::Response, ControllerUnavailable> {
        let change = audit::describe(&audited.into());
        self.send::<Q>(typed.into(), change).await
    }

    async fn send<Q: TypedRequest>(
        &self,
        request: Request,
        change: Option<String>,
    ) -> Result<Q::Response, ControllerUnavailable> {
        let response = self.handle.send(request).await.inspect_err(|_| self.missed.set())?;
        if let Some(change) = change {
            self.audit.changed(self.context, &change, &audit::errors(&response));
        }
        typed_response::<Q>(response)
    }

    /// As [`ControllerHandle::describe_quorum`].
    ///
    /// # Errors
    /// Fails if the quorum has no leader.
    pub async fn describe_quorum(&self) -> Result<QuorumView, ControllerUnavailable> {
        self.handle.describe_quorum().await.inspect_err(|_| self.missed.set())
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
        if result.as_ref().map_or(true, VoterChanged::is_not_leader) {
            self.missed.set();
        }
        let changed = result?;
        let error = (changed.code != ErrorCode::NONE).then(|| changed.code.to_string());
        let what = format!("voter {voter}");
        self.audit.changed(self.context, &what, error.as_deref().unwrap_or_default());
        Ok(changed)
    }
}
