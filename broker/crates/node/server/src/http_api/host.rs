//! The users, audit log and metrics of an HTTP listener.

use std::cell::OnceCell;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use barnabas_http_api::{ApiKind, ListenerEvents, Method, StatusCode, UserStore};
use barnabas_net::ConnectionContext;
use barnabas_security::Principal;
use barnabas_security::sasl::{
    InvalidToken, Mechanism, ScramCredential, ScramMechanism, ScramUsers, Secret, Users,
};

use crate::api::ListenerUsers;
use crate::config::SaslListener;
use crate::node::Node;

#[derive(Debug)]
pub(super) struct ListenerHost {
    node: Arc<Node>,
    kind: ApiKind,
    sasl: Option<Arc<SaslListener>>,
    mechanisms: Vec<Mechanism>,
}

impl ListenerHost {
    pub(super) fn new(node: &Arc<Node>, kind: ApiKind, listener: &str) -> Self {
        let sasl = node.security.sasl.listeners.get(listener).cloned();
        let enabled = sasl.iter().flat_map(|sasl| sasl.mechanisms.iter());
        let mechanisms = enabled.map(|(mechanism, _)| *mechanism).collect();
        Self { node: Arc::clone(node), kind, sasl, mechanisms }
    }

    fn with_users<T>(&self, read: impl FnOnce(ListenerUsers<'_>) -> T) -> Option<T> {
        let (listener, image) = (self.sasl.as_ref()?, self.node.cluster.image.load());
        Some(read(ListenerUsers {
            listener,
            image: &image,
            node: &self.node,
            token_requester: OnceCell::new(),
        }))
    }

    fn audit(&self, connection: &ConnectionContext, what: &str, reason: &dyn Display) {
        let now_ms = self.node.clock.monotonic_ms();
        self.node.security.audit.connection_rejected(connection, what, reason, now_ms);
    }
}

impl UserStore for ListenerHost {
    fn mechanisms(&self, is_encrypted: bool) -> Option<&[Mechanism]> {
        let needs_tls = self.sasl.as_ref()?.is_encrypted;
        needs_tls.is_none_or(|needed| needed == is_encrypted).then_some(self.mechanisms.as_slice())
    }

    fn password(&self, user: &str) -> Option<&Secret> {
        self.sasl.as_ref()?.passwords.get(user)
    }

    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        self.with_users(|users| users.credential(mechanism, user))?
    }

    fn token_user(&self, token: &str) -> Result<Principal, InvalidToken> {
        let checked = self.with_users(|users| users.token(token));
        let token = checked.unwrap_or(Err(InvalidToken::Malformed))?;
        Ok(Principal::user(&token.user).with_groups(token.groups))
    }

    fn check_token_user(&self, user: &str) -> Result<(), InvalidToken> {
        let checked = self.with_users(|users| users.check_token_user(user));
        checked.unwrap_or(Err(InvalidToken::Malformed))
    }

    fn failure_delay(&self) -> Duration {
        self.node.security.sasl.failure_delay
    }
}

impl ListenerEvents for ListenerHost {
    fn connection_rejected(&self, connection: &ConnectionContext, reason: &dyn Display) {
        self.audit(connection, "HTTP connection rejected", reason);
        self.node.monitoring.metrics.http_apis.rejected(self.kind.name());
    }

    fn authentication_failed(&self, connection: &ConnectionContext, reason: &dyn Display) {
        self.audit(connection, "authentication failed", reason);
        self.node.monitoring.metrics.access.authenticated(self.kind.name(), false);
    }

    fn request_completed(&self, method: &Method, status: StatusCode, time: Duration) {
        let metrics = &self.node.monitoring.metrics.http_apis;
        metrics.completed(self.kind.name(), method.as_str(), status.as_str(), time);
    }
}
