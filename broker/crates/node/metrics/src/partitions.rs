//! Per-partition series: `kafka.cluster:type=Partition` and `kafka.log:type=Log`.

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};
use crate::topics::OTHER_TOPICS;

/// Maximum number of partitions with their own series. The rest are summed into one series.
pub const MAX_PARTITIONS: usize = 2_000;

/// The log of a partition on this broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogState {
    /// Bytes of all segments.
    pub bytes: i64,
    /// Number of segments.
    pub segments: i64,
    /// The log start offset.
    pub start_offset: i64,
    /// The log end offset.
    pub end_offset: i64,
    /// The high watermark.
    pub high_watermark: i64,
    /// `retention.bytes`, if old records are deleted; -1 is no limit.
    pub bytes_max: Option<i64>,
    /// Whether the log directory has failed, which makes the offsets invalid.
    pub is_offline: bool,
}

/// The metric values of a local partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PartitionState {
    /// Topic name.
    pub(super) topic: String,
    /// The partition index, or `None` for the aggregate.
    pub(super) partition: Option<i32>,
    pub(super) log: LogState,
    /// The replica count on the leader and 0 on followers, as in Kafka.
    pub(super) replicas: i64,
    /// 1 on the leader if the ISR size equals `min.insync.replicas`.
    pub(super) at_min_isr: i64,
    /// 1 on the leader if the ISR size is below `min.insync.replicas`.
    pub(super) under_min_isr: i64,
    /// Values that only the leader reports, so that sums across brokers are correct.
    pub(super) led: Option<LedPartition>,
}

impl PartitionState {
    /// Returns `offset` unless the log is offline or this is the aggregate.
    fn offset(&self, offset: i64) -> Option<i64> {
        (self.partition.is_some() && !self.log.is_offline).then_some(offset)
    }

    /// `RetentionSizeInPercent` (KIP-1257). A log without such a limit has no series.
    fn retention_percent(&self) -> Option<i64> {
        let bytes_max = self.log.bytes_max.filter(|bytes_max| *bytes_max > 0)?;
        let percent = i128::from(self.log.bytes) * 100 / i128::from(bytes_max);
        Some(i64::try_from(percent).unwrap_or(i64::MAX))
    }
}

/// The leader-only values of the kafka_exporter metrics.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LedPartition {
    pub(super) leader: i64,
    pub(super) in_sync: i64,
    pub(super) is_preferred: bool,
    pub(super) is_under_replicated: bool,
    /// The topic's partition count, reported by the leader of partition 0.
    pub(super) partition_count: Option<i64>,
}

const LABELS: [&str; 2] = ["partition", "topic"];

/// Name and help of the gauge for a whole topic.
const TOPIC_GAUGE: (&str, &str) = ("kafka_topic_partitions", "Partitions of a topic.");

struct Family {
    name: &'static str,
    help: &'static str,
    value: fn(&PartitionState) -> Option<i64>,
}

