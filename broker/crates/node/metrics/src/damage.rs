//! Damaged records, their repair, and the scrub.

use prometheus::{IntCounter, IntGauge, Registry};

use crate::register::register;

/// Metrics of damage on the broker's volumes.
#[derive(Debug)]
pub struct DamageMetrics {
    /// Replicas that await a repair.
    pub replicas: IntGauge,
    /// Damaged ranges that no eligible replica has.
    pub lost_ranges: IntGauge,
    /// Damaged ranges that were found.
    pub found: IntCounter,
    /// Segments that were repaired.
    pub repaired: IntCounter,
    /// Bytes that the scrub and requested verifications have read.
    pub scrubbed_bytes: IntCounter,
}

impl DamageMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(name, help));
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help));
        Self {
            replicas: gauge("barnabas_damaged_replicas", "Replicas with damaged records."),
            lost_ranges: gauge(
                "barnabas_lost_offset_ranges",
                "Damaged ranges of offsets that no eligible replica has intact.",
            ),
            found: counter("barnabas_damage_found_total", "Damaged ranges that were found."),
            repaired: counter("barnabas_segments_repaired_total", "Segments that were repaired."),
            scrubbed_bytes: counter(
                "barnabas_scrubbed_bytes_total",
                "Bytes that the scrub and requested verifications have read.",
            ),
        }
    }
}
