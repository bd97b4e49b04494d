//! Client configuration.

use std::time::Duration;

use barnabas_security::SecurityProtocol;

use crate::ResponseBudget;

/// The configuration of a [`Client`](super::Client).
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `client.id`, also sent as the client software name (KIP-511).
    pub client_id: &'static str,
    /// The hosts and ports of the bootstrap brokers, tried in order.
    pub bootstrap: Vec<(String, u16)>,
    /// Selects the brokers to connect to.
    pub mode: ConnectionMode,
    /// The protocol that the dialer implements. Only reported in errors.
    pub security_protocol: SecurityProtocol,
    /// The timeout for opening a connection, including TLS and SASL.
    pub connect_timeout: Duration,
    /// The timeout for a response. Must exceed the other two timeouts.
    pub request_timeout: Duration,
    /// The broker-side timeout in Produce, ListOffsets and admin requests.
    pub operation_timeout_ms: i32,
    /// Limits the memory of responses. Without a budget, each may have up to 100 MiB.
    pub budget: Option<ResponseBudget>,
}

/// How a client connects to the brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionMode {
    /// One pipelined connection per broker. The request timeout restarts whenever data arrives.
    PerBroker,
    /// All requests go to the first bootstrap address, one at a time, and advertised addresses are
    /// never dialed. The request timeout bounds the whole exchange, and cancelling a request closes
    /// the connection. Suits admin requests to untrusted KRaft clusters.
    BootstrapOnly,
}

impl ClientConfig {
    /// Creates a configuration with default timeouts.
    #[must_use]
    pub fn new(client_id: &'static str, bootstrap: Vec<(String, u16)>) -> Self {
        Self {
            client_id,
            bootstrap,
            mode: ConnectionMode::PerBroker,
            security_protocol: SecurityProtocol::Plaintext,
            connect_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            operation_timeout_ms: 20_000,
            budget: None,
        }
    }
}
