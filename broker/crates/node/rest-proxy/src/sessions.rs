//! Kafka clients, cached by principal, groups and client address. ACLs can depend on each.

use std::collections::BTreeMap;
use std::fmt;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use barnabas_client::cluster::Client;
use barnabas_client::{ExclusiveConnection, PeerAddress};
use barnabas_http_api::{ApiError, Caller, ClusterAccess};
use barnabas_runtime::Unpoisoned;
use tokio::time::Instant;

use crate::error::Result;

/// Beyond this, the least recently used session is closed.
const SESSIONS_MAX: usize = 256;
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);
/// Bounds what a busy session's clients remember about deleted topics.
const LIFETIME: Duration = Duration::from_secs(3600);
const IDLE_FETCHERS_MAX: usize = 16;

/// The connections of one reader that have no fetch in flight.
#[derive(Default)]
pub(crate) struct Connections(pub BTreeMap<PeerAddress, Box<ExclusiveConnection>>);

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.0.keys()).finish()
    }
}

/// The clients of one caller. Each has its own connections, so that neither a long poll nor a
/// throttled producer delays a heartbeat.
#[derive(Debug)]
pub(crate) struct Session {
    /// For metadata, offsets and group requests.
    pub control: Client,
    pub producer: Client,
    /// Opens the connections of readers.
    pub fetcher: OnceLock<Arc<Client>>,
    idle_fetchers: Mutex<Vec<Connections>>,
    fetches_throttled_until: Mutex<Option<Instant>>,
}

impl Session {
    /// Takes the connections of an earlier reader, if there are any.
    pub(crate) fn take_connections(&self) -> Connections {
        self.idle_fetchers.lock().unpoisoned().pop().unwrap_or_default()
    }

    pub(crate) fn return_connections(&self, connections: Connections) {
        if !connections.0.is_empty() {
            let mut idle = self.idle_fetchers.lock().unpoisoned();
            idle.truncate(IDLE_FETCHERS_MAX - 1);
            idle.push(connections);
        }
    }

    pub(crate) fn throttle_fetches(&self, time: Duration) {
        let mut until = self.fetches_throttled_until.lock().unpoisoned();
        *until = (*until).max(Some(Instant::now() + time));
    }

    /// Fails with 429 while a broker throttles the caller's fetches.
    pub(crate) fn check_fetch_quota(&self) -> Result<()> {
        check_throttle(*self.fetches_throttled_until.lock().unpoisoned())
    }
}

/// Fails with 429 while a broker throttles `client`.
pub(crate) fn check_quota(client: &Client) -> Result<()> {
    check_throttle(client.throttled_until())
}

fn check_throttle(until: Option<Instant>) -> Result<()> {
    let now = Instant::now();
    match until {
        Some(until) if until > now => Err(ApiError::throttled(until - now)),
        _ => Ok(()),
    }
}

/// The user (`None` for a broker, whose clients bypass ACLs), its groups and the client address.
type SessionKey = (Option<Arc<str>>, Vec<Arc<str>>, IpAddr);

fn session_key(caller: &Caller) -> SessionKey {
    let user = (!caller.is_broker()).then(|| caller.principal().shared_name());
    (user, caller.principal().groups().to_vec(), caller.address())
}

#[derive(Debug)]
struct Entry {
    session: Arc<Session>,
    created_at: Instant,
    used_at: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Sessions(Mutex<BTreeMap<SessionKey, Entry>>);

impl Sessions {
    pub(crate) fn of(&self, caller: &Caller, cluster: &dyn ClusterAccess) -> Arc<Session> {
        let (key, now) = (session_key(caller), Instant::now());
        let mut entries = self.0.lock().unpoisoned();
        if let Some(entry) = entries.get_mut(&key) {
            entry.used_at = now;
            return Arc::clone(&entry.session);
        }
        if entries.len() >= SESSIONS_MAX {
            let oldest = entries.values().map(|entry| entry.used_at).min();
            entries.retain(|_, entry| Some(entry.used_at) != oldest);
        }
        let session = Arc::new(Session {
            control: cluster.client(caller),
            producer: cluster.client(caller),
            fetcher: OnceLock::new(),
            idle_fetchers: Mutex::default(),
            fetches_throttled_until: Mutex::default(),
        });
        entries.insert(key, Entry { session: Arc::clone(&session), created_at: now, used_at: now });
        session
    }

    /// Forgets old sessions. Their connections close when their last user has finished.
    pub(crate) fn expire(&self) {
        self.0.lock().unpoisoned().retain(|_, entry| {
            entry.used_at.elapsed() < IDLE_TIMEOUT && entry.created_at.elapsed() < LIFETIME
        });
    }
}

#[cfg(test)]
mod tests {
    use barnabas_http_api::{AccessControl, Operation, Principal, Resource};

    use super::*;

    #[derive(Debug)]
    struct DenyAll;

    impl AccessControl for DenyAll {
        fn allows(&self, _: &Caller, _: Operation, _: Resource<'_>) -> bool {
            false
        }
    }

    #[test]
    fn tokens_share_session_only_with_same_groups() {
        let key = |groups: [&str; 2]| {
            let principal = Principal::user("ann").with_groups(groups.map(str::to_owned));
            session_key(&Caller::new(principal, IpAddr::from([127, 0, 0, 1]), Arc::new(DenyAll)))
        };
        assert_eq!(key(["a", "b"]), key(["b", "a"]));
        assert_ne!(key(["a", "b"]), key(["a", "c"]));
    }

    #[test]
    fn anonymous_client_does_not_share_the_brokers_session() {
        let broker = Caller::broker();
        let client = Caller::new(broker.principal().clone(), broker.address(), Arc::new(DenyAll));
        assert_ne!(session_key(&client), session_key(&broker));
    }
}
