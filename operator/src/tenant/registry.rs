//! Shared cache of KafkaTenants, namespace labels and usage.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use barnabas_crds::cluster::ListenerAuthenticationType;
use barnabas_crds::tenant::TenantUsage;
use barnabas_crds::{KafkaTenant, KafkaTopic, KafkaUser};
use futures::{Stream, StreamExt, stream};
use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::api::networking::v1::NetworkPolicyPeer;
use kube::api::Api;
use kube::runtime::reflector::store::Writer;
use kube::runtime::reflector::{self, Store};
use kube::{Client, ResourceExt};
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

use super::check::TenancyDecisions;
use super::enforcement::Enforcement;
use super::grant::{Grant, Grants, applies_to};
use super::limits::{Amounts, UsageByTenant};
use super::namespace_cache::{NamespaceInfo, NamespaceMap, is_namespace_name};
use super::{metrics_access, overlap, reserved};
use crate::event::error_text;
use crate::key::ClusterKey;
use crate::poison::Unpoisoned;
use crate::view::Clusters;

/// How long to wait for the initial KafkaTenant list after startup.
const LIST_TIMEOUT: Duration = Duration::from_secs(5);
/// Refresh interval of namespace labels.
const LABELS_EVERY: Duration = Duration::from_secs(60);
/// Retry interval after a failed namespace read.
const RETRY: Duration = Duration::from_secs(5);
/// Unused namespace labels are evicted after this long.
const EVICT_AFTER: Duration = Duration::from_secs(600);
/// Maximum age of the cached labels used for KafkaTenant statuses.
const REPORTED_FOR: Duration = Duration::from_secs(180);
/// Maximum number of concurrent namespace reads.
const REQUESTS: usize = 16;
/// Maximum number of namespaces in a KafkaTenant's status.
const NAMESPACES_MAX: usize = 100;

/// The resource kind that usage is recorded for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum UsageKind {
    /// KafkaTopics.
    Topics,
    /// KafkaUsers.
    Users,
}

/// The registry of KafkaTenants.
pub(crate) struct Tenants {
    /// The watch cache.
    pub store: Store<KafkaTenant>,
    clusters: OnceLock<Clusters>,
    topics: OnceLock<Store<KafkaTopic>>,
    /// The namespaces that may read metrics even if they are tenants.
    scrapers: OnceLock<Vec<String>>,
    /// The cluster and selector of each tenant when [`Self::announce_selectors`] last ran.
    selectors: watch::Sender<Option<BTreeSet<String>>>,
    is_listed: watch::Sender<bool>,
    listed_by: Instant,
    labels: Mutex<BTreeMap<String, CachedNamespace>>,
    used: Mutex<BTreeMap<(ClusterKey, UsageKind), UsageByTenant>>,
    /// The state in the brokers, by cluster and KafkaTenant.
    enforced: Mutex<BTreeMap<ClusterKey, BTreeMap<String, Enforcement>>>,
}

/// A cached namespace lookup.
#[derive(Clone)]
struct CachedNamespace {
    read_at: Instant,
    /// None if it was never read.
    info: Option<NamespaceInfo>,
    /// Whether the namespace does not exist or is not managed by the operator.
    is_missing: bool,
    /// Whether the API server confirmed that the namespace does not exist.
    is_deleted: bool,
}

/// The purpose of a namespace lookup.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lookup {
    /// The namespace has resources, so it should exist.
    Member,
    /// The name comes from a prefix or user name. Usually no such namespace exists.
    Name,
}

impl CachedNamespace {
    fn is_fresh(&self, lookup: Lookup) -> bool {
        let is_settled = if self.is_missing { lookup == Lookup::Name } else { self.info.is_some() };
        self.read_at.elapsed() < if is_settled { LABELS_EVERY } else { RETRY }
    }

    /// The entry of a [`NamespaceMap`], if anything is known.
    fn entry(&self, lookup: Lookup) -> Option<Option<NamespaceInfo>> {
        if self.is_missing && lookup == Lookup::Name {
            return Some(None);
        }
        self.info.clone().map(Some)
    }
}

