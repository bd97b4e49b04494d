//! Validates the raw spec into a typed cluster.

pub(crate) mod bucket;

pub(crate) mod image;
mod pool_configs;
pub(crate) mod rollout;
pub(crate) mod scaling;
pub(crate) mod settings;
pub(crate) mod tls_configs;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use barnabas_crds::KafkaCluster;
use barnabas_crds::cluster::{
    APPROVE, Adoption, AnonymousAccess, Authorization, AutoExpand, BalancingMode, Console,
    DefaultUserQuotas, Extensions, HttpApi, ImagePullPolicy, Layout, Listener,
    ListenerAuthentication, ListenerType, Maintenance, NetworkPolicyMode, NodePool, PodMetadata,
    RestorePhase, Role, Rollout, SelfHealing, ServiceMetadata,
};
use jiff::SignedDuration;
use k8s_openapi::apimachinery::pkg::api::resource::Quantity;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::OwnerReference;
use kube::{Resource, ResourceExt};

use self::settings::{PoolSettings, SharedSettings};
use crate::pki::Lifetimes;
use crate::reason::Reason;

/// A spec validation error.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub(super) enum SpecError {
    /// The resource did not come from an API server.
    #[error("the resource has no {0}")]
    Incomplete(&'static str),
    /// A field and its deprecated alias name different Secrets.
    #[error("{0} and its deprecated alias authority differ: remove authority")]
    AliasConflict(&'static str),
    /// No node has the controller role.
    #[error("a cluster needs controllers: give a pool with replicas the role controller")]
    NoControllers,
    /// No pool has the broker role.
    #[error("a cluster needs brokers: give a pool with replicas the role broker")]
    NoBrokers,
    #[error("config {name} of pool {pool} {why}")]
    PoolConfig { pool: String, name: String, why: &'static str },
    #[error("{0}")]
    Console(&'static str),
    /// No client could complete a handshake.
    #[error(
        "ssl.cipher.suites has no suite that listener {listener} can use with its certificate and \
         ssl.enabled.protocols: add one of {usable}"
    )]
    CipherSuites {
        /// Name of the listener.
        listener: String,
        /// The suites that it could use.
        usable: String,
    },
}

impl SpecError {
    /// Returns the condition reason.
    #[must_use]
    pub(super) fn reason(&self) -> Reason {
        match self {
            Self::Incomplete(_) | Self::AliasConflict(_) => Reason::InvalidResource,
            Self::NoControllers => Reason::UnsupportedControllers,
            Self::NoBrokers => Reason::NoBrokers,
            Self::PoolConfig { .. } => Reason::ConfigRejected,
            Self::Console(_) => Reason::InvalidConsole,
            Self::CipherSuites { .. } => Reason::NoCipherSuite,
        }
    }
}

/// The defaults that the operator was started with.
#[derive(Clone, Debug)]
pub(crate) struct Defaults {
    /// The default broker image.
    pub broker_image: String,
    /// The default of `rollout.clientDnsCacheSeconds`.
    pub client_dns_cache_seconds: i32,
    /// Whether the platform assigns pod user IDs.
    pub assigned_users: bool,
    /// CPU architecture of the operator's node.
    pub architecture: String,
    /// Namespace of the operator's pods, if it is known.
    pub operator_namespace: Option<String>,
}

/// A cluster's spec, with defaults applied. Dereferences to its `settings`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Spec {
    /// Name of the resource.
    pub name: String,
    pub namespace: String,
    /// Owner reference for garbage collection.
    pub owner: OwnerReference,
    /// Kafka's cluster id.
    pub id: String,
    pub layout: Layout,
    pub adoption: Option<Adoption>,
    pub settings: Box<SharedSettings>,
    /// CPU architecture of the operator's node.
    pub architecture: String,
    /// Whether the platform assigns pod user IDs.
    pub assigned_users: bool,
    /// Annotations of the nodes' ServiceAccount.
    pub account_annotations: BTreeMap<String, String>,
    /// The requested retention of backups, which the config files may lack. Set by the admission.
    pub backup_retention: Option<BTreeMap<String, String>>,
    /// Name of the Secret with the user-provided parent CA.
    pub parent_ca_secret: Option<String>,
    /// Quotas for users without their own.
    pub default_quotas: Option<DefaultUserQuotas>,
    /// Reassignment throttle in bytes per second.
    pub replication_throttle: Option<i64>,
    pub balancing: BalancingMode,
    pub rollout: Rollout,
    pub maintenance: Maintenance,
    /// ID of the approved plan.
    pub approved_plan: Option<String>,
    pub self_healing: SelfHealing,
    /// The requested `metadata.version`.
    pub metadata_version: Option<String>,
    /// Whether `barnabas.extensions.version` is to be lowered.
    pub disables_extensions: bool,
    /// Whether `spec.rack` is set.
    pub rack_configured: bool,
    /// Whether the operator manages the NetworkPolicy.
    pub network_policy: bool,
    /// Namespace of the operator's pods, which may connect to the replication port.
    pub operator_namespace: Option<String>,
    /// IDs of the brokers with a drain annotation.
    pub drained: BTreeSet<i32>,
    /// Node pools.
    pub pools: Vec<Pool>,
    /// Names of the existing pools that the resource no longer lists. They have no replicas.
    pub removed_pools: BTreeSet<String>,
    /// `spec.clusterId`, which requires existing volumes.
    pub requested_id: Option<String>,
    /// How long clients may keep using the address of a replaced pod.
    pub client_dns_cache: SignedDuration,
    pub dns_domain: Option<String>,
    pub lifetimes: Lifetimes,
    pub services: ServiceMetadata,
}

