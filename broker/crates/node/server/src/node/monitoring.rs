//! A node's observability state.

use std::sync::Arc;

use barnabas_metrics::Metrics;
use barnabas_runtime::loggers::Loggers;

use crate::config::RequestBounds;
use crate::http::Health;
use crate::telemetry::ClientTelemetry;

/// Health, metrics, log levels and client telemetry.
#[derive(Debug)]
pub struct Monitoring {
    /// The lifecycle state reported to probes.
    pub health: Arc<Health>,
    /// The metrics registry.
    pub metrics: Arc<Metrics>,
    /// Log levels.
    pub loggers: Arc<Loggers>,
    /// Client metrics (KIP-714).
    pub telemetry: ClientTelemetry,
}

impl Monitoring {
    pub(super) fn new(metrics: Arc<Metrics>, bounds: &RequestBounds) -> Self {
        let max_bytes = usize::try_from(bounds.telemetry_max_bytes).unwrap_or(usize::MAX);
        let telemetry = ClientTelemetry::new(max_bytes, metrics.telemetry.clone());
        Self { health: Arc::default(), metrics, loggers: Arc::default(), telemetry }
    }
}
