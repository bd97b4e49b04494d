//! Combines the brokers' responses into a snapshot of bounded size. No I/O.

use std::collections::BTreeMap;
use std::time::Duration;

use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsResult, DescribeLogDirsTopic};
use jiff::Timestamp;

use super::counters::Counters;
use super::snapshot::{BrokerUsage, Rates, ReplicaSize, TopicUsage, Usage, Volume};

pub(super) const TOPICS_MAX: usize = 30_000;
pub(super) const REPLICAS_MAX: usize = 400_000;
const TOPIC_NAME_MAX: usize = 249;
/// Keeps sums of reported sizes from overflowing.
const REPLICA_BYTES_MAX: u64 = u64::MAX / REPLICAS_MAX as u64;
/// The period over which topic rates are averaged.
const SMOOTHING: Duration = Duration::from_secs(60);

/// Two readings of one broker process.
#[derive(Clone, Copy)]
pub(super) struct Interval<'a> {
    pub earlier: &'a Counters,
    pub later: &'a Counters,
    pub elapsed: Duration,
}

impl Interval<'_> {
    /// Rounds up, so that only the absence of traffic yields zero.
    fn per_second(self, count: u64) -> u64 {
        (count as f64 / self.elapsed.as_secs_f64()).ceil() as u64
    }

    fn rates(self, topic: &str) -> Option<Rates> {
        Some(self.later.traffic_since(self.earlier, topic)?.map(|count| self.per_second(count)))
    }
}

#[derive(Default)]
pub(super) struct Aggregate {
    brokers: BTreeMap<i32, BrokerUsage>,
    topics: BTreeMap<String, TopicUsage>,
    replicas: usize,
    is_truncated: bool,
}

impl Aggregate {
    /// Adds a broker with its only log directory. Returns false, and adds nothing, if the snapshot
    /// would exceed its limits.
    pub(super) fn add(
        &mut self,
        broker: i32,
        dir: DescribeLogDirsResult,
        interval: Option<Interval<'_>>,
    ) -> bool {
        let replicas: usize = dir.topics.iter().map(|topic| topic.partitions.len()).sum();
        let new_topics = dir.topics.iter().filter(|it| !self.topics.contains_key(&it.name)).count();
        if self.replicas + replicas > REPLICAS_MAX
            || self.topics.len() + new_topics > TOPICS_MAX
            || dir.topics.iter().any(|topic| topic.name.len() > TOPIC_NAME_MAX)
        {
            self.is_truncated = true;
            return false;
        }
        self.replicas += replicas;
        let interval = interval.filter(|it| it.later.continues(it.earlier));
        let capacity = u64::try_from(dir.total_bytes).ok().zip(dir.usable_bytes.try_into().ok());
        let usage = BrokerUsage {
            volume: capacity.map(|(total, usable)| Volume { total, usable }),
            log_bytes: dir.topics.into_iter().map(|it| self.add_topic(broker, it, interval)).sum(),
            rates: interval.and_then(|it| it.rates("")),
            is_cordoned: dir.is_cordoned,
            produce_latency: interval.and_then(|it| it.later.latency_since(it.earlier)),
        };
        self.brokers.insert(broker, usage);
        true
    }

    /// Returns the size of the added replicas.
    fn add_topic(
        &mut self,
        broker: i32,
        topic: DescribeLogDirsTopic,
        interval: Option<Interval<'_>>,
    ) -> u64 {
        let rates = interval.and_then(|it| it.rates(&topic.name));
        let empty = TopicUsage { rates: Some(Rates::default()), ..TopicUsage::default() };
        let usage = self.topics.entry(topic.name).or_insert(empty);
        usage.rates = usage.rates.zip(rates).map(|(sum, it)| sum.zip(it, u64::saturating_add));
        for replica in &topic.partitions {
            if let Some(bytes) = replica.unuploaded_bytes() {
                usage.unuploaded.insert(replica.partition_index, bytes.min(REPLICA_BYTES_MAX));
            }
        }
        let first = usage.replicas.len();
        usage.replicas.reserve_exact(topic.partitions.len());
        usage.replicas.extend(topic.partitions.iter().map(|replica| ReplicaSize {
            partition: replica.partition_index,
            broker,
            bytes: u64::try_from(replica.partition_size).unwrap_or(0).min(REPLICA_BYTES_MAX),
        }));
        usage.replicas[first..].iter().map(|replica| replica.bytes).sum()
    }

    pub(super) fn finish(mut self, previous: &Usage, at: Timestamp) -> Usage {
        let elapsed = previous.at.map_or(SMOOTHING, |it| at.duration_since(it).unsigned_abs());
        let weight = elapsed.div_duration_f64(SMOOTHING).min(1.0);
        let average = |old: u64, new: u64| match old {
            0 => new,
            _ => (old as f64 + (new as f64 - old as f64) * weight) as u64,
        };
        for (name, topic) in &mut self.topics {
            topic.replicas.sort_unstable();
            let old = previous.topics.get(name).and_then(|it| it.rates).unwrap_or_default();
            topic.rates = topic.rates.map(|new| old.zip(new, average));
        }
        Usage {
            at: Some(at),
            brokers: self.brokers,
            topics: self.topics,
            is_truncated: self.is_truncated,
        }
    }
}
