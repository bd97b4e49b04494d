//! Sends requests to a given broker or to any bootstrap broker.

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::Dialer;
use barnabas_wire::{Message, Request, VersionRange};
use tokio::time::Instant;

use super::config::{ClientConfig, ConnectionMode};
use super::error::{ClientError, ConnectionError, Result};
use super::metadata::LeaderCache;
use super::recorder::ErrorRecorder;
use super::sequences::Producers;
use super::serial::SerialConnection;
use crate::link::LinkOptions;
use crate::peers::FRAME_MAX;
use crate::setup::Connector;
use crate::versions::stable_versions;
use crate::{ExclusiveConnection, PeerAddress, PeerError, Peers};

/// A client for one Kafka cluster. Connections are opened on first use.
pub struct Client {
    pub(super) config: ClientConfig,
    pub(super) leaders: Mutex<LeaderCache>,
    pub(super) producers: Box<Producers>,
    throttled_until: Mutex<Option<Instant>>,
    bootstrap: Vec<PeerAddress>,
    connections: Connections,
    errors: Arc<ErrorRecorder>,
}

enum Connections {
    PerBroker(Peers),
    BootstrapOnly(SerialConnection),
}

impl Client {
    /// Creates a client. `dialer` provides TLS and SASL, if the listener requires them.
    #[must_use]
    pub fn new(dialer: Arc<dyn Dialer>, config: ClientConfig) -> Self {
        let errors = Arc::new(ErrorRecorder::new(dialer));
        let dialer: Arc<dyn Dialer> = errors.clone();
        let (software, budget) = (config.client_id, config.budget.clone());
        let options = LinkOptions { software, max_frame: FRAME_MAX, budget };
        let connections = match config.mode {
            ConnectionMode::PerBroker => {
                let peers = Peers::new(dialer, config.client_id.to_owned()).with_options(options);
                Connections::PerBroker(peers.with_setup_timeout(config.connect_timeout))
            }
            ConnectionMode::BootstrapOnly => {
                let connection = SerialConnection::new(dialer, options, config.connect_timeout);
                Connections::BootstrapOnly(connection)
            }
        };
        let bootstrap = (1_i32..)
            .zip(config.bootstrap.clone())
            .map(|(number, (host, port))| PeerAddress { id: -number, host, port })
            .collect();
        Self {
            config,
            leaders: Mutex::default(),
            producers: Box::default(),
            throttled_until: Mutex::default(),
            bootstrap,
            connections,
            errors,
        }
    }

    /// Overrides [`ClientConfig::operation_timeout_ms`].
    #[must_use]
    pub fn with_operation_timeout_ms(mut self, timeout_ms: i32) -> Self {
        self.config.operation_timeout_ms = timeout_ms;
        self
    }

    /// The bootstrap addresses, in the order in which they are tried.
    #[must_use]
    pub fn bootstrap(&self) -> &[PeerAddress] {
        &self.bootstrap
    }

    /// The time at which the longest quota throttle reported so far ends (KIP-219). The client does
    /// not wait for it: the broker delays requests that are sent earlier.
    #[must_use]
    pub fn throttled_until(&self) -> Option<Instant> {
        *self.throttled_until.lock().unpoisoned()
    }

    /// Sends a request to a broker, using the highest common version.
    pub async fn send<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        request: R,
    ) -> Result<R::Response> {
        let VersionRange { min, max } = stable_versions(R::KEY);
        self.send_in(to, min, max, request).await
    }

    /// Sends a request to a broker, using a version from `min` to `max`.
    pub async fn send_in<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        min: i16,
        max: i16,
        request: R,
    ) -> Result<R::Response> {
        let versions = VersionRange { min, max };
        self.send_with_timeout(to, versions, request, self.config.request_timeout).await
    }

    /// Like [`Client::send_in`], but overrides the request timeout.
    pub async fn send_with_timeout<R: Request + Send + 'static>(
        &self,
        to: &PeerAddress,
        versions: VersionRange,
        request: R,
        timeout: Duration,
    ) -> Result<R::Response> {
        let (to, response) = match &self.connections {
            Connections::PerBroker(peers) => {
                (to, peers.call_in(to, versions, request, timeout).await)
            }
            Connections::BootstrapOnly(connection) => {
                let to = self.bootstrap.first().ok_or(ClientError::NoBootstrap)?;
                (to, Box::pin(connection.call(to, versions, &request, timeout)).await)
            }
        };
        let response = response.map_err(|error| self.classify(to, error, timeout))?;
        if let Some(throttle_ms @ 1..) = response.throttle_time_ms() {
            let end = Instant::now() + Duration::from_millis(throttle_ms.unsigned_abs().into());
            let mut until = self.throttled_until.lock().unpoisoned();
            *until = (*until).max(Some(end));
        }
        Ok(response)
    }

    /// Sends a request to the first reachable bootstrap broker.
    pub(super) async fn send_to_any<R: Request + Clone + Send + 'static>(
        &self,
        versions: VersionRange,
        request: R,
    ) -> Result<R::Response> {
        let mut last_error = ClientError::NoBootstrap;
        for to in &self.bootstrap {
            match self.send_in(to, versions.min, versions.max, request.clone()).await {
                Err(error @ ClientError::Unreachable(_)) => last_error = error,
                response => return response,
            }
        }
        Err(last_error)
    }

    /// Closes the bootstrap connections once they are idle, so that the next request dials again.
    pub async fn rebootstrap(&self) {
        match &self.connections {
            Connections::PerBroker(peers) => {
                self.bootstrap.iter().for_each(|broker| peers.close(broker.id));
            }
            Connections::BootstrapOnly(connection) => connection.close().await,
        }
    }

    /// Creates a separate connection to a broker, for long polls. The connection mode does not
    /// apply to it.
    #[must_use]
    pub fn exclusive(&self, to: &PeerAddress) -> ExclusiveConnection {
        let (software, setup) = (self.config.client_id, self.config.connect_timeout);
        let budget = self.config.budget.clone();
        let options = LinkOptions { software, max_frame: FRAME_MAX, budget };
        let connector = Connector::new(self.errors.clone(), to.clone(), options, setup);
        ExclusiveConnection::with_connector(connector, software.to_owned(), setup)
    }

    /// Adds the address and the underlying cause to the error of a request sent with `timeout`.
    #[must_use]
    pub fn classify(&self, to: &PeerAddress, kind: PeerError, timeout: Duration) -> ClientError {
        let address = || format!("{}:{}", to.host, to.port);
        let security_protocol = self.config.security_protocol;
        let error =
            |source| ConnectionError { address: address(), security_protocol, kind, source };
        let recorded = self.errors.last(&to.host, to.port);
        match kind {
            PeerError::Unsupported(key) => ClientError::Unsupported { address: address(), key },
            PeerError::Unreachable(_) => ClientError::Unreachable(error(recorded)),
            // Any timeout other than the request's own expired during connection setup.
            PeerError::Timeout(limit) if limit != timeout => ClientError::Unreachable(error(None)),
            PeerError::Disconnected | PeerError::Frame(_) => {
                ClientError::NoResponse(error(recorded))
            }
            _ => ClientError::NoResponse(error(None)),
        }
    }
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("config", &self.config).finish_non_exhaustive()
    }
}
