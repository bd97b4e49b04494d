//! The state reported by brokers and controllers. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_crds::cluster::{PartitionsStatus, QuorumStatus};
use barnabas_metadata::machines::{COLOCATED_BROKERS, Machines};

use crate::kafka::{
    Broker, DefaultQuotas, FeatureLevels, InheritedQuotas, OwnLevels, Partition, Quorum,
    Reassignments,
};

/// The cluster state read through the Kafka protocol.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct KafkaState {
    /// Every registered broker.
    pub brokers: BTreeMap<i32, Broker>,
    /// Every partition.
    pub partitions: Vec<Partition>,
    /// Ongoing reassignments. Queried only while a replica is out of sync.
    pub reassignments: Reassignments,
    /// `min.insync.replicas` by topic: for all topics before a restart, otherwise only for
    /// those that are under-replicated or have two replicas in one of several racks.
    pub min_isr: BTreeMap<String, usize>,
    /// Whether the cordon of leaving and drained brokers has taken effect.
    pub cordoned: bool,
    /// Current values of the cluster-wide configs that the operator manages.
    pub defaults: BTreeMap<String, String>,
    /// The quotas of the default user, if the brokers report quotas.
    pub default_quotas: Option<DefaultQuotas>,
    /// The default quotas that would throttle the nodes or the operator.
    pub inherited_quotas: InheritedQuotas,
    /// The levels of `metadata.version`, if they could be read.
    pub metadata_levels: Option<FeatureLevels>,
    /// The levels of Barnabas's own features, if they could be read.
    pub own_levels: Option<OwnLevels>,
    pub quorum: Quorum,
    /// Whether the voters come from the configs, as in Strimzi.
    pub has_static_quorum: bool,
    /// Removed controllers that are known to have no registration.
    pub unregistered_controllers: BTreeSet<i32>,
    /// Whether all nodes know `barnabas.log.durable.acks`. Queried only if the spec sets it.
    pub accepts_durability_default: bool,
    /// Whether the cluster knows [`COLOCATED_BROKERS`]. Queried only if its value has to change.
    pub accepts_machines: bool,
    /// The brokers whose release ignores CRLs. Queried only if a listener has one.
    pub ignoring_crls: BTreeSet<i32>,
}

impl KafkaState {
    /// The machines by which the controller places new partitions.
    #[must_use]
    pub(crate) fn stored_machines(&self) -> Machines {
        self.defaults.get(COLOCATED_BROKERS).and_then(|it| Machines::parse(it)).unwrap_or_default()
    }

    /// Partitions with replicas missing from their ISR.
    pub(crate) fn under_replicated(&self) -> impl Iterator<Item = &Partition> {
        self.partitions.iter().filter(|partition| partition.under_replicated())
    }

    /// Whether a partition is under-replicated or a broker is fenced.
    #[must_use]
    pub(crate) fn is_degraded(&self) -> bool {
        self.under_replicated().next().is_some()
            || self.brokers.values().any(|broker| broker.fenced)
    }

    /// Returns the partition counts for the status.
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

    /// Returns the number of partitions on a drained broker, or `None` if it is empty but not yet
    /// cordoned. The cordon reaches the controllers with the next heartbeat.
    #[must_use]
    pub(crate) fn partitions_left(&self, id: i32) -> Option<usize> {
        let left = self.partitions.iter().filter(|it| it.replicas.contains(&id)).count();
        (left > 0 || self.cordoned).then_some(left)
    }

    /// Returns the effective min ISR of a partition.
    #[must_use]
    pub(crate) fn min_isr(&self, partition: &Partition) -> usize {
        partition.min_isr(self.min_isr.get(&*partition.topic).copied().unwrap_or(1))
    }

    /// Returns the leader, voters and lagging voters.
    #[must_use]
    pub(crate) fn quorum_status(&self) -> QuorumStatus {
        let lagging = self.quorum.voters.iter().filter(|(_, caught_up)| !**caught_up);
        QuorumStatus {
            leader_id: self.quorum.leader,
            voters: self.quorum.voters.keys().copied().collect(),
            lagging: lagging.map(|(id, _)| *id).collect(),
        }
    }

    /// Returns the partitions whose preferred replica is in sync but not the leader.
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
