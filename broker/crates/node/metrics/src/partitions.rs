//! `kafka.cluster:type=Partition` and `kafka.log:type=Log`: series of single partitions.

use std::sync::{Arc, Mutex};

use barnabas_bugs::Unpoisoned;
use prometheus::Registry;
use prometheus::core::{Collector, Desc};
use prometheus::proto::MetricFamily;

use crate::register::register;
use crate::series::{describe, gauges};
use crate::topics::OTHER_TOPICS;

/// Partitions with series of their own; those above share one, which has their sum.
pub const MAX_PARTITIONS: usize = 2_000;

/// The log of a partition on this broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogState {
    /// Bytes of all segments.
    pub bytes: i64,
    /// Number of segments.
    pub segments: i64,
    /// The first offset.
    pub start_offset: i64,
    /// The next offset.
    pub end_offset: i64,
    /// Records below are committed.
    pub high_watermark: i64,
    /// `retention.bytes`, if old records are deleted; -1 is no limit.
    pub bytes_max: Option<i64>,
    /// Whether its directory has failed: then its offsets say nothing.
    pub is_offline: bool,
}

/// What is reported about a partition that this broker holds.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PartitionState {
    /// Topic name.
    pub(super) topic: String,
    /// Partition id; none for the sum of many.
    pub(super) partition: Option<i32>,
    pub(super) log: LogState,
    /// Its replicas where it is led, 0 elsewhere, as in Kafka.
    pub(super) replicas: i64,
    /// 1 where it is led, with just `min.insync.replicas` in sync.
    pub(super) at_min_isr: i64,
    /// 1 where it is led, with fewer.
    pub(super) under_min_isr: i64,
    /// What only its leader reports, so that sums over all brokers are right.
    pub(super) led: Option<LedPartition>,
}

impl PartitionState {
    /// An offset of its log, if that can be used. Many partitions together have none.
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

/// What a leader reports about a partition, with the words of kafka_exporter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct LedPartition {
    pub(super) leader: i64,
    pub(super) in_sync: i64,
    pub(super) is_preferred: bool,
    pub(super) is_under_replicated: bool,
    /// Partitions of the topic: reported by the leader of the first.
    pub(super) of_topic: Option<i64>,
}

const LABELS: [&str; 2] = ["partition", "topic"];

/// Name and help of the gauge for a whole topic.
const OF_TOPIC: (&str, &str) = ("kafka_topic_partitions", "Partitions of a topic.");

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
        help: "Size of the log as a part of retention.bytes, percent.",
        value: PartitionState::retention_percent,
    },
    Family {
        name: "kafka_log_log_numlogsegments",
        help: "Segments of the log.",
        value: |it| Some(it.log.segments),
    },
    Family {
        name: "kafka_log_log_logstartoffset",
        help: "The first offset of the log.",
        value: |it| it.offset(it.log.start_offset),
    },
    Family {
        name: "kafka_log_log_logendoffset",
        help: "The next offset of the log.",
        value: |it| it.offset(it.log.end_offset),
    },
    Family {
        name: "kafka_cluster_partition_replicascount",
        help: "Replicas of a partition led here.",
        value: |it| Some(it.replicas),
    },
    Family {
        name: "kafka_cluster_partition_atminisr",
        help: "1 if as many replicas are in sync as min.insync.replicas asks for.",
        value: |it| Some(it.at_min_isr),
    },
    Family {
        name: "kafka_cluster_partition_underminisr",
        help: "1 if fewer replicas are in sync than min.insync.replicas asks for.",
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
        help: "1 if the leader is the first replica.",
        value: |it| it.led.map(|led| led.is_preferred.into()),
    },
    Family {
        name: "kafka_topic_partition_under_replicated_partition",
        help: "1 if replicas of a partition led here are not in sync.",
        value: |it| it.led.map(|led| led.is_under_replicated.into()),
    },
];

/// Made anew from what was last set whenever it is read: partitions come and go.
#[derive(Clone, Debug)]
pub(super) struct PartitionGauges {
    families: Vec<Desc>,
    states: Arc<Mutex<Vec<PartitionState>>>,
}

impl PartitionGauges {
    pub(super) fn new(registry: &Registry) -> Self {
        let of_partitions = FAMILIES.iter().map(|it| describe(it.name, it.help, &LABELS));
        let of_topics = describe(OF_TOPIC.0, OF_TOPIC.1, &["topic"]);
        let families: prometheus::Result<Vec<Desc>> = of_partitions.chain([of_topics]).collect();
        register(registry, families.map(|families| Self { families, states: Arc::default() }))
    }

    pub(super) fn set(&self, states: impl Iterator<Item = PartitionState>) {
        let mut own: Vec<PartitionState> = Vec::new();
        let mut other: Option<PartitionState> = None;
        for state in states {
            if own.len() < MAX_PARTITIONS {
                own.push(state);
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
        own.extend(other);
        *self.states.lock().unpoisoned() = own;
    }
}

impl Collector for PartitionGauges {
    fn desc(&self) -> Vec<&Desc> {
        self.families.iter().collect()
    }

    fn collect(&self) -> Vec<MetricFamily> {
        let states = self.states.lock().unpoisoned();
        let of_partitions = FAMILIES.iter().map(|family| {
            let series = states.iter().filter_map(|state| {
                let value = (family.value)(state)?;
                let partition = state.partition.map(|id| id.to_string()).unwrap_or_default();
                Some(([partition, state.topic.clone()], value as f64))
            });
            gauges(family.name, family.help, LABELS, series)
        });
        let of_topics = states.iter().filter_map(|state| {
            let count = state.led.and_then(|led| led.of_topic)?;
            Some(([state.topic.as_str()], count as f64))
        });
        let of_topics = gauges(OF_TOPIC.0, OF_TOPIC.1, ["topic"], of_topics);
        of_partitions.chain([of_topics]).collect()
    }
}
