//! What the brokers and controllers themselves say: pure.

use std::collections::BTreeMap;

use barnabas_crds::cluster::{PartitionsStatus, QuorumStatus};

use crate::kafka::{Broker, DefaultQuotas, InheritedQuotas, Partition, Quorum};

/// The state of a cluster by Kafka's protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Live {
    /// Every registered broker.
    pub brokers: BTreeMap<i32, Broker>,
    /// Every partition.
    pub partitions: Vec<Partition>,
    /// `min.insync.replicas` of topics that it was asked for: of all before a restart, otherwise of
    /// those with a partition that has replicas missing.
    pub min_isr: BTreeMap<String, usize>,
    /// Whether brokers that are to go get no new replicas, if there are any.
    pub cordoned: bool,
    /// Configs that are set for all brokers, of those that the operator keeps in step.
    pub defaults: BTreeMap<String, String>,
    /// The quotas of the default user, if the brokers report quotas.
    pub default_quotas: Option<DefaultQuotas>,
    /// The default quotas that would throttle the nodes or the operator.
    pub inherited_quotas: InheritedQuotas,
    pub quorum: Quorum,
    /// Whether the brokers are of a release without TLS.
    pub lacks_tls: bool,
}

impl Live {
    /// Partitions with replicas missing from their ISR.
    pub(crate) fn under_replicated(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().filter(|partition| partition.under_replicated())
    }

    /// Whether a replica or a broker is missing.
    #[must_use]
    pub(crate) fn is_troubled(&self) -> bool {
        self.under_replicated().next().is_some()
            || self.brokers.values().any(|broker| broker.fenced)
    }

    /// Partitions, with counts of those that are not well.
    #[must_use]
    pub(crate) fn partitions_status(&self) -> PartitionsStatus {
        let count = |matches: &dyn Fn(&Partition) -> bool| {
            let found = self.partitions.iter().filter(|partition| matches(partition)).count();
            i32::try_from(found).unwrap_or(i32::MAX)
        };
        PartitionsStatus {
            total: count(&|_| true),
            offline: count(&|partition| partition.leader.is_none()),
            under_replicated: count(&Partition::under_replicated),
            under_min_isr: count(&|partition| partition.isr.len() < self.min_isr(partition)),
        }
    }

    /// How many replicas of a partition have to be in sync before anybody can produce to it.
    #[must_use]
    pub(crate) fn min_isr(&self, partition: &Partition) -> usize {
        partition.min_isr(self.min_isr.get(&*partition.topic).copied().unwrap_or(1))
    }

    /// The controllers, and who of them is behind.
    #[must_use]
    pub(crate) fn quorum_status(&self) -> QuorumStatus {
        let lagging = self.quorum.voters.iter().filter(|(_, caught_up)| !**caught_up);
        QuorumStatus {
            leader_id: self.quorum.leader,
            voters: self.quorum.voters.keys().copied().collect(),
            lagging: lagging.map(|(id, _)| *id).collect(),
        }
    }

    /// Partitions that another replica leads than the one that is to, although that is in sync.
    #[must_use]
    pub(crate) fn not_led_by_preferred(&self) -> Vec<(String, i32)> {
        let other = self.partitions.iter().filter(|partition| {
            let preferred = partition.replicas.first();
            preferred.is_some_and(|preferred| {
                partition.leader != Some(*preferred) && partition.isr.contains(preferred)
            })
        });
        other.map(|partition| (partition.topic.to_string(), partition.index)).collect()
    }
}
