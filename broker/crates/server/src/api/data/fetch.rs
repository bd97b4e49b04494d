//! Fetch: finds records, waits for some if there are too few, and answers with file ranges.

mod answer;
mod metadata;
mod outcome;
mod plan;
mod room;
mod round;

use std::sync::Arc;
use std::time::Instant;

use barnabas_net::ListenerRole;
use barnabas_replication::SessionError;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{FetchRequest, FetchResponse};

use crate::api::{IntoReply, Reply, RequestContext};
use crate::fetch_sessions::FetchSessions;
use crate::node::Node;
use round::Fetch;

/// Serves the API.
pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: FetchRequest,
) -> Reply<FetchResponse> {
    if ctx.connection.role == ListenerRole::Controller {
        return metadata::handle(node, ctx, request).await.into_reply();
    }
    let mut fetch = Fetch::new(node, ctx, &request);
    let asked = plan::session_request(ctx, request);
    let planned = sessions(node).plan(asked, node.clock.monotonic_ms());
    let plan = match planned {
        Ok(plan) => plan,
        Err(error) => return refused(error),
    };
    let mut round = fetch.read(&plan);
    // Only the first read reports the follower's position: the wait does not change it.
    fetch.mark_position_reported();
    if let Some(wait) = fetch.wait_for(&round) {
        let progress = |key: &_| {
            let replica = node.partitions.get(key)?;
            let any_replica = !fetch.leader_only();
            replica.inspect(|core| (any_replica || core.is_leader()).then(|| core.progress()))
        };
        ctx.begin_to_wait();
        let (waiters, since) = (&node.partitions.waiters, Instant::now());
        waiters.fetch(wait, fetch.min_bytes, fetch.deadline_ms, progress).await;
        node.metrics.requests.fetch_waits.ended(since);
        round = fetch.read_again(&plan, round);
    }
    let throttle = fetch.charge(&round);
    if !throttle.is_zero() {
        // The client gets an empty response and asks again, as with Apache Kafka.
        let message = FetchResponse { session_id: plan.session_id().0, ..Default::default() };
        return Reply { throttle: Some(throttle), ..Reply::new(message, Vec::new()) };
    }
    let answered: Vec<_> = round.iter().map(outcome::FetchedPartition::answered).collect();
    let answer = sessions(node).answer(&plan, &answered, node.clock.monotonic_ms());
    let reply = match answer {
        Ok(answer) => answer::build(node, ctx, &plan, round, &answer),
        Err(error) => refused(error),
    };
    Reply { throttle: Some(throttle), ..reply }
}

fn sessions(node: &Node) -> std::sync::MutexGuard<'_, FetchSessions> {
    node.sessions.lock().unpoisoned()
}

fn refused(error: SessionError) -> Reply<FetchResponse> {
    let error_code = match error {
        SessionError::NotFound => ErrorCode::FETCH_SESSION_ID_NOT_FOUND,
        SessionError::InvalidEpoch => ErrorCode::INVALID_FETCH_SESSION_EPOCH,
        SessionError::TopicIds => ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR,
        _ => ErrorCode::UNKNOWN_SERVER_ERROR,
    };
    let message = FetchResponse { error_code, ..FetchResponse::default() };
    Reply::new(message, Vec::new())
}
