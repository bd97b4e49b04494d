//! `kafka.server:type=client-metrics`: what becomes of the metrics that clients send (KIP-714).

use barnabas_wire::ErrorCode;
use prometheus::{IntCounter, IntGauge, Opts, Registry};

use crate::register::register;

/// Counts of clients' metrics. Clones count together.
#[derive(Clone, Debug)]
pub struct TelemetryMetrics {
    /// `instance-count`.
    pub instances: IntGauge,
    passed_on: IntCounter,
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
        let instances = options("instance_count", "Clients with metrics that were seen lately.");
        Self {
            instances: register(registry, IntGauge::with_opts(instances)),
            passed_on: counter("plugin_export_count", "Pushes that the collector has taken."),
            dropped: counter(
                "plugin_error_count",
                "Pushes that were dropped: the collector was too slow, or refused them.",
            ),
            throttled: counter("throttle_count", "Requests about client metrics that came early."),
            unknown_subscriptions: counter(
                "unknown_subscription_request_count",
                "Client metrics for a subscription that has changed.",
            ),
        }
    }

    /// `plugin-export-count`: the collector has taken so many pushes.
    pub fn passed_on(&self, pushes: usize) {
        self.passed_on.inc_by(pushes as u64);
    }

    /// `plugin-error-count`: so many pushes are lost.
    pub fn dropped(&self, pushes: usize) {
        self.dropped.inc_by(pushes as u64);
    }

    /// A client was answered with this error.
    pub fn count_error(&self, error: ErrorCode) {
        match error {
            ErrorCode::THROTTLING_QUOTA_EXCEEDED => self.throttled.inc(),
            ErrorCode::UNKNOWN_SUBSCRIPTION_ID => self.unknown_subscriptions.inc(),
            _ => {}
        }
    }
}
