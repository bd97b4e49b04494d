//! Fetch: reads records, waits for `min_bytes`, and responds with file ranges.

mod budget;
mod metadata;
mod outcome;
mod plan;
mod response;
mod round;

use std::sync::Arc;
use std::time::Instant;

use barnabas_net::ListenerRole;
use barnabas_replication::SessionError;
use barnabas_runtime::Unpoisoned;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::fetch::{FetchRequest, FetchResponse};
use futures::future::OptionFuture;

use crate::api::{IntoReply, Reply, RequestContext};
use crate::fetch_sessions::{ImplicitSession, Listed, SessionPlan};
use crate::node::Node;
use crate::recalls::Client;
use outcome::{FetchedPartition, is_empty_for_bucket};
use round::Fetch;

pub(crate) async fn handle(
    node: &Arc<Node>,
    ctx: &RequestContext,
    request: FetchRequest,
) -> Reply<FetchResponse> {
    if ctx.connection.role == ListenerRole::Controller {
        return metadata::handle(&node.cluster, ctx, request).await.into_reply();
    }
    let mut fetch = Fetch::new(node, ctx, &request);
    if fetch.is_from_client() && ctx.connection.address_limits.admit_client().is_err() {
        return Reply::silent(true);
    }
    let served = serve(node, ctx, &mut fetch, request).await;
    served.unwrap_or_else(|error| Reply { throttle: Some(fetch.charge(&[])), ..error_reply(error) })
}

async fn serve(
    node: &Arc<Node>,
    ctx: &RequestContext,
    fetch: &mut Fetch<'_>,
    request: FetchRequest,
) -> Result<Reply<FetchResponse>, SessionError> {
    let is_sessionless = request.session_epoch < 0 && plan::follower(&request).is_none();
    let lists_aborted = request.isolation_level == 1;
    let (requested, now_ms) = (plan::session_request(ctx, request), node.clock.monotonic_ms());
    let mut plan = ctx.fetch_state().plan(&node.replicas.sessions, requested, now_ms)?;
    if let Some(watch) = &plan.watch {
        watch.fetched(now_ms);
    }
    let mut current =
        if is_sessionless { ctx.fetch_state().implicit.try_lock().ok() } else { None };
    let mut implicit = current.as_deref_mut().and_then(|it| fetch.skip_idle(it, &mut plan));
    let mut round = Vec::new();
    fetch.read(&plan, &mut round).await;
    // Only the first read reports the follower's position, which waiting does not change. Idle
    // partitions get the fetch time from the watch.
    fetch.mark_position_reported();
    wait(node, ctx, fetch, &mut plan, implicit.as_deref_mut(), &mut round).await?;
    if fetch.extend_for_bucket(&round) {
        Box::pin(wait(node, ctx, fetch, &mut plan, implicit.as_deref_mut(), &mut round)).await?;
        if is_empty_for_bucket(&round) {
            node.monitoring.metrics.remote_reads().expired_fetches.inc();
        }
    }
    let throttle = fetch.charge(&round);
    if !throttle.is_zero() {
        // As in Apache Kafka, a throttled client gets an empty response and retries.
        let message = FetchResponse { session_id: plan.session_id().0, ..Default::default() };
        return Ok(Reply { throttle: Some(throttle), ..Reply::new(message, Vec::new()) });
    }
    fetch.prepare_records(&mut round).await;
    fetch.watch_idle(&plan, &mut round);
    if let Some(session) = implicit {
        for (requested, outcome) in plan.partitions.iter().zip(&round) {
            if let (Some(replica), Ok(read)) = (&outcome.replica, &outcome.result) {
                session.record(requested, replica, read, outcome.is_idle);
            }
        }
        let reply = response::build(node, ctx, &plan, round, session.listed(), 0, lists_aborted);
        return Ok(Reply { throttle: Some(throttle), ..reply });
    }
    let results: Vec<_> = round.iter().map(FetchedPartition::session_result).collect();
    let planned = if plan.opens_session() {
        let mut sessions = node.replicas.sessions.lock().unpoisoned();
        sessions.respond(&plan, &results, node.clock.monotonic_ms())
    } else {
        plan.respond(&results)
    };
    let reply = planned.map_or_else(error_reply, |planned| {
        let listed = (0..round.len()).filter(|index| planned.included[*index]).map(Listed::Active);
        response::build(node, ctx, &plan, round, listed, planned.session_id.0, lists_aborted)
    });
    Ok(Reply { throttle: Some(throttle), ..reply })
}

/// Waits until the fetch can complete, and updates the read results.
async fn wait(
    node: &Node,
    ctx: &RequestContext,
    fetch: &Fetch<'_>,
    plan: &mut SessionPlan,
    mut implicit: Option<&mut ImplicitSession>,
    round: &mut Vec<FetchedPartition>,
) -> Result<(), SessionError> {
    let mut since = None;
    while let Some(missing_bytes) = fetch.missing_bytes(plan, round) {
        ctx.mark_waiting();
        since.get_or_insert_with(Instant::now);
        let alarm = plan.watch.get_or_insert_default().arm(missing_bytes);
        fetch.watch_all(plan, round);
        let has_time = tokio::select! {
            biased;
            it = node.replicas.partitions.waiters.fetch(alarm, fetch.deadline_ms(round)) => it,
            () = any_prefetched(round) => true,
            Some(()) = OptionFuture::from(ctx.recallable_client().map(Client::recalled)) => false,
        };
        match &mut implicit {
            Some(session) => session.extend(plan),
            None => plan.extend()?,
        }
        let were_active = round.len();
        fetch.read(plan, round).await;
        // The limits of the partitions can keep a response below `min_bytes`.
        let is_filled = || {
            round.iter().any(|outcome| outcome.bytes() > 0)
                && plan.watch.as_ref().is_some_and(|watch| watch.is_filled())
        };
        let has_failed = round.iter().skip(were_active).any(|outcome| outcome.result.is_err());
        if !has_time || has_failed || is_filled() {
            break;
        }
    }
    if let Some(since) = since {
        node.monitoring.metrics.requests.fetch_waits.observe_since(since);
    }
    Ok(())
}

/// Completes when withheld records have been read from the disk or the bucket.
async fn any_prefetched(round: &[FetchedPartition]) {
    let mut reads = Vec::new();
    for outcome in round {
        reads.extend(outcome.prefetch.clone().map(|read| Box::pin(read.done())));
    }
    if reads.is_empty() {
        std::future::pending::<()>().await;
    }
    futures::future::select_all(reads).await;
}

fn error_reply(error: SessionError) -> Reply<FetchResponse> {
    let error_code = match error {
        SessionError::NotFound => ErrorCode::FETCH_SESSION_ID_NOT_FOUND,
        SessionError::InvalidEpoch => ErrorCode::INVALID_FETCH_SESSION_EPOCH,
        SessionError::TopicIds => ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR,
        _ => ErrorCode::UNKNOWN_SERVER_ERROR,
    };
    let message = FetchResponse { error_code, ..FetchResponse::default() };
    Reply::new(message, Vec::new())
}
