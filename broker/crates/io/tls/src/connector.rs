//! TLS for connections that this node opens.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{Dialer, PeerStream};
use futures::future::BoxFuture;
use rustls::ClientConfig;
use rustls::client::Resumption;
use rustls::pki_types::ServerName;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::client::TlsStream;

use crate::read_ahead::{ReadAhead, poll_plaintext};
use crate::reloadable::{Reloadable, Stores};
use crate::{TlsError, TlsSettings, parameters, public_roots, verifier};

/// Maximum number of addresses whose last failure is remembered.
const FAILURES_MAX: usize = 1000;

/// Reloadable TLS client configuration for outbound connections.
#[derive(Debug)]
pub struct TlsConnector {
    reloadable: Reloadable<ClientConfig>,
}

impl TlsConnector {
    /// Reads the stores.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn new(settings: TlsSettings) -> Result<Self, TlsError> {
        Ok(Self { reloadable: Reloadable::new(settings, client_config)? })
    }

    /// As [`Self::new`], and also trusts the system's CAs.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn with_system_roots(settings: TlsSettings) -> Result<Self, TlsError> {
        let build = |settings: &TlsSettings, mut stores: Stores| {
            match public_roots::system() {
                Ok(roots) => stores.trusted.get_or_insert_default().certificates.extend(roots),
                Err(error) => {
                    tracing::warn!(%error, "failed to load system CAs; using only the trust store");
                }
            }
            client_config(settings, stores)
        };
        Ok(Self { reloadable: Reloadable::new(settings, build)? })
    }

    /// Applies new settings, if given, and reloads stores modified since the last call. Returns
    /// whether anything changed.
    ///
    /// # Errors
    ///
    /// Each failed attempt is reported once. An unusable store keeps its previous content and does
    /// not block other changes.
    pub fn update(&self, settings: Option<TlsSettings>) -> Result<bool, TlsError> {
        self.reloadable.update(settings)
    }

    /// Checks new settings without applying them. `changed` names the `ssl.*` configs that are set
    /// or deleted, without a listener prefix.
    ///
    /// # Errors
    /// Fails like [`Self::update`], except for a store that `changed` does not affect.
    pub fn validate(&self, settings: &TlsSettings, changed: &[&str]) -> Result<(), TlsError> {
        self.reloadable.validate(settings, changed)
    }

    /// Performs the handshake with `host`. The caller applies the timeout.
    ///
    /// # Errors
    ///
    /// Fails on a connection error, or with `InvalidInput` if `host` is not a valid server name.
    pub async fn connect(
        &self,
        host: &str,
        stream: Box<dyn PeerStream>,
    ) -> io::Result<Box<dyn PeerStream>> {
        let name = ServerName::try_from(host.to_owned())
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        let connector = tokio_rustls::TlsConnector::from(self.reloadable.get());
        let stream = ReadAhead::new(stream);
        let stream = connector.connect(name, stream).await.map_err(verifier::simplify_error)?;
        Ok(Box::new(AutoFlushStream { stream, is_flushed: true }))
    }
}

fn client_config(settings: &TlsSettings, stores: Stores) -> Result<ClientConfig, TlsError> {
    let Some(trusted) = stores.trusted else {
        let reason =
            "ssl.truststore.location is not set: connections to other nodes require a trust store";
        return Err(TlsError::Settings(reason.to_owned()));
    };
    let provider = parameters::provider(settings)?;
    let versions = parameters::versions(settings)?;
    let verifier =
        verifier::server_verifier(trusted.certificates, &provider, settings.verifies_host)?;
    let builder =
        ClientConfig::builder_with_provider(provider).with_protocol_versions(&versions)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let mut config = match stores.key_pair {
        Some(key_pair) => builder.with_client_auth_cert(key_pair.chain, key_pair.key)?,
        None => builder.with_no_client_auth(),
    };
    // A resumed session would not verify the server's certificate, which may have expired.
    config.resumption = Resumption::disabled();
    Ok(config)
}

/// Opens connections with TLS.
#[derive(Debug)]
pub struct TlsDialer {
    dialer: Arc<dyn Dialer>,
    connector: Arc<TlsConnector>,
    /// Last handshake failure per address, so that retries log it only once.
    failures: Mutex<BTreeMap<String, Failure>>,
}

#[derive(Debug)]
struct Failure {
    error: String,
    is_logged: bool,
}

impl TlsDialer {
    /// Wraps `dialer` with TLS.
    #[must_use]
    pub fn new(dialer: Arc<dyn Dialer>, connector: Arc<TlsConnector>) -> Self {
        Self { dialer, connector, failures: Mutex::default() }
    }

    fn record_result(&self, host: &str, port: u16, failure: Option<&io::Error>) {
        let mut failures = self.failures.lock().unpoisoned();
        let address = format!("{host}:{port}");
        let Some(failure) = failure else {
            failures.remove(&address);
            return;
        };
        let error = failure.to_string();
        let previous = failures.get(&address).filter(|previous| previous.error == error);
        if previous.is_some_and(|previous| previous.is_logged) {
            return;
        }
        // A stopping node aborts one handshake and accepts no more, so log only repeated aborts.
        let is_logged = previous.is_some() || !is_aborted(failure);
        if is_logged {
            tracing::warn!(%address, %error, "TLS handshake with another node failed");
        }
        if failures.len() >= FAILURES_MAX {
            failures.clear();
        }
        failures.insert(address, Failure { error, is_logged });
    }
}

fn is_aborted(failure: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(failure.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}

impl Dialer for TlsDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let stream = self.dialer.dial(&host, port).await?;
            let connected = self.connector.connect(&host, stream).await;
            self.record_result(&host, port, connected.as_ref().err());
            connected
        })
    }
}

/// A TLS stream that, like TCP, needs no explicit flush: each read flushes pending writes.
struct AutoFlushStream {
    stream: TlsStream<ReadAhead<Box<dyn PeerStream>>>,
    is_flushed: bool,
}

impl PeerStream for AutoFlushStream {}

impl AsyncRead for AutoFlushStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if !self.is_flushed
            && let Poll::Ready(flushed) = self.as_mut().poll_flush(cx)
        {
            flushed?;
        }
        poll_plaintext(&mut self.stream, tokio_rustls::client::TlsStream::get_mut, cx, buf)
    }
}

impl AsyncWrite for AutoFlushStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.is_flushed = false;
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        self.is_flushed = matches!(flushed, Poll::Ready(Ok(())));
        flushed
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}
