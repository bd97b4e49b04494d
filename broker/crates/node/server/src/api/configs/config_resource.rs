//! Authorization of config resources.

use barnabas_metadata::image::ConfigResourceType;
use barnabas_metadata::reserved::{
    BLOCKS_RESOURCE, REVOCATIONS_RESOURCE, SIGN_OUTS_RESOURCE, TENANT_RESOURCE,
    USER_OWNERS_RESOURCE,
};
use barnabas_wire::ErrorCode;

use super::resource_id::ResourceId;
use super::tls_change::ConfigChange;
use super::{dead_letter_topic, throttled_replicas};
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, no_controller};

/// Authorizes `operation` on a config resource. Unknown types are authorized against the cluster,
/// so unauthorized clients learn nothing.
pub(super) fn authorize(
    ctx: &RequestContext,
    operation: Operation,
    ResourceId { resource_type, name }: ResourceId<'_>,
) -> Result<(), ResourceError> {
    let (resource, code) = match ConfigResourceType::from_value(resource_type) {
        Some(ConfigResourceType::Topic) => {
            (Resource::Topic(name), ErrorCode::TOPIC_AUTHORIZATION_FAILED)
        }
        Some(ConfigResourceType::Group) => {
            (Resource::Group(name), ErrorCode::GROUP_AUTHORIZATION_FAILED)
        }
        Some(ConfigResourceType::Broker | ConfigResourceType::ClientMetrics) | None => {
            (Resource::Cluster, ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
        }
    };
    if ctx.allows(operation, resource) {
        return Ok(());
    }
    Err(ResourceError::new(code, format!("{operation:?} of this resource is not allowed")))
}

/// Splits resources into authorized and denied, preserving their order.
fn split_allowed<R>(
    ctx: &RequestContext,
    resources: Vec<R>,
    id: impl Fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
) -> (Vec<R>, Vec<(R, ResourceError)>) {
    let (mut allowed, mut rejected) = (Vec::new(), Vec::new());
    for resource in resources {
        let operation = match id(&resource).resource_type {
            // The permission that also changes ACLs and credentials.
            TENANT_RESOURCE | USER_OWNERS_RESOURCE | REVOCATIONS_RESOURCE | BLOCKS_RESOURCE => {
                Operation::Alter
            }
            SIGN_OUTS_RESOURCE => Operation::ClusterAction,
            _ => Operation::AlterConfigs,
        };
        let authorized = authorize(ctx, operation, id(&resource))
            .and_then(|()| dead_letter_topic::authorize(ctx, id(&resource), &change(&resource)))
            .and_then(|()| throttled_replicas::authorize(ctx, id(&resource), &change(&resource)));
        match authorized {
            Ok(()) => allowed.push(resource),
            Err(reason) => rejected.push((resource, reason)),
        }
    }
    (allowed, rejected)
}

/// Passes authorized resources to the controller with `send`. `reject` builds error results.
pub(super) async fn alter<R: Clone, A>(
    ctx: &RequestContext,
    resources: Vec<R>,
    id: impl Fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
    reject: impl Fn(&R, ResourceError) -> A,
    send: impl AsyncFnOnce(Vec<R>) -> Option<Vec<A>>,
) -> Vec<A> {
    let (allowed, rejected) = split_allowed(ctx, resources, id, change);
    let mut responses: Vec<A> =
        rejected.into_iter().map(|(resource, reason)| reject(&resource, reason)).collect();
    if !allowed.is_empty() {
        match send(allowed.clone()).await {
            Some(decided) => responses.extend(decided),
            None => responses.extend(allowed.iter().map(|one| reject(one, no_controller()))),
        }
    }
    responses
}
