//! Derives the workers' `access` from the ACLs of their Strimzi KafkaUser. No I/O.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::items;
use crate::strimzi::object::{Object, put};

/// Maximum number of topics, and of groups, in `access`.
const NAMES_MAX: usize = 48;
/// The operations that give access to records or offsets.
const DATA_OPERATIONS: [&str; 3] = ["All", "Read", "Write"];

/// The ACLs of a Strimzi KafkaUser.
pub(in crate::strimzi) struct UserAccess {
    pub name: String,
    /// Name of the user's Kafka.
    cluster: String,
    /// `None` if the user has full access.
    acls: Option<Vec<Value>>,
}

impl UserAccess {
    pub(in crate::strimzi) fn read(user: &Object, has_full_access: bool) -> Self {
        let acls = items(user.peek("/spec/authorization/acls"));
        let acls = (!has_full_access).then(|| acls.to_vec());
        Self { name: user.name.clone(), cluster: user.cluster.clone(), acls }
    }
}

/// Takes `tls` and `authentication` below `at`. Returns `access`, or null for all names.
pub(super) fn convert(object: &mut Object, at: &str, cluster: &str, users: &[UserAccess]) -> Value {
    let authentication = object.peek(&format!("{at}/authentication")).clone();
    for field in ["tls", "authentication"] {
        let path = format!("{at}/{field}");
        if !object.take(&path).is_null() {
            let text = "left out: the operator creates a KafkaUser for the workers and configures \
                        their connection";
            object.note(&path, &Value::Null, text);
        }
    }
    let name = match authentication["type"].as_str() {
        Some("tls") => &authentication["certificateAndKey"]["secretName"],
        _ => &authentication["username"],
    };
    let user = users.iter().find(|user| *name == user.name && user.cluster == cluster);
    let Some((user, acls)) = user.and_then(|user| Some((&user.name, user.acls.as_ref()?))) else {
        object.note_resource(
            "its connectors may use every topic and group, because the input has no KafkaUser \
             that restricts the workers: set `access` to narrow this",
        );
        return Value::Null;
    };
    object.note_resource(&format!(
        "`access` has the topics and groups that the KafkaUser {user} may read or write. \
         Connectors may read, write and create all of them, from any host: review the list. The \
         user's quotas do not apply: set `quotas` if needed"
    ));
    if acls.iter().any(|acl| acl["type"] == "deny") {
        object.note_resource(&format!(
            "`access` cannot express the deny ACLs of the KafkaUser {user}, so it omits the names \
             and prefixes that overlap them: add the names that connectors need"
        ));
    }
    let mut access = json!({});
    for (kind, field) in [("topic", "topics"), ("group", "groups")] {
        let mut names = Vec::from_iter(allowed(acls, kind));
        if names.len() > NAMES_MAX {
            let rest = names.split_off(NAMES_MAX).join(", ");
            object.note_resource(&format!("`access.{field}` is full: use prefixes to add {rest}"));
        }
        put(&mut access, field, if names.is_empty() { Value::Null } else { json!(names) });
    }
    access
}

/// The patterns of one resource type that are allowed and overlap no deny ACL.
fn allowed(acls: &[Value], kind: &str) -> BTreeSet<String> {
    let relevant = acls.iter().filter(|acl| acl["resource"]["type"] == kind);
    let (denied, allowed): (Vec<&Value>, Vec<&Value>) =
        relevant.partition(|acl| acl["type"] == "deny");
    let denied: Vec<String> = denied.into_iter().filter_map(pattern).collect();
    let allowed = allowed.into_iter().filter(|acl| gives_data_access(acl)).filter_map(pattern);
    allowed.filter(|name| !denied.iter().any(|it| covers(it, name) || covers(name, it))).collect()
}

fn gives_data_access(acl: &Value) -> bool {
    let mut operations = items(&acl["operations"]).iter().chain([&acl["operation"]]);
    operations.any(|operation| DATA_OPERATIONS.iter().any(|it| operation == it))
}

/// The ACL's resource name, with a trailing `*` for a prefix. `None` if `*` is part of the name.
fn pattern(acl: &Value) -> Option<String> {
    let name = acl["resource"]["name"].as_str().filter(|name| !name.is_empty())?;
    if acl["resource"]["patternType"] == "prefix" {
        (!name.contains('*')).then(|| format!("{name}*"))
    } else {
        (name == "*" || !name.contains('*')).then(|| name.to_owned())
    }
}

fn covers(pattern: &str, other: &str) -> bool {
    pattern == other || pattern.strip_suffix('*').is_some_and(|prefix| other.starts_with(prefix))
}
