//! HTTP requests to token issuers, with proxy and redirect handling.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use barnabas_http::client::{GetError, Url, get, submit};
use barnabas_http::proxy::{Proxies, Proxy, ProxyError};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_runtime::{Machine, machine};
use barnabas_security::sasl::{InvalidJwks, InvalidTokenResponse};
use barnabas_tls::{TlsConnector, TlsError, TlsSettings};
use bytes::Bytes;
use tokio::time::timeout;

/// Timeout for an entire request, including DNS resolution and redirects.
pub(crate) const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Timeout for connecting through a proxy, including the TLS handshake. Shorter than
/// [`REQUEST_TIMEOUT`], so that the error names the proxy.
const PROXY_TIMEOUT: Duration = Duration::from_secs(9);
/// The config that lists the URLs which a node may request.
pub const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";
/// Maximum number of redirects per request.
const REDIRECTS_MAX: usize = 5;

/// Redirect and trust settings for an issuer.
#[derive(Clone, Debug, Default)]
pub struct IssuerPolicy {
    /// The URLs that redirects may lead to.
    pub allowed_urls: Vec<Url>,
    /// Whether the system's CAs are trusted in addition to the trust store.
    pub adds_system_roots: bool,
}

/// An HTTP client for one issuer URL.
#[derive(Debug)]
pub(crate) struct IssuerClient {
    url: Url,
    allowed_urls: Vec<Url>,
    proxies: Proxies,
    dialer: Arc<dyn Dialer>,
    tls: Option<TlsConnector>,
}

