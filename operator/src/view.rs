//! A KafkaCluster as its topics, users, schemas, tenants, links and Connect workers see it.
//!
//! The spec is private, because an edit may be held, rejected or half rolled out. Each method
//! decides whether it follows what is [`Served`], the request, or the safer of the two.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use barnabas_crds::cluster::{Extensions, HttpApi, Layout, Listener, NetworkPolicyMode};
use barnabas_crds::config::defaults::with_defaults;
use barnabas_crds::{KafkaCluster, KafkaClusterStatus};
use barnabas_metadata::config::{Scope, find};
use barnabas_metadata::machines::Machines;
use kube::api::ObjectMeta;
use kube::core::NamespaceResourceScope;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Resource, ResourceExt};

use crate::condition::Health;
use crate::connections::Connections;
use crate::key::ClusterKey;
use crate::reason::Reason;
use crate::served::{AdmittedSettings, Pools, Served, TopicDefaults, requested_pools};

/// The broker config behind [`ClusterView::position_topics`].
pub(crate) const POSITION_TOPICS: &str = "barnabas.backup.position.topics";

/// The watch cache of KafkaClusters.
#[derive(Clone)]
pub(crate) struct Clusters {
    store: Store<KafkaCluster>,
    connections: Arc<Connections>,
}

impl Clusters {
    pub(crate) fn new(store: Store<KafkaCluster>, connections: Arc<Connections>) -> Self {
        Self { store, connections }
    }

    pub(crate) fn get(&self, key: &ClusterKey) -> Option<ClusterView> {
        let resource = self.store.get(&ObjectRef::new(&key.cluster).within(&key.namespace))?;
        Some(ClusterView::new(resource, self.connections.served(key)))
    }
}

#[derive(Clone, Debug)]
pub(crate) struct ClusterView {
    resource: Arc<KafkaCluster>,
    served: Arc<Served>,
    is_observed: bool,
}

impl ClusterView {
    pub(crate) fn new(resource: Arc<KafkaCluster>, served: Option<Arc<Served>>) -> Self {
        let is_observed = served.is_some();
        let served = served.unwrap_or_else(|| Arc::new(Served::requested(&resource)));
        Self { resource, served, is_observed }
    }

    /// Whether the cluster controller has read the cluster's objects since the operator started.
    /// Until then the view shows the request, which must not reach Kafka or a Secret. A cluster
    /// whose trust is loaded is observed.
    pub(crate) fn is_observed(&self) -> bool {
        self.is_observed
    }

    pub(crate) fn status(&self) -> Option<&KafkaClusterStatus> {
        self.resource.status.as_ref()
    }

    pub(crate) fn is_deleted(&self) -> bool {
        self.resource.metadata.deletion_timestamp.is_some()
    }

    pub(crate) fn accepts_changes(&self) -> bool {
        self.resource.accepts_changes()
    }

    pub(crate) fn layout(&self) -> Layout {
        self.resource.spec.effective_layout()
    }

    pub(crate) fn bootstrap_service(&self) -> String {
        self.layout().bootstrap_service(&self.name_any())
    }

    /// The in-cluster address of a listener.
    pub(crate) fn bootstrap(&self, listener: &Listener) -> String {
        let namespace = self.namespace().unwrap_or_default();
        format!("{}.{namespace}.svc:{}", self.bootstrap_service(), listener.port)
    }

    /// Whether the request leaves the brokers without an authorizer for good.
    pub(crate) fn ignores_acls(&self) -> bool {
        self.resource.spec.effective_authorization().is_some_and(|it| !it.has_acls())
    }

    /// The health of resources that wait for the cluster, if it was stopped deliberately. GitOps
    /// engines count these reasons as healthy, so that they can apply the commit that resumes it.
    pub(crate) fn stopped(&self) -> Option<Health> {
        let reason = match &self.resource.spec {
            _ if self.accepts_changes() => return None,
            spec if spec.suspend => Reason::Suspended,
            spec if spec.hibernate => Reason::Hibernated,
            _ => return None,
        };
        let message =
            format!("KafkaCluster {} is {}", self.name_any(), reason.name().to_lowercase());
        Some(Health::reconciling(reason, message))
    }

    /// The listeners that clients can be sent to.
    pub(crate) fn listeners(&self) -> &[Listener] {
        &self.served.listeners
    }

    /// Whether a listener that `matches` is on some broker, or may be later. A rule that restricts
    /// access must already apply then.
    pub(crate) fn may_have_listener(&self, matches: impl Fn(&Listener) -> bool) -> bool {
        self.served.admitted.listeners.iter().chain(&self.resource.spec.listeners).any(matches)
    }

    /// A listener that exempts anonymous clients from ACLs, even if only some brokers have it.
    pub(crate) fn open_listener(&self) -> Option<&str> {
        let AdmittedSettings { listeners, trusts_anonymous, .. } = &self.served.admitted;
        let open = listeners.iter().find(|it| it.authentication.is_none());
        open.filter(|_| *trusts_anonymous).map(|it| it.name.as_str())
    }

    /// The [`Self::open_listener`], if it also reaches the names of tenants, or may because the
    /// brokers do not know them.
    pub(crate) fn listener_open_to_tenants(&self) -> Option<&str> {
        self.open_listener().filter(|_| !self.served.limits_anonymous || self.disables_extensions())
    }

    pub(crate) fn http_apis(&self) -> &[HttpApi] {
        &self.served.http_apis
    }

    /// Whether the Schema Registry runs or is requested.
    pub(crate) fn has_registry(&self) -> bool {
        self.served.admitted.has_registry || self.resource.spec.schema_registry.is_some()
    }

    /// Whether a bucket is in use or requested.
    pub(crate) fn has_bucket(&self) -> bool {
        self.served.admitted.has_bucket || self.resource.spec.tiered_storage.is_some()
    }

