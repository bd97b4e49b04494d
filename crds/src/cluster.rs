//! `KafkaCluster`: brokers, grouped in node pools, with their listeners and configuration.

use std::collections::{BTreeMap, BTreeSet};

use k8s_openapi::api::core::v1::LocalObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Condition;
use kube::{CustomResource, KubeSchema};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::condition;
use crate::config::{self, Configs};

mod adoption;
mod balancing;
mod certificates;
mod console;
mod http_api;
mod layout;
mod listener;
mod maintenance;
mod metadata_version;
mod pool;
mod quotas;
mod rack;
mod rejected;
mod rollout;
mod rules;
mod self_healing;
mod services;
mod status;
mod template;
mod tiered_storage;

pub use crate::resources::Resources;
pub(crate) use adoption::declare_adoption_rules;
pub use adoption::{Adoption, Authorization, AuthorizationType};
pub use balancing::{Balancing, BalancingMode, BalancingStatus, Imbalance, MovesStatus};
pub use certificates::Certificates;
pub use console::{ClientSecretRef, Console, ConsoleAction, ConsoleIdentity, ConsoleOidc};
pub(crate) use http_api::declare_http_api_rules;
pub use http_api::{HttpApi, HttpApiKind, HttpApiStatus, RestProxy, SchemaRegistry};
pub use layout::{Layout, STRIMZI_CLUSTER};
pub(crate) use listener::declare_listener_rules;
pub use listener::{
    AnonymousAccess, Listener, ListenerAuthentication, ListenerAuthenticationType,
    ListenerBootstrap, ListenerOauth, ListenerType, NODE_ID_PLACEHOLDER,
};
pub use maintenance::{
    APPROVE, ActionType, Approval, Maintenance, MaintenanceWindow, PlanStatus, PlannedAction,
    Weekday,
};
pub use metadata_version::{
    EXTENSIONS_FEATURE, EXTENSIONS_LEVEL, Extensions, FORMAT_FEATURE, METADATA_VERSION,
    MetadataVersion, MetadataVersionStatus, SHARE_VERSION,
};
pub use pool::{AutoExpand, NodePool, Role, Storage};
pub use quotas::{DefaultUserQuotas, DefaultUserQuotasStatus};
pub use rack::{CriticalRack, Rack, ZONE};
pub(crate) use rejected::declare_rejected_fields;
pub use rollout::{RestartUnit, Rollout, RolloutPhase, RolloutStatus};
pub use self_healing::SelfHealing;
pub use services::ServiceMetadata;
pub use status::{
    ListenerStatus, NodePoolStatus, NodeState, NodeStatus, PartitionsStatus, QuorumStatus,
};
pub use template::{PodMetadata, PodTemplate};
pub(crate) use tiered_storage::declare_bucket_rules;
pub use tiered_storage::{
    Backup, BackupStatus, BucketAccess, PartialBackupStatus, RestoreFrom, RestorePhase,
    RestoreStatus, TieredStorage, TieredStorageStatus, VerifiedBackupStatus, WorkloadIdentity,
};

/// Prefix of the KafkaCluster annotation `<prefix><broker ID>: "true"`, which drains a broker.
pub const DRAIN: &str = "kafka.barnabas.dev/drain-";

