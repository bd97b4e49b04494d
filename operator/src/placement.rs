//! The placement of topics that are restricted to some brokers. No I/O.
//!
//! The replicas of new partitions go to different racks and machines, and to the brokers that have
//! fewest of the topic. The cluster controller moves existing replicas.

pub(crate) mod requirements;

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::machines::Machines;

use crate::kafka::Partition;

/// Live brokers with their racks.
pub(crate) type Brokers = BTreeMap<i32, Option<String>>;

/// The brokers that a topic may be on.
#[derive(Clone, Debug, Default)]
pub(crate) struct EligibleBrokers {
    /// All live brokers.
    brokers: Brokers,
    /// Broker IDs in the topic's node pools, live or not. `None` allows any broker.
    members: Option<BTreeSet<i32>>,
    /// Allowed racks. Empty allows any rack.
    racks: BTreeSet<String>,
    /// Brokers being removed, which keep their replicas but get no new ones.
    leaving: BTreeSet<i32>,
}

impl EligibleBrokers {
    /// Restricts the live `brokers` to `members` and `racks`.
    #[must_use]
    pub(crate) fn new(
        brokers: &Brokers,
        members: Option<BTreeSet<i32>>,
        racks: &BTreeSet<String>,
    ) -> Self {
        let leaving = BTreeSet::new();
        Self { brokers: brokers.clone(), members, racks: racks.clone(), leaving }
    }

    /// Excludes the `leaving` brokers from new replicas.
    #[must_use]
    pub(crate) fn without_new_on(self, leaving: BTreeSet<i32>) -> Self {
        Self { leaving, ..self }
    }

    /// Live brokers that may receive replicas of the topic.
    pub(crate) fn brokers(&self) -> impl Iterator<Item = i32> {
        let is_rack_known = |rack: &Option<String>| self.racks.is_empty() || rack.is_some();
        let ids =
            self.brokers.iter().filter(move |(_, rack)| is_rack_known(rack)).map(|(id, _)| *id);
        ids.filter(|id| !self.excludes(*id) && !self.leaving.contains(id))
    }

    /// Live brokers that are ineligible only because their rack is unknown.
    pub(crate) fn without_rack(&self) -> impl Iterator<Item = i32> {
        let needs_rack = !self.racks.is_empty();
        let ids = self.brokers.iter().filter(move |(_, rack)| needs_rack && rack.is_none());
        ids.map(|(id, _)| *id).filter(|id| !self.excludes(*id) && !self.leaving.contains(id))
    }

    /// The number of brokers in the topic's node pools, if it specifies any.
    #[must_use]
    pub(crate) fn size(&self) -> Option<usize> {
        self.members.as_ref().map(BTreeSet::len)
    }

    /// Whether a broker must not host the topic. A broker with an unknown rack (down, or started
    /// without an operator) keeps its replicas.
    pub(crate) fn excludes(&self, id: i32) -> bool {
        let ineligible = self.members.as_ref().is_some_and(|members| !members.contains(&id));
        let rack = self.brokers.get(&id);
        let is_wrong_rack = |rack: &Option<String>| {
            !self.racks.is_empty() && rack.as_ref().is_some_and(|rack| !self.racks.contains(rack))
        };
        ineligible || rack.is_some_and(is_wrong_rack)
    }

    /// Counts the `replicas` in a broker's rack. A broker without a rack is treated as its own
    /// rack.
    fn replicas_in_rack(&self, id: i32, replicas: &[i32]) -> usize {
        let rack = |id: &i32| self.brokers.get(id).and_then(Option::as_ref);
        let Some(broker_rack) = rack(&id) else { return 0 };
        replicas.iter().filter(|other| rack(other) == Some(broker_rack)).count()
    }
}

/// A topic's replica and preferred leader counts per broker.
#[derive(Default)]
struct Load {
    replicas: BTreeMap<i32, usize>,
    leaders: BTreeMap<i32, usize>,
}

impl Load {
    fn from_partitions(partitions: &[Partition]) -> Self {
        let mut load = Self::default();
        for partition in partitions {
            for (position, id) in partition.replicas.iter().enumerate() {
                load.add(*id, position);
            }
        }
        load
    }

    fn add(&mut self, id: i32, position: usize) {
        *self.replicas.entry(id).or_default() += 1;
        *self.leaders.entry(id).or_default() += usize::from(position == 0);
    }
}

/// Counts the partitions that do not have `replication_factor` replicas on eligible brokers.
/// Returns `None` if there are too few brokers for one of them.
#[must_use]
pub(crate) fn misplaced(
    partitions: &[Partition],
    replication_factor: usize,
    eligible: &EligibleBrokers,
) -> Option<usize> {
    let mut count = 0;
    for Partition { replicas, .. } in partitions {
        let kept = replicas.iter().filter(|id| !eligible.excludes(**id)).count();
        if kept == replication_factor && kept == replicas.len() {
            continue;
        }
        let free = eligible.brokers().filter(|id| !replicas.contains(id)).count();
        if kept + free < replication_factor {
            return None;
        }
        count += 1;
    }
    Some(count)
}

/// The replicas of `count` new partitions of a topic that has `partitions`. `None` if there are
/// not enough brokers.
#[must_use]
pub(crate) fn assign_new_partitions(
    partitions: &[Partition],
    count: usize,
    replication_factor: usize,
    eligible: &EligibleBrokers,
    machines: &Machines,
) -> Option<Vec<Vec<i32>>> {
    let mut load = Load::from_partitions(partitions);
    let mut new = Vec::new();
    for _ in 0..count {
        let mut replicas = Vec::new();
        for position in 0..replication_factor {
            let id = next_broker(&replicas, position, eligible, machines, &load)?;
            load.add(id, position);
            replicas.push(id);
        }
        new.push(replicas);
    }
    Some(new)
}

/// Picks the broker for a new replica: first by fewest replicas of the partition in its rack and
/// on its machine, then by fewest replicas of the topic, then the next ID, which spreads a leader's
/// followers. The first replica goes to the broker with the fewest leaders.
fn next_broker(
    replicas: &[i32],
    position: usize,
    eligible: &EligibleBrokers,
    machines: &Machines,
    load: &Load,
) -> Option<i32> {
    let count = |loads: &BTreeMap<i32, usize>, id: i32| loads.get(&id).copied().unwrap_or_default();
    let retained: Vec<i32> =
        replicas.iter().copied().filter(|id| !eligible.excludes(*id)).collect();
    let last = retained.last().copied().unwrap_or_default();
    eligible.brokers().filter(|id| !replicas.contains(id)).min_by_key(|id| {
        let leads = if position == 0 { count(&load.leaders, *id) } else { 0 };
        (
            eligible.replicas_in_rack(*id, &retained),
            machines.count(*id, &retained),
            leads,
            count(&load.replicas, *id),
            *id < last,
            *id,
        )
    })
}

#[cfg(test)]
mod tests;
