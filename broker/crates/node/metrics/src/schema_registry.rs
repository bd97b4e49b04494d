//! The Schema Registry's state on this broker.

use prometheus::{IntCounter, IntGauge, Registry};

use crate::register::register;

/// Registered only on brokers that run the registry.
#[derive(Debug)]
#[expect(missing_docs, reason = "each field has a help text below")]
pub struct SchemaRegistryMetrics {
    pub subjects: IntGauge,
    pub versions: IntGauge,
    pub bytes: IntGauge,
    pub max_bytes: IntGauge,
    pub offset: IntGauge,
    pub leader: IntGauge,
    pub read_only: IntGauge,
    pub skipped_records: IntCounter,
}

impl SchemaRegistryMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| {
            register(registry, IntGauge::new(format!("barnabas_schema_registry_{name}"), help))
        };
        let skipped = IntCounter::new(
            "barnabas_schema_registry_skipped_records_total",
            "Records of _schemas that were malformed or conflicted with earlier ones.",
        );
        Self {
            subjects: gauge("subjects", "Subjects, including soft-deleted ones."),
            versions: gauge("versions", "Versions of all subjects, including soft-deleted ones."),
            bytes: gauge("bytes", "Estimated memory of schemas and settings."),
            max_bytes: gauge("max_bytes", "The value of schema.registry.max.bytes."),
            offset: gauge("offset", "Next offset of _schemas to apply; -1 while loading."),
            leader: gauge("leader", "1 on the broker that writes _schemas."),
            read_only: gauge("read_only", "1 if another registry wrote _schemas, until takeover."),
            skipped_records: register(registry, skipped),
        }
    }
}
