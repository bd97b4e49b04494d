//! `status.effectiveGrant` of a `KafkaUser`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::acl::{Acl, AclResource, PatternType, ResourceKind};
use super::quotas::Quotas;
use crate::effective;

/// The access that the stored spec grants, with defaults applied. It is in effect while `Ready` is
/// `True`. Compare it with your manifest: Helm drops misspelled fields with only a warning.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UserGrant {
    /// One line for each item of `spec.acls`, truncated to 512 characters.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    pub acls: Vec<String>,

    /// Every quota: an integer, or `unlimited` if the user has none of its own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "effective::limits_schema")]
    pub quotas: BTreeMap<String, Value>,
}

impl UserGrant {
    pub(super) fn new(acls: &[Acl], quotas: &Quotas) -> Self {
        Self {
            acls: acls.iter().map(line).collect(),
            quotas: effective::limits(&[
                ("producerByteRate", quotas.producer_byte_rate),
                ("consumerByteRate", quotas.consumer_byte_rate),
                ("requestPercentage", quotas.request_percentage.map(i64::from)),
                ("controllerMutationRate", quotas.controller_mutation_rate.map(i64::from)),
            ]),
        }
    }
}

/// The fields that have defaults come first, so that truncation never hides them.
fn line(acl: &Acl) -> String {
    let operations: Vec<String> = acl.operations.iter().map(|it| format!("{it:?}")).collect();
    let host = acl.host.as_deref().filter(|host| *host != "*").unwrap_or("any host");
    let lists = [
        ("topics", &acl.topics),
        ("groups", &acl.groups),
        ("transactionalIds", &acl.transactional_ids),
    ];
    let lists = lists.into_iter().filter(|(_, names)| !names.is_empty());
    let lists = lists.map(|(kind, names)| format!("{kind} {}", names.join(", ")));
    let resources: Vec<String> = acl.resource.iter().map(resource).chain(lists).collect();
    effective::truncated(format!(
        "{:?} {} from {host} on {}",
        acl.effective_permission(),
        operations.join(", "),
        resources.join("; ")
    ))
}

fn resource(resource: &AclResource) -> String {
    let (kind, name) = (resource.type_, resource.name.as_deref().unwrap_or_default());
    match resource.pattern.unwrap_or_default() {
        _ if kind == ResourceKind::Cluster => "the cluster".to_owned(),
        PatternType::Literal if name == "*" => format!("every {kind:?}"),
        PatternType::Literal => format!("the {kind:?} named exactly {name}"),
        PatternType::Prefixed => format!("every {kind:?} with the prefix {name}"),
    }
}