impl Tenants {
    /// Creates an empty registry and the writer for its watch.
    #[must_use]
    pub(crate) fn new() -> (Arc<Self>, Writer<KafkaTenant>) {
        let (store, writer) = reflector::store();
        let (is_listed, listed_by) = (watch::Sender::new(false), Instant::now() + LIST_TIMEOUT);
        let (clusters, topics, scrapers, selectors, labels, used, enforced) = Default::default();
        (
            Arc::new(Self {
                store,
                clusters,
                topics,
                scrapers,
                selectors,
                is_listed,
                listed_by,
                labels,
                used,
                enforced,
            }),
            writer,
        )
    }

    /// Marks the initial KafkaTenant list as complete.
    pub(super) fn mark_listed(&self) {
        self.is_listed.send_replace(true);
    }

    /// Sets the KafkaCluster store once it is listed. Only the first call has an effect.
    pub(crate) fn set_clusters(&self, clusters: &Clusters) {
        self.clusters.get_or_init(|| clusters.clone());
    }

    /// The KafkaCluster store, once listed.
    pub(crate) fn clusters(&self) -> Option<&Clusters> {
        self.clusters.get()
    }

    /// Sets the KafkaTopic store.
    pub(crate) fn set_topics(&self, topics: &Store<KafkaTopic>) {
        self.topics.get_or_init(|| topics.clone());
    }

    /// Sets the namespaces of the metrics scrapers.
    pub(crate) fn set_scrapers(&self, namespaces: &[String]) {
        self.scrapers.get_or_init(|| namespaces.to_vec());
    }

    pub(super) fn scrapers(&self) -> &[String] {
        self.scrapers.get().map_or_default(Vec::as_slice)
    }

    /// The peers that may read the metrics of a cluster, or without `key` those of all clusters.
    /// `None` allows all. Fails closed if the tenants cannot be listed.
    pub(crate) async fn metrics_peers(
        &self,
        key: Option<&ClusterKey>,
    ) -> Option<Vec<NetworkPolicyPeer>> {
        if !self.are_listed().await {
            return Some(metrics_access::without_tenants(self.scrapers()));
        }
        let tenants = key.map_or_else(|| self.store.state(), |key| self.of_cluster(key));
        metrics_access::peers(&tenants, self.scrapers())
    }

    /// Yields when [`Self::metrics_peers`] may have changed.
    pub(crate) fn selector_changes(&self) -> impl Stream<Item = ()> + Send + Sync + use<> {
        let next =
            |mut it: watch::Receiver<_>| async { it.changed().await.ok().map(|()| ((), it)) };
        stream::unfold(self.selectors.subscribe(), next)
    }

    /// Wakes [`Self::selector_changes`] if necessary.
    pub(super) fn announce_selectors(&self) {
        let all = self.store.state().into_iter().map(|it| {
            let (cluster, selector) = (&it.spec.cluster_ref.name, &it.spec.namespace_selector);
            let is_deleted = it.metadata.deletion_timestamp.is_some();
            format!("{:?} {cluster} {selector} {is_deleted}", it.metadata.namespace)
        });
        let now = self.is_listed.borrow().then(|| all.collect());
        self.selectors.send_if_modified(|before| std::mem::replace(before, now) != *before);
    }

    /// The topics of a cluster that a KafkaTopic of any namespace has taken over.
    pub(crate) fn managed_topics(&self, key: &ClusterKey) -> BTreeSet<String> {
        let Some(store) = self.topics.get() else { return BTreeSet::new() };
        let topics = store.state_filter(|topic| {
            is_in_cluster(topic, key)
                && topic.status.as_ref().is_some_and(|it| it.topic_id.is_some())
        });
        topics.iter().map(|it| it.topic_name().to_owned()).collect()
    }

    /// The topics of the KafkaTopics in a cluster's own namespace.
    pub(super) fn owner_topics(&self, key: &ClusterKey) -> BTreeSet<String> {
        self.declared_topics(key, &Grants::new()).into_iter().map(|(topic, _)| topic).collect()
    }

