//! The keys of one listener, and where they are from.

use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use barnabas_http::client::Url;
use barnabas_security::sasl::{BearerToken, InvalidToken, RefreshIntervals, TokenKeys, TokenRules};
use barnabas_tls::TlsSettings;
use tokio::sync::Notify;

use crate::issuer::IssuerPolicy;

/// Where keys are from.
#[derive(Clone, Debug)]
pub enum KeySource {
    /// A file that somebody keeps up to date.
    File(PathBuf),
    /// The issuer itself.
    Endpoint(Box<KeyEndpoint>),
}

/// An issuer that publishes its keys.
#[derive(Clone, Debug)]
pub struct KeyEndpoint {
    /// `sasl.oauthbearer.jwks.endpoint.url`.
    pub url: Url,
    /// A file with a token that the endpoint wants to see.
    pub token_file: Option<PathBuf>,
    /// How often it is asked.
    pub intervals: RefreshIntervals,
    /// Whom to trust; none for a connection without TLS.
    pub tls: Option<TlsSettings>,
    /// Allowed redirects and additional CAs.
    pub policy: IssuerPolicy,
}

/// The keys that sign the tokens of a listener's clients, as they were last read. Before that, no
/// token is valid.
#[derive(Debug)]
pub struct KnownKeys {
    /// Where they are from.
    pub source: KeySource,
    keys: ArcSwap<TokenKeys>,
    missed: Notify,
}

impl KnownKeys {
    /// Keys that were not read yet.
    #[must_use]
    pub fn new(source: KeySource) -> Self {
        Self { source, keys: ArcSwap::default(), missed: Notify::new() }
    }

    /// Checks a token. `now_s` is the time since 1970.
    ///
    /// # Errors
    /// [`InvalidToken`]. If its key is not known, the issuer is asked for new keys soon.
    pub fn check(
        &self,
        rules: &TokenRules,
        token: &str,
        now_s: i64,
    ) -> Result<BearerToken, InvalidToken> {
        let checked = rules.check(token, &self.keys.load(), now_s);
        if checked == Err(InvalidToken::Key) {
            self.missed.notify_one();
        }
        checked
    }

    /// Takes over keys, and says which of them are malformed, unless it was so before.
    pub(super) fn set(&self, keys: TokenKeys) {
        let malformed = keys.malformed();
        if !malformed.is_empty() && malformed != self.keys.load().malformed() {
            let from = match &self.source {
                KeySource::File(path) => path.display().to_string(),
                KeySource::Endpoint(endpoint) => endpoint.url.to_string(),
            };
            tracing::warn!(%from, ?malformed, "keys for tokens are malformed and left out");
        }
        self.keys.store(Arc::new(keys));
    }

    /// Waits for a token whose key is not known.
    pub(super) async fn missed(&self) {
        self.missed.notified().await;
    }
}
