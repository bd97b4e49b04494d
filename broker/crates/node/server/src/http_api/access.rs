//! ACLs, quotas and auditing for HTTP clients.

use std::sync::Arc;
use std::time::Duration;

use barnabas_http_api::{AccessControl, ApiKind, Caller, ConnectionMeter, Throttles};
use barnabas_net::ConnectionContext;

use super::meter::HttpMeter;
use crate::access::{Operation, Principal, QuotaHandles, Requester, Resource, Usage};
use crate::audit::{self, AuditContext};
use crate::node::Node;

pub(super) struct NodeAccess {
    pub node: Arc<Node>,
    pub kind: ApiKind,
    /// The Kafka listener whose security applies.
    pub listener: Arc<str>,
    pub throttles: Arc<Throttles>,
}

impl NodeAccess {
    fn requester<'a>(&self, caller: &'a Caller) -> Requester<'a> {
        let client_id = Some(self.kind.name());
        Requester { principal: caller.principal(), address: caller.address(), client_id }
    }

    fn audit_context<'a>(&self, caller: &'a Caller, api: &'a str) -> AuditContext<'a> {
        let now_ms = self.node.clock.monotonic_ms();
        AuditContext { requester: self.requester(caller), api, now_ms }
    }
}

impl AccessControl for NodeAccess {
    fn allows(&self, caller: &Caller, operation: Operation, resource: Resource<'_>) -> bool {
        self.node.security.authorizer.allows(self.requester(caller), operation, resource)
    }

    fn denies(&self, caller: &Caller, operation: Operation, resource: Resource<'_>) -> bool {
        self.node.security.authorizer.denies(self.requester(caller), operation, resource)
    }

    fn audit_denial(&self, caller: &Caller, operation: Operation, resource: Resource<'_>) {
        self.node.security.audit.denied(self.audit_context(caller, "HTTP"), operation, resource);
    }

    fn audit_change(&self, caller: &Caller, action: &str, target: &str) {
        let context = self.audit_context(caller, action);
        self.node.security.audit.changed(context, &audit::target(target), "");
    }

    fn charge(&self, caller: &Caller, busy: Duration) {
        let usage = Usage { busy, ..Usage::default() };
        let time = self.node.security.quotas.charge(
            self.requester(caller),
            usage,
            &QuotaHandles::default(),
        );
        if !time.is_zero() {
            self.node.monitoring.metrics.access.throttled(caller.principal().name(), time);
            self.node.monitoring.metrics.tenants.throttled(caller.principal().tenant(), time);
            self.throttles.extend(caller.principal(), time);
        }
    }

    fn identify(&self, principal: Principal) -> Principal {
        self.node.security.tenants.identify(principal)
    }

    fn revocation_number(&self, principal: &Principal) -> i64 {
        self.node.cluster.image.load().revocations.number(principal.name())
    }

    fn meter(&self, connection: &ConnectionContext) -> Arc<dyn ConnectionMeter> {
        Arc::new(HttpMeter::new(&self.node, self.kind, Arc::clone(&self.listener), connection))
    }
}

/// Omits the node, so that a logged [`Caller`] does not include the configuration.
impl std::fmt::Debug for NodeAccess {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("NodeAccess").field("kind", &self.kind).finish_non_exhaustive()
    }
}