/// A validated node pool. Dereferences to its `settings`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Pool {
    /// Name of the pool.
    pub name: String,
    /// Name of its StatefulSet and ConfigMap.
    pub full_name: String,
    /// Whether its nodes are brokers.
    pub broker: bool,
    /// Whether its nodes are controllers.
    pub controller: bool,
    /// Number of nodes.
    pub replicas: i32,
    pub first_node_id: i32,
    /// The nodes below this ID are Strimzi's, until an adoption is complete.
    pub first_own_id: i32,
    pub volume_id: Option<i32>,
    /// Size of each volume.
    pub volume_size: Quantity,
    /// The largest size that the spec has requested for the existing volumes.
    pub max_requested_size: Option<Quantity>,
    /// StorageClass of each volume.
    pub class: Option<String>,
    /// Whether PVCs are deleted with the resource or their node.
    pub delete_claim: bool,
    pub auto_expand: Option<AutoExpand>,
    /// The default images that the pool has used, newest first.
    pub default_images: Vec<String>,
    /// The dynamic configs that the pods' config file keeps in place of those in the spec.
    pub pinned_configs: Option<BTreeMap<String, String>>,
    /// Whether dedicated controllers keep the pods of release 0.5.0, which list client listeners.
    pub keeps_client_listeners: bool,
    pub settings: PoolSettings,
    /// The user's labels and annotations for the PVCs.
    pub claim_metadata: Option<PodMetadata>,
}

impl Pool {
    /// Whether the pods depend on the client listeners.
    #[must_use]
    pub(crate) fn has_client_listeners(&self) -> bool {
        self.broker || self.keeps_client_listeners
    }

    /// Ids of the pool's nodes, which are the ordinals of its pods.
    pub(crate) fn node_ids(&self) -> impl Iterator<Item = i32> + use<> {
        self.first_node_id..self.first_node_id + self.replicas
    }

    pub(crate) fn has_node(&self, id: i32) -> bool {
        (self.first_node_id..self.first_node_id + self.replicas).contains(&id)
    }

    pub(crate) fn roles(&self) -> Vec<Role> {
        let controller = self.controller.then_some(Role::Controller);
        controller.into_iter().chain(self.broker.then_some(Role::Broker)).collect()
    }

    /// Name of a node's pod.
    #[must_use]
    pub(crate) fn pod(&self, node_id: i32) -> String {
        format!("{}-{node_id}", self.full_name)
    }

    /// Parses the node ID from the name of a pod in this pool.
    #[must_use]
    pub(crate) fn node_id(&self, pod: &str) -> Option<i32> {
        pod.strip_prefix(&self.full_name)?.strip_prefix('-')?.parse().ok()
    }

    /// Name of a node's PersistentVolumeClaim.
    #[must_use]
    pub(crate) fn claim(&self, node_id: i32) -> String {
        claim_name(self.volume_id, &self.full_name, node_id)
    }

    /// Name of the pods' data volume.
    pub(crate) fn volume(&self) -> String {
        volume_name(self.volume_id)
    }

    /// Whether Strimzi runs this node of the pool.
    pub(crate) fn is_foreign(&self, node_id: i32) -> bool {
        (self.first_node_id..self.first_own_id).contains(&node_id)
    }

