//! The settings of a cluster that comes from Strimzi, and their CEL rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// An adoption in progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Adoption {
    /// The nodes that Strimzi runs. The operator neither starts nor stops them, nor the nodes of
    /// the same pool with lower IDs.
    #[serde(default)]
    #[schemars(length(max = 1000))]
    pub foreign_nodes: Vec<i32>,

    /// The node to be replaced next. The `Reconciling` condition has the reason `NodeMayStop` while
    /// that is safe.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<i32>,

    /// Set by `--confirm`. Only then can `adoption` be removed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub confirmed: Option<bool>,
}

/// Authorization as in Strimzi.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Authorization {
    /// Whether ACLs apply.
    #[serde(rename = "type", default)]
    pub type_: AuthorizationType,

    /// The users that ACLs do not apply to, such as `admin`, `CN=admin` and `ANONYMOUS`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 256),
        inner(length(min = 1, max = 512), regex(pattern = r"^[^;\x00-\x1f]+$"))
    )]
    pub super_users: Vec<String>,
}

/// With `simple` (default), ACLs apply. With `none`, every client that can connect has full access.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum AuthorizationType {
    /// Kafka's standard authorizer.
    #[default]
    Simple,
    /// No authorizer.
    None,
}

impl Authorization {
    /// Whether ACLs apply.
    pub fn has_acls(&self) -> bool {
        self.type_ == AuthorizationType::Simple
    }

    /// Whether unauthenticated clients have full access.
    pub fn trusts_anonymous(&self) -> bool {
        !self.has_acls() || self.super_users.iter().any(|it| it == "ANONYMOUS")
    }
}

const IS_STRIMZI: &str = "(has(self.spec.layout) && self.spec.layout == 'Strimzi')";
/// The CRD of 0.4.0 drops the fields, which the user must then be able to restore.
const IS_MISMATCHED: &str = "(has(oldSelf.status) && has(oldSelf.status.conditions) && \
    oldSelf.status.conditions.exists(c, c.reason == 'LayoutMismatch'))";
/// Fields that need a cluster without Apache Kafka nodes, or would differ between the two kinds.
const AFTER_ADOPTION: [&str; 12] = [
    "authority",
    "caSecretName",
    "console",
    "defaultUserQuotas",
    "extensions",
    "formatVersion",
    "hibernate",
    "metadataVersion",
    "restProxy",
    "restoreFrom",
    "schemaRegistry",
    "tieredStorage",
];

/// Adds the rules to the schema of a KafkaCluster.
pub(crate) fn declare_adoption_rules(schema: &mut Value) {
    let rules = layout_rules().into_iter().chain(adoption_rules());
    if let Some(existing) = schema["x-kubernetes-validations"].as_array_mut() {
        existing.extend(rules.map(|(rule, message)| json!({"rule": rule, "message": message})));
    }
}

fn layout_rules() -> [(String, String); 5] {
    let was_strimzi = IS_STRIMZI.replace("self", "oldSelf");
    let volume =
        |pool: &str| format!("(has({pool}.storage.volumeId) ? {pool}.storage.volumeId : -1)");
    [
        (
            format!("{IS_STRIMZI} == {was_strimzi} || {IS_MISMATCHED}"),
            "layout cannot change, because it names the volumes and addresses: restore it",
        ),
        (
            format!(
                "self.spec.nodePools.all(n, oldSelf.spec.nodePools.all(o, o.name != n.name || \
                 {} == {})) || {IS_MISMATCHED}",
                volume("o"),
                volume("n")
            ),
            "storage.volumeId cannot change, because it names the PVCs: restore it",
        ),
        (
            format!("{IS_STRIMZI} || self.spec.nodePools.all(p, !has(p.storage.volumeId))"),
            "storage.volumeId requires layout: Strimzi",
        ),
        (
            format!("{IS_STRIMZI} || !has(self.spec.authorization)"),
            "authorization requires layout: Strimzi. Otherwise the acls of KafkaUsers apply on \
             every listener with authentication",
        ),
        (
            "!has(self.spec.restoreFrom) || !has(self.spec.authorization) || \
             self.spec.authorization.type != 'none'"
                .to_owned(),
            "a restore needs an authorizer to revoke restored access: set authorization.type to \
             simple",
        ),
    ]
    .map(|(rule, message)| (rule, message.to_owned()))
}

fn adoption_rules() -> [(String, String); 5] {
    let unset = AFTER_ADOPTION.map(|field| match field {
        "hibernate" => "!(has(self.spec.hibernate) && self.spec.hibernate)".to_owned(),
        _ => format!("!has(self.spec.{field})"),
    });
    [
        (
            format!("!has(self.spec.adoption) || {IS_STRIMZI} && has(self.spec.clusterId)"),
            "adoption requires layout: Strimzi and clusterId".to_owned(),
        ),
        (
            format!("!has(self.spec.adoption) || {}", unset.join(" && ")),
            format!("confirm the adoption before you set any of {}", AFTER_ADOPTION.join(", ")),
        ),
        (
            format!("!has(self.spec.adoption) || has(oldSelf.spec.adoption) || {IS_MISMATCHED}"),
            "adoption cannot be added to an existing cluster".to_owned(),
        ),
        (
            "has(self.spec.adoption) || !has(oldSelf.spec.adoption) || \
             size(oldSelf.spec.adoption.foreignNodes) == 0 && \
             has(oldSelf.spec.adoption.confirmed) && oldSelf.spec.adoption.confirmed"
                .to_owned(),
            "keep adoption until barnabas adopt strimzi --confirm removes it".to_owned(),
        ),
        (
            "!has(self.spec.adoption) || !has(oldSelf.spec.adoption) || \
             size(self.spec.listeners) == size(oldSelf.spec.listeners) && \
             self.spec.listeners.all(n, oldSelf.spec.listeners.exists(o, o.port == n.port)) && \
             size(self.spec.nodePools) == size(oldSelf.spec.nodePools) && \
             self.spec.nodePools.all(n, oldSelf.spec.nodePools.exists(o, o.name == n.name && \
             o.replicas == n.replicas && o.firstNodeId == n.firstNodeId)) && \
             (has(self.spec.authorization) ? has(oldSelf.spec.authorization) && \
             self.spec.authorization == oldSelf.spec.authorization : \
             !has(oldSelf.spec.authorization))"
                .to_owned(),
            "the nodes, listeners and authorization must stay those of Strimzi: confirm the \
             adoption first, or go back"
                .to_owned(),
        ),
    ]
}
