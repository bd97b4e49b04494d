//! Tenant rules for KafkaConnects. No I/O.

use std::sync::Arc;

use barnabas_crds::KafkaConnect;
use barnabas_crds::connect::ConnectStorage;
use barnabas_crds::tenant::TenantConnect;
use kube::ResourceExt;

use super::needs::Needs;
use crate::condition::Health;
use crate::connect::patterns::matches_any;
use crate::connect::runtime::AccessScope;
use crate::reason::Reason;
use crate::tenant::{Grant, PrefixScope, Violation, name_list};

/// A KafkaConnect with what its tenancy check depends on.
pub(super) struct Request<'a> {
    pub connect: &'a KafkaConnect,
    /// The other KafkaConnects in the namespace.
    pub siblings: &'a [Arc<KafkaConnect>],
    /// The replicas of the existing StatefulSet.
    pub running: i32,
    pub default_image: &'a str,
}

/// Checks a KafkaConnect against its namespace's grant, and returns its group and topics.
pub(super) fn check_tenancy(
    request: &Request<'_>,
    scope: &AccessScope,
) -> Result<ConnectStorage, Health> {
    let connect = request.connect;
    if matches!(scope, AccessScope::Owner) {
        return Ok(chosen_storage(connect).unwrap_or_else(|| derived_storage(connect, "", "")));
    }
    let granted = scope.grant().and_then(|it| Some((it, it.tenant.spec.connect.as_ref()?)));
    let Some((grant, rules)) = granted else {
        let message = format!(
            "no KafkaTenant allows Kafka Connect in this namespace: ask the owner of KafkaCluster \
             {} to set connect in the KafkaTenant that selects it",
            connect.spec.cluster_ref.name
        );
        return Err(Health::stalled(Reason::ConnectNotGranted, message));
    };
    let storage = chosen_storage(connect).unwrap_or_else(|| {
        let namespace = connect.namespace().unwrap_or_default();
        let prefix = |scope| grant.exclusive_prefix(scope, &namespace).unwrap_or_default();
        derived_storage(connect, &prefix(PrefixScope::Groups), &prefix(PrefixScope::Topics))
    });
    let needs = Needs::new(&connect.spec, request.default_image);
    let violations = [
        foreign_images(&needs, rules),
        foreign_secrets(connect, &needs, rules),
        foreign_settings(&needs, rules),
        scheduling(connect, rules),
        annotations(connect),
        too_many_replicas(request, rules),
        foreign_storage(&storage, grant),
    ];
    match Violation::merge(violations.into_iter().flatten().collect()) {
        Some(violation) => Err(violation.health()),
        None => Ok(storage),
    }
}

/// The names in the spec, or those derived earlier: a change to the grant must not move them.
pub(super) fn chosen_storage(connect: &KafkaConnect) -> Option<ConnectStorage> {
    connect.spec.storage.clone().or_else(|| connect.status.as_ref()?.storage.clone())
}

fn derived_storage(connect: &KafkaConnect, groups: &str, topics: &str) -> ConnectStorage {
    let name = format!("{}-connect", connect.name_any());
    ConnectStorage {
        group_id: format!("{groups}{name}"),
        config_topic: format!("{topics}{name}-configs"),
        offset_topic: format!("{topics}{name}-offsets"),
        status_topic: format!("{topics}{name}-status"),
    }
}

fn foreign_images(needs: &Needs, rules: &TenantConnect) -> Option<Violation> {
    let names = name_list(needs.images.iter().filter(|image| !matches_any(&rules.images, image)))?;
    let message = format!(
        "this namespace may not run {names}: use an allowed image ({}), or ask for it to be added \
         to connect.images of the KafkaTenant",
        listed(&rules.images)
    );
    Some(Violation { rule: Reason::ImageNotGranted, message })
}

fn foreign_secrets(
    connect: &KafkaConnect,
    needs: &Needs,
    rules: &TenantConnect,
) -> Option<Violation> {
    let secrets = connect.spec.secrets.iter().chain(&needs.secrets);
    let names = name_list(secrets.filter(|name| !matches_any(&rules.secrets, name)))?;
    let message = format!(
        "workers in this namespace may not use the Secret {names}: use an allowed name ({}), or \
         ask for it to be added to connect.secrets of the KafkaTenant",
        listed(&rules.secrets)
    );
    Some(Violation { rule: Reason::SecretNotGranted, message })
}

