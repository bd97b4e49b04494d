//! Predicts the disruptive actions that a spec change causes in a reconciled cluster. No I/O.
//!
//! The operator's tests compare these predictions with its plans.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use crate::cluster::{
    ActionType, Backup, BalancingMode, KafkaCluster, KafkaClusterSpec, Listener, NodePool,
    PlannedAction, Role, TieredStorage, ZONE,
};
use crate::config::defaults::{MIN_ISR, OFFSETS_REPLICAS, with_defaults};
use crate::config::dynamic::{BACKUP_RETENTION, NAMES, effective_value, is_dynamic};

/// Returns the actions that follow if `new` replaces `old`, or is created.
#[must_use]
pub fn predict(old: Option<&KafkaCluster>, new: &KafkaCluster) -> Vec<PlannedAction> {
    let Some(old) = old else {
        let nodes = nodes(&new.spec, None);
        return action(ActionType::AddNodes, "the cluster is new", nodes).into_iter().collect();
    };
    let [before, after] = [old, new].map(|it| nodes(&it.spec, None));
    let restarts = restarts(old, new);
    let restarted: BTreeSet<i32> = restarts.iter().flat_map(|it| it.nodes.clone()).collect();
    let restarts_all = (&before & &after).is_subset(&restarted);

    let mut all = Vec::new();
    all.extend(action(ActionType::AddNodes, "nodePools has more nodes", &after - &before));
    all.extend(reconfiguration(&old.spec, &new.spec, restarts_all));
    all.extend(restarts);
    all.extend(moves(old, new));
    all.extend(voter_change(old, new));
    all.extend(action(ActionType::RemoveNodes, "nodePools has fewer nodes", &before - &after));
    all.extend(metadata_upgrade(old, new));
    if new.spec.hibernate && !old.spec.hibernate {
        all.extend(action(ActionType::StopNodes, "hibernate is set", after));
    }
    all
}

/// Returns `None` if no node is affected.
fn action(type_: ActionType, reason: &str, nodes: BTreeSet<i32>) -> Option<PlannedAction> {
    (!nodes.is_empty()).then(|| PlannedAction {
        type_,
        reason: reason.to_owned(),
        nodes: nodes.into_iter().collect(),
        partitions: None,
        bytes: None,
    })
}

fn ids(pool: &NodePool) -> BTreeSet<i32> {
    (pool.first_node_id..pool.first_node_id.saturating_add(pool.replicas)).collect()
}

fn nodes(spec: &KafkaClusterSpec, role: Option<Role>) -> BTreeSet<i32> {
    let pools = spec.node_pools.iter();
    pools.filter(|it| role.is_none_or(|role| it.roles.contains(&role))).flat_map(ids).collect()
}

fn broker_count(spec: &KafkaClusterSpec) -> i32 {
    i32::try_from(nodes(spec, Some(Role::Broker)).len()).unwrap_or(i32::MAX)
}

fn configs(spec: &KafkaClusterSpec) -> BTreeMap<String, String> {
    with_defaults(&spec.broker_configs(), broker_count(spec))
}

fn reconfiguration(
    old: &KafkaClusterSpec,
    new: &KafkaClusterSpec,
    restarts_all: bool,
) -> Option<PlannedAction> {
    let [before, after] = [old, new].map(|spec| {
        let backup = spec.tiered_storage.iter().filter_map(|it| it.backup.as_ref());
        let mut all = configs(spec);
        all.extend(backup.flat_map(Backup::retention_configs));
        all
    });
    let changed: Vec<&str> = (BACKUP_RETENTION.iter().chain(NAMES.iter()).copied())
        .filter(|name| before.get(*name) != after.get(*name))
        .filter(|name| effective_value(name, &before) != effective_value(name, &after))
        // A restart delivers all other values.
        .filter(|name| !restarts_all || *name == MIN_ISR)
        .collect();
    let reason = format!("{} changed", changed.join(", "));
    action(ActionType::Reconfigure, &reason, nodes(new, None)).filter(|_| !changed.is_empty())
}

fn restarts(old: &KafkaCluster, new: &KafkaCluster) -> Vec<PlannedAction> {
    let mut by_reason: BTreeMap<String, BTreeSet<i32>> = BTreeMap::new();
    // Rolls precede moves, so nodes that the edit removes restart too.
    for old_pool in &old.spec.node_pools {
        let pool =
            new.spec.node_pools.iter().find(|it| it.name == old_pool.name).unwrap_or(old_pool);
        let (before, after) = (pod_settings(old, old_pool), pod_settings(new, pool));
        let names = before.keys().chain(after.keys()).map(String::as_str);
        let changed: BTreeSet<&str> =
            names.filter(|it| before.get(*it) != after.get(*it)).collect();
        if !changed.is_empty() {
            let reason = format!("{} changed", Vec::from_iter(changed).join(", "));
            by_reason.entry(reason).or_default().extend(ids(old_pool));
        }
    }
    by_reason.into_iter().filter_map(|(why, ids)| action(ActionType::Restart, &why, ids)).collect()
}

