//! DeleteTopics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_net::ListenerRole;
use barnabas_wire::api::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};
use tokio::time::Instant;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::forward::forward;
use crate::api::mutations::Mutations;
use crate::api::resource_error::{ResourceError, no_controller, owned_by_registry};
use crate::node::ClusterState;

/// From this version on, clients support THROTTLING_QUOTA_EXCEEDED.
const THROTTLED_SINCE: i16 = 5;
/// From this version on, a request can identify topics by id.
const TOPIC_IDS_SINCE: i16 = 6;
/// No client has abandoned its request yet this soon after sending it.
const RESEND_WITHIN: Duration = Duration::from_secs(1);

/// Forwards to the controller, except for the Schema Registry's topic.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    mut request: DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let (image, arrived) = (cluster.image.load_full(), Instant::now());
    let rejected = take_registry_topic(ctx, &image, &mut request);
    let (names, timeout_ms) = (resolve_names(ctx, &image, &mut request), request.timeout_ms);
    let mut response = send(ctx, request).await;
    let mut again = Vec::new();
    response.responses.retain_mut(|result| {
        let failed = names.get(&result.topic_id).filter(|_| result.error_code != ErrorCode::NONE);
        let Some(name) = failed else { return true };
        // This broker's metadata may be stale, or the id may have needed a stricter version.
        let is_unknown = result.error_code == ErrorCode::UNKNOWN_TOPIC_ID;
        let is_throttled = result.error_code == ErrorCode::THROTTLING_QUOTA_EXCEEDED;
        let needs_name = is_unknown || (is_throttled && ctx.version < THROTTLED_SINCE);
        if needs_name && arrived.elapsed() < RESEND_WITHIN {
            again.push(name.clone());
            return false;
        }
        (result.name, result.topic_id) = (Some(name.clone()), Uuid::ZERO);
        if is_unknown {
            result.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            result.error_message = Some(format!("topic {name} was already deleted"));
        }
        true
    });
    if !again.is_empty() {
        let mut request =
            DeleteTopicsRequest { topics: Vec::new(), topic_names: again, timeout_ms };
        if ctx.version >= TOPIC_IDS_SINCE {
            request.topics.extend(request.topic_names.drain(..).map(by_name));
        }
        let DeleteTopicsResponse { throttle_time_ms, responses } = send(ctx, request).await;
        response.throttle_time_ms = response.throttle_time_ms.max(throttle_time_ms);
        response.responses.extend(responses);
    }
    response.responses.extend(rejected);
    response
}

async fn send(ctx: &RequestContext, request: DeleteTopicsRequest) -> DeleteTopicsResponse {
    forward(ctx, request, |ctx, it| Box::pin(delete(&ctx.node().cluster, ctx, it))).await
}

fn by_name(name: String) -> DeleteTopicState {
    DeleteTopicState { name: Some(name), topic_id: Uuid::ZERO }
}

/// Replaces names with the current topic ids, so that a request that reaches the controller late
/// cannot delete a new topic of the same name. Returns the replaced names.
fn resolve_names(
    ctx: &RequestContext,
    image: &Image,
    request: &mut DeleteTopicsRequest,
) -> BTreeMap<Uuid, String> {
    let mut names = BTreeMap::new();
    if ctx.connection.role != ListenerRole::Broker {
        return names;
    }
    let all = ctx.allows_unaudited(Operation::Delete, Resource::Cluster);
    let requested_ids: BTreeSet<Uuid> = request.topics.iter().map(|it| it.topic_id).collect();
    let mut topics = request.topics.clone();
    topics.extend(request.topic_names.iter().cloned().map(by_name));
    for topic in topics.iter_mut().filter(|topic| topic.topic_id.is_zero()) {
        if let Some(found) = topic.name.as_deref().and_then(|name| image.topics.by_name(name))
            && !requested_ids.contains(&found.id)
            && (all || ctx.allows_unaudited(Operation::Delete, Resource::Topic(&found.name)))
        {
            names.insert(found.id, found.name.to_string());
            *topic = DeleteTopicState { name: None, topic_id: found.id };
        }
    }
    if !names.is_empty() {
        (request.topics, request.topic_names) = (topics, Vec::new());
    }
    names
}

