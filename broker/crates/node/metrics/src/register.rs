//! How metrics come into the registry.

use prometheus::Registry;
use prometheus::core::Collector;

/// Registers a metric whose name and labels are constants.
pub(crate) fn register<C: Collector + Clone + 'static>(
    registry: &Registry,
    metric: prometheus::Result<C>,
) -> C {
    #[expect(clippy::expect_used, reason = "names and labels are constants; a test makes them all")]
    let metric = metric.expect("a valid metric");
    #[expect(clippy::expect_used, reason = "each name occurs once; a test makes them all")]
    registry.register(Box::new(metric.clone())).expect("a new metric");
    metric
}
