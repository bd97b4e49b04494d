//! Client metrics (KIP-714): what clients are asked for, and what becomes of what they send.

mod collector;
mod queue;

pub use collector::{Collector, CollectorError, CollectorSettings};

use std::sync::{Arc, Mutex};

use barnabas_metadata::Image;
use barnabas_metadata::config::ClientMetricsConfig;
use barnabas_metadata::image::{Changes, ConfigResourceType};
use barnabas_metrics::TelemetryMetrics;
use barnabas_records::compression::decompress;
use barnabas_records::{BatchError, Codec};
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;
use barnabas_telemetry::{Client, Instances, LabelError, Push, Subscription, Subscriptions};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::PushTelemetryRequest;
use bytes::Bytes;

/// The metrics of clients.
#[derive(Debug)]
pub struct ClientTelemetry {
    instances: Mutex<Instances>,
    max_bytes: usize,
    metrics: TelemetryMetrics,
    /// Where the metrics go; none if they go nowhere.
    pub collector: Option<Arc<Collector>>,
}

impl ClientTelemetry {
    /// Without subscriptions and collector. A push has at most `max_bytes`, decompressed, too.
    #[must_use]
    pub fn new(max_bytes: usize, metrics: TelemetryMetrics) -> Self {
        let instances = Mutex::new(Instances::new(max_bytes));
        Self { instances, max_bytes, metrics, collector: None }
    }

    /// The same with a collector.
    #[must_use]
    pub fn with_collector(self, collector: Option<Arc<Collector>>) -> Self {
        Self { collector, ..self }
    }

    /// Takes over the subscriptions of an image, if they changed.
    pub fn apply(&self, image: &Image, changes: &Changes) {
        let is_subscription = |kind: ConfigResourceType| kind == ConfigResourceType::ClientMetrics;
        if !changes.configs.iter().any(|resource| is_subscription(resource.resource_type)) {
            return;
        }
        let mut subscriptions = Vec::new();
        for (resource, configs) in image.configs.iter() {
            if !is_subscription(resource.resource_type) {
                continue;
            }
            match ClientMetricsConfig::new(configs) {
                Ok(config) => subscriptions.push(config),
                // Apache Kafka takes more patterns: it was stored there.
                Err(error) => {
                    let name = &resource.name;
                    tracing::warn!(%name, %error, "a client metrics subscription is left out");
                }
            }
        }
        self.ask(|instances| instances.subscribe(Subscriptions::new(subscriptions)));
    }

    /// What a client is asked for.
    ///
    /// # Errors
    /// The error code for the response.
    pub fn subscription(
        &self,
        client: &Client<'_>,
        now_ms: i64,
    ) -> Result<Subscription, ErrorCode> {
        let asked = self.ask(|instances| instances.ask(client, now_ms));
        asked.inspect_err(|error| self.metrics.count_error(*error))
    }

    /// Takes the metrics of a client.
    ///
    /// # Errors
    /// The error code for the response.
    pub fn push(
        &self,
        (client, principal): (&Client<'_>, &Principal),
        request: &PushTelemetryRequest,
        now_ms: i64,
    ) -> Result<(), ErrorCode> {
        let push = Push {
            subscription_id: request.subscription_id,
            is_terminating: request.terminating,
            codec: request.compression_type,
            bytes: request.metrics.len(),
        };
        let checked = self.ask(|instances| instances.push(client, push, now_ms));
        let taken = checked.and_then(|()| {
            let metrics = self.decompress(request)?;
            let Some(collector) = &self.collector else { return Ok(()) };
            collector.add(client, principal, &metrics).map_err(|error| match error {
                LabelError::NotMetrics => ErrorCode::INVALID_RECORD,
                LabelError::TooLarge => ErrorCode::TELEMETRY_TOO_LARGE,
            })
        });
        taken.inspect_err(|error| self.metrics.count_error(*error))
    }

    fn decompress(&self, request: &PushTelemetryRequest) -> Result<Bytes, ErrorCode> {
        let codec = Codec::from_attributes(request.compression_type.into())
            .map_err(|_| ErrorCode::UNSUPPORTED_COMPRESSION_TYPE)?;
        if request.metrics.is_empty() {
            return Ok(Bytes::new());
        }
        decompress(codec, &request.metrics, self.max_bytes).map_err(|error| match error {
            BatchError::TooLarge => ErrorCode::TELEMETRY_TOO_LARGE,
            _ => ErrorCode::INVALID_RECORD,
        })
    }

    /// Asks the core. Nothing else is done under its lock.
    fn ask<T>(&self, question: impl FnOnce(&mut Instances) -> T) -> T {
        let mut instances = self.instances.lock().unpoisoned();
        let answer = question(&mut instances);
        self.metrics.instances.set(i64::try_from(instances.len()).unwrap_or(i64::MAX));
        answer
    }
}
