//! TLS for those who connect to this node.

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

use crate::certificate::{is_valid_at, owner};
use crate::live::{Live, Stores};
use crate::opening::Opening;
use crate::stream::{BUFFER_MAX, TlsStream};
use crate::{ClientAuth, HandshakeError, TlsError, TlsSettings, parameters, verifier};

/// How long a client that is refused may take to hang up, and what it may send until then.
const FAREWELL: Duration = Duration::from_secs(1);
const FAREWELL_BYTES_MAX: u64 = 64 << 10;
/// Cached sessions of TLS 1.2 clients that use no tickets. The default of rustls.
const SESSIONS_MAX: usize = 256;

/// What the connections of a listener are accepted with.
#[derive(Debug)]
pub struct TlsListener {
    live: Live<Context>,
}

struct Context {
    config: ArcSwap<ServerConfig>,
    /// `None` if clients are not asked for a certificate.
    verifier: Option<Arc<dyn ClientCertVerifier>>,
    principals: SslPrincipalMapper,
}

/// A connection after its handshake.
pub struct Accepted {
    /// The encrypted connection.
    pub stream: Box<dyn Stream>,
    /// Who the client is by its certificate; none if it showed none.
    pub principal: Option<Principal>,
}

impl TlsListener {
    /// Reads the stores. An unusable CA certificate is only a warning without `ssl.client.auth`.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn new(settings: TlsSettings) -> Result<Self, TlsError> {
        let live = match Live::new(settings.clone(), context) {
            Err(TlsError::Certificate(error)) if settings.client_auth == ClientAuth::None => {
                let live = Live::new(TlsSettings { trust_store: None, ..settings }, context)?;
                tracing::warn!(%error, "ignoring the trust store, since ssl.client.auth is none");
                live
            }
            live => live?,
        };
        Ok(Self { live })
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

    /// Does the handshake with a client, which may send 40 KiB until then. The caller limits its
    /// time.
    ///
    /// # Errors
    /// [`HandshakeError`].
    pub async fn accept(&self, stream: Box<dyn Stream>) -> Result<Accepted, HandshakeError> {
        let context = self.live.get();
        let config = context.config.load_full();
        let acceptor = TlsAcceptor::from(Arc::clone(&config));
        let accept = acceptor.accept_with(Opening::new(stream), |session| {
            session.set_buffer_limit(Some(BUFFER_MAX));
        });
        let mut stream = match accept.into_fallible().await {
            Ok(stream) => stream,
            Err((error, opening)) => {
                // Anything else means that the connection broke.
                if error.kind() == io::ErrorKind::InvalidData {
                    dismiss(opening.into_inner()).await;
                }
                return Err(verifier::readable(error).into());
            }
        };
        stream.get_mut().0.end();
        let session = stream.get_ref().1;
        let chain = session.peer_certificates().unwrap_or_default();
        if session.handshake_kind() == Some(HandshakeKind::Resumed)
            && let Err(error) = context.verify_resumed(&config, chain)
        {
            context.invalidate_sessions(&config);
            return Err(HandshakeError::Resumption(error));
        }
        let shown = chain.first();
        let principal = shown.map(|shown| principal(&context.principals, shown)).transpose()?;
        Ok(Accepted { stream: Box::new(TlsStream::new(stream)), principal })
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

/// Ends the connection of a client that was sent the reason why it is refused. With TLS 1.3 the
/// client has sent its first request by then. If the socket were closed at once, the system would
/// answer that with a reset, and many clients would report the reset in place of the reason.
async fn dismiss(mut stream: Box<dyn Stream>) {
    let hung_up = async {
        stream.shutdown().await?;
        tokio::io::copy(&mut stream.take(FAREWELL_BYTES_MAX), &mut tokio::io::sink()).await
    };
    // The client may be gone already.
    let _ = timeout(FAREWELL, hung_up).await;
}

fn principal(
    principals: &SslPrincipalMapper,
    certificate: &CertificateDer<'_>,
) -> Result<Principal, HandshakeError> {
    let subject = owner(certificate).ok_or(HandshakeError::Subject)?.subject;
    match principals.name(&subject) {
        Some(name) => Ok(Principal::user(&name)),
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
    let verifier = match (settings.client_auth, stores.trusted) {
        (ClientAuth::None, _) => None,
        (auth, Some(trusted)) => Some(verifier::of_clients(trusted, &provider, auth)?),
        (_, None) => {
            let reason = "ssl.truststore.location is not set: ssl.client.auth needs to know which \
                          clients to trust";
            return Err(TlsError::Settings(reason.to_owned()));
        }
    };
    let builder = match &verifier {
        Some(verifier) => builder.with_client_cert_verifier(Arc::clone(verifier)),
        None => builder.with_no_client_auth(),
    };
    let mut config = builder.with_single_cert(key_pair.chain, key_pair.key)?;
    // Clients that come back spare both sides most of the handshake. The keys of the tickets are
    // new with each configuration: whoever is no longer trusted does not get in by an old ticket.
    config.ticketer = Ticketer::new()?;
    let principals = SslPrincipalMapper::parse(&settings.principal_rules)?;
    Ok(Context { config: ArcSwap::from_pointee(config), verifier, principals })
}
