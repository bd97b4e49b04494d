//! Records and consumer instances of the REST proxy.

use prometheus::{IntCounter, IntGauge, Opts, Registry};

use crate::register::register;

/// REST proxy metrics, shared between clones.
#[derive(Clone, Debug)]
pub struct RestProxyMetrics {
    /// Records that leaders acknowledged.
    pub produced_records: IntCounter,
    /// Records with their own error in a produce response.
    pub failed_records: IntCounter,
    /// Records returned to clients.
    pub consumed_records: IntCounter,
    /// Consumer instances on this broker.
    pub instances: IntGauge,
    /// Consumer instances that were removed for being idle.
    pub expired_instances: IntCounter,
}

impl RestProxyMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let options =
            |name: &str, help: &str| Opts::new(format!("barnabas_rest_proxy_{name}"), help);
        let counter = |name, help| register(registry, IntCounter::with_opts(options(name, help)));
        let instances = options("consumer_instances", "Consumer instances on this broker.");
        Self {
            produced_records: counter("produced_records_total", "Records produced over HTTP."),
            failed_records: counter(
                "failed_records_total",
                "Records with their own error in a produce response.",
            ),
            consumed_records: counter("consumed_records_total", "Records read over HTTP."),
            instances: register(registry, IntGauge::with_opts(instances)),
            expired_instances: counter(
                "expired_consumer_instances_total",
                "Consumer instances removed for being idle.",
            ),
        }
    }
}
