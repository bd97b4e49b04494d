//! StreamsGroupHeartbeat: a thread of a Kafka Streams application joins, stays or leaves, and has
//! the internal topics made that the application needs (KIP-1071).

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

/// The most topics that a response names when their creation fails.
const SHOWN: usize = 3;

/// An error code, and what there is to say about it.
type Refusal = (ErrorCode, Option<String>);

/// Serves the API.
pub(crate) async fn handle(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: StreamsGroupHeartbeatRequest,
) -> StreamsGroupHeartbeatResponse {
    let answer = beat(cluster, coordinators, ctx, &request).await;
    answer.unwrap_or_else(|(error_code, error_message)| StreamsGroupHeartbeatResponse {
        error_code,
        error_message,
        ..StreamsGroupHeartbeatResponse::default()
    })
}

async fn beat(
    cluster: &ClusterState,
    coordinators: &Coordinators,
    ctx: &RequestContext,
    request: &StreamsGroupHeartbeatRequest,
) -> Result<StreamsGroupHeartbeatResponse, Refusal> {
    let plain = |error_code| (error_code, None);
    let shard = group::shard(cluster, coordinators, ctx, Operation::Read, &request.group_id)
        .map_err(plain)?;
    group::check_streams_protocol(cluster).map_err(plain)?;
    if let Some(topology) = &request.topology {
        check_topics(ctx, topology)?;
    }
    let client = group::client(ctx);
    // Most heartbeats write nothing, and are answered also while nothing can be written.
    let quiet =
        shard.try_look(|core, now_ms| core.quiet_streams_heartbeat(request, &client, now_ms));
    let mut answer = match quiet.await.map_err(plain)? {
        Some(answer) => answer,
        None => {
            let answer = shard.change(|core, now_ms, step| {
                core.streams_heartbeat(request, &client, now_ms, step)
            });
            answer.await.map_err(plain)?
        }
    };
    if !answer.missing_topics.is_empty() {
        create_missing(cluster, ctx, &mut answer).await;
    }
    Ok(answer.response)
}

/// Checks the topics of an application that joins: their names, and whether its user may see them.
fn check_topics(ctx: &RequestContext, topology: &Topology) -> Result<(), Refusal> {
    let mut topics = BTreeSet::<&str>::new();
    for subtopology in &topology.subtopologies {
        let named = subtopology.source_topics.iter().chain(&subtopology.repartition_sink_topics);
        let internal = &subtopology.repartition_source_topics;
        let internal = internal.iter().chain(&subtopology.state_changelog_topics);
        topics.extend(named.chain(internal.map(|topic| &topic.name)).map(String::as_str));
    }
    let refuse = |message| Err((ErrorCode::STREAMS_INVALID_TOPOLOGY, Some(message)));
    if let Some(topic) = topics.iter().find(|topic| is_internal(topic)) {
        return refuse(format!("{topic} belongs to the brokers: an application cannot use it"));
    }
    if let Some(topic) = topics.iter().find(|topic| validate_topic_name(topic).is_err()) {
        return refuse(format!("{topic} is not a valid name of a topic"));
    }
    group::check_topics(ctx, topics).map_err(|error_code| (error_code, None))
}

/// Has the internal topics of an application made, if its user may create them. Either way the
/// member hears next time whether they are there. Those that the controller refuses are tried again
/// after the time of two heartbeats.
async fn create_missing(
    cluster: &ClusterState,
    ctx: &RequestContext,
    answer: &mut StreamsHeartbeat,
) {
    let mut topics = std::mem::take(&mut answer.missing_topics);
    if !ctx.shows(Operation::Create, Resource::Cluster) {
        let is_refused =
            |topic: &&CreatableTopic| !ctx.allows(Operation::Create, Resource::Topic(&topic.name));
        let refused = topics.iter().filter(is_refused).map(|topic| topic.name.clone());
        let refused: Vec<String> = refused.collect();
        if !refused.is_empty() {
            let names = refused.join(", ");
            return answer.explain_missing(&format!("Unauthorized to CREATE on topics {names}."));
        }
    }
    // Another member may have had them made meanwhile.
    let image = cluster.image.load_full();
    topics.retain(|topic| image.topics.by_name(&topic.name).is_none());
    let explain = |it: NotCreated| format!("{} ({})", it.topic, it.reason);
    let mut trouble: Vec<String> =
        cluster.creations.take_paused(&mut topics).into_iter().map(explain).collect();
    let mut mutations = Mutations::new(ctx, 0);
    topics.retain(|topic| {
        let partitions = usize::try_from(topic.num_partitions).unwrap_or(1);
        let charged = mutations.charge(&topic.name, partitions);
        charged.map_err(|it| trouble.push(format!("{} ({})", topic.name, it.message))).is_ok()
    });
    let interval_ms = u64::try_from(answer.response.heartbeat_interval_ms).unwrap_or_default();
    let pause = Duration::from_millis(2 * interval_ms);
    let refund = mutations.refund();
    let refused =
        cluster.creations.create(&cluster.controller, topics, pause, ctx.received_ms, refund);
    trouble.extend(refused.await.into_iter().map(explain));
    if !trouble.is_empty() {
        let shown = trouble[..trouble.len().min(SHOWN)].join(", ");
        let more = match trouble.len().saturating_sub(SHOWN) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        answer.explain_missing(&format!("Creation failed: {shown}{more}."));
    }
}
