//! A port that leads to another one of this host, until somebody closes the way.

use std::io;

use barnabas_testkit::error::Result;
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;

/// An open way. Its connections end with it, and it takes no more.
pub(super) struct Way {
    _runtime: Runtime,
}

impl Way {
    /// Accepts connections at one port, and carries them to the other one.
    pub(super) fn open(from: u16, to: u16) -> Result<Self> {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        let runtime = runtime.worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(TcpListener::bind(("127.0.0.1", from)))?;
        runtime.spawn(async move {
            while let Ok((near, _)) = listener.accept().await {
                // Either side may end it, in any way.
                tokio::spawn(carry(near, to));
            }
        });
        Ok(Self { _runtime: runtime })
    }
}

async fn carry(mut near: TcpStream, to: u16) -> io::Result<()> {
    let mut far = TcpStream::connect(("127.0.0.1", to)).await?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    copy_bidirectional(&mut near, &mut far).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};

    use super::*;
    use barnabas_testkit::ports;

    #[test]
    fn a_closed_way_ends_its_connections_and_can_be_opened_again() -> Result<()> {
        let far = std::net::TcpListener::bind("127.0.0.1:0")?;
        let ([from], to) = (ports::free()?, far.local_addr()?.port());
        let connect = || std::net::TcpStream::connect(("127.0.0.1", from));
        let way = Way::open(from, to)?;
        let mut client = connect()?;
        let (mut server, _) = far.accept()?;
        let mut heard = [0; 3];
        client.write_all(b"who")?;
        server.read_exact(&mut heard)?;
        assert_eq!(&heard, b"who");
        drop(way);
        assert!(matches!(client.read(&mut heard), Ok(0) | Err(_)));
        assert!(connect().is_err());
        let _way = Way::open(from, to)?;
        connect()?;
        Ok(())
    }
}
