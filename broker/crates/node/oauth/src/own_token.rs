//! Obtains and renews the OAuth tokens that this node uses to authenticate to other nodes, and to
//! the sources of cluster links.

mod dialer;

pub use dialer::TokenDialer;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::IssuedToken;
use barnabas_http::client::{GetError, Url};
use barnabas_runtime::{Clock, Machine};
use barnabas_security::sasl::{AccessToken, ClientCredentials, Secret, TokenRenewal};
use barnabas_tls::{TlsError, TlsSettings};
use futures::future::join_all;
use tokio::time::{sleep, timeout};

use crate::issuer::{IssuerClient, IssuerError, IssuerPolicy, IssuerRequest, REQUEST_TIMEOUT};

/// The config that holds the OAuth client id.
pub const CLIENT_ID: &str = "sasl.oauthbearer.client.credentials.client.id";
/// The config that holds the OAuth client secret.
pub const CLIENT_SECRET: &str = "sasl.oauthbearer.client.credentials.client.secret";
/// Maximum response size: twice the maximum token size.
const RESPONSE_BYTES_MAX: usize = 128 << 10;
/// Interval between wall-clock checks while waiting to renew.
const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The configuration of an OAuth token endpoint.
#[derive(Clone, Debug)]
pub struct TokenEndpoint {
    /// `sasl.oauthbearer.token.endpoint.url`.
    pub url: Url,
    /// This node's client credentials.
    pub client: ClientCredentials,
    /// The renewal and retry schedule.
    pub renewal: TokenRenewal,
    /// TLS settings. `None` for plain HTTP.
    pub tls: Option<TlsSettings>,
    /// Allowed redirects and additional CAs.
    pub policy: IssuerPolicy,
    /// The current token, shared with outgoing connections.
    pub token: Arc<IssuedToken>,
}

/// The TLS settings or trust store for a token endpoint are invalid.
#[derive(Debug, thiserror::Error)]
#[error("invalid TLS settings for token endpoint {url}: {source}")]
pub struct OwnTokenError {
    url: String,
    source: TlsError,
}

/// Keeps the tokens of this node valid.
#[derive(Debug)]
pub struct OwnTokens(Vec<TokenRenewer>);

#[derive(Debug)]
struct TokenRenewer {
    host: IssuerClient,
    client: ClientCredentials,
    renewal: TokenRenewal,
    token: Arc<IssuedToken>,
    clock: Arc<dyn Clock>,
    /// How long to wait before the next request.
    delay: Duration,
    /// The last error, kept so that retries do not log it again.
    failure: Option<String>,
}

/// Reads client credentials from configs, or else from the older options of the login module.
/// Returns `None` if the id or the secret is missing.
pub fn client_credentials<'a>(
    config: impl Fn(&'static str) -> Option<&'a str>,
    options: &'a BTreeMap<String, Secret>,
) -> Option<ClientCredentials> {
    let value = |name: &'static str, option: &str| {
        let text = config(name).or_else(|| options.get(option).map(Secret::reveal));
        text.map(str::trim).filter(|text| !text.is_empty()).map(str::to_owned)
    };
    Some(ClientCredentials {
        id: value(CLIENT_ID, "clientId")?,
        secret: Secret::new(value(CLIENT_SECRET, "clientSecret")?),
        scope: value("sasl.oauthbearer.scope", "scope"),
    })
}

impl OwnTokens {
    /// Creates a renewer for each endpoint.
    ///
    /// # Errors
    ///
    /// Fails if an endpoint's TLS settings cannot be loaded.
    pub fn new(endpoints: &[TokenEndpoint], machine: &Machine) -> Result<Self, OwnTokenError> {
        let renewers = endpoints.iter().map(|endpoint| TokenRenewer::new(endpoint, machine));
        renewers.collect::<Result<_, _>>().map(Self)
    }

    /// Requests the initial tokens, so that the first connections to other nodes succeed. Failed
    /// requests are retried by [`Self::run`].
    pub async fn fetch_initial(&mut self) {
        join_all(self.0.iter_mut().map(TokenRenewer::renew)).await;
    }

    /// Renews the tokens until the node stops.
    pub async fn run(self) {
        join_all(self.0.into_iter().map(TokenRenewer::run)).await;
    }
}

impl TokenRenewer {
    fn new(endpoint: &TokenEndpoint, machine: &Machine) -> Result<Self, OwnTokenError> {
        let TokenEndpoint { url, client, renewal, tls, policy, token } = endpoint.clone();
        let host = IssuerClient::new(url, tls, policy, machine)
            .map_err(|source| OwnTokenError { url: endpoint.url.to_string(), source })?;
        let (clock, delay, failure) = (Arc::clone(&machine.clock), Duration::ZERO, None);
        Ok(Self { host, client, renewal, token, clock, delay, failure })
    }

    async fn run(mut self) {
        loop {
            self.wait().await;
            self.renew().await;
        }
    }

    /// Waits until the next request is due. Also checks the wall clock, because a token expires
    /// sooner if the clock jumps forward or the machine is suspended.
    async fn wait(&self) {
        let started_ms = self.clock.wall_ms();
        let delay_ms = i64::try_from(self.delay.as_millis()).unwrap_or(i64::MAX);
        let mut left = self.delay;
        while !left.is_zero() && self.clock.wall_ms().saturating_sub(started_ms) < delay_ms {
            let interval = left.min(POLL_INTERVAL);
            sleep(interval).await;
            left = left.saturating_sub(interval);
        }
    }

    /// Requests a new token. Keeps the previous token on failure.
    async fn renew(&mut self) {
        let granted =
            timeout(REQUEST_TIMEOUT, self.request()).await.unwrap_or(Err(IssuerError::Timeout));
        let url = self.host.url();
        match granted {
            Ok(AccessToken { token, lifetime: life }) => {
                self.token.set(token);
                if self.failure.take().is_some() {
                    tracing::info!(%url, "obtained an OAuth token for this node");
                }
                self.delay = self.renewal.succeeded(life);
            }
            Err(error) => {
                let error = error.to_string();
                if self.failure.as_ref() != Some(&error) {
                    tracing::warn!(
                        %url, %error,
                        "failed to obtain an OAuth token for connections to other nodes; retrying"
                    );
                    self.failure = Some(error);
                }
                self.delay = self.renewal.failed();
            }
        }
    }

    async fn request(&self) -> Result<AccessToken, IssuerError> {
        let (authorization, form) = (self.client.authorization(), self.client.form());
        let request = IssuerRequest::Form { authorization: authorization.reveal(), form: &form };
        let response = self.host.request(request, RESPONSE_BYTES_MAX).await;
        let response = response.map_err(|error| match error {
            IssuerError::Get(GetError::Rejected(status, _)) => {
                IssuerError::Rejected(GetError::Status(status))
            }
            error => error,
        })?;
        Ok(AccessToken::parse(&response, self.clock.wall_ms())?)
    }
}

#[cfg(test)]
mod tests;
