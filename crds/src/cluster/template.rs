//! Pod customization for a node pool.

use std::collections::BTreeMap;

use k8s_openapi::api::core::v1::{Affinity, Toleration, TopologySpreadConstraint};
use kube::KubeSchema;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::pod::PodExtensions;

/// Metadata, scheduling and additions for the pods of a pool or a KafkaConnect.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, KubeSchema)]
#[serde(rename_all = "camelCase")]
pub struct PodTemplate {
    /// Labels and annotations to add to the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<PodMetadata>,

    /// Labels that a Kubernetes node must have to run the pods.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub node_selector: BTreeMap<String, String>,

    /// Taints that the pods tolerate; see `kubectl explain pod.spec.tolerations`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "plain::<Vec<Toleration>>")]
    pub tolerations: Vec<Toleration>,

    /// Scheduling constraints; see `kubectl explain pod.spec.affinity`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "plain::<Affinity>")]
    pub affinity: Option<Affinity>,

    /// Controls how pods are spread; see `kubectl explain pod.spec.topologySpreadConstraints`. By
    /// default, pods are spread across zones and nodes where possible.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "plain::<Vec<TopologySpreadConstraint>>")]
    pub topology_spread_constraints: Vec<TopologySpreadConstraint>,

    /// PriorityClass of the pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 253))]
    pub priority_class_name: Option<String>,

    /// The time allowed for a controlled shutdown, in seconds. Defaults to 120.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10, max = 3600))]
    pub termination_grace_period_seconds: Option<i64>,

    /// Additions to the pod and its main container.
    #[serde(flatten)]
    pub extensions: Box<PodExtensions>,
}

/// Labels and annotations to add to generated objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PodMetadata {
    /// Additional labels.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "labels")]
    pub labels: BTreeMap<String, String>,

    /// Additional annotations.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "annotations")]
    pub annotations: BTreeMap<String, String>,
}

fn labels(_: &mut SchemaGenerator) -> Schema {
    let pattern = "^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$";
    string_map(&json!({"type": "string", "maxLength": 63, "pattern": pattern}))
}

fn annotations(_: &mut SchemaGenerator) -> Schema {
    string_map(&json!({"type": "string", "maxLength": 4096}))
}

fn string_map(value: &Value) -> Schema {
    schemars::json_schema!({
        "type": "object",
        "maxProperties": 32,
        "additionalProperties": value,
        "x-kubernetes-validations": [{
            "rule": "self.all(k, k == 'app.kubernetes.io/part-of' || \
                     !k.startsWith('app.kubernetes.io/') && \
                     !k.startsWith('kafka.barnabas.dev/') && \
                     !k.startsWith('statefulset.kubernetes.io/'))",
            "message": "keys under app.kubernetes.io/, statefulset.kubernetes.io/ and \
                 kafka.barnabas.dev/ are reserved for the operator: choose another prefix",
        }],
    })
}

/// Schema of a Kubernetes type without descriptions, which would multiply the CRD's size and are
/// available from `kubectl explain pod`. Adds bounds to `int32` fields: the API server does not
/// enforce the format, and one undeserializable resource would fail the whole list.
pub(super) fn plain<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    let mut schema = T::json_schema(generator).to_value();
    simplify(&mut schema);
    Schema::try_from(schema).unwrap_or_default()
}

fn simplify(schema: &mut Value) {
    match schema {
        Value::Object(fields) => {
            if fields.get("description").is_some_and(Value::is_string) {
                fields.remove("description");
            }
            if fields.get("format").is_some_and(|format| format == "int32") {
                fields.insert("minimum".to_owned(), i32::MIN.into());
                fields.insert("maximum".to_owned(), i32::MAX.into());
            }
            fields.values_mut().for_each(simplify);
        }
        Value::Array(items) => items.iter_mut().for_each(simplify),
        _ => {}
    }
}
