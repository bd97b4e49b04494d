//! Validates a change of this node's `ssl.*` configs before the controller stores it
//! (`ConfigAdminManager.validateBrokerConfigChange`). Only this node can read its files.

use barnabas_metadata::config::{self, AlterOp, Scope, split_listener_prefix};
use barnabas_metadata::image::{ConfigResourceType, ResourceConfigs};
use barnabas_net::ListenerRole;
use barnabas_runtime::machine;
use barnabas_wire::ErrorCode;

use super::resource_id::ResourceId;
use crate::access::{Operation, Resource};
use crate::api::RequestContext;
use crate::api::resource_error::ResourceError;
use crate::node::{ClusterState, Security};

const HOST_VERIFICATION: &str = "ssl.endpoint.identification.algorithm";

/// The name of a config, the operation (`None` if it is unknown) and the value.
pub(super) type Edit<'a> = (&'a str, Option<AlterOp>, Option<&'a str>);

/// The requested edits to one resource's configs.
pub(super) struct ConfigChange<'a> {
    pub(super) edits: Vec<Edit<'a>>,
    /// Whether configs without an edit are deleted, as by AlterConfigs.
    pub(super) replaces_all: bool,
}

/// Removes this node's resource from a request if its TLS configs would be unusable, and returns it
/// with the error. The controller reports all other errors.
pub(super) fn take_rejected<R>(
    cluster: &ClusterState,
    security: &Security,
    ctx: &RequestContext,
    resources: &mut Vec<R>,
    id: fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
) -> Option<(R, ResourceError)> {
    let node_id = cluster.identity.node_id.to_string();
    let own_id = ResourceId::new(ConfigResourceType::Broker.value(), node_id.as_str());
    let index = resources.iter().position(|resource| id(resource) == own_id)?;
    let is_repeated = resources[index + 1..].iter().any(|resource| id(resource) == own_id);
    // The errors reveal which files exist, so authorization comes first.
    if is_repeated || !ctx.allows_unaudited(Operation::AlterConfigs, Resource::Cluster) {
        return None;
    }
    let message = validate(cluster, security, &change(&resources[index])).err()?;
    // Apache Kafka uses this code, not INVALID_CONFIG (KAFKA-13609).
    Some((resources.remove(index), ResourceError::new(ErrorCode::INVALID_REQUEST, message)))
}

/// Removes the resources that set TLS configs of other nodes, which this broker cannot validate.
/// Deletions pass, so that a node that is down can be repaired.
pub(super) fn take_misdirected<R>(
    cluster: &ClusterState,
    ctx: &RequestContext,
    resources: &mut Vec<R>,
    id: fn(&R) -> ResourceId<'_>,
    change: fn(&R) -> ConfigChange<'_>,
) -> Vec<(R, ResourceError)> {
    // Controllers receive what brokers have validated, and report denials.
    if ctx.connection.role == ListenerRole::Controller {
        return Vec::new();
    }
    let node_id = cluster.identity.node_id.to_string();
    let sets_tls = |&(name, op, _): &Edit<'_>| {
        let bare = split_listener_prefix(name).map_or(name, |prefix| prefix.name);
        bare.starts_with("ssl.") && op != Some(AlterOp::Delete)
    };
    let taken = resources.extract_if(.., |resource| {
        let ResourceId { resource_type: kind, name } = id(resource);
        kind == ConfigResourceType::Broker.value()
            && !["", &node_id].contains(&name)
            && change(resource).edits.iter().any(sets_tls)
            && ctx.allows_unaudited(Operation::AlterConfigs, Resource::Cluster)
    });
    let message = format!(
        "broker {node_id} cannot validate the ssl.* configs of another node: send the request to \
         that node"
    );
    taken.map(|it| (it, ResourceError::new(ErrorCode::INVALID_REQUEST, message.clone()))).collect()
}

fn validate(
    cluster: &ClusterState,
    security: &Security,
    change: &ConfigChange<'_>,
) -> Result<(), String> {
    let image = cluster.image.load_full();
    let live = cluster.config(&image);
    let before = live.layers().broker;
    let Some(after) = apply(before, change) else { return Ok(()) };
    for &(name, op, value) in &change.edits {
        if op != Some(AlterOp::Delete) {
            check_spelling(name, value.unwrap_or_default())?;
        }
    }
    // Setting a config to its old value is a change too: it reloads the store.
    let set = change.edits.iter().map(|edit| edit.0).filter(|name| after.contains_key(*name));
    let deleted = before.keys().map(String::as_str).filter(|name| !after.contains_key(*name));
    let changed: Vec<&str> = set.chain(deleted).collect();
    let proposed = live.with_broker(after);
    machine::wait_for_disk(|| security.tls.validate(&proposed, &changed))
        .map_err(|error| error.to_string())
}

/// The dynamic configs after the change; `None` if the controller will reject it.
fn apply(before: &ResourceConfigs, change: &ConfigChange<'_>) -> Option<ResourceConfigs> {
    let mut after = if change.replaces_all { ResourceConfigs::new() } else { before.clone() };
    for &(name, op, value) in &change.edits {
        let op = op?;
        if op != AlterOp::Delete {
            config::check_dynamic(name, false).ok()?;
        }
        let current = before.get(name).map(String::as_str);
        match config::alter(Scope::Broker, name, op, value, current).ok()? {
            Some(value) => after.insert(name.to_owned(), value),
            None => after.remove(name),
        };
    }
    Some(after)
}

/// Rejects a TLS config that would be stored without the intended effect.
fn check_spelling(name: &str, value: &str) -> Result<(), String> {
    let prefix = split_listener_prefix(name);
    let bare = prefix.map_or(name, |prefix| prefix.name);
    if let Some(prefix) = prefix
        && bare.starts_with("ssl.")
    {
        let expected = format!("listener.name.{}.{bare}", prefix.listener.to_ascii_lowercase());
        if name != expected {
            return Err(format!("{name} would have no effect: set {expected}"));
        }
    }
    let value = value.trim();
    if bare == HOST_VERIFICATION && !value.is_empty() && !value.eq_ignore_ascii_case("https") {
        return Err(format!("{name} is {value:?}: expected https, or an empty value for no check"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_ineffective_tls_config() {
        let expected = "listener.name.client.ssl.client.auth";
        assert_eq!(check_spelling(expected, "required"), Ok(()));
        for name in
            ["listener.name.CLIENT.ssl.client.auth", "listener.name.client.plain.ssl.client.auth"]
        {
            assert!(check_spelling(name, "required").unwrap_err().ends_with(expected), "{name}");
        }
        for (value, is_valid) in [("HTTPS ", true), ("", true), ("none", false)] {
            assert_eq!(check_spelling(HOST_VERIFICATION, value).is_ok(), is_valid, "{value}");
        }
    }
}
