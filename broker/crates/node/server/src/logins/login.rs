//! One authenticated connection and its counters.

use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};
use std::sync::{Arc, Mutex, MutexGuard};

use arc_swap::ArcSwap;
use barnabas_metadata::connections::{Connection, Credential, Traffic};
use barnabas_metadata::image::ScramImage;
use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_runtime::Unpoisoned;
use barnabas_security::Principal;
use barnabas_tls::TlsListener;
use bytes::Bytes;

/// Maximum bytes that are kept of a client's ID, and of its software's name and version.
const TEXT_BYTES_MAX: usize = 128;

/// Who a client has proved to be, and how.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub principal: Principal,
    pub mechanism: &'static str,
    pub proof: Proof,
}

#[derive(Clone, Debug)]
pub(crate) enum Proof {
    /// The connection's certificate, if it has one.
    Connection,
    /// A SCRAM credential with one of these salts.
    Scram(Vec<Bytes>),
    /// A password from the node's configuration.
    Configured,
    /// An OAuth or delegation token, with the other user who requested the latter.
    Token(Option<Arc<str>>),
}

/// Only the connection's task writes the counters.
#[derive(Debug)]
pub(crate) struct Login {
    pub user: Arc<str>,
    /// Another user whose revocation ends this login. See [`Proof::Token`].
    pub(super) requester: Option<Arc<str>>,
    pub connection: Arc<ConnectionContext>,
    tls: Option<Arc<TlsListener>>,
    identity: Mutex<Identity>,
    client_id: ArcSwap<Vec<u8>>,
    /// Whether the peer replicates, or forwards requests.
    has_node_traffic: AtomicBool,
    since_ms: i64,
    active_ms: AtomicI64,
    requests: AtomicU64,
    bytes_in: AtomicU64,
    bytes_out: AtomicU64,
}

impl Identity {
    /// The identity on a listener without SASL.
    pub(crate) fn of(connection: &ConnectionContext) -> Self {
        let mechanism = if connection.certificate.is_some() { "mTLS" } else { "none" };
        Self { principal: connection.principal.clone(), mechanism, proof: Proof::Connection }
    }
}

impl Login {
    pub(crate) fn new(
        connection: Arc<ConnectionContext>,
        tls: Option<Arc<TlsListener>>,
        identity: Identity,
        now_ms: i64,
    ) -> Self {
        Self {
            user: identity.principal.shared_name(),
            requester: if let Proof::Token(it) = &identity.proof { it.clone() } else { None },
            connection,
            tls,
            identity: Mutex::new(identity),
            client_id: ArcSwap::default(),
            has_node_traffic: false.into(),
            since_ms: now_ms,
            active_ms: now_ms.into(),
            requests: 0.into(),
            bytes_in: 0.into(),
            bytes_out: 0.into(),
        }
    }

    /// Changes with a re-authentication, except for the user's name.
    pub(crate) fn identity(&self) -> MutexGuard<'_, Identity> {
        self.identity.lock().unpoisoned()
    }

    pub(crate) fn is_rejected_by_crl(&self) -> bool {
        let presented = self.tls.as_ref().zip(self.connection.certificate.as_ref());
        presented.is_some_and(|(tls, certificate)| tls.is_revoked(certificate))
    }

    /// Counts a request, and returns how many there were before.
    pub(crate) fn record_request(&self, client_id: &[u8], now_ms: i64) -> u64 {
        let client_id = truncated(client_id);
        if **self.client_id.load() != client_id {
            self.client_id.store(Arc::new(client_id.to_vec()));
        }
        self.active_ms.store(now_ms, Relaxed);
        add(&self.requests, 1)
    }

    pub(crate) fn record_received(&self, bytes: u64) {
        add(&self.bytes_in, bytes);
    }

    pub(crate) fn record_sent(&self, bytes: u64) {
        add(&self.bytes_out, bytes);
    }

    pub(crate) fn record_node_traffic(&self) {
        self.has_node_traffic.store(true, Relaxed);
    }

    /// Whether samples of clients' traffic leave the connection out.
    pub(super) fn has_node_traffic(&self) -> bool {
        self.connection.role == ListenerRole::Controller || self.has_node_traffic.load(Relaxed)
    }

    /// Reads the client ID without copying it.
    pub(crate) fn with_client_id<T>(&self, read: impl FnOnce(&[u8]) -> T) -> T {
        read(self.client_id.load().as_slice())
    }

    pub(super) fn client_id(&self) -> String {
        String::from_utf8_lossy(&self.client_id.load()).into_owned()
    }

    pub(super) fn traffic(&self) -> Traffic {
        Traffic {
            requests: self.requests.load(Relaxed),
            bytes_in: self.bytes_in.load(Relaxed),
            bytes_out: self.bytes_out.load(Relaxed),
            time_us: u64::try_from(self.connection.busy.total().as_micros()).unwrap_or(u64::MAX),
        }
    }

    /// The row of `connection list`.
    pub(crate) fn describe(&self, stored: &ScramImage, now_ms: i64) -> Connection {
        let (connection, identity) = (&self.connection, self.identity());
        let credential = match (&identity.proof, &connection.certificate) {
            (Proof::Connection, None) => Credential::None,
            (Proof::Connection, Some(it)) => Credential::Certificate { expires_ms: it.expires_ms },
            (Proof::Scram(used), _) if stored.salts(&self.user).any(|it| used.contains(it)) => {
                Credential::Current
            }
            (Proof::Scram(_), _) => Credential::Outdated,
            (Proof::Configured, _) => Credential::Configured,
            (Proof::Token(_), _) => Credential::Token,
        };
        let software = connection.software.get().map(|it| {
            let [name, version] = [&it.name, &it.version].map(|it| truncated(it.as_bytes()));
            String::from_utf8_lossy(&[name, version].join(&b' ')).into_owned()
        });
        let since = |time_ms: i64| u64::try_from(now_ms - time_ms).unwrap_or_default();
        Connection {
            user: self.user.to_string(),
            client_id: self.client_id(),
            software: software.unwrap_or_default(),
            address: (connection.peer.ip().to_canonical(), connection.peer.port()).into(),
            listener: connection.listener.to_string(),
            mechanism: identity.mechanism.to_owned(),
            credential,
            age_ms: since(self.since_ms),
            idle_ms: since(self.active_ms.load(Relaxed)),
            traffic: self.traffic(),
        }
    }
}

fn truncated(text: &[u8]) -> &[u8] {
    text.get(..TEXT_BYTES_MAX).unwrap_or(text)
}

/// Returns the previous value. With one writer, this needs no locked instruction.
fn add(counter: &AtomicU64, amount: u64) -> u64 {
    let before = counter.load(Relaxed);
    counter.store(before + amount, Relaxed);
    before
}