    /// The topic and the namespace of a cluster's KafkaTopics. One in another namespace counts only
    /// within its grant, or any namespace could influence the rules of another.
    pub(crate) fn declared_topics(
        &self,
        key: &ClusterKey,
        grants: &Grants,
    ) -> BTreeSet<(String, String)> {
        let Some(store) = self.topics.get() else { return BTreeSet::new() };
        let topics = store.state_filter(|topic| {
            let own = topic.metadata.namespace.as_ref();
            let grant = own.and_then(|own| grants.get(own)?.as_ref());
            is_in_cluster(topic, key)
                && (own == Some(&key.namespace)
                    || grant.is_some_and(|it| it.allows_topic(topic.topic_name())))
        });
        topics
            .iter()
            .map(|it| (it.topic_name().to_owned(), it.namespace().unwrap_or_default()))
            .collect()
    }

    /// The KafkaTenants that apply to a cluster, sorted by name.
    pub(super) fn of_cluster(&self, key: &ClusterKey) -> Vec<Arc<KafkaTenant>> {
        let mut tenants = self.store.state_filter(|tenant| applies_to(tenant, key));
        tenants.sort_by_cached_key(|tenant| tenant.name_any());
        tenants
    }

    /// Recently read namespaces.
    pub(super) fn recent(&self) -> NamespaceMap {
        let all = lock(&self.labels);
        let recent = all.iter().filter(|(_, cached)| cached.read_at.elapsed() < REPORTED_FOR);
        recent
            .filter_map(|(name, cached)| Some((name.clone(), cached.entry(Lookup::Name)?)))
            .collect()
    }

    /// Whether the initial list is still expected, so that the tenants' node pools are unknown.
    pub(crate) fn is_starting(&self) -> bool {
        !*self.is_listed.borrow() && Instant::now() < self.listed_by
    }

    /// Whether the initial list is complete. Waits briefly after startup, so that grants do not
    /// become unknown on every restart.
    async fn are_listed(&self) -> bool {
        let mut listed = self.is_listed.subscribe();
        let listed = timeout_at(self.listed_by, listed.wait_for(|is_listed| *is_listed)).await;
        listed.is_ok_and(|listed| listed.is_ok())
    }

    /// The grants of these namespaces. Unreadable namespaces are omitted.
    pub(crate) async fn grants(
        &self,
        client: &Client,
        key: &ClusterKey,
        namespaces: BTreeSet<String>,
    ) -> Grants {
        if namespaces.is_empty() || !self.are_listed().await {
            return Grants::new();
        }
        let mut directory = self.read_all(client, namespaces.clone(), Lookup::Member).await;
        let tenants = self.of_cluster(key);
        let mut others = BTreeSet::new();
        for namespace in &namespaces {
            others.extend(overlap::required_namespaces(&tenants, key, namespace, &directory));
        }
        others.retain(|other| !directory.contains_key(other));
        directory.extend(self.read_all(client, others, Lookup::Name).await);
        let grant = |namespace: String| {
            let grant = overlap::resolve(&tenants, key, &namespace, &directory)?;
            Some((namespace, grant))
        };
        namespaces.into_iter().filter_map(grant).collect()
    }

    /// The grants of `names` and of all selected namespaces that have resources or are named by a
    /// KafkaTenant: the operator cannot list namespaces. A deleted namespace has no grant, and an
    /// unreadable one is omitted.
    pub(crate) async fn selected(
        &self,
        client: &Client,
        key: &ClusterKey,
        mut names: BTreeSet<String>,
    ) -> Grants {
        if !self.are_listed().await {
            return Grants::new();
        }
        let tenants = self.of_cluster(key);
        for tenant in &tenants {
            names
                .extend(tenant.spec.namespace_selector.names().unwrap_or_default().iter().cloned());
            names.extend(tenant.spec.oauth.iter().map(|it| it.namespace.clone()));
            // After a restart, the workers may not have read these yet.
            names.extend(
                tenant.status.iter().flat_map(|it| &it.namespaces).map(|it| it.name.clone()),
            );
        }
        for (name, info) in self.recent() {
            let Some(info) = info else { continue };
            if tenants.iter().any(|it| it.spec.namespace_selector.selects(&info.labels)) {
                names.insert(name);
            }
        }
        names.retain(|name| *name != key.namespace && is_namespace_name(name));
        let (mut existing, mut grants) = (BTreeSet::new(), Grants::new());
        for (name, info) in self.read_all(client, names, Lookup::Name).await {
            if info.is_some() {
                existing.insert(name);
            } else if lock(&self.labels).get(&name).is_some_and(|it| it.is_deleted) {
                grants.insert(name, None);
            }
        }
        grants.extend(self.grants(client, key, existing).await);
        grants
    }