    /// Parses the node ID from the name of a PVC in this pool.
    #[must_use]
    pub(crate) fn node_of_claim(&self, claim: &str) -> Option<i32> {
        self.node_id(claim.strip_prefix(&self.volume())?.strip_prefix('-')?)
    }
}

/// Name of a pool's StatefulSet.
pub(super) fn set_name(cluster_name: &str, pool: &str) -> String {
    format!("{cluster_name}-{pool}")
}

/// Name of the PVC that a StatefulSet creates for a node.
pub(super) fn claim_name(volume_id: Option<i32>, set: &str, node_id: i32) -> String {
    format!("{}-{set}-{node_id}", volume_name(volume_id))
}

fn volume_name(id: Option<i32>) -> String {
    id.map_or_else(|| "data".to_owned(), |id| format!("data-{id}"))
}

impl Spec {
    /// Name of the Service that gives each pod its DNS name.
    #[must_use]
    pub(crate) fn headless_service(&self) -> String {
        self.layout.headless_service(&self.name)
    }

    /// The CPU architecture that a pool's pods are restricted to, if any.
    #[must_use]
    pub(crate) fn pinned_architecture(&self, pool: &Pool) -> Option<&str> {
        pool.own_architecture.then_some(&self.architecture)
    }

    /// Name of the bootstrap Service.
    #[must_use]
    pub(crate) fn bootstrap_service(&self) -> String {
        self.layout.bootstrap_service(&self.name)
    }

    /// Whether the nodes need certificates: for a listener, for ACLs to tell them from clients, or
    /// for Strimzi's nodes.
    #[must_use]
    pub(crate) fn needs_tls(&self) -> bool {
        self.listeners.iter().any(Listener::has_tls)
            || self.has_users()
            || self.layout.requires_node_tls()
    }

    /// Whether any listener authenticates clients, which enables ACLs.
    #[must_use]
    pub(crate) fn has_users(&self) -> bool {
        self.listeners.iter().any(|listener| listener.authentication.is_some())
    }

    /// Whether the nodes are configured with `restoreFrom`.
    #[must_use]
    pub(crate) fn has_restore_source(&self) -> bool {
        self.bucket.as_ref().is_some_and(|settings| settings.source.is_some())
    }

    /// The HTTP APIs with their listeners. An API is not served while its listener is excluded.
    pub(crate) fn served_apis(&self) -> impl Iterator<Item = (&HttpApi, &Listener)> {
        self.http_apis.iter().filter_map(|api| Some((api, api.listener_in(&self.listeners)?)))
    }

    pub(crate) fn console(&self) -> Option<&Console> {
        self.http_apis.iter().find_map(|api| api.console.as_ref())
    }

    /// The listener that validates the console's access tokens.
    pub(crate) fn console_oauth_listener(&self) -> Option<&Listener> {
        let oidc = self.console()?.oidc.as_ref()?;
        self.listeners.iter().find(|it| it.name == oidc.listener)
    }

    /// The provider's endpoints that the console may use, even outside the issuer's origin.
    pub(crate) fn console_urls(&self) -> impl Iterator<Item = &str> {
        let token = self.console_oauth_listener().and_then(|it| it.oauth()?.token_url.as_deref());
        let user_info = self.console().and_then(|it| it.oidc.as_ref()?.user_info_url.as_deref());
        token.into_iter().chain(user_info)
    }

    /// Leaves the console out, for brokers that may fail to start with its configs.
    #[must_use]
    pub(crate) fn without_console(mut self) -> Self {
        self.http_apis.retain(|api| api.console.is_none());
        self
    }

    /// Whether listeners with and without authentication coexist.
    pub(crate) fn has_mixed_listeners(&self) -> bool {
        Listener::are_mixed(&self.listeners)
    }

    /// The `anonymousAccess` of the pods, from which a listener may be withheld.
    pub(crate) fn pods_anonymous_access(&self) -> Option<AnonymousAccess> {
        self.anonymous_access.filter(|_| self.has_mixed_listeners())
    }

    /// Whether listeners without authentication are exempt from ACLs.
    pub(crate) fn trusts_anonymous(&self) -> bool {
        self.authorization.as_ref().is_none_or(Authorization::trusts_anonymous)
    }

    /// Returns the listeners without authentication.
    pub(crate) fn open_listeners(&self) -> impl Iterator<Item = &Listener> {
        self.listeners.iter().filter(|listener| listener.authentication.is_none())
    }

    /// Name of the nodes' TLS Secret.
    #[must_use]
    pub(crate) fn tls_secret(&self) -> String {
        format!("{}-tls", self.name)
    }

