//! The damage and the repairs that brokers report. No I/O.

use std::collections::BTreeMap;

use barnabas_wire::api::describe_log_dirs::DescribeLogDirsPartition;

/// The replicas that are damaged or were repaired, by topic, partition and broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Damage(BTreeMap<String, BTreeMap<(i32, i32), ReplicaDamage>>);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReplicaDamage {
    pub is_damaged: bool,
    /// Whether no replica has an intact copy of some damaged range.
    pub is_lost: bool,
    /// The segments repaired since the broker started.
    pub repairs: i32,
}

impl From<&DescribeLogDirsPartition> for ReplicaDamage {
    fn from(replica: &DescribeLogDirsPartition) -> Self {
        Self {
            is_damaged: !replica.damage.is_empty(),
            is_lost: replica.damage.iter().any(|it| it.is_lost),
            repairs: replica.repairs,
        }
    }
}

impl Damage {
    pub(crate) fn insert(&mut self, topic: &str, partition: i32, broker: i32, it: ReplicaDamage) {
        if it != ReplicaDamage::default() {
            self.0.entry(topic.to_owned()).or_default().insert((partition, broker), it);
        }
    }

    pub(crate) fn get(&self, topic: &str, partition: i32, broker: i32) -> ReplicaDamage {
        self.0.get(topic).and_then(|it| it.get(&(partition, broker))).copied().unwrap_or_default()
    }

    /// Yields the topic, partition, broker and state of each replica.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, i32, i32, ReplicaDamage)> {
        self.0.iter().flat_map(|(topic, replicas)| {
            replicas
                .iter()
                .map(|(&(partition, broker), it)| (topic.as_str(), partition, broker, *it))
        })
    }
}