    /// Records the state of a cluster's KafkaTenants in the brokers, and forgets deleted clusters.
    pub(crate) fn record_enforcement(
        &self,
        key: &ClusterKey,
        found: BTreeMap<String, Enforcement>,
    ) {
        let mut all = lock(&self.enforced);
        if all.insert(key.clone(), found).is_none()
            && let Some(clusters) = self.clusters()
        {
            all.retain(|it, _| clusters.get(it).is_some());
        }
    }

    /// The state of a KafkaTenant in the brokers, unless they have not responded yet.
    pub(super) fn enforcement(&self, key: &ClusterKey, tenant: &str) -> Option<Enforcement> {
        Some(lock(&self.enforced).get(key)?.get(tenant).cloned().unwrap_or_default())
    }

    /// Adds decisions for `users` in the cluster's namespace whose names are reserved for
    /// a tenant. `tenant_users` holds the cluster's KafkaUsers in other namespaces.
    pub(crate) async fn reserve_names(
        &self,
        client: &Client,
        key: &ClusterKey,
        users: &[Arc<KafkaUser>],
        tenant_users: &[Arc<KafkaUser>],
        decisions: &mut TenancyDecisions,
    ) {
        let mut candidates = Vec::new();
        for user in users {
            candidates
                .extend(reserved::namespace_in_name(user, key).map(|namespace| (user, namespace)));
        }
        if candidates.is_empty() {
            return;
        }
        let namespaces = candidates.iter().map(|(_, namespace)| namespace.clone()).collect();
        let can_certify = self.can_get_certificates(client, key, namespaces).await;
        let certified = reserved::certified(tenant_users);
        for (user, namespace) in candidates {
            let is_open = can_certify.get(&namespace).copied();
            let is_certified = certified.contains(&*user.user_name());
            reserved::check(user, &namespace, is_open, is_certified, decisions);
        }
    }

    /// Whether these namespaces can get client certificates for a cluster. Those that cannot be
    /// read are left out.
    async fn can_get_certificates(
        &self,
        client: &Client,
        key: &ClusterKey,
        namespaces: BTreeSet<String>,
    ) -> BTreeMap<String, bool> {
        let Some(clusters) = self.clusters() else { return BTreeMap::new() };
        let has_mtls = clusters.get(key).is_some_and(|cluster| {
            cluster.may_have_listener(|it| {
                it.authentication_type() == Some(ListenerAuthenticationType::Tls)
            })
        });
        if has_mtls && !self.are_listed().await {
            return BTreeMap::new();
        }
        let tenants = self.of_cluster(key);
        if !has_mtls || tenants.is_empty() {
            return namespaces.into_iter().map(|namespace| (namespace, false)).collect();
        }
        let mut can_certify = BTreeMap::new();
        for (namespace, info) in self.read_all(client, namespaces, Lookup::Name).await {
            let grant = info.and_then(|it| Grant::find(&tenants, key, &namespace, &it.labels));
            can_certify.insert(namespace, grant.is_some());
        }
        can_certify
    }

