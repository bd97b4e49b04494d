//! Fetches keys from the issuer's JWKS endpoint.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use barnabas_client::read_token;
use barnabas_runtime::{Clock, Machine};
use barnabas_security::sasl::{Jwks, KeyRefresh, Secret};
use tokio::time::{sleep, timeout};

use super::TokenKeysError;
use super::known::{KeyEndpoint, KnownKeys};
use crate::issuer::{IssuerClient, IssuerError, IssuerRequest, REQUEST_TIMEOUT};

/// Maximum size of a key set.
const KEYS_BYTES_MAX: usize = 512 << 10;

#[derive(Debug)]
pub(super) struct Endpoint {
    host: IssuerClient,
    token_file: Option<PathBuf>,
    keys: Arc<KnownKeys>,
    clock: Arc<dyn Clock>,
    schedule: KeyRefresh,
    /// The last error, kept so that retries do not log it again.
    failure: Option<String>,
}

impl Endpoint {
    pub(super) fn new(
        settings: KeyEndpoint,
        keys: Arc<KnownKeys>,
        machine: &Machine,
    ) -> Result<Self, TokenKeysError> {
        let KeyEndpoint { url, token_file, intervals, tls, policy } = settings;
        let url_text = url.to_string();
        let host = IssuerClient::new(url, tls, policy, machine)
            .map_err(|source| TokenKeysError::Tls { url: url_text, source })?;
        let clock = Arc::clone(&machine.clock);
        let schedule = KeyRefresh::new(intervals, clock.monotonic_ms());
        Ok(Self { host, token_file, keys, clock, schedule, failure: None })
    }

    /// Refreshes periodically, and soon after a client presents a token with an unknown key.
    pub(super) async fn run(mut self) {
        loop {
            let left_ms = self.schedule.due_ms().saturating_sub(self.clock.monotonic_ms());
            let left = Duration::from_millis(u64::try_from(left_ms).unwrap_or_default());
            tokio::select! {
                () = sleep(left) => self.refresh().await,
                () = self.keys.missed() => self.schedule.missed(self.clock.monotonic_ms()),
            }
        }
    }

    /// Fetches the keys. Keeps the previous keys on failure.
    pub(super) async fn refresh(&mut self) {
        let fetched =
            timeout(REQUEST_TIMEOUT, self.fetch()).await.unwrap_or(Err(IssuerError::Timeout));
        let (now_ms, url) = (self.clock.monotonic_ms(), self.host.url());
        match fetched {
            Ok(keys) => {
                self.keys.set(keys);
                self.schedule.succeeded(now_ms);
                if self.failure.take().is_some() {
                    tracing::info!(%url, "fetched the JWKS");
                }
            }
            Err(error) => {
                self.schedule.failed(now_ms);
                let error = error.to_string();
                if self.failure.as_ref() != Some(&error) {
                    tracing::warn!(%url, %error, "JWKS fetch failed; keeping the previous keys");
                    self.failure = Some(error);
                }
            }
        }
    }

    async fn fetch(&self) -> Result<Jwks, IssuerError> {
        let token = self.token_file.as_deref().map(read_token).transpose()?;
        let token = token.as_ref().map(Secret::reveal);
        let text = self.host.request(IssuerRequest::Document { token }, KEYS_BYTES_MAX).await?;
        Ok(Jwks::parse(&text)?)
    }
}

#[cfg(test)]
mod tests;
