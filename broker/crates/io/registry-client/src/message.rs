//! Buffered requests and responses.

use std::time::Duration;

use bytes::Bytes;
use hyper::{Method, StatusCode};

/// The media type of request and response bodies.
pub const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// A request, relative to the registry's base URL.
#[derive(Clone, Debug)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// Percent-encoded, with a leading slash.
    pub path: String,
    /// Percent-encoded, without the question mark.
    pub query: String,
    /// JSON, or empty.
    pub body: Bytes,
}

/// A complete response.
#[derive(Clone, Debug)]
pub struct Response {
    /// The status.
    pub status: StatusCode,
    /// The `Retry-After` header.
    pub retry_after: Option<Duration>,
    /// The body.
    pub body: Bytes,
}
