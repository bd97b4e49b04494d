//! StreamsGroupHeartbeat: maintains a Kafka Streams thread's group membership and creates the
//! application's internal topics (KIP-1071).

use std::collections::BTreeSet;
use std::time::Duration;

use barnabas_controller::validate_topic_name;
use barnabas_groups::StreamsHeartbeat;
use barnabas_metadata::image::is_internal;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::CreatableTopic;
use barnabas_wire::api::streams_group_heartbeat::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, Topology,
};

use super::group;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::mutations::Mutations;
use crate::creation::NotCreated;
use crate::node::{ClusterState, Coordinators};

/// Maximum topics listed in a creation failure message.
const LISTED_TOPICS_MAX: usize = 3;

/// An error code and optional message.
type HeartbeatError = (ErrorCode, Option<String>);

pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: StreamsGroupHeartbeatRequest,
) -> StreamsGroupHeartbeatResponse {
    let result = heartbeat(cluster, coordinators, ctx, &request).await;
    result.unwrap_or_else(|(error_code, error_message)| StreamsGroupHeartbeatResponse {
        error_code,
        error_message,
        ..StreamsGroupHeartbeatResponse::default()
    })
}

async fn heartbeat(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<StreamsGroupHeartbeatResponse, HeartbeatError> {
    let without_message = |error_code| (error_code, None);
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)
        .map_err(without_message)?;
    group::check_streams_protocol(cluster).map_err(without_message)?;
    if let Some(topology) = &request.topology {
        check_topics(ctx, topology)?;
    }
    let client = group::client(ctx);
    // Most heartbeats write nothing, so they succeed even while the log is not writable.
    let quiet =
        shard.try_query(|core, now_ms| core.try_fast_streams_heartbeat(request, &client, now_ms));
    let mut result = match quiet.await.map_err(without_message)? {
        Some(result) => result,
        None => {
            let result = shard.write(|core, now_ms, output| {
                core.streams_heartbeat(request, &client, now_ms, output)
            });
            result.await.map_err(without_message)?
        }
    };
    if !result.missing_topics.is_empty() {
        create_missing(cluster, ctx, &mut result).await;
    }
    Ok(result.response)
}

/// Validates and authorizes the topics of a joining member's topology.
fn check_topics(ctx: &RequestContext, topology: &Topology) -> Result<(), HeartbeatError> {
    let mut topics = BTreeSet::<&str>::new();
    for subtopology in &topology.subtopologies {
        let sources_and_sinks =
            subtopology.source_topics.iter().chain(&subtopology.repartition_sink_topics);
        let internal = &subtopology.repartition_source_topics;
        let internal = internal.iter().chain(&subtopology.state_changelog_topics);
        topics
            .extend(sources_and_sinks.chain(internal.map(|topic| &topic.name)).map(String::as_str));
    }
    let reject = |message| Err((ErrorCode::STREAMS_INVALID_TOPOLOGY, Some(message)));
    if let Some(topic) = topics.iter().find(|topic| is_internal(topic)) {
        return reject(format!(
            "{topic} is an internal broker topic and cannot be used in a topology"
        ));
    }
    if let Some(topic) = topics.iter().find(|topic| validate_topic_name(topic).is_err()) {
        return reject(format!("{topic} is not a valid topic name"));
    }
    group::check_topics(ctx, topics).map_err(|error_code| (error_code, None))
}

/// Creates the application's internal topics, if authorized. The next heartbeat reports whether
/// they exist. Rejected topics are retried after two heartbeat intervals.
async fn create_missing(
    cluster: &ClusterState,
    ctx: &RequestContext,
    result: &mut StreamsHeartbeat,
) {
    let mut topics = std::mem::take(&mut result.missing_topics);
    if !ctx.allows_unaudited(Operation::Create, Resource::Cluster) {
        let is_denied =
            |topic: &&CreatableTopic| !ctx.allows(Operation::Create, Resource::Topic(&topic.name));
        let rejected = topics.iter().filter(is_denied).map(|topic| topic.name.clone());
        let rejected: Vec<String> = rejected.collect();
        if !rejected.is_empty() {
            let names = rejected.join(", ");
            return result.explain_missing(&format!("Unauthorized to CREATE on topics {names}."));
        }
    }
    // Another member may have created them in the meantime.
    let image = cluster.image.load_full();
    topics.retain(|topic| image.topics.by_name(&topic.name).is_none());
    let explain = |it: NotCreated| format!("{} ({})", it.topic, it.reason);
    let mut failures: Vec<String> =
        cluster.creations.take_paused(&mut topics).into_iter().map(explain).collect();
    let mut mutations = Mutations::new(ctx, 0);
    topics.retain(|topic| {
        let partitions = usize::try_from(topic.num_partitions).unwrap_or(1);
        let charged = mutations.charge(&topic.name, partitions);
        charged.map_err(|it| failures.push(format!("{} ({})", topic.name, it.message))).is_ok()
    });
    let interval_ms = u64::try_from(result.response.heartbeat_interval_ms).unwrap_or_default();
    let pause = Duration::from_millis(2 * interval_ms);
    let refund = mutations.into_refund_callback();
    let rejected =
        cluster.creations.create(&cluster.controller, topics, pause, ctx.received_ms, refund);
    failures.extend(rejected.await.into_iter().map(explain));
    if !failures.is_empty() {
        let shown = failures[..failures.len().min(LISTED_TOPICS_MAX)].join(", ");
        let more = match failures.len().saturating_sub(LISTED_TOPICS_MAX) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        result.explain_missing(&format!("Creation failed: {shown}{more}."));
    }
}
