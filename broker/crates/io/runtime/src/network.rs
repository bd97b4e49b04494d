//! Network abstractions for inbound ([`Network`]) and outbound ([`Dialer`]) connections.

mod accept;
mod dial;
mod file;
mod stream;

pub use accept::{Acceptor, Claim, Network, SocketBuffers, TcpNetwork};
pub use dial::{Dialer, PeerStream, PeerTimeouts, Renewal, TcpDialer};
pub use file::FileSlice;
pub use stream::Stream;
