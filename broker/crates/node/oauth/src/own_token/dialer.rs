//! A dialer that obtains its own OAuth tokens.

use std::io;
use std::sync::Arc;

use barnabas_client::{Credentials, SaslDialer, SaslFailure};
use barnabas_http::proxy::Proxies;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_runtime::{Machine, machine};
use futures::future::BoxFuture;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{OwnTokenError, TokenEndpoint, TokenRenewer};

/// Authenticates with OAUTHBEARER. Renews the token until it is dropped, so that open connections
/// can re-authenticate.
#[derive(Debug)]
pub struct TokenDialer {
    sasl: Arc<dyn Dialer>,
    credentials: Credentials,
    /// The error of the latest token request. Never marked as seen.
    failure: watch::Receiver<Option<String>>,
    renewal: JoinHandle<()>,
}

impl TokenDialer {
    /// Wraps `inner`, and starts to request tokens through the dialer of `machine`.
    ///
    /// # Errors
    ///
    /// Fails if the endpoint's TLS settings cannot be loaded.
    pub fn start(
        inner: Arc<dyn Dialer>,
        endpoint: &TokenEndpoint,
        proxies: Proxies,
        machine: &Machine,
    ) -> Result<Self, OwnTokenError> {
        let mut renewer = machine::wait_for_disk(|| TokenRenewer::new(endpoint, machine))?;
        renewer.host.set_proxies(proxies);
        let (sender, failure) = watch::channel(None);
        let renewal = machine::spawn(async move {
            loop {
                renewer.renew().await;
                sender.send_replace(renewer.failure.as_ref().map(|error| {
                    format!("failed to obtain an OAuth token from {}: {error}", renewer.host.url())
                }));
                renewer.wait().await;
            }
        });
        let credentials = Credentials::Issued(Arc::clone(&endpoint.token));
        let sasl = SaslDialer::wrap(inner, Some(&credentials));
        Ok(Self { sasl, credentials, failure, renewal })
    }

    /// Reports a missing or expired token as the failed request that caused it.
    fn explain(&self, error: io::Error) -> io::Error {
        let needs_token = self.credentials.is_pending()
            || SaslFailure::from_io_error(&error) == Some(SaslFailure::Rejected);
        let failure = self.failure.borrow().clone().filter(|_| needs_token);
        failure.map_or(error, |message| SaslFailure::NoToken.with_message(message))
    }
}

impl Dialer for TokenDialer {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            // Waits only for the first token request.
            self.failure.clone().changed().await.map_err(io::Error::other)?;
            self.sasl.dial(&host, port).await.map_err(|error| self.explain(error))
        })
    }
}

impl Drop for TokenDialer {
    fn drop(&mut self) {
        self.renewal.abort();
    }
}