    async fn read_all(
        &self,
        client: &Client,
        names: BTreeSet<String>,
        lookup: Lookup,
    ) -> NamespaceMap {
        let reads = names.into_iter().map(|name| async move {
            let cached = self.read(client, &name, lookup).await;
            (name, cached)
        });
        let read: Vec<(String, CachedNamespace)> = futures::stream::iter(reads.collect::<Vec<_>>())
            .buffer_unordered(REQUESTS)
            .collect()
            .await;
        read.into_iter().filter_map(|(name, cached)| Some((name, cached.entry(lookup)?))).collect()
    }

    async fn read(&self, client: &Client, namespace: &str, lookup: Lookup) -> CachedNamespace {
        let cached = lock(&self.labels).get(namespace).cloned();
        if let Some(cached) = cached.as_ref().filter(|cached| cached.is_fresh(lookup)) {
            return cached.clone();
        }
        let api: Api<Namespace> = Api::all(client.clone());
        let result = api.get(namespace).await;
        let is_deleted = matches!(&result, Err(kube::Error::Api(status)) if status.code == 404);
        let (info, is_missing) = match result {
            Ok(found) => (Some(NamespaceInfo::from(found)), false),
            Err(error) => {
                let info = cached.and_then(|cached| cached.info);
                // With `watchNamespaces`, the operator may read only its own namespaces.
                let is_missing = matches!(&error, kube::Error::Api(status)
                    if status.code == 404 || (status.code == 403 && info.is_none()));
                if !is_missing || lookup == Lookup::Member {
                    let error = error_text(&error);
                    tracing::warn!(namespace, error, "failed to read namespace labels");
                }
                (info, is_missing)
            }
        };
        let cached = CachedNamespace { read_at: Instant::now(), info, is_missing, is_deleted };
        let mut all = lock(&self.labels);
        all.retain(|_, cached| cached.read_at.elapsed() < EVICT_AFTER);
        all.insert(namespace.to_owned(), cached.clone());
        cached
    }

    /// Records a cluster's usage by one resource kind.
    pub(crate) fn record_usage(&self, key: &ClusterKey, kind: UsageKind, used: UsageByTenant) {
        let mut all = lock(&self.used);
        if used.is_empty() {
            all.remove(&(key.clone(), kind));
        } else {
            all.insert((key.clone(), kind), used);
        }
    }

    /// A KafkaTenant's usage per namespace.
    #[must_use]
    pub(crate) fn used(&self, tenant: &KafkaTenant) -> Vec<TenantUsage> {
        let namespace = tenant.namespace().unwrap_or_default();
        let key = ClusterKey { namespace, cluster: tenant.spec.cluster_ref.name.clone() };
        let (name, all) = (tenant.name_any(), lock(&self.used));
        let mut sums: BTreeMap<&str, Amounts> = BTreeMap::new();
        for kind in [UsageKind::Topics, UsageKind::Users] {
            let of_kind = all.get(&(key.clone(), kind)).into_iter().flatten();
            for ((_, namespace), amounts) in of_kind.filter(|((of, _), _)| *of == name) {
                let sum = sums.entry(namespace).or_default();
                *sum = sum.plus(*amounts);
            }
        }
        let uses = sums.into_iter().map(|(namespace, amounts)| amounts.to_status(namespace));
        uses.take(NAMESPACES_MAX).collect()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unpoisoned()
}

impl fmt::Debug for Tenants {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tenants").finish_non_exhaustive()
    }
}

fn is_in_cluster(topic: &KafkaTopic, key: &ClusterKey) -> bool {
    let cluster = &topic.spec.cluster_ref;
    let namespace = cluster.namespace.as_ref().or(topic.metadata.namespace.as_ref());
    cluster.name == key.cluster && namespace == Some(&key.namespace)
}

#[cfg(test)]
mod tests {
    use kube::runtime::watcher::Event;
    use serde_json::json;

    use super::super::grant::tests::{key, tenant};
    use super::super::namespaces::tests::api_server;
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn waits_for_initial_list_only_at_startup() {
        let (tenants, _writer) = Tenants::new();
        let start = Instant::now();
        let soon = async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            tenants.mark_listed();
        };
        assert!(tokio::join!(tenants.are_listed(), soon).0);
        assert_eq!(start.elapsed().as_secs(), 1);