/// Removes the Schema Registry's topic from the request, and returns its errors.
fn take_registry_topic(
    ctx: &RequestContext,
    image: &Image,
    request: &mut DeleteTopicsRequest,
) -> Vec<DeletableTopicResult> {
    let is_owned = |name: &str| ctx.node().is_owned_by_registry(name);
    let names = request.topic_names.extract_if(.., |name| is_owned(name.as_str()));
    let names = names.map(by_name);
    let topics = request.topics.extract_if(.., |topic| {
        let by_id = image.topics.by_id(topic.topic_id).map(|found| &*found.name);
        by_id.is_some_and(is_owned) || topic.name.as_deref().is_some_and(is_owned)
    });
    let reject = |topic: DeleteTopicState| {
        let all = ctx.allows_unaudited(Operation::Delete, Resource::Cluster);
        let denial = if all { None } else { check(ctx, image, &topic).err() };
        let error = denial.map_or_else(|| owned_by_registry("delete it"), |(_, error)| error);
        error_result(topic, error.code, &error.message)
    };
    topics.chain(names).map(reject).collect()
}

async fn delete(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let image = cluster.image.load_full();
    // Versions up to 5 carry names; later versions carry names or ids.
    let names = request.topic_names.into_iter().map(by_name);
    let (mut accepted, mut responses) = (Vec::new(), Vec::new());
    let mut mutations = Mutations::new(ctx, THROTTLED_SINCE);
    let all = ctx.allows_unaudited(Operation::Delete, Resource::Cluster);
    for topic in request.topics.into_iter().chain(names) {
        let checked = if all { Ok(()) } else { check(ctx, &image, &topic) };
        match checked {
            Ok(()) => match charge(&mut mutations, &image, &topic) {
                Ok(()) => accepted.push(topic),
                Err(rejected) => {
                    responses.push(error_result(topic, rejected.code, &rejected.message));
                }
            },
            Err((name, rejected)) => {
                let reported = DeleteTopicState { name, topic_id: topic.topic_id };
                responses.push(error_result(reported, rejected.code, &rejected.message));
            }
        }
    }
    if !accepted.is_empty() {
        let request = DeleteTopicsRequest {
            topics: accepted.clone(),
            topic_names: Vec::new(),
            timeout_ms: request.timeout_ms,
        };
        let mut audited = request.clone();
        for topic in audited.topics.iter_mut().filter(|topic| topic.name.is_none()) {
            topic.name = image.topics.by_id(topic.topic_id).map(|found| found.name.to_string());
        }
        match ctx.controller().call_audited_as(request, audited).await {
            Ok(response) => responses.extend(response.responses),
            Err(_) => {
                let rejected = no_controller();
                let error_for = |topic| error_result(topic, rejected.code, &rejected.message);
                responses.extend(accepted.into_iter().map(error_for));
            }
        }
    }
    DeleteTopicsResponse { throttle_time_ms: mutations.throttle_time_ms(), responses }
}

fn charge(
    mutations: &mut Mutations<'_>,
    image: &Image,
    topic: &DeleteTopicState,
) -> Result<(), ResourceError> {
    let named = topic.name.as_ref().and_then(|name| image.topics.by_name(name));
    let found = named.or_else(|| image.topics.by_id(topic.topic_id));
    found.map_or(Ok(()), |found| mutations.charge(&found.name, found.partitions.len()))
}

/// Authorizes a deletion, returning the name to report with the error. A client without `Describe`
/// must not learn a topic's name from its id, or whether a name exists.
fn check(
    ctx: &RequestContext,
    image: &Image,
    topic: &DeleteTopicState,
) -> Result<(), (Option<String>, ResourceError)> {
    let by_id = image.topics.by_id(topic.topic_id);
    let Some(name) = topic.name.as_deref().or(by_id.map(|found| &*found.name)) else {
        if topic.topic_id.is_zero() {
            return Ok(());
        }
        // Do not forward: the controller may already have the topic, which was not authorized.
        let message = format!("no topic has the id {}", topic.topic_id);
        return Err((None, ResourceError::new(ErrorCode::UNKNOWN_TOPIC_ID, message)));
    };
    let resource = Resource::Topic(name);
    if ctx.allows(Operation::Delete, resource) {
        return Ok(());
    }
    let is_visible = ctx.allows_unaudited(Operation::Describe, resource);
    let is_missing = by_id.is_none() && image.topics.by_name(name).is_none();
    let rejected = if is_visible && is_missing {
        let message = format!("topic {name} does not exist");
        ResourceError::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message)
    } else {
        ResourceError::new(
            ErrorCode::TOPIC_AUTHORIZATION_FAILED,
            "deleting this topic is not allowed",
        )
    };
    let is_known = topic.name.is_some() || is_visible;
    Err((is_known.then(|| name.to_owned()), rejected))
}

fn error_result(
    topic: DeleteTopicState,
    error_code: ErrorCode,
    message: &str,
) -> DeletableTopicResult {
    DeletableTopicResult {
        name: topic.name,
        topic_id: topic.topic_id,
        error_code,
        error_message: Some(message.to_owned()),
    }
}
