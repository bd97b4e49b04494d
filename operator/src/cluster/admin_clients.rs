//! What is kept of the clusters between passes: a client of each, and how long it has stood as it
//! does.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::time::Instant;

use crate::connections::Reach;
use crate::fingerprint;
use crate::kafka::Admin;
use crate::key::Key;
use crate::poison::Unpoisoned;

/// Makes and keeps clients.
pub(crate) struct Admins {
    reach: Arc<Reach>,
    clients: Mutex<BTreeMap<Key, Arc<Admin>>>,
    stands: Mutex<BTreeMap<Key, (u64, Instant)>>,
}

impl Admins {
    /// Clients of brokers that are reached as `reach` says.
    #[must_use]
    pub(crate) fn new(reach: Arc<Reach>) -> Self {
        Self { reach, clients: Mutex::default(), stands: Mutex::default() }
    }

    /// How brokers are reached.
    #[must_use]
    pub(crate) fn reach(&self) -> &Reach {
        &self.reach
    }

    /// The client of a cluster.
    #[must_use]
    pub(crate) fn of(&self, key: &Key) -> Arc<Admin> {
        let mut clients = self.clients.lock().unpoisoned();
        let made = || Arc::new(self.reach.admin(key));
        Arc::clone(clients.entry(key.clone()).or_insert_with(made))
    }

    /// For how long the `description` of a cluster has been the same.
    #[must_use]
    pub(crate) fn unchanged(&self, key: &Key, description: &str, now: Instant) -> Duration {
        let mut stands = self.stands.lock().unpoisoned();
        let digest = fingerprint::fnv(description);
        let stood = stands.entry(key.clone()).or_insert((digest, now));
        if stood.0 != digest {
            *stood = (digest, now);
        }
        now.duration_since(stood.1)
    }

    /// Forgets a cluster that is gone.
    pub(crate) fn forget(&self, key: &Key) {
        self.stands.lock().unpoisoned().remove(key);
        self.clients.lock().unpoisoned().remove(key);
        self.reach.forget(key);
    }
}

impl fmt::Debug for Admins {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Admins").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_unchanged_until_its_description_changes() {
        let admins = Admins::new(Arc::new(Reach::new(Box::new(|_| String::new()))));
        let key = Key { namespace: "kafka".to_owned(), cluster: "events".to_owned() };
        let begun = Instant::now();
        let at = |description: &str, second: u64| {
            admins.unchanged(&key, description, begun + Duration::from_secs(second)).as_secs()
        };
        assert_eq!((at("starts", 0), at("starts", 7), at("starts", 9)), (0, 7, 9));
        assert_eq!((at("serves", 10), at("serves", 12), at("starts", 13)), (0, 2, 0));
        admins.forget(&key);
        assert_eq!(at("starts", 20), 0);
    }
}
