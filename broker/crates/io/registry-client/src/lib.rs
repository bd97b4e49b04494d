//! HTTP client for Confluent-compatible schema registries.
//!
//! [`RegistryClient`] has the API calls, and sends them through a [`Transport`]. [`HttpTransport`]
//! speaks HTTP/1.1 over any `Dialer`, which supplies TLS, mTLS or a tunnel.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod cache;
mod client;
mod credentials;
mod error;
mod http;
mod message;
mod model;
mod queries;
mod transport;
mod url;

pub use cache::{SchemaCache, parse};
pub use client::RegistryClient;
pub use credentials::Credentials;
pub use error::RegistryError;
pub use http::HttpTransport;
pub use hyper::{Method, StatusCode};
pub use message::{MEDIA_TYPE, Request, Response};
pub use model::{
    Compatibility, Dependency, Reference, SchemaContent, SubjectConfig, SubjectVersion, Version,
    VersionName,
};
pub use queries::{Setting, some_latest_versions};
pub use transport::Transport;
pub use url::RegistryUrl;

#[cfg(test)]
mod tests;
