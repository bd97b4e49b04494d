//! Exports client metrics to a collector as OTLP over HTTP.
//!
//! Clients never wait for the export. Metrics that cannot be delivered in time are dropped and
//! counted.

use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_http::client::{PostError, Url, post};
use barnabas_metadata::config::ClientAttribute;
use barnabas_metrics::TelemetryMetrics;
use barnabas_runtime::network::Dialer;
use barnabas_runtime::{Unpoisoned, machine};
use barnabas_security::Principal;
use barnabas_telemetry::{Client, LabelError, labelled};
use barnabas_tls::{TlsConnector, TlsError, TlsSettings};
use bytes::Bytes;
use tokio::time::{sleep, timeout};

use super::queue::Queue;

/// Request timeout, from DNS lookup to response.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum attempts per request.
const TRIES: u32 = 6;
/// Backoff between attempts.
const PAUSE: Duration = Duration::from_secs(5);

/// Collector configuration.
#[derive(Clone, Debug)]
pub struct CollectorSettings {
    /// `barnabas.telemetry.otlp.endpoint`, with a path.
    pub url: Url,
    /// TLS settings; `None` for plain HTTP.
    pub tls: Option<TlsSettings>,
}

/// The trust store in `barnabas.telemetry.otlp.truststore.location` is unusable.
#[derive(Debug, thiserror::Error)]
#[error("failed to configure TLS for the client metrics collector {url}: {source}")]
pub struct CollectorError {
    url: String,
    source: TlsError,
}

/// The client for the collector.
#[derive(Debug)]
pub struct Collector {
    url: Url,
    tls: Option<TlsConnector>,
    dialer: Arc<dyn Dialer>,
    /// Labels added to all metrics from this broker.
    labels: Vec<(&'static str, String)>,
    queue: Queue,
    metrics: TelemetryMetrics,
    /// The last error, kept so that repeated failures are logged once.
    failure: Mutex<Option<String>>,
}

/// A failed export.
#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error("no response within {} s", REQUEST_TIMEOUT.as_secs())]
    Timeout,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Post(#[from] PostError),
}

impl SendError {
    /// Whether the collector rejected the payload itself.
    fn is_payload_error(&self) -> bool {
        matches!(self, Self::Post(error) if error.is_payload_error())
    }
}

impl Collector {
    /// Creates the client and loads its trust store.
    ///
    /// # Errors
    ///
    /// [`CollectorError`].
    pub fn new(
        settings: CollectorSettings,
        dialer: Arc<dyn Dialer>,
        labels: Vec<(&'static str, String)>,
        metrics: TelemetryMetrics,
    ) -> Result<Self, CollectorError> {
        let CollectorSettings { url, tls } = settings;
        let failed = |source| CollectorError { url: url.to_string(), source };
        let tls = tls.map(TlsConnector::new).transpose().map_err(failed)?;
        let (queue, failure) = (Queue::default(), Mutex::default());
        Ok(Self { url, tls, dialer, labels, queue, metrics, failure })
    }

    /// Labels metrics with the client's attributes and queues them for export.
    ///
    /// # Errors
    ///
    /// [`LabelError`]. A full queue is not an error: the push is dropped and counted.
    pub(super) fn add(
        &self,
        client: &Client<'_>,
        principal: &Principal,
        metrics: &[u8],
    ) -> Result<(), LabelError> {
        let attributes = ClientAttribute::ALL.into_iter();
        let attributes = attributes.filter_map(|it| Some((it.name(), client.attribute(it)?)));
        let principal = ("principal", principal.to_string());
        let labels: Vec<_> =
            attributes.chain([principal]).chain(self.labels.iter().cloned()).collect();
        let push = labelled(metrics, &labels)?;
        if !push.is_empty() && !self.queue.add(push) {
            self.metrics.dropped(1);
        }
        Ok(())
    }

    /// Exports metrics until the node stops.
    pub async fn run(self: Arc<Self>) {
        loop {
            let pushes = self.queue.next().await;
            let sent = self.send(&pushes).await;
            if pushes.len() > 1 && sent.as_ref().is_err_and(SendError::is_payload_error) {
                // Retry individually, so that one bad push does not drop the others.
                for push in &pushes {
                    let sent = self.send(std::slice::from_ref(push)).await;
                    self.count(1, sent.is_ok());
                }
            } else {
                self.count(pushes.len(), sent.is_ok());
            }
        }
    }

    fn count(&self, pushes: usize, are_exported: bool) {
        if are_exported {
            self.metrics.exported(pushes);
        } else {
            self.metrics.dropped(pushes);
        }
    }

    /// Sends pushes in one request. Concatenated protobuf messages form a single message.
    async fn send(&self, pushes: &[Vec<u8>]) -> Result<(), SendError> {
        let body = Bytes::from(pushes.concat());
        let mut tries = 1;
        loop {
            let sent = timeout(REQUEST_TIMEOUT, self.post(body.clone())).await;
            let sent = sent.unwrap_or(Err(SendError::Timeout));
            self.log(&sent);
            match sent {
                Err(error) if tries < TRIES && !error.is_payload_error() => {
                    tries += 1;
                    sleep(PAUSE).await;
                }
                done => return done,
            }
        }
    }

    async fn post(&self, body: Bytes) -> Result<(), SendError> {
        let url = &self.url;
        let mut stream = self.dialer.dial(&url.host, url.port).await?;
        if let Some(tls) = &self.tls {
            // The CA certificates may have been rotated.
            if let Err(error) = machine::wait_for_disk(|| tls.update(None)) {
                tracing::error!(%url, %error, "TLS reload failed; keeping the old settings");
            }
            stream = tls.connect(&url.host, stream).await?;
        }
        Ok(post(stream, url, "application/x-protobuf", body).await?)
    }

    fn log(&self, sent: &Result<(), SendError>) {
        let url = &self.url;
        let mut failure = self.failure.lock().unpoisoned();
        match sent {
            Ok(()) => {
                if failure.take().is_some() {
                    tracing::info!(%url, "resumed exporting client metrics");
                }
            }
            // Debug level, because any client can trigger this at will.
            Err(error) if error.is_payload_error() => {
                tracing::debug!(%url, %error, "the collector rejected a client's metrics");
            }
            Err(error) => {
                let error = error.to_string();
                if failure.as_ref() != Some(&error) {
                    tracing::warn!(%url, %error, "failed to export client metrics");
                    *failure = Some(error);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
