//! `KafkaSchema`: a subject in the Schema Registry of a `KafkaCluster`.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;
use crate::topic::{ClusterRef, DeletionPolicy};

/// An optional context and a name. Each subject has one spelling, so that ownership and tenant
/// rules can compare strings.
const SUBJECT: &str = r"^(:\.[-a-zA-Z0-9._]+:)?[^:\x00-\x1f][^\x00-\x1f]*$";

/// The desired state of a subject.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaSchema",
    plural = "kafkaschemas",
    shortname = "ksc",
    category = "barnabas",
    namespaced,
    status = "KafkaSchemaStatus",
    derive = "PartialEq",
    doc = "KafkaSchema registers a schema under a subject in the Schema Registry of a \
         KafkaCluster. Each compatible change adds a version.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the schema is registered"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "Subject",
        type_ = "string",
        json_path = ".status.subject",
        description = "Subject in the registry"
    ),
    printcolumn(
        name = "Type",
        type_ = "string",
        json_path = ".spec.type",
        description = "Format of the schema"
    ),
    printcolumn(
        name = "Version",
        type_ = "integer",
        json_path = ".status.version",
        description = "Version of the last registered schema"
    ),
    printcolumn(
        name = "ID",
        type_ = "integer",
        json_path = ".status.id",
        description = "ID of the last registered schema"
    ),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Stalled\")].reason",
        description = "Reason why reconciliation is stalled, if it is"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    selectable = ".spec.clusterRef.name",
    validation = Rule::new(
        "self.spec.clusterRef == oldSelf.spec.clusterRef || !has(oldSelf.status) || \
         has(oldSelf.status.clusterRef) || !has(oldSelf.status.id)"
    )
    .message("clusterRef cannot change until the operator has set status.clusterRef: upgrade the \
              operator, or wait for it"),
    validation = Rule::new(
        "(has(self.spec.subject) ? self.spec.subject : self.metadata.name) == \
         (has(oldSelf.spec.subject) ? oldSelf.spec.subject : oldSelf.metadata.name)"
    )
    .message("subject cannot change: restore it, or create another KafkaSchema")
)]
#[x_kube(
    validation = Rule::new("has(self.schema) != has(self.schemaFrom)")
        .message("set exactly one of schema and schemaFrom")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSchemaSpec {
    /// The KafkaCluster, which must have `schemaRegistry`. After a change, the subject in the
    /// previous cluster is kept.
    pub cluster_ref: ClusterRef,

    /// The subject. Serializers use `<topic>-value` and `<topic>-key` by default. The prefix
    /// `:.<context>:` selects a context. Defaults to `metadata.name`. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512), regex(pattern = SUBJECT))]
    pub subject: Option<String>,

    /// The format of the schema: `AVRO`, `PROTOBUF`, or `JSON` for JSON Schema.
    #[serde(rename = "type", default)]
    pub type_: SchemaType,

    /// The schema text. Use `schemaFrom` for larger schemas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 131_072))]
    pub schema: Option<String>,

    /// Reads the schema text from a ConfigMap instead. The operator polls it for changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_from: Option<SchemaSource>,

    /// The registered schemas that this schema uses. Registration waits until they exist.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub references: Vec<SchemaReference>,

    /// The compatibility level of the subject.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility: Option<CompatibilityLevel>,

    /// Controls what deleting this resource does. `Retain` (default) keeps the subject. `Delete`
    /// soft-deletes all of its versions, unless another KafkaSchema has the same subject or this
    /// one was never registered. Consumers can still look up soft-deleted schemas by ID.
    #[serde(default)]
    pub deletion_policy: DeletionPolicy,
}

/// The format of a schema.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "UPPERCASE")]
pub enum SchemaType {
    /// Apache Avro.
    #[default]
    Avro,
    /// Protocol Buffers.
    Protobuf,
    /// JSON Schema.
    Json,
}

impl SchemaType {
    /// The name in the registry's API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Protobuf => "PROTOBUF",
            Self::Json => "JSON",
        }
    }
}

/// The compatibility level of the subject, which is set before the schema is registered. If
/// omitted, the operator does not manage it, and a new subject inherits the registry's level
/// (`BACKWARD` by default). Removing the field restores the inherited level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum CompatibilityLevel {
    /// The new schema can read data of the previous version.
    Backward,
    /// The new schema can read data of all versions.
    BackwardTransitive,
    /// The previous version can read data of the new schema.
    Forward,
    /// All versions can read data of the new schema.
    ForwardTransitive,
    /// Both directions, with the previous version.
    Full,
    /// Both directions, with all versions.
    FullTransitive,
    /// No check.
    None,
}

impl CompatibilityLevel {
    /// The name in the registry's API.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Backward => "BACKWARD",
            Self::BackwardTransitive => "BACKWARD_TRANSITIVE",
            Self::Forward => "FORWARD",
            Self::ForwardTransitive => "FORWARD_TRANSITIVE",
            Self::Full => "FULL",
            Self::FullTransitive => "FULL_TRANSITIVE",
            Self::None => "NONE",
        }
    }
}

/// The source of a schema's text.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SchemaSource {
    /// A key of a ConfigMap in the namespace of this resource.
    pub config_map_key_ref: ConfigMapKeyRef,
}

/// A key of a ConfigMap.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConfigMapKeyRef {
    /// Name of the ConfigMap.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"))]
    pub name: String,

    /// The key in the ConfigMap's `data`.
    #[schemars(length(min = 1, max = 253), regex(pattern = r"^[-a-zA-Z0-9._]+$"))]
    pub key: String,
}

/// A schema's use of another schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SchemaReference {
    /// The full name of the Avro type, the Protobuf import path, or the JSON Schema `$ref`.
    #[schemars(length(min = 1, max = 512))]
    pub name: String,

    /// The subject of the referenced schema.
    #[schemars(length(min = 1, max = 512), regex(pattern = SUBJECT))]
    pub subject: String,

    /// The version of that subject. If omitted, the reference follows the latest version, so each
    /// new version there also adds one here.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 2_147_483_647))]
    pub version: Option<i32>,
}

/// The observed state of the subject.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaSchemaStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The schema's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while
    /// true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The KafkaCluster that this status describes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_ref: Option<ClusterRef>,

    /// The subject in the registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<String>,

    /// The schema ID, which serializers write into each record. After a rejected change, this is
    /// still the ID of the last registered schema.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<i32>,

    /// The version of the subject that has this ID.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<i32>,

    /// The latest version of the subject. It exceeds `version` if a client has registered another
    /// schema, or if the spec was reverted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub latest_version: Option<i32>,

    /// The compatibility level that this resource has set on the subject, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compatibility: Option<String>,
}

impl KafkaSchema {
    /// The subject in the registry.
    #[must_use]
    pub fn subject(&self) -> &str {
        self.spec.subject.as_deref().or(self.metadata.name.as_deref()).unwrap_or_default()
    }
}
