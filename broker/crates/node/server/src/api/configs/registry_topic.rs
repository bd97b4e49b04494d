//! Keeps the Schema Registry's topic compacted, because retention would delete schemas.

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::ConfigResourceType;

use super::config_resource::authorize;
use super::tls_change::ConfigChange;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, owned_by_registry};

const POLICY: &str = "cleanup.policy";

/// Removes changes of the topic's cleanup policy from a request, and returns them with errors.
pub(super) fn take_policy_changes<R>(
    ctx: &RequestContext,
    resources: &mut Vec<R>,
    id: fn(&R) -> (i8, &str),
    change: fn(&R) -> ConfigChange<'_>,
) -> Vec<(R, ResourceError)> {
    let taken = resources.extract_if(.., |resource| {
        let (resource_type, name) = id(resource);
        resource_type == ConfigResourceType::Topic.value()
            && ctx.node().is_owned_by_registry(name)
            && !keeps_compaction(&change(resource))
    });
    let reject = |resource: R| {
        let denial = authorize(ctx, Operation::AlterConfigs, id(&resource)).err();
        (resource, denial.unwrap_or_else(|| owned_by_registry("change cleanup.policy=compact")))
    };
    taken.map(reject).collect()
}

/// A topic without its own policy gets the broker's, which is `delete` by default.
fn keeps_compaction(change: &ConfigChange<'_>) -> bool {
    let mut edits = change.edits.iter().filter(|edit| edit.0 == POLICY).peekable();
    if edits.peek().is_none() {
        return !change.replaces_all;
    }
    edits.all(|&(_, op, value)| match op {
        Some(AlterOp::Set | AlterOp::Append) => value == Some("compact"),
        Some(AlterOp::Subtract) => value == Some("delete"),
        Some(AlterOp::Delete) | None => false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_only_changes_that_keep_compaction() {
        for (name, op, value, replaces_all, expected) in [
            (POLICY, AlterOp::Set, Some("compact"), true, true),
            (POLICY, AlterOp::Subtract, Some("delete"), false, true),
            (POLICY, AlterOp::Set, Some("compact,delete"), false, false),
            (POLICY, AlterOp::Set, None, true, false),
            (POLICY, AlterOp::Append, Some("delete"), false, false),
            (POLICY, AlterOp::Delete, None, false, false),
            ("segment.ms", AlterOp::Set, Some("1"), false, true),
            ("segment.ms", AlterOp::Set, Some("1"), true, false),
        ] {
            let change = ConfigChange { edits: vec![(name, Some(op), value)], replaces_all };
            assert_eq!(keeps_compaction(&change), expected, "{op:?} {name} {value:?}");
        }
    }
}
