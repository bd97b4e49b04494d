//! The tokens that this node shows to others, where an OAuth server gives them.

use std::sync::Arc;
use std::time::Duration;

use barnabas_client::IssuedToken;
use barnabas_http::client::{GetError, Url};
use barnabas_runtime::{Clock, Machine};
use barnabas_security::sasl::{ClientCredentials, Grant, TokenRenewal};
use barnabas_tls::{TlsError, TlsSettings};
use futures::future::join_all;
use tokio::time::{sleep, timeout};

use crate::issuer::{IssuerError, IssuerHost, IssuerPolicy, IssuerRequest, LIMIT};

/// Largest answer, bytes: a token has at most half of it.
const ANSWER_BYTES_MAX: usize = 128 << 10;
/// How often the clock is looked at while a token is valid.
const LOOK: Duration = Duration::from_secs(10);

/// An OAuth server, as it is configured.
#[derive(Clone, Debug)]
pub struct TokenEndpoint {
    /// `sasl.oauthbearer.token.endpoint.url`.
    pub url: Url,
    /// Who asks.
    pub client: ClientCredentials,
    /// When it is asked.
    pub renewal: TokenRenewal,
    /// Whom to trust; none for a connection without TLS.
    pub tls: Option<TlsSettings>,
    /// Allowed redirects and additional CAs.
    pub policy: IssuerPolicy,
    /// Where connections to other nodes find the token.
    pub token: Arc<IssuedToken>,
}

/// It is not known whom to trust; who configured it, or the file, is at fault.
#[derive(Debug, thiserror::Error)]
#[error("TLS with {url}, which gives tokens to this node: {source}")]
pub struct OwnTokenError {
    url: String,
    source: TlsError,
}

/// Keeps the tokens of this node valid.
#[derive(Debug)]
pub struct OwnTokens(Vec<TokenRenewer>);

#[derive(Debug)]
struct TokenRenewer {
    host: IssuerHost,
    client: ClientCredentials,
    renewal: TokenRenewal,
    token: Arc<IssuedToken>,
    clock: Arc<dyn Clock>,
    /// How long to wait before the next request.
    pause: Duration,
    /// Why the last request failed: it is tried again and again, and logged once.
    failure: Option<String>,
}

impl OwnTokens {
    /// Reads whom to trust.
    ///
    /// # Errors
    /// [`OwnTokenError`].
    pub fn new(endpoints: &[TokenEndpoint], machine: &Machine) -> Result<Self, OwnTokenError> {
        let mut renewers = Vec::with_capacity(endpoints.len());
        for endpoint in endpoints {
            let TokenEndpoint { url, client, renewal, tls, policy, token } = endpoint.clone();
            let host = IssuerHost::new(url, tls, policy, machine)
                .map_err(|source| OwnTokenError { url: endpoint.url.to_string(), source })?;
            let (clock, pause, failure) = (Arc::clone(&machine.clock), Duration::ZERO, None);
            renewers.push(TokenRenewer { host, client, renewal, token, clock, pause, failure });
        }
        Ok(Self(renewers))
    }

    /// Asks every server once, so that the first connections to other nodes succeed. Those that
    /// give no token are asked again later.
    pub async fn begin(&mut self) {
        join_all(self.0.iter_mut().map(TokenRenewer::renew)).await;
    }

    /// Renews the tokens until the node ends.
    pub async fn run(self) {
        join_all(self.0.into_iter().map(TokenRenewer::run)).await;
    }
}

impl TokenRenewer {
    async fn run(mut self) {
        loop {
            self.wait().await;
            self.renew().await;
        }
    }

    /// Waits until the next request is due. If the clock is set forward, or the machine was
    /// suspended, the token expires earlier than it seemed.
    async fn wait(&self) {
        let begun_ms = self.clock.wall_ms();
        let pause_ms = i64::try_from(self.pause.as_millis()).unwrap_or(i64::MAX);
        let mut left = self.pause;
        while !left.is_zero() && self.clock.wall_ms().saturating_sub(begun_ms) < pause_ms {
            let nap = left.min(LOOK);
            sleep(nap).await;
            left = left.saturating_sub(nap);
        }
    }

    /// Asks for a token. If none comes, the old one stays.
    async fn renew(&mut self) {
        let granted = timeout(LIMIT, self.request()).await.unwrap_or(Err(IssuerError::Late));
        let url = self.host.url();
        match granted {
            Ok(Grant { token, life }) => {
                self.token.set(token);
                if self.failure.take().is_some() {
                    tracing::info!(%url, "the token of this node has come");
                }
                self.pause = self.renewal.succeeded(life);
            }
            Err(error) => {
                let error = error.to_string();
                if self.failure.as_ref() != Some(&error) {
                    tracing::warn!(
                        %url, %error,
                        "no new token for this node, which needs one to reach others: asking again"
                    );
                    self.failure = Some(error);
                }
                self.pause = self.renewal.failed();
            }
        }
    }

    async fn request(&self) -> Result<Grant, IssuerError> {
        let (authorization, form) = (self.client.authorization(), self.client.form());
        let request = IssuerRequest::Form { authorization: authorization.reveal(), form: &form };
        let answer = self.host.request(request, ANSWER_BYTES_MAX).await;
        let answer = answer.map_err(|error| match error {
            IssuerError::Get(GetError::Status(status)) if status.is_client_error() => {
                IssuerError::Refused(GetError::Status(status))
            }
            error => error,
        })?;
        Ok(Grant::parse(&answer, self.clock.wall_ms())?)
    }
}

#[cfg(test)]
mod tests;
