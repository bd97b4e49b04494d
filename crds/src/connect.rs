//! `KafkaConnect`: Apache Kafka Connect workers for a `KafkaCluster`.

use std::collections::BTreeMap;

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::cluster::{ImagePullPolicy, PodTemplate, Resources};
use crate::condition;
use crate::pod::{OBJECT_NAME, PATH};
use crate::scalar::scalars;
use crate::topic::ClusterRef;
use crate::user::Quotas;

mod config;
mod names;
mod plugin;

pub(crate) use config::config_schema;
pub use config::{ConnectConfig, config_text};
pub use names::{ConnectNames, LABEL, REST_PORT};
pub use plugin::{Plugin, PluginMount};

/// The name of a Secret, with an optional `*` at the end.
pub(crate) const SECRET_PATTERN: &str = r"^([a-z0-9][-a-z0-9.]*)?[a-z0-9*]$";

/// The desired state of a Kafka Connect cluster.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaConnect",
    plural = "kafkaconnects",
    shortname = "kco",
    category = "barnabas",
    namespaced,
    status = "KafkaConnectStatus",
    scale(
        spec_replicas_path = ".spec.replicas",
        status_replicas_path = ".status.replicas",
        label_selector_path = ".status.selector"
    ),
    derive = "PartialEq",
    doc = "KafkaConnect runs Apache Kafka Connect workers for a KafkaCluster. The operator derives \
         their addresses, credentials, ACLs and internal topics from clusterRef.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether the workers accept connectors"
    ),
    printcolumn(
        name = "Cluster",
        type_ = "string",
        json_path = ".spec.clusterRef.name",
        description = "Name of the KafkaCluster"
    ),
    printcolumn(
        name = "Workers",
        type_ = "integer",
        json_path = ".status.readyReplicas",
        description = "Number of ready workers"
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
        "size(self.metadata.name) <= 40 && self.metadata.name.matches('^[a-z][-a-z0-9]*$')"
    )
    .message("the name is part of pod and Service names: use at most 40 lowercase letters, digits \
              and '-', and start with a letter")
)]
#[x_kube(
    validation = Rule::new(
        "has(self.storage) == has(oldSelf.storage) && \
         (!has(self.storage) || self.storage == oldSelf.storage)"
    )
    .message("storage cannot change: connectors would lose their offsets. Restore it, or create \
              another KafkaConnect")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectSpec {
    /// The KafkaCluster that the workers connect to. Immutable.
    #[x_kube(
        validation = Rule::new("self == oldSelf").message(
            "clusterRef cannot change: restore it. If this KafkaConnect was never Ready, delete it \
             and apply it again"
        )
    )]
    pub cluster_ref: ClusterRef,

    /// The number of workers.
    #[serde(default = "one")]
    #[schemars(range(min = 0, max = 100))]
    pub replicas: i32,

    /// Container images with connectors, converters or transformations. MirrorMaker 2 is part of
    /// the worker image.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 32))]
    #[x_kube(merge_strategy = ListMerge::Map(vec!["name".into()]))]
    pub plugins: Vec<Plugin>,

    /// How the plugins get into the workers' pods.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugin_mount: Option<PluginMount>,

    /// The Secrets in this namespace that KafkaConnectors and KafkaMirrors may reference. A
    /// trailing `*` marks a prefix. Changing the list restarts no worker.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 256),
        inner(length(min = 1, max = 253), regex(pattern = SECRET_PATTERN))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub secrets: Vec<String>,

    /// Kafka Connect worker configs, for example `value.converter`. Addresses, security settings,
    /// the REST listener, the group and the internal topics are set by the operator.
    #[serde(default, deserialize_with = "scalars", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "config_schema")]
    pub config: ConnectConfig,

    /// Narrows the workers' ACLs. By default, they may use every topic and group of the namespace:
    /// a tenant's prefixes, or all names in the namespace of the KafkaCluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub access: Option<ConnectAccess>,

    /// The client quotas of the workers' KafkaUser. Required if the tenant limits quotas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quotas: Option<Quotas>,

    /// The group and internal topics of an existing Connect cluster to take over. By default, the
    /// operator derives the names and creates a KafkaTopic for each topic. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<ConnectStorage>,

    /// CPU and memory of each worker. Defaults to 250m of CPU and 1Gi of memory. The Java heap gets
    /// 70 % of the memory limit, or of the request if there is no limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub resources: Option<Resources>,

    /// Metadata, scheduling and additions for the pods. Tenants cannot set annotations, and need a
    /// grant for the additions.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub template: Option<PodTemplate>,

    /// Additional JVM options, without whitespace. They follow the operator's, so `-Xmx` replaces
    /// the default heap size.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 64),
        inner(length(min = 1, max = 1024), regex(pattern = r"^-[^\s]+$"))
    )]
    pub jvm_options: Vec<String>,

    /// Annotations of the workers' ServiceAccount, such as `eks.amazonaws.com/role-arn`. A change
    /// restarts the workers.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(extend("maxProperties" = 16))]
    pub service_account_annotations: BTreeMap<String, String>,

    /// Serves JVM and Kafka Connect metrics on port 9404, without authentication.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metrics: Option<WorkerMetrics>,

    /// The log level of the workers and plugins.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub log_level: Option<LogLevel>,

    /// The worker image, with Apache Kafka 4.2 or later in `/opt/kafka`. Defaults to the image
    /// configured in the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^[^\s]+$"))]
    pub image: Option<String>,

    /// The pull policy of the worker and plugin images.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<ImagePullPolicy>,

    /// Secrets with registry credentials for pulling the worker and plugin images.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub image_pull_secrets: Vec<SecretName>,
}

