//! `KafkaTenant`: grants other namespaces access to a `KafkaCluster`.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::topic::ClusterRef;
use crate::{condition, effective, quantity};

mod connect;
mod limits;
mod oauth;
mod selector;

pub use connect::{PodSetting, TenantConnect};
pub use limits::TenantLimits;
pub use oauth::TenantOauth;
pub(crate) use selector::reject_unknown_keys;
pub use selector::{LabelOperator, LabelRequirement, NamespaceSelector};

/// Placeholder for the tenant's namespace in a prefix.
pub const NAMESPACE: &str = "{namespace}";
/// Rejects prefixes that would match all names, internal topics, or the names of another namespace
/// whose name starts with the tenant's.
const PREFIX_RULE: &str = "self.all(p, p.matches('^([a-zA-Z0-9.-][a-zA-Z0-9._-]*|\
                        _?([a-zA-Z0-9.-][a-zA-Z0-9._-]*)?[{]namespace[}][._][a-zA-Z0-9._-]*)$'))";
const PREFIX_MESSAGE: &str = "prefixes must consist of letters, digits, '.', '-' and '_', and \
    must not start with '_', except for a single one in a prefix with {namespace}. {namespace} \
    must be followed by '.' or '_', or namespace shop could use the names of shop-two";
/// `NAME` or `NAME=MIN..MAX`.
const CONFIG_PATTERN: &str =
    "^[^=]*(=(-1|[0-9]+([kMGT]|[KMGT]i)?)?[.][.]([0-9]+([kMGT]|[KMGT]i)?)?)?$";
const READ_ONLY_RULE: &str = "self.all(p, p.matches('^[a-zA-Z0-9.-][a-zA-Z0-9._-]*$'))";
const READ_ONLY_MESSAGE: &str = "read-only prefixes must consist of letters, digits, '.', '-' and \
    '_', and must not start with '_'";

/// Converts the quantities in an entry of `topicConfigs` to the integers that brokers compare.
/// Returns `None` if the bounds are malformed or exclude every value.
#[must_use]
pub fn allowed_config(entry: &str) -> Option<String> {
    let Some((name, bounds)) = entry.split_once('=') else { return Some(entry.to_owned()) };
    let (min, max) = bounds.split_once("..")?;
    // `5m` is no number of minutes.
    let size = |text: &str| quantity::saturating(text).filter(|_| !text.ends_with('m'));
    let bound = |text: &str| text.parse().ok().or_else(|| size(text));
    let low = if min.is_empty() { 0 } else { bound(min)? };
    if max.is_empty() {
        return Some(format!("{name}={low}.."));
    }
    bound(max).filter(|high| low <= *high).map(|high| format!("{name}={low}..{high}"))
}

