//! The connection to a worker.

use std::fmt::Debug;

use bytes::Bytes;
use futures::future::BoxFuture;
use hyper::{Method, StatusCode};

use crate::error::ConnectError;

/// Delivers requests to a worker.
pub trait Transport: Debug + Send + Sync {
    /// Sends a request once. The client applies the timeout by dropping the future.
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, ConnectError>>;
}

/// A request.
#[derive(Clone, Debug)]
pub struct Request {
    /// The method.
    pub method: Method,
    /// The percent-encoded path and query.
    pub target: String,
    /// JSON, or empty.
    pub body: Bytes,
    /// The maximum size of the response body.
    pub response_bytes_max: usize,
}

/// A complete response.
#[derive(Clone, Debug)]
pub struct Response {
    /// The status.
    pub status: StatusCode,
    /// The body.
    pub body: Bytes,
}