const FAMILIES: [Family; 15] = [
    Family {
        name: "kafka_log_log_size",
        help: "Size of the log, bytes.",
        value: |it| Some(it.log.bytes),
    },
    Family {
        name: "kafka_log_log_retentionsizeinpercent",
        help: "Size of the log relative to retention.bytes, percent.",
        value: PartitionState::retention_percent,
    },
    Family {
        name: "kafka_log_log_numlogsegments",
        help: "Segments of the log.",
        value: |it| Some(it.log.segments),
    },
    Family {
        name: "kafka_log_log_logstartoffset",
        help: "Log start offset.",
        value: |it| it.offset(it.log.start_offset),
    },
    Family {
        name: "kafka_log_log_logendoffset",
        help: "Log end offset.",
        value: |it| it.offset(it.log.end_offset),
    },
    Family {
        name: "kafka_cluster_partition_replicascount",
        help: "Replicas of a partition led here.",
        value: |it| Some(it.replicas),
    },
    Family {
        name: "kafka_cluster_partition_atminisr",
        help: "1 if the ISR size equals min.insync.replicas.",
        value: |it| Some(it.at_min_isr),
    },
    Family {
        name: "kafka_cluster_partition_underminisr",
        help: "1 if the ISR size is below min.insync.replicas.",
        value: |it| Some(it.under_min_isr),
    },
    Family {
        name: "kafka_topic_partition_current_offset",
        help: "The high watermark of a partition led here.",
        value: |it| it.led.and_then(|_| it.offset(it.log.high_watermark)),
    },
    Family {
        name: "kafka_topic_partition_oldest_offset",
        help: "The first offset of a partition led here.",
        value: |it| it.led.and_then(|_| it.offset(it.log.start_offset)),
    },
    Family {
        name: "kafka_topic_partition_replicas",
        help: "Replicas of a partition led here.",
        value: |it| it.led.map(|_| it.replicas),
    },
    Family {
        name: "kafka_topic_partition_in_sync_replica",
        help: "In-sync replicas of a partition led here.",
        value: |it| it.led.map(|led| led.in_sync),
    },
    Family {
        name: "kafka_topic_partition_leader",
        help: "The leader of a partition led here: this broker.",
        value: |it| it.led.map(|led| led.leader),
    },
    Family {
        name: "kafka_topic_partition_leader_is_preferred",
        help: "1 if the leader is the preferred replica.",
        value: |it| it.led.map(|led| led.is_preferred.into()),
    },
    Family {
        name: "kafka_topic_partition_under_replicated_partition",
        help: "1 if a partition led here is under-replicated.",
        value: |it| it.led.map(|led| led.is_under_replicated.into()),
    },
];

/// Rebuilds its series on every scrape, because the set of partitions changes.
#[derive(Clone, Debug)]
pub(super) struct PartitionGauges {
    families: Vec<Desc>,
    states: Arc<Mutex<Vec<PartitionState>>>,
}

impl PartitionGauges {
    pub(super) fn new(registry: &Registry) -> Self {
        let per_partition = FAMILIES.iter().map(|it| describe(it.name, it.help, &LABELS));
        let per_topic = describe(TOPIC_GAUGE.0, TOPIC_GAUGE.1, &["topic"]);
        let families: prometheus::Result<Vec<Desc>> = per_partition.chain([per_topic]).collect();
        register(registry, families.map(|families| Self { families, states: Arc::default() }))
    }

    pub(super) fn set(&self, states: impl Iterator<Item = PartitionState>) {
        let mut reported: Vec<PartitionState> = Vec::new();
        let mut other: Option<PartitionState> = None;
        for state in states {
            if reported.len() < MAX_PARTITIONS {
                reported.push(state);
                continue;
            }
            let sum = other.get_or_insert_with(|| PartitionState {
                topic: OTHER_TOPICS.to_owned(),
                ..PartitionState::default()
            });
            sum.log.bytes += state.log.bytes;
            sum.log.segments += state.log.segments;
            sum.replicas += state.replicas;
            sum.at_min_isr += state.at_min_isr;
            sum.under_min_isr += state.under_min_isr;
        }
        reported.extend(other);
        *self.states.lock().unpoisoned() = reported;
    }
}

impl Collector for PartitionGauges {
    fn desc(&self) -> Vec<&Desc> {
        self.families.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let states = self.states.lock().unpoisoned();
        let per_partition = FAMILIES.iter().map(|family| {
            let series = states.iter().filter_map(|state| {
                let value = (family.value)(state)?;
                let partition = state.partition.map_or_default(|id| id.to_string());
                Some(([partition, state.topic.clone()], value as f64))
            });
            gauges(family.name, family.help, LABELS, series)
        });
        let per_topic = states.iter().filter_map(|state| {
            let count = state.led.and_then(|led| led.partition_count)?;
            Some(([state.topic.as_str()], count as f64))
        });
        let per_topic = gauges(TOPIC_GAUGE.0, TOPIC_GAUGE.1, ["topic"], per_topic);
        per_partition.chain([per_topic]).collect()
    }
}
