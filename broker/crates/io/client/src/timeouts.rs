//! A dialer wrapper that exposes the configured timeouts.

use std::io;
use std::sync::Arc;

use barnabas_runtime::network::{Dialer, PeerStream, PeerTimeouts};
use futures::future::BoxFuture;

/// Adds [`PeerTimeouts`] to a dialer. Apply it outside the TLS dialer, which does not forward
/// timeouts.
#[derive(Debug)]
pub struct ConfiguredDialer {
    inner: Arc<dyn Dialer>,
    timeouts: PeerTimeouts,
}

impl ConfiguredDialer {
    /// Returns a dialer that reports `timeouts`.
    #[must_use]
    pub fn wrap(inner: Arc<dyn Dialer>, timeouts: PeerTimeouts) -> Arc<dyn Dialer> {
        Arc::new(Self { inner, timeouts })
    }
}

impl Dialer for ConfiguredDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.inner.dial(host, port)
    }

    fn dial_unauthenticated(
        &self,
        host: &str,
        port: u16,
    ) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.inner.dial_unauthenticated(host, port)
    }

    fn timeouts(&self) -> PeerTimeouts {
        self.timeouts
    }
}
