//! CreateTopics with the `restore_from` extension.

use barnabas_controller::{ApiError, RestoreRequest};
use barnabas_metadata::{EXTENSIONS_FEATURE, EXTENSIONS_LEVEL};
use barnabas_restore::{find_topic, rewind_until_ms};
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};
use barnabas_wire::{ErrorCode, Uuid};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;

/// On return, the topic exists. Its partitions get leaders as they are loaded.
pub(super) async fn handle(
    ctx: &RequestContext,
    request: CreateTopicsRequest,
) -> CreateTopicsResponse {
    let outcome = match &request.topics[..] {
        [topic] => restore(ctx, topic, request.validate_only).await,
        _ => Err(invalid("a request that restores a topic must have no other topic")),
    };
    let template = match outcome {
        Ok((topic_id, notes)) => {
            CreatableTopicResult { topic_id, error_message: Some(notes), ..Default::default() }
        }
        Err(ApiError { code, message }) => CreatableTopicResult {
            error_code: code,
            error_message: Some(message),
            ..Default::default()
        },
    };
    let names = request.topics.into_iter().map(|topic| topic.name);
    let topics = names.map(|name| CreatableTopicResult { name, ..template.clone() }).collect();
    CreateTopicsResponse { throttle_time_ms: 0, topics }
}

/// Returns the new id, and notes about the backup, one per line.
async fn restore(
    ctx: &RequestContext,
    wanted: &CreatableTopic,
    validate_only: bool,
) -> Result<(Uuid, String), ApiError> {
    // A restore can expose any topic's records under another name, as a change of ACLs can.
    if !ctx.allows(Operation::Alter, Resource::Cluster) {
        let message = "restoring a topic requires Alter on the cluster";
        return Err(ApiError::new(ErrorCode::CLUSTER_AUTHORIZATION_FAILED, message));
    }
    if wanted.num_partitions > 0 || !wanted.assignments.is_empty() {
        return Err(invalid("a restored topic has the partitions of its backup"));
    }
    let Some(bucket) = ctx.node().bucket() else {
        return Err(invalid("the controller has no backups: set barnabas.bucket.url on all nodes"));
    };
    let (source, generation) = parse_source(&wanted.restore_from)?;
    let found = find_topic(bucket, source, generation).await;
    let (choice, mut topic) =
        found.map_err(|error| ApiError::new(error.code(), error.to_string()))?;
    if wanted.name == topic.id.to_string() {
        let message = format!("{} is a topic id: add a name, as in --to {}", topic.id, topic.name);
        return Err(invalid(&message));
    }
    topic.name.clone_from(&wanted.name);
    if wanted.replication_factor > 0 {
        topic.replication_factor = wanted.replication_factor;
    }
    for config in &wanted.configs {
        match &config.value {
            Some(value) => topic.configs.insert(config.name.clone(), value.clone()),
            None => topic.configs.remove(&config.name),
        };
    }
    let (config, now_ms) = (&ctx.node().cluster.static_config, ctx.node().clock.wall_ms());
    let mut notes = choice.notes(&topic.configs, now_ms);
    notes.push(if topic.name != choice.topic.name {
        "groups get no offsets, because the topic has another name".to_owned()
    } else if let Some(until_ms) = rewind_until_ms(config, choice.offsets_retained_ms, now_ms) {
        topic.rewind_until_ms = until_ms;
        let hours = (until_ms - now_ms).unsigned_abs().div_ceil(3_600_000);
        format!(
            "this backup is too old for all group offsets to return: for {hours} h, groups \
             without an offset start at the first record"
        )
    } else {
        "consumer groups get their offsets back, capped at the restored end".to_owned()
    });
    if topic.copy_ends.is_some()
        && ctx.node().cluster.image.load().extensions_level() < EXTENSIONS_LEVEL
    {
        notes.push(format!(
            "the topic is a link's copy, so the restore adds a control record to each partition, \
             which some clients deliver; {EXTENSIONS_FEATURE} 2 avoids that"
        ));
    }
    let request = RestoreRequest::Topic { topic, generation: choice.generation(), validate_only };
    match ctx.controller().call(request).await {
        Ok(created) => Ok((created?.unwrap_or(Uuid::ZERO), notes.join("\n"))),
        Err(error) => Err(ApiError::new(ErrorCode::NOT_CONTROLLER, error.to_string())),
    }
}

/// Parses `TOPIC` or `TOPIC@GENERATION`.
fn parse_source(text: &str) -> Result<(&str, Option<u64>), ApiError> {
    let Some((topic, number)) = text.split_once('@') else { return Ok((text, None)) };
    let generation = number.parse().map_err(|_| invalid("the generation must be a number"))?;
    Ok((topic, Some(generation)))
}

fn invalid(message: &str) -> ApiError {
    ApiError::new(ErrorCode::INVALID_REQUEST, message)
}