fn foreign_settings(needs: &Needs, rules: &TenantConnect) -> Option<Violation> {
    let missing = needs.settings.iter().filter(|it| !rules.pod_settings.contains(it));
    let missing: Vec<String> = missing.map(|it| format!("{it:?}")).collect();
    let message = format!(
        "workers in this namespace may not have the settings {}: remove them, or ask for them to \
         be added to connect.podSettings of the KafkaTenant",
        name_list(&missing)?
    );
    Some(Violation { rule: Reason::PodSettingNotGranted, message })
}

/// Affinity needs no rule, because it can only narrow the node selector.
fn scheduling(connect: &KafkaConnect, rules: &TenantConnect) -> Option<Violation> {
    let template = connect.spec.template.clone().unwrap_or_default();
    let mut fixes = Vec::new();
    if let Some(allowed) = &rules.priority_classes
        && template.priority_class_name.is_some_and(|name| !matches_any(allowed, &name))
    {
        fixes.push(format!("use an allowed priorityClassName ({})", listed(allowed)));
    }
    // A toleration without a key matches every taint.
    let mut keys = template.tolerations.iter().map(|it| it.key.as_deref().unwrap_or_default());
    if let Some(allowed) = &rules.toleration_keys
        && keys.any(|key| !matches_any(allowed, key))
    {
        fixes.push(format!("use only allowed keys in tolerations ({})", listed(allowed)));
    }
    for (label, value) in &rules.node_selector {
        if template.node_selector.get(label) != Some(value) {
            fixes.push(format!("set {label}: {value} in nodeSelector"));
        }
    }
    let message = format!("the KafkaTenant restricts template: {}", fixes.join("; "));
    (!fixes.is_empty()).then_some(Violation { rule: Reason::SchedulingNotGranted, message })
}

/// Sidecar injectors take images and Secrets from annotations.
fn annotations(connect: &KafkaConnect) -> Option<Violation> {
    let metadata = connect.spec.template.as_ref()?.metadata.as_ref()?;
    let names = name_list(metadata.annotations.keys())?;
    let message = format!(
        "pod annotations could add images and Secrets outside the grant: remove {names} from \
         template.metadata.annotations"
    );
    Some(Violation { rule: Reason::AnnotationsNotGranted, message })
}

/// Existing workers take priority, then older resources. Lowering the limit only blocks growth.
fn too_many_replicas(request: &Request<'_>, rules: &TenantConnect) -> Option<Violation> {
    let rank = |it: &KafkaConnect| (it.creation_timestamp(), it.name_any());
    let connect = request.connect;
    let others =
        request.siblings.iter().filter(|it| it.spec.cluster_ref == connect.spec.cluster_ref);
    let used = others.map(|other| {
        let running = other.status.as_ref().map_or(0, |status| status.replicas);
        let competes = running > 0 || request.running > 0 || rank(other) < rank(connect);
        running.max(if competes { other.spec.replicas } else { 0 })
    });
    let (used, wanted, limit) = (used.sum::<i32>(), connect.spec.replicas, rules.max_replicas);
    (wanted > request.running && used + wanted > limit).then(|| {
        let message = format!(
            "this namespace may run {limit} workers, and its other KafkaConnects request {used}: \
             lower replicas, or ask for a higher connect.maxReplicas in the KafkaTenant"
        );
        Violation { rule: Reason::ReplicaLimit, message }
    })
}

fn foreign_storage(storage: &ConnectStorage, grant: &Grant) -> Option<Violation> {
    let has_topics = storage.topics().iter().all(|topic| grant.allows_topic(topic));
    (!has_topics || !grant.allows_group(&storage.group_id)).then(|| {
        let message = format!(
            "the group {} must start with {}, and the topics {} with {}: recreate the KafkaConnect \
             with such names in storage, or without storage",
            storage.group_id,
            grant.group_prefixes(),
            storage.topics().join(", "),
            grant.topic_prefixes()
        );
        Violation { rule: Reason::StoragePrefix, message }
    })
}

fn listed(patterns: &[String]) -> String {
    name_list(patterns).unwrap_or_else(|| "none".to_owned())
}

#[cfg(test)]
mod tests;
