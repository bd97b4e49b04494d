//! The audit log: logins, failed authentications, denied operations and changes.

mod request;

use std::fmt::Display;
use std::sync::Mutex;

use barnabas_net::{ConnectionContext, LogRateLimiter};
use barnabas_runtime::Unpoisoned;

use crate::access::{Operation, Principal, Requester, Resource};

pub(crate) use request::{describe, errors};

/// Maximum logged characters of a client-supplied name.
const NAME_MAX: usize = 256;
/// Maximum logged characters of the target of an HTTP request, which may list 20 partitions.
const TARGET_MAX: usize = 8_192;
/// Maximum logged characters of a reason, which may quote a certificate or token.
const REASON_MAX: usize = 512;
/// Authentication and TLS failures logged per address and window. Lower than for denials, because
/// unauthenticated clients can cause them.
const AUTH_FAILURES_MAX: u32 = 5;
/// A user's logins from one address are logged once in this time.
const LOGINS_WINDOW_MS: i64 = 600_000;
/// Denials logged per client and window.
const DENIALS_MAX: u32 = 20;
/// Changes logged per client and window.
const CHANGES_MAX: u32 = 1_000;

/// Logs denials and changes, without secrets. Entries over a client's rate limit are suppressed,
/// and its next entry reports their number.
#[derive(Debug)]
pub(crate) struct Audit {
    auth_failures: Mutex<LogRateLimiter>,
    logins: Mutex<LogRateLimiter>,
    denials: Mutex<LogRateLimiter>,
    changes: Mutex<LogRateLimiter>,
    /// Added to the denials of `User:ANONYMOUS`.
    pub anonymous_hint: Option<&'static str>,
}

/// The request fields common to all audit entries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AuditContext<'a> {
    pub requester: Requester<'a>,
    pub api: &'a str,
    /// Monotonic time, in milliseconds.
    pub now_ms: i64,
}

impl Default for Audit {
    fn default() -> Self {
        let limiter = |lines| Mutex::new(LogRateLimiter::new(lines));
        Self {
            auth_failures: limiter(AUTH_FAILURES_MAX),
            logins: Mutex::new(LogRateLimiter::new(1).with_window_ms(LOGINS_WINDOW_MS)),
            denials: limiter(DENIALS_MAX),
            changes: limiter(CHANGES_MAX),
            anonymous_hint: None,
        }
    }
}

impl Audit {
    /// Logs a failed authentication or TLS handshake. Omits the user name, which is sometimes a
    /// mistyped password.
    pub(crate) fn connection_rejected(
        &self,
        connection: &ConnectionContext,
        what: &str,
        reason: &dyn Display,
        now_ms: i64,
    ) {
        let address = connection.peer.ip().to_canonical();
        let admitted = self.auth_failures.lock().unpoisoned().admit(&address, now_ms);
        let Some(left_out) = admitted else { return };
        let error: String = reason.to_string().chars().take(REASON_MAX).collect();
        let listener = &connection.listener;
        tracing::info!(%address, %listener, error, left_out, "{what}");
    }

    /// Logs a successful authentication.
    pub(crate) fn logged_in(
        &self,
        connection: &ConnectionContext,
        principal: &Principal,
        mechanism: &str,
        now_ms: i64,
    ) {
        let (address, listener) = (connection.peer.ip().to_canonical(), &connection.listener);
        let client = (principal, address, listener, mechanism);
        let admitted = self.logins.lock().unpoisoned().admit(&client, now_ms);
        let Some(left_out) = admitted else { return };
        let principal = name(&principal.to_string());
        tracing::info!(principal, %address, %listener, mechanism, left_out, "logged in");
    }

    /// Logs a denied operation.
    pub(crate) fn denied(
        &self,
        context: AuditContext<'_>,
        operation: Operation,
        resource: Resource<'_>,
    ) {
        let AuditContext { requester, api, now_ms } = context;
        let client = (requester.principal, requester.address);
        let admitted = self.denials.lock().unpoisoned().admit(&client, now_ms);
        let Some(left_out) = admitted else { return };
        tracing::info!(
            principal = name(&requester.principal.to_string()),
            address = %requester.address.to_canonical(),
            client_id = name(requester.client_id.unwrap_or_default()),
            api,
            operation = ?operation,
            resource_type = ?resource.resource_type(),
            resource = name(resource.name()),
            hint = self.anonymous_hint.filter(|_| *requester.principal == Principal::anonymous()),
            left_out,
            "refused"
        );
    }

    /// Logs a deletion on this broker.
    pub(crate) fn deleted(&self, context: AuditContext<'_>, resource: &str) {
        self.changed(context, &name(resource), "");
    }

    /// Logs the changed parts of a resource on this broker, if any.
    pub(crate) fn changed_parts(
        &self,
        context: AuditContext<'_>,
        resource: &str,
        parts: impl Iterator<Item = String>,
    ) {
        let parts: Vec<String> = parts.collect();
        let Some(parts) = request::listed(&parts, |part| name(part)) else { return };
        self.changed(context, &format!("{}: {parts}", name(resource)), "");
    }

    /// Logs a change, with the errors of any parts that failed.
    pub(crate) fn changed(&self, context: AuditContext<'_>, what: &str, errors: &str) {
        let AuditContext { requester, api, now_ms } = context;
        let client = (requester.principal, requester.address);
        let admitted = self.changes.lock().unpoisoned().admit(&client, now_ms);
        let Some(left_out) = admitted else { return };
        tracing::info!(
            principal = name(&requester.principal.to_string()),
            address = %requester.address.to_canonical(),
            client_id = name(requester.client_id.unwrap_or_default()),
            api,
            what,
            errors,
            left_out,
            "changed"
        );
    }
}

/// Logs that a revocation has closed connections.
pub(crate) fn revoked(user: &str, connections: usize) {
    tracing::info!(principal = name(&format!("User:{user}")), connections, "revoked");
}

/// Logs that an idle transactional id was deleted to make room under a tenant's limit.
pub(crate) fn expired(tenant: &str, transactional_id: &str, idle_ms: i64) {
    tracing::info!(tenant, transactional_id = name(transactional_id), idle_ms, "expired");
}

/// Escapes and truncates a client-supplied name.
pub(crate) fn name(text: &str) -> String {
    escaped(text, NAME_MAX)
}

/// Escapes and truncates the description of what an HTTP request has changed.
pub(crate) fn target(text: &str) -> String {
    escaped(text, TARGET_MAX)
}

fn escaped(text: &str, chars_max: usize) -> String {
    let mut name: String = text.chars().take(chars_max).flat_map(char::escape_debug).collect();
    if text.chars().nth(chars_max).is_some() {
        name.push('…');
    }
    name
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn target_fits_offset_reset_and_is_bounded() {
        let reset = format!("{}-0 from {1} to {1}, ", "t".repeat(249), i64::MAX).repeat(20);
        assert_eq!(target(&reset), reset);
        assert!(target(&reset.repeat(2)).ends_with('…'));
    }
}
