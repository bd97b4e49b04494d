//! IncrementalAlterConfigs: sets, deletes, appends and subtracts single configs (KIP-339).

use std::collections::BTreeSet;

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::reserved::{BACKUP_RESOURCE, LINK_RESOURCE, TRANSACTIONAL_ID_RESOURCE};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};
use futures::future::join_all;

use super::broker_loggers::{self, BROKER_LOGGER};
use super::config_resource::{alter, authorize};
use super::registry_topic::take_policy_changes;
use super::resource_id::ResourceId;
use super::tenant_defaults::take_overridden;
use super::tls_change::{ConfigChange, take_misdirected, take_rejected};
use super::{backup_damage, connections, links, transactional_ids};
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::forward::forward;
use crate::api::resource_error::ResourceError;
use crate::node::{ClusterState, Monitoring, Security};

/// Deletions that share a wait for replication.
const CONCURRENT_DELETIONS: usize = 100;

/// Forwards to the controller, except for log levels, transactional ids and backup damage.
pub(crate) async fn handle(
    cluster: &ClusterState,
    security: &Security,
    monitoring: &Monitoring,
    ctx: &RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let IncrementalAlterConfigsRequest { resources, validate_only } = request;
    if let [resource] = &resources[..]
        && resource.resource_type == BACKUP_RESOURCE
    {
        let result = backup_damage::report(ctx, resource, validate_only).await;
        let responses = vec![resource_response(resource, result)];
        return IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses };
    }
    let (loggers, mut resources): (Vec<_>, Vec<_>) =
        resources.into_iter().partition(|resource| resource.resource_type == BROKER_LOGGER);
    let is_id = |it: &mut AlterConfigsResource| it.resource_type == TRANSACTIONAL_ID_RESOURCE;
    let ids: Vec<_> = resources.extract_if(.., is_id).collect();
    let mut rejected = take_policy_changes(ctx, &mut resources, id, change);
    rejected.extend(take_overridden(ctx, &mut resources, id, change));
    rejected.extend(take_misdirected(cluster, ctx, &mut resources, id, change));
    rejected.extend(take_rejected(cluster, security, ctx, &mut resources, id, change));
    rejected.extend(connections::take_revocations_of_nodes(ctx, &mut resources));
    let mut response = IncrementalAlterConfigsResponse::default();
    if !resources.is_empty() {
        let request = IncrementalAlterConfigsRequest { resources, validate_only };
        response = forward(ctx, request, |ctx, request| Box::pin(alter_shared(ctx, request))).await;
    }
    response.responses.extend(rejected.into_iter().map(|(it, error)| error_response(&it, error)));
    let mut seen = BTreeSet::new();
    response.responses.extend(loggers.iter().map(|resource| {
        let allowed = authorize(ctx, Operation::AlterConfigs, id(resource));
        let once = allowed.and_then(|()| match seen.insert(&resource.resource_name) {
            true => Ok(()),
            false => Err(ResourceError::new(
                ErrorCode::INVALID_REQUEST,
                "the resource is named twice in the request",
            )),
        });
        let apply = |()| broker_loggers::alter(cluster, monitoring, ctx, resource, validate_only);
        resource_response(resource, once.and_then(apply))
    }));
    for chunk in ids.chunks(CONCURRENT_DELETIONS) {
        let deletions = chunk.iter().map(|it| transactional_ids::delete(ctx, it, validate_only));
        let results = chunk.iter().zip(join_all(deletions).await);
        response.responses.extend(results.map(|(it, result)| resource_response(it, result)));
    }
    response
}

/// Alters configs that are in the metadata.
async fn alter_shared(
    ctx: &RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> IncrementalAlterConfigsResponse {
    let IncrementalAlterConfigsRequest { resources, validate_only } = request;
    if let [resource] = &resources[..]
        && resource.resource_type == LINK_RESOURCE
    {
        let result = links::alter(ctx, resource, validate_only).await;
        let responses = vec![resource_response(resource, result)];
        return IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses };
    }
    let send = async |resources| {
        let request = IncrementalAlterConfigsRequest { resources, validate_only };
        match ctx.controller().call(request).await {
            Ok(response) => Some(response.responses),
            Err(_) => None,
        }
    };
    let responses = alter(ctx, resources, id, change, error_response, send).await;
    IncrementalAlterConfigsResponse { throttle_time_ms: 0, responses }
}

fn id(resource: &AlterConfigsResource) -> ResourceId<'_> {
    ResourceId::new(resource.resource_type, &resource.resource_name)
}

fn change(resource: &AlterConfigsResource) -> ConfigChange<'_> {
    let edits = resource.configs.iter().map(|config| {
        (
            config.name.as_str(),
            AlterOp::from_value(config.config_operation),
            config.value.as_deref(),
        )
    });
    ConfigChange { edits: edits.collect(), replaces_all: false }
}

fn resource_response(
    resource: &AlterConfigsResource,
    result: Result<(), ResourceError>,
) -> AlterConfigsResourceResponse {
    match result {
        Ok(()) => AlterConfigsResourceResponse {
            error_message: None,
            ..error_response(resource, ResourceError::new(ErrorCode::NONE, ""))
        },
        Err(error) => error_response(resource, error),
    }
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
