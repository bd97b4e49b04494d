//! OffsetCommit and OffsetFetch for a single partition.

use std::time::Duration;

use barnabas_wire::ErrorCode;
use barnabas_wire::api::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use barnabas_wire::api::offset_fetch::{
    OffsetFetchRequest, OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};

use super::{NoResponse, Router};
use crate::history::Partition;

/// OffsetCommit version for classic groups and standalone consumers.
pub(super) const CLASSIC_VERSION: i16 = 8;
/// OffsetCommit version for groups with server-side assignment.
pub(super) const CONSUMER_VERSION: i16 = 9;
const FETCH_VERSION: i16 = 8;
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Member id and generation of a commit. Unset for a standalone consumer.
#[derive(Clone, Debug)]
pub(super) struct CommitIdentity {
    pub(super) member: String,
    pub(super) generation: i32,
    pub(super) version: i16,
}

impl CommitIdentity {
    pub(super) fn without_members() -> Self {
        Self { member: String::new(), generation: -1, version: CLASSIC_VERSION }
    }
}

pub(super) async fn commit(
    router: &mut Router,
    group: &str,
    identity: &CommitIdentity,
    partition: &Partition,
    offset: i64,
) -> Result<ErrorCode, NoResponse> {
    let connection = router.coordinator(group).await?;
    let request = commit_request(group, identity, partition, offset);
    let response = connection.call(identity.version, &request, REQUEST_TIMEOUT).await?;
    let result = response.topics.first().and_then(|topic| topic.partitions.first());
    Ok(result.ok_or(NoResponse)?.error_code)
}

pub(super) fn commit_request(
    group: &str,
    identity: &CommitIdentity,
    partition: &Partition,
    offset: i64,
) -> OffsetCommitRequest {
    let committed = OffsetCommitRequestPartition {
        partition_index: partition.number,
        committed_offset: offset,
        ..OffsetCommitRequestPartition::default()
    };
    OffsetCommitRequest {
        group_id: group.to_owned(),
        generation_id_or_member_epoch: identity.generation,
        member_id: identity.member.clone(),
        topics: vec![OffsetCommitRequestTopic {
            name: partition.topic.to_string(),
            partitions: vec![committed],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    }
}

/// Fetches the committed offset; -1 if there is none.
pub(super) async fn committed(
    router: &mut Router,
    group: &str,
    partition: &Partition,
) -> Result<Result<i64, ErrorCode>, NoResponse> {
    Ok(committed_with_epoch(router, group, partition).await?.map(|(offset, _)| offset))
}

/// Like [`committed`], with the leader epoch of the commit.
pub(super) async fn committed_with_epoch(
    router: &mut Router,
    group: &str,
    partition: &Partition,
) -> Result<Result<(i64, i32), ErrorCode>, NoResponse> {
    let connection = router.coordinator(group).await?;
    let request = OffsetFetchRequest {
        groups: vec![OffsetFetchRequestGroup {
            group_id: group.to_owned(),
            topics: Some(vec![OffsetFetchRequestTopics {
                name: partition.topic.to_string(),
                partition_indexes: vec![partition.number],
                ..OffsetFetchRequestTopics::default()
            }]),
            ..OffsetFetchRequestGroup::default()
        }],
        require_stable: true,
        ..OffsetFetchRequest::default()
    };
    let response = connection.call(FETCH_VERSION, &request, REQUEST_TIMEOUT).await?;
    let group = response.groups.first().ok_or(NoResponse)?;
    if group.error_code != ErrorCode::NONE {
        return Ok(Err(group.error_code));
    }
    let topic = group.topics.first();
    let result = topic.and_then(|topic| topic.partitions.first()).ok_or(NoResponse)?;
    if result.error_code != ErrorCode::NONE {
        return Ok(Err(result.error_code));
    }
    Ok(Ok((result.committed_offset, result.committed_leader_epoch)))
}