    /// The parts of names by which backups recognize the offset topics of source connectors. `None`
    /// without backups. Follows the request, so that names are passed before a roll.
    pub(crate) fn position_topics(&self) -> Option<Vec<String>> {
        let spec = &self.resource.spec;
        if spec.tiered_storage.as_ref()?.backup.as_ref().is_some_and(|it| it.enabled == Some(false))
        {
            return None;
        }
        let default = || Some(find(Scope::Broker, POSITION_TOPICS).ok()?.default?.to_owned());
        let list = spec.config.get(POSITION_TOPICS).map(ToString::to_string).or_else(default)?;
        Some(
            list.split(',').map(str::trim).filter(|it| !it.is_empty()).map(str::to_owned).collect(),
        )
    }

    /// The brokers of each pool. A broker counts from the request, because additions are never
    /// held, until it is cordoned for its removal.
    pub(crate) fn pools(&self) -> Pools {
        let mut pools = self.served.pools.clone();
        if !self.resource.spec.suspend {
            let taken: BTreeSet<i32> = pools.values().flatten().copied().collect();
            for (name, ids) in requested_pools(&self.resource) {
                pools.entry(name).or_default().extend(ids.difference(&taken));
            }
        }
        pools
    }

    /// The pools that lose all of their brokers once the request runs.
    pub(crate) fn retiring_pools(&self) -> BTreeSet<String> {
        if self.resource.spec.suspend {
            return BTreeSet::new();
        }
        let requested = requested_pools(&self.resource);
        let is_retiring = |name: &&String| requested.get(*name).is_none_or(BTreeSet::is_empty);
        self.served.pools.keys().filter(is_retiring).cloned().collect()
    }

    /// The brokers that are cordoned for a drain, or are about to be.
    pub(crate) fn drained(&self) -> BTreeSet<i32> {
        let mut drained = self.served.drained.clone();
        if !self.resource.spec.suspend {
            drained.extend(self.resource.drained());
        }
        drained
    }

    pub(crate) fn machines(&self) -> Machines {
        self.served.machines.clone()
    }

    /// The brokers' defaults. After a scale-down, their replication factor is too high until they
    /// have restarted, so it is limited to their number.
    pub(crate) fn topic_defaults(&self) -> TopicDefaults {
        let brokers = self.pools().values().map(BTreeSet::len).sum::<usize>().max(1);
        let replicas = self.served.defaults.replicas.min(brokers.try_into().unwrap_or(i16::MAX));
        TopicDefaults { replicas, ..self.served.defaults }
    }

    /// The requested broker configs, with the operator's defaults. Brokers that enforce tenants
    /// also check topics against the configs that they run with.
    pub(crate) fn broker_configs(&self) -> BTreeMap<String, String> {
        let brokers = self.pools().values().map(BTreeSet::len).sum::<usize>();
        with_defaults(&self.resource.spec.broker_configs(), brokers.try_into().unwrap_or(i32::MAX))
    }

    /// The keys of the admitted `spec.config`.
    pub(crate) fn config_names(&self) -> &[String] {
        &self.served.admitted.config_names
    }

    /// What the user must do before the brokers may have tenants and links, if anything. These
    /// keep Apache Kafka out, so they wait for the end of an adoption.
    pub(crate) fn extensions_blocker(&self) -> Option<&'static str> {
        if self.resource.spec.adoption.is_some() {
            return Some("confirm the adoption of the KafkaCluster");
        }
        self.disables_extensions().then_some("remove extensions: Disabled from the KafkaCluster")
    }

    /// Whether the workers are to remove the tenants and links, so that the level can be lowered.
    pub(crate) fn disables_extensions(&self) -> bool {
        self.resource.spec.extensions == Some(Extensions::Disabled)
    }

    /// `networkPolicy` of the request, which describes the platform and is never held.
    pub(crate) fn manages_network_policies(&self) -> bool {
        self.resource.spec.network_policy != Some(NetworkPolicyMode::Unmanaged)
    }

    /// `restoreFrom.keepUsers` of the request. A name that was taken off the list must be revoked.
    pub(crate) fn keep_users(&self) -> &[String] {
        self.resource.spec.restore_from.as_ref().map_or(&[], |it| &it.keep_users)
    }
}

/// Lets Events and owner references point to the KafkaCluster.
impl Resource for ClusterView {
    type DynamicType = ();
    type Scope = NamespaceResourceScope;

    fn kind((): &()) -> Cow<'_, str> {
        KafkaCluster::kind(&())
    }

    fn group((): &()) -> Cow<'_, str> {
        KafkaCluster::group(&())
    }

    fn version((): &()) -> Cow<'_, str> {
        KafkaCluster::version(&())
    }

    fn plural((): &()) -> Cow<'_, str> {
        KafkaCluster::plural(&())
    }

    fn meta(&self) -> &ObjectMeta {
        &self.resource.metadata
    }

    fn meta_mut(&mut self) -> &mut ObjectMeta {
        &mut Arc::make_mut(&mut self.resource).metadata
    }
}

/// A cluster that runs its spec.
#[cfg(test)]
impl From<KafkaCluster> for ClusterView {
    fn from(resource: KafkaCluster) -> Self {
        let served = Arc::new(Served::requested(&resource));
        Self::new(Arc::new(resource), Some(served))
    }
}

/// Clusters that no controller observes, so that their views follow the spec.
#[cfg(test)]
impl From<Store<KafkaCluster>> for Clusters {
    fn from(store: Store<KafkaCluster>) -> Self {
        Self::new(store, Arc::new(Connections::new(Box::new(|_| String::new()))))
    }
}

#[cfg(test)]
pub(crate) mod tests;
