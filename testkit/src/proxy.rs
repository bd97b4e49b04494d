//! A TCP proxy between loopback ports, for injecting network partitions and latency.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

use crate::error::Result;

/// A running proxy. Dropping it closes the listener and all connections.
pub struct Proxy {
    address: SocketAddr,
    _runtime: Runtime,
}

impl Proxy {
    /// Forwards connections from `port` to `upstream`.
    ///
    /// # Errors
    /// Fails if `port` cannot be bound.
    pub fn listen(port: u16, upstream: u16) -> Result<Self> {
        Self::start(port, upstream, None)
    }

    /// Forwards connections from an ephemeral port to `upstream`, and delays the responses.
    ///
    /// # Errors
    /// Fails if no port can be bound.
    pub fn with_delay(upstream: u16, delay: Duration) -> Result<Self> {
        Self::start(0, upstream, Some(delay))
    }

    /// The listening address, as `host:port`.
    pub fn address(&self) -> String {
        self.address.to_string()
    }

    fn start(port: u16, upstream: u16, delay: Option<Duration>) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind(("127.0.0.1", port)))?;
        let address = listener.local_addr()?;
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // Errors are ignored: either peer may reset the connection.
                tokio::spawn(forward(client, upstream, delay));
            }
        });
        Ok(Self { address, _runtime: runtime })
    }
}

async fn forward(mut client: TcpStream, upstream: u16, delay: Option<Duration>) -> io::Result<()> {
    let mut server = TcpStream::connect(("127.0.0.1", upstream)).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let Some(delay) = delay else {
        return copy_bidirectional(&mut client, &mut server).await.map(drop);
    };
    let (mut requests, mut to_client) = client.split();
    let (mut responses, mut to_server) = server.split();
    tokio::select! {
        result = copy(&mut requests, &mut to_server) => result.map(drop),
        result = copy_delayed(&mut responses, &mut to_client, delay) => result,
    }
}

async fn copy_delayed(
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    delay: Duration,
) -> io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        tokio::time::sleep(delay).await;
        to.write_all(&buffer[..count]).await?;
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::time::Instant;

    use super::*;
    use crate::ports;

    const DELAY: Duration = Duration::from_millis(5);

    #[test]
    fn delays_responses() -> Result<()> {
        let upstream = std::net::TcpListener::bind("127.0.0.1:0")?;
        let proxy = Proxy::with_delay(upstream.local_addr()?.port(), DELAY)?;
        let mut client = std::net::TcpStream::connect(proxy.address())?;
        let (mut broker, _) = upstream.accept()?;
        let mut received = [0; 3];
        client.write_all(b"who")?;
        broker.read_exact(&mut received)?;
        assert_eq!(&received, b"who");
        let start = Instant::now();
        broker.write_all(b"me.")?;
        client.read_exact(&mut received)?;
        assert_eq!(&received, b"me.");
        assert!(start.elapsed() >= DELAY);
        drop(broker);
        assert_eq!(client.read(&mut received)?, 0);
        Ok(())
    }

    #[test]
    fn drop_closes_connections_and_frees_the_port() -> Result<()> {
        let upstream = std::net::TcpListener::bind("127.0.0.1:0")?;
        let ([from], to) = (ports::free()?, upstream.local_addr()?.port());
        let connect = || std::net::TcpStream::connect(("127.0.0.1", from));
        let proxy = Proxy::listen(from, to)?;
        let mut client = connect()?;
        let (mut server, _) = upstream.accept()?;
        let mut received = [0; 3];
        client.write_all(b"who")?;
        server.read_exact(&mut received)?;
        assert_eq!(&received, b"who");
        drop(proxy);
        assert!(matches!(client.read(&mut received), Ok(0) | Err(_)));
        assert!(connect().is_err());
        let _proxy = Proxy::listen(from, to)?;
        connect()?;
        Ok(())
    }
}
