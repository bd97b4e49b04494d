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
    /// Where the node is in its life.
    pub health: Arc<Health>,
    /// What is counted.
    pub metrics: Arc<Metrics>,
    /// What this process logs.
    pub loggers: Arc<Loggers>,
    /// The metrics of clients.
    pub telemetry: ClientTelemetry,
}

impl Monitoring {
    pub(super) fn new(metrics: Arc<Metrics>, bounds: &RequestBounds) -> Self {
        let max_bytes = usize::try_from(bounds.telemetry_max_bytes).unwrap_or(usize::MAX);
        let telemetry = ClientTelemetry::new(max_bytes, metrics.telemetry.clone());
        Self { health: Arc::default(), metrics, loggers: Arc::default(), telemetry }
    }
}
