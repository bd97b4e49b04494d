//! Converts ACLs to the items of a KafkaUser's `acls`. No I/O.

use std::collections::BTreeMap;

use barnabas_ui::manifest::check_name;
use serde_json::{Value, json};

use super::binding::Acl;
use super::pattern::{OPERATIONS, PREFIXED, RESOURCES, name_of};

/// ACL resource types: Strimzi's type, Barnabas's shorthand field, Barnabas's type, and the
/// supported operations.
pub(crate) const KINDS: [(&str, &str, &str, &str); 4] = [
    (
        "topic",
        "topics",
        "Topic",
        "All Read Write Create Delete Alter Describe DescribeConfigs AlterConfigs",
    ),
    ("group", "groups", "Group", "All Read Delete Describe DescribeConfigs AlterConfigs"),
    ("transactionalId", "transactionalIds", "TransactionalId", "All Write Describe"),
    (
        "cluster",
        "",
        CLUSTER,
        "All Create Alter Describe DescribeConfigs AlterConfigs IdempotentWrite",
    ),
];
const CLUSTER: &str = "Cluster";
/// Operations that a KafkaUser does not offer on any resource.
const UNAVAILABLE: [&str; 2] = ["ClusterAction", "TwoPhaseCommit"];
/// Maximum number of items in `acls`, and of names per item.
const ITEMS_MAX: usize = 64;
/// Maximum number of Kafka ACLs per user: one for each name and operation.
const ACLS_MAX: usize = 1000;
/// Maximum length of a name in `resource`, and in a shorthand field without its `*`.
const NAME_MAX: usize = 255;
const SHORTHAND_MAX: usize = 249;

/// Operations on one resource pattern, with the type and operation names of a KafkaUser.
pub(crate) struct Rule {
    pub resource_type: String,
    pub name: String,
    pub is_prefix: bool,
    pub operations: Vec<Value>,
    pub host: Option<String>,
    pub is_denied: bool,
}

/// An item of `acls` for one resource type.
struct AclItem {
    /// The item without its names.
    acl: Value,
    /// The shorthand field for `names`. Empty if `acl` uses `resource`.
    field: &'static str,
    names: Vec<String>,
}

/// Whether a KafkaUser can have this ACL's resource and operation.
pub(crate) fn is_expressible(acl: &Acl) -> bool {
    let operation = pascal_case(&OPERATIONS, acl.operation);
    let is_cluster = pascal_case(&RESOURCES, acl.on.resource_type) == CLUSTER;
    !UNAVAILABLE.contains(&operation.as_str())
        && acl.on.name.chars().count() <= NAME_MAX
        && (!is_cluster || supported_field(CLUSTER, &[json!(operation)]).is_some())
}

/// Combines [expressible](is_expressible) ACLs that differ only in their operation or principal.
pub(crate) fn rules<'a>(acls: impl Iterator<Item = &'a Acl>) -> Vec<Rule> {
    let mut operations: BTreeMap<_, BTreeMap<i8, Value>> = BTreeMap::new();
    for acl in acls {
        let all = operations.entry((!acl.is_deny, &acl.on, &acl.host)).or_default();
        all.insert(acl.operation, json!(pascal_case(&OPERATIONS, acl.operation)));
    }
    let rules = operations.into_iter().map(|((is_allowed, on, host), operations)| Rule {
        resource_type: pascal_case(&RESOURCES, on.resource_type),
        name: on.name.clone(),
        is_prefix: on.pattern_type == PREFIXED,
        operations: operations.into_values().collect(),
        host: (host != "*").then(|| host.clone()),
        is_denied: !is_allowed,
    });
    rules.collect()
}

/// Merges rules that differ only in their names. Returns null if there is no rule, and `None` if
/// the rules exceed the limits of a KafkaUser.
pub(crate) fn items(rules: Vec<Rule>) -> Option<Value> {
    let mut items: Vec<AclItem> = Vec::new();
    for item in rules.into_iter().map(item) {
        let existing = items.iter_mut().find(|other| {
            let has_capacity = other.names.len() < ITEMS_MAX && !item.field.is_empty();
            has_capacity && other.field == item.field && other.acl == item.acl
        });
        match existing {
            Some(existing) => {
                let new = item.names.into_iter().filter(|name| !existing.names.contains(name));
                let new: Vec<String> = new.collect();
                existing.names.extend(new);
            }
            None => items.push(item),
        }
    }
    let operations = |item: &AclItem| item.acl["operations"].as_array().map_or(0, Vec::len);
    let count: usize = items.iter().map(|item| operations(item) * item.names.len().max(1)).sum();
    if items.len() > ITEMS_MAX || count > ACLS_MAX {
        return None;
    }
    let acls = items.into_iter().map(|AclItem { mut acl, field, names }| {
        if !field.is_empty() {
            acl[field] = json!(names);
        }
        acl
    });
    let acls: Vec<Value> = acls.collect();
    Some(if acls.is_empty() { Value::Null } else { Value::Array(acls) })
}

fn item(rule: Rule) -> AclItem {
    let Rule { resource_type, name, is_prefix, operations, host, is_denied } = rule;
    let field = supported_field(&resource_type, &operations).unwrap_or_default();
    let mut acl = json!({"operations": operations});
    if let Some(host) = host {
        acl["host"] = json!(host);
    }
    if is_denied {
        acl["permission"] = json!("Deny");
    }
    let is_plain =
        if field == "topics" { check_name("topic", &name).is_ok() } else { !name.contains('*') };
    let fits = name == "*" && !is_prefix || is_plain && name.len() <= SHORTHAND_MAX;
    if !field.is_empty() && fits {
        let name = if is_prefix { name + "*" } else { name };
        return AclItem { acl, field, names: vec![name] };
    }
    acl["resource"] = json!({"type": resource_type});
    if resource_type != CLUSTER {
        acl["resource"]["name"] = json!(name);
        acl["resource"]["pattern"] = json!(if is_prefix { "Prefixed" } else { "Literal" });
    }
    AclItem { acl, field: "", names: Vec::new() }
}

/// The shorthand field of a type in [`KINDS`], if the type supports all of these operations.
fn supported_field(resource_type: &str, operations: &[Value]) -> Option<&'static str> {
    let (_, field, _, supported) = KINDS.into_iter().find(|it| it.2 == resource_type)?;
    let is_supported = |operation: &Value| supported.split(' ').any(|it| operation == it);
    operations.iter().all(is_supported).then_some(field)
}

/// The name of a protocol code, as in `DescribeConfigs`.
fn pascal_case(table: &[(&str, i8)], code: i8) -> String {
    let words = name_of(table, code).split('-').filter_map(|word| word.split_at_checked(1));
    words.map(|(first, rest)| first.to_ascii_uppercase() + rest).collect()
}
