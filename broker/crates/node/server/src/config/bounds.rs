//! Per-request limits and defaults.

use barnabas_metadata::LiveConfig;
use barnabas_metadata::live::key;

/// Static configs that apply to a single request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestBounds {
    /// `fetch.max.bytes`: the maximum size of a Fetch response.
    pub fetch_max_bytes: usize,
    /// `max.request.partition.size.limit`: maximum partitions per DescribeTopicPartitions response.
    pub described_partitions_max: i32,
    /// `auto.create.topics.enable`.
    pub auto_create_topics: bool,
    /// `num.partitions`.
    pub default_partitions: usize,
    /// The partitions of an automatically created topic; `None` leaves them to the controller.
    pub auto_partitions: Option<i32>,
    /// `default.replication.factor`, if it is set.
    pub auto_replication_factor: Option<i16>,
    /// `telemetry.max.bytes`: the largest push of client metrics.
    pub telemetry_max_bytes: i32,
}

impl RequestBounds {
    /// Reads the static configs.
    #[must_use]
    pub fn new(config: &LiveConfig) -> Self {
        let (partitions, factor) = ("num.partitions", "default.replication.factor");
        Self {
            fetch_max_bytes: config.size("fetch.max.bytes"),
            described_partitions_max: config.int("max.request.partition.size.limit"),
            auto_create_topics: config.get(&key::AUTO_CREATE_TOPICS_ENABLE),
            default_partitions: config.size(partitions),
            auto_partitions: config.is_set(partitions).then(|| config.int(partitions)),
            auto_replication_factor: config.is_set(factor).then(|| config.short(factor)),
            telemetry_max_bytes: config.int("telemetry.max.bytes"),
        }
    }
}
