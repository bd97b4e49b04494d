//! Decides which edits the operator reverts, and what to do instead. No I/O.

use barnabas_client::cluster::{QuotaChange, QuotaEntity};
use barnabas_crds::config::defaults::MIN_ISR;
use barnabas_crds::config::{ConfigValue, topic};
use barnabas_crds::labels::PAUSED;
use barnabas_metadata::link::{DesiredState, Link, LinkPhase};
use barnabas_metadata::quota;
use barnabas_registry_client::Version;
use serde::Deserialize;
use serde_json::Value;

use super::Edit;
use crate::admin::usage::MANAGED_PREFIX;
use crate::cluster::{ConfigChange, ResourceKind};
use crate::kubernetes::{ApiKind, KAFKA_CLUSTER, KAFKA_SCHEMA, KAFKA_TOPIC, KAFKA_USER, items};
use crate::output::undo::quote;

/// The operator adds it once a KafkaUser has taken its user over.
const USER_FINALIZER: &str = "kafka.barnabas.dev/user";
/// Each quota by its name in Kafka and in a spec.
const QUOTAS: [(&str, &str); 4] = [
    (quota::PRODUCER_BYTE_RATE, "producerByteRate"),
    (quota::CONSUMER_BYTE_RATE, "consumerByteRate"),
    (quota::REQUEST_PERCENTAGE, "requestPercentage"),
    (quota::CONTROLLER_MUTATION_RATE, "controllerMutationRate"),
];

/// The topic that a KafkaTopic has taken over.
pub(crate) fn managed_topic(object: &Value) -> Option<&str> {
    let status = &object["status"];
    status["topicName"].as_str().filter(|_| status["topicId"].is_string())
}

/// Whether a KafkaTopic is paused.
pub(crate) fn is_paused(object: &Value) -> bool {
    object["metadata"]["annotations"][PAUSED] == "true"
}

/// Names the resource of a link that has one.
pub(crate) fn link_note(link: &Link) -> Option<String> {
    let owner = link.definition.owner.as_ref().filter(|_| !link.is_deleted)?;
    Some(format!(
        "the operator manages {} and reverts changes to it: edit the KafkaClusterLink {owner}",
        link.name
    ))
}

/// Names the resource of a tenant that has one.
pub(crate) fn tenant_note(name: &str) -> Option<String> {
    let namespace = name.strip_prefix(MANAGED_PREFIX)?;
    Some(format!(
        "the operator manages {name} and reverts changes to it: edit the KafkaTenant that selects \
         the namespace {namespace}"
    ))
}

/// The operator leaves a link alone once its cut-over has begun.
pub(super) fn link(link: &Link, state: Option<DesiredState>) -> Option<String> {
    let is_reverted = link.phase == LinkPhase::Mirroring && state != Some(link.definition.state);
    link_note(link).filter(|_| is_reverted)
}

/// The kind of resource to ask about an edit.
pub(super) fn manager(edit: &Edit) -> Option<ApiKind> {
    Some(match edit {
        Edit::Configs(resource, _) => match resource.kind {
            ResourceKind::Topic => KAFKA_TOPIC,
            ResourceKind::Group => KAFKA_USER,
            // The operator keeps the configs of single brokers.
            ResourceKind::Broker => (resource.name == "default").then_some(KAFKA_CLUSTER)?,
        },
        Edit::TopicDeletion(_) | Edit::Partitions(..) | Edit::ReplicationFactor(..) => KAFKA_TOPIC,
        Edit::Password(_) | Edit::AclCreation(_) | Edit::AclDeletion(_) => KAFKA_USER,
        Edit::Quotas(entity, _) => quota_user(entity)?.map_or(KAFKA_CLUSTER, |_| KAFKA_USER),
        Edit::SchemaDeletion(..) | Edit::Compatibility(..) => KAFKA_SCHEMA,
        Edit::Tenant(_) | Edit::Link(..) => return None,
    })
}

/// Explains why an edit would not last, if `object`, which is of the [`manager`] kind, reverts it.
pub(super) fn objection(edit: &Edit, object: &Value) -> Option<String> {
    let (kind, metadata) = (manager(edit)?, &object["metadata"]);
    if !metadata["deletionTimestamp"].is_null() {
        return None;
    }
    let advice = match kind {
        KAFKA_TOPIC => of_topic(edit, object),
        KAFKA_USER => of_user(edit, object),
        KAFKA_SCHEMA => of_schema(edit, object),
        _ => of_cluster(edit, &object["spec"]),
    }?;
    let [namespace, name] = ["namespace", "name"].map(|it| metadata[it].as_str().unwrap_or("?"));
    Some(format!("{} {namespace}/{name} {advice}", kind.name))
}

fn of_topic(edit: &Edit, object: &Value) -> Option<String> {
    let (spec, status) = (&object["spec"], &object["status"]);
    let topic = managed_topic(object).filter(|_| !is_paused(object))?;
    let is_kept = |name: &str| {
        name.ends_with(".throttled.replicas")
            || items(&status["copiedConfigs"]).any(|it| it == name)
    };
    let field = match edit {
        Edit::Configs(resource, change)
            if resource.name == topic && reverts_configs(change, &spec["config"], is_kept) =>
        {
            "config"
        }
        Edit::ReplicationFactor(name, replicas)
            if name == topic
                && spec["replicas"].as_u64().is_some_and(|it| it != *replicas as u64) =>
        {
            "replicas"
        }
        Edit::Partitions(name, count)
            if name == topic
                && spec["partitions"].as_i64().is_some_and(|it| it < i64::from(*count)) =>
        {
            return Some(format!(
                "would stall, because {topic} cannot shrink: raise spec.partitions"
            ));
        }
        Edit::TopicDeletion(name) if name == topic => {
            return Some(format!("would recreate {topic}, without records: delete the resource"));
        }
        _ => return None,
    };
    let pause = format!("`barnabas topic pause {topic}`");
    Some(format!("would revert this change: edit its spec.{field}, or first run {pause}"))
}

