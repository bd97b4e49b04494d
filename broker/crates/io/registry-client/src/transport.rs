//! The connection to a registry.

use std::fmt::Debug;

use futures::future::BoxFuture;

use crate::error::RegistryError;
use crate::message::{Request, Response};

/// Delivers requests to a registry.
pub trait Transport: Debug + Send + Sync {
    /// Sends a request once. The client applies the timeout by dropping the future.
    fn send(&self, request: Request) -> BoxFuture<'_, Result<Response, RegistryError>>;
}
