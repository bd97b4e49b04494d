//! The interfaces of an API that browsers sign in to.

use std::fmt::Debug;
use std::net::IpAddr;

use barnabas_security::Principal;
use futures::future::BoxFuture;

use crate::{ApiError, ApiRequest, ApiResponse};

/// Replaces a listener's origin checks and its Basic and Bearer authentication.
pub trait SessionLayer: Debug + Send + Sync {
    /// Checks a request before its body is read. Returns the principal to call the API as, or
    /// `None` for a request that [`SessionLayer::serve`] handles.
    ///
    /// # Errors
    ///
    /// The response to a rejected request.
    fn admit(
        &self,
        visitor: &dyn Visitor,
        request: &ApiRequest,
    ) -> Result<Option<Principal>, ApiError>;

    /// Handles a request that needs no session. The future is dropped if the client disconnects.
    fn serve<'a>(
        &'a self,
        visitor: &'a dyn Visitor,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, ApiResponse>;

    /// Amends every response, including the listener's own errors.
    fn finish(&self, response: &mut ApiResponse);
}

/// A client connection, with the users and the audit log of its listener.
pub trait Visitor: Send + Sync {
    /// The address of the client or its proxy.
    fn address(&self) -> IpAddr;

    /// Whether PLAIN or SCRAM is enabled.
    fn accepts_passwords(&self) -> bool;

    /// Verifies a password as Basic authentication does: a failure is audited and delayed.
    fn verify_password<'a>(
        &'a self,
        user: &'a str,
        password: &'a str,
    ) -> BoxFuture<'a, Result<Principal, ApiError>>;

    /// The secrets that a user's password is verified against. Empty for an unknown user.
    fn stored_credentials(&self, user: &str) -> Vec<Vec<u8>>;

    /// Records a completed action in the audit log.
    fn audit(&self, principal: Principal, action: &str, target: &str);

    /// Records a failed authentication in the audit log and the metrics.
    fn audit_failure(&self, reason: &str);
}

/// Identifies a session without revealing its user or granting access to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SessionRef {
    /// A keyed hash of the user name, as 32 hex digits.
    pub user: String,
    /// A random id, as 32 hex digits.
    pub id: String,
    /// Unix time of the sign-in.
    pub issued_ms: i64,
    /// Unix time from which no broker accepts the session.
    pub expires_ms: i64,
}

/// The sessions that were signed out, shared by all brokers.
pub trait Revocations: Debug + Send + Sync {
    /// Why this broker may have missed sign-outs and password changes, if it knows of a reason.
    fn staleness(&self) -> Option<&'static str>;

    /// Whether the session was signed out.
    fn is_revoked(&self, session: &SessionRef) -> bool;

    /// Ends the session durably, or returns the cause of the failure.
    fn revoke<'a>(&'a self, session: &'a SessionRef) -> BoxFuture<'a, Result<(), String>>;
}
