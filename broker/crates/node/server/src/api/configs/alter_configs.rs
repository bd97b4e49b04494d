//! AlterConfigs: replaces the configs of resources (KIP-133). Deprecated; old clients use it.

use barnabas_metadata::config::AlterOp;
use barnabas_wire::api::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse, AlterConfigsResponse,
};

use super::config_resource::alter;
use super::registry_topic::take_policy_changes;
use super::resource_id::ResourceId;
use super::tenant_defaults::take_overridden;
use super::tls_change::{ConfigChange, take_misdirected, take_rejected};
use crate::api::RequestContext;
use crate::api::forward::forward;
use crate::api::resource_error::ResourceError;
use crate::node::{ClusterState, Security};

/// Validates this node's TLS configs, then forwards to the controller.
pub(crate) async fn handle(
    cluster: &ClusterState,
    security: &Security,
    ctx: &RequestContext,
    mut request: AlterConfigsRequest,
) -> AlterConfigsResponse {
    let mut rejected = take_policy_changes(ctx, &mut request.resources, id, change);
    rejected.extend(take_overridden(ctx, &mut request.resources, id, change));
    rejected.extend(take_misdirected(cluster, ctx, &mut request.resources, id, change));
    rejected.extend(take_rejected(cluster, security, ctx, &mut request.resources, id, change));
    let mut response = AlterConfigsResponse::default();
    if !request.resources.is_empty() {
        response = forward(ctx, request, |ctx, request| Box::pin(alter_shared(ctx, request))).await;
    }
    response.responses.extend(rejected.into_iter().map(|(it, error)| error_response(&it, error)));
    response
}

/// Alters configs that are in the metadata.
async fn alter_shared(ctx: &RequestContext, request: AlterConfigsRequest) -> AlterConfigsResponse {
    let AlterConfigsRequest { resources, validate_only } = request;
    let send = async |resources| {
        let request = AlterConfigsRequest { resources, validate_only };
        match ctx.controller().call(request).await {
            Ok(response) => Some(response.responses),
            Err(_) => None,
        }
    };
    let responses = alter(ctx, resources, id, change, error_response, send).await;
    AlterConfigsResponse { throttle_time_ms: 0, responses }
}

fn id(resource: &AlterConfigsResource) -> ResourceId<'_> {
    ResourceId::new(resource.resource_type, &resource.resource_name)
}

fn change(resource: &AlterConfigsResource) -> ConfigChange<'_> {
    let configs = resource.configs.iter();
    let edits = configs.map(|it| (it.name.as_str(), Some(AlterOp::Set), it.value.as_deref()));
    ConfigChange { edits: edits.collect(), replaces_all: true }
}

fn error_response(
    resource: &AlterConfigsResource,
    error: ResourceError,
) -> AlterConfigsResourceResponse {
    AlterConfigsResourceResponse {
        error_code: error.code,
        error_message: Some(error.message),
        resource_type: resource.resource_type,
        resource_name: resource.resource_name.clone(),
    }
}
