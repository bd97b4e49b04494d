//! A broker as far away as most are. Over loopback it can answer before the client has begun to
//! wait: librdkafka then calls a refused certificate a broken connection.

use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use barnabas_testkit::error::Result;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// How much later answers come.
const DELAY: Duration = Duration::from_millis(5);

/// A port that leads to another one of this host.
pub(super) struct Distance {
    address: SocketAddr,
    /// Ends what is on the way.
    _runtime: Runtime,
}

impl Distance {
    /// Accepts connections for a port.
    pub(super) fn to(port: u16) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind(("127.0.0.1", 0)))?;
        let address = listener.local_addr()?;
        runtime.spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                // Either side may end it, in any way.
                tokio::spawn(carry(near, port));
            }
        });
        Ok(Self { address, _runtime: runtime })
    }

    /// Where to connect.
    pub(super) fn address(&self) -> String {
        self.address.to_string()
    }
}

async fn carry(mut near: TcpStream, port: u16) -> io::Result<()> {
    let mut far = TcpStream::connect(("127.0.0.1", port)).await?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    let (mut questions, mut client) = near.split();
    let (mut answers, mut broker) = far.split();
    tokio::select! {
        ended = copy(&mut questions, &mut broker) => ended.map(drop),
        ended = carry_late(&mut answers, &mut client) => ended,
    }
}

async fn carry_late(
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    let mut buffer = vec![0; 64 << 10];
    loop {
        let count = from.read(&mut buffer).await?;
        if count == 0 {
            return Ok(());
        }
        tokio::time::sleep(DELAY).await;
        to.write_all(&buffer[..count]).await?;
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::time::Instant;

    use super::*;

    #[test]
    fn answers_come_whole_and_late() -> Result<()> {
        let far = std::net::TcpListener::bind("127.0.0.1:0")?;
        let distance = Distance::to(far.local_addr()?.port())?;
        let mut client = std::net::TcpStream::connect(distance.address())?;
        let (mut broker, _) = far.accept()?;
        let mut heard = [0; 3];
        client.write_all(b"who")?;
        broker.read_exact(&mut heard)?;
        assert_eq!(&heard, b"who");
        let begun = Instant::now();
        broker.write_all(b"me.")?;
        client.read_exact(&mut heard)?;
        assert_eq!(&heard, b"me.");
        assert!(begun.elapsed() >= DELAY);
        drop(broker);
        assert_eq!(client.read(&mut heard)?, 0);
        Ok(())
    }
}
