//! TxnOffsetCommit: offsets that take effect when their transaction commits (KIP-447).

#[cfg(test)]
mod tests;

use barnabas_wire::api::txn_offset_commit::{
    TxnOffsetCommitRequest, TxnOffsetCommitRequestPartition, TxnOffsetCommitResponse,
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::committed_offset::{CommittedOffset, OffsetOrigin};
use crate::coordinator::Coordinator;
use crate::error::GroupError;
use crate::output::GroupOutput;
use crate::record::{self, Record};

/// Earlier versions report an unknown group or a stale member epoch as ILLEGAL_GENERATION
/// (KIP-1319).
const PRECISE_ERRORS_SINCE: i16 = 6;

impl Coordinator {
    /// Builds the records for a TxnOffsetCommit. Topics must exist and have both name and id.
    ///
    /// The state is not changed, because the log rejects the records if the transaction has ended.
    /// After the append, the caller [replays](Self::replay_transactional) them.
    pub fn transactional_offsets(
        &self,
        request: &TxnOffsetCommitRequest,
        version: i16,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> TxnOffsetCommitResponse {
        let checked = self.check_transactional_commit(request).map_err(|error| match error {
            GroupError::GroupIdNotFound | GroupError::StaleMemberEpoch
                if version < PRECISE_ERRORS_SINCE =>
            {
                GroupError::IllegalGeneration
            }
            error => error,
        });
        let committed_ms = now_ms + self.config().wall_ahead_ms;
        let topics = request.topics.iter().map(|topic| {
            let topic_id = topic.topic_id;
            let partitions = topic.partitions.iter().map(|partition| {
                let committed = committed(partition, committed_ms, topic_id);
                let record = checked.and_then(|()| {
                    self.offset_record(
                        request,
                        topic.name.as_str(),
                        partition.partition_index,
                        &committed,
                    )
                });
                let error_code = record.map_or_else(GroupError::code, |record| {
                    output.records.push(record);
                    ErrorCode::NONE
                });
                let partition_index = partition.partition_index;
                TxnOffsetCommitResponsePartition { partition_index, error_code }
            });
            let partitions = partitions.collect();
            TxnOffsetCommitResponseTopic { name: topic.name.clone(), topic_id, partitions }
        });
        TxnOffsetCommitResponse { topics: topics.collect(), ..TxnOffsetCommitResponse::default() }
    }

    fn offset_record(
        &self,
        request: &TxnOffsetCommitRequest,
        topic: &str,
        partition: i32,
        committed: &CommittedOffset,
    ) -> Result<Record, GroupError> {
        if committed.metadata.len() > self.config().offset_metadata_max_bytes {
            return Err(GroupError::OffsetMetadataTooLarge);
        }
        record::offset(&request.group_id, topic, partition, Some(committed))
            .map_err(|_| GroupError::OffsetMetadataTooLarge)
    }

    fn check_transactional_commit(
        &self,
        request: &TxnOffsetCommitRequest,
    ) -> Result<(), GroupError> {
        let Some(group) = self.group(&request.group_id) else {
            if request.generation_id < 0 {
                // Replaying the first record creates the group.
                return self.check_capacity(&request.group_id);
            }
            return Err(GroupError::GroupIdNotFound);
        };
        group.check_transactional_commit(request)
    }
}

fn committed(
    partition: &TxnOffsetCommitRequestPartition,
    committed_ms: i64,
    topic_id: Uuid,
) -> CommittedOffset {
    CommittedOffset {
        offset: partition.committed_offset,
        leader_epoch: partition.committed_leader_epoch,
        metadata: partition.committed_metadata.clone().unwrap_or_default(),
        committed_ms,
        expires_ms: None,
        topic_id,
        origin: OffsetOrigin::Local,
    }
}
