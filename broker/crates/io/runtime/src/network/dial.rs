//! The seam to sockets that this node opens.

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
    /// The requests by which this node proves again who it is, if the peer wants that. They go
    /// over this connection, between others, so whoever uses it sends them.
    fn renewal(&mut self) -> Option<Box<dyn Renewal>> {
        None
    }
}

impl PeerStream for TcpStream {}

impl PeerStream for DuplexStream {}

/// A session that a peer ends unless it is renewed (KIP-368).
pub trait Renewal: Send {
    /// When the renewal has to begin; none if this session does not end.
    fn due(&self) -> Option<Instant>;

    /// Takes the answer to the last request, a frame without its size. Returns the frame of the
    /// next request; none when the session is renewed.
    ///
    /// # Errors
    /// The connection is of no use any more.
    fn next(&mut self, correlation_id: i32, answer: Option<Bytes>) -> io::Result<Option<Bytes>>;
}

/// The timeouts between nodes that are configured explicitly. Each user has its own default.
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
    /// Connects; whoever calls bounds the time.
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>>;

    /// Connects without a login, to ask what a peer answers to anybody.
    fn dial_unnamed(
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

/// TCP of the operating system.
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
