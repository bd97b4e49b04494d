//! CreateTopics.

use barnabas_controller::RECORDS_PER_OPERATION_MAX;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_topics::{
    CreatableTopic, CreatableTopicResult, CreateTopicsRequest, CreateTopicsResponse,
};

use super::restore_topic;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::configs::tenant_defaults::take_overridden_topics;
use crate::api::forward::forward;
use crate::api::mutations::Mutations;
use crate::api::resource_error::no_controller;
use crate::node::ClusterState;

/// From this version on, clients support THROTTLING_QUOTA_EXCEEDED.
const THROTTLED_SINCE: i16 = 6;

/// On return, the topics are usable.
pub(crate) async fn handle(
    ctx: &RequestContext,
    mut request: CreateTopicsRequest,
) -> CreateTopicsResponse {
    if request.topics.len() > RECORDS_PER_OPERATION_MAX {
        let message = format!("a request can write at most {RECORDS_PER_OPERATION_MAX} records");
        let names = request.topics.into_iter().map(|topic| topic.name);
        let error_for = |name| error_result(name, ErrorCode::POLICY_VIOLATION, message.clone());
        return CreateTopicsResponse {
            throttle_time_ms: 0,
            topics: names.map(error_for).collect(),
        };
    }
    let rejected = take_overridden_topics(ctx, &mut request.topics);
    let mut response = CreateTopicsResponse::default();
    if rejected.is_empty() || !request.topics.is_empty() {
        response = forward(ctx, request, |ctx, request| Box::pin(create(ctx, request))).await;
    }
    let rejected = rejected.into_iter();
    response
        .topics
        .extend(rejected.map(|(topic, it)| error_result(topic.name, it.code, it.message)));
    response
}

async fn create(ctx: &RequestContext, request: CreateTopicsRequest) -> CreateTopicsResponse {
    let cluster = &ctx.node().cluster;
    if request.topics.iter().any(|topic| !topic.restore_from.is_empty()) {
        return Box::pin(restore_topic::handle(ctx, request)).await;
    }
    let all = ctx.allows_unaudited(Operation::Create, Resource::Cluster);
    let allowed =
        |topic: &CreatableTopic| all || ctx.allows(Operation::Create, Resource::Topic(&topic.name));
    let (mut accepted, rejected): (Vec<_>, Vec<_>) = request.topics.into_iter().partition(allowed);
    let mut topics: Vec<_> = rejected
        .into_iter()
        .map(|topic| {
            let code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
            error_result(topic.name, code, "creating this topic is not allowed".to_owned())
        })
        .collect();
    let mut mutations = Mutations::new(ctx, THROTTLED_SINCE);
    accepted.retain(|topic| {
        let partitions = if request.validate_only { 0 } else { partitions(cluster, topic) };
        let charged = mutations.charge(&topic.name, partitions);
        charged
            .map_err(|it| topics.push(error_result(topic.name.clone(), it.code, it.message)))
            .is_ok()
    });
    if !accepted.is_empty() {
        let names: Vec<_> = accepted.iter().map(|topic| topic.name.clone()).collect();
        let request = CreateTopicsRequest { topics: accepted, ..request };
        match ctx.controller().call(request).await {
            Ok(response) => topics.extend(response.topics),
            Err(_) => {
                let rejected = no_controller();
                let error_for = |name| error_result(name, rejected.code, rejected.message.clone());
                topics.extend(names.into_iter().map(error_for));
            }
        }
    }
    let failed = topics.iter().filter(|topic| topic.error_code != ErrorCode::NONE);
    mutations.refund_topics(failed.map(|topic| &*topic.name));
    hide_configs(ctx, &mut topics);
    CreateTopicsResponse { throttle_time_ms: mutations.throttle_time_ms(), topics }
}

/// The topic's partition count, falling back to this broker's default.
fn partitions(cluster: &ClusterState, topic: &CreatableTopic) -> usize {
    if !topic.assignments.is_empty() {
        return topic.assignments.len();
    }
    usize::try_from(topic.num_partitions).unwrap_or(cluster.bounds.default_partitions)
}

/// Hides configs and applied defaults from clients without `DescribeConfigs` (KIP-525).
fn hide_configs(ctx: &RequestContext, topics: &mut [CreatableTopicResult]) {
    for topic in topics.iter_mut().filter(|topic| topic.error_code == ErrorCode::NONE) {
        if !ctx.allows_unaudited(Operation::DescribeConfigs, Resource::Topic(&topic.name)) {
            topic.configs = Some(Vec::new());
            topic.num_partitions = -1;
            topic.replication_factor = -1;
            topic.topic_config_error_code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        }
    }
}

fn error_result(name: String, error_code: ErrorCode, message: String) -> CreatableTopicResult {
    CreatableTopicResult {
        name,
        error_code,
        error_message: Some(message),
        ..CreatableTopicResult::default()
    }
}
