//! Connections to other nodes: requests of this one, answered by brokers and controllers.
//!
//! Sockets come through [`barnabas_runtime::network::Dialer`]. [`Peers`] keeps one pipelined
//! connection per peer; what must not wait behind something else (a Fetch that the leader holds
//! back) uses a `Peers` of its own.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

mod address;
mod authentication;
mod backoff;
mod connection;
mod credentials;
mod error;
mod job;
mod link;
mod login_failure;
mod peers;
mod probe;
mod progress;
mod setup;
mod timeouts;
mod versions;

#[cfg(test)]
mod tests;

pub use address::PeerAddress;
pub use authentication::SaslDialer;
pub use connection::PeerConnection;
pub use credentials::{Credentials, IssuedToken, read_token};
pub use error::PeerError;
pub use login_failure::LoginFailure;
pub use peers::Peers;
pub use probe::Probe;
pub use timeouts::ConfiguredDialer;
