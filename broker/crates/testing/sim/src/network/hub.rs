//! The state of the network: hosts, links, ports and connections.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use barnabas_storage::SimDisk;
use bytes::Bytes;
use tokio::time::Instant;

use super::pending_markers::PendingMarkers;
use super::pipe::{Pipe, PipeRead};
use super::shaping::{Exchange, MessageFault, Shaping};
use super::tap::{Tap, WireEvent};
use super::txn_tap::{TxnTap, key, markers};
use super::{CONTROLLER_PORT, NodeView, REGISTRY_PORT};
use crate::random::Random;
use crate::trace::Trace;

/// Default one-way latency.
const DELAY_MS: Range<u64> = 0..2;
/// First ephemeral port.
const EPHEMERAL: u16 = 32_768;

#[derive(Debug)]
pub(super) struct Hub {
    random: Random,
    trace: Trace,
    disks: BTreeMap<IpAddr, SimDisk>,
    pub(super) nodes: BTreeMap<IpAddr, NodeView>,
    powered_off: BTreeSet<IpAddr>,
    blocked_links: BTreeSet<(IpAddr, IpAddr)>,
    delays: BTreeMap<(IpAddr, IpAddr), Range<u64>>,
    ports: BTreeMap<SocketAddr, Port>,
    connections: BTreeMap<u64, Connection>,
    next_id: u64,
    events: Vec<WireEvent>,
    pub(super) txn_tap: TxnTap,
    pub(super) shaping: Shaping,
    /// The newest epoch of the metadata quorum that was announced, and its leader.
    pub(super) quorum_leader: Option<(i32, i32)>,
}

#[derive(Debug)]
struct Port {
    id: u64,
    /// Whether the port accepts connections.
    listens: bool,
    waiting: VecDeque<(u64, SocketAddr)>,
    acceptor: Option<Waker>,
}

/// Side 0 is the client, side 1 the server.
#[derive(Debug)]
struct Connection {
    hosts: [IpAddr; 2],
    /// Inbound pipe of each side.
    pipes: [Pipe; 2],
    /// When each side sees the connection reset.
    reset: [Option<Instant>; 2],
    /// Whether each side has been dropped.
    dropped: [bool; 2],
    /// Inspects the traffic of connections to controllers.
    tap: Option<Tap>,
    /// The server address, if the server is a broker.
    broker: Option<SocketAddr>,
    /// The WriteTxnMarkers request awaiting its response.
    pending_markers: Option<PendingMarkers>,
    /// The latest request, if side 0 is a node.
    exchange: Option<Exchange>,
    /// Whether the response to that request has begun.
    is_responding: bool,
}

pub(super) enum ConnectOutcome {
    Connected(u64),
    Refused,
    Unreachable,
}

/// Result of a non-blocking read or write.
pub(super) enum IoStatus<T> {
    Done(T),
    At(Instant),
    Wait,
}

impl Hub {
    pub(super) fn new(random: Random, trace: Trace) -> Self {
        Self {
            random,
            trace,
            disks: BTreeMap::new(),
            nodes: BTreeMap::new(),
            powered_off: BTreeSet::new(),
            blocked_links: BTreeSet::new(),
            delays: BTreeMap::new(),
            ports: BTreeMap::new(),
            connections: BTreeMap::new(),
            next_id: 0,
            events: Vec::new(),
            txn_tap: TxnTap::default(),
            shaping: Shaping::default(),
            quorum_leader: None,
        }
    }

    pub(super) fn take_events(&mut self) -> Vec<WireEvent> {
        let leaders = self.events.iter().filter_map(|event| match event {
            WireEvent::Leads { epoch, leader } => Some((*epoch, *leader)),
            _ => None,
        });
        self.quorum_leader = self.quorum_leader.max(leaders.max());
        std::mem::take(&mut self.events)
    }

    pub(super) fn attach_disk(&mut self, host: IpAddr, disk: SimDisk) {
        self.disks.insert(host, disk);
    }

    pub(super) fn power_off(&mut self, host: IpAddr) {
        self.powered_off.insert(host);
        self.close_ports(host);
        for connection in self.connections.values_mut() {
            for side in 0..2 {
                if connection.hosts[side] == host {
                    connection.dropped[side] = true;
                }
            }
        }
        self.remove_dropped();
    }

