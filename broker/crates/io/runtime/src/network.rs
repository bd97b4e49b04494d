//! The seams to the network: connections to this node ([`Network`]) and those that it opens
//! ([`Dialer`]).

mod accept;
mod dial;
mod file;
mod stream;

pub use accept::{Acceptor, Claim, Network, SocketBuffers, TcpNetwork};
pub use dial::{Dialer, PeerStream, PeerTimeouts, Renewal, TcpDialer};
pub use file::FileSlice;
pub use stream::Stream;
