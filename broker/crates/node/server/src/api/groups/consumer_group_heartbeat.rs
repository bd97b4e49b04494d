//! ConsumerGroupHeartbeat: a member of a consumer group joins, stays or leaves (KIP-848).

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
use crate::node::{ClusterState, Coordinators};

/// Names that are matched before others have their turn: the worst pattern takes milliseconds for
/// each.
const NAMES_AT_ONCE: usize = 10;

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: ConsumerGroupHeartbeatRequest,
) -> ConsumerGroupHeartbeatResponse {
    beat(cluster, coordinators, ctx, &request).await.unwrap_or_else(|error_code| {
        ConsumerGroupHeartbeatResponse { error_code, ..ConsumerGroupHeartbeatResponse::default() }
    })
}

async fn beat(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &ConsumerGroupHeartbeatRequest,
) -> Result<ConsumerGroupHeartbeatResponse, ErrorCode> {
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)?;
    group::check_consumer_protocol(cluster)?;
    group::check_topics(ctx, request.subscribed_topic_names.iter().flatten())?;
    let client = group::client(ctx);
    // Most heartbeats write nothing, and are answered also while nothing can be written.
    let quiet = shard.try_look(|core, now_ms| core.quiet_heartbeat(request, &client, now_ms));
    if let Some(response) = quiet.await? {
        return Ok(response);
    }
    let random = group::randomness();
    let answer = shard
        .change(|core, now_ms, step| core.member_heartbeat(request, &client, random, now_ms, step))
        .await?;
    if !answer.unmatched.is_empty() {
        let matched =
            match_patterns(cluster, ctx, &shard, &request.group_id, answer.unmatched).await;
        // The other members cannot help it. Their heartbeats try again.
        if matched == Err(ErrorCode::INVALID_REGULAR_EXPRESSION)
            && request.subscribed_topic_regex.is_some()
        {
            return Err(ErrorCode::INVALID_REGULAR_EXPRESSION);
        }
    }
    Ok(answer.response)
}

/// Matches the patterns of a group with the names of all topics that the member may see.
async fn match_patterns(
    cluster: &ClusterState,
    ctx: &RequestContext,
    shard: &Arc<GroupShard>,
    group: &str,
    patterns: Vec<String>,
) -> Result<(), ErrorCode> {
    // Before the names: later topics are matched again.
    let version = shard.peek(Coordinator::topics_version)?;
    let names: Vec<Arc<str>> =
        cluster.image.load_full().topics.iter().map(|topic| Arc::clone(&topic.name)).collect();
    let mut matches = BTreeMap::new();
    for text in patterns {
        let mut matching = Vec::new();
        // Apache Kafka may have accepted another one: it matches nothing.
        if let Ok(pattern) = TopicPattern::new(&text) {
            for names in names.chunks(NAMES_AT_ONCE) {
                let names = names.iter().filter(|name| {
                    pattern.matches(name) && ctx.shows(Operation::Describe, Resource::Topic(name))
                });
                matching.extend(names.map(ToString::to_string));
                tokio::task::yield_now().await;
            }
        }
        matches.insert(text, matching);
    }
    let taken = shard
        .change(|core, now_ms, step| core.take_matches(group, matches, version, now_ms, step))
        .await?;
    taken.map_err(GroupError::code)
}
