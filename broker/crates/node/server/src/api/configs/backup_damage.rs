//! Accepts the findings of `barnabas backup verify`, as a resource of IncrementalAlterConfigs.

use barnabas_backups::Metadata;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use super::config_resource::authorize;
use super::resource_id::ResourceId;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// The longest key that object stores accept.
const KEY_BYTES_MAX: usize = 1_024;

/// The resource's name is a generation, and its config names are the keys of damaged objects.
pub(super) async fn report(
    ctx: &RequestContext,
    resource: &AlterConfigsResource,
    validate_only: bool,
) -> Result<(), ResourceError> {
    let (node, name) = (ctx.node(), resource.resource_name.as_str());
    authorize(ctx, Operation::Alter, ResourceId::new(resource.resource_type, name))?;
    let invalid = |message| ResourceError::new(ErrorCode::INVALID_REQUEST, message);
    let generation = name.parse().map_err(|_| invalid("the name must be a backup generation"))?;
    let keys: Vec<&str> = resource.configs.iter().map(|config| config.name.as_str()).collect();
    let prefix = format!("{}/", node.cluster.identity.cluster_id);
    if !keys.iter().all(|key| key.starts_with(&prefix) && key.len() <= KEY_BYTES_MAX) {
        return Err(invalid("the damaged objects belong to another cluster"));
    }
    if validate_only {
        return Ok(());
    }
    let reported = match &node.bucket_services.backups {
        Some(backups) => Box::pin(backups.report_damage(&node.image(), generation, &keys)).await,
        None => Ok(false),
    };
    let failed = |message: String| ResourceError::new(ErrorCode::UNKNOWN_SERVER_ERROR, message);
    if !reported.map_err(|error| failed(error.to_string()))? {
        let message = "no broker coordinates backups: check that they are enabled";
        return Err(ResourceError::new(ErrorCode::NOT_COORDINATOR, message));
    }
    ctx.security().audit.changed(ctx.audit_context(), &format!("damage of backup {name}"), "");
    Ok(())
}