/// The desired state of a Kafka cluster.
#[derive(CustomResource, Clone, Debug, PartialEq, Serialize, Deserialize, KubeSchema)]
#[kube(
    group = "kafka.barnabas.dev",
    version = "v1alpha1",
    kind = "KafkaCluster",
    plural = "kafkaclusters",
    shortname = "kcl",
    category = "barnabas",
    namespaced,
    status = "KafkaClusterStatus",
    derive = "PartialEq",
    doc = "KafkaCluster describes a Kafka cluster: its nodes, listeners and configuration. A \
         minimal cluster has one listener and one node pool with a storage size.",
    printcolumn(
        name = "Ready",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Ready\")].status",
        description = "Whether clients can use the cluster"
    ),
    printcolumn(
        name = "Brokers",
        type_ = "string",
        json_path = ".status.brokers",
        description = "Ready brokers out of all brokers"
    ),
    printcolumn(
        name = "Under-Replicated",
        type_ = "integer",
        json_path = ".status.partitions.underReplicated",
        description = "Partitions with out-of-sync replicas"
    ),
    printcolumn(
        name = "Offline",
        type_ = "integer",
        json_path = ".status.partitions.offline",
        description = "Partitions without a leader"
    ),
    printcolumn(
        name = "Doing",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Reconciling\")].reason",
        description = "Reason of the Reconciling condition, empty when idle"
    ),
    printcolumn(
        name = "Stalled",
        type_ = "string",
        json_path = ".status.conditions[?(@.type==\"Stalled\")].reason",
        description = "Reason why reconciliation is stalled, if it is"
    ),
    printcolumn(
        name = "Controller",
        type_ = "integer",
        priority = 1,
        json_path = ".status.quorum.leaderId",
        description = "Node ID of the active controller"
    ),
    printcolumn(
        name = "Last-Backup",
        type_ = "date",
        priority = 1,
        json_path = ".status.tieredStorage.lastBackup.time",
        description = "Age of the last complete backup"
    ),
    printcolumn(
        name = "Bootstrap",
        type_ = "string",
        priority = 1,
        json_path = ".status.listeners[0].bootstrapServers",
        description = "bootstrap.servers of the first listener"
    ),
    printcolumn(
        name = "Message",
        type_ = "string",
        priority = 1,
        json_path = ".status.conditions[?(@.type==\"Ready\")].message",
        description = "Message of the Ready condition"
    ),
    printcolumn(name = "Age", type_ = "date", json_path = ".metadata.creationTimestamp"),
    validation = Rule::new(
        "self.metadata.name.matches('^[a-z]([-a-z0-9]*[a-z0-9])?$') && \
         size(self.metadata.name) <= 40"
    )
    .message(
        "the name becomes part of Service names: use at most 40 lower-case letters, digits and \
         '-', starting with a letter"
    ),
    validation = Rule::new(
        "self.spec.nodePools.all(p, size(self.metadata.name) + size(p.name) <= 51)"
    )
    .message(
        "the cluster name and a pool name form pod names and must not exceed 51 characters \
         together: shorten one of them"
    ),
    validation = Rule::new(rules::IDS_NOT_REUSED).message(
        "a pool cannot take over the node IDs of a pool that it replaces, because both run until \
         the replicas have moved: set its firstNodeId above the IDs of all old and new pools"
    ),
    validation = Rule::new(rules::INITIAL_CONTROLLERS_STAY).message(
        "a controller pool cannot be removed before the quorum has formed: wait until the cluster \
         is ready, or delete it"
    ),
    validation = Rule::new(rules::ROLES_IMMUTABLE)
        .message("roles cannot change: restore them, or create another pool"),
    validation = Rule::new(rules::IDS_IMMUTABLE)
        .message("firstNodeId cannot change: node IDs are permanent. Restore it"),
    validation = Rule::new(rules::CLASS_IMMUTABLE)
        .message(
            "the storage class of existing volumes cannot change: restore it, or replace the pool \
             with one that has another name and firstNodeId"
        ),
    validation = Rule::new(
        "!has(self.spec.networkPolicy) || self.spec.networkPolicy == 'Managed' || \
         self.spec.listeners.all(l, !has(l.networkPolicy))"
    )
    .message(
        "a listener's networkPolicy is not enforced with networkPolicy: Unmanaged: remove one of \
         the two settings"
    ),
    validation = Rule::new(
        "!(has(self.spec.caSecretName) || has(self.spec.authority)) || \
         self.spec.listeners.exists(l, has(l.tls) && l.tls)"
    )
    .message("caSecretName (or authority) requires a listener with tls: true: add one, or remove \
              the field"),
    validation = Rule::new(
        "!has(self.spec.caSecretName) || !has(self.spec.authority) || \
         self.spec.caSecretName == self.spec.authority"
    )
    .message("caSecretName and its deprecated alias authority differ: remove authority")
)]
#[serde(rename_all = "camelCase")]
pub struct KafkaClusterSpec {
    /// Groups of nodes that share roles, storage, resources and scheduling. Pools can be added,
    /// scaled and removed. A removed pool keeps running until its replicas have moved.
    #[schemars(length(min = 1, max = 16))]
    #[x_kube(
        merge_strategy = ListMerge::Map(vec!["name".into()]),
        validation = Rule::new("self.exists(p, 'controller' in p.roles && p.replicas > 0)")
            .message("a cluster needs controllers: give a pool with replicas the role controller"),
        validation = Rule::new("self.exists(p, 'broker' in p.roles && p.replicas > 0)")
            .message("a cluster needs brokers: give a pool with replicas the role broker"),
        validation = Rule::new(
            "self.all(a, self.all(b, a.name == b.name || \
             a.firstNodeId + a.replicas <= b.firstNodeId || \
             b.firstNodeId + b.replicas <= a.firstNodeId))"
        )
        .message(
            "node pools have overlapping node IDs: set one pool's firstNodeId above the IDs of \
             all others, with room for them to grow"
        ),
    )]
    pub node_pools: Vec<NodePool>,

    /// Configures rack awareness. By default, a broker's rack is the zone of its Kubernetes node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rack: Option<Rack>,

    /// The listeners that clients connect to. Each is reachable at
    /// `<cluster>-bootstrap.<namespace>.svc:<port>`.
    #[schemars(length(min = 1, max = 16))]
    #[x_kube(
        merge_strategy = ListMerge::Map(vec!["name".into()]),
        validation = Rule::new("self.all(a, self.exists_one(b, b.port == a.port))")
            .message("two listeners have the same port: give each its own"),
        validation = Rule::new(
            "self.all(n, !oldSelf.exists(o, (o.name == n.name) != (o.port == n.port)))"
        )
        .message(
            "a listener's name and port cannot change, because clients would lose access during \
             the rolling restart: add a new listener, migrate the clients, then remove the old \
             listener"
        ),
        validation = Rule::new(
            "self.all(n, !oldSelf.exists(o, o.name == n.name && \
             ((has(o.tls) && o.tls) != (has(n.tls) && n.tls) || \
             (has(o.authentication) ? o.authentication.type : '') != \
             (has(n.authentication) ? n.authentication.type : ''))))"
        )
        .message(
            "a listener's tls and authentication cannot change, because clients would lose \
             access: add a new listener, migrate the clients, then remove the old listener"
        ),
        validation = Rule::new(
            "self.all(a, !has(a.authentication) || !has(a.authentication.oauth) || \
             self.all(b, !has(b.authentication) || !has(b.authentication.oauth) || \
             a.authentication.oauth.provider != b.authentication.oauth.provider || \
             (a.authentication.oauth.issuer == b.authentication.oauth.issuer && \
             a.authentication.oauth.jwksUrl == b.authentication.oauth.jwksUrl && \
             a.authentication.oauth.principalClaim == b.authentication.oauth.principalClaim)))"
        )
        .message(
            "listeners with the same oauth.provider share principals: give them the same issuer, \
             jwksUrl and principalClaim, or choose another provider name"
        ),
    )]
    pub listeners: Vec<Listener>,

    /// Enables the Schema Registry at `<cluster>-bootstrap.<namespace>.svc:8081`; `{}` uses the
    /// defaults. A change restarts the brokers. Removing the field keeps the stored schemas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_registry: Option<SchemaRegistry>,

    /// Enables the REST proxy at `<cluster>-bootstrap.<namespace>.svc:8082`; `{}` uses the
    /// defaults. A change restarts the brokers. Records with schemas also need `schemaRegistry`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest_proxy: Option<RestProxy>,

    /// Enables the web console at `<cluster>-bootstrap.<namespace>.svc:8083`. Users sign in, and
    /// see what their ACLs allow. A change restarts the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<Box<Console>>,

    /// The bucket for backups and for topics with `remote.storage.enable`. A change is checked
    /// against the bucket, and then restarts the brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tiered_storage: Option<TieredStorage>,

    /// Creates the cluster from another cluster's backup. Requires `tieredStorage`, whose endpoint
    /// and credentials apply unless this field has its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore_from: Option<RestoreFrom>,

    /// Name of a Secret in this namespace with your CA certificate and key (`tls.crt` and
    /// `tls.key`, as cert-manager writes them). Certificates that the operator issues for listeners
    /// and KafkaUsers chain to this CA. Requires a listener with `tls: true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub ca_secret_name: Option<String>,

    /// Deprecated: use `caSecretName`. If both are set, they must be equal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 253), regex(pattern = r"^[-a-z0-9.]+$"))]
    pub authority: Option<String>,

    /// Kafka broker configs, for example `log.retention.hours: 24`. All values except integers must
    /// be quoted. Configs that the operator manages (listeners, IDs, directories) are rejected.
    /// `ssl.enabled.protocols` and `ssl.cipher.suites` apply to `listeners`, not to traffic between
    /// nodes. Configs with the update mode `cluster-wide` change without a restart.
    #[serde(default, skip_serializing_if = "Configs::is_empty")]
    #[schemars(schema_with = "config::broker_configs")]
    pub config: Configs,

    /// Client quotas per user and broker for users that have none of their own, including
    /// ServiceAccounts without a KafkaUser. By default such users are unlimited.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default_user_quotas: Option<DefaultUserQuotas>,

    /// Whether the operator manages a NetworkPolicy for the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub network_policy: Option<NetworkPolicyMode>,

    /// The maximum rate of replica moves, in bytes per second per broker and direction. Up to this
    /// limit, the operator adapts the rate to replication health and client latency.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 1024))]
    pub replication_throttle: Option<i64>,

    /// How the operator balances replicas and leaders across brokers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balancing: Option<Balancing>,

    /// How a change is verified on a canary before it reaches the other nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<Rollout>,

    /// Restricts when restarts, replica moves and other disruptive actions start. Revocation,
    /// certificate renewal and rollback are exempt.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<Maintenance>,

    /// Stops all nodes, and keeps their volumes and addresses. Subject to `maintenance`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub hibernate: bool,

    /// Stops the operator from changing the cluster's nodes and objects, for manual repairs.
    /// Topics, users, ACLs, certificates and the status are still reconciled.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub suspend: bool,

    /// The ID of a cluster to recover from volumes whose PVCs were recreated. Each node needs its
    /// PVC beforehand. By default, the ID is read from retained PVCs, or generated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(regex(pattern = r"^[A-Za-z0-9_-]{22}$"))]
    pub cluster_id: Option<String>,

    /// The naming scheme. `Strimzi` keeps the Services, PVCs, log directories, listener names, CAs,
    /// principals and Secret keys of an adopted cluster. Defaults to `Barnabas`. Immutable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Layout")]
    pub layout: Option<Layout>,

    /// With `layout: Strimzi`, decides on all listeners whether ACLs apply, and to whom.
    /// Unauthenticated clients have only the ACLs of `ANONYMOUS`. A change restarts the nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authorization: Option<Authorization>,

    /// What the clients of a listener without `authentication` may do once another listener has
    /// it. Defaults to `Limited`. Ignored with `layout: Strimzi`. A change restarts the nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "AnonymousAccess")]
    pub anonymous_access: Option<AnonymousAccess>,

    /// The progress of `barnabas adopt strimzi`. While it is set, the operator manages no topics,
    /// users or Services, and changes nothing that Apache Kafka could not read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adoption: Option<Adoption>,

    /// The lifetimes of the certificates that the operator issues.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificates: Option<Certificates>,

    /// The DNS domain of the Kubernetes cluster, if it is not `cluster.local`. Certificates and
    /// HTTP APIs then also accept Service names under this domain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(
        length(max = 100),
        regex(pattern = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$")
    )]
    pub dns_domain: Option<String>,

    /// Labels and annotations of the internal Services. External ones take those of their listener.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub services: Option<ServiceMetadata>,

    /// Repairs that the operator performs only if enabled.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub self_healing: Option<SelfHealing>,

    /// The desired `metadata.version`, such as `4.3-IV0`. It is raised once all nodes support it,
    /// which rules out a downgrade to releases that do not. By default it never changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(max = 16), regex(pattern = r"^[0-9]+\.[0-9]+(-IV[0-9]+)?$"))]
    pub metadata_version: Option<String>,

    /// Has no effect: brokers always write the latest formats.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 0, max = 1))]
    pub format_version: Option<i32>,

    /// Set to `Disabled` to prepare a return to Apache Kafka. The brokers then stop enforcing
    /// KafkaTenants, the ACLs of `allowTopicAdmin` are revoked, and KafkaClusterLinks stall.
    /// `Enabled` is the same as unset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Extensions")]
    pub extensions: Option<Extensions>,

    /// The broker container image. Defaults to the image configured in the operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(length(min = 1, max = 512), regex(pattern = r"^[^\s]+$"))]
    pub image: Option<String>,

    /// The pull policy of the broker image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image_pull_policy: Option<ImagePullPolicy>,

    /// Secrets with registry credentials for pulling the broker image.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(schema_with = "template::plain::<Vec<LocalObjectReference>>")]
    pub image_pull_secrets: Vec<LocalObjectReference>,
}