    pub(super) fn power_on(&mut self, host: IpAddr) {
        self.powered_off.remove(&host);
    }

    pub(super) fn reset_host(&mut self, host: IpAddr) {
        self.close_ports(host);
        let now = Instant::now();
        let ids: Vec<u64> = self.connections.keys().copied().collect();
        for id in ids {
            let hosts = self.connections[&id].hosts;
            for side in 0..2 {
                if hosts[side] == host {
                    let cut = self.is_cut(host, hosts[1 - side]);
                    let at = now + self.latency(host, hosts[1 - side]);
                    if let Some(connection) = self.connections.get_mut(&id) {
                        connection.dropped[side] = true;
                        if !cut {
                            connection.break_for(1 - side, at);
                        }
                    }
                }
            }
        }
        self.remove_dropped();
    }

    pub(super) fn reset_between(&mut self, a: IpAddr, b: IpAddr) {
        let now = Instant::now();
        for connection in self.connections.values_mut() {
            if connection.hosts == [a, b] || connection.hosts == [b, a] {
                connection.break_for(0, now);
                connection.break_for(1, now);
            }
        }
    }

    pub(super) fn cut(&mut self, from: IpAddr, to: IpAddr) {
        self.blocked_links.insert((from, to));
    }

    pub(super) fn is_cut(&self, from: IpAddr, to: IpAddr) -> bool {
        self.blocked_links.contains(&(from, to))
    }

    pub(super) fn heal(&mut self) {
        let blocked_links = std::mem::take(&mut self.blocked_links);
        self.delays.clear();
        let now = Instant::now();
        for connection in self.connections.values_mut() {
            for side in 0..2 {
                let link = (connection.hosts[1 - side], connection.hosts[side]);
                if blocked_links.contains(&link) {
                    let until = now + self.random.millis(0..400);
                    connection.pipes[side].postpone(until);
                }
                connection.pipes[side].wake();
            }
        }
    }

    pub(super) fn unshape(&mut self) {
        self.shaping.rules.clear();
        let now = Instant::now();
        for pipe in self.connections.values_mut().flat_map(|connection| &mut connection.pipes) {
            pipe.hasten(now + self.random.millis(0..400));
        }
    }

    pub(super) fn delay(&mut self, from: IpAddr, to: IpAddr, millis: Range<u64>) {
        self.delays.insert((from, to), millis);
    }

    pub(super) fn round_trip(&self, a: IpAddr, b: IpAddr) -> Duration {
        self.latency(a, b) + self.latency(b, a)
    }

    pub(super) fn claim(&mut self, address: SocketAddr) -> io::Result<u64> {
        if self.ports.contains_key(&address) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        self.next_id += 1;
        let id = self.next_id;
        let port = Port { id, listens: false, waiting: VecDeque::new(), acceptor: None };
        self.ports.insert(address, port);
        Ok(id)
    }

    pub(super) fn listen(&mut self, address: SocketAddr, id: u64) {
        if let Some(port) = self.ports.get_mut(&address).filter(|port| port.id == id) {
            port.listens = true;
        }
    }

    pub(super) fn unlisten(&mut self, address: SocketAddr, id: u64) {
        if self.ports.get(&address).is_some_and(|port| port.id == id)
            && let Some(port) = self.ports.remove(&address)
        {
            for (connection, _) in port.waiting {
                self.close(connection, 1, true);
            }
        }
    }

