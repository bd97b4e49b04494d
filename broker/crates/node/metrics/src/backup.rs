//! Backups and the sweeper.

use prometheus::{IntCounter, IntGauge, Registry};

use crate::register::register;

/// Registered only on brokers that have a bucket.
#[derive(Debug)]
#[expect(missing_docs, reason = "the help texts document the fields")]
pub struct BackupMetrics {
    pub enabled: IntGauge,
    pub interval_seconds: IntGauge,
    pub age_seconds: IntGauge,
    pub generation: IntGauge,
    pub stale_partitions: IntGauge,
    pub verified_age_seconds: IntGauge,
    pub damaged_objects: IntGauge,
    pub bucket_damage: IntGauge,
    pub rewound_topics: IntGauge,
    pub verify_errors: IntCounter,
    pub errors: IntCounter,
    pub uploaded_bytes: IntCounter,
    pub orphans: IntGauge,
    pub unknown_topics: IntGauge,
    pub deleted_objects: IntCounter,
    pub sweep_errors: IntCounter,
}

impl BackupMetrics {
    pub(super) fn new(registry: &Registry) -> Self {
        let gauge = |name: &str, help: &str| register(registry, IntGauge::new(name, help));
        let counter = |name: &str, help: &str| register(registry, IntCounter::new(name, help));
        Self {
            enabled: gauge("barnabas_backup_enabled", "1 if backups are enabled."),
            interval_seconds: gauge("barnabas_backup_interval_seconds", "Time between backups."),
            age_seconds: gauge(
                "barnabas_backup_age_seconds",
                "Time since the latest recovery point, or since startup if none is known.",
            ),
            generation: gauge("barnabas_backup_generation", "The latest complete backup, or 0."),
            stale_partitions: gauge(
                "barnabas_backup_stale_partitions",
                "Partitions that kept an earlier entry in the newest backup.",
            ),
            verified_age_seconds: gauge(
                "barnabas_backup_verified_age_seconds",
                "Time since a read-back left no known damage, or since startup if none is known.",
            ),
            damaged_objects: gauge(
                "barnabas_backup_damaged_objects",
                "Segments and packs of the newest backup that are known to be damaged.",
            ),
            bucket_damage: gauge(
                "barnabas_bucket_damaged_objects",
                "Objects of any backup or tiered topic that are known to be missing or corrupt.",
            ),
            rewound_topics: gauge(
                "barnabas_backup_rewound_topics",
                "Topic backups that are kept because a log went backwards.",
            ),
            verify_errors: counter("barnabas_backup_verify_errors_total", "Failed read-backs."),
            errors: counter("barnabas_backup_errors_total", "Failed backup steps."),
            uploaded_bytes: counter(
                "barnabas_backup_uploaded_bytes_total",
                "Bytes of record batches uploaded for backups.",
            ),
            orphans: gauge("barnabas_sweeper_orphans", "Unreferenced objects after the last scan."),
            unknown_topics: gauge(
                "barnabas_sweeper_unknown_topics",
                "Absent topics without a recorded deletion, whose objects are kept.",
            ),
            deleted_objects: counter("barnabas_sweeper_deleted_objects_total", "Deleted orphans."),
            sweep_errors: counter("barnabas_sweeper_errors_total", "Failed scans for orphans."),
        }
    }
}