        let (tenants, _writer) = Tenants::new();
        assert!(!tenants.are_listed().await);
        let start = Instant::now();
        assert!(!tenants.are_listed().await);
        assert_eq!(start.elapsed(), Duration::ZERO);
        tenants.mark_listed();
        assert!(tenants.are_listed().await);
    }

    #[tokio::test]
    async fn looks_up_colliding_namespace_by_name() {
        let (client, (tenants, mut writer)) = (api_server(), Tenants::new());
        let prefixes = ["{namespace}.", "dev-{namespace}.", "secret-{namespace}."];
        let tenant = tenant("a", &json!({"topicPrefixes": prefixes}));
        writer.apply_watcher_event(&Event::Apply(Arc::unwrap_or_clone(tenant)));
        tenants.mark_listed();
        let namespaces = ["shop", "dev-shop", "secret"].map(str::to_owned);
        let grants = tenants.grants(&client, &key(), namespaces.into()).await;
        assert_eq!(grants.keys().collect::<Vec<_>>(), ["dev-shop", "shop"], "secret is unreadable");
        let shop = grants["shop"].as_ref().unwrap();
        assert!(shop.allows_topic("dev-shop.a") && shop.allows_topic("secret-shop.a"));
        // The older namespace keeps its prefix even while it has no resources.
        let grants = tenants.grants(&client, &key(), ["dev-shop".to_owned()].into()).await;
        let younger = grants["dev-shop"].as_ref().unwrap();
        assert!(!younger.allows_topic("dev-shop.a") && younger.allows_topic("dev-dev-shop.a"));
    }

    #[tokio::test]
    async fn tells_deleted_from_unreadable_namespaces() {
        let (client, (tenants, mut writer)) = (api_server(), Tenants::new());
        let labels = json!({"kubernetes.io/metadata.name": "shop"});
        let tenant = tenant("a", &json!({"namespaceSelector": {"matchLabels": labels}}));
        writer.apply_watcher_event(&Event::Apply(Arc::unwrap_or_clone(tenant)));
        tenants.mark_listed();
        let stored = ["dev-shop", "gone", "secret"].map(str::to_owned);
        let grants = tenants.selected(&client, &key(), stored.into()).await;
        let found: Vec<_> = grants.iter().map(|(name, it)| (name.as_str(), it.is_some())).collect();
        assert_eq!(found, [("dev-shop", false), ("gone", false), ("shop", true)]);
    }

    #[tokio::test]
    async fn selects_namespaces_of_status_after_restart() {
        let (client, (tenants, mut writer)) = (api_server(), Tenants::new());
        let mut tenant = Arc::unwrap_or_clone(tenant("a", &json!({})));
        tenant.status.get_or_insert_default().namespaces =
            vec![Amounts::default().to_status("shop")];
        writer.apply_watcher_event(&Event::Apply(tenant));
        tenants.mark_listed();
        assert!(tenants.selected(&client, &key(), BTreeSet::new()).await.contains_key("shop"));
    }

    #[test]
    fn sums_topic_and_user_usage_per_namespace() {
        let (tenants, _writer) = Tenants::new();
        let key = key();
        let of = |tenant: &str, amounts: Amounts| {
            BTreeMap::from([((tenant.to_owned(), "shop".to_owned()), amounts)])
        };
        let topics = Amounts { topics: 2, partitions: 6, ..Amounts::default() };
        let users = Amounts { producer_byte_rate: 100, ..Amounts::default() };
        tenants.record_usage(&key, UsageKind::Topics, of("a", topics));
        tenants.record_usage(&key, UsageKind::Users, of("a", users));
        let expected = topics.plus(users).to_status("shop");
        assert_eq!(tenants.used(&tenant("a", &json!({}))), [expected]);
        assert!(tenants.used(&tenant("b", &json!({}))).is_empty());
        tenants.record_usage(&key, UsageKind::Topics, BTreeMap::new());
        assert_eq!(tenants.used(&tenant("a", &json!({}))), [users.to_status("shop")]);
    }
}
