//! Combines the brokers' responses into a snapshot of bounded size. No I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_client::cluster::LeaderSizes;
use barnabas_wire::api::describe_log_dirs::{DescribeLogDirsResult, DescribeLogDirsTopic};
use jiff::Timestamp;

use super::counters::{Counters, OTHER_TOPICS};
use super::damage::Damage;
use super::snapshot::{BrokerUsage, Rates, ReplicaSize, TopicUsage, Usage, Volume};

pub(super) const TOPICS_MAX: usize = 30_000;
pub(super) const REPLICAS_MAX: usize = 400_000;
/// The damaged replicas that are recorded for a broker beyond these limits.
pub(super) const DAMAGED_MAX: usize = 10_000;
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
    damage: Damage,
    damage_only: BTreeSet<i32>,
    /// Includes the brokers that were left out.
    responded: BTreeSet<i32>,
    /// The topics that have traffic in series of their own.
    counted: BTreeSet<String>,
    /// Whether the other topics may have traffic too.
    has_shared_traffic: bool,
    replicas: usize,
    is_truncated: bool,
}

impl Aggregate {
    /// Adds a broker with its only log directory. Returns false, and adds only its damage, if the
    /// snapshot would exceed its limits.
    pub(super) fn add(
        &mut self,
        broker: i32,
        dir: DescribeLogDirsResult,
        interval: Option<Interval<'_>>,
    ) -> bool {
        self.responded.insert(broker);
        let replicas: usize = dir.topics.iter().map(|topic| topic.partitions.len()).sum();
        let new_topics = dir.topics.iter().filter(|it| !self.topics.contains_key(&it.name)).count();
        if self.replicas + replicas > REPLICAS_MAX
            || self.topics.len() + new_topics > TOPICS_MAX
            || dir.topics.iter().any(|topic| topic.name.len() > TOPIC_NAME_MAX)
        {
            self.is_truncated = true;
            self.add_damage_only(broker, &dir);
            return false;
        }
        self.replicas += replicas;
        let interval = interval.filter(|it| it.later.continues(it.earlier));
        self.has_shared_traffic |= interval.is_some_and(|it| it.later.has_traffic(OTHER_TOPICS));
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

    /// Adds the sizes that a broker reports as a leader, after [`Self::add`] has accepted it.
    pub(super) fn add_stored(&mut self, sizes: LeaderSizes) {
        for (name, partitions) in sizes {
            let Some(topic) = self.topics.get_mut(&name) else { continue };
            let known = partitions.iter().filter_map(|it| it.size.bytes.zip(it.size.remote_bytes));
            for (bytes, remote_bytes) in known {
                let stored = &mut topic.stored;
                stored.partitions += 1;
                stored.bytes = stored.bytes.saturating_add(bytes);
                stored.remote_bytes = stored.remote_bytes.saturating_add(remote_bytes);
            }
        }
    }

    fn add_damage_only(&mut self, broker: i32, dir: &DescribeLogDirsResult) {
        let topics = dir.topics.iter().filter(|topic| topic.name.len() <= TOPIC_NAME_MAX);
        let mut damaged = topics
            .flat_map(|topic| topic.partitions.iter().map(move |replica| (&topic.name, replica)))
            .filter(|(_, replica)| !replica.is_future_key && !replica.damage.is_empty());
        for (topic, replica) in damaged.by_ref().take(DAMAGED_MAX) {
            self.damage.insert(topic, replica.partition_index, broker, replica.into());
        }
        if damaged.next().is_none() {
            self.damage_only.insert(broker);
        }
    }

    /// Returns the size of the added replicas.
    fn add_topic(
        &mut self,
        broker: i32,
        topic: DescribeLogDirsTopic,
        interval: Option<Interval<'_>>,
    ) -> u64 {
        for replica in topic.partitions.iter().filter(|it| !it.is_future_key) {
            self.damage.insert(&topic.name, replica.partition_index, broker, replica.into());
        }
        let rates = interval.and_then(|it| it.rates(&topic.name));
        if interval.is_some_and(|it| it.later.has_traffic(&topic.name)) {
            self.counted.insert(topic.name.clone());
        }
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
            let is_known = !self.has_shared_traffic || self.counted.contains(name);
            topic.rates = topic.rates.filter(|_| is_known).map(|new| old.zip(new, average));
        }
        for (topic, partition, broker, it) in previous.damage.iter() {
            if !self.responded.contains(&broker) {
                self.damage.insert(topic, partition, broker, it);
            }
        }
        Usage {
            at: Some(at),
            brokers: self.brokers,
            topics: self.topics,
            damage: self.damage,
            damage_only: self.damage_only,
            is_truncated: self.is_truncated,
        }
    }
}
