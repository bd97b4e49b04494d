//! CreatePartitions: adds partitions to existing topics.

use barnabas_wire::ErrorCode;
use barnabas_wire::api::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopicResult,
};

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::forward::forward;
use crate::api::mutations::Mutations;
use crate::api::resource_error::{no_controller, owned_by_registry};
use crate::node::ClusterState;

/// From this version on, clients support THROTTLING_QUOTA_EXCEEDED.
const THROTTLED_SINCE: i16 = 3;

/// Forwards to the controller, except for the Schema Registry's topic.
pub(crate) async fn handle(
    ctx: &RequestContext,
    mut request: CreatePartitionsRequest,
) -> CreatePartitionsResponse {
    let owned: Vec<_> =
        request.topics.extract_if(.., |it| ctx.node().is_owned_by_registry(&it.name)).collect();
    let forwarded = forward(ctx, request, |ctx, it| Box::pin(create(&ctx.node().cluster, ctx, it)));
    let mut response = forwarded.await;
    response.results.extend(owned.into_iter().map(|topic| {
        if !ctx.allows(Operation::Alter, Resource::Topic(&topic.name)) {
            return denied(topic.name);
        }
        let error = owned_by_registry("add partitions");
        error_result(topic.name, error.code, &error.message)
    }));
    response
}

async fn create(
    cluster: &ClusterState,
    ctx: &RequestContext,
    request: CreatePartitionsRequest,
) -> CreatePartitionsResponse {
    let (mut accepted, rejected): (Vec<_>, Vec<_>) = request
        .topics
        .into_iter()
        .partition(|topic| ctx.allows(Operation::Alter, Resource::Topic(&topic.name)));
    let mut results: Vec<_> = rejected.into_iter().map(|topic| denied(topic.name)).collect();
    let mut mutations = Mutations::new(ctx, THROTTLED_SINCE);
    let image = cluster.image.load_full();
    accepted.retain(|topic| {
        let current_count =
            image.topics.by_name(&topic.name).map(|existing| existing.partitions.len());
        let added =
            usize::try_from(topic.count).unwrap_or(0).saturating_sub(current_count.unwrap_or(0));
        let is_real = current_count.is_some() && !request.validate_only;
        let charged = mutations.charge(&topic.name, if is_real { added } else { 0 });
        charged
            .map_err(|it| results.push(error_result(topic.name.clone(), it.code, &it.message)))
            .is_ok()
    });
    if !accepted.is_empty() {
        let names: Vec<_> = accepted.iter().map(|topic| topic.name.clone()).collect();
        let request = CreatePartitionsRequest { topics: accepted, ..request };
        match ctx.controller().call(request).await {
            Ok(response) => results.extend(response.results),
            Err(_) => {
                let rejected = no_controller();
                let error_for = |name| error_result(name, rejected.code, &rejected.message);
                results.extend(names.into_iter().map(error_for));
            }
        }
    }
    let failed = results.iter().filter(|topic| topic.error_code != ErrorCode::NONE);
    mutations.refund_topics(failed.map(|topic| &*topic.name));
    CreatePartitionsResponse { throttle_time_ms: mutations.throttle_time_ms(), results }
}

fn denied(name: String) -> CreatePartitionsTopicResult {
    error_result(name, ErrorCode::TOPIC_AUTHORIZATION_FAILED, "altering this topic is not allowed")
}

fn error_result(name: String, error_code: ErrorCode, message: &str) -> CreatePartitionsTopicResult {
    CreatePartitionsTopicResult { name, error_code, error_message: Some(message.to_owned()) }
}
