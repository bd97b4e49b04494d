//! AlterPartitionReassignments: moves replicas to other brokers (KIP-455).
//!
//! A reassignment adds the new replicas and waits until they are in sync. The record that completes
//! it also drops the old replicas ([`PartitionChangeBuilder`]).

#[cfg(test)]
mod tests;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::{LeaderRecoveryState, PartitionImage, TopicImage};
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, ReassignablePartition,
    ReassignablePartitionResponse, ReassignableTopicResponse,
};

use super::{
    Election, ElectionRules, PartitionChangeBuilder, TargetAssignment, default_directory,
    is_acceptable,
};
use crate::duplicates::duplicates;
use crate::{ApiError, Controller, ControllerResult, RECORDS_PER_OPERATION_MAX};

impl Controller {
    pub(crate) fn alter_partition_reassignments(
        &self,
        request: &AlterPartitionReassignmentsRequest,
    ) -> ControllerResult<AlterPartitionReassignmentsResponse> {
        let allow_replication_factor_change = request.allow_replication_factor_change;
        let mut records = Vec::new();
        let mut responses = Vec::with_capacity(request.topics.len());
        let duplicated = duplicates(request.topics.iter().flat_map(|topic| {
            let name = topic.name.as_str();
            topic.partitions.iter().map(move |target| (name, target.partition_index))
        }));
        for topic in &request.topics {
            let partitions = topic.partitions.iter().map(|target| {
                let result = if duplicated.contains(&(topic.name.as_str(), target.partition_index))
                {
                    let message = "duplicate partition in the request";
                    Err(ApiError::new(ErrorCode::INVALID_REQUEST, message))
                } else {
                    self.reassign(&topic.name, target, allow_replication_factor_change)
                };
                let (error_code, error_message) = match result {
                    Ok(record) => {
                        records.extend(record);
                        (ErrorCode::NONE, None)
                    }
                    Err(error) => (error.code, Some(error.message)),
                };
                let partition_index = target.partition_index;
                ReassignablePartitionResponse { partition_index, error_code, error_message }
            });
            let partitions = partitions.collect();
            responses.push(ReassignableTopicResponse { name: topic.name.clone(), partitions });
        }
        let mut response = AlterPartitionReassignmentsResponse {
            allow_replication_factor_change,
            responses,
            ..AlterPartitionReassignmentsResponse::default()
        };
        if records.len() > RECORDS_PER_OPERATION_MAX {
            records.clear();
            response.responses.clear();
            response.error_code = ErrorCode::POLICY_VIOLATION;
            response.error_message = Some(format!(
                "a request can reassign at most {RECORDS_PER_OPERATION_MAX} partitions"
            ));
        }
        ControllerResult::new(records, response)
    }

