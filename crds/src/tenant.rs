//! `KafkaTenant`: what other namespaces may have of a `KafkaCluster`.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::topic::ClusterRef;
use crate::{condition, effective};

mod limits;
mod selector;

pub use limits::TenantLimits;
pub(crate) use selector::reject_unknown_keys;
pub use selector::{LabelOperator, LabelRequirement, NamespaceSelector};

/// Stands for the name of a tenant's namespace in a prefix.
pub const NAMESPACE: &str = "{namespace}";
/// Prefixes that are not for all names, for Kafka's own topics, or for those of a namespace whose
/// name begins with that of the tenant.
const PREFIXES: &str = "self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?\
                        ([{]namespace[}][._][a-zA-Z0-9._-]*)?$'))";
const OTHER_PREFIX: &str = "prefixes have letters, digits, '.', '-' and '_', and do not begin with \
                            '_'. After {namespace} comes '.' or '_': otherwise the namespace shop \
                            could use names of shop-two";

/// What other namespaces may have of a Kafka cluster.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[expect(clippy::duplicated_attributes, reason = "each column has a type of its own")]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaTenant",
    plural = "kafkatenants",
    shortname = "kte",
    category = "barnabas",
    namespaced,
    status = "KafkaTenantStatus",
    derive = "PartialEq",
    doc = "Lets other namespaces have KafkaTopics and KafkaUsers of a KafkaCluster in this one, \
           within prefixes and limits. Without it nobody else can.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether namespaces get what it grants"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "The KafkaCluster that it is about"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "How it stands, in words"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTenantSpec {
    /// The KafkaCluster, in the namespace of this resource.
    // CEL reserves the word `namespace`: Kubernetes calls the field so.
    #[x_kube(
        validation = Rule::new("!has(self.__namespace__)").message(
            "a KafkaTenant is in the namespace of its KafkaCluster: create it there, and remove \
             clusterRef.namespace"
        )
    )]
    pub cluster_ref: ClusterRef,

    /// The namespaces that it is for, by `matchLabels` and `matchExpressions`. `{}` selects all
    /// namespaces and sets a `Warning` condition. If several KafkaTenants select a namespace, the
    /// first one by name applies.
    pub namespace_selector: NamespaceSelector,

    /// How the names of their topics have to begin. `{namespace}` stands for the name of the
    /// namespace, so that `{namespace}.` gives each one names of its own.
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 200)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(PREFIXES).message(OTHER_PREFIX)
    )]
    pub topic_prefixes: Vec<String>,

    /// The same for consumer groups and transactional ids, by default as for topics.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 200)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(PREFIXES).message(OTHER_PREFIX)
    )]
    pub group_prefixes: Vec<String>,

    /// The configs that KafkaTopics may set, by default all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64)))]
    pub topic_configs: Option<Vec<String>>,

    /// How much each of the namespaces may have, as integers or quantities such as `10Gi`. A key
    /// that is left out has no limit. `topics`: KafkaTopics. `partitions`: partitions of all
    /// topics; each KafkaTopic must then set `partitions`. `storageBytes`: the sum of `partitions`
    /// times `retention.bytes`, without replicas; each KafkaTopic must then set both.
    /// `producerByteRate`, `consumerByteRate` (bytes per second and broker) and `requestPercentage`
    /// (percent of one thread of each broker): the sum of that quota over all KafkaUsers; each
    /// must then set it in `quotas`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "limits::schema")]
    pub limits: Option<TenantLimits>,
}

/// What the operator knows about a tenant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTenantStatus {
    /// The generation of the spec that this status is about.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// `Ready`, and why it is not. `Warning` while the grant differs from what it seems to be.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// What namespaces have of their limits: the first 100 by name of those that have anything.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub namespaces: Vec<TenantUse>,

    /// What the stored spec grants, with all defaults filled in.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_grant: Option<TenantGrant>,
}

/// What the stored spec grants, with all defaults filled in. Compare it with your manifest: Helm
/// drops misspelled fields with only a warning. Texts are truncated to 512 characters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantGrant {
    /// `all namespaces`, or the selector as `kubectl get namespaces --selector` takes it.
    pub namespaces: String,

    /// The prefixes of topics.
    pub topic_prefixes: Vec<String>,

    /// The prefixes of consumer groups and transactional ids.
    pub group_prefixes: Vec<String>,

    /// The configs that KafkaTopics may set: `all`, `none`, or their names.
    pub topic_configs: String,

    /// Every limit: an integer, or `unlimited`.
    #[schemars(schema_with = "effective::limits_schema")]
    pub limits: BTreeMap<String, Value>,
}

/// What a namespace has of its limits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantUse {
    /// The namespace.
    pub name: String,
    /// Its KafkaTopics.
    pub topics: i64,
    /// Their partitions, as far as the specs say.
    pub partitions: i64,
    /// Bytes that they may keep, as far as the specs say.
    pub storage_bytes: i64,
    /// Bytes per second and broker that its KafkaUsers may produce, as far as there are quotas.
    pub producer_byte_rate: i64,
    /// The same for what they may consume.
    pub consumer_byte_rate: i64,
    /// Time of each broker's threads that their requests may take, in percent of one thread, as far
    /// as there are quotas.
    // Statuses of earlier operators lack it.
    #[serde(default)]
    pub request_percentage: i64,
}

impl KafkaTenantSpec {
    /// How names of topics begin in a namespace.
    pub fn topic_prefixes_of(&self, namespace: &str) -> impl Iterator<Item = String> {
        filled_in(&self.topic_prefixes, namespace)
    }

    /// How names of consumer groups and transactional ids begin in a namespace.
    pub fn group_prefixes_of(&self, namespace: &str) -> impl Iterator<Item = String> {
        filled_in(self.effective_group_prefixes(), namespace)
    }

    /// `groupPrefixes`, or its default.
    #[must_use]
    pub fn effective_group_prefixes(&self) -> &[String] {
        if self.group_prefixes.is_empty() { &self.topic_prefixes } else { &self.group_prefixes }
    }

    /// What the spec grants, for the status.
    #[must_use]
    pub fn effective_grant(&self) -> TenantGrant {
        let selector = &self.namespace_selector;
        let namespaces =
            if selector.is_empty() { "all namespaces".to_owned() } else { selector.to_string() };
        let topic_configs = match self.topic_configs.as_deref() {
            None => "all".to_owned(),
            Some([]) => "none".to_owned(),
            Some(names) => names.join(", "),
        };
        TenantGrant {
            namespaces: effective::truncated(namespaces),
            topic_prefixes: self.topic_prefixes.clone(),
            group_prefixes: self.effective_group_prefixes().to_vec(),
            topic_configs: effective::truncated(topic_configs),
            limits: effective::limits(&self.limits.unwrap_or_default().by_key()),
        }
    }
}

fn filled_in(prefixes: &[String], namespace: &str) -> impl Iterator<Item = String> {
    prefixes.iter().map(move |prefix| prefix.replace(NAMESPACE, namespace))
}
