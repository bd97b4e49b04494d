//! Why there is no TLS: a configuration that cannot be used, or a peer that is not let in.

use std::io;
use std::path::PathBuf;

use barnabas_security::InvalidRule;

/// `ssl.*` configs, or the files that they name, cannot be used; who wrote them is at fault.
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
        /// What the operating system reported.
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
    /// A store or a text does not hold what it should.
    #[error("{origin}: {reason}")]
    Content {
        /// The file or config.
        origin: String,
        /// What is wrong.
        reason: String,
    },
    /// A store has a certificate that can be decoded, but not used.
    #[error("{0}")]
    Certificate(String),
    /// Certificate, key, protocols and cipher suites do not fit each other.
    #[error("the certificate or its key cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
    /// `ssl.principal.mapping.rules` are malformed.
    #[error("ssl.principal.mapping.rules: {0}")]
    Rules(#[from] InvalidRule),
    /// A new certificate is for somebody else.
    #[error("{0}")]
    Changed(String),
}

/// A connection that does not come about; the peer is at fault.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum HandshakeError {
    /// The connection broke, or the peers did not agree.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// The client resumed a session whose certificates are no longer valid.
    #[error("the client resumed a TLS session whose certificate is no longer valid: {0}")]
    Resumption(rustls::Error),
    /// The client's certificate has no subject that can be read.
    #[error("the subject of the client's certificate cannot be read")]
    Subject,
    /// No rule makes a principal of the client's certificate.
    #[error("no rule of ssl.principal.mapping.rules applies to {0}")]
    Principal(String),
}
