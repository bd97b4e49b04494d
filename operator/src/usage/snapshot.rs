//! The result of sampling a cluster. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use jiff::Timestamp;

use super::damage::Damage;

/// The usage of a cluster. The default value means that nothing is known.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Usage {
    /// When the sample started.
    pub at: Option<Timestamp>,
    /// The brokers that responded.
    pub brokers: BTreeMap<i32, BrokerUsage>,
    /// The topics with a replica on one of these brokers.
    pub topics: BTreeMap<String, TopicUsage>,
    /// Includes the last report of each broker that did not respond.
    pub damage: Damage,
    /// The brokers that were left out of `brokers`, but whose damage is complete in `damage`.
    pub damage_only: BTreeSet<i32>,
    /// Whether brokers were left out because the snapshot reached its size limits.
    pub is_truncated: bool,
}

/// The usage of a broker. Rates and latency cover the time between its last two samples.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct BrokerUsage {
    pub volume: Option<Volume>,
    /// The size of all replicas.
    pub log_bytes: u64,
    pub rates: Option<Rates>,
    /// Whether the log directory is cordoned (KIP-1066).
    pub is_cordoned: bool,
    /// `None` without Produce requests.
    pub produce_latency: Option<Latency>,
}

/// The file system of a log directory, in bytes. For a host path volume, this is the host's.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Volume {
    pub total: u64,
    pub usable: u64,
}

/// Client traffic per second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Rates {
    pub bytes_in: u64,
    pub bytes_out: u64,
    pub records_in: u64,
}

/// Request latency as measured by a broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Latency {
    /// Interpolated from histogram buckets.
    pub p99: Duration,
    pub requests: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct TopicUsage {
    /// Sorted by partition and broker.
    pub replicas: Vec<ReplicaSize>,
    /// By partition, for tiered topics: the bytes that a new replica copies.
    pub unuploaded: BTreeMap<i32, u64>,
    /// Averaged over about a minute.
    pub rates: Option<Rates>,
    pub stored: StoredSize,
}

/// The sum over the partitions of a topic whose leaders know what the bucket holds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct StoredSize {
    pub partitions: usize,
    /// The retained records, wherever they are.
    pub bytes: u64,
    pub remote_bytes: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct ReplicaSize {
    pub partition: i32,
    pub broker: i32,
    pub bytes: u64,
}

impl Usage {
    /// Whether all these brokers responded.
    pub(crate) fn covers(&self, brokers: impl IntoIterator<Item = i32>) -> bool {
        brokers.into_iter().all(|id| self.brokers.contains_key(&id))
    }

    /// Whether a later sample may reveal damage that `broker` already knows of.
    pub(crate) fn awaits_report(&self, broker: i32) -> bool {
        !self.covers([broker]) && !self.damage_only.contains(&broker)
    }

    pub(crate) fn replica_size(&self, topic: &str, partition: i32, broker: i32) -> Option<u64> {
        let mut replicas = self.topics.get(topic)?.replicas_of(partition);
        replicas.find(|replica| replica.broker == broker).map(|replica| replica.bytes)
    }

    /// The size of a partition's largest replica.
    pub(crate) fn partition_size(&self, topic: &str, partition: i32) -> Option<u64> {
        self.topics.get(topic)?.replicas_of(partition).map(|replica| replica.bytes).max()
    }

    pub(crate) fn unuploaded_size(&self, topic: &str, partition: i32) -> Option<u64> {
        self.topics.get(topic)?.unuploaded.get(&partition).copied()
    }

    /// An equal share of the topic's traffic, because brokers count bytes only per topic.
    pub(crate) fn partition_rates(&self, topic: &str, partition: i32) -> Option<Rates> {
        let topic = self.topics.get(topic)?;
        topic.replicas_of(partition).next()?;
        let partitions = u64::try_from(topic.replicas.last()?.partition).ok()? + 1;
        Some(topic.rates?.map(|rate| rate / partitions))
    }

    /// The produce latency of the broker with the highest p99.
    pub(crate) fn produce_latency(&self) -> Option<Latency> {
        self.brokers.values().filter_map(|it| it.produce_latency).max_by_key(|it| it.p99)
    }
}

impl TopicUsage {
    /// The size of the largest replica of each partition.
    pub(crate) fn partition_sizes(&self) -> impl Iterator<Item = u64> {
        let partitions = self.replicas.chunk_by(|a, b| a.partition == b.partition);
        partitions.filter_map(|replicas| replicas.iter().map(|replica| replica.bytes).max())
    }

    fn replicas_of(&self, partition: i32) -> impl Iterator<Item = &ReplicaSize> {
        let first = self.replicas.partition_point(|replica| replica.partition < partition);
        self.replicas[first..].iter().take_while(move |replica| replica.partition == partition)
    }
}

impl Rates {
    pub(super) fn map(self, change: impl Fn(u64) -> u64) -> Self {
        self.zip(self, |value, _| change(value))
    }

    pub(super) fn zip(self, other: Self, combine: impl Fn(u64, u64) -> u64) -> Self {
        Self {
            bytes_in: combine(self.bytes_in, other.bytes_in),
            bytes_out: combine(self.bytes_out, other.bytes_out),
            records_in: combine(self.records_in, other.records_in),
        }
    }
}