    /// Name of the Secret with the CAs and their keys.
    #[must_use]
    pub(crate) fn ca_secret(&self) -> String {
        format!("{}-authorities", self.name)
    }

    /// Whether no PVC outlives the KafkaCluster.
    #[must_use]
    pub(crate) fn deletes_claims(&self) -> bool {
        self.pools.iter().all(|pool| pool.delete_claim)
    }

    /// Returns the ServiceAccount's annotations while brokers still use the `running` settings.
    pub(super) fn annotations_with(
        &self,
        running: Option<&bucket::BucketSettings>,
    ) -> BTreeMap<String, String> {
        let old = running.into_iter().flat_map(bucket::BucketSettings::account_annotations);
        old.chain(self.account_annotations.clone()).collect()
    }

    /// Number of brokers.
    #[must_use]
    pub(crate) fn brokers(&self) -> i32 {
        self.pools.iter().filter(|pool| pool.broker).map(|pool| pool.replicas).sum()
    }

    /// Number of controllers.
    #[must_use]
    pub(crate) fn controllers(&self) -> i32 {
        self.pools.iter().filter(|pool| pool.controller).map(|pool| pool.replicas).sum()
    }

    /// Ids of the controllers.
    #[must_use]
    pub(crate) fn controller_ids(&self) -> BTreeSet<i32> {
        self.nodes().filter(|(_, pool)| pool.controller).map(|(id, _)| id).collect()
    }

    /// Every node with its pool, by id.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = (i32, &Pool)> {
        let mut all: Vec<(i32, &Pool)> =
            self.pools.iter().flat_map(|pool| pool.node_ids().map(move |id| (id, pool))).collect();
        all.sort_by_key(|(id, _)| *id);
        all.into_iter()
    }
}

impl Deref for Spec {
    type Target = SharedSettings;

    fn deref(&self) -> &SharedSettings {
        &self.settings
    }
}

impl DerefMut for Spec {
    fn deref_mut(&mut self) -> &mut SharedSettings {
        &mut self.settings
    }
}

impl Deref for Pool {
    type Target = PoolSettings;

    fn deref(&self) -> &PoolSettings {
        &self.settings
    }
}

impl DerefMut for Pool {
    fn deref_mut(&mut self) -> &mut PoolSettings {
        &mut self.settings
    }
}

/// Converts a resource and applies defaults. The result is applied only if it passes [`check`].
///
/// # Errors
///
/// Fails if the resource is incomplete or ambiguous.
pub(super) fn parse(raw: &KafkaCluster, id: &str, defaults: &Defaults) -> Result<Spec, SpecError> {
    let name = raw.metadata.name.clone().ok_or(SpecError::Incomplete("name"))?;
    let namespace = raw.metadata.namespace.clone().ok_or(SpecError::Incomplete("namespace"))?;
    let owner = raw.controller_owner_ref(&()).ok_or(SpecError::Incomplete("uid"))?;
    let spec = &raw.spec;
    if let Some(field) = spec.alias_conflict() {
        return Err(SpecError::AliasConflict(field));
    }
    let settings = shared_settings(raw, defaults);
    let account_annotations = settings.bucket.iter().flat_map(|it| it.account_annotations());
    let certificates = spec.certificates.clone().unwrap_or_default();
    let dns_cache = spec.rollout.as_ref().and_then(|it| it.client_dns_cache_seconds);
    let mut parsed = Spec {
        namespace,
        owner,
        id: id.to_owned(),
        layout: spec.effective_layout(),
        adoption: spec.adoption.clone(),
        architecture: defaults.architecture.clone(),
        assigned_users: defaults.assigned_users,
        account_annotations: account_annotations.collect(),
        backup_retention: None,
        parent_ca_secret: spec.ca_secret().map(str::to_owned),
        default_quotas: spec.default_user_quotas.clone(),
        replication_throttle: spec.replication_throttle,
        balancing: spec.balancing.as_ref().and_then(|it| it.mode).unwrap_or_default(),
        rollout: spec.rollout.clone().unwrap_or_default(),
        maintenance: spec.maintenance.clone().unwrap_or_default(),
        approved_plan: raw.annotations().get(APPROVE).cloned(),
        self_healing: spec.self_healing.clone().unwrap_or_default(),
        metadata_version: spec.metadata_version.clone(),
        disables_extensions: spec.extensions == Some(Extensions::Disabled) && !is_restoring(raw),
        rack_configured: spec.rack.is_some(),
        network_policy: spec.network_policy != Some(NetworkPolicyMode::Unmanaged),
        operator_namespace: defaults.operator_namespace.clone(),
        drained: raw.drained(),
        pools: pools(raw, &spec.node_pools, &settings.image, defaults),
        removed_pools: BTreeSet::new(),
        requested_id: spec.cluster_id.clone(),
        client_dns_cache: SignedDuration::from_secs(
            dns_cache.unwrap_or(defaults.client_dns_cache_seconds).into(),
        ),
        dns_domain: spec.dns_domain.clone(),
        lifetimes: Lifetimes::from_days(certificates.validity_days, certificates.ca_validity_days),
        services: spec.services.clone().unwrap_or_default(),
        settings: Box::new(settings),
        name,
    };
    // Brokers beyond `replicas` can also be drained.
    let others = parsed.nodes().filter(|(_, pool)| !pool.broker);
    let others: BTreeSet<i32> = others.map(|(id, _)| id).collect();
    parsed.drained.retain(|id| !others.contains(id));
    Ok(parsed)
}

