//! Connects to one of the IP addresses behind a host name.

use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::{BoxFuture, select_ok};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::sleep;

/// The delay before the next address is tried in parallel.
const ATTEMPT_DELAY: Duration = Duration::from_millis(200);

/// A TCP dialer for a name that resolves to several brokers, such as a headless Service. Attempts
/// are staggered and the first connection wins, so a dead host causes only a short delay.
#[derive(Debug, Default)]
pub struct RotatingDialer {
    first: AtomicUsize,
}

impl RotatingDialer {
    /// Prefers the next address for new connections.
    pub fn rotate(&self) {
        self.first.fetch_add(1, Ordering::Relaxed);
    }
}

impl Dialer for RotatingDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let name = (host.to_owned(), port);
        Box::pin(async move {
            let mut addresses: Vec<_> = lookup_host(name).await?.collect();
            let first = self.first.load(Ordering::Relaxed).checked_rem(addresses.len());
            let Some(first) = first else {
                return Err(io::Error::new(io::ErrorKind::NotFound, "the host has no IP address"));
            };
            addresses.sort_unstable();
            addresses.rotate_left(first);
            let attempts = (0_u32..).zip(addresses).map(|(position, address)| {
                Box::pin(async move {
                    sleep(ATTEMPT_DELAY * position).await;
                    TcpStream::connect(address).await
                })
            });
            let (stream, _) = select_ok(attempts).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}
