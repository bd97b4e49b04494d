//! Per-cluster state kept between reconciliations: the admin client, the time of the last change,
//! the repairs that were reported and the last known facts.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;

use crate::cluster::io::Io;
use crate::cluster::last_known::LastKnown;
use crate::connections::Connections;
use crate::fingerprint;
use crate::kafka::Admin;
use crate::key::ClusterKey;
use crate::poison::Unpoisoned;
use crate::usage::Damage;

/// Creates and caches admin clients.
pub(crate) struct AdminClients {
    io: Arc<dyn Io>,
    connections: Arc<Connections>,
    clients: Mutex<BTreeMap<ClusterKey, Arc<Admin>>>,
    last_changes: Mutex<BTreeMap<ClusterKey, (u64, Instant)>>,
    damage: Mutex<BTreeMap<ClusterKey, Damage>>,
    last_known: Mutex<BTreeMap<ClusterKey, LastKnown>>,
}

impl AdminClients {
    /// Creates an empty cache whose clients use these connection settings.
    #[must_use]
    pub(crate) fn new(io: Arc<dyn Io>, connections: Arc<Connections>) -> Self {
        let (clients, last_changes, damage, last_known) = Default::default();
        Self { io, connections, clients, last_changes, damage, last_known }
    }

    /// Returns the broker connection settings.
    #[must_use]
    pub(crate) fn connections(&self) -> &Connections {
        &self.connections
    }

    /// Returns the cluster's admin client, creating it on first use.
    #[must_use]
    pub(crate) fn get(&self, key: &ClusterKey) -> Arc<Admin> {
        let mut clients = self.clients.lock().unpoisoned();
        let create = || Arc::new(self.io.kafka(&self.connections, key));
        Arc::clone(clients.entry(key.clone()).or_insert_with(create))
    }

    /// Returns how long the cluster's `description` has been unchanged.
    #[must_use]
    pub(crate) fn unchanged_for(
        &self,
        key: &ClusterKey,
        description: &str,
        now: Instant,
    ) -> Duration {
        let mut last_changes = self.last_changes.lock().unpoisoned();
        let digest = fingerprint::fnv(description);
        let last_change = last_changes.entry(key.clone()).or_insert((digest, now));
        if last_change.0 != digest {
            *last_change = (digest, now);
        }
        now.duration_since(last_change.1)
    }

    /// Stores the damage that a reconciliation saw, and returns what the previous one saw.
    pub(crate) fn replace_damage(&self, key: &ClusterKey, now: Damage) -> Option<Damage> {
        self.damage.lock().unpoisoned().insert(key.clone(), now)
    }

    /// Stores the last known facts, and returns the previous ones.
    pub(crate) fn replace_last_known(&self, key: &ClusterKey, now: LastKnown) -> LastKnown {
        self.last_known.lock().unpoisoned().insert(key.clone(), now).unwrap_or_default()
    }

    /// Removes the state of a deleted cluster.
    pub(crate) fn remove(&self, key: &ClusterKey) {
        self.last_known.lock().unpoisoned().remove(key);
        self.damage.lock().unpoisoned().remove(key);
        self.last_changes.lock().unpoisoned().remove(key);
        self.clients.lock().unpoisoned().remove(key);
        self.connections.remove(key);
    }
}

impl fmt::Debug for AdminClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admins").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn description_change_resets_unchanged_time() {
        let io = Arc::new(crate::cluster::SystemIo(crate::fake::FakeApi::default().client()));
        let admins = AdminClients::new(io, Arc::new(Connections::new(Box::new(|_| String::new()))));
        let key = ClusterKey { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let start = Instant::now();
        let at = |description: &str, second: u64| {
            admins.unchanged_for(&key, description, start + Duration::from_secs(second)).as_secs()
        };
        assert_eq!((at("starts", 0), at("starts", 7), at("starts", 9)), (0, 7, 9));
        assert_eq!((at("serves", 10), at("serves", 12), at("starts", 13)), (0, 2, 0));
        admins.remove(&key);
        assert_eq!(at("starts", 20), 0);
    }
}
