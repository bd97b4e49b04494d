//! Network abstractions for inbound ([`Network`]) and outbound ([`Dialer`]) connections.

mod accept;
mod dial;
mod file;
mod send_buffer;
mod stream;

pub use accept::{Acceptor, BoundSocket, Network, SocketBuffers, TcpNetwork};
pub use dial::{Dialer, PeerStream, PeerTimeouts, Reauthentication, TcpDialer};
pub use file::{FileSlice, Pager};
pub use send_buffer::SendBuffer;
pub use stream::Stream;