    pub(super) fn connect(&mut self, from: IpAddr, to: SocketAddr) -> ConnectOutcome {
        let unreachable = self.is_cut(from, to.ip()) || self.is_cut(to.ip(), from);
        if unreachable || self.powered_off.contains(&to.ip()) || self.is_powered_off(from) {
            return ConnectOutcome::Unreachable;
        }
        self.next_id += 1;
        let id = self.next_id;
        let port = self.ports.get_mut(&to).filter(|port| port.listens);
        let Some(port) = port else { return ConnectOutcome::Refused };
        let local = EPHEMERAL + u16::try_from(id % u64::from(EPHEMERAL)).unwrap_or(0);
        port.waiting.push_back((id, SocketAddr::new(from, local)));
        if let Some(waker) = port.acceptor.take() {
            waker.wake();
        }
        let now = Instant::now();
        self.connections.insert(
            id,
            Connection {
                hosts: [from, to.ip()],
                pipes: [Pipe::new(now), Pipe::new(now)],
                reset: [None, None],
                dropped: [false, false],
                tap: (to.port() == CONTROLLER_PORT).then(Tap::default),
                broker: (![CONTROLLER_PORT, REGISTRY_PORT].contains(&to.port())).then_some(to),
                pending_markers: None,
                exchange: None,
                is_responding: false,
            },
        );
        self.trace.event(|| format!("net {from} connects to {to}: {id}"));
        ConnectOutcome::Connected(id)
    }

    pub(super) fn poll_accept(
        &mut self,
        address: SocketAddr,
        id: u64,
        cx: &mut Context<'_>,
    ) -> Poll<(u64, SocketAddr)> {
        match self.ports.get_mut(&address) {
            Some(port) if port.id == id => {
                if let Some(next) = port.waiting.pop_front() {
                    return Poll::Ready(next);
                }
                port.acceptor = Some(cx.waker().clone());
                Poll::Pending
            }
            _ => Poll::Pending,
        }
    }

    pub(super) fn read(
        &mut self,
        id: u64,
        side: usize,
        into: &mut [u8],
        waker: &Waker,
    ) -> io::Result<IoStatus<usize>> {
        let now = Instant::now();
        let Some(connection) = self.connections.get_mut(&id) else {
            return Err(io::ErrorKind::ConnectionReset.into());
        };
        let broken = connection.reset[side];
        if broken.is_some_and(|at| at <= now) {
            return Err(io::ErrorKind::ConnectionReset.into());
        }
        let from = connection.hosts[1 - side];
        let pipe = &mut connection.pipes[side];
        let result = if self.blocked_links.contains(&(from, connection.hosts[side])) {
            PipeRead::Nothing
        } else {
            let exchange = connection.exchange.filter(|_| side == 0);
            pipe.receive(now, into, exchange.and_then(|it| self.shaping.bandwidth(it)))
        };
        let later = match result {
            PipeRead::Bytes(count) => return Ok(IoStatus::Done(count)),
            PipeRead::End => return Ok(IoStatus::Done(0)),
            PipeRead::Later(at) => Some(at),
            PipeRead::Nothing => None,
        };
        pipe.reader = Some(waker.clone());
        let next = [later, broken].into_iter().flatten().min();
        Ok(next.map_or(IoStatus::Wait, IoStatus::At))
    }

