//! Rack-aware, balanced placement of new replicas.
//!
//! The guarantees of Kafka's `StripedReplicaPlacer` hold: distinct brokers per partition, leaders
//! on unfenced brokers, and replicas on as many racks as possible. In addition:
//!
//! * Replicas are on as many machines as the racks and the unfenced brokers allow.
//! * Leaders are balanced across brokers even if racks differ in size, and replicas are as balanced
//!   as the racks and machines allow.
//! * Partitions with the same leader have different second replicas, so that a failed broker's
//!   leaderships are spread over many brokers.
//! * Among brokers with an equal share of the topic, the one with the lowest total load is chosen,
//!   so small topics and added partitions fill underused brokers.
//! * A fenced broker is chosen only if rack awareness leaves no alternative.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::BTreeMap;

use barnabas_wire::ErrorCode;

use crate::ApiError;

/// A broker that may get replicas.
#[derive(Clone, Copy, Debug)]
pub(crate) struct UsableBroker<'a> {
    pub(crate) id: i32,
    pub(crate) rack: Option<&'a str>,
    /// Equal for brokers that share a machine.
    pub(crate) machine: i32,
    pub(crate) fenced: bool,
}

/// The leader and replica counts of a broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Load {
    pub(crate) leaders: usize,
    pub(crate) replicas: usize,
}

/// Broker loads before the new partitions are placed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Loads {
    /// Number of registered brokers, usable or not.
    pub(crate) registered: usize,
    /// Load from this topic, by broker.
    pub(crate) topic: BTreeMap<i32, Load>,
    /// Load from all topics, by broker.
    pub(crate) total: BTreeMap<i32, Load>,
}

impl Loads {
    /// Adds a partition to `loads`. The first replica is the preferred leader.
    pub(crate) fn count(loads: &mut BTreeMap<i32, Load>, replicas: &[i32]) {
        for (n, broker) in replicas.iter().enumerate() {
            let load = loads.entry(*broker).or_default();
            load.replicas += 1;
            load.leaders += usize::from(n == 0);
        }
    }
}

/// Returns the replicas of `count` new partitions, leader first. Deterministic.
pub(crate) fn place<'a>(
    brokers: impl IntoIterator<Item = UsableBroker<'a>>,
    loads: &Loads,
    count: usize,
    replication_factor: i16,
) -> Result<Vec<Vec<i32>>, ApiError> {
    let reject =
        |message: String| Err(ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message));
    let factor = usize::try_from(replication_factor).unwrap_or(0);
    if factor == 0 {
        return reject("the replication factor must be at least 1".to_owned());
    }
    let mut placer = Placer::new(brokers, loads);
    let usable = placer.brokers.len();
    if factor > usable {
        return reject(format!(
            "a replication factor of {factor} needs {factor} brokers, but only {usable} can take \
             replicas: {} are registered, and brokers that are shutting down or fully cordoned \
             are excluded",
            loads.registered
        ));
    }
    if placer.brokers.iter().all(|broker| broker.fenced) {
        return reject(format!(
            "all {usable} brokers are fenced: none can lead a new partition now"
        ));
    }
    let partitions: usize = loads.total.values().map(|load| load.leaders).sum();
    placer.brokers.rotate_left(partitions % usable);
    Ok((0..count).map(|_| placer.place(factor)).collect())
}

/// A broker and its load.
#[derive(Debug)]
struct Candidate {
    id: i32,
    rack: usize,
    machine: i32,
    fenced: bool,
    topic: Load,
    total: Load,
    /// Number of partitions in this request for which the broker is the second replica, by leader.
    next_after: BTreeMap<i32, usize>,
}

/// Placement state. The broker order is rotated between requests to break ties round-robin.
#[derive(Debug)]
struct Placer {
    brokers: Vec<Candidate>,
    racks: usize,
}

impl Placer {
    fn new<'a>(brokers: impl IntoIterator<Item = UsableBroker<'a>>, loads: &Loads) -> Self {
        let mut brokers: Vec<UsableBroker<'a>> = brokers.into_iter().collect();
        brokers.sort_unstable_by_key(|broker| broker.id);
        // Brokers without a rack are treated as one rack.
        let mut racks: Vec<&str> =
            brokers.iter().map(|broker| broker.rack.unwrap_or_default()).collect();
        racks.sort_unstable();
        racks.dedup();
        let load = |loads: &BTreeMap<i32, Load>, id| loads.get(&id).copied().unwrap_or_default();
        let candidates = brokers.iter().map(|broker| Candidate {
            id: broker.id,
            rack: racks.binary_search(&broker.rack.unwrap_or_default()).unwrap_or(0),
            machine: broker.machine,
            fenced: broker.fenced,
            topic: load(&loads.topic, broker.id),
            total: load(&loads.total, broker.id),
            next_after: BTreeMap::new(),
        });
        Self { brokers: candidates.collect(), racks: racks.len() }
    }

    /// `factor` is at most the number of brokers.
    fn place(&mut self, factor: usize) -> Vec<i32> {
        let mut in_rack = vec![0_usize; self.racks];
        let mut chosen: Vec<usize> = Vec::with_capacity(factor);
        let leader = self.pick(&chosen, |broker| {
            (
                broker.fenced,
                broker.topic.leaders,
                broker.topic.replicas,
                broker.total.leaders,
                broker.total.replicas,
            )
        });
        let Some(leader) = leader else { return Vec::new() };
        self.add_replica(leader, &mut in_rack);
        chosen.push(leader);
        while chosen.len() < factor {
            let follower = self.pick(&chosen, |broker| {
                let (topic, total) = (broker.topic.replicas, broker.total.replicas);
                let shares = |index: &&usize| self.brokers[**index].machine == broker.machine;
                let on_machine = chosen.iter().filter(shares).count();
                // On a tie, spare the broker with fewer leaders: it will get replicas as a leader.
                let load = (topic, Reverse(broker.topic.leaders), total);
                (in_rack[broker.rack], broker.fenced, on_machine, load)
            });
            let Some(follower) = follower else { break };
            self.add_replica(follower, &mut in_rack);
            chosen.push(follower);
        }
        let leader = &mut self.brokers[leader];
        leader.topic.leaders += 1;
        leader.total.leaders += 1;
        let leader = leader.id;
        self.order_followers(leader, &mut chosen[1..]);
        chosen.iter().map(|index| self.brokers[*index].id).collect()
    }

    /// The first of the brokers with the smallest key that is not chosen yet.
    fn pick<K: Ord>(&self, chosen: &[usize], key: impl Fn(&Candidate) -> K) -> Option<usize> {
        let free = self.brokers.iter().enumerate().filter(|(index, _)| !chosen.contains(index));
        free.min_by_key(|(_, broker)| key(broker)).map(|(index, _)| index)
    }

    fn add_replica(&mut self, index: usize, in_rack: &mut [usize]) {
        let broker = &mut self.brokers[index];
        broker.topic.replicas += 1;
        broker.total.replicas += 1;
        in_rack[broker.rack] += 1;
    }

    /// Orders the followers so that the second replica rotates per leader. Fenced brokers are last.
    fn order_followers(&mut self, leader: i32, followers: &mut [usize]) {
        followers.sort_by_key(|index| {
            let broker = &self.brokers[*index];
            (broker.fenced, broker.next_after.get(&leader).copied().unwrap_or(0))
        });
        if let Some(next) = followers.first() {
            *self.brokers[*next].next_after.entry(leader).or_default() += 1;
        }
    }
}
