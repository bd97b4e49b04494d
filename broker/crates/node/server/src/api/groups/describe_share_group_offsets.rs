//! DescribeShareGroupOffsets: start offsets and lag of share groups (KIP-932, KIP-1226).

use std::collections::BTreeSet;
use std::sync::Arc;

use barnabas_groups::Partitions;
use barnabas_wire::api::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup,
    DescribeShareGroupOffsetsRequestTopic, DescribeShareGroupOffsetsResponse,
    DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
    DescribeShareGroupOffsetsResponseTopic,
};
use barnabas_wire::{ErrorCode, Uuid};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::queries::{add_topics, respond_to_each};
use crate::node::{ClusterState, Node};
use crate::share_states::{self, Results, StateSummary};

/// From this version on, responses contain the lag (KIP-1226).
const LAG_SINCE: i16 = 1;
/// Sentinel for an unknown offset, lag or record count.
const UNKNOWN: i32 = -1;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: DescribeShareGroupOffsetsRequest,
) -> DescribeShareGroupOffsetsResponse {
    let groups = respond_to_each(
        request.groups,
        |requested| &requested.group_id,
        |requested, more| add_topics(&mut requested.topics, more.topics),
        |requested| describe(node, ctx, requested),
    )
    .await;
    DescribeShareGroupOffsetsResponse { groups, ..DescribeShareGroupOffsetsResponse::default() }
}

async fn describe(
    node: &Arc<Node>,
    ctx: &RequestContext,
    requested: DescribeShareGroupOffsetsRequestGroup,
) -> DescribeShareGroupOffsetsResponseGroup {
    let group_id = requested.group_id.clone();
    let (topics, error_code) = match describe_topics(node, ctx, requested).await {
        Ok(topics) => (topics, ErrorCode::NONE),
        Err(error) => (Vec::new(), error),
    };
    DescribeShareGroupOffsetsResponseGroup { group_id, topics, error_code, error_message: None }
}