    pub(super) fn write(
        &mut self,
        id: u64,
        side: usize,
        bytes: &[u8],
        waker: &Waker,
    ) -> io::Result<IoStatus<usize>> {
        let now = Instant::now();
        let Some(connection) = self.connections.get(&id) else {
            return Err(io::ErrorKind::BrokenPipe.into());
        };
        let (me, peer) = (connection.hosts[side], connection.hosts[1 - side]);
        if connection.reset[side].is_some_and(|at| at <= now) {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        if self.is_powered_off(me) {
            return Ok(IoStatus::Done(bytes.len()));
        }
        let latency = self.latency(me, peer);
        let dropped = connection.dropped[1 - side];
        let gets_reset = dropped
            && !self.powered_off.contains(&peer)
            && !self.is_cut(me, peer)
            && !self.is_cut(peer, me);
        let back = now + latency + self.latency(peer, me);
        let fault = self.fault(id, side, bytes);
        let Some(connection) = self.connections.get_mut(&id) else {
            return Err(io::ErrorKind::BrokenPipe.into());
        };
        if gets_reset {
            connection.break_for(side, back);
        }
        if fault.resets {
            // The reset races with the request.
            connection.break_for(side, back);
            connection.break_for(1 - side, now + latency + self.random.millis(0..2));
        }
        let pipe = &mut connection.pipes[1 - side];
        let count = bytes.len().min(pipe.free_capacity());
        if count == 0 {
            pipe.writer = Some(waker.clone());
            return Ok(connection.reset[side].map_or(IoStatus::Wait, IoStatus::At));
        }
        pipe.send(now + latency + fault.delay, Bytes::copy_from_slice(&bytes[..count]));
        if let Some(tap) = &mut connection.tap {
            tap.sent(side, &bytes[..count], &mut self.events);
        }
        self.capture(id, side, bytes);
        self.trace.event(|| format!("net {me} to {peer} on {id}: {count} bytes"));
        Ok(IoStatus::Done(count))
    }

    /// Applies the rules to the message that begins with these bytes, if a node sent the request.
    fn fault(&mut self, id: u64, side: usize, bytes: &[u8]) -> MessageFault {
        let connection = self.connections.get_mut(&id);
        let Some(connection) = connection.filter(|it| self.disks.contains_key(&it.hosts[0])) else {
            return MessageFault::default();
        };
        let (sender, is_request) = (connection.hosts[0], side == 0);
        if is_request {
            let to_controller = connection.broker.is_none();
            connection.exchange =
                key(bytes).and_then(|it| Exchange::new(sender, to_controller, it));
        }
        let continues =
            std::mem::replace(&mut connection.is_responding, !is_request) && !is_request;
        let Some(exchange) = connection.exchange.filter(|_| !continues) else {
            return MessageFault::default();
        };
        let fault = self.shaping.fault(exchange, is_request, &self.random);
        if fault != MessageFault::default() {
            self.trace.event(|| format!("net side {side} of {id}: {fault:?} in {exchange:?}"));
        }
        fault
    }

    /// Captures transaction traffic on a connection to a broker.
    fn capture(&mut self, id: u64, side: usize, bytes: &[u8]) -> Option<()> {
        let connection = self.connections.get_mut(&id)?;
        let (sender, broker) = (connection.hosts[0], connection.broker?);
        let node = || self.nodes.get(&broker.ip())?.upgrade()?.get().cloned();
        if side == 1 {
            self.events.extend(connection.pending_markers.as_ref()?.on_response(&*node()?, bytes)?);
            connection.pending_markers = None;
        } else if self.disks.contains_key(&sender) {
            self.txn_tap.on_node_request(sender, broker, bytes);
            let (header, request) = markers(bytes)?;
            connection.pending_markers = Some(PendingMarkers::new(&*node()?, header, &request));
        } else {
            self.txn_tap.on_client_request(broker, bytes);
        }
        Some(())
    }

    /// Shuts down one side for writing. `dropped` is true if that side was dropped.
    pub(super) fn close(&mut self, id: u64, side: usize, dropped: bool) {
        let now = Instant::now();
        let Some(connection) = self.connections.get(&id) else { return };
        let (me, peer) = (connection.hosts[side], connection.hosts[1 - side]);
        let is_powered_off = self.is_powered_off(me);
        let at = now + self.latency(me, peer);
        let Some(connection) = self.connections.get_mut(&id) else { return };
        if !is_powered_off && !connection.dropped[side] {
            connection.pipes[1 - side].finish(at);
        }
        connection.dropped[side] |= dropped;
        if connection.dropped == [true, true] {
            self.connections.remove(&id);
        }
    }

    /// Whether the host cannot send because it has lost power.
    fn is_powered_off(&self, host: IpAddr) -> bool {
        self.powered_off.contains(&host) || self.disks.get(&host).is_some_and(SimDisk::crashed)
    }

    fn latency(&self, from: IpAddr, to: IpAddr) -> Duration {
        let range = self.delays.get(&(from, to)).cloned().unwrap_or(DELAY_MS);
        self.random.millis(range)
    }

    fn close_ports(&mut self, host: IpAddr) {
        let addresses: Vec<SocketAddr> =
            self.ports.keys().filter(|address| address.ip() == host).copied().collect();
        for address in addresses {
            self.ports.remove(&address);
        }
    }

    fn remove_dropped(&mut self) {
        self.connections.retain(|_, connection| connection.dropped != [true, true]);
    }
}

impl Connection {
    /// Wakes waiters only once: a woken task polls again at the same instant, which would livelock.
    fn break_for(&mut self, side: usize, at: Instant) {
        if self.reset[side].is_none() {
            self.reset[side] = Some(at);
            self.pipes[0].wake();
            self.pipes[1].wake();
        }
    }
}
