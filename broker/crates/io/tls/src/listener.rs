//! TLS for inbound connections.

#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_runtime::network::Stream;
use barnabas_security::{Principal, SslPrincipalMapper};
use rustls::crypto::aws_lc_rs::Ticketer;
use rustls::pki_types::CertificateDer;
use rustls::server::ServerSessionMemoryCache;
use rustls::server::danger::ClientCertVerifier;
use rustls::{HandshakeKind, ServerConfig};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;

use crate::certificate::{ClientCertificate, client, is_valid_at};
use crate::crl::Crls;
use crate::handshake_limit::HandshakeLimit;
use crate::read_ahead::ReadAhead;
use crate::reloadable::{Reloadable, Stores};
use crate::stream::{BUFFER_MAX, TlsStream};
use crate::{ClientAuth, HandshakeError, TlsError, TlsSettings, parameters, verifier};

/// Time and byte limits for draining a rejected client's connection.
const LINGER_TIMEOUT: Duration = Duration::from_secs(1);
const LINGER_BYTES_MAX: u64 = 64 << 10;
/// Cached sessions of TLS 1.2 clients that use no tickets. The default of rustls.
const SESSIONS_MAX: usize = 256;

/// Reloadable TLS server configuration of a listener.
#[derive(Debug)]
pub struct TlsListener {
    reloadable: Reloadable<Context>,
}

struct Context {
    config: ArcSwap<ServerConfig>,
    /// `None` if clients are not asked for a certificate.
    verifier: Option<Arc<dyn ClientCertVerifier>>,
    crls: Option<Arc<Crls>>,
    principals: SslPrincipalMapper,
}

/// A connection after its handshake.
pub struct Accepted {
    /// The encrypted connection.
    pub stream: Box<dyn Stream>,
    /// Principal from the client certificate, if one was presented.
    pub principal: Option<Principal>,
    /// That certificate, also if the session was resumed.
    pub certificate: Option<ClientCertificate>,
}

impl TlsListener {
    /// Reads the stores. An unusable CA certificate is only a warning without `ssl.client.auth`.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn new(settings: TlsSettings) -> Result<Self, TlsError> {
        let reloadable = match Reloadable::new(settings.clone(), context) {
            Err(TlsError::Certificate(error)) if settings.client_auth == ClientAuth::None => {
                let reloadable =
                    Reloadable::new(TlsSettings { trust_store: None, ..settings }, context)?;
                tracing::warn!(%error, "ignoring the trust store, since ssl.client.auth is none");
                reloadable
            }
            reloadable => reloadable?,
        };
        Ok(Self { reloadable })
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

    /// Whether the current CRLs reject a certificate that this listener has accepted: they list it
    /// or its CA, or its CA has no CRL. Can change whenever [`Self::update`] does not return
    /// `Ok(false)`.
    #[must_use]
    pub fn is_revoked(&self, certificate: &ClientCertificate) -> bool {
        self.reloadable.get().crls.as_ref().is_some_and(|crls| crls.check(certificate).is_err())
    }

    /// Performs the handshake, during which the client may send at most 40 KiB. The caller applies
    /// the timeout.
    ///
    /// # Errors
    ///
    /// See [`HandshakeError`].
    pub async fn accept(&self, stream: Box<dyn Stream>) -> Result<Accepted, HandshakeError> {
        let context = self.reloadable.get();
        let config = context.config.load_full();
        let acceptor = TlsAcceptor::from(Arc::clone(&config));
        let accept = acceptor.accept_with(ReadAhead::new(HandshakeLimit::new(stream)), |session| {
            session.set_buffer_limit(Some(BUFFER_MAX));
        });
        let mut stream = match accept.into_fallible().await {
            Ok(stream) => stream,
            Err((error, limited)) => {
                // Anything else means that the connection broke.
                if error.kind() == io::ErrorKind::InvalidData {
                    lingering_close(limited.stream.into_inner()).await;
                }
                return Err(verifier::simplify_error(error).into());
            }
        };
        stream.get_mut().0.stream.remove_limit();
        let session = stream.get_ref().1;
        let chain = session.peer_certificates().unwrap_or_default();
        if session.handshake_kind() == Some(HandshakeKind::Resumed)
            && let Err(error) = context.verify_resumed(&config, chain)
        {
            context.invalidate_sessions(&config);
            return Err(HandshakeError::Resumption(error));
        }
        let leaf = chain.first();
        let (principal, certificate) =
            leaf.map(|leaf| identify(&context.principals, leaf)).transpose()?.unzip();
        // The client decides how long a handshake with the previous CRLs lasts.
        if certificate.as_ref().is_some_and(|certificate| self.is_revoked(certificate)) {
            return Err(HandshakeError::Revoked);
        }
        Ok(Accepted { stream: Box::new(TlsStream::new(stream)), principal, certificate })
    }
}

