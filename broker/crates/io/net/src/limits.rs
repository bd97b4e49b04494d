//! Connection limits: total, per listener and per address.

use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_quotas::Window;
use barnabas_runtime::Unpoisoned;
use rustix::process::{Resource, getrlimit};

/// Limits of the network layer, with Kafka's defaults where it has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `socket.request.max.bytes`.
    pub max_frame_bytes: usize,
    /// `queued.max.request.bytes`: memory for partial requests of all clients; `None` is unlimited.
    /// Inter-node connections have a separate pool of the same size.
    pub max_queued_bytes: Option<usize>,
    /// Whether the memory limit, if it is known, replaces `max_queued_bytes`.
    pub scales_queued_bytes: bool,
    /// `max.connections` of the broker.
    pub max_connections: usize,
    /// `max.connections.per.ip`.
    pub max_connections_per_ip: usize,
    /// Sampling window for the connection rate (`quota.window.num`, `quota.window.size.seconds`).
    pub rate_window: Window,
    /// `connections.max.idle.ms`.
    pub max_idle: Duration,
    /// Maximum time between bytes of a partial request. Kafka applies only the idle timeout here.
    pub max_stall: Duration,
    /// TLS handshake timeout. Kafka applies only the idle timeout here.
    pub max_handshake: Duration,
    /// Requests of one connection processed at a time. Further ones stay in the socket.
    pub max_in_flight: usize,
    /// Unsent response bytes in memory at which a connection stops reading.
    pub max_unsent_bytes: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_frame_bytes: 100 << 20,
            max_queued_bytes: Some(100 << 20),
            scales_queued_bytes: false,
            max_connections: i32::MAX as usize,
            max_connections_per_ip: i32::MAX as usize,
            rate_window: Window { samples: 11, sample: Duration::from_secs(1) },
            max_idle: Duration::from_secs(600),
            max_stall: Duration::from_secs(60),
            max_handshake: Duration::from_secs(30),
            max_in_flight: 32,
            max_unsent_bytes: 256 << 10,
        }
    }
}

/// Limits on connections that can change while the broker runs.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionLimits {
    /// `max.connections`.
    pub total: usize,
    /// `max.connections.per.ip`.
    pub per_address: usize,
    /// `max.connections.per.ip.overrides`.
    pub by_address: BTreeMap<IpAddr, usize>,
    /// `listener.name.<listener>.max.connections`, by listener in lower case.
    pub by_listener: BTreeMap<String, usize>,
}

/// Reason for closing a connection right after accepting it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ConnectionRejection {
    /// `max.connections` is reached.
    #[error("the broker's connection limit is reached")]
    Total,
    /// The remaining file descriptors are reserved for logs.
    #[error(
        "connections use three quarters of the broker's file descriptors; raise the limit \
         (ulimit -n)"
    )]
    Files,
    /// `listener.name.<listener>.max.connections` is reached.
    #[error("the listener's connection limit is reached")]
    PerListener,
    /// `max.connections.per.ip` is reached, or the address's own limit.
    #[error("the per-IP connection limit is reached")]
    PerAddress,
    /// The address exceeds its quota `connection_creation_rate`.
    #[error("the address exceeds its quota connection_creation_rate")]
    Rate,
}

/// Counts the open connections of all listeners and enforces the dynamic limits.
///
/// Inter-node connections are subject only to their listener's own limit. Otherwise a broker that
/// loses its connection might be unable to reconnect, and would be fenced.
#[derive(Debug)]
pub struct ConnectionGate {
    open: Mutex<OpenConnections>,
}

#[derive(Debug)]
struct OpenConnections {
    limits: ConnectionLimits,
    /// Cap on client connections regardless of `max.connections`: a broker that runs out of file
    /// descriptors cannot write its logs.
    files: usize,
    by_listener: BTreeMap<Arc<str>, usize>,
    /// Connections of clients.
    clients: usize,
    /// Client connections by address.
    by_address: HashMap<IpAddr, usize>,
}

/// A connection slot, released on drop.
#[derive(Debug)]
pub(super) struct ConnectionPermit {
    gate: Arc<ConnectionGate>,
    listener: Arc<str>,
    /// `None` for an inter-node connection.
    client: Option<IpAddr>,
}

/// A slot in the per-address limit only, released on drop.
#[derive(Debug)]
pub(super) struct AddressPermit {
    gate: Arc<ConnectionGate>,
    address: IpAddr,
}

impl ConnectionGate {
    /// Creates the state with no open connections.
    #[must_use]
    pub fn new(limits: ConnectionLimits) -> Self {
        Self {
            open: Mutex::new(OpenConnections {
                limits,
                files: files_for_clients(),
                by_listener: BTreeMap::new(),
                clients: 0,
                by_address: HashMap::new(),
            }),
        }
    }

    /// Updates the limits. Existing connections stay open.
    pub fn set_limits(&self, limits: ConnectionLimits) {
        self.lock().limits = limits;
    }