impl KafkaClusterSpec {
    /// The layout, or the default.
    #[must_use]
    pub fn effective_layout(&self) -> Layout {
        self.layout.unwrap_or_default()
    }

    /// The authorization of Strimzi's layout. In the other, it follows from the listeners.
    #[must_use]
    pub fn effective_authorization(&self) -> Option<Authorization> {
        self.effective_layout().is_strimzi().then(|| self.authorization.clone().unwrap_or_default())
    }

    /// `anonymousAccess` with its default, or `None` if it has no effect.
    #[must_use]
    pub fn effective_anonymous_access(&self) -> Option<AnonymousAccess> {
        let applies = Listener::are_mixed(&self.listeners) && !self.effective_layout().is_strimzi();
        applies.then(|| self.anonymous_access.unwrap_or(AnonymousAccess::Limited))
    }

    /// The enabled HTTP APIs.
    #[must_use]
    pub fn http_apis(&self) -> Vec<HttpApi> {
        let mut all =
            HttpApi::all(self.schema_registry.as_ref(), self.rest_proxy.as_ref(), &self.listeners);
        all.extend(self.console.as_deref().map(HttpApi::for_console));
        all
    }

    /// Returns `config` as text, with the entry that `dnsDomain` implies.
    #[must_use]
    pub fn broker_configs(&self) -> BTreeMap<String, String> {
        let mut all: BTreeMap<_, _> =
            self.config.iter().map(|(name, value)| (name.clone(), value.to_string())).collect();
        let is_plaintext =
            |api: &HttpApi| api.listener_in(&self.listeners).is_some_and(|it| !it.has_tls());
        if let Some(domain) =
            self.dns_domain.as_ref().filter(|_| self.http_apis().iter().any(is_plaintext))
        {
            let hosts = all.entry("http.api.allowed.hosts".to_owned()).or_default();
            *hosts = format!("*.svc.{domain},{hosts}").trim_end_matches(',').to_owned();
        }
        all
    }

