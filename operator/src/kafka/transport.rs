//! Plaintext or mTLS connections to a cluster's brokers.

use std::fmt;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use barnabas_client::RotatingDialer;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use rustls::pki_types::pem::{self, PemObject};
use rustls::pki_types::{CertificateDer, InvalidDnsNameError, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use webpki_root_certs::TLS_SERVER_ROOT_CERTS;

use crate::pki::Identity;
use crate::poison::Unpoisoned;

/// The TLS settings for new connections to a cluster. Clones share updates.
#[derive(Clone, Default)]
pub(crate) struct Transport(Arc<Mutex<Option<Tls>>>);

/// A TLS client configuration.
#[derive(Clone)]
pub(crate) struct Tls {
    connector: TlsConnector,
    /// `None` verifies the name of the dialed host.
    server: Option<ServerName<'static>>,
    /// The name of a Service, and the one to dial in its place.
    service: Option<(String, String)>,
}

/// An invalid TLS configuration.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum TlsError {
    /// A certificate or a key cannot be read.
    #[error("malformed certificate or key: {0}")]
    Pem(#[from] pem::Error),
    /// rustls rejected a certificate or the key.
    #[error("{0}")]
    Rustls(#[from] rustls::Error),
    /// The server name is invalid.
    #[error("{0}")]
    Name(#[from] InvalidDnsNameError),
}

impl Tls {
    /// Trusts the PEM CA certificates in `trusted` and verifies the server name `server`.
    ///
    /// # Errors
    ///
    /// Fails if a certificate, the key or the name is invalid.
    pub(crate) fn new(identity: &Identity, trusted: &str, server: &str) -> Result<Self, TlsError> {
        let server = Some(ServerName::try_from(server.to_owned())?);
        Ok(Self { server, ..Self::for_any_host(Some(identity), Some(trusted))? })
    }

    /// Verifies the name of each dialed host. Trusts the public CAs if `trusted` is `None`.
    ///
    /// # Errors
    ///
    /// Fails if a certificate or the key is invalid.
    pub(crate) fn for_any_host(
        identity: Option<&Identity>,
        trusted: Option<&str>,
    ) -> Result<Self, TlsError> {
        let mut roots = RootCertStore::empty();
        if trusted.is_none() {
            roots.add_parsable_certificates(TLS_SERVER_ROOT_CERTS.iter().cloned());
        }
        for certificate in CertificateDer::pem_slice_iter(trusted.unwrap_or_default().as_bytes()) {
            roots.add(certificate?)?;
        }
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let config = match identity {
            None => builder.with_no_client_auth(),
            Some(Identity { certificate, key }) => {
                let chain = CertificateDer::pem_slice_iter(certificate.as_bytes());
                let key = PrivateKeyDer::from_pem_slice(key.reveal().as_bytes())?;
                builder.with_client_auth_cert(chain.collect::<Result<_, _>>()?, key)?
            }
        };
        Ok(Self { connector: TlsConnector::from(Arc::new(config)), server: None, service: None })
    }

    /// Dials the Service `actual` in place of `usual`. Clients get their address before the
    /// cluster's layout is known.
    pub(crate) fn with_service(self, usual: String, actual: String) -> Self {
        Self { service: Some((usual, actual)), ..self }
    }

    fn host(&self, host: &str) -> Option<String> {
        let ((usual, actual), (service, domain)) =
            self.service.as_ref().zip(host.split_once('.'))?;
        (service == usual).then(|| format!("{actual}.{domain}"))
    }

    /// A dialer that opens TCP connections with this configuration.
    #[must_use]
    pub(crate) fn dialer(self) -> Arc<dyn Dialer> {
        Arc::new(ClusterDialer::new(Transport(Arc::new(Mutex::new(Some(self))))))
    }

    /// Performs the handshake on a connection to `host`.
    pub(super) async fn connect(
        self,
        host: String,
        stream: Box<dyn PeerStream>,
    ) -> io::Result<Box<dyn PeerStream>> {
        let server = self.server.map_or_else(|| ServerName::try_from(host), Ok);
        let stream = self.connector.connect(server.map_err(io::Error::other)?, stream).await?;
        Ok(Box::new(EncryptedStream(stream)))
    }
}

impl Transport {
    /// Changes how new connections are made; `None` for plaintext.
    pub(crate) fn set(&self, tls: Option<Tls>) {
        *self.0.lock().unpoisoned() = tls;
    }

    /// Whether another clone exists.
    #[must_use]
    pub(crate) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}

impl fmt::Debug for Transport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transport").finish_non_exhaustive()
    }
}

/// Connects to one of the brokers behind a Service, using the current [`Transport`].
#[derive(Debug)]
pub(super) struct ClusterDialer {
    tcp: RotatingDialer,
    pub transport: Transport,
}

impl ClusterDialer {
    pub(super) fn new(transport: Transport) -> Self {
        Self { tcp: RotatingDialer::default(), transport }
    }
}

/// Connects an admin client to any broker of a cluster.
pub(crate) trait BrokerDialer: Dialer {
    /// Prefers the next broker for new connections.
    fn rotate(&self);

    /// Returns a dialer with the same settings and its own preference.
    fn fork(&self) -> Arc<dyn BrokerDialer>;
}

impl BrokerDialer for ClusterDialer {
    fn rotate(&self) {
        self.tcp.rotate();
    }

    fn fork(&self) -> Arc<dyn BrokerDialer> {
        Arc::new(Self::new(self.transport.clone()))
    }
}

impl Dialer for ClusterDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let renamed = self.transport.0.lock().unpoisoned().as_ref().and_then(|tls| tls.host(host));
        let host = renamed.unwrap_or_else(|| host.to_owned());
        let connecting = self.tcp.dial(&host, port);
        Box::pin(async move {
            let stream = connecting.await?;
            let tls = self.transport.0.lock().unpoisoned().clone();
            let Some(tls) = tls else { return Ok(stream) };
            tls.connect(host, stream).await
        })
    }
}

struct EncryptedStream(TlsStream<Box<dyn PeerStream>>);

impl PeerStream for EncryptedStream {}

impl AsyncRead for EncryptedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

impl AsyncWrite for EncryptedStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
