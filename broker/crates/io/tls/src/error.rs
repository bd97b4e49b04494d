//! TLS configuration and handshake errors.

use std::io;
use std::path::PathBuf;

use barnabas_security::InvalidRule;

/// Invalid `ssl.*` configs or unusable store files.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TlsError {
    /// Configs are missing or contradict each other.
    #[error("{0}")]
    Settings(String),
    /// A file cannot be read.
    #[error("cannot read {}: {source}", path.display())]
    Read {
        /// The file that could not be read.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A store in Java's format for secret keys.
    #[error(
        "{path} is a JCEKS store, which is not supported: convert it with `keytool \
         -importkeystore -srckeystore {path} -srcstoretype JCEKS -destkeystore {path}.p12 \
         -deststoretype PKCS12`, and name the new file",
        path = path.display()
    )]
    Jceks {
        /// The store that has to be converted.
        path: PathBuf,
    },
    /// A store or inline PEM value has invalid content.
    #[error("{origin}: {reason}")]
    Content {
        /// The file or config.
        origin: String,
        /// Description of the problem.
        reason: String,
    },
    /// A store has a certificate that can be decoded, but not used.
    #[error("{0}")]
    Certificate(String),
    /// The certificate, key, protocols and cipher suites are incompatible.
    #[error("the certificate or its key cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
    /// `ssl.principal.mapping.rules` are malformed.
    #[error("ssl.principal.mapping.rules: {0}")]
    Rules(#[from] InvalidRule),
    /// A new certificate changes the subject or drops a SAN.
    #[error("{0}")]
    Changed(String),
}

/// A handshake failure caused by the peer.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandshakeError {
    /// The connection or the negotiation failed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The client resumed a session whose certificates are no longer valid.
    #[error("the client resumed a TLS session whose certificate is no longer valid: {0}")]
    Resumption(rustls::Error),
    /// A CRL that was loaded during the handshake rejects the client's certificate.
    #[error("the client's certificate is revoked")]
    Revoked,
    /// The client's certificate has no subject that can be read.
    #[error("the subject of the client's certificate cannot be read")]
    Subject,
    /// No principal mapping rule matches the client certificate.
    #[error("no rule of ssl.principal.mapping.rules applies to {0}")]
    Principal(String),
}
