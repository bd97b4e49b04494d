//! The identity and permissions of an HTTP client.

use std::fmt::Debug;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;

use barnabas_net::ConnectionContext;
use barnabas_security::{Operation, Principal, Resource};

use crate::meter::ConnectionMeter;

/// The ACLs, audit log and quotas that apply to callers.
pub trait AccessControl: Debug + Send + Sync {
    /// Whether the ACLs allow the operation.
    fn allows(&self, caller: &Caller, operation: Operation, resource: Resource<'_>) -> bool;

    /// Whether a Deny ACL applies. By default, whatever is not allowed counts as denied.
    fn denies(&self, caller: &Caller, operation: Operation, resource: Resource<'_>) -> bool {
        !self.allows(caller, operation, resource)
    }

    /// Records a denial in the audit log.
    fn audit_denial(&self, _caller: &Caller, _operation: Operation, _resource: Resource<'_>) {}

    /// See [`Caller::audit_change`].
    fn audit_change(&self, _caller: &Caller, _action: &str, _target: &str) {}

    /// See [`Caller::charge`].
    fn charge(&self, _caller: &Caller, _busy: Duration) {}

    /// A number that rises when the user is revoked.
    fn revocation_number(&self, _principal: &Principal) -> i64 {
        0
    }

    /// Sets the tenant of a principal.
    fn identify(&self, principal: Principal) -> Principal {
        principal
    }

    /// Creates the meter of a new connection.
    fn meter(&self, _connection: &ConnectionContext) -> Arc<dyn ConnectionMeter> {
        Arc::new(())
    }
}

/// The authenticated sender of a request. Cheap to clone; always reflects the current ACLs.
#[derive(Clone, Debug)]
pub struct Caller {
    principal: Principal,
    address: IpAddr,
    /// See [`AccessControl::revocation_number`].
    number: i64,
    /// `None` for a broker.
    access: Option<Arc<dyn AccessControl>>,
}

impl Caller {
    /// A client that is subject to `access`.
    #[must_use]
    pub fn new(principal: Principal, address: IpAddr, access: Arc<dyn AccessControl>) -> Self {
        let number = access.revocation_number(&principal);
        Self { principal: access.identify(principal), address, number, access: Some(access) }
    }

    /// A broker that calls an API on its own behalf, without ACLs or quotas. No HTTP client can
    /// become this caller.
    #[must_use]
    pub fn broker() -> Self {
        let address = Ipv4Addr::UNSPECIFIED.into();
        Self { principal: Principal::anonymous(), address, number: 0, access: None }
    }

    /// Whether this is [`Caller::broker`], on this node or forwarded from another.
    #[must_use]
    pub fn is_broker(&self) -> bool {
        self.access.is_none()
    }

    /// The principal, as on the Kafka listener.
    #[must_use]
    pub fn principal(&self) -> &Principal {
        &self.principal
    }

    /// The IP address of the HTTP client.
    #[must_use]
    pub fn address(&self) -> IpAddr {
        self.address
    }

    /// Authorizes `operation` on `resource` and audits a denial.
    #[must_use]
    pub fn is_allowed(&self, operation: Operation, resource: Resource<'_>) -> bool {
        let is_allowed = self.is_allowed_unaudited(operation, resource);
        if let (false, Some(access)) = (is_allowed, &self.access) {
            access.audit_denial(self, operation, resource);
        }
        is_allowed
    }

    /// Authorizes without auditing, for checks that only filter a response.
    #[must_use]
    pub fn is_allowed_unaudited(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.access.as_ref().is_none_or(|access| access.allows(self, operation, resource))
    }

    /// Whether a Deny ACL applies, which also overrides implied access. Not audited.
    #[must_use]
    pub fn is_denied(&self, operation: Operation, resource: Resource<'_>) -> bool {
        self.access.as_ref().is_some_and(|access| access.denies(self, operation, resource))
    }

    /// Whether the user has been revoked since this caller was admitted.
    #[must_use]
    pub fn is_revoked(&self) -> bool {
        self.access.as_ref().is_some_and(|it| it.revocation_number(&self.principal) > self.number)
    }

    /// Records a completed change in the audit log, such as `DeleteSubject` of `orders-value`.
    pub fn audit_change(&self, action: &str, target: &str) {
        if let Some(access) = &self.access {
            access.audit_change(self, action, target);
        }
    }

    /// Charges work on another thread to the caller's `request_percentage` quota. The listener
    /// already charges the time spent in [`Api::handle`](crate::Api::handle).
    pub fn charge(&self, busy: Duration) {
        if let Some(access) = &self.access {
            access.charge(self, busy);
        }
    }
}