/// The access that the selected namespaces get to a Kafka cluster.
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
    doc = "KafkaTenant allows other namespaces to create topics, users and schemas for a \
         KafkaCluster in this namespace, within name prefixes and limits. Without a KafkaTenant, \
         only the cluster's namespace can.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the grant is in effect"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp")
)]
#[serde(rename_all = "camelCase")]
#[x_kube(
    validation = Rule::new(
        "!has(self.pools) || !has(self.defaultPools) || self.defaultPools.all(p, p in self.pools)"
    )
    .message("defaultPools must be among pools: add them there, or remove them"),
    validation = Rule::new(
        "!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas"
    )
    .message("minReplicas must not exceed maxReplicas: correct one of them"),
    validation = Rule::new(
        "!has(self.expireTransactionalIds) || !self.expireTransactionalIds || \
         has(self.limits) && 'transactionalIds' in self.limits"
    )
    .message("expireTransactionalIds applies only at a limit: set limits.transactionalIds")
)]
pub struct KafkaTenantSpec {
    /// The KafkaCluster to grant access to. It must be in the same namespace as this resource.
    // `namespace` is reserved in CEL, so Kubernetes escapes the field name.
    #[x_kube(
        validation = Rule::new("!has(self.__namespace__)").message(
            "a KafkaTenant must be in the namespace of its KafkaCluster: create it there, and \
             remove clusterRef.namespace"
        )
    )]
    pub cluster_ref: ClusterRef,

    /// Selects the tenant namespaces with `matchLabels` and `matchExpressions`. `{}` selects all
    /// namespaces and sets a `Warning` condition. If several KafkaTenants select a namespace, the
    /// first by name applies.
    pub namespace_selector: NamespaceSelector,

    /// The allowed prefixes of topic names. `{namespace}` expands to the tenant's namespace, so
    /// `{namespace}.` gives each namespace its own prefix.
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 200)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(PREFIX_RULE).message(PREFIX_MESSAGE)
    )]
    pub topic_prefixes: Vec<String>,

    /// The allowed prefixes of consumer group IDs and transactional IDs. Defaults to
    /// `topicPrefixes`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 200)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(PREFIX_RULE).message(PREFIX_MESSAGE)
    )]
    pub group_prefixes: Vec<String>,

    /// Prefixes of other teams' topics that the tenant may read. Its KafkaUsers may have ACLs with
    /// the operations `Read`, `Describe` and `DescribeConfigs` for these topics. Removing a prefix
    /// revokes those ACLs. `{namespace}` is not supported.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 200)))]
    #[x_kube(
        merge_strategy = ListMerge::Set,
        validation = Rule::new(READ_ONLY_RULE).message(READ_ONLY_MESSAGE)
    )]
    pub read_only_topic_prefixes: Vec<String>,

    /// The configs that the tenant's KafkaTopics may set. By default, all are allowed. An integer
    /// config can have bounds, as in `segment.bytes=50Mi..1Gi` or `retention.ms=..604800000`. The
    /// default minimum is 0, which excludes the unlimited value -1. A topic can always set a config
    /// to the brokers' default.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 64), inner(length(min = 1, max = 64), regex(pattern = CONFIG_PATTERN)))]
    pub topic_configs: Option<Vec<String>>,

    /// Limits per namespace, as integers or quantities such as `10Gi`. Omitted keys are unlimited.
    /// `topics` limits the number of KafkaTopics. `partitions` limits their total partitions; each
    /// KafkaTopic must then set `partitions`. `storageBytes` limits the sum of `partitions` times
    /// `retention.bytes`, before replication; each KafkaTopic must then set both. For a tiered
    /// topic, `local.retention.bytes` counts instead, if set. `remoteStorageBytes` limits the sum
    /// of `partitions` times `retention.bytes` over tiered topics, which must then set both.
    /// `producerByteRate`, `consumerByteRate` (bytes per second per broker) and `requestPercentage`
    /// (percent of one thread per broker) limit the sum of that quota over all KafkaUsers; each
    /// must then set it in `quotas`. The other keys limit real usage: `storedBytes` (before
    /// replication), `groups`, `transactionalIds` and `schemas` in the whole cluster;
    /// `sharedProducerByteRate`, `sharedConsumerByteRate`, `sharedRequestPercentage`, `connections`
    /// and `producerIdRate` on each broker.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(schema_with = "limits::schema")]
    pub limits: Option<TenantLimits>,

    /// The node pools that topics may use. Defaults to all broker pools.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 30)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub pools: Vec<String>,

    /// The node pools of topics that specify none. Defaults to `pools`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(min = 1, max = 16), inner(length(min = 1, max = 30)))]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub default_pools: Vec<String>,

    /// The lowest allowed replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub min_replicas: Option<i32>,

    /// The highest allowed replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1, max = 1000))]
    pub max_replicas: Option<i32>,

    /// Lets KafkaUsers hold `Create`, `Alter`, `AlterConfigs` and `All` on the tenant's topics
    /// despite `limits`, `topicConfigs` and replica rules, which the brokers then enforce.
    /// Unsetting it revokes those ACLs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_topic_admin: bool,

    /// Lets the tenant's users read the broker configs that ksqlDB needs: `authorizer.class.name`,
    /// `default.replication.factor`, `delete.topic.enable` and `num.partitions`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_broker_configs: bool,

    /// At `limits.transactionalIds`, deletes the IDs that have been idle longest, after at least
    /// `transaction.max.timeout.ms`. A deleted ID no longer fences its old producer.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expire_transactional_ids: bool,

    /// Assigns OIDC subjects and groups to the selected namespaces, whose KafkaUsers can then give
    /// them ACLs. Their traffic counts towards the namespace. If an identity is listed twice, the
    /// first entry of the first KafkaTenant by name applies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub oauth: Vec<TenantOauth>,

    /// Allows KafkaConnects in the tenant's namespaces. By default, they are rejected. Their
    /// compacted internal topics count against `storedBytes`, but not against `storageBytes`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connect: Option<TenantConnect>,
}

