//! A network in memory: connections that are late, stall, break and lose their other end.
//!
//! A connection keeps the order of its bytes, as TCP does; what is sent over several of them is
//! reordered freely. A link that is cut delivers nothing until it is healed, then everything: the
//! kernel of the sender tries again for as long as the connection lives. Nothing is lost but with
//! the connection.

mod endings;
mod hub;
mod marking;
mod pipe;
mod shaping;
mod stream;
mod tap;
#[cfg(test)]
mod tests;

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, Weak};
use std::time::Duration;

use barnabas_runtime::Unpoisoned;
use barnabas_runtime::network::{
    Acceptor, Claim, Dialer, Network, PeerStream, SocketBuffers, Stream,
};
use barnabas_server::Node;
use barnabas_storage::SimDisk;
use barnabas_wire::api::write_txn_markers::WriteTxnMarkersRequest;
use futures::future::BoxFuture;
use futures::future::poll_fn;

use crate::random::Random;
use crate::trace::Trace;
use hub::{Attempt, Hub};
pub use shaping::{Apis, Effect, Rule};
pub use stream::SimStream;
pub use tap::{Heard, VoterChange, VoterKey};

/// Port of the clients' listener.
pub const CLIENT_PORT: u16 = 9092;

/// Address of a node.
#[must_use]
pub fn address_of(id: i32) -> IpAddr {
    IpAddr::from([10, 0, 0, u8::try_from(id).unwrap_or(u8::MAX)])
}

/// Port of the controllers' listener, where it is heard who votes.
pub const CONTROLLER_PORT: u16 = 9093;

/// How long a client waits before it knocks again, when nobody answered; doubled each time.
const KNOCK_AGAIN: Duration = Duration::from_secs(1);

/// The node of a process, once it has started and until it ends.
type NodeView = Weak<OnceLock<Arc<Node>>>;

/// The network; clones share it.
#[derive(Clone, Debug)]
pub struct SimNetwork {
    hub: Arc<Mutex<Hub>>,
}

impl SimNetwork {
    /// A network without hosts.
    #[must_use]
    pub fn new(random: Random, trace: Trace) -> Self {
        Self { hub: Arc::new(Mutex::new(Hub::new(random, trace))) }
    }

    /// What a host sees of the network.
    #[must_use]
    pub fn host(&self, address: IpAddr) -> HostNetwork {
        HostNetwork { network: self.clone(), address }
    }

    /// Whose crash silences a host.
    pub fn attach_disk(&self, host: IpAddr, disk: SimDisk) {
        self.hub().attach_disk(host, disk);
    }

    /// Whose answers come from a host from now on.
    pub fn attach_node(&self, host: IpAddr, node: NodeView) {
        self.hub().nodes.insert(host, node);
    }

    /// The machine loses its power: its peers hear nothing any more.
    pub fn power_off(&self, host: IpAddr) {
        self.hub().power_off(host);
    }

    /// The machine runs again: a peer that writes to one of its old connections gets a reset.
    pub fn power_on(&self, host: IpAddr) {
        self.hub().power_on(host);
    }

    /// The process of a host ended: its connections are reset, its ports closed.
    pub fn reset_host(&self, host: IpAddr) {
        self.hub().reset_host(host);
    }

    /// Breaks all connections between two hosts.
    pub fn reset_between(&self, a: IpAddr, b: IpAddr) {
        self.hub().reset_between(a, b);
    }

    /// Nothing gets from one host to the other any more.
    pub fn cut(&self, from: IpAddr, to: IpAddr) {
        self.hub().cut(from, to);
    }

    /// Whether something gets from one host to the other.
    #[must_use]
    pub fn connected(&self, from: IpAddr, to: IpAddr) -> bool {
        !self.hub().is_cut(from, to)
    }

    /// All links work and are as fast as at the beginning.
    pub fn heal(&self) {
        self.hub().heal();
    }

    /// How many milliseconds bytes take from one host to the other.
    pub fn delay(&self, from: IpAddr, to: IpAddr, millis: Range<u64>) {
        self.hub().delay(from, to, millis);
    }

    /// Disturbs some requests of nodes and their responses, until the rule ends.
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

    /// What was said on connections to controllers since this was last asked.
    #[must_use]
    pub fn heard(&self) -> Vec<Heard> {
        self.hub().heard()
    }

    /// Markers that coordinators of transactions have sent to other brokers since this was last
    /// asked, and where.
    #[must_use]
    pub fn markers(&self) -> Vec<(SocketAddr, WriteTxnMarkersRequest)> {
        std::mem::take(&mut self.hub().endings.markers)
    }

    /// The last coordinator that had a transaction to end since this was last asked.
    #[must_use]
    pub fn coordinator(&self) -> Option<IpAddr> {
        self.hub().endings.coordinator.take()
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
    /// Connects to an address. Waits for as long as nobody answers.
    ///
    /// # Errors
    /// `ConnectionRefused` if nobody listens there.
    pub async fn connect(&self, to: SocketAddr) -> io::Result<SimStream> {
        let mut again = KNOCK_AGAIN;
        loop {
            let delay = self.network.hub().round_trip(self.address, to.ip());
            tokio::time::sleep(delay).await;
            let attempt = self.network.hub().connect(self.address, to);
            match attempt {
                Attempt::Connected(id) => return Ok(SimStream::new(self.network.clone(), id, 0)),
                Attempt::Refused => return Err(io::ErrorKind::ConnectionRefused.into()),
                Attempt::Unanswered => tokio::time::sleep(again).await,
            }
            again *= 2;
        }
    }
}

impl Network for HostNetwork {
    fn bind(&self, address: SocketAddr, _: SocketBuffers) -> io::Result<Box<dyn Claim>> {
        let id = self.network.hub().claim(address)?;
        Ok(Box::new(SimPort { network: self.network.clone(), address, id }))
    }
}

impl Dialer for HostNetwork {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let address = host.parse().map(|ip| SocketAddr::new(ip, port));
        Box::pin(async move {
            let address = address.map_err(io::Error::other)?;
            Ok(Box::new(self.connect(address).await?) as Box<dyn PeerStream>)
        })
    }
}

#[derive(Debug)]
struct SimPort {
    network: SimNetwork,
    address: SocketAddr,
    id: u64,
}

impl Claim for SimPort {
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
