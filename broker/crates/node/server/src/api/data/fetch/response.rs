//! Builds a Fetch response from inline bytes and file ranges.

use barnabas_net::External;
use barnabas_partitions::PartitionKey;
use barnabas_runtime::network::FileSlice;
use barnabas_storage::FileRange;
use barnabas_wire::api::fetch::{
    AbortedTransaction, EpochEndOffset, FetchResponse, FetchableTopicResponse, LeaderIdAndEpoch,
    NodeEndpoint, PartitionData,
};
use barnabas_wire::{ErrorCode, Records};

use super::outcome::FetchedPartition;
use crate::api::data::new_leader;
use crate::api::{Reply, RequestContext};
use crate::fetch_sessions::{IdlePartition, Listed, SessionPlan, TopicRef};
use crate::node::{ClusterState, Node, ReplicaManager};

/// From this version on, clients support KAFKA_STORAGE_ERROR.
const STORAGE_ERROR_SINCE: i16 = 6;
/// From this version on, rejections name the current leader (KIP-951).
const LEADERS_SINCE: i16 = 16;
/// Records in memory up to this size are copied into the frame, which costs less than a piece of
/// their own in the write.
const COPIED_MAX: usize = 2 << 10;
/// The usual encoded size of a partition without its records.
const PARTITION_BYTES: usize = 48;

/// Builds the response of the `listed` partitions. `round` has the results of `plan`.
pub(super) fn build<'a>(
    node: &Node,
    ctx: &RequestContext,
    plan: &SessionPlan,
    mut round: Vec<FetchedPartition>,
    listed: impl Iterator<Item = Listed<'a>>,
    session_id: i32,
    lists_aborted: bool,
) -> Reply<FetchResponse> {
    let (cluster, replicas) = (&node.cluster, &node.replicas);
    let (mut files, mut expected_bytes) = (Vec::new(), 0);
    let mut responses: Vec<FetchableTopicResponse> = Vec::new();
    let mut last: Option<&TopicRef> = None;
    let mut uncounted: Option<(&IdlePartition, u64)> = None;
    for partition in listed {
        let key = match partition {
            Listed::Active(index) => &plan.partitions[index].0,
            Listed::Idle(key, _) => key,
        };
        if last != Some(&key.topic) {
            count_idle(uncounted.take());
            responses.push(topic_response(&key.topic));
            last = Some(&key.topic);
        }
        let data = match partition {
            Listed::Active(index) => {
                partition_data(cluster, replicas, ctx, key.partition, &mut round[index], &mut files)
            }
            Listed::Idle(_, idle) => {
                uncounted.get_or_insert((idle, 0)).1 += 1;
                idle_data(key.partition, idle, lists_aborted)
            }
        };
        let copied = data.records.as_ref().and_then(Records::bytes).map_or(0, bytes::Bytes::len);
        expected_bytes += PARTITION_BYTES + copied;
        if let Some(topic) = responses.last_mut() {
            topic.partitions.push(data);
        }
    }
    count_idle(uncounted);
    let message = FetchResponse {
        error_code: ErrorCode::NONE,
        session_id,
        node_endpoints: node_endpoints(cluster, ctx, &responses),
        responses,
        ..FetchResponse::default()
    };
    Reply { expected_bytes, ..Reply::new(message, files) }
}

/// Adds a topic's idle partitions to its metrics, given one of them and their number.
fn count_idle(partitions: Option<(&IdlePartition, u64)>) {
    if let Some((idle, count)) = partitions
        && let Some(replica) = idle.replica.upgrade()
    {
        replica.counters.fetched_empty(count);
    }
}

fn idle_data(partition_index: i32, idle: &IdlePartition, lists_aborted: bool) -> PartitionData {
    PartitionData {
        partition_index,
        high_watermark: idle.end_offset,
        last_stable_offset: idle.end_offset,
        log_start_offset: idle.log_start_offset,
        aborted_transactions: lists_aborted.then(Vec::new),
        records: Some(Records::default()),
        ..PartitionData::default()
    }
}

fn topic_response(topic: &TopicRef) -> FetchableTopicResponse {
    let mut response = FetchableTopicResponse::default();
    match topic {
        TopicRef::Id(id) => response.topic_id = *id,
        TopicRef::Name(name) => response.topic = name.to_string(),
    }
    response
}

