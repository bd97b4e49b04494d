//! Metric registration.

use prometheus::Registry;
use prometheus::core::Collector;

/// Registers a metric whose name and labels are constants.
pub(crate) fn register<C: Collector + Clone + 'static>(
    registry: &Registry,
    metric: prometheus::Result<C>,
) -> C {
    #[expect(clippy::expect_used, reason = "names and labels are constants, covered by a test")]
    let metric = metric.expect("metric name and labels should be valid");
    #[expect(clippy::expect_used, reason = "names are unique, covered by a test")]
    registry.register(Box::new(metric.clone())).expect("metric name should be unique");
    metric
}
