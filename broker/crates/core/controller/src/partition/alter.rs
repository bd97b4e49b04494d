//! AlterPartition: ISR changes requested by partition leaders.

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::{LeaderRecoveryState, PartitionImage};
use barnabas_metadata::record::{MetadataRecord, PartitionChangeRecord};
use barnabas_wire::api::alter_partition::{
    AlterPartitionRequest, AlterPartitionResponse, BrokerState, RequestPartitionData,
    ResponsePartitionData, ResponseTopicData,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::{PartitionChangeBuilder, is_acceptable};
use crate::{Controller, ControllerResult};

impl Controller {
    pub(crate) fn alter_partition(
        &mut self,
        request: &AlterPartitionRequest,
    ) -> ControllerResult<AlterPartitionResponse> {
        let mut response = AlterPartitionResponse::default();
        if let Err(error) = self.check_broker_epoch(request.broker_id, request.broker_epoch) {
            response.error_code = error.code;
            return ControllerResult::new(Vec::new(), response);
        }
        let mut records = Vec::new();
        for topic in &request.topics {
            let partitions = topic.partitions.iter().map(|data| {
                self.alter_isr(request.broker_id, topic.topic_id, data, &mut records)
                    .unwrap_or_else(|error_code| ResponsePartitionData {
                        partition_index: data.partition_index,
                        error_code,
                        ..ResponsePartitionData::default()
                    })
            });
            let partitions = partitions.collect();
            response.topics.push(ResponseTopicData { topic_id: topic.topic_id, partitions });
        }
        ControllerResult::new(records, response)
    }

    fn alter_isr(
        &self,
        broker: i32,
        topic_id: Uuid,
        data: &RequestPartitionData,
        records: &mut Vec<MetadataRecord>,
    ) -> Result<ResponsePartitionData, ErrorCode> {
        let topic = self.state.topics.by_id(topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let partition =
            topic.partition(data.partition_index).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        let isr = proposed_isr(data);
        let recovery = check(broker, partition, data, &isr)?;
        if !isr.iter().all(|member| self.is_eligible(partition, member)) {
            let expands = isr.iter().any(|member| !partition.isr.contains(&member.broker_id));
            if expands && !partition.is_restoring() {
                // The leader stops waiting for the replica now. An earlier attempt of this request
                // may still be in flight, and must not add it later: raise the partition epoch.
                let partition_id = data.partition_index;
                let bump = PartitionChangeRecord { partition_id, topic_id, ..Default::default() };
                records.push(bump.into());
            }
            return Err(ErrorCode::INELIGIBLE_REPLICA);
        }
        let acceptable = |id: i32| is_acceptable(&self.state, partition, id);
        let rules = self.rules(&self.state, &topic.name);
        let change = PartitionChangeBuilder::new(
            topic_id,
            data.partition_index,
            partition,
            &acceptable,
            rules,
        );
        let ids = isr.iter().map(|member| member.broker_id).collect();
        let change = change
            .isr(ids)
            .recovery(recovery)
            .election(self.election_type(&self.state, &topic.name));
        let mut after = PartitionImage::clone(partition);
        if let Some(record) = change.build() {
            after = partition.changed(&record).map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?;
            records.push(record.into());
        }
        if after.leader != broker {
            // The broker reads the new leader from the metadata log.
            return Err(ErrorCode::NEW_LEADER_ELECTED);
        }
        Ok(ResponsePartitionData {
            partition_index: data.partition_index,
            error_code: ErrorCode::NONE,
            leader_id: after.leader,
            leader_epoch: after.leader_epoch,
            isr: after.isr.clone(),
            leader_recovery_state: after.leader_recovery_state.value(),
            partition_epoch: after.partition_epoch,
        })
    }

    /// An ISR member must be active, have its log directory online and match the given broker
    /// epoch.
    fn is_eligible(&self, partition: &PartitionImage, member: &BrokerState) -> bool {
        let is_same_process =
            self.state.cluster.broker(member.broker_id).is_some_and(|broker| {
                member.broker_epoch == -1 || member.broker_epoch == broker.epoch
            });
        (is_same_process && is_acceptable(&self.state, partition, member.broker_id))
            || is_seeded(Bug::IgnoreBrokerEpochs)
    }
}

/// Version 2 has ids only, version 3 ids with epochs.
fn proposed_isr(data: &RequestPartitionData) -> Vec<BrokerState> {
    if data.new_isr_with_epochs.is_empty() {
        let ids = data.new_isr.iter();
        return ids.map(|id| BrokerState { broker_id: *id, broker_epoch: -1 }).collect();
    }
    data.new_isr_with_epochs.clone()
}

fn check(
    broker: i32,
    partition: &PartitionImage,
    data: &RequestPartitionData,
    isr: &[BrokerState],
) -> Result<LeaderRecoveryState, ErrorCode> {
    if data.leader_epoch > partition.leader_epoch
        || data.partition_epoch > partition.partition_epoch
    {
        return Err(ErrorCode::NOT_CONTROLLER);
    }
    if data.leader_epoch < partition.leader_epoch {
        return Err(ErrorCode::FENCED_LEADER_EPOCH);
    }
    // A replica that has loaded a restored partition proposes itself as the only ISR member.
    let has_loaded = partition.is_restoring() && isr.len() == 1;
    if broker != partition.leader && !has_loaded {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let older = data.partition_epoch < partition.partition_epoch;
    if older && !is_seeded(Bug::IgnorePartitionEpochs) {
        return Err(ErrorCode::INVALID_UPDATE_VERSION);
    }
    let recovery = LeaderRecoveryState::from_value(data.leader_recovery_state)
        .ok_or(ErrorCode::INVALID_REQUEST)?;
    let distinct =
        (1..isr.len()).all(|n| isr[..n].iter().all(|member| member.broker_id != isr[n].broker_id));
    let subset = isr.iter().all(|member| partition.replicas.contains(&member.broker_id));
    let with_leader = isr.iter().any(|member| member.broker_id == broker);
    let recovering = recovery == LeaderRecoveryState::Recovering;
    let restarts_recovery =
        recovering && partition.leader_recovery_state == LeaderRecoveryState::Recovered;
    if !distinct || !subset || !with_leader || restarts_recovery || (recovering && isr.len() > 1) {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    Ok(recovery)
}
