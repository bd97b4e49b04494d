//! In-memory network with delays, partitions, resets and half-open connections.
//!
//! Like TCP, a connection preserves byte order, but there is no order across connections. A
//! partitioned link delivers nothing until it is healed and then everything, as with TCP
//! retransmission. Data is lost only when its connection is.

mod hub;
mod pending_markers;
mod pipe;
mod shaping;
mod stream;
mod tap;
#[cfg(test)]
mod tests;
mod txn_tap;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, Weak};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{
    Acceptor, BoundSocket, Dialer, Network, PeerStream, SocketBuffers, Stream,
};
use barnabas_server::Node;
use barnabas_storage::SimDisk;
use barnabas_wire::api::write_txn_markers::WriteTxnMarkersRequest;
use futures::future::BoxFuture;
use futures::future::poll_fn;

use crate::random::Random;
use crate::trace::Trace;
use hub::{ConnectOutcome, Hub};
pub use shaping::{Apis, Effect, Rule};
pub use stream::SimStream;
pub use tap::{SnapshotTransfer, VoterChange, VoterKey, WireEvent};

/// Port of the clients' listener.
pub const CLIENT_PORT: u16 = 9092;
/// The port of a broker's Schema Registry.
pub const REGISTRY_PORT: u16 = 8081;

/// Address of a node.
#[must_use]
pub fn address_of(id: i32) -> IpAddr {
    IpAddr::from([10, 0, 0, u8::try_from(id).unwrap_or(u8::MAX)])
}

/// The CIDR range of the nodes. No client is in it.
pub const NODE_RANGE: &str = "10.0.0.0/24";

/// Port of the controller listener, whose traffic is inspected.
pub const CONTROLLER_PORT: u16 = 9093;

/// Initial SYN retransmission delay, doubled on each attempt.
const SYN_RETRY: Duration = Duration::from_secs(1);

/// The node of a process, once it has started and until it ends.
type NodeView = Weak<OnceLock<Arc<Node>>>;

/// The network; clones share it.
#[derive(Clone, Debug)]
pub struct SimNetwork {
    hub: Arc<Mutex<Hub>>,
    /// The network of another cluster. It carries the connections to that cluster's nodes.
    remote: Option<Arc<Self>>,
}

impl SimNetwork {
    /// A network without hosts.
    #[must_use]
    pub fn new(random: Random, trace: Trace) -> Self {
        Self { hub: Arc::new(Mutex::new(Hub::new(random, trace))), remote: None }
    }

    /// Lets this network's nodes dial those of `remote`, which must have other addresses.
    #[must_use]
    pub fn with_route_to(self, remote: &Self) -> Self {
        Self { remote: Some(Arc::new(remote.clone())), ..self }
    }

    /// Returns the network interface of a host.
    #[must_use]
    pub fn host(&self, address: IpAddr) -> HostNetwork {
        HostNetwork { network: self.clone(), address }
    }

    /// Registers a host's disk. The host stops sending when that disk crashes.
    pub fn attach_disk(&self, host: IpAddr, disk: SimDisk) {
        if let Some(remote) = &self.remote {
            remote.attach_disk(host, disk.clone());
        }
        self.hub().attach_disk(host, disk);
    }

    /// Registers the node that currently runs on a host.
    pub fn attach_node(&self, host: IpAddr, node: NodeView) {
        self.hub().nodes.insert(host, node);
    }

    /// Powers off a host without notifying its peers.
    pub fn power_off(&self, host: IpAddr) {
        self.hubs().for_each(|mut hub| hub.power_off(host));
    }

    /// Powers on a host. A peer that writes to an old connection gets a reset.
    pub fn power_on(&self, host: IpAddr) {
        self.hubs().for_each(|mut hub| hub.power_on(host));
    }

    /// Resets a host's connections and closes its ports, as on process exit.
    pub fn reset_host(&self, host: IpAddr) {
        self.hubs().for_each(|mut hub| hub.reset_host(host));
    }

    /// Breaks all connections between two hosts.
    pub fn reset_between(&self, a: IpAddr, b: IpAddr) {
        self.hub().reset_between(a, b);
    }

    /// Blocks traffic in one direction.
    pub fn cut(&self, from: IpAddr, to: IpAddr) {
        self.hub().cut(from, to);
    }

    /// Whether traffic flows in this direction.
    #[must_use]
    pub fn connected(&self, from: IpAddr, to: IpAddr) -> bool {
        !self.hub().is_cut(from, to)
    }

    /// Removes all partitions and link delays.
    pub fn heal(&self) {
        self.hub().heal();
    }

    /// Sets the one-way latency of a link.
    pub fn delay(&self, from: IpAddr, to: IpAddr, millis: Range<u64>) {
        self.hub().delay(from, to, millis);
    }

