//! A dialer wrapper that exposes the configured timeouts.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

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
    /// `properties` are the node's validated configs. Timeouts that are not positive are ignored.
    #[must_use]
    pub fn wrap(inner: Arc<dyn Dialer>, properties: &BTreeMap<String, String>) -> Arc<dyn Dialer> {
        let timeout = |name: &str| {
            let ms = properties.get(name)?.trim().parse::<u64>().ok().filter(|ms| *ms > 0)?;
            // Capped so that computing a deadline cannot overflow.
            Some(Duration::from_millis(ms.min(u32::MAX.into())))
        };
        let timeouts = PeerTimeouts {
            setup: timeout("socket.connection.setup.timeout.ms"),
            setup_max: timeout("socket.connection.setup.timeout.max.ms"),
            request: timeout("request.timeout.ms"),
        };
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