/// A failure to obtain keys or a token, caused by the issuer or its configuration.
#[derive(Debug, thiserror::Error)]
pub(crate) enum IssuerError {
    #[error("no response within {} s", REQUEST_TIMEOUT.as_secs())]
    Timeout,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Proxy(#[from] ProxyError),
    #[error("{0}: check the address, the client id, the client secret and the scope")]
    Rejected(GetError),
    #[error(transparent)]
    Get(#[from] GetError),
    #[error("the redirect to {to} is not followed: {reason}")]
    Redirect { to: Box<Url>, reason: BadRedirect },
    #[error(transparent)]
    Keys(#[from] InvalidJwks),
    #[error(transparent)]
    Grant(#[from] InvalidTokenResponse),
}

/// Why a redirect is not followed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BadRedirect {
    #[error("it changes between https and http; configure the final URL")]
    Scheme,
    #[error("it would send the client secret to another origin; configure the final URL")]
    Origin,
    #[error("add that URL, with its query if it has one, to {ALLOWED_URLS}")]
    NotAllowed,
    #[error("configure the final URL")]
    Disabled,
    #[error("there are more than {REDIRECTS_MAX} redirects; configure the final URL")]
    TooMany,
}

/// A request to an issuer. No `Debug`: it holds secrets.
#[derive(Clone, Copy)]
pub(crate) enum IssuerRequest<'a> {
    /// GET, with a bearer token for the origin of the endpoint.
    Document { token: Option<&'a str> },
    /// POST of a form, with the client's credentials.
    Form { authorization: &'a str, form: &'a str },
}

impl IssuerClient {
    /// Loads the trust store. `tls` is `None` for plain HTTP.
    pub(crate) fn new(
        url: Url,
        tls: Option<TlsSettings>,
        policy: IssuerPolicy,
        machine: &Machine,
    ) -> Result<Self, TlsError> {
        let IssuerPolicy { allowed_urls, adds_system_roots } = policy;
        let tls = if adds_system_roots {
            tracing::warn!(
                %url,
                "trusting the system's CAs and the listener's trust store for this issuer; to \
                 trust only one store, set ssl.truststore.location in the login module's options"
            );
            tls.map(TlsConnector::with_system_roots)
        } else {
            tls.map(TlsConnector::new)
        };
        let (proxies, dialer) = (Proxies::from_environment(), Arc::clone(&machine.dialer));
        Ok(Self { url, allowed_urls, proxies, dialer, tls: tls.transpose()? })
    }

    pub(crate) fn set_proxies(&mut self, proxies: Proxies) {
        self.proxies = proxies;
    }

    pub(crate) fn url(&self) -> &Url {
        &self.url
    }

    /// Fetches a response of at most `max_bytes`. The caller applies [`REQUEST_TIMEOUT`].
    pub(crate) async fn request(
        &self,
        request: IssuerRequest<'_>,
        max_bytes: usize,
    ) -> Result<Bytes, IssuerError> {
        self.request_at(&self.url, request, max_bytes).await
    }

    /// Whether the issuer may name `url` as one of its endpoints.
    pub(crate) fn allows(&self, url: &Url) -> bool {
        let is_listed = self.allowed_urls.contains(url);
        url.has_origin_of(&self.url) || (is_listed && url.is_encrypted == self.url.is_encrypted)
    }

    /// As [`Self::request`], for an endpoint that the client [allows](Self::allows).
    pub(crate) async fn request_at(
        &self,
        endpoint: &Url,
        request: IssuerRequest<'_>,
        max_bytes: usize,
    ) -> Result<Bytes, IssuerError> {
        let mut url = endpoint.clone();
        let mut redirects = 0;
        loop {
            let stream = self.connect(&url).await?;
            let response = match request {
                IssuerRequest::Document { token } => {
                    let token = token.filter(|_| url.has_origin_of(endpoint));
                    get(stream, &url, token, max_bytes).await
                }
                IssuerRequest::Form { authorization, form } => {
                    submit(stream, &url, authorization, form.to_owned(), max_bytes).await
                }
            };
            let to = match response {
                Err(GetError::Redirect(to)) => to,
                response => return Ok(response?),
            };
            redirects += 1;
            if let Err(reason) = self.check_redirect(request, endpoint, &to, redirects) {
                return Err(IssuerError::Redirect { to, reason });
            }
            url = *to;
        }
    }

    fn check_redirect(
        &self,
        request: IssuerRequest<'_>,
        endpoint: &Url,
        to: &Url,
        redirects: usize,
    ) -> Result<(), BadRedirect> {
        if to.is_encrypted != self.url.is_encrypted {
            return Err(BadRedirect::Scheme);
        }
        if matches!(request, IssuerRequest::Form { .. }) && !to.has_origin_of(endpoint) {
            return Err(BadRedirect::Origin);
        }
        if self.allowed_urls.is_empty() {
            return Err(BadRedirect::Disabled);
        }
        if !self.allowed_urls.contains(to) {
            return Err(BadRedirect::NotAllowed);
        }
        if redirects > REDIRECTS_MAX { Err(BadRedirect::TooMany) } else { Ok(()) }
    }

    /// Never bypasses a proxy that fails, since the proxy may enforce an egress policy.
    async fn connect(&self, url: &Url) -> Result<Box<dyn PeerStream>, IssuerError> {
        let Some(proxy) = self.proxies.for_url(url)? else {
            let stream = self.dialer.dial(&url.host, url.port).await?;
            return Ok(self.encrypt(stream, url).await?);
        };
        let connected = timeout(PROXY_TIMEOUT, self.connect_through(proxy, url)).await;
        connected.map_err(|elapsed| ProxyError::Io(elapsed.into()))?
    }

    async fn connect_through(
        &self,
        proxy: &Proxy,
        url: &Url,
    ) -> Result<Box<dyn PeerStream>, IssuerError> {
        let dialed = self.dialer.dial(&proxy.url.host, proxy.url.port).await;
        let stream = proxy.tunnel(dialed.map_err(ProxyError::Io)?, url).await?;
        Ok(self.encrypt(stream, url).await?)
    }

    async fn encrypt(
        &self,
        stream: Box<dyn PeerStream>,
        url: &Url,
    ) -> io::Result<Box<dyn PeerStream>> {
        let Some(tls) = &self.tls else { return Ok(stream) };
        // The CA certificates may have been rotated.
        if let Err(error) = machine::wait_for_disk(|| tls.update(None)) {
            tracing::error!(%url, %error, "TLS reload failed; keeping the previous settings");
        }
        tls.connect(&url.host, stream).await
    }
}

#[cfg(test)]
mod tests;
