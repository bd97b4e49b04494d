//! A listener's token verification keys and their source.

use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_http::client::Url;
use barnabas_security::sasl::{BearerToken, InvalidToken, Jwks, RefreshIntervals, TokenRules};
use barnabas_tls::TlsSettings;
use tokio::sync::Notify;

use crate::issuer::IssuerPolicy;

/// The source of a JWKS.
#[derive(Clone, Debug)]
pub enum KeySource {
    /// An externally maintained file.
    File(PathBuf),
    /// The issuer's JWKS endpoint.
    Endpoint(Box<KeyEndpoint>),
}

/// The configuration of a JWKS endpoint.
#[derive(Clone, Debug)]
pub struct KeyEndpoint {
    /// `sasl.oauthbearer.jwks.endpoint.url`.
    pub url: Url,
    /// A file with a bearer token for the endpoint.
    pub token_file: Option<PathBuf>,
    /// Refresh and retry intervals.
    pub intervals: RefreshIntervals,
    /// TLS settings. `None` for plain HTTP.
    pub tls: Option<TlsSettings>,
    /// Allowed redirects and additional CAs.
    pub policy: IssuerPolicy,
}

/// The cached verification keys of a listener. All tokens are rejected until the first load.
#[derive(Debug)]
pub struct KnownKeys {
    /// The source of the keys.
    pub source: KeySource,
    keys: ArcSwap<Jwks>,
    missed: Notify,
}

impl KnownKeys {
    /// Creates an empty key cache.
    #[must_use]
    pub fn new(source: KeySource) -> Self {
        Self { source, keys: ArcSwap::default(), missed: Notify::new() }
    }

    /// Validates a token. `now_s` is Unix time in seconds.
    ///
    /// # Errors
    ///
    /// Fails if the token is invalid. An unknown key also schedules an early refresh.
    pub fn check(
        &self,
        rules: &TokenRules,
        token: &str,
        now_s: i64,
    ) -> Result<BearerToken, InvalidToken> {
        self.with(|keys| rules.check(token, keys, now_s))
    }

    /// Runs a validation with the current keys.
    ///
    /// # Errors
    ///
    /// As for [`Self::check`].
    pub fn with<T>(
        &self,
        validate: impl FnOnce(&Jwks) -> Result<T, InvalidToken>,
    ) -> Result<T, InvalidToken> {
        let checked = validate(&self.keys.load());
        if matches!(checked, Err(InvalidToken::Key)) {
            self.missed.notify_one();
        }
        checked
    }

    /// Replaces the keys. Logs malformed keys unless they were already reported.
    pub(super) fn set(&self, keys: Jwks) {
        let malformed = keys.malformed();
        if !malformed.is_empty() && malformed != self.keys.load().malformed() {
            let from = match &self.source {
                KeySource::File(path) => path.display().to_string(),
                KeySource::Endpoint(endpoint) => endpoint.url.to_string(),
            };
            tracing::warn!(%from, ?malformed, "ignoring malformed keys in the JWKS");
        }
        self.keys.store(Arc::new(keys));
    }

    /// Waits for a token whose key is not known.
    pub(super) async fn missed(&self) {
        self.missed.notified().await;
    }
}
