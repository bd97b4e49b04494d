//! Per-cluster connection settings and trusted CAs.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use barnabas_registry_client::RegistryClient;

use crate::kafka::{Admin, LagClient, Tls, Transport, registry_client};
use crate::key::ClusterKey;
use crate::pki::CaSet;
use crate::placement::requirements::RequirementStore;
use crate::poison::Unpoisoned;
use crate::served::Served;
use crate::usage::UsageCache;

/// The KafkaUsers that have moved to another cluster and keep their access: `namespace/name` by
/// UID.
pub(crate) type MovedUsers = BTreeMap<String, String>;

/// The CAs of a cluster. Empty if its nodes have no certificates.
#[derive(Debug, Default)]
pub(crate) struct ClusterTrust {
    /// CAs that sign node and operator certificates.
    pub nodes: CaSet,
    /// CAs that sign client certificates.
    pub clients: CaSet,
    /// CA certificates of listeners with a custom certificate, by listener name.
    pub listeners: BTreeMap<String, String>,
}

impl ClusterTrust {
    /// The CA bundle that clients of `listener` must trust.
    #[must_use]
    pub(crate) fn ca_bundle(&self, listener: &str) -> String {
        let listener_cas = self.listeners.get(listener).map_or("", String::as_str);
        self.nodes.certificates() + listener_cas
    }
}

/// Connection settings of all clusters, maintained by the KafkaCluster controller.
pub(crate) struct Connections {
    address: Box<dyn Fn(&ClusterKey) -> String + Send + Sync>,
    clusters: Mutex<BTreeMap<ClusterKey, ClusterConnection>>,
    usage: UsageCache,
    requirements: RequirementStore,
}

#[derive(Default)]
struct ClusterConnection {
    transport: Transport,
    trust: Option<Arc<ClusterTrust>>,
    served: Option<Arc<Served>>,
    /// The token of the last client hold.
    hold: Option<String>,
    /// The last token for which the user worker has completed its revocations.
    revoked: Option<String>,
    moved_users: Arc<MovedUsers>,
}

impl Connections {
    /// `address` maps a cluster to its bootstrap `host:port`.
    #[must_use]
    pub(crate) fn new(address: Box<dyn Fn(&ClusterKey) -> String + Send + Sync>) -> Self {
        Self {
            address,
            clusters: Mutex::default(),
            usage: UsageCache::default(),
            requirements: RequirementStore::default(),
        }
    }

    /// What the KafkaTopics of all clusters require of their replicas.
    pub(crate) fn requirements(&self) -> &RequirementStore {
        &self.requirements
    }

    /// The sampled usage of all clusters.
    pub(crate) fn usage(&self) -> &UsageCache {
        &self.usage
    }

    /// Creates an admin client for a cluster.
    #[must_use]
    pub(crate) fn admin(&self, key: &ClusterKey) -> Admin {
        let transport = self.clusters().entry(key.clone()).or_default().transport.clone();
        Admin::new((self.address)(key), transport)
    }

    /// Creates a Schema Registry client for a cluster.
    #[must_use]
    pub(crate) fn registry(&self, key: &ClusterKey) -> RegistryClient {
        let transport = self.clusters().entry(key.clone()).or_default().transport.clone();
        registry_client((self.address)(key), transport)
    }

    /// Creates a client that measures consumer lag in a cluster.
    #[must_use]
    pub(crate) fn lag(&self, key: &ClusterKey) -> LagClient {
        let transport = self.clusters().entry(key.clone()).or_default().transport.clone();
        LagClient::for_cluster(&(self.address)(key), transport)
    }

    /// Sets the TLS config for connections to a cluster's nodes.
    pub(crate) fn set_tls(&self, key: &ClusterKey, tls: Option<Tls>) {
        self.clusters().entry(key.clone()).or_default().transport.set(tls);
    }

    /// Sets a cluster's CAs. Call this last, because the workers start as soon as it is set.
    pub(crate) fn set_trust(&self, key: &ClusterKey, trust: Option<Arc<ClusterTrust>>) {
        self.clusters().entry(key.clone()).or_default().trust = trust;
    }

    /// A cluster's CAs, or `None` if they are not loaded yet.
    #[must_use]
    pub(crate) fn trust(&self, key: &ClusterKey) -> Option<Arc<ClusterTrust>> {
        self.clusters().get(key)?.trust.clone()
    }

    /// Sets what a cluster serves.
    pub(crate) fn set_served(&self, key: &ClusterKey, served: Served) {
        self.clusters().entry(key.clone()).or_default().served = Some(Arc::new(served));
    }

    /// What a cluster serves, or `None` if its objects have not been read yet.
    #[must_use]
    pub(crate) fn served(&self, key: &ClusterKey) -> Option<Arc<Served>> {
        self.clusters().get(key)?.served.clone()
    }

    /// Asks the user worker for the revocations that a client hold awaits. Returns whether they are
    /// complete.
    pub(crate) fn request_revocations(&self, key: &ClusterKey, token: &str) -> bool {
        let mut clusters = self.clusters();
        let connection = clusters.entry(key.clone()).or_default();
        connection.hold = Some(token.to_owned());
        connection.hold == connection.revoked
    }

    /// The token of the client hold that waits for the user worker.
    #[must_use]
    pub(crate) fn pending_hold(&self, key: &ClusterKey) -> Option<String> {
        self.clusters().get(key).filter(|it| it.hold != it.revoked)?.hold.clone()
    }

    /// Records complete revocations. `hold` is the [`Self::pending_hold`] from before they began.
    pub(crate) fn confirm_revocations(&self, key: &ClusterKey, hold: Option<String>) {
        if let Some(connection) = self.clusters().get_mut(key).filter(|_| hold.is_some()) {
            connection.revoked = hold;
        }
    }

    pub(crate) fn set_moved_users(&self, key: &ClusterKey, users: MovedUsers) {
        if let Some(connection) = self.clusters().get_mut(key) {
            connection.moved_users = Arc::new(users);
        }
    }

    #[must_use]
    pub(crate) fn moved_users(&self, key: &ClusterKey) -> Arc<MovedUsers> {
        self.clusters().get(key).map_or_default(|it| Arc::clone(&it.moved_users))
    }

    /// The clusters that the KafkaUser with this UID has left, and in which it still has access.
    #[must_use]
    pub(crate) fn clusters_left_by(&self, uid: &str) -> Vec<ClusterKey> {
        let clusters = self.clusters();
        let left = clusters.iter().filter(|(_, it)| it.moved_users.contains_key(uid));
        left.map(|(key, _)| key.clone()).collect()
    }

    /// Removes a deleted cluster. A transport still in use is kept, because a new cluster may reuse
    /// the name.
    pub(crate) fn remove(&self, key: &ClusterKey) {
        self.usage.remove(key);
        self.requirements.remove(key);
        let mut clusters = self.clusters();
        if let Some(connection) = clusters.get_mut(key) {
            (connection.trust, connection.served) = (None, None);
            connection.moved_users = Arc::default();
            connection.transport.set(None);
            if !connection.transport.is_shared() {
                clusters.remove(key);
            }
        }
    }

    fn clusters(&self) -> MutexGuard<'_, BTreeMap<ClusterKey, ClusterConnection>> {
        self.clusters.lock().unpoisoned()
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reach").finish_non_exhaustive()
    }
}
