//! Configurable limits.

use std::time::Duration;

/// The `http.api.*` limits, which apply to each API separately.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HttpLimits {
    /// `http.api.max.connections`.
    pub max_connections: usize,
    /// `http.api.max.request.bytes`.
    pub max_request_bytes: usize,
    /// `http.api.max.buffered.bytes`.
    pub max_buffered_bytes: usize,
    /// `http.api.idle.timeout.ms`.
    pub idle_timeout: Duration,
    /// `http.api.transfer.timeout.ms`.
    pub transfer_timeout: Duration,
}
