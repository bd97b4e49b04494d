//! AssignReplicasToDirs: a broker reports where it keeps its replicas (KIP-858).

#[cfg(test)]
mod tests;

use barnabas_bugs::{Bug, is_seeded};
use barnabas_metadata::image::{Image, REMOVED_DIR, toggle_unavailable};
use barnabas_metadata::record::MetadataRecord;
use barnabas_wire::api::assign_replicas_to_dirs::{
    AssignReplicasToDirsRequest, AssignReplicasToDirsResponse, RequestDirectoryData,
    ResponseDirectoryData, ResponsePartitionData, ResponseTopicData,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::{Election, PartitionChangeBuilder, is_acceptable};
use crate::{Controller, ControllerResult};

impl Controller {
    pub(crate) fn assign_replicas_to_dirs(
        &self,
        request: &AssignReplicasToDirsRequest,
    ) -> ControllerResult<AssignReplicasToDirsResponse> {
        let reject = |error_code| {
            let response = AssignReplicasToDirsResponse { error_code, ..Default::default() };
            ControllerResult::new(Vec::new(), response)
        };
        if !self.metadata_version().supports_directory_assignment() {
            return reject(ErrorCode::UNSUPPORTED_VERSION);
        }
        if let Err(error) = self.check_broker_epoch(request.broker_id, request.broker_epoch) {
            return reject(error.code);
        }
        let mut records = Vec::new();
        let directories = request.directories.iter().map(|directory| {
            let topics = self.assign_topics(request.broker_id, directory, &mut records);
            ResponseDirectoryData { id: directory.id, topics }
        });
        let directories = directories.collect();
        ControllerResult::new(
            records,
            AssignReplicasToDirsResponse { directories, ..Default::default() },
        )
    }

    fn assign_topics(
        &self,
        broker: i32,
        directory: &RequestDirectoryData,
        records: &mut Vec<MetadataRecord>,
    ) -> Vec<ResponseTopicData> {
        let mut topics = Vec::with_capacity(directory.topics.len());
        for topic in &directory.topics {
            let partitions = topic.partitions.iter().map(|partition| {
                let partition_index = partition.partition_index;
                let error_code =
                    match self.assign(broker, directory.id, topic.topic_id, partition_index) {
                        Ok(record) => {
                            records.extend(record);
                            ErrorCode::NONE
                        }
                        Err(code) => code,
                    };
                ResponsePartitionData { partition_index, error_code }
            });
            let partitions = partitions.collect();
            topics.push(ResponseTopicData { topic_id: topic.topic_id, partitions });
        }
        topics
    }

    /// A replica in an offline directory leaves the ISR. It also leaves the ELR if it is reported
    /// as lost or replaces a replica in an offline directory, because its log was recreated.
    /// A replica that is only unavailable stays in the ELR.
    fn assign(
        &self,
        broker: i32,
        directory: Uuid,
        topic_id: Uuid,
        id: i32,
    ) -> Result<Option<MetadataRecord>, ErrorCode> {
        let topic = self.state.topics.by_id(topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?;
        let partition = topic.partition(id).ok_or(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)?;
        if !partition.replicas.contains(&broker) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let registration = self.state.cluster.broker(broker);
        let is_online = |dir| registration.is_some_and(|it| it.has_online_dir(dir));
        let online = is_online(directory);
        let old = partition.directory(broker);
        let is_replaced =
            online && old.is_some_and(|old| !is_online(old) && !is_online(toggle_unavailable(old)));
        let is_lost = (directory == Uuid::LOST_DIR || is_replaced)
            && !is_seeded(Bug::KeepLostReplicaEligible);
        let acceptable = |candidate: i32| {
            if candidate == broker {
                return online && registration.is_some_and(|registration| registration.is_active());
            }
            is_acceptable(&self.state, partition, candidate)
        };
        let rules = self.rules(&self.state, &topic.name);
        let election = self.election_type(&self.state, &topic.name);
        // A log that was reported as lost returns intact, unless its broker may accept the loss.
        let was_lost = |replica: &i32| partition.directory(*replica) == Some(Uuid::LOST_DIR);
        let is_new = !matches!(old, Some(Uuid::LOST_DIR | REMOVED_DIR))
            || election == Election::Unclean
            || partition.replicas.iter().all(was_lost);
        let mut change = PartitionChangeBuilder::new(topic_id, id, partition, &acceptable, rules)
            .directory(broker, directory)
            .incomplete(is_lost.then_some(broker))
            .replaced((is_replaced && is_new).then_some(broker))
            .election(election);
        if is_replaced && partition.replicas == [broker] {
            // There is no other log to wait for.
            change = change.election(Election::Unclean);
        }
        if !online {
            let isr = partition.isr.iter().copied().filter(|member| *member != broker);
            change = change.isr(isr.collect());
        }
        Ok(change.build().map(MetadataRecord::from))
    }
}

/// The directory of a new replica. Unassigned if the broker has several: it reports its choice
/// later.
pub(crate) fn default_directory(image: &Image, broker: i32) -> Uuid {
    match image.cluster.broker(broker).map(|registration| registration.log_dirs.as_slice()) {
        Some([only]) => *only,
        _ => Uuid::UNASSIGNED_DIR,
    }
}