    /// The part of `restoreFrom` that the nodes use, with the defaults from `tieredStorage`.
    #[must_use]
    pub fn restore_source(&self) -> Option<RestoreFrom> {
        let (mut source, storage) = self.restore_from.clone().zip(self.tiered_storage.clone())?;
        if source.access == BucketAccess::default() {
            source.access = storage.access;
        }
        let backup_key = storage.backup.and_then(|it| it.encryption_key_secret_name);
        source.encryption_key_secret_name = source.encryption_key_secret_name.or(backup_key);
        source.keep_users.clear();
        Some(source)
    }

    /// `caSecretName`, or its deprecated alias.
    #[must_use]
    pub fn ca_secret(&self) -> Option<&str> {
        self.ca_secret_name.as_deref().or(self.authority.as_deref())
    }

    /// Returns the name of a field whose deprecated alias `authority` has a different value.
    #[must_use]
    pub fn alias_conflict(&self) -> Option<&'static str> {
        if self.authority.is_some() && self.authority.as_deref() != self.ca_secret() {
            return Some("caSecretName");
        }
        let mut all = self.listeners.iter().filter_map(|it| it.authentication.as_ref());
        all.any(|it| it.authority.is_some() && it.authority.as_deref() != it.client_ca_secret())
            .then_some("authentication.clientCaSecretName")
    }
}

