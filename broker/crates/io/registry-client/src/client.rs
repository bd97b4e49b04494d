//! Encodes calls, and applies timeouts and retries.

mod calls;
mod dependencies;

use std::sync::Arc;
use std::time::Duration;

use hyper::{Method, StatusCode};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout};

use crate::error::{RegistryError, printable};
use crate::message::{Request, Response};
use crate::transport::Transport;

/// Everything except the unreserved characters of RFC 3986.
const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
const BACKOFFS: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(500)];

/// A registry client. Clones share connections. Every call fails with a [`RegistryError`].
#[derive(Clone, Debug)]
pub struct RegistryClient {
    transport: Arc<dyn Transport>,
    timeout: Duration,
}

impl RegistryClient {
    /// `timeout` limits each call, including its retries.
    #[must_use]
    pub fn new(transport: Arc<dyn Transport>, timeout: Duration) -> Self {
        Self { transport, timeout }
    }

    /// Calls any route. Path segments and query values are escaped, and empty values are omitted.
    pub async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        segments: &[&str],
        query: &[(&str, &str)],
        body: Option<Value>,
    ) -> Result<T, RegistryError> {
        // These would address another route: `/config/` is the global config.
        if segments.iter().any(|segment| matches!(*segment, "" | "." | "..")) {
            return Err(RegistryError::Invalid("a subject cannot be empty, `.` or `..`"));
        }
        let escape = |text: &str| utf8_percent_encode(text, ESCAPED).to_string();
        let path = segments.iter().map(|segment| "/".to_owned() + &escape(segment)).collect();
        let pairs: Vec<_> = query
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{name}={}", escape(value)))
            .collect();
        let body = body.map_or_default(|body| body.to_string().into());
        let request = Request { method, path, query: pairs.join("&"), body };
        let response = timeout(self.timeout, self.send(request)).await;
        let response = response.map_err(|_| RegistryError::Timeout(self.timeout))??;
        let body: &[u8] = if response.body.is_empty() { b"null" } else { &response.body };
        serde_json::from_slice(body).map_err(|error| {
            RegistryError::Response(format!("{}; check the URL", printable(&error.to_string())))
        })
    }

    async fn send(&self, request: Request) -> Result<Response, RegistryError> {
        let (start, mut backoffs) = (Instant::now(), BACKOFFS.into_iter());
        loop {
            let (error, retry_after) = match self.transport.send(request.clone()).await {
                Ok(response) if response.status.is_success() => return Ok(response),
                Ok(response) => (RegistryError::of_response(&response), response.retry_after),
                Err(error) => (error, None),
            };
            // A repeated deletion of `latest` would delete a second version.
            let is_safe = request.method != Method::DELETE
                || error.status() == Some(StatusCode::TOO_MANY_REQUESTS);
            let remaining = self.timeout.saturating_sub(start.elapsed());
            match backoffs.next().map(|backoff| backoff.max(retry_after.unwrap_or_default())) {
                Some(wait) if is_safe && error.is_retriable() && wait < remaining => {
                    sleep(wait).await;
                }
                _ => return Err(error),
            }
        }
    }
}
