//! Inbound connections.

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;

use futures::future::BoxFuture;
use socket2::{Domain, Protocol, Socket, Type};
use tokio::net::TcpListener;

use super::Stream;

/// Listen backlog. Larger than the default `socket.listen.backlog.size`, because all clients
/// reconnect at once after a restart.
const BACKLOG: i32 = 1024;
/// Unsent bytes in a send buffer that the kernel sizes (`TCP_NOTSENT_LOWAT`). Limits the cost of a
/// peer that stops reading, but not the bytes in flight. Higher values save wake-ups, but socket
/// buffers count towards the memory limit of a container.
#[cfg(target_os = "linux")]
fn unsent_max() -> u32 {
    let scaled = crate::memory::limit().unwrap_or(usize::MAX) / 4096;
    scaled.clamp(64 << 10, 256 << 10) as u32
}

/// Binds a node's listeners.
pub trait Network: Debug + Send + Sync {
    /// Binds an address; port 0 selects a free port.
    ///
    /// # Errors
    ///
    /// Fails on a socket error, usually because the port is in use.
    fn bind(&self, address: SocketAddr, buffers: SocketBuffers)
    -> io::Result<Box<dyn BoundSocket>>;
}

/// Socket buffer sizes in bytes; `None` uses the kernel default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SocketBuffers {
    /// `socket.send.buffer.bytes`.
    pub send: Option<usize>,
    /// `socket.receive.buffer.bytes`.
    pub receive: Option<usize>,
}

/// A socket that is bound but not listening, so connections are refused.
pub trait BoundSocket: Debug + Send + Sync {
    /// The bound address, with the actual port.
    fn address(&self) -> SocketAddr;

    /// Starts listening. Connections wait in the backlog until accepted.
    ///
    /// # Errors
    ///
    /// Fails on a socket error.
    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>>;
}

/// A listening socket.
pub trait Acceptor: Debug + Send + Sync {
    /// Waits for the next connection. Cancel safe.
    fn accept(&self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>>;
}

/// The operating system's TCP stack.
#[derive(Clone, Copy, Debug, Default)]
pub struct TcpNetwork;

impl Network for TcpNetwork {
    fn bind(
        &self,
        address: SocketAddr,
        buffers: SocketBuffers,
    ) -> io::Result<Box<dyn BoundSocket>> {
        Ok(Box::new(bind_tcp(address, buffers)?))
    }
}

fn bind_tcp(address: SocketAddr, buffers: SocketBuffers) -> io::Result<BoundTcpSocket> {
    let socket = Socket::new(Domain::for_address(address), Type::STREAM, Some(Protocol::TCP))?;
    if address.is_ipv6() {
        // `[::]` also accepts IPv4 clients, like Java's server sockets.
        socket.set_only_v6(false)?;
    }
    socket.set_reuse_address(true)?;
    socket.set_nonblocking(true)?;
    // Accepted connections inherit these options.
    #[cfg(target_os = "linux")]
    if buffers.send.is_none() {
        // Sandboxed kernels may lack the option. `net.ipv4.tcp_wmem` still limits the buffer.
        let _ = socket.set_tcp_notsent_lowat(unsent_max());
    }
    if let Some(bytes) = buffers.send {
        socket.set_send_buffer_size(bytes)?;
    }
    if let Some(bytes) = buffers.receive {
        socket.set_recv_buffer_size(bytes)?;
    }
    socket.bind(&address.into())?;
    let address = socket.local_addr()?.as_socket();
    let address = address.ok_or_else(|| io::Error::other("bound to no address"))?;
    Ok(BoundTcpSocket { socket, address })
}

#[derive(Debug)]
struct BoundTcpSocket {
    socket: Socket,
    address: SocketAddr,
}

impl BoundTcpSocket {
    fn into_listener(self) -> io::Result<TcpListener> {
        self.socket.listen(BACKLOG)?;
        TcpListener::from_std(self.socket.into())
    }
}

impl BoundSocket for BoundTcpSocket {
    fn address(&self) -> SocketAddr {
        self.address
    }

    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>> {
        Ok(Box::new(TcpAcceptor { listener: self.into_listener()? }))
    }
}

#[derive(Debug)]
struct TcpAcceptor {
    listener: TcpListener,
}

impl Acceptor for TcpAcceptor {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async {
            let (stream, peer) = self.listener.accept().await?;
            // Fails only if the connection is already lost, which the first read reports.
            let _ = stream.set_nodelay(true);
            Ok((Box::new(stream) as Box<dyn Stream>, peer))
        })
    }
}

#[cfg(test)]
mod tests {
    use socket2::SockRef;
    use tokio::net::TcpStream;

    use super::*;

    #[tokio::test]
    async fn connections_get_the_configured_buffers() {
        let any = "127.0.0.1:0".parse().unwrap();
        let buffers = SocketBuffers { send: Some(20_000), receive: Some(30_000) };
        let bound = bind_tcp(any, buffers).unwrap();
        let address = bound.address();
        let listener = bound.into_listener().unwrap();
        let (accepted, _client) = tokio::join!(listener.accept(), TcpStream::connect(address));
        let (stream, _) = accepted.unwrap();
        let socket = SockRef::from(&stream);
        // Linux doubles them, for its own bookkeeping (socket(7)).
        assert_eq!(socket.send_buffer_size().unwrap(), 40_000);
        assert_eq!(socket.recv_buffer_size().unwrap(), 60_000);
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn kernel_sized_buffer_limits_unsent_bytes() {
        let bound = bind_tcp("127.0.0.1:0".parse().unwrap(), SocketBuffers::default()).unwrap();
        let address = bound.address();
        let listener = bound.into_listener().unwrap();
        let (accepted, _client) = tokio::join!(listener.accept(), TcpStream::connect(address));
        let (stream, _) = accepted.unwrap();
        assert_eq!(SockRef::from(&stream).tcp_notsent_lowat().unwrap(), unsent_max());
    }
}
