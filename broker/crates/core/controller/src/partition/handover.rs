//! Moves leadership from a full log directory to an in-sync replica that has space.

#[cfg(test)]
mod tests;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::PartitionImage;
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::api::broker_heartbeat::BrokerHeartbeatRequest;

use super::{PartitionChangeBuilder, is_acceptable};
use crate::Controller;

impl Controller {
    /// Records the free space reported in a heartbeat and schedules a handover if needed.
    pub(crate) fn record_free_space(&mut self, now_ms: u64, request: &BrokerHeartbeatRequest) {
        let is_stale = self.check_broker_epoch(request.broker_id, request.broker_epoch).is_err();
        if is_stale || is_seeded(Bug::RejectMarkersWhenFull) {
            return;
        }
        self.space.record(now_ms, request);
        if !request.full_log_dirs.is_empty() {
            self.schedule.handover_ms = Some(now_ms);
        }
    }

    /// Up to `limit` elections for partitions whose leader is full. The former leader stays in the
    /// ISR until it falls behind.
    pub(crate) fn hand_over(&self, limit: usize) -> Vec<MetadataRecord> {
        let mut records = Vec::new();
        for topic in self.state.topics.iter() {
            for (id, partition) in &topic.partitions {
                let successors = self.successors(partition);
                if successors.is_empty() {
                    continue;
                }
                // With fewer successors than the minimum ISR, the new leader would accept records
                // that cannot be committed, and reject transaction markers once the full replicas
                // have left the ISR.
                let rules = self.rules(&self.state, &topic.name);
                if successors.len() < partition.min_isr(rules.min_isr) {
                    continue;
                }
                let acceptable = |broker: i32| successors.contains(&broker);
                let change =
                    PartitionChangeBuilder::new(topic.id, *id, partition, &acceptable, rules);
                records.extend(change.build().map(MetadataRecord::from));
                if records.len() >= limit {
                    return records;
                }
            }
        }
        records
    }

    /// Whether a preferred leader election would move leadership to a full log directory.
    pub(crate) fn is_preferred_full(&self, partition: &PartitionImage) -> bool {
        let is_full = |broker: &i32| self.space.full_since_ms(partition, *broker).is_some();
        partition.has_leader() && partition.replicas.first().is_some_and(is_full)
    }

    /// The in-sync replicas that can take over, if the leader is full. Their report must be newer
    /// than the leader's first one, since volumes often fill up together.
    fn successors(&self, partition: &PartitionImage) -> Vec<i32> {
        let Some(full_ms) = self.space.full_since_ms(partition, partition.leader) else {
            return Vec::new();
        };
        let can_take_over = |broker: &i32| {
            self.space.spacious_at_ms(partition, *broker).is_some_and(|at_ms| at_ms > full_ms)
                && *broker != partition.leader
                && !partition.removing_replicas.contains(broker)
                && is_acceptable(&self.state, partition, *broker)
        };
        partition.isr.iter().copied().filter(can_take_over).collect()
    }
}
