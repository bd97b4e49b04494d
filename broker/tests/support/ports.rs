//! Addresses that must be known before a node starts.

use std::net::SocketAddr;

use tokio::net::TcpSocket;

/// A loopback address that only a node can take while the tests run.
///
/// A socket stays bound to it without listening. Linux then gives the port to no other socket or
/// outgoing connection, but a node can bind it with `SO_REUSEADDR`, also after a restart.
pub(crate) fn reserved_address() -> SocketAddr {
    let socket = TcpSocket::new_v4().expect("socket should be created");
    socket.set_reuseaddr(true).expect("SO_REUSEADDR should be supported");
    socket.bind(([127, 0, 0, 1], 0).into()).expect("bind should succeed");
    let address = socket.local_addr().expect("socket should be bound");
    if cfg!(target_os = "linux") {
        std::mem::forget(socket);
    }
    address
}
