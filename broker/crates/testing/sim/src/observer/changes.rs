//! Checks that ISR changes use the current partition epoch and broker epochs.

use std::collections::BTreeMap;

use barnabas_metadata::image::{ClusterImage, PartitionImage};
use barnabas_partitions::PartitionKey;
use barnabas_wire::api::alter_partition::{
    BrokerState, RequestPartitionData, ResponsePartitionData,
};

use super::Finding;
use crate::history::ViolationKind;

#[derive(Debug, Default)]
pub(super) struct IsrChecker {
    /// Accepted changes not yet in the metadata: the requested ISR by resulting partition epoch.
    accepted: BTreeMap<PartitionKey, BTreeMap<i32, Vec<BrokerState>>>,
    /// The newest metadata.
    partitions: BTreeMap<PartitionKey, PartitionImage>,
    /// The newest partition epoch and ISR that the controller has given a leader.
    responses: BTreeMap<PartitionKey, (i32, Vec<i32>)>,
}

impl IsrChecker {
    /// The active controller accepted a leader's change.
    pub(super) fn altered(
        &mut self,
        partition: PartitionKey,
        requested: RequestPartitionData,
        applied: &ResponsePartitionData,
    ) -> Option<Finding> {
        self.committed(partition, applied.partition_epoch, applied.isr.clone());
        let next = requested.partition_epoch + 1;
        if applied.partition_epoch > next {
            let (from, to) = (requested.partition_epoch, applied.partition_epoch);
            let text = format!("{partition}: a change of epoch {from} was made in {to}");
            return Some((ViolationKind::StaleChange, text));
        }
        if applied.partition_epoch == next {
            let accepted = self.accepted.entry(partition).or_default();
            accepted.insert(next, requested.new_isr_with_epochs);
        }
        None
    }

    /// Records an ISR that the controller committed. The leader acts on the response, which can
    /// arrive before any node has published the change.
    pub(super) fn committed(&mut self, partition: PartitionKey, epoch: i32, isr: Vec<i32>) {
        if self.responses.get(&partition).is_none_or(|(known, _)| *known < epoch) {
            self.responses.insert(partition, (epoch, isr));
        }
    }

    /// Whether a change after `published` left `broker` out of the ISR.
    pub(super) fn has_left(
        &self,
        partition: PartitionKey,
        published: &PartitionImage,
        broker: i32,
    ) -> bool {
        let response = self.responses.get(&partition);
        response.is_some_and(|(epoch, isr)| {
            *epoch > published.partition_epoch && !isr.contains(&broker)
        })
    }

    /// Checks the newest metadata of a partition.
    pub(super) fn observe(
        &mut self,
        partition: PartitionKey,
        now: &PartitionImage,
        cluster: &ClusterImage,
    ) -> Option<Finding> {
        let before = self.partitions.insert(partition, now.clone());
        if let Some(violation) = before.and_then(|before| check_transition(partition, &before, now))
        {
            return Some(violation);
        }
        let fenced = |id: i32| cluster.broker(id).is_none_or(|broker| broker.fenced);
        let offender = now.isr.iter().find(|id| now.has_leader() && fenced(**id));
        if let Some(id) = offender {
            let text = format!("{partition}: {id} is fenced and in the ISR {:?}", now.isr);
            return Some((ViolationKind::Ineligible, text));
        }
        if now.has_leader() && !now.isr.contains(&now.leader) {
            let text =
                format!("{partition}: leader {} is not in the ISR {:?}", now.leader, now.isr);
            return Some((ViolationKind::Ineligible, text));
        }
        let accepted = self.accepted.get_mut(&partition)?;
        *accepted = accepted.split_off(&now.partition_epoch);
        let members = accepted.get(&now.partition_epoch)?;
        let other = |member: &&BrokerState| {
            let registered = cluster.broker(member.broker_id).map(|broker| broker.epoch);
            // Completing a reassignment may have removed some requested members.
            let stayed = now.isr.contains(&member.broker_id);
            stayed && member.broker_epoch != -1 && registered != Some(member.broker_epoch)
        };
        let BrokerState { broker_id, broker_epoch } = members.iter().find(other)?;
        let text = format!("{partition}: {broker_id} of epoch {broker_epoch} is in the ISR");
        Some((ViolationKind::Ineligible, text))
    }
}

/// Checks the transition between two states of a partition.
fn check_transition(
    partition: PartitionKey,
    before: &PartitionImage,
    now: &PartitionImage,
) -> Option<Finding> {
    let epochs = |state: &PartitionImage| (state.leader_epoch, state.partition_epoch);
    if now.leader_epoch < before.leader_epoch || now.partition_epoch < before.partition_epoch {
        let (before, now) = (epochs(before), epochs(now));
        let text = format!("{partition}: the epochs were {before:?}, then {now:?}");
        return Some((ViolationKind::WentBack, text));
    }
    // With several changes at once, it is unknown which one moved the partition.
    if now.is_reassigning() || now.partition_epoch != before.partition_epoch + 1 {
        return None;
    }
    let is_existing =
        |id: &i32| before.replicas.contains(id) && !before.adding_replicas.contains(id);
    let late = now.replicas.iter().find(|id| !is_existing(id) && !now.isr.contains(id))?;
    let text = format!("{partition} moved to {late}, which is not in the ISR {:?}", now.isr);
    Some((ViolationKind::MovedEarly, text))
}
