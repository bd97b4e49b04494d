//! Plans the configs of a user's groups. No I/O.

use std::collections::{BTreeMap, BTreeSet};

use super::step::{UserStep, difference};
use crate::kafka::{AclEntry, ConfigChange, Configs, ResultsByName};
use crate::reason::Reason;

/// `ResourceType.TOPIC`.
const TOPIC: i8 = 2;
/// `ResourceType.GROUP`.
const GROUP: i8 = 3;
/// `PatternType.PREFIXED`.
const PREFIXED: i8 = 4;
/// `AclOperation.ALL` and `READ`: members need one of them.
const JOIN: [i8; 2] = [2, 3];
/// `AclOperation.ALL` and `WRITE`.
const WRITE: [i8; 2] = [2, 4];
/// `AclPermissionType.DENY`.
const DENY: i8 = 2;
/// `AclPermissionType.ALLOW`.
const ALLOW: i8 = 3;
/// The wildcard for names and hosts.
const ALL: &str = "*";

/// A group whose configs a resource manages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Group {
    /// The desired configs. `None` resets and releases the group.
    pub configs: Option<Configs>,
    /// Whether the resource already manages the group.
    pub is_held: bool,
}

/// Groups by their ids.
pub(super) type Groups = BTreeMap<String, Group>;

impl Group {
    /// Configs that are not in the spec, before a group is taken over. Reverting them as drift
    /// could disrupt its members.
    fn extra_configs<'a>(&self, found: &'a Configs) -> Vec<&'a String> {
        let is_named = |name: &String| self.configs.iter().any(|own| own.contains_key(name));
        found.keys().filter(|name| !self.is_held && !is_named(name)).collect()
    }
}

/// Whether ACLs let a user be a member of a group.
#[must_use]
pub(super) fn may_join(id: &str, acls: &BTreeSet<AclEntry>) -> bool {
    allows(acls, JOIN, GROUP, id)
}

/// Whether ACLs let a user write to a dead-letter topic.
#[must_use]
pub(super) fn may_write(topic: &str, acls: &BTreeSet<AclEntry>) -> bool {
    allows(acls, WRITE, TOPIC, topic)
}

fn allows(acls: &BTreeSet<AclEntry>, operations: [i8; 2], resource_type: i8, id: &str) -> bool {
    let applies = |acl: &AclEntry| {
        let name = acl.resource_name.as_str();
        let is_named = if acl.pattern_type == PREFIXED {
            id.starts_with(name)
        } else {
            [ALL, id].contains(&name)
        };
        acl.resource_type == resource_type && operations.contains(&acl.operation) && is_named
    };
    let is_denied = |acl: &AclEntry| acl.permission_type == DENY && acl.host == ALL;
    acls.iter().any(|acl| acl.permission_type == ALLOW && applies(acl))
        && !acls.iter().any(|acl| is_denied(acl) && applies(acl))
}

/// The config changes needed for each group.
#[must_use]
pub(super) fn changes(
    groups: &Groups,
    found: &ResultsByName<Configs>,
) -> BTreeMap<String, ConfigChange> {
    let none = Configs::new();
    let change = |(id, group): (&String, &Group)| {
        let found = found.get(id)?.as_ref().ok()?;
        let change = difference(group.configs.as_ref().unwrap_or(&none), found);
        let is_due = !change.is_empty() && group.extra_configs(found).is_empty();
        is_due.then(|| (id.clone(), change))
    };
    groups.iter().filter_map(change).collect()
}

/// The groups that a resource manages or is about to take over.
pub(super) fn claimed_groups<'a>(
    groups: &'a Groups,
    found: &'a ResultsByName<Configs>,
) -> impl Iterator<Item = &'a String> {
    let can_take_over = move |id: &String, group: &Group| {
        found
            .get(id)
            .is_some_and(|it| it.as_ref().is_ok_and(|it| group.extra_configs(it).is_empty()))
    };
    let held = groups.iter().filter(move |(id, group)| group.is_held || can_take_over(id, group));
    held.map(|(id, _)| id)
}

/// Stalls if a group that is not taken over yet has configs that are not in the spec.
#[must_use]
pub(super) fn takeover_conflict(
    groups: &Groups,
    found: &ResultsByName<Configs>,
) -> Option<UserStep> {
    groups.iter().find_map(|(id, group)| {
        let found = found.get(id)?.as_ref().ok()?;
        let extra_configs = group.extra_configs(found).into_iter();
        let extra_configs: Vec<String> =
            extra_configs.map(|name| format!("{name}={}", found[name])).collect();
        let message = format!(
            "group {id} has configs that are not in spec.groupConfigs: add them with the desired \
             values, or delete them from the group. Missing from the spec: {}",
            extra_configs.join(", ")
        );
        (!extra_configs.is_empty()).then(|| UserStep::stall(Reason::ConfigsNotInSpec, message))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::plan::tests::resource;
    use super::super::validate::validate;
    use super::*;

    #[test]
    fn configures_only_authorized_groups() {
        let may_join = |id: &str, acls: serde_json::Value| {
            may_join(id, &validate(&resource(&json!({}), &json!({"acls": acls}))).acls)
        };
        let acl =
            |name: &str, operation: &str| json!({"groups": [name], "operations": [operation]});
        for (name, operation, expected) in [
            ("orders-app", "Read", true),
            ("orders-*", "All", true),
            ("*", "Read", true),
            ("orders", "Read", false),
            ("orders-app", "Describe", false),
        ] {
            assert_eq!(may_join("orders-app", json!([acl(name, operation)])), expected, "{name}");
        }
        let mut denied = acl("orders-app", "All");
        denied["permission"] = json!("Deny");
        assert!(!may_join("orders-app", json!([acl("*", "Read"), denied])));
        let topic = json!({"topics": ["*"], "operations": ["All"]});
        assert!(!may_join("orders-app", json!([topic])));
    }

    #[test]
    fn configs_of_group_are_not_drift_before_takeover() {
        let configs = |all: &[(&str, &str)]| -> Configs {
            all.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
        };
        let (own, other) = (("share.session.timeout.ms", "50000"), ("share.isolation.level", "x"));
        let group = |is_held| {
            let group = Group { configs: Some(configs(&[own])), is_held };
            Groups::from([("g".to_owned(), group)])
        };
        let found = ResultsByName::from([("g".to_owned(), Ok(configs(&[other])))]);
        assert!(changes(&group(false), &found).is_empty());
        assert_eq!(claimed_groups(&group(false), &found).count(), 0);
        let Some(UserStep::Stall { reason, message }) = takeover_conflict(&group(false), &found)
        else {
            panic!("expected a stall")
        };
        assert_eq!(reason, Reason::ConfigsNotInSpec);
        assert!(message.ends_with("Missing from the spec: share.isolation.level=x"), "{message}");
        let change = changes(&group(true), &found).remove("g").unwrap();
        let expected = [(own.0, Some(own.1.to_owned())), (other.0, None)];
        let expected = expected.map(|(name, value)| (name.to_owned(), value));
        assert_eq!(change, ConfigChange::from(expected));
        assert_eq!(takeover_conflict(&group(true), &found), None);
    }
}
