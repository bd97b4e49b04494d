//! A proxy in front of a test's object store, which adds latency or hangs.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::{mpsc, watch};
use tokio::time::Instant;

use crate::error::Result;

const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_IN_FLIGHT: usize = 64;

/// A running proxy. Unlike in [`crate::proxy::Proxy`], delays overlap, so they do not limit
/// throughput. Dropping it closes all connections.
pub struct StoreProxy {
    address: SocketAddr,
    is_hung: watch::Sender<bool>,
    _runtime: Runtime,
}

impl StoreProxy {
    /// Listens on a free port of `upstream`'s IP address, and delays each request by `delay`.
    ///
    /// # Errors
    ///
    /// Fails if no port can be bound.
    pub fn start(upstream: SocketAddr, delay: Duration) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind((upstream.ip(), 0)))?;
        let address = listener.local_addr()?;
        let (is_hung, gate) = watch::channel(false);
        runtime.spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                // Errors are ignored: either peer may reset the connection.
                tokio::spawn(forward(client, upstream, delay, gate.clone()));
            }
        });
        Ok(Self { address, is_hung, _runtime: runtime })
    }

    /// The listening address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// The URL to use as the store's endpoint.
    pub fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Holds all bytes, but still accepts connections.
    pub fn hang(&self) {
        self.is_hung.send_replace(true);
    }

    /// Delivers the held bytes, including requests that their clients have given up on.
    pub fn resume(&self) {
        self.is_hung.send_replace(false);
    }
}

async fn forward(
    mut client: TcpStream,
    upstream: SocketAddr,
    delay: Duration,
    is_hung: watch::Receiver<bool>,
) -> io::Result<()> {
    let mut server = TcpStream::connect(upstream).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (requests, to_client) = client.split();
    let (responses, to_server) = server.split();
    let requests = relay_delayed(requests, to_server, delay, is_hung.clone());
    tokio::try_join!(requests, relay(responses, to_client, is_hung)).map(drop)
}

/// Reuses one buffer, so that downloads take little CPU time from a benchmark.
async fn relay(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    mut is_hung: watch::Receiver<bool>,
) -> io::Result<()> {
    let mut chunk = Vec::with_capacity(CHUNK_BYTES);
    while from.read_buf(&mut chunk).await? > 0 {
        is_hung.wait_for(|it| !*it).await.map(drop).map_err(io::Error::other)?;
        to.write_all(&chunk).await?;
        chunk.clear();
    }
    to.shutdown().await
}

async fn relay_delayed(
    mut from: ReadHalf<'_>,
    mut to: WriteHalf<'_>,
    delay: Duration,
    mut is_hung: watch::Receiver<bool>,
) -> io::Result<()> {
    let (sender, mut chunks) = mpsc::channel::<(Instant, Vec<u8>)>(CHUNKS_IN_FLIGHT);
    let read = async move {
        loop {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            if from.read_buf(&mut chunk).await? == 0 {
                return io::Result::Ok(());
            }
            sender.send((Instant::now() + delay, chunk)).await.map_err(io::Error::other)?;
        }
    };
    let write = async move {
        while let Some((due, chunk)) = chunks.recv().await {
            if due > Instant::now() {
                tokio::time::sleep_until(due).await;
            }
            is_hung.wait_for(|it| !*it).await.map(drop).map_err(io::Error::other)?;
            to.write_all(&chunk).await?;
        }
        to.shutdown().await
    };
    tokio::try_join!(read, write).map(drop)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use super::*;

    #[test]
    fn delays_and_holds_requests() -> Result<()> {
        let delay = Duration::from_millis(5);
        let upstream = std::net::TcpListener::bind("127.0.0.1:0")?;
        let proxy = StoreProxy::start(upstream.local_addr()?, delay)?;
        let mut client = std::net::TcpStream::connect(proxy.address())?;
        let (mut store, _) = upstream.accept()?;
        let start = Instant::now();
        client.write_all(b"a")?;
        store.read_exact(&mut [0])?;
        assert!(start.elapsed() >= delay);
        proxy.hang();
        client.write_all(b"late")?;
        drop(client);
        store.set_read_timeout(Some(delay * 4))?;
        assert!(store.read_exact(&mut [0]).is_err());
        proxy.resume();
        store.set_read_timeout(None)?;
        assert_eq!(io::read_to_string(store)?, "late");
        Ok(())
    }
}
