//! Log configuration.

/// Default of `index.interval.bytes`.
pub(crate) const INDEX_INTERVAL_BYTES: u64 = 4096;

/// A log's effective topic configs, with Apache Kafka's defaults. The caller validates them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LogConfig {
    /// `segment.bytes`: at most 2^31 - 1.
    pub segment_bytes: u64,
    /// `segment.ms` less the jitter that the caller chose.
    pub segment_ms: i64,
    /// `segment.index.bytes`.
    pub segment_index_bytes: u32,
    /// `index.interval.bytes`.
    pub index_interval_bytes: u64,
    /// `retention.ms`; -1 no limit.
    pub retention_ms: i64,
    /// `retention.bytes`; -1 no limit.
    pub retention_bytes: i64,
    /// `file.delete.delay.ms`.
    pub file_delete_delay_ms: i64,
    /// `cleanup.policy` contains `delete`.
    pub delete: bool,
    /// `cleanup.policy` contains `compact`.
    pub compact: bool,
    /// `remote.storage.enable`, which Apache Kafka may have set.
    pub is_tiered: bool,
    /// Set while the log is copied to the bucket. The log then leaves `retention_ms` and
    /// `retention_bytes` to the caller, which knows the remote segments.
    pub local_retention: Option<LocalRetention>,
    /// `min.compaction.lag.ms`.
    pub min_compaction_lag_ms: i64,
    /// The age at which dirty records are due, below `max.compaction.lag.ms`; `i64::MAX` no limit.
    pub max_compaction_lag_ms: i64,
    /// `delete.retention.ms`: tombstone retention in a compacted log.
    pub delete_retention_ms: i64,
    /// `producer.id.expiration.ms` of the broker.
    pub producer_id_expiration_ms: i64,
    /// Batches with lower leader epochs were copied from another cluster.
    pub epoch_floor: Option<i32>,
}

/// Limits on the local copies of uploaded segments.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalRetention {
    /// The effective `local.retention.ms`; -1 no limit.
    pub ms: i64,
    /// The effective `local.retention.bytes`; -1 no limit.
    pub bytes: i64,
}

impl LogConfig {
    /// Whether retention keeps records whose newest is from `newest_ms`, and which `later_bytes`
    /// follow. Records without a timestamp do not age.
    pub(crate) fn retains(&self, newest_ms: i64, later_bytes: u64, now_ms: i64) -> bool {
        let is_old = self.retention_ms >= 0
            && newest_ms >= 0
            && now_ms.saturating_sub(newest_ms) > self.retention_ms;
        let is_excess = u64::try_from(self.retention_bytes).is_ok_and(|kept| later_bytes >= kept);
        !(self.delete && (is_old || is_excess))
    }

    /// Whether to keep the leader epochs below the log start. After a rollback, Apache Kafka
    /// deletes the records in its remote storage whose epochs it does not find.
    pub(crate) fn keeps_old_epochs(&self) -> bool {
        self.is_tiered && self.local_retention.is_none()
    }
}

impl Default for LogConfig {
    fn default() -> Self {
        Self {
            segment_bytes: 1 << 30,
            segment_ms: 7 * 24 * 3600 * 1000,
            segment_index_bytes: 10 << 20,
            index_interval_bytes: INDEX_INTERVAL_BYTES,
            retention_ms: 7 * 24 * 3600 * 1000,
            retention_bytes: -1,
            file_delete_delay_ms: 60_000,
            delete: true,
            compact: false,
            is_tiered: false,
            local_retention: None,
            min_compaction_lag_ms: 0,
            max_compaction_lag_ms: i64::MAX,
            delete_retention_ms: 24 * 3600 * 1000,
            producer_id_expiration_ms: 24 * 3600 * 1000,
            epoch_floor: None,
        }
    }
}