    /// Open connections.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.lock().by_listener.values().sum()
    }

    /// Open connections, by listener.
    #[must_use]
    pub fn by_listener(&self) -> BTreeMap<Arc<str>, usize> {
        self.lock().by_listener.clone()
    }

    /// Open client connections, and their broker-wide limit.
    pub(super) fn client_usage(&self) -> (usize, usize) {
        let open = self.lock();
        (open.clients, open.limits.total.min(open.files))
    }

    /// Admits a connection if the limits allow it. `client` is the peer address, or `None` on an
    /// internal listener.
    pub(super) fn enter(
        self: &Arc<Self>,
        listener: &Arc<str>,
        client: Option<IpAddr>,
    ) -> Result<ConnectionPermit, ConnectionRejection> {
        let mut open = self.lock();
        open.check_listener(listener)?;
        if let Some(address) = client {
            open.add_client(address)?;
        }
        *open.by_listener.entry(Arc::clone(listener)).or_default() += 1;
        Ok(ConnectionPermit { gate: Arc::clone(self), listener: Arc::clone(listener), client })
    }

    /// Counts a client on the inter-broker listener. As in Apache Kafka, the limits for the whole
    /// broker do not apply there (`ConnectionQuotas.protectedListener`).
    pub(super) fn enter_address(
        self: &Arc<Self>,
        address: IpAddr,
    ) -> Result<AddressPermit, ConnectionRejection> {
        self.lock().add_address(address)?;
        Ok(AddressPermit { gate: Arc::clone(self), address })
    }

    fn lock(&self) -> std::sync::MutexGuard<'_, OpenConnections> {
        self.open.lock().unpoisoned()
    }
}

/// Three quarters of the files that this process may open.
fn files_for_clients() -> usize {
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX);
    usize::try_from(limit / 4 * 3).unwrap_or(usize::MAX)
}

impl OpenConnections {
    fn check_listener(&self, listener: &str) -> Result<(), ConnectionRejection> {
        let max = self.limits.by_listener.get(&listener.to_ascii_lowercase());
        let current = self.by_listener.get(listener).copied().unwrap_or(0);
        if max.is_some_and(|max| current >= *max) {
            Err(ConnectionRejection::PerListener)
        } else {
            Ok(())
        }
    }

    fn add_client(&mut self, address: IpAddr) -> Result<(), ConnectionRejection> {
        if self.clients >= self.limits.total {
            return Err(ConnectionRejection::Total);
        }
        if self.clients >= self.files {
            return Err(ConnectionRejection::Files);
        }
        self.add_address(address)?;
        self.clients += 1;
        Ok(())
    }

    fn add_address(&mut self, address: IpAddr) -> Result<(), ConnectionRejection> {
        let current = self.by_address.get(&address).copied().unwrap_or(0);
        let max = self.limits.by_address.get(&address).unwrap_or(&self.limits.per_address);
        if current >= *max {
            return Err(ConnectionRejection::PerAddress);
        }
        self.by_address.insert(address, current + 1);
        Ok(())
    }

    fn remove_client(&mut self, address: IpAddr) {
        self.clients -= 1;
        self.remove_address(address);
    }

    fn remove_address(&mut self, address: IpAddr) {
        if let Some(count) = self.by_address.get_mut(&address) {
            *count -= 1;
            if *count == 0 {
                self.by_address.remove(&address);
            }
        }
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        let mut open = self.gate.lock();
        if let Some(count) = open.by_listener.get_mut(&self.listener) {
            *count -= 1;
        }
        if let Some(address) = self.client {
            open.remove_client(address);
        }
    }
}

impl Drop for AddressPermit {
    fn drop(&mut self) {
        self.gate.lock().remove_address(self.address);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn permits_are_counted_and_released() {
        let limits = ConnectionLimits { total: 3, per_address: 2, ..Default::default() };
        let gate = Arc::new(ConnectionGate::new(limits));
        let (a, b) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 2]));
        let enter = |address| gate.enter(&Arc::from("CLIENTS"), Some(address));
        let first = enter(a).unwrap();
        let _second = enter(a).unwrap();
        assert_eq!(enter(a).unwrap_err(), ConnectionRejection::PerAddress);
        let _third = enter(b).unwrap();
        assert_eq!(enter(b).unwrap_err(), ConnectionRejection::Total);
        gate.set_limits(ConnectionLimits { total: 9, per_address: 9, ..Default::default() });
        gate.lock().files = 3;
        assert_eq!(enter(b).unwrap_err(), ConnectionRejection::Files);
        drop(first);
        assert_eq!(gate.connections(), 2);
        enter(a).unwrap();
        let by_listener = BTreeMap::from([("clients".to_owned(), 1)]);
        let limits =
            ConnectionLimits { total: 9, per_address: 9, by_listener, ..Default::default() };
        gate.set_limits(limits);
        assert_eq!(enter(a).unwrap_err(), ConnectionRejection::PerListener);
        gate.enter(&Arc::from("OTHER"), Some(a)).unwrap();
    }

    #[test]
    fn per_address_override_applies() {
        let (a, b) = (IpAddr::from([127, 0, 0, 1]), IpAddr::from([127, 0, 0, 2]));
        let by_address = BTreeMap::from([(a, 2)]);
        let limits =
            ConnectionLimits { total: 9, per_address: 1, by_address, ..Default::default() };
        let gate = Arc::new(ConnectionGate::new(limits));
        let enter = |address| gate.enter(&Arc::from("CLIENTS"), Some(address));
        let _permits = [enter(a).unwrap(), enter(a).unwrap(), enter(b).unwrap()];
        assert_eq!(enter(a).unwrap_err(), ConnectionRejection::PerAddress);
        assert_eq!(enter(b).unwrap_err(), ConnectionRejection::PerAddress);
    }
}
