//! How the operator reaches the brokers of clusters, and whom the clusters trust.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard};

use crate::kafka::{Admin, Tls, Transport};
use crate::key::Key;
use crate::pki::Authorities;
use crate::poison::Unpoisoned;

/// The authorities of a cluster; none, if its nodes have no certificates.
#[derive(Debug, Default)]
pub(crate) struct Trust {
    /// They vouch for nodes, and for the operator.
    pub nodes: Authorities,
    /// They vouch for clients.
    pub clients: Authorities,
    /// By listener, whom clients know the certificate by that somebody else made.
    pub listeners: BTreeMap<String, String>,
}

impl Trust {
    /// The authorities that vouch for the brokers at a listener.
    #[must_use]
    pub(crate) fn at(&self, listener: &str) -> String {
        let more = self.listeners.get(listener).map_or("", String::as_str);
        self.nodes.certificates() + more
    }
}

/// How the operator reaches the brokers of clusters. The controller of KafkaClusters keeps it up to
/// date.
pub(crate) struct Reach {
    address: Box<dyn Fn(&Key) -> String + Send + Sync>,
    clusters: Mutex<BTreeMap<Key, Known>>,
}

#[derive(Default)]
struct Known {
    transport: Transport,
    trust: Option<Arc<Trust>>,
}

impl Reach {
    /// Brokers at the addresses that `address` gives, as `host:port`.
    #[must_use]
    pub(crate) fn new(address: Box<dyn Fn(&Key) -> String + Send + Sync>) -> Self {
        Self { address, clusters: Mutex::default() }
    }

    /// A client of a cluster.
    #[must_use]
    pub(crate) fn admin(&self, key: &Key) -> Admin {
        let transport = self.clusters().entry(key.clone()).or_default().transport.clone();
        Admin::new((self.address)(key), transport)
    }

    /// Notes how the nodes of a cluster are talked to from now on.
    pub(crate) fn set_tls(&self, key: &Key, tls: Option<Tls>) {
        self.clusters().entry(key.clone()).or_default().transport.set(tls);
    }

    /// Notes whom a cluster trusts, once it is known how its nodes are talked to.
    pub(crate) fn set_trust(&self, key: &Key, trust: Option<Arc<Trust>>) {
        self.clusters().entry(key.clone()).or_default().trust = trust;
    }

    /// Whom a cluster trusts; `None` if that is not known yet.
    #[must_use]
    pub(crate) fn trust(&self, key: &Key) -> Option<Arc<Trust>> {
        self.clusters().get(key)?.trust.clone()
    }

    /// Forgets a cluster that is gone. Another one may get its name while there are clients of it.
    pub(crate) fn forget(&self, key: &Key) {
        let mut clusters = self.clusters();
        if let Some(known) = clusters.get_mut(key) {
            known.trust = None;
            known.transport.set(None);
            if !known.transport.is_shared() {
                clusters.remove(key);
            }
        }
    }

    fn clusters(&self) -> MutexGuard<'_, BTreeMap<Key, Known>> {
        self.clusters.lock().unpoisoned()
    }
}

impl fmt::Debug for Reach {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Reach").finish_non_exhaustive()
    }
}
