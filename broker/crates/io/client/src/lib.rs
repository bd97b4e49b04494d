//! The Kafka client of the broker, the CLI and the operator, in three layers:
//!
//! * A [`Dialer`](barnabas_runtime::network::Dialer) opens streams. Dialers stack: [`SaslDialer`]
//!   over the `TlsDialer` of `barnabas-tls` over TCP or a simulated network.
//! * [`Peers`] keeps one pipelined connection per node. Responses arrive in order, so long polls
//!   such as Fetch need a separate `Peers`, or an [`ExclusiveConnection`].
//! * [`cluster::Client`] adds bootstrap, routing, retries, admin requests, produce and fetch.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are not simulated"))]

mod address;
mod authentication;
mod budget;
pub mod cluster;
mod connection;
mod credentials;
mod error;
mod exclusive;
pub mod http_envelope;
mod job;
mod link;
mod logging;
mod login_failure;
mod peers;
mod probe;
mod progress;
mod reader;
mod restricted;
mod rotating;
mod setup;
mod timeouts;
mod versions;

#[cfg(test)]
mod tests;

pub use address::PeerAddress;
pub use authentication::SaslDialer;
pub use budget::ResponseBudget;
pub use connection::PeerConnection;
pub use credentials::{Credentials, IssuedToken, read_token};
pub use error::PeerError;
pub use exclusive::ExclusiveConnection;
pub use logging::LoggingDialer;
pub use login_failure::SaslFailure;
pub use peers::Peers;
pub use probe::Probe;
pub use restricted::RestrictedDialer;
pub use rotating::RotatingDialer;
pub use timeouts::ConfiguredDialer;