fn of_user(edit: &Edit, object: &Value) -> Option<String> {
    let (metadata, spec, status) = (&object["metadata"], &object["spec"], &object["status"]);
    items(&metadata["finalizers"]).find(|it| **it == USER_FINALIZER)?;
    let is_managed = |user: &str| {
        let prefix = format!("system:serviceaccount:{}:", metadata["namespace"].as_str()?);
        let is_listed = |name: &str| items(&status["serviceAccounts"]).any(|it| it == name);
        (status["userName"] == user || user.strip_prefix(&prefix).is_some_and(is_listed))
            .then_some(())
    };
    let (user, field, verb) = match edit {
        Edit::Password(user) => (user.as_str(), "authentication", "block"),
        Edit::AclCreation(acl) => (user_of(&acl.principal), "acls", "block"),
        Edit::AclDeletion(filter) => (user_of(filter.principal.as_deref()?), "acls", "block"),
        Edit::Quotas(entity, change) if reverts_quotas(change, &spec["quotas"]) => {
            (quota_user(entity)??, "quotas", "throttle")
        }
        Edit::Configs(group, change) => {
            items(&status["groups"]).find(|it| **it == group.name)?;
            let configs = &spec["groupConfigs"][&group.name];
            let text = "would revert this change: edit its spec.groupConfigs";
            return reverts_configs(change, configs, |_| false).then(|| text.to_owned());
        }
        _ => return None,
    };
    is_managed(user)?;
    let text = format!("would revert this change: edit its spec.{field}");
    Some(if user.starts_with("Group:") {
        text
    } else {
        format!("{text}, or in an emergency use `barnabas user {verb} {}`", quote(user))
    })
}

fn of_schema(edit: &Edit, object: &Value) -> Option<String> {
    let (level, status) = (object["spec"]["compatibility"].as_str(), &object["status"]);
    let (subject, own) = (status["subject"].as_str()?, status["version"].as_i64()?);
    let advice = match edit {
        Edit::SchemaDeletion(name, version) if name == subject => {
            let deleted = match version {
                None => Some(own),
                Some(Version::Latest) => status["latestVersion"].as_i64(),
                Some(Version::Number(number)) => Some(i64::from(*number)),
            };
            (deleted == Some(own)).then_some("would register its schema again: edit or delete it")
        }
        Edit::Compatibility(name, new) if name == subject => {
            let level = level?;
            let is_reverted = new.as_ref().is_none_or(|it| !it.eq_ignore_ascii_case(level));
            is_reverted.then_some("would revert this change: edit its spec.compatibility")
        }
        _ => None,
    };
    advice.map(str::to_owned)
}

fn of_cluster(edit: &Edit, spec: &Value) -> Option<String> {
    let field = match edit {
        _ if spec["suspend"] == true => return None,
        Edit::Configs(_, ConfigChange { set, unset }) => {
            let differs = |(name, value): &(String, String)| {
                name == MIN_ISR && !is_same(name, value, &spec["config"][name])
            };
            (set.iter().any(differs) || unset.iter().any(|it| it == MIN_ISR)).then_some("config")?
        }
        Edit::Quotas(_, change) => {
            let quotas = &spec["defaultUserQuotas"];
            (quotas.is_object() && reverts_quotas(change, quotas)).then_some("defaultUserQuotas")?
        }
        _ => return None,
    };
    Some(format!("would revert this change: edit its spec.{field}"))
}

/// Whether a change departs from `desired`. `is_kept` selects configs that stay without it.
fn reverts_configs(change: &ConfigChange, desired: &Value, is_kept: impl Fn(&str) -> bool) -> bool {
    let differs = |(name, value): &(String, String)| match &desired[name] {
        Value::Null => !is_kept(name),
        desired => !is_same(name, value, desired),
    };
    change.set.iter().any(differs) || change.unset.iter().any(|name| !desired[name].is_null())
}

fn is_same(name: &str, value: &str, desired: &Value) -> bool {
    let value = topic::canonical(name, &ConfigValue::Text(value.to_owned()));
    ConfigValue::deserialize(desired).is_ok_and(|it| topic::canonical(name, &it) == value)
}

fn reverts_quotas(change: &QuotaChange, desired: &Value) -> bool {
    let value = |name: &str| desired[QUOTAS.iter().find(|it| it.0 == name)?.1].as_f64();
    (change.is_empty() && desired.is_object())
        || change.iter().any(|(name, new)| *new != value(name))
}

/// The user of an entity without a client ID, which is `None` for the default user.
fn quota_user(entity: &QuotaEntity) -> Option<Option<&str>> {
    entity.get(quota::USER).filter(|_| entity.len() == 1).map(Option::as_deref)
}

/// A KafkaUser's status has the whole principal only for a group.
fn user_of(principal: &str) -> &str {
    principal.strip_prefix("User:").unwrap_or(principal)
}