/// The settings whose change restarts a pool, with defaults filled in.
fn pod_settings(cluster: &KafkaCluster, pool: &NodePool) -> BTreeMap<String, Value> {
    let spec = &cluster.spec;
    let template = pool.template.clone().unwrap_or_default();
    let uses_topology = pool.roles.contains(&Role::Broker) && pool.rack.is_none()
        || template.topology_spread_constraints.is_empty()
        || template.affinity.as_ref().is_none_or(|it| it.pod_anti_affinity.is_none());
    let topology_key = spec.rack.as_ref().map_or(ZONE, |rack| &rack.topology_key);
    let storage = spec.tiered_storage.as_ref().map(TieredStorage::without_retention);
    let fields = [
        ("image", json!(spec.image)),
        ("imagePullPolicy", spec.image_pull_policy.map_or(json!("IfNotPresent"), |it| json!(it))),
        ("imagePullSecrets", json!(spec.image_pull_secrets)),
        ("listeners", listeners(spec, pool)),
        ("rack", json!([pool.rack, uses_topology.then_some(topology_key)])),
        ("resources", json!(pool.effective_resources())),
        ("template", json!(template)),
        ("the pool's config", json!(pool.config)),
        ("tieredStorage", json!(storage)),
        ("restoreFrom", json!(spec.restore_source())),
    ];
    let configs = configs(spec).into_iter().filter(|(name, _)| !is_dynamic(name));
    let apis = spec.http_apis().into_iter().filter(|_| pool.roles.contains(&Role::Broker));
    let apis = apis.map(|it| (it.kind.field, json!([it.listener, it.takeover, it.console])));
    let fields = fields.into_iter().chain(apis).map(|(name, value)| (name.to_owned(), value));
    fields.chain(configs.map(|(name, value)| (name, json!(value)))).collect()
}

/// Dedicated controllers depend only on whether clients authenticate, which decides on ACLs.
fn listeners(spec: &KafkaClusterSpec, pool: &NodePool) -> Value {
    if pool.roles.contains(&Role::Broker) {
        return spec.listeners.iter().map(listener_settings).collect();
    }
    let kinds: BTreeSet<bool> =
        spec.listeners.iter().map(|it| it.authentication.is_some()).collect();
    json!(spec.effective_authorization().is_none().then_some(kinds))
}

/// Routing, Service settings, network policies and the names of Secrets do not affect the pods.
fn listener_settings(listener: &Listener) -> Value {
    let authentication = listener.authentication.as_ref().map(|it| {
        let mut it = it.normalized();
        let issuer_ca = it.oauth.as_mut().and_then(|oauth| oauth.ca_secret_name.take());
        json!([it.type_, it.authority.is_some(), it.oauth, issuer_ca.is_some()])
    });
    let Listener { name, port, certificate, host, advertised_host, advertised_port, .. } = listener;
    let security = (listener.tls == Some(true), certificate.is_some(), authentication);
    json!([name, port, security, listener.effective_type(), host, advertised_host, advertised_port])
}

fn moves(old: &KafkaCluster, new: &KafkaCluster) -> Vec<PlannedAction> {
    let [before, after] = [old, new].map(|it| &nodes(&it.spec, Some(Role::Broker)) - &it.drained());
    let [was_auto, is_auto] = [old, new]
        .map(|it| it.spec.balancing.as_ref().and_then(|it| it.mode) == Some(BalancingMode::Auto));
    let moved = |reason, nodes| action(ActionType::MoveReplicas, reason, nodes);
    let balanced = if was_auto { &after - &before } else { after.clone() };
    let [old_factor, new_factor] =
        [old, new].map(|it| configs(&it.spec).get(OFFSETS_REPLICAS)?.parse::<i32>().ok());
    let all = [
        moved("the brokers are being drained or removed", &before - &after),
        moved("internal topics get more replicas", after).filter(|_| new_factor > old_factor),
        moved("balancing.mode is Auto: replicas move if the load is uneven", balanced)
            .filter(|_| is_auto),
    ];
    all.into_iter().flatten().collect()
}

/// The operator chooses among the listed controllers by rack and health.
fn voter_change(old: &KafkaCluster, new: &KafkaCluster) -> Option<PlannedAction> {
    let [before, after] = [old, new].map(|it| nodes(&it.spec, Some(Role::Controller)));
    let [from, to] = [&before, &after].map(|it| (it.len().clamp(1, 5) - 1) | 1);
    let quorum = old.status.as_ref().and_then(|status| status.quorum.as_ref());
    let voters = quorum.map_or(before, |it| it.voters.iter().copied().collect());
    if from == to {
        return action(ActionType::ChangeVoters, "voters are being replaced", &voters - &after);
    }
    let reason = format!("the quorum changes from {from} to {to} voters");
    action(ActionType::ChangeVoters, &reason, if to > from { &voters ^ &after } else { voters })
}

fn metadata_upgrade(old: &KafkaCluster, new: &KafkaCluster) -> Option<PlannedAction> {
    let requested = new.spec.metadata_version.as_ref()?;
    let current = old.status.as_ref().and_then(|status| status.metadata_version.as_ref());
    let is_new = old.spec.metadata_version.as_ref() != Some(requested)
        && current.is_none_or(|it| it.current != *requested);
    let reason = format!("metadataVersion is {requested}; an upgrade cannot be undone");
    action(ActionType::UpgradeMetadataVersion, &reason, nodes(&new.spec, None)).filter(|_| is_new)
}
