//! Outbound connections.

use std::fmt::Debug;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncWrite, DuplexStream};
use tokio::net::TcpStream;
use tokio::time::Instant;

/// A byte stream in both directions.
pub trait PeerStream: AsyncRead + AsyncWrite + Send + Unpin {
    /// Returns the re-authentication exchange, if the peer requires one. Its requests are
    /// interleaved with others, so the owner of the connection must send them.
    fn reauthentication(&mut self) -> Option<Box<dyn Reauthentication>> {
        None
    }
}

impl PeerStream for TcpStream {}

impl PeerStream for DuplexStream {}

/// SASL re-authentication of an expiring session (KIP-368).
pub trait Reauthentication: Send {
    /// When re-authentication must start; `None` if the session does not expire.
    fn due(&self) -> Option<Instant>;

    /// Consumes the previous response, a frame without its size prefix. Returns the next request
    /// frame, or `None` when re-authentication is complete.
    ///
    /// # Errors
    ///
    /// After an error the connection is unusable.
    fn next(&mut self, correlation_id: i32, response: Option<Bytes>) -> io::Result<Option<Bytes>>;
}

/// Explicitly configured inter-node timeouts. Callers supply their own defaults.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PeerTimeouts {
    /// `socket.connection.setup.timeout.ms`.
    pub setup: Option<Duration>,
    /// `socket.connection.setup.timeout.max.ms`.
    pub setup_max: Option<Duration>,
    /// `request.timeout.ms`.
    pub request: Option<Duration>,
}

/// Opens connections to other nodes.
pub trait Dialer: Debug + Send + Sync {
    /// Connects to a peer. The caller applies the timeout.
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>>;

    /// Connects without authenticating, for requests that need no authentication.
    fn dial_unauthenticated(
        &self,
        host: &str,
        port: u16,
    ) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        self.dial(host, port)
    }

    /// The configured timeouts for these connections.
    fn timeouts(&self) -> PeerTimeouts {
        PeerTimeouts::default()
    }
}

/// A dialer that uses the operating system's TCP stack.
#[derive(Clone, Copy, Debug, Default)]
pub struct TcpDialer;

impl Dialer for TcpDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let stream = TcpStream::connect((host.as_str(), port)).await?;
            stream.set_nodelay(true)?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}