impl KafkaCluster {
    /// Like [`KafkaClusterStatus::accepts_changes`], unless Strimzi still manages topics and users.
    #[must_use]
    pub fn accepts_changes(&self) -> bool {
        self.spec.adoption.is_none()
            && self.status.as_ref().is_some_and(KafkaClusterStatus::accepts_changes)
    }

    /// IDs of the brokers annotated for draining: their replicas move away and they get no new
    /// ones.
    #[must_use]
    pub fn drained(&self) -> BTreeSet<i32> {
        let annotations = self.metadata.annotations.iter().flatten();
        let enabled = annotations.filter(|(_, value)| value.as_str() == "true");
        enabled.filter_map(|(name, _)| name.strip_prefix(DRAIN)?.parse().ok()).collect()
    }
}

/// Whether the operator manages a NetworkPolicy for the cluster. With `Managed` (default),
/// listeners accept all clients unless their own `networkPolicy` restricts them, and other ports
/// accept only the cluster and the operator. Use `Unmanaged` on platforms with their own policies,
/// or with a service mesh that tunnels all connections through one port.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum NetworkPolicyMode {
    /// The operator creates a NetworkPolicy.
    Managed,
    /// Network policies are left to the platform.
    Unmanaged,
}

/// The image pull policy: `Always`, `IfNotPresent` (default) or `Never`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum ImagePullPolicy {
    /// Pull whenever a pod starts.
    Always,
    /// Pull if the image is not on the node.
    IfNotPresent,
    /// Never pull. The image must be on the node.
    Never,
}