/// The observed state of the tenant.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaTenantStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The tenant's conditions. `Ready` is always present; `Warning` only while the effective grant
    /// may differ from what was intended.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// Usage per namespace. Lists the first 100 namespaces, by name, that have any usage.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 100))]
    pub namespaces: Vec<TenantUsage>,

    /// The number of namespaces whose current rules the brokers enforce. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub enforced_namespaces: Option<i32>,

    /// The access that the stored spec grants, with defaults applied.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub effective_grant: Option<TenantGrant>,
}

/// The access that the stored spec grants, with defaults applied. Compare it with your manifest:
/// Helm drops misspelled fields with only a warning. Strings are truncated to 512 characters.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantGrant {
    /// The selector in the syntax of `kubectl get namespaces --selector`, or `all namespaces`.
    pub namespaces: String,

    /// The allowed prefixes of topic names.
    pub topic_prefixes: Vec<String>,

    /// The allowed prefixes of consumer group IDs and transactional IDs.
    pub group_prefixes: Vec<String>,

    /// The prefixes of other teams' topics that the tenant may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub read_only_topic_prefixes: Vec<String>,

    /// The configs that KafkaTopics may set: `all`, `none`, or their names.
    pub topic_configs: String,

    /// The value of each limit: an integer, or `unlimited`.
    #[schemars(schema_with = "effective::limits_schema")]
    pub limits: BTreeMap<String, Value>,

    /// The node pools that topics may use. Defaults to all broker pools.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<String>,

    /// The node pools of topics that specify none. Defaults to `pools`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub default_pools: Vec<String>,

    /// The lowest allowed replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub min_replicas: Option<i32>,

    /// The highest allowed replication factor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_replicas: Option<i32>,

    /// Whether `allowTopicAdmin` is set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_topic_admin: bool,

    /// Whether `allowBrokerConfigs` is set.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_broker_configs: bool,

    /// What KafkaConnects may run and read. Absent if they are not allowed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub connect: Option<TenantConnect>,
}

/// A namespace's usage of the tenant limits.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TenantUsage {
    /// Name of the namespace.
    pub name: String,
    /// The number of KafkaTopics.
    pub topics: i64,
    /// The total number of partitions that the KafkaTopics specify.
    pub partitions: i64,
    /// The total retention on the brokers' volumes that the KafkaTopics specify, in bytes.
    pub storage_bytes: i64,
    /// The total retention in the bucket that the tiered KafkaTopics specify, in bytes.
    #[serde(default)]
    pub remote_storage_bytes: i64,
    /// The sum of the KafkaUsers' produce quotas, in bytes per second per broker.
    pub producer_byte_rate: i64,
    /// The sum of the KafkaUsers' consume quotas, in bytes per second per broker.
    pub consumer_byte_rate: i64,
    /// The sum of the KafkaUsers' request quotas, in percent of one thread per broker.
    // Absent from statuses written by earlier operator versions.
    #[serde(default)]
    pub request_percentage: i64,
}

impl KafkaTenantSpec {
    /// The topic prefixes, expanded for `namespace`.
    pub fn topic_prefixes_of(&self, namespace: &str) -> impl Iterator<Item = String> {
        expand(&self.topic_prefixes, namespace)
    }

    /// The prefixes of group IDs and transactional IDs, expanded for `namespace`.
    pub fn group_prefixes_of(&self, namespace: &str) -> impl Iterator<Item = String> {
        expand(self.effective_group_prefixes(), namespace)
    }

    /// `groupPrefixes`, or its default.
    #[must_use]
    pub fn effective_group_prefixes(&self) -> &[String] {
        if self.group_prefixes.is_empty() { &self.topic_prefixes } else { &self.group_prefixes }
    }

    /// Computes `status.effectiveGrant`.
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
            read_only_topic_prefixes: self.read_only_topic_prefixes.clone(),
            topic_configs: effective::truncated(topic_configs),
            limits: effective::limits(&self.limits.unwrap_or_default().by_key()),
            pools: self.pools.clone(),
            default_pools: self.default_pools.clone(),
            min_replicas: self.min_replicas,
            max_replicas: self.max_replicas,
            allow_topic_admin: self.allow_topic_admin,
            allow_broker_configs: self.allow_broker_configs,
            connect: self.connect.clone(),
        }
    }
}

fn expand(prefixes: &[String], namespace: &str) -> impl Iterator<Item = String> {
    prefixes.iter().map(move |prefix| prefix.replace(NAMESPACE, namespace))
}