fn partition_data(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    partition_index: i32,
    outcome: &mut FetchedPartition,
    files: &mut Vec<External>,
) -> PartitionData {
    let (bytes, removal_bound) = (outcome.bytes() as u64, outcome.removal_bound());
    let FetchedPartition { key, result, replica, file, is_for_follower, damage_end, .. } = outcome;
    let result = result.as_mut().map_err(|error| *error).and_then(|read| {
        let range = read.range.take();
        let records = range.map(|range| records(&range, file.take(), files)).transpose()?;
        Ok((read, records))
    });
    if let Some(replica) = replica.as_ref().filter(|_| !*is_for_follower) {
        match &result {
            Ok(_) => replica.counters.fetched(bytes),
            Err(_) => replica.counters.fetch_failed(),
        }
    }
    match result {
        Ok((read, records)) => PartitionData {
            partition_index,
            error_code: ErrorCode::NONE,
            high_watermark: read.high_watermark,
            last_stable_offset: read.last_stable_offset,
            log_start_offset: read.log_start_offset,
            removal_bound,
            diverging_epoch: read.diverging.map_or_else(EpochEndOffset::default, |end| {
                EpochEndOffset { epoch: end.epoch, end_offset: end.end_offset }
            }),
            aborted_transactions: read.aborted.take().map(|aborted| {
                let to_wire = |txn: barnabas_storage::AbortedTxn| AbortedTransaction {
                    producer_id: txn.producer_id,
                    first_offset: txn.first_offset,
                };
                aborted.into_iter().map(to_wire).collect()
            }),
            preferred_read_replica: read.preferred.map_or(-1, |node| node.0),
            records: Some(records.unwrap_or_default()),
            ..PartitionData::default()
        },
        Err(error_code) => PartitionData {
            partition_index,
            error_code: error_for_version(ctx.version, error_code),
            high_watermark: -1,
            damage_end_offset: damage_end.unwrap_or(-1),
            current_leader: current_leader(cluster, replicas, ctx, *key, error_code),
            records: Some(Records::default()),
            ..PartitionData::default()
        },
    }
}

/// Maps an error code to an equivalent that the client's version supports.
fn error_for_version(version: i16, error_code: ErrorCode) -> ErrorCode {
    match error_code {
        ErrorCode::KAFKA_STORAGE_ERROR if version < STORAGE_ERROR_SINCE => {
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        }
        code => code,
    }
}

/// The records of a partition: `file`, which is added to `files`, or else the loaded `range`.
fn records(
    range: &FileRange,
    file: Option<FileSlice>,
    files: &mut Vec<External>,
) -> Result<Records, ErrorCode> {
    if let Some(file) = file {
        files.push(External::File(file));
        return Ok(Records::External { len: range.len() });
    }
    let bytes = range.read().map_err(|error| {
        tracing::error!(%error, "failed to read records");
        ErrorCode::KAFKA_STORAGE_ERROR
    })?;
    if bytes.len() <= COPIED_MAX {
        return Ok(Records::Inline(bytes));
    }
    files.push(External::Bytes(bytes));
    Ok(Records::External { len: range.len() })
}

fn current_leader(
    cluster: &ClusterState,
    replicas: &ReplicaManager,
    ctx: &RequestContext,
    key: Option<PartitionKey>,
    error_code: ErrorCode,
) -> LeaderIdAndEpoch {
    let key = key.filter(|_| ctx.version >= LEADERS_SINCE);
    let leader = key.and_then(|key| new_leader::leader_hint(cluster, replicas, &key, error_code));
    leader.map_or_else(LeaderIdAndEpoch::default, |(leader_id, leader_epoch)| LeaderIdAndEpoch {
        leader_id,
        leader_epoch,
    })
}

fn node_endpoints(
    cluster: &ClusterState,
    ctx: &RequestContext,
    responses: &[FetchableTopicResponse],
) -> Vec<NodeEndpoint> {
    let partitions = responses.iter().flat_map(|topic| &topic.partitions);
    let leaders = partitions.map(|partition| partition.current_leader.leader_id);
    new_leader::endpoints(cluster, ctx, leaders, |broker, host, port| {
        let (host, rack) = (host.to_owned(), broker.rack.clone());
        NodeEndpoint { node_id: broker.id, host, port, rack }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn maps_storage_error_to_not_leader_for_old_clients() {
        let failed = ErrorCode::KAFKA_STORAGE_ERROR;
        assert_eq!(error_for_version(5, failed), ErrorCode::NOT_LEADER_OR_FOLLOWER);
        assert_eq!(error_for_version(6, failed), failed);
        let other = ErrorCode::OFFSET_OUT_OF_RANGE;
        assert_eq!(error_for_version(4, other), other);
    }
}
