//! Client metrics (KIP-714): subscriptions, pushes and export.

mod collector;
mod queue;

pub use collector::{Collector, CollectorError, CollectorSettings};

use std::sync::{Arc, Mutex};

use barnabas_metadata::Image;
use barnabas_metadata::config::ClientMetricsConfig;
use barnabas_metadata::image::{ConfigResourceType, ImageChanges};
use barnabas_metrics::TelemetryMetrics;
use barnabas_records::compression::decompress;
use barnabas_records::{BatchError, Codec};
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;
use barnabas_telemetry::{Client, Instances, LabelError, Push, Subscription, Subscriptions};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::PushTelemetryRequest;
use bytes::Bytes;

/// Manages client metrics subscriptions and pushes.
#[derive(Debug)]
pub struct ClientTelemetry {
    instances: Mutex<Instances>,
    max_bytes: usize,
    metrics: TelemetryMetrics,
    /// The exporter, if a collector is configured.
    pub collector: Option<Arc<Collector>>,
}

impl ClientTelemetry {
    /// Starts without subscriptions or collector. `max_bytes` limits a push before and after
    /// decompression.
    #[must_use]
    pub fn new(max_bytes: usize, metrics: TelemetryMetrics) -> Self {
        let instances = Mutex::new(Instances::new(max_bytes));
        Self { instances, max_bytes, metrics, collector: None }
    }

    /// Sets the collector.
    #[must_use]
    pub fn with_collector(self, collector: Option<Arc<Collector>>) -> Self {
        Self { collector, ..self }
    }

    /// Applies the subscriptions of an image, if they changed.
    pub fn apply(&self, image: &Image, changes: &ImageChanges) {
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
                // Stored by Apache Kafka, which accepts more patterns.
                Err(error) => {
                    let name = &resource.name;
                    tracing::warn!(%name, %error, "ignoring invalid client metrics subscription");
                }
            }
        }
        self.with_instances(|instances| instances.subscribe(Subscriptions::new(subscriptions)));
    }

    /// Returns a client's subscription.
    ///
    /// # Errors
    /// The error code for the response.
    pub fn subscription(
        &self,
        client: &Client<'_>,
        now_ms: i64,
    ) -> Result<Subscription, ErrorCode> {
        let result = self.with_instances(|instances| instances.get_subscription(client, now_ms));
        result.inspect_err(|error| self.metrics.count_error(*error))
    }

    /// Checks a push against the client's subscription.
    ///
    /// # Errors
    /// The error code for the response.
    pub fn admit(
        &self,
        client: &Client<'_>,
        request: &PushTelemetryRequest,
        now_ms: i64,
    ) -> Result<(), ErrorCode> {
        let push = Push {
            subscription_id: request.subscription_id,
            is_terminating: request.terminating,
            codec: request.compression_type,
            bytes: request.metrics.len(),
        };
        self.with_instances(|instances| instances.push(client, push, now_ms))
    }

    /// Decodes an admitted push and queues it for the collector.
    ///
    /// # Errors
    /// The error code for the response. `limit` lowers the maximum decompressed size.
    pub fn export(
        &self,
        client: &Client<'_>,
        principal: &Principal,
        request: &PushTelemetryRequest,
        limit: usize,
    ) -> Result<(), ErrorCode> {
        let metrics = self.decompress(request, limit)?;
        let Some(collector) = &self.collector else { return Ok(()) };
        collector.add(client, principal, &metrics).map_err(|error| match error {
            LabelError::NotMetrics => ErrorCode::INVALID_RECORD,
            LabelError::TooLarge => ErrorCode::TELEMETRY_TOO_LARGE,
        })
    }

    /// The memory that [`Self::export`] may need, for the decoded and the labelled metrics.
    pub(crate) fn memory_bytes(&self) -> u64 {
        2 * self.max_bytes as u64
    }

    fn decompress(&self, request: &PushTelemetryRequest, limit: usize) -> Result<Bytes, ErrorCode> {
        let codec = Codec::from_attributes(request.compression_type.into())
            .map_err(|_| ErrorCode::UNSUPPORTED_COMPRESSION_TYPE)?;
        if request.metrics.is_empty() {
            return Ok(Bytes::new());
        }
        decompress(codec, &request.metrics, limit.min(self.max_bytes)).map_err(
            |error| match error {
                BatchError::TooLarge => ErrorCode::TELEMETRY_TOO_LARGE,
                _ => ErrorCode::INVALID_RECORD,
            },
        )
    }

    /// Runs `action` under the lock and updates the instance gauge.
    fn with_instances<T>(&self, action: impl FnOnce(&mut Instances) -> T) -> T {
        let mut instances = self.instances.lock().unpoisoned();
        let result = action(&mut instances);
        self.metrics.instances.set(i64::try_from(instances.len()).unwrap_or(i64::MAX));
        result
    }
}