fn shared_settings(raw: &KafkaCluster, defaults: &Defaults) -> SharedSettings {
    let spec = &raw.spec;
    SharedSettings {
        image: spec.image.as_ref().unwrap_or(&defaults.broker_image).clone(),
        image_given: spec.image.is_some(),
        image_pull_policy: pull_policy(spec.image_pull_policy).to_owned(),
        image_pull_secrets: spec.image_pull_secrets.clone(),
        config: spec.broker_configs(),
        listeners: spec.listeners.iter().map(normalize).collect(),
        http_apis: spec.http_apis(),
        bucket: bucket::BucketSettings::of(spec),
        topology_key: spec
            .rack
            .as_ref()
            .map_or(spec.effective_layout().rack_label(), |rack| &rack.topology_key)
            .to_owned(),
        plaintext_nodes: false,
        runs_links: true,
        anonymous_access: spec.effective_anonymous_access(),
        authorization: spec.effective_authorization(),
    }
}

/// Whether a restore is writing the metadata, which includes the level of the extensions.
fn is_restoring(raw: &KafkaCluster) -> bool {
    let restore = raw.status.as_ref().and_then(|it| it.restore.as_ref());
    raw.spec.restore_source().is_some()
        && restore.is_none_or(|it| it.phase == RestorePhase::Restoring)
}

/// Checks what admission cannot, or could not when the resource was created.
pub(super) fn check(spec: &Spec) -> Result<(), SpecError> {
    tls_configs::check(&spec.config, &spec.listeners).map_err(|(listener, usable)| {
        SpecError::CipherSuites { listener, usable: usable.join(", ") }
    })?;
    if let Some(message) = spec.console().and_then(|it| it.violation(&spec.listeners)) {
        return Err(SpecError::Console(message));
    }
    for pool in &spec.pools {
        if let Some((name, why)) = pool_configs::find_invalid(&pool.config, &spec.config) {
            return Err(SpecError::PoolConfig {
                pool: pool.name.clone(),
                name: name.to_owned(),
                why,
            });
        }
    }
    match (spec.controllers(), spec.brokers()) {
        (0, _) => Err(SpecError::NoControllers),
        (_, 0) => Err(SpecError::NoBrokers),
        _ => Ok(()),
    }
}

/// Adds pools that left the spec but still exist. They have no desired replicas.
pub(super) fn with_removed_pools(
    spec: &Spec,
    raw: &KafkaCluster,
    removed: &[NodePool],
    defaults: &Defaults,
) -> Spec {
    let mut extended = spec.clone();
    let restored = pools(raw, removed, &extended.image, defaults).into_iter();
    extended.pools.extend(restored.map(|pool| Pool { replicas: 0, ..pool }));
    extended.removed_pools = removed.iter().map(|pool| pool.name.clone()).collect();
    extended
}

fn pull_policy(policy: Option<ImagePullPolicy>) -> &'static str {
    match policy {
        Some(ImagePullPolicy::Always) => "Always",
        Some(ImagePullPolicy::Never) => "Never",
        Some(ImagePullPolicy::IfNotPresent) | None => "IfNotPresent",
    }
}