/// The observed state of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct KafkaClusterStatus {
    /// The `metadata.generation` that this status reflects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub observed_generation: Option<i64>,

    /// The release of the operator that wrote this status. Absent up to 0.4.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub operator_version: Option<String>,

    /// The cluster's conditions. `Ready` is always present; `Reconciling` and `Stalled` only while
    /// true. `Warning` reports problems with the bucket.
    #[serde(default)]
    #[schemars(schema_with = "condition::conditions")]
    pub conditions: Vec<Condition>,

    /// The Kafka cluster ID, generated when the cluster is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cluster_id: Option<String>,

    /// The number of ready brokers and the total, such as `2/3`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub brokers: Option<String>,

    /// The desired broker image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub image: Option<String>,

    /// The address and exposure of each listener.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub listeners: Vec<ListenerStatus>,

    /// The address of the Schema Registry, once all brokers are configured to serve it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schema_registry: Option<HttpApiStatus>,

    /// The address of the REST proxy, once all brokers are configured to serve it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest_proxy: Option<HttpApiStatus>,

    /// The address of the console, once all brokers are configured to serve it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub console: Option<HttpApiStatus>,

    /// The bucket in use, and the last backup.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tiered_storage: Option<TieredStorageStatus>,

    /// The progress of `restoreFrom`, once its backup has passed the check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub restore: Option<RestoreStatus>,

    /// The quotas that apply to users without their own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub default_user_quotas: Option<DefaultUserQuotasStatus>,

    /// The status of each node pool.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[schemars(length(max = 16))]
    pub node_pools: Vec<NodePoolStatus>,

    /// The status of each node, ordered by ID.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<NodeStatus>,

    /// Partition health. Absent while the brokers are unreachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub partitions: Option<PartitionsStatus>,

    /// The status of the controller quorum. `leaderId` is absent while no active controller is
    /// reachable.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quorum: Option<QuorumStatus>,

    /// The disruptive actions that are pending or in progress. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plan: Option<PlanStatus>,

    /// The progress of the current rollout, or the report of the last one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rollout: Option<RolloutStatus>,

    /// The balance of the cluster, and the moves that would improve it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub balancing: Option<BalancingStatus>,

    /// The progress of replica moves. Absent if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub moves: Option<MovesStatus>,

    /// The cluster's `metadata.version`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata_version: Option<MetadataVersionStatus>,

    /// The level of `barnabas.format.version`. The controller raises it to 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format_version: Option<i32>,

    /// `Disabled` once the spec asks for that, and no tenant or link is left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Extensions")]
    pub extensions: Option<Extensions>,

    /// The level of `barnabas.extensions.version`, which the first tenant or link raises to 2.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub extensions_level: Option<i32>,

    /// The expiry time of the nodes' certificate, if any. The operator renews it after two
    /// thirds of its lifetime.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires: Option<String>,

    /// The racks whose loss would stop the controller quorum or `acks=all` writes. Lists at most
    /// five.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub critical_racks: Vec<CriticalRack>,

    /// Whether a topic allowed unclean leader elections when the brokers last responded. If so, the
    /// operator restarts no broker while it cannot see the ISRs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unclean_elections: Option<bool>,

    /// Whether the controller quorum has been bootstrapped. From then on, a controller with an
    /// empty volume joins the existing quorum instead of starting as a voter without metadata.
    #[serde(default)]
    pub quorum_formed: bool,
}

impl KafkaClusterStatus {
    /// Whether topics, users and schemas may be reconciled. During a restore they must not be
    /// created ahead of the restored ones.
    #[must_use]
    pub fn accepts_changes(&self) -> bool {
        let is_restoring = |it: &RestoreStatus| it.phase == RestorePhase::Restoring;
        // A failing sidecar makes the pods of serving brokers unready.
        (self.has_ready_broker() || self.partitions.is_some())
            && !self.restore.as_ref().is_some_and(is_restoring)
    }

    /// Whether at least one broker is ready.
    #[must_use]
    pub fn has_ready_broker(&self) -> bool {
        self.brokers.as_ref().is_some_and(|brokers| !brokers.starts_with("0/"))
    }
}
