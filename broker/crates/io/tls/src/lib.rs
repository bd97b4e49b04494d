//! TLS for listeners and outbound connections, configured by Kafka's `ssl.*` configs (`SslFactory`,
//! `DefaultSslEngineFactory`, `SslTransportLayer`).
//!
//! [`TlsListener`] accepts connections and [`TlsDialer`] opens them. Both reload settings and files
//! at runtime without affecting existing connections.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests do not run inside a node"))]

mod certificate;
mod connector;
mod crl;
mod encrypted_key;
mod error;
mod export;
mod failure;
mod handshake_limit;
mod jks;
mod listener;
mod parameters;
mod pem;
mod pkcs12;
mod public_roots;
mod read_ahead;
mod reloadable;
mod settings;
mod store;
mod stream;
mod unsupported;
mod verifier;

pub use certificate::{ClientCertificate, subject};
pub use connector::{TlsConnector, TlsDialer};
pub use crl::{embed_crls, embedded_crls};
pub use error::{HandshakeError, TlsError};
pub use export::trusted_certificates;
pub use failure::CertificateFailure;
pub use listener::{Accepted, TlsListener};
pub use settings::{ClientAuth, KeyStore, Secret, TlsSettings, TrustStore};
