//! DeleteTopics.

use barnabas_metadata::Image;
use barnabas_wire::api::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::mutations::Mutations;
use crate::api::refused::{Refused, no_controller};
use crate::node::ClusterState;

/// From this version on, clients know THROTTLING_QUOTA_EXCEEDED.
const THROTTLED_SINCE: i16 = 5;

/// Serves the API; the controller decides and writes.
pub(crate) async fn handle(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: DeleteTopicsRequest,
) -> DeleteTopicsResponse {
    let image = cluster.image.load_full();
    // Up to version 5 names alone, from 6 on names or ids.
    let names = request
        .topic_names
        .into_iter()
        .map(|name| DeleteTopicState { name: Some(name), topic_id: Uuid::ZERO });
    let (mut wanted, mut responses) = (Vec::new(), Vec::new());
    let mut mutations = Mutations::new(ctx, THROTTLED_SINCE);
    let all = ctx.shows(Operation::Delete, Resource::Cluster);
    for topic in request.topics.into_iter().chain(names) {
        let checked = if all { Ok(()) } else { check(ctx, &image, &topic) };
        match checked {
            Ok(()) => match charge(&mut mutations, &image, &topic) {
                Ok(()) => wanted.push(topic),
                Err(refused) => responses.push(refusal(topic, refused.code, &refused.message)),
            },
            Err((name, refused)) => {
                let named = DeleteTopicState { name, topic_id: topic.topic_id };
                responses.push(refusal(named, refused.code, &refused.message));
            }
        }
    }
    if !wanted.is_empty() {
        let request = DeleteTopicsRequest {
            topics: wanted.clone(),
            topic_names: Vec::new(),
            timeout_ms: request.timeout_ms,
        };
        match ctx.controller().ask(request).await {
            Ok(response) => responses.extend(response.responses),
            Err(_) => {
                let refused = no_controller();
                let answer = |topic| refusal(topic, refused.code, &refused.message);
                responses.extend(wanted.into_iter().map(answer));
            }
        }
    }
    DeleteTopicsResponse { throttle_time_ms: mutations.throttle_time_ms(), responses }
}

fn charge(
    mutations: &mut Mutations<'_>,
    image: &Image,
    topic: &DeleteTopicState,
) -> Result<(), Refused> {
    let by_name = topic.name.as_ref().and_then(|name| image.topics.by_name(name));
    let found = by_name.or_else(|| image.topics.by_id(topic.topic_id));
    found.map_or(Ok(()), |found| mutations.charge(&found.name, found.partitions.len()))
}

/// Whether the topic may be deleted; if not, the name to answer with, and why. Who may not see a
/// topic must learn neither its name from its id, nor whether there is one of a name.
fn check(
    ctx: &RequestContext,
    image: &Image,
    topic: &DeleteTopicState,
) -> Result<(), (Option<String>, Refused)> {
    let by_id = image.topics.by_id(topic.topic_id);
    let Some(name) = topic.name.as_deref().or(by_id.map(|found| &*found.name)) else {
        if topic.topic_id.is_zero() {
            return Ok(());
        }
        // The controller may know one already, whose name nobody has checked.
        let message = format!("no topic has the id {}", topic.topic_id);
        return Err((None, Refused::new(ErrorCode::UNKNOWN_TOPIC_ID, message)));
    };
    let resource = Resource::Topic(name);
    if ctx.allows(Operation::Delete, resource) {
        return Ok(());
    }
    let is_visible = ctx.shows(Operation::Describe, resource);
    let is_missing = by_id.is_none() && image.topics.by_name(name).is_none();
    let refused = if is_visible && is_missing {
        let message = format!("topic {name} does not exist");
        Refused::new(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, message)
    } else {
        Refused::new(ErrorCode::TOPIC_AUTHORIZATION_FAILED, "deleting this topic is not allowed")
    };
    let is_known = topic.name.is_some() || is_visible;
    Err((is_known.then(|| name.to_owned()), refused))
}

fn refusal(topic: DeleteTopicState, error_code: ErrorCode, message: &str) -> DeletableTopicResult {
    DeletableTopicResult {
        name: topic.name,
        topic_id: topic.topic_id,
        error_code,
        error_message: Some(message.to_owned()),
    }
}