    fn reassign(
        &self,
        name: &str,
        target: &ReassignablePartition,
        allow_replication_factor_change: bool,
    ) -> Result<Option<MetadataRecord>, ApiError> {
        let unknown =
            |message: String| ApiError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message);
        let id = target.partition_index;
        let topic = self.state.topics.by_name(name);
        let topic = topic.ok_or_else(|| unknown(format!("topic {name} does not exist")))?;
        let partition = topic
            .partition(id)
            .ok_or_else(|| unknown(format!("topic {name} has no partition {id}")))?;
        let acceptable = |broker: i32| is_acceptable(&self.state, partition, broker);
        let rules = self.rules(&self.state, name);
        let change = PartitionChangeBuilder::new(topic.id, id, partition, &acceptable, rules);
        let change = match &target.replicas {
            None => self.cancel(topic, id, partition, change)?,
            Some(replicas) => {
                self.check_assignment(usize::try_from(id).unwrap_or(0), replicas, None)?;
                if !allow_replication_factor_change {
                    check_factor(partition, replicas.len())?;
                }
                self.move_to(partition, replicas, rules, change)
            }
        };
        Ok(change.build().map(MetadataRecord::from))
    }

    /// Reverts to the original replicas. This can lose records if only adding replicas are in sync.
    fn cancel<'a>(
        &self,
        topic: &TopicImage,
        id: i32,
        partition: &'a PartitionImage,
        change: PartitionChangeBuilder<'a>,
    ) -> Result<PartitionChangeBuilder<'a>, ApiError> {
        if !partition.is_reassigning() {
            let message = format!("no reassignment of {}-{id} is in progress", topic.name);
            return Err(ApiError::new(ErrorCode::NO_REASSIGNMENT_IN_PROGRESS, message));
        }
        let stays = |broker: &i32| !partition.adding_replicas.contains(broker);
        let replicas: Vec<i32> = partition.replicas.iter().copied().filter(stays).collect();
        let isr: Vec<i32> = partition.isr.iter().copied().filter(stays).collect();
        let change = change.reassign(TargetAssignment {
            replicas: self.with_directories(partition, &replicas),
            adding: Vec::new(),
            removing: Vec::new(),
        });
        if !isr.is_empty() {
            return Ok(change.isr(isr));
        }
        if !self.unclean_election(&self.state, &topic.name) {
            let message = format!(
                "only replicas that were added are in sync in {}-{id}: without them records \
                 would be lost, and unclean.leader.election.enable is false",
                topic.name
            );
            return Err(ApiError::new(ErrorCode::INVALID_REPLICA_ASSIGNMENT, message));
        }
        let first = replicas.iter().copied().min_by_key(|broker| {
            (!is_acceptable(&self.state, partition, *broker), !partition.elr.contains(broker))
        });
        Ok(change
            .isr(first.into_iter().collect())
            .recovery(LeaderRecoveryState::Recovering)
            .election(Election::Unclean))
    }

    /// Starts a reassignment or changes the target of the one in progress.
    fn move_to<'a>(
        &self,
        partition: &'a PartitionImage,
        target: &[i32],
        rules: ElectionRules,
        change: PartitionChangeBuilder<'a>,
    ) -> PartitionChangeBuilder<'a> {
        let origin: Vec<i32> = without(&partition.replicas, &partition.adding_replicas);
        // Drop adding replicas that are no longer in the target, unless they may have to lead.
        // Without a leader, any of them may have the longest log.
        let mut obsolete = without(&partition.adding_replicas, target);
        let rest = without(&partition.isr, &obsolete).len();
        if !partition.has_leader() && !partition.is_restoring() {
            if !is_seeded(Bug::DropEligibleReplicas) {
                obsolete.clear();
            }
        } else if rest < rules.min_isr.min(target.len()).max(1) {
            obsolete = without(&without(&obsolete, &partition.isr), &partition.elr);
        }
        let isr = without(&partition.isr, &obsolete);
        let present = without(&partition.replicas, &obsolete);
        let adding = sorted(without(target, &origin));
        let removing = sorted(without(&present, target));
        let all: Vec<i32> = target.iter().chain(&removing).copied().collect();
        let replicas = self.with_directories(partition, &all);
        change.reassign(TargetAssignment { replicas, adding, removing }).isr(isr)
    }

    /// Pairs each replica with its current directory, or the default for a new replica.
    fn with_directories(
        &self,
        partition: &PartitionImage,
        replicas: &[i32],
    ) -> Vec<(i32, barnabas_wire::Uuid)> {
        let directory = |broker: i32| {
            let current = partition.directory(broker);
            current.unwrap_or_else(|| default_directory(&self.state, broker))
        };
        replicas.iter().map(|broker| (*broker, directory(*broker))).collect()
    }
}

/// Checks `target` against the replication factor after any ongoing reassignment (KIP-860).
fn check_factor(partition: &PartitionImage, target: usize) -> Result<(), ApiError> {
    let factor = without(&partition.replicas, &partition.removing_replicas).len();
    if factor == target {
        return Ok(());
    }
    let message = format!(
        "the replication factor would change from {factor} to {target}, which the request does \
         not allow"
    );
    Err(ApiError::new(ErrorCode::INVALID_REPLICATION_FACTOR, message))
}

fn without(all: &[i32], excluded: &[i32]) -> Vec<i32> {
    all.iter().copied().filter(|broker| !excluded.contains(broker)).collect()
}

fn sorted(mut brokers: Vec<i32>) -> Vec<i32> {
    brokers.sort_unstable();
    brokers
}
