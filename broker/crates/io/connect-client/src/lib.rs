//! Client for the REST API of Apache Kafka Connect.
//!
//! [`ConnectClient`] has the API calls, and sends them through a [`Transport`]. [`HttpTransport`]
//! speaks HTTP/1.1 over any `Dialer`, which supplies mTLS or a tunnel.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod client;
mod error;
mod http;
mod model;
mod transport;

pub use client::ConnectClient;
pub use error::ConnectError;
pub use http::HttpTransport;
pub use hyper::{Method, StatusCode};
pub use model::{
    Config, Connector, ConnectorOffset, ConnectorPlugin, InstanceStatus, State, ValidatedField,
};
pub use transport::{Request, Response, Transport};

#[cfg(test)]
mod tests;
