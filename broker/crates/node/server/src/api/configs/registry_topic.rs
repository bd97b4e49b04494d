//! Keeps retention and unclean elections from losing records of the Schema Registry's topic.

use barnabas_metadata::config::AlterOp;
use barnabas_metadata::image::ConfigResourceType;

use super::config_resource::authorize;
use super::resource_id::ResourceId;
use super::tls_change::ConfigChange;
use crate::access::Operation;
use crate::api::RequestContext;
use crate::api::resource_error::{ResourceError, owned_by_registry};

const POLICY: &str = "cleanup.policy";
const UNCLEAN: &str = "unclean.leader.election.enable";

/// Removes unsafe changes of the topic's configs from a request, and returns them with errors.
pub(super) fn take_policy_changes<R>(
    ctx: &RequestContext,
    resources: &mut Vec<R>,
    id: fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
) -> Vec<(R, ResourceError)> {
    let taken = resources.extract_if(.., |resource| {
        let ResourceId { resource_type, name } = id(resource);
        resource_type == ConfigResourceType::Topic.value()
            && ctx.node().is_owned_by_registry(name)
            && !(keeps_compaction(&change(resource)) && keeps_clean_elections(&change(resource)))
    });
    let reject = |resource: R| {
        let denial = authorize(ctx, Operation::AlterConfigs, id(&resource)).err();
        let action = format!("change or remove {POLICY}=compact or {UNCLEAN}=false");
        (resource, denial.unwrap_or_else(|| owned_by_registry(&action)))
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

fn keeps_clean_elections(change: &ConfigChange<'_>) -> bool {
    let mut edits = change.edits.iter().filter(|edit| edit.0 == UNCLEAN).peekable();
    if edits.peek().is_none() {
        return !change.replaces_all;
    }
    edits.all(|edit| matches!(edit, (_, Some(AlterOp::Set), Some("false"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn allows_only_changes_that_keep_clean_elections() {
        for (name, op, value, replaces_all, expected) in [
            (UNCLEAN, AlterOp::Set, Some("false"), true, true),
            (UNCLEAN, AlterOp::Set, Some("true"), false, false),
            (UNCLEAN, AlterOp::Delete, Some("false"), false, false),
            (POLICY, AlterOp::Set, Some("compact"), false, true),
            (POLICY, AlterOp::Set, Some("compact"), true, false),
        ] {
            let change = ConfigChange { edits: vec![(name, Some(op), value)], replaces_all };
            assert_eq!(keeps_clean_elections(&change), expected, "{op:?} {name} {value:?}");
        }
    }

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
