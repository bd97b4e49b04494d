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

use crate::live::{Live, Stores};
use crate::{TlsError, TlsSettings, parameters, public_roots, verifier};

/// Addresses of which it is remembered that they failed.
const FAILURES_MAX: usize = 1000;

/// What connections to other nodes are opened with.
#[derive(Debug)]
pub struct TlsConnector {
    live: Live<ClientConfig>,
}

impl TlsConnector {
    /// Reads the stores.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn new(settings: TlsSettings) -> Result<Self, TlsError> {
        Ok(Self { live: Live::new(settings, client_config)? })
    }

    /// As [`Self::new`], and also trusts the system's CAs.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn with_system_roots(settings: TlsSettings) -> Result<Self, TlsError> {
        let make = |settings: &TlsSettings, mut stores: Stores| {
            match public_roots::system() {
                Ok(roots) => stores.trusted.get_or_insert_default().extend(roots),
                Err(error) => tracing::warn!(%error, "only the trust store is trusted"),
            }
            client_config(settings, stores)
        };
        Ok(Self { live: Live::new(settings, make)? })
    }

    /// Takes over new settings, if there are any, and stores that were written since the last
    /// call. Returns whether something changed.
    ///
    /// # Errors
    /// [`TlsError`], once for each attempt that fails. A store that cannot be used keeps its
    /// previous content, and does not block other changes.
    pub fn update(&self, settings: Option<TlsSettings>) -> Result<bool, TlsError> {
        self.live.update(settings)
    }

    /// Checks new settings without applying them. `changed` names the `ssl.*` configs that are set
    /// or deleted, without a listener prefix.
    ///
    /// # Errors
    /// What [`Self::update`] would report, except for a store that `changed` does not affect.
    pub fn validate(&self, settings: &TlsSettings, changed: &[&str]) -> Result<(), TlsError> {
        self.live.validate(settings, changed)
    }

    /// Does the handshake with a host. The caller limits its time.
    ///
    /// # Errors
    /// Those of the connection; `InvalidInput` if the host has no valid name.
    pub async fn connect(
        &self,
        host: &str,
        stream: Box<dyn PeerStream>,
    ) -> io::Result<Box<dyn PeerStream>> {
        let name = ServerName::try_from(host.to_owned())
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))?;
        let connector = tokio_rustls::TlsConnector::from(self.live.get());
        let stream = connector.connect(name, stream).await.map_err(verifier::readable)?;
        Ok(Box::new(Outgoing { stream, is_flushed: true }))
    }
}

fn client_config(settings: &TlsSettings, stores: Stores) -> Result<ClientConfig, TlsError> {
    let Some(trusted) = stores.trusted else {
        let reason = "ssl.truststore.location is not set: connections to other nodes need to know \
                      whom to trust";
        return Err(TlsError::Settings(reason.to_owned()));
    };
    let provider = parameters::provider(settings)?;
    let versions = parameters::versions(settings)?;
    let verifier = verifier::of_nodes(trusted, &provider, settings.verifies_host)?;
    let builder =
        ClientConfig::builder_with_provider(provider).with_protocol_versions(&versions)?;
    let builder = builder.dangerous().with_custom_certificate_verifier(verifier);
    let mut config = match stores.key_pair {
        Some(own) => builder.with_client_auth_cert(own.chain, own.key)?,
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
    /// Why handshakes failed, by address: they are tried again and again, and logged once.
    failures: Mutex<BTreeMap<String, Failure>>,
}

#[derive(Debug)]
struct Failure {
    error: String,
    is_logged: bool,
}

impl TlsDialer {
    /// A dialer over another one.
    #[must_use]
    pub fn new(dialer: Arc<dyn Dialer>, connector: Arc<TlsConnector>) -> Self {
        Self { dialer, connector, failures: Mutex::default() }
    }

    fn note(&self, host: &str, port: u16, failure: Option<&io::Error>) {
        let mut failures = self.failures.lock().unpoisoned();
        let address = format!("{host}:{port}");
        let Some(failure) = failure else {
            failures.remove(&address);
            return;
        };
        let error = failure.to_string();
        let known = failures.get(&address).filter(|known| known.error == error);
        if known.is_some_and(|known| known.is_logged) {
            return;
        }
        // A node that stops breaks off one handshake, and does not accept the next.
        let is_logged = known.is_some() || !is_broken_off(failure);
        if is_logged {
            tracing::warn!(%address, %error, "no TLS with another node");
        }
        if failures.len() >= FAILURES_MAX {
            failures.clear();
        }
        failures.insert(address, Failure { error, is_logged });
    }
}

fn is_broken_off(failure: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    matches!(failure.kind(), BrokenPipe | ConnectionAborted | ConnectionReset | UnexpectedEof)
}

impl Dialer for TlsDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            let stream = self.dialer.dial(&host, port).await?;
            let connected = self.connector.connect(&host, stream).await;
            self.note(&host, port, connected.as_ref().err());
            connected
        })
    }
}

/// A connection that sends all that was written without a flush, as TCP does: each read sends what
/// is left.
struct Outgoing {
    stream: TlsStream<Box<dyn PeerStream>>,
    is_flushed: bool,
}

impl PeerStream for Outgoing {}

impl AsyncRead for Outgoing {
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
        Pin::new(&mut self.stream).poll_read(cx, buf)
    }
}

impl AsyncWrite for Outgoing {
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