    /// Adds a traffic shaping rule.
    pub fn shape(&self, rule: Rule) {
        self.hub().shaping.rules.push(rule);
    }

    /// Ends all rules. Messages that they have delayed arrive now.
    pub fn unshape(&self) {
        self.hub().unshape();
    }

    /// The controller that last announced itself as the leader of the metadata quorum.
    #[must_use]
    pub fn quorum_leader(&self) -> Option<i32> {
        self.hub().quorum_leader.map(|(_, leader)| leader)
    }

    /// Drains the protocol events captured since the last call.
    #[must_use]
    pub fn take_events(&self) -> Vec<WireEvent> {
        self.hub().take_events()
    }

    /// Drains the captured WriteTxnMarkers requests, with their destinations.
    #[must_use]
    pub fn markers(&self) -> Vec<(SocketAddr, WriteTxnMarkersRequest)> {
        std::mem::take(&mut self.hub().txn_tap.markers)
    }

    /// The last coordinator seen completing a transaction since the previous call.
    #[must_use]
    pub fn coordinator(&self) -> Option<IpAddr> {
        self.hub().txn_tap.coordinator.take()
    }

    /// The hubs in which a host can have connections.
    fn hubs(&self) -> impl Iterator<Item = MutexGuard<'_, Hub>> {
        std::iter::once(self).chain(self.remote.as_deref()).map(Self::hub)
    }

    /// The network that carries connections to `host`.
    fn route(&self, host: IpAddr) -> &Self {
        self.remote.as_deref().filter(|it| it.hub().nodes.contains_key(&host)).unwrap_or(self)
    }

    fn hub(&self) -> MutexGuard<'_, Hub> {
        self.hub.lock().unpoisoned()
    }
}

/// The network of one host.
#[derive(Clone, Debug)]
pub struct HostNetwork {
    network: SimNetwork,
    address: IpAddr,
}

impl HostNetwork {
    /// Whether the clients of this host claim to be librdkafka, for which brokers delay Metadata
    /// and close connections after a failure. Every second host does.
    #[must_use]
    pub fn is_librdkafka(&self) -> bool {
        matches!(self.address, IpAddr::V4(address) if address.to_bits() % 2 == 0)
    }

    /// Connects to an address, retrying while it is unreachable.
    ///
    /// # Errors
    ///
    /// Fails with `ConnectionRefused` if the port is not listening.
    pub async fn connect(&self, to: SocketAddr) -> io::Result<SimStream> {
        let mut backoff = SYN_RETRY;
        loop {
            let delay = self.network.hub().round_trip(self.address, to.ip());
            tokio::time::sleep(delay).await;
            let attempt = self.network.hub().connect(self.address, to);
            match attempt {
                ConnectOutcome::Connected(id) => {
                    return Ok(SimStream::new(self.network.clone(), id, 0));
                }
                ConnectOutcome::Refused => return Err(io::ErrorKind::ConnectionRefused.into()),
                ConnectOutcome::Unreachable => tokio::time::sleep(backoff).await,
            }
            backoff *= 2;
        }
    }
}

impl Network for HostNetwork {
    fn bind(&self, address: SocketAddr, _: SocketBuffers) -> io::Result<Box<dyn BoundSocket>> {
        let id = self.network.hub().claim(address)?;
        Ok(Box::new(SimPort { network: self.network.clone(), address, id }))
    }
}

impl Dialer for HostNetwork {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let address = host.parse().map(|ip| SocketAddr::new(ip, port));
        Box::pin(async move {
            let address = address.map_err(io::Error::other)?;
            let interface = self.network.route(address.ip()).host(self.address);
            let stream = interface.connect(address).await?;
            Ok(Box::new(stream) as Box<dyn PeerStream>)
        })
    }
}

#[derive(Debug)]
struct SimPort {
    network: SimNetwork,
    address: SocketAddr,
    id: u64,
}

impl BoundSocket for SimPort {
    fn address(&self) -> SocketAddr {
        self.address
    }

    fn listen(self: Box<Self>) -> io::Result<Box<dyn Acceptor>> {
        self.network.hub().listen(self.address, self.id);
        Ok(self)
    }
}

impl Acceptor for SimPort {
    fn accept(&self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async {
            let (connection, peer) =
                poll_fn(|cx| self.network.hub().poll_accept(self.address, self.id, cx)).await;
            let stream = SimStream::new(self.network.clone(), connection, 1);
            Ok((Box::new(stream) as Box<dyn Stream>, peer))
        })
    }
}

impl Drop for SimPort {
    fn drop(&mut self) {
        self.network.hub().unlisten(self.address, self.id);
    }
}
