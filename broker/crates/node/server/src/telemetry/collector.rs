//! The collector that gets the metrics of clients, as OTLP over HTTP.
//!
//! Clients never wait for it: what it does not take in time is dropped, and counted.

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

/// How long a request may take, from the name of the host to the answer.
const LIMIT: Duration = Duration::from_secs(10);
/// How often a request is sent that is not answered.
const TRIES: u32 = 6;
/// Pause between two tries.
const PAUSE: Duration = Duration::from_secs(5);

/// A collector, as it is configured.
#[derive(Clone, Debug)]
pub struct CollectorSettings {
    /// `barnabas.telemetry.otlp.endpoint`, with a path.
    pub url: Url,
    /// Whom to trust; none if it is not encrypted.
    pub tls: Option<TlsSettings>,
}

/// It is not known whom to trust; who wrote `barnabas.telemetry.otlp.truststore.location`, or the
/// file, is at fault.
#[derive(Debug, thiserror::Error)]
#[error("TLS with {url}, which gets client metrics: {source}")]
pub struct CollectorError {
    url: String,
    source: TlsError,
}

/// The way to the collector.
#[derive(Debug)]
pub struct Collector {
    url: Url,
    tls: Option<TlsConnector>,
    dialer: Arc<dyn Dialer>,
    /// What all metrics are labelled with that come from this broker.
    labels: Vec<(&'static str, String)>,
    queue: Queue,
    metrics: TelemetryMetrics,
    /// Why the last request failed: it is tried again and again, and logged once.
    failure: Mutex<Option<String>>,
}

/// Why metrics are not taken; the collector is at fault, or what is configured for it.
#[derive(Debug, thiserror::Error)]
enum SendError {
    #[error("no answer within {} s", LIMIT.as_secs())]
    Late,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Post(#[from] PostError),
}

impl SendError {
    /// Whether the client's metrics are at fault.
    fn is_about_content(&self) -> bool {
        matches!(self, Self::Post(error) if error.is_about_content())
    }
}

impl Collector {
    /// Reads whom to trust.
    ///
    /// # Errors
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

    /// Has metrics passed on, labelled with what is known of their client.
    ///
    /// # Errors
    /// [`LabelError`]. That there is no room is counted, and no error.
    pub(super) fn add(
        &self,
        client: &Client<'_>,
        principal: &Principal,
        metrics: &[u8],
    ) -> Result<(), LabelError> {
        let known = ClientAttribute::ALL.into_iter();
        let known = known.filter_map(|it| Some((it.name(), client.attribute(it)?)));
        let principal = ("principal", principal.to_string());
        let labels: Vec<_> = known.chain([principal]).chain(self.labels.iter().cloned()).collect();
        let push = labelled(metrics, &labels)?;
        if !push.is_empty() && !self.queue.add(push) {
            self.metrics.dropped(1);
        }
        Ok(())
    }

    /// Passes metrics on until the node ends.
    pub async fn run(self: Arc<Self>) {
        loop {
            let pushes = self.queue.next().await;
            let sent = self.send(&pushes).await;
            if pushes.len() > 1 && sent.as_ref().is_err_and(SendError::is_about_content) {
                // One client must not spoil the metrics of the others.
                for push in &pushes {
                    let sent = self.send(std::slice::from_ref(push)).await;
                    self.count(1, sent.is_ok());
                }
            } else {
                self.count(pushes.len(), sent.is_ok());
            }
        }
    }

    fn count(&self, pushes: usize, are_taken: bool) {
        if are_taken {
            self.metrics.passed_on(pushes);
        } else {
            self.metrics.dropped(pushes);
        }
    }

    /// Sends pushes as one request: in a row, they are one message.
    async fn send(&self, pushes: &[Vec<u8>]) -> Result<(), SendError> {
        let body = Bytes::from(pushes.concat());
        let mut tries = 1;
        loop {
            let sent = timeout(LIMIT, self.post(body.clone())).await;
            let sent = sent.unwrap_or(Err(SendError::Late));
            self.log(&sent);
            match sent {
                Err(error) if tries < TRIES && !error.is_about_content() => {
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
            // The authorities may have been replaced since.
            if let Err(error) = machine::wait_for_disk(|| tls.update(None)) {
                tracing::error!(%url, %error, "new TLS settings cannot be used, the old stay");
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
                    tracing::info!(%url, "client metrics are passed on again");
                }
            }
            // Any client can cause it, as often as it likes.
            Err(error) if error.is_about_content() => {
                tracing::debug!(%url, %error, "the metrics of a client are refused");
            }
            Err(error) => {
                let error = error.to_string();
                if failure.as_ref() != Some(&error) {
                    tracing::warn!(%url, %error, "client metrics cannot be passed on");
                    *failure = Some(error);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests;
