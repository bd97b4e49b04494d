//! Applies a tenant's allowed configs to the throttled replica lists. The controller exempts the
//! lists, because it cannot tell administrators from tenants.

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::{ConfigResource, ConfigResourceType};
use barnabas_wire::ErrorCode;

use super::resource_id::ResourceId;
use super::tls_change::ConfigChange;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;

const LISTS: [&str; 2] =
    ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// Only those who may reassign partitions or set throttle rates may change an unlisted throttle.
pub(super) fn authorize(
    ctx: &RequestContext,
    ResourceId { resource_type, name: topic }: ResourceId<'_>,
    change: &ConfigChange<'_>,
) -> Result<(), ResourceError> {
    if resource_type != ConfigResourceType::Topic.value() {
        return Ok(());
    }
    let image = ctx.node().cluster.image.load();
    for tenant in image.tenants.of_topic(topic).filter(|it| !it.policy.delegated) {
        let Some(allowed) = &tenant.policy.configs else { continue };
        for name in LISTS {
            if !allowed.iter().any(|it| it == name)
                && modifies(change, name, image.configs.value(&ConfigResource::topic(topic), name))
                && !ctx.allows_unaudited(Operation::Alter, Resource::Cluster)
                && !ctx.allows(Operation::AlterConfigs, Resource::Cluster)
            {
                let message = format!(
                    "tenant {} may not change {name}: keep it, or ask a cluster administrator",
                    tenant.name
                );
                return Err(ResourceError::new(ErrorCode::POLICY_VIOLATION, message));
            }
        }
    }
    Ok(())
}

fn modifies(change: &ConfigChange<'_>, name: &str, current: Option<&str>) -> bool {
    let mut edits = change.edits.iter().filter(|edit| edit.0 == name).peekable();
    if edits.peek().is_none() {
        return change.replaces_all && current.is_some();
    }
    edits.any(|&(_, op, value)| match op {
        Some(AlterOp::Set) => value != current,
        Some(AlterOp::Delete) => current.is_some(),
        _ => true,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_removal_but_not_repeated_value() {
        for (name, op, replaces_all, expected) in [
            ("list", AlterOp::Set, true, false),
            ("list", AlterOp::Delete, false, true),
            ("list", AlterOp::Subtract, false, true),
            ("other", AlterOp::Set, true, true),
            ("other", AlterOp::Set, false, false),
        ] {
            let change = ConfigChange { edits: vec![(name, Some(op), Some("*"))], replaces_all };
            assert_eq!(modifies(&change, "list", Some("*")), expected, "{op:?} {name}");
        }
    }
}
