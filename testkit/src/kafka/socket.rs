//! The socket of a connection, with or without TLS.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::time::Duration;

use rustls::pki_types::ServerName;
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use crate::error::{Context, Result};
use crate::fail;

/// One end of a connection to a broker.
pub enum Socket {
    /// Plaintext TCP.
    Plain(TcpStream),
    /// TLS over TCP.
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

impl Socket {
    /// Opens a plaintext connection.
    ///
    /// # Errors
    ///
    /// Fails if the address is unreachable.
    pub fn connect(address: &str) -> Result<Self> {
        let stream = TcpStream::connect(address).context(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(Duration::from_secs(60)))?;
        Ok(Self::Plain(stream))
    }

    /// Connects with TLS and verifies the broker's certificate for `host`.
    ///
    /// # Errors
    ///
    /// Fails if the connection or the handshake fails.
    pub fn connect_with_tls(address: &str, host: &str, config: &Arc<ClientConfig>) -> Result<Self> {
        let Self::Plain(mut stream) = Self::connect(address)? else {
            fail!("expected a plaintext socket")
        };
        let host = ServerName::try_from(host.to_owned())?;
        let mut session = ClientConnection::new(Arc::clone(config), host)?;
        while session.is_handshaking() {
            session.complete_io(&mut stream).context("the TLS handshake")?;
        }
        Ok(Self::Tls(Box::new(StreamOwned::new(session, stream))))
    }

    /// The underlying TCP stream.
    pub fn tcp(&self) -> &TcpStream {
        match self {
            Self::Plain(stream) => stream,
            Self::Tls(stream) => &stream.sock,
        }
    }

    /// A second handle on the same socket.
    ///
    /// # Errors
    ///
    /// Fails if the socket cannot be duplicated or uses TLS, whose state cannot be shared.
    pub fn try_clone(&self) -> Result<Self> {
        match self {
            Self::Plain(stream) => Ok(Self::Plain(stream.try_clone()?)),
            Self::Tls(_) => fail!("a connection with TLS cannot be shared"),
        }
    }
}

impl Read for Socket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.read(buffer),
            Self::Tls(stream) => stream.read(buffer),
        }
    }
}

impl Write for Socket {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => stream.write(bytes),
            Self::Tls(stream) => stream.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.flush(),
            Self::Tls(stream) => stream.flush(),
        }
    }
}
