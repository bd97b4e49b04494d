//! TLS of listeners and of connections to other nodes, by Kafka's `ssl.*` configs
//! (`SslFactory`, `DefaultSslEngineFactory`, `SslTransportLayer`).
//!
//! A [`TlsListener`] accepts connections, a [`TlsDialer`] opens them. Both take over changed
//! settings and files while they are used: connections that exist keep what they began with.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests are no node"))]

mod certificate;
mod connector;
mod encrypted_key;
mod error;
mod export;
mod failure;
mod jks;
mod listener;
mod live;
mod opening;
mod parameters;
mod pem;
mod pkcs12;
mod public_roots;
mod settings;
mod store;
mod stream;
mod unsupported;
mod verifier;

pub use certificate::subject;
pub use connector::{TlsConnector, TlsDialer};
pub use error::{HandshakeError, TlsError};
pub use export::trusted_certificates;
pub use failure::CertificateFailure;
pub use listener::{Accepted, TlsListener};
pub use settings::{ClientAuth, KeyStore, Secret, TlsSettings, TrustStore};