fn pools(raw: &KafkaCluster, pools: &[NodePool], image: &str, defaults: &Defaults) -> Vec<Pool> {
    let (spec, name) = (&raw.spec, raw.name_any());
    let pools = pools.iter().map(|pool| Pool {
        name: pool.name.clone(),
        full_name: set_name(&name, &pool.name),
        broker: pool.roles.contains(&Role::Broker),
        controller: pool.roles.contains(&Role::Controller),
        replicas: pool.replicas,
        first_node_id: pool.first_node_id,
        first_own_id: first_own_id(pool, spec.adoption.as_ref()),
        volume_id: pool.storage.volume_id,
        volume_size: pool.storage.size.clone(),
        max_requested_size: max_requested_size(raw, &pool.name),
        class: pool.storage.class.clone(),
        delete_claim: pool.storage.delete_claim,
        auto_expand: pool.storage.auto_expand.clone(),
        pinned_configs: None,
        keeps_client_listeners: false,
        default_images: if spec.image.is_none() { vec![image.to_owned()] } else { Vec::new() },
        settings: PoolSettings {
            resources: pool.effective_resources(),
            template: pool.template.clone().unwrap_or_default(),
            rack: pool.rack.clone(),
            config: pool.config.clone(),
            own_architecture: image == defaults.broker_image,
        },
        claim_metadata: pool.storage.metadata.clone(),
    });
    pools.collect()
}

/// A StatefulSet has consecutive ordinals, so it starts above the pool's last foreign node.
fn first_own_id(pool: &NodePool, adoption: Option<&Adoption>) -> i32 {
    let ids = pool.first_node_id..pool.first_node_id + pool.replicas;
    let foreign = adoption.into_iter().flat_map(|it| &it.foreign_nodes);
    foreign.filter(|id| ids.contains(id)).max().map_or(ids.start, |id| id + 1)
}

/// Drops explicit defaults, so that `tls: false` is not a change.
fn normalize(listener: &Listener) -> Listener {
    Listener {
        authentication: listener.authentication.as_ref().map(ListenerAuthentication::normalized),
        tls: listener.tls.filter(|has_tls| *has_tls),
        allow_plaintext: listener.is_sasl_plaintext().then_some(true),
        type_: listener.type_.filter(|type_| *type_ != ListenerType::Internal),
        ..listener.clone()
    }
}

fn max_requested_size(raw: &KafkaCluster, pool: &str) -> Option<Quantity> {
    let mut pools = raw.status.as_ref()?.node_pools.iter();
    pools.find(|status| status.name == pool)?.disk_size.clone().map(Quantity)
}

#[cfg(test)]
mod tests {
    use crate::cluster::fixtures::validate;
    use serde_json::{Value, json};

    use super::*;
    use crate::cluster::fixtures::{ID, resource};

    /// Validates a cluster with the given CA fields, each as `[new name, deprecated alias]`.
    fn with_cas(ca: [Option<&str>; 2], client_ca: [Option<&str>; 2]) -> Result<Spec, SpecError> {
        let mut raw = resource();
        [raw.spec.ca_secret_name, raw.spec.authority] = ca.map(|it| it.map(str::to_owned));
        let mtls =
            json!({"type": "tls", "clientCaSecretName": client_ca[0], "authority": client_ca[1]});
        raw.spec.listeners[0].tls = Some(true);
        raw.spec.listeners[0].authentication = serde_json::from_value(mtls).unwrap();
        let broker_image = "broker".to_owned();
        let defaults = Defaults {
            client_dns_cache_seconds: 0,
            broker_image,
            architecture: "arm64".to_owned(),
            assigned_users: false,
            operator_namespace: None,
        };
        validate(&raw, ID, &defaults)
    }

    #[test]
    fn both_spellings_of_ca_fields_yield_the_same_cluster() {
        let (ca, client_ca) = (Some("root"), Some("partners"));
        let old = with_cas([None, ca], [None, client_ca]).unwrap();
        assert_eq!(with_cas([ca, None], [client_ca, None]).unwrap(), old);
        assert_eq!(with_cas([ca; 2], [client_ca; 2]).unwrap(), old);
        // Pod fingerprints hash this JSON, so it must match that of earlier releases.
        let hashed: Value = json!(old.listeners[0].authentication);
        assert_eq!(hashed, json!({"type": "tls", "authority": "partners"}));
    }

    #[test]
    fn rejects_conflicting_ca_fields() {
        let conflict = [Some("a"), Some("b")];
        assert_eq!(with_cas(conflict, [None; 2]), Err(SpecError::AliasConflict("caSecretName")));
        let field = "authentication.clientCaSecretName";
        assert_eq!(with_cas([None; 2], conflict), Err(SpecError::AliasConflict(field)));
    }
}
