//! Deletes idle transactional ids, as resources of IncrementalAlterConfigs.

use barnabas_metadata::Image;
use barnabas_metadata::config::AlterOp;
use barnabas_metadata::tenant::IDLE_MS_KEY;
use barnabas_transactions::KeptId;
use barnabas_wire::ErrorCode;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResource;

use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

/// Deletes an id that this broker coordinates.
pub(super) async fn delete(
    ctx: &RequestContext,
    resource: &AlterConfigsResource,
    validate_only: bool,
) -> Result<(), ResourceError> {
    let (id, image) = (resource.resource_name.as_str(), ctx.node().cluster.image.load_full());
    authorize(ctx, &image, id)?;
    let idle_ms = idle_ms(resource).ok_or_else(|| {
        let message = format!("set only {IDLE_MS_KEY}, to a number of milliseconds");
        ResourceError::new(ErrorCode::INVALID_CONFIG, message)
    })?;
    let unavailable = |code| ResourceError::new(code, "the coordinator is changing: try again");
    let shard = ctx.node().coordinators.transactions.shard_of(&image, id).map_err(unavailable)?;
    let deleted = shard.write(|core, now_ms, records| {
        if validate_only {
            core.check_idle(id, idle_ms, now_ms)
        } else {
            core.delete_idle(id, idle_ms, now_ms, records)
        }
    });
    deleted.await.map_err(unavailable)?.map_err(explain)?;
    if !validate_only {
        ctx.security().audit.deleted(ctx.audit_context(), &format!("transactional id {id}"));
    }
    Ok(())
}

/// A tenant's member may delete only the tenant's ids, even if its ACLs cover more.
fn authorize(ctx: &RequestContext, image: &Image, id: &str) -> Result<(), ResourceError> {
    let message = match image.tenants.of_principal(ctx.principal.name(), ctx.principal.groups()) {
        _ if !ctx.allows(Operation::Write, Resource::TransactionalId(id)) => {
            "deleting a transactional id needs Write on it".to_owned()
        }
        Some(own) if image.tenants.owners_of_group(id).iter().all(|it| it.name != own.name) => {
            format!("the id does not belong to tenant {}", own.name)
        }
        None if !ctx.allows(Operation::Alter, Resource::Cluster) => {
            "a user without a tenant needs Alter on the cluster".to_owned()
        }
        _ => return Ok(()),
    };
    Err(ResourceError::new(ErrorCode::TRANSACTIONAL_ID_AUTHORIZATION_FAILED, message))
}

fn idle_ms(resource: &AlterConfigsResource) -> Option<i64> {
    let [config] = &resource.configs[..] else { return None };
    let is_set = AlterOp::from_value(config.config_operation) == Some(AlterOp::Set);
    let value = config.value.as_deref().filter(|_| is_set && config.name == IDLE_MS_KEY)?;
    value.parse().ok().filter(|ms| *ms >= 0)
}

fn explain(reason: KeptId) -> ResourceError {
    let (code, message) = match reason {
        KeptId::Unknown => (ErrorCode::TRANSACTIONAL_ID_NOT_FOUND, "the id does not exist"),
        KeptId::Unfinished => (
            ErrorCode::INVALID_TXN_STATE,
            "the id has an unfinished transaction: wait until that ends or times out",
        ),
        KeptId::Recent => (ErrorCode::INVALID_TXN_STATE, "the id has not been idle long enough"),
    };
    ResourceError::new(code, message)
}