impl Context {
    /// rustls restores the chain of a resumed session unverified and issues new tickets for it, so
    /// a session could outlive its certificates indefinitely (RFC 8446, 4.6.1).
    fn verify_resumed(
        &self,
        config: &ServerConfig,
        chain: &[CertificateDer<'_>],
    ) -> Result<(), rustls::Error> {
        let (Some(verifier), Some((leaf, intermediates))) = (&self.verifier, chain.split_first())
        else {
            return Ok(());
        };
        let now =
            config.time_provider.current_time().ok_or(rustls::Error::FailedToGetCurrentTime)?;
        // The trust store has not changed since the full handshake, only the time.
        if chain.iter().all(|certificate| is_valid_at(certificate, now)) {
            return Ok(());
        }
        // The expired certificate may be one that the path does not need.
        verifier.verify_client_cert(leaf, intermediates, now).map(drop)
    }

    /// Invalidates all sessions of `config`. Otherwise a client that has renewed its certificate
    /// would keep resuming the expired session. rustls cannot revoke a single ticket.
    fn invalidate_sessions(&self, config: &Arc<ServerConfig>) {
        // On failure, expired sessions are still rejected, and the next one tries again.
        let Ok(ticketer) = Ticketer::new() else { return };
        let mut renewed = ServerConfig::clone(config);
        renewed.ticketer = ticketer;
        renewed.session_storage = ServerSessionMemoryCache::new(SESSIONS_MAX);
        self.config.compare_and_swap(config, Arc::new(renewed));
    }
}

/// Drains and closes the connection of a client that was sent an alert. A TLS 1.3 client has
/// already sent its first request, so closing immediately would cause a TCP reset, which many
/// clients would report instead of the alert.
async fn lingering_close(mut stream: Box<dyn Stream>) {
    let drain = async {
        stream.shutdown().await?;
        tokio::io::copy(&mut stream.take(LINGER_BYTES_MAX), &mut tokio::io::sink()).await
    };
    // The client may be gone already.
    let _ = timeout(LINGER_TIMEOUT, drain).await;
}

fn identify(
    principals: &SslPrincipalMapper,
    certificate: &CertificateDer<'_>,
) -> Result<(Principal, ClientCertificate), HandshakeError> {
    let (subject, certificate) = client(certificate).ok_or(HandshakeError::Subject)?;
    match principals.name(&subject) {
        Some(name) => Ok((Principal::user(&name), certificate)),
        None => Err(HandshakeError::Principal(subject)),
    }
}

fn context(settings: &TlsSettings, stores: Stores) -> Result<Context, TlsError> {
    let Some(key_pair) = stores.key_pair else {
        let reason = "ssl.keystore.location is not set: a listener with TLS needs a certificate \
                      and its key";
        return Err(TlsError::Settings(reason.to_owned()));
    };
    let provider = parameters::provider(settings)?;
    let versions = parameters::versions(settings)?;
    let builder = ServerConfig::builder_with_provider(Arc::clone(&provider));
    let builder = builder.with_protocol_versions(&versions)?;
    let crls = stores.crls.or_else(|| stores.trusted.as_ref()?.crls.clone());
    let verifier = match (settings.client_auth, stores.trusted) {
        (ClientAuth::None, _) => None,
        (auth, Some(trusted)) => {
            Some(verifier::client_verifier(trusted.certificates, crls.clone(), &provider, auth)?)
        }
        (_, None) => {
            let reason =
                "ssl.truststore.location is not set: ssl.client.auth requires a trust store";
            return Err(TlsError::Settings(reason.to_owned()));
        }
    };
    let builder = match &verifier {
        Some(verifier) => builder.with_client_cert_verifier(Arc::clone(verifier)),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_single_cert(key_pair.chain, key_pair.key)?;
    // Resumption skips most of the handshake. Each configuration gets new ticket keys, so a client
    // that is no longer trusted, or is revoked, cannot resume with an old ticket.
    config.ticketer = Ticketer::new()?;
    let principals = SslPrincipalMapper::parse(&settings.principal_rules)?;
    Ok(Context { config: ArcSwap::from_pointee(config), verifier, crls, principals })
}
