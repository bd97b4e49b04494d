//! Dialers for addresses that a user or a cluster chose, and that the operator cannot trust.

use std::io;
use std::sync::Arc;

use barnabas_client::RestrictedDialer;
use barnabas_runtime::network::{Dialer, PeerStream, TcpDialer};
use futures::future::BoxFuture;

use super::transport::{ClusterDialer, Tls};

/// Dials only a headless Service and its pods.
#[derive(Debug)]
pub(super) struct ServiceDialer {
    pub service: String,
    pub inner: ClusterDialer,
}

impl Dialer for ServiceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let is_pod = host.split_once('.').is_some_and(|(_, domain)| domain == self.service);
        if host == self.service || is_pod {
            return self.inner.dial(host, port);
        }
        Box::pin(std::future::ready(Err(not_allowed())))
    }
}

/// Dials addresses that a user chose, except those that only the operator can reach.
pub(super) struct SourceDialer {
    pub tls: Option<Tls>,
}

impl Dialer for SourceDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let connected = RestrictedDialer(Arc::new(TcpDialer)).dial(&host, port).await;
            match self.tls.clone() {
                Some(tls) => tls.connect(host, connected?).await,
                None => connected,
            }
        })
    }
}

impl std::fmt::Debug for SourceDialer {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SourceDialer").finish_non_exhaustive()
    }
}

fn not_allowed() -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, "the operator does not connect to this address")
}
