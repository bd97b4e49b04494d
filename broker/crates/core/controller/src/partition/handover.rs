//! Moves leadership from a full log directory or a damaged replica to one that can take over.

#[cfg(test)]
mod tests;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::PartitionImage;
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::Uuid;
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;

use super::{PartitionChangeBuilder, is_acceptable};
use crate::Controller;

impl Controller {
    /// Records the free space and damage in a heartbeat, and schedules a handover if needed.
    pub(crate) fn record_free_space(&mut self, now_ms: u64, request: &BrokerHeartbeatRequest) {
        let is_stale = self.check_broker_epoch(request.broker_id, request.broker_epoch).is_err();
        if is_stale || is_seeded(Bug::RejectMarkersWhenFull) {
            return;
        }
        self.space.record(now_ms, request);
        if !request.full_log_dirs.is_empty() || !request.damaged_partitions.is_empty() {
            self.schedule.handover_ms = Some(now_ms);
        }
    }

    /// Up to `limit` elections for partitions whose leader is full or damaged. The former leader
    /// stays in the ISR until it falls behind.
    pub(crate) fn hand_over(&self, limit: usize) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        for topic in self.state.topics.iter() {
            for (id, partition) in &topic.partitions {
                let rules = || self.rules(&self.state, &topic.name);
                let is_damaged = |broker| self.space.is_damaged((topic.id, *id), broker);
                let mut successors = self.spacious_successors(partition);
                // With fewer successors than the minimum ISR, the new leader would accept records
                // that cannot be committed, and reject transaction markers once the full replicas
                // have left the ISR.
                if !successors.is_empty() && successors.len() < partition.min_isr(rules().min_isr) {
                    successors.clear();
                }
                if successors.is_empty() && is_damaged(partition.leader) == Some(true) {
                    successors = self.eligible_successors(partition);
                }
                successors.retain(|broker| is_damaged(*broker) == Some(false));
                let Some(first) = successors.first() else { continue };
                let acceptable = |broker: i32| successors.contains(&broker);
                let mut change =
                    PartitionChangeBuilder::new(topic.id, *id, partition, &acceptable, rules());
                if !partition.isr.contains(first) {
                    change = change.isr(Vec::new());
                }
                records.extend(change.build().map(MetadataRecord::from));
                if records.len() >= limit {
                    return records;
                }
            }
        }
        records
    }

    /// Why a preferred leader election would only be undone by a handover, if it would.
    pub(crate) fn preferred_handicap(
        &self,
        key: (Uuid, i32),
        partition: &PartitionImage,
    ) -> Option<&'static str> {
        let preferred = *partition.replicas.first().filter(|_| partition.has_leader())?;
        if self.space.full_since_ms(partition, preferred).is_some() {
            return Some("the log directory of the preferred replica is full");
        }
        self.space.is_damaged(key, preferred)?.then_some("the preferred replica awaits a repair")
    }

    /// The replicas with space that have all committed records. Only a leader without in-sync
    /// followers yields to the ELR: they cannot rejoin the ISR across its uncommitted damage.
    fn eligible_successors(&self, partition: &PartitionImage) -> Vec<i32> {
        let is_alone = partition.isr == [partition.leader];
        let can_take_over = |broker: &i32| {
            self.can_lead(partition, *broker)
                && self.space.full_since_ms(partition, *broker).is_none()
        };
        let eligible = if is_alone { &partition.elr } else { &partition.isr };
        eligible.iter().copied().filter(can_take_over).collect()
    }

    fn can_lead(&self, partition: &PartitionImage, broker: i32) -> bool {
        broker != partition.leader
            && !partition.removing_replicas.contains(&broker)
            && is_acceptable(&self.state, partition, broker)
    }

    /// The in-sync replicas that can take over, if the leader is full. Their report must be newer
    /// than the leader's first one, since volumes often fill up together.
    fn spacious_successors(&self, partition: &PartitionImage) -> Vec<i32> {
        let Some(full_ms) = self.space.full_since_ms(partition, partition.leader) else {
            return Vec::new();
        };
        let can_take_over = |broker: &i32| {
            self.space.spacious_at_ms(partition, *broker).is_some_and(|at_ms| at_ms > full_ms)
                && self.can_lead(partition, *broker)
        };
        partition.isr.iter().copied().filter(can_take_over).collect()
    }
}
