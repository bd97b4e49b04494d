//! OffsetCommit (`OffsetMetadataManager.commitOffset`).

use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitResponse,
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};

use crate::committed_offset::{CommittedOffset, OffsetOrigin};
use crate::coordinator::Coordinator;
use crate::error::GroupError;
use crate::output::{Client, GroupOutput};
use crate::record;

/// The first version that returns GROUP_ID_NOT_FOUND for an unknown group.
const GROUP_ID_NOT_FOUND_SINCE: i16 = 9;

impl Coordinator {
    /// Commits offsets. Topics must exist and carry their name and, if known, their id.
    pub fn commit_offsets(
        &mut self,
        request: &OffsetCommitRequest,
        client: &Client,
        now_ms: i64,
        output: &mut GroupOutput,
    ) -> OffsetCommitResponse {
        let checked = self.check_commit(request, client, now_ms);
        let retention_ms = request.retention_time_ms;
        let committed_ms = now_ms + self.config().wall_ahead_ms;
        if checked.is_ok() && request.generation_id_or_member_epoch < 0 && !is_admin_tool(client) {
            self.standalone_commits.insert(request.group_id.clone(), committed_ms);
        }
        let expires_ms = (retention_ms != -1).then(|| committed_ms.saturating_add(retention_ms));
        let topics = request.topics.iter().map(|topic| OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: topic
                .partitions
                .iter()
                .map(|partition| {
                    let committed = CommittedOffset {
                        offset: partition.committed_offset,
                        leader_epoch: partition.committed_leader_epoch,
                        metadata: partition.committed_metadata.clone().unwrap_or_default(),
                        committed_ms,
                        expires_ms,
                        topic_id: topic.topic_id,
                        origin: OffsetOrigin::Local,
                    };
                    let outcome = checked.and_then(|()| {
                        self.commit(&request.group_id, &topic.name, partition, committed, output)
                    });
                    OffsetCommitResponsePartition {
                        partition_index: partition.partition_index,
                        error_code: outcome.map_or_else(GroupError::code, |()| ErrorCode::NONE),
                    }
                })
                .collect(),
        });
        OffsetCommitResponse { topics: topics.collect(), ..OffsetCommitResponse::default() }
    }

    /// The wall-clock time of the last OffsetCommit by a consumer that assigns its own partitions.
    /// Kept in memory only: the stored commit times do not tell it from a member or a reset.
    #[must_use]
    pub fn standalone_commit_ms(&self, group: &str) -> Option<i64> {
        self.standalone_commits.get(group).copied()
    }

    fn commit(
        &mut self,
        group: &str,
        topic: &str,
        partition: &OffsetCommitRequestPartition,
        committed: CommittedOffset,
        output: &mut GroupOutput,
    ) -> Result<(), GroupError> {
        if committed.metadata.len() > self.config().offset_metadata_max_bytes {
            return Err(GroupError::OffsetMetadataTooLarge);
        }
        let index = partition.partition_index;
        let record = record::offset(group, topic, index, Some(&committed))
            .map_err(|_| GroupError::OffsetMetadataTooLarge)?;
        output.records.push(record);
        self.offsets_mut().put(group, topic, index, committed);
        self.events_mut().offset_commits += 1;
        Ok(())
    }

    fn check_commit(
        &mut self,
        request: &OffsetCommitRequest,
        client: &Client,
        now_ms: i64,
    ) -> Result<(), GroupError> {
        let generation = request.generation_id_or_member_epoch;
        if self.group(&request.group_id).is_none() {
            if generation < 0 {
                return self.create_simple_group(&request.group_id);
            }
            return Err(if client.version >= GROUP_ID_NOT_FOUND_SINCE {
                GroupError::GroupIdNotFound
            } else {
                GroupError::IllegalGeneration
            });
        }
        let (group, timers) = self.group_and_timers(&request.group_id)?;
        group.check_commit(request, client.version)?;
        group.renew_session_on_commit(&request.member_id, now_ms, timers);
        Ok(())
    }
}

/// Recognizes the CLI, the console and Java's admin client. Only the client ID tells their resets
/// from a consumer's commit.
fn is_admin_tool(client: &Client) -> bool {
    matches!(client.id.as_str(), "barnabas" | "console") || client.id.starts_with("adminclient-")
}
