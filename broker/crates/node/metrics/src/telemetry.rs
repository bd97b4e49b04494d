//! `kafka.server:type=client-metrics`: client telemetry (KIP-714).

use barnabas_wire::ErrorCode;
use prometheus::{IntCounter, IntGauge, Opts, Registry};

use crate::register::register;

/// Client telemetry counters, shared between clones.
#[derive(Clone, Debug)]
pub struct TelemetryMetrics {
    /// `instance-count`.
    pub instances: IntGauge,
    exported: IntCounter,
    dropped: IntCounter,
    throttled: IntCounter,
    unknown_subscriptions: IntCounter,
}

impl TelemetryMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let options =
            |name: &str, help: &str| Opts::new(format!("kafka_server_client_metrics_{name}"), help);
        let counter =
            |name: &str, help: &str| register(registry, IntCounter::with_opts(options(name, help)));
        let instances = options("instance_count", "Recently seen client telemetry instances.");
        Self {
            instances: register(registry, IntGauge::with_opts(instances)),
            exported: counter("plugin_export_count", "Pushes exported to the collector."),
            dropped: counter(
                "plugin_error_count",
                "Pushes dropped because the collector was too slow or rejected them.",
            ),
            throttled: counter("throttle_count", "Throttled client telemetry requests."),
            unknown_subscriptions: counter(
                "unknown_subscription_request_count",
                "Pushes with an unknown subscription id.",
            ),
        }
    }

    /// `plugin-export-count`: counts pushes exported to the collector.
    pub fn exported(&self, pushes: usize) {
        self.exported.inc_by(pushes as u64);
    }

    /// `plugin-error-count`: counts dropped pushes.
    pub fn dropped(&self, pushes: usize) {
        self.dropped.inc_by(pushes as u64);
    }

    /// Counts an error returned to a client.
    pub fn count_error(&self, error: ErrorCode) {
        match error {
            ErrorCode::THROTTLING_QUOTA_EXCEEDED => self.throttled.inc(),
            ErrorCode::UNKNOWN_SUBSCRIPTION_ID => self.unknown_subscriptions.inc(),
            _ => {}
        }
    }
}
