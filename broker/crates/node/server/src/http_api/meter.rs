//! Attributes an HTTP connection to the user of its latest request.

use std::sync::{Arc, Mutex};

use barnabas_http_api::{ApiError, ApiKind, ConnectionMeter};
use barnabas_metadata::image::{RevocationsImage, ScramImage};
use barnabas_net::ConnectionContext;
use barnabas_runtime::Unpoisoned;

use crate::access::{Principal, TenantMeter};
use crate::logins::{Identity, Proof, Registration};
use crate::node::Node;

pub(super) struct HttpMeter {
    node: Arc<Node>,
    kind: ApiKind,
    /// The Kafka listener whose security applies.
    listener: Arc<str>,
    connection: Arc<ConnectionContext>,
    tenant: TenantMeter,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The metadata from before the current request's credentials were checked.
    before: (RevocationsImage, ScramImage),
    registration: Option<Registration>,
    /// Bytes that arrived before the first request was admitted.
    early_bytes: u64,
}

impl HttpMeter {
    pub(super) fn new(
        node: &Arc<Node>,
        kind: ApiKind,
        listener: Arc<str>,
        connection: &ConnectionContext,
    ) -> Self {
        let (tenant, state) = (TenantMeter::new(&node.security.tenants), Mutex::default());
        let connection = Arc::new(connection.clone());
        Self { node: Arc::clone(node), kind, listener, connection, tenant, state }
    }

    /// Returns `None` if the connection itself is the identity.
    fn request_identity(&self, principal: &Principal, scram: &ScramImage) -> Option<Identity> {
        let salts: Vec<_> = scram.salts(principal.name()).cloned().collect();
        let mut listeners = self.node.security.sasl.listeners.values();
        let proof = match principal.name() {
            _ if *principal == self.connection.principal => return None,
            _ if !salts.is_empty() => Proof::Scram(salts),
            user if listeners.any(|it| it.passwords.contains_key(user)) => Proof::Configured,
            _ => Proof::Token(None),
        };
        Some(Identity { principal: principal.clone(), mechanism: "HTTP", proof })
    }
}

impl ConnectionMeter for HttpMeter {
    fn start_request(&self) {
        let image = self.node.cluster.image.load();
        self.state.lock().unpoisoned().before = (image.revocations.clone(), image.scram.clone());
    }

    fn admit(&self, principal: &Principal) -> Result<(), ApiError> {
        let mut state = self.state.lock().unpoisoned();
        let (revocations, scram) = std::mem::take(&mut state.before);
        let identity = self.request_identity(principal, &scram);
        let before = identity.as_ref().map(|_| &revocations);
        let identity = identity.unwrap_or_else(|| Identity::of(&self.connection));
        let current = state.registration.take().filter(|it| *it.login.user == *principal.name());
        let registration = match current {
            Some(current) => {
                *current.login.identity() = identity;
                current
            }
            None => self.node.log_in(&self.connection, &self.listener, identity, before).map_err(
                |error| ApiError::new(40101, format!("Authentication failed: {error}.")),
            )?,
        };
        let now_ms = self.node.clock.monotonic_ms();
        registration.login.record_request(self.kind.name().as_bytes(), now_ms);
        registration.login.record_received(std::mem::take(&mut state.early_bytes));
        state.registration = Some(registration);
        drop(state);
        self.tenant.admit(principal)
    }

    fn record_received(&self, bytes: u64) {
        match &mut *self.state.lock().unpoisoned() {
            State { registration: Some(it), .. } => it.login.record_received(bytes),
            State { early_bytes, .. } => *early_bytes += bytes,
        }
        self.tenant.record_received(bytes);
    }

    fn record_sent(&self, bytes: u64) {
        if let Some(registration) = &self.state.lock().unpoisoned().registration {
            registration.login.record_sent(bytes);
        }
        self.tenant.record_sent(bytes);
    }
}