async fn describe_topics(
    node: &Arc<Node>,
    ctx: &RequestContext,
    requested: DescribeShareGroupOffsetsRequestGroup,
) -> Result<Vec<DescribeShareGroupOffsetsResponseTopic>, ErrorCode> {
    let name = requested.group_id;
    let shard = group::shard(&node.cluster, &node.coordinators, ctx, Operation::Describe, &name)?;
    group::check_share_protocol(&node.cluster)?;
    let mut responses = Vec::new();
    let partitions = match requested.topics {
        Some(topics) => {
            let mut partitions = Partitions::new();
            for topic in topics {
                responses.extend(take_existing_partitions(
                    &node.cluster,
                    ctx,
                    topic,
                    &mut partitions,
                ));
            }
            partitions
        }
        None => shard.peek(|core| core.share_partitions(&name))?,
    };
    if partitions.is_empty() {
        return Ok(responses);
    }
    let summaries = share_states::summaries(node, &name, &partitions).await;
    let ends = if ctx.version >= LAG_SINCE {
        let initialized = summaries.iter().filter(|(_, summary)| has_lag(summary));
        share_states::ends(node, &share_states::by_topic(initialized.map(|(it, _)| *it))).await
    } else {
        Results::new()
    };
    let image = node.cluster.image.load_full();
    for (topic_id, partition_ids) in partitions {
        let Some(topic) = image.topics.by_id(topic_id) else { continue };
        // A request for all topics omits unauthorized ones.
        if !ctx.allows_unaudited(Operation::Describe, Resource::Topic(&topic.name)) {
            continue;
        }
        let describe_partition = |partition_id: i32| {
            let partition = (topic_id, partition_id);
            let summary = summaries.get(&partition).copied();
            let summary = summary.unwrap_or(Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
            respond(partition_id, summary, ends.get(&partition).copied())
        };
        responses.push(DescribeShareGroupOffsetsResponseTopic {
            topic_name: topic.name.to_string(),
            topic_id,
            partitions: partition_ids.into_iter().map(describe_partition).collect(),
        });
    }
    Ok(responses)
}

/// Adds a topic's existing partitions to `partitions` and returns a response for the rest.
fn take_existing_partitions(
    cluster: &ClusterState,
    ctx: &RequestContext,
    requested: DescribeShareGroupOffsetsRequestTopic,
    partitions: &mut Partitions,
) -> Option<DescribeShareGroupOffsetsResponseTopic> {
    let image = cluster.image.load_full();
    let is_allowed = ctx.allows(Operation::Describe, Resource::Topic(&requested.topic_name));
    let known = image.topics.by_name(&requested.topic_name).filter(|_| is_allowed);
    let is_known =
        |partition_id: &i32| known.is_some_and(|topic| topic.partition(*partition_id).is_some());
    let (partition_ids, others): (BTreeSet<i32>, BTreeSet<i32>) =
        requested.partitions.into_iter().partition(is_known);
    if let Some(topic) = known.filter(|_| !partition_ids.is_empty()) {
        partitions.entry(topic.id).or_default().extend(partition_ids);
    }
    let error_code =
        if is_allowed { ErrorCode::NONE } else { ErrorCode::TOPIC_AUTHORIZATION_FAILED };
    let error_for = |partition_id| DescribeShareGroupOffsetsResponsePartition {
        error_code,
        ..respond(partition_id, Err(ErrorCode::NONE), None)
    };
    (!others.is_empty()).then(|| DescribeShareGroupOffsetsResponseTopic {
        topic_name: requested.topic_name,
        topic_id: Uuid::ZERO,
        partitions: others.into_iter().map(error_for).collect(),
    })
}

/// Whether the summary has the fields needed to compute the lag.
fn has_lag(summary: &Result<StateSummary, ErrorCode>) -> bool {
    summary.is_ok_and(|summary| {
        summary.start_offset != i64::from(UNKNOWN) && summary.delivery_complete_count != UNKNOWN
    })
}

/// A partition without state reports no offset and no error.
fn respond(
    partition_index: i32,
    summary: Result<StateSummary, ErrorCode>,
    end: Option<Result<i64, ErrorCode>>,
) -> DescribeShareGroupOffsetsResponsePartition {
    let unknown = DescribeShareGroupOffsetsResponsePartition {
        partition_index,
        start_offset: i64::from(UNKNOWN),
        ..DescribeShareGroupOffsetsResponsePartition::default()
    };
    let Ok(StateSummary { start_offset, leader_epoch, delivery_complete_count, .. }) = summary
    else {
        return unknown;
    };
    let known =
        DescribeShareGroupOffsetsResponsePartition { start_offset, leader_epoch, ..unknown };
    match end {
        Some(Ok(end)) => DescribeShareGroupOffsetsResponsePartition {
            lag: end - start_offset - i64::from(delivery_complete_count),
            ..known
        },
        Some(Err(error_code)) => DescribeShareGroupOffsetsResponsePartition {
            partition_index,
            error_code,
            ..DescribeShareGroupOffsetsResponsePartition::default()
        },
        None => known,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_excludes_completed_records() {
        let summary = StateSummary {
            start_offset: 5,
            leader_epoch: 2,
            delivery_complete_count: 3,
            revision: 1,
        };
        let described = respond(1, Ok(summary), Some(Ok(10)));
        assert_eq!((described.start_offset, described.leader_epoch, described.lag), (5, 2, 2));
        assert_eq!(respond(1, Ok(summary), None).lag, -1);
        let gone = respond(1, Ok(summary), Some(Err(ErrorCode::LEADER_NOT_AVAILABLE)));
        assert_eq!((gone.error_code, gone.lag), (ErrorCode::LEADER_NOT_AVAILABLE, -1));
    }

    #[test]
    fn omits_offset_without_share_state() {
        let described = respond(1, Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION), None);
        let (offset, error) = (described.start_offset, described.error_code);
        assert_eq!((offset, error), (-1, ErrorCode::NONE));
    }
}
