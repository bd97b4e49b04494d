//! Errors of object stores.

use std::time::Duration;

use thiserror::Error;

/// A failed request. A write that failed may have taken effect, or may still do so.
#[derive(Clone, Debug, Error, PartialEq, Eq)]
pub enum StoreError {
    /// No object has this key.
    #[error("object {0} does not exist")]
    NotFound(String),
    /// The condition of a write to this key does not hold. If the client retried the request, the
    /// other writer may be its own first attempt.
    #[error("object {0} was changed by another writer")]
    Conflict(String),
    /// The deadline passed.
    #[error("the object store did not respond in {0:?}: check its endpoint and the network")]
    Timeout(Duration),
    /// The store rejected the credentials or the operation.
    #[error("the object store denied access: check the credentials and their permissions: {0}")]
    Denied(String),
    /// A write or deletion of this key through a read-only bucket.
    #[error("cannot change object {0}: the bucket is open read-only")]
    ReadOnly(String),
    /// The settings or the request are wrong, or the store lacks a required feature.
    #[error("{0}")]
    Invalid(String),
    /// Any other failure.
    #[error("object store request failed: {0}")]
    Unavailable(String),
}
