//! ConsumerGroupHeartbeat: joins, renews or leaves a consumer group membership (KIP-848).

use std::collections::BTreeMap;
use std::sync::Arc;

use barnabas_coordinators::GroupShard;
use barnabas_groups::{Coordinator, GroupError, TopicPattern};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::consumer_group_heartbeat::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::patterns::matching;
use crate::node::{ClusterState, Coordinators};

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    heartbeat(cluster, coordinators, ctx, &request).await.unwrap_or_else(|error_code| {
        ConsumerGroupHeartbeatResponse { error_code, ..ConsumerGroupHeartbeatResponse::default() }
    })
}

async fn heartbeat(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
    group::check_consumer_protocol(cluster)?;
    group::check_topics(ctx, request.subscribed_topic_names.iter().flatten())?;
    let client = group::client(ctx);
    // Most heartbeats write nothing, so they succeed even while the log is not writable.
    let quiet = shard.try_query(|core, now_ms| core.try_fast_heartbeat(request, &client, now_ms));
    if let Some(response) = quiet.await? {
        return Ok(response);
    }
    let random = group::randomness();
    let result = shard
        .write(|core, now_ms, output| {
            core.member_heartbeat(request, &client, random, now_ms, output)
        })
        .await?;
    if !result.unmatched.is_empty() {
        let matched =
            match_patterns(cluster, ctx, &shard, &request.group_id, result.unmatched).await;
        // Only a member that sent a regex gets the error. Other heartbeats retry the match.
        if matched == Err(ErrorCode::INVALID_REGULAR_EXPRESSION)
            && request.subscribed_topic_regex.is_some()
        {
            return Err(ErrorCode::INVALID_REGULAR_EXPRESSION);
        }
    }
    Ok(result.response)
}

/// Matches the group's patterns against all topics that the member may describe.
async fn match_patterns(
    cluster: &ClusterState,
    ctx: &RequestContext,
    shard: &Arc<GroupShard>,
    group: &str,
    patterns: Vec<String>,
) -> Result<(), ErrorCode> {
    // Read the version first, so that topics created later trigger another match.
    let version = shard.peek(Coordinator::topics_version)?;
    let names: Vec<String> =
        cluster.image.load_full().topics.iter().map(|topic| topic.name.to_string()).collect();
    let mut matches = BTreeMap::new();
    for text in patterns {
        let mut topics = Vec::new();
        // A pattern that only Apache Kafka accepts matches nothing.
        if let Ok(pattern) = TopicPattern::new(&text) {
            topics = matching(ctx, pattern, names.clone()).await?;
            topics.retain(|name| ctx.allows_unaudited(Operation::Describe, Resource::Topic(name)));
        }
        matches.insert(text, topics);
        tokio::task::yield_now().await;
    }
    let applied = shard
        .write(|core, now_ms, output| core.apply_matches(group, matches, version, now_ms, output))
        .await?;
    applied.map_err(GroupError::code)
}
