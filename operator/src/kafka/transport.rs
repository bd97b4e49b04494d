//! How the brokers of a cluster are talked to: in plaintext, or by TLS with a certificate.

use std::fmt;
use std::io;
use std::sync::{Arc, Mutex};

use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, InvalidDnsNameError, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use crate::pki::Identity;
use crate::poison::Unpoisoned;

/// A connection, encrypted or not.
pub(super) trait Stream: AsyncRead + AsyncWrite + fmt::Debug + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + fmt::Debug + Send + Unpin> Stream for T {}

/// How a cluster is talked to from now on. It changes while the cluster runs, for all who have a
/// clone of it.
#[derive(Clone, Default)]
pub(crate) struct Transport(Arc<Mutex<Option<Tls>>>);

/// What connections with TLS need.
#[derive(Clone)]
pub(crate) struct Tls {
    connector: TlsConnector,
    server: ServerName<'static>,
}

/// Why there can be no such connection.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum TlsError {
    /// A certificate or a key cannot be read.
    #[error("malformed certificate or key: {0}")]
    Pem(#[from] pem::Error),
    /// They do not fit.
    #[error("{0}")]
    Rustls(#[from] rustls::Error),
    /// The server cannot have this name.
    #[error("{0}")]
    Name(#[from] InvalidDnsNameError),
}

impl Tls {
    /// TLS with nodes that the authorities in `trusted` vouch for, and that have the name `server`.
    ///
    /// # Errors
    /// [`TlsError`].
    pub(crate) fn new(own: &Identity, trusted: &str, server: &str) -> Result<Self, TlsError> {
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(trusted.as_bytes()) {
            roots.add(certificate?)?;
        }
        let certificate = CertificateDer::from_pem_slice(own.certificate.as_bytes())?;
        let key = PrivateKeyDer::from_pem_slice(own.key.reveal().as_bytes())?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_client_auth_cert(vec![certificate], key)?;
        let server = ServerName::try_from(server.to_owned())?;
        Ok(Self { connector: TlsConnector::from(Arc::new(config)), server })
    }
}

impl Transport {
    /// Changes how new connections are made; `None` for plaintext.
    pub(crate) fn set(&self, tls: Option<Tls>) {
        *self.0.lock().unpoisoned() = tls;
    }

    /// Whether somebody else has a clone.
    #[must_use]
    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    /// Makes the connection on a stream what it has to be.
    pub(super) async fn secure(&self, stream: TcpStream) -> io::Result<Box<dyn Stream>> {
        let tls = self.0.lock().unpoisoned().clone();
        match tls {
            None => Ok(Box::new(stream)),
            Some(Tls { connector, server }) => {
                Ok(Box::new(connector.connect(server, stream).await?))
            }
        }
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transport").finish_non_exhaustive()
    }
}
