//! DeleteTopics.

use barnabas_metadata::Image;
use barnabas_wire::api::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::forward::forward;
use crate::api::mutations::Mutations;
use crate::api::resource_error::{ResourceError, no_controller, owned_by_registry};
use crate::node::ClusterState;

/// From this version on, clients support THROTTLING_QUOTA_EXCEEDED.
const THROTTLED_SINCE: i16 = 5;

/// Forwards to the controller, except for the Schema Registry's topic.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    mut request: DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let rejected = take_registry_topic(ctx, &cluster.image.load_full(), &mut request);
    let forwarded = forward(ctx, request, |ctx, it| Box::pin(delete(&ctx.node().cluster, ctx, it)));
    let mut response = forwarded.await;
    response.responses.extend(rejected);
    response
}

/// Removes the Schema Registry's topic from the request, and returns its errors.
fn take_registry_topic(
    ctx: &RequestContext,
    image: &Image,
    request: &mut DeleteTopicsRequest,
) -> Vec<DeletableTopicResult> {
    let is_owned = |name: &str| ctx.node().is_owned_by_registry(name);
    let names = request.topic_names.extract_if(.., |name| is_owned(name.as_str()));
    let names = names.map(|name| DeleteTopicState { name: Some(name), topic_id: Uuid::ZERO });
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
    let names = request
        .topic_names
        .into_iter()
        .map(|name| DeleteTopicState { name: Some(name), topic_id: Uuid::ZERO });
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
        match ctx.controller().call(request).await {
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
    let by_name = topic.name.as_ref().and_then(|name| image.topics.by_name(name));
    let found = by_name.or_else(|| image.topics.by_id(topic.topic_id));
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
