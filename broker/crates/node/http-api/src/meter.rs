//! Accounting of client connections.

use barnabas_security::Principal;

use crate::ApiError;

/// Counts one connection and its bytes, without TLS overhead. `()` counts nothing.
pub trait ConnectionMeter: Send + Sync {
    /// Called before a request's credentials are checked.
    fn start_request(&self) {}

    /// Attributes the connection to the principal of its current request.
    ///
    /// # Errors
    ///
    /// Fails if the principal's tenant has too many connections, or its credential is revoked.
    fn admit(&self, _principal: &Principal) -> Result<(), ApiError> {
        Ok(())
    }

    /// Records bytes from the client.
    fn record_received(&self, _bytes: u64) {}

    /// Records bytes to the client.
    fn record_sent(&self, _bytes: u64) {}
}

impl ConnectionMeter for () {}