/// Runs the Prometheus JMX exporter as a Java agent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WorkerMetrics {
    /// The path of the JMX exporter's Java agent. The files of a plugin are in `/mnt/plugins/NAME`.
    #[schemars(length(min = 1, max = 255), regex(pattern = PATH))]
    pub agent_jar: String,

    /// The path of the exporter's configuration, for example in a mounted ConfigMap. By default,
    /// the MBeans of Kafka Connect and MirrorMaker are exported.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 255), regex(pattern = PATH))]
    pub config_file: Option<String>,
}

/// A Secret in the same namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecretName {
    /// Name of the Secret.
    #[schemars(length(min = 1, max = 253), regex(pattern = OBJECT_NAME))]
    pub name: String,
}

/// The topics and groups that connectors may use. The workers' own are always included.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, KubeSchema)]
pub struct ConnectAccess {
    /// The topics that connectors may read, write and create. A trailing `*` marks a prefix.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 48),
        inner(length(min = 1, max = 250), regex(pattern = r"^[a-zA-Z0-9._-]*[*]?$"))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub topics: Vec<String>,

    /// Additional consumer groups, such as those that a KafkaMirror synchronizes. A trailing `*`
    /// marks a prefix.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(
        length(max = 48),
        inner(length(min = 1, max = 255), regex(pattern = r"^[^*]*[*]?$"))
    )]
    #[x_kube(merge_strategy = ListMerge::Set)]
    pub groups: Vec<String>,
}

/// The group and the internal topics of a Connect cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ConnectStorage {
    /// The workers' `group.id`.
    #[schemars(length(min = 1, max = 200), regex(pattern = KAFKA_NAME))]
    pub group_id: String,

    /// The workers' `config.storage.topic`.
    #[schemars(length(min = 1, max = 249), regex(pattern = KAFKA_NAME))]
    pub config_topic: String,

    /// The workers' `offset.storage.topic`.
    #[schemars(length(min = 1, max = 249), regex(pattern = KAFKA_NAME))]
    pub offset_topic: String,

    /// The workers' `status.storage.topic`.
    #[schemars(length(min = 1, max = 249), regex(pattern = KAFKA_NAME))]
    pub status_topic: String,
}

const KAFKA_NAME: &str = r"^[a-zA-Z0-9._-]+$";

/// The log level: `Error`, `Warn`, `Info` (default) or `Debug`. At `Debug`, plugins may log
/// secrets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum LogLevel {
    /// Errors only.
    Error,
    /// Errors and warnings.
    Warn,
    /// Also lifecycle events.
    #[default]
    Info,
    /// Also diagnostics.
    Debug,
}

/// The observed state of the Connect cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaConnectStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The workers' conditions. `Ready` is always present; `Reconciling`, `Stalled` and `Warning`
    /// only while true.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The number of existing workers.
    #[serde(default)]
    pub replicas: i32,

    /// The label selector of the workers' pods, for autoscalers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,

    /// The number of workers that have joined the Connect cluster.
    #[serde(default)]
    pub ready_replicas: i32,

    /// The number of workers that run the current spec.
    #[serde(default)]
    pub updated_replicas: i32,

    /// The URL of the REST API, which requires the client certificate in `tlsSecretName`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,

    /// Name of the Secret with `ca.crt`, `tls.crt` and `tls.key` for the REST API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_secret_name: Option<String>,

    /// The group and the internal topics.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<ConnectStorage>,

    /// The offset topics of the workers and their connectors whose names the operator passes to the
    /// brokers, because backups would not recognize them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub offset_topics: Vec<String>,

    /// The installed connector classes. Lists the first 256.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 256))]
    pub connector_classes: Vec<ConnectorClass>,
}

/// An installed connector class.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct ConnectorClass {
    /// The value for `class` in a KafkaConnector.
    pub class: String,
    /// `source` or `sink`.
    #[serde(rename = "type")]
    pub type_: String,
    /// The version that the plugin reports.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
}

impl ConnectStorage {
    /// The config, offset and status topics.
    #[must_use]
    pub fn topics(&self) -> [&str; 3] {
        [&self.config_topic, &self.offset_topic, &self.status_topic]
    }
}

pub(crate) const fn one() -> i32 {
    1
}
