//! Tests for clients that do not read, on a node with little memory.

use std::fs::File;

use barnabas_runtime::network::{Network, SocketBuffers, TcpNetwork};
use barnabas_wire::Gap;
use tokio::net::TcpSocket;
use tokio::task::JoinHandle;

use super::*;
use crate::External;
use crate::headroom::Headroom;

const KIB: usize = 1 << 10;
/// What each pool of [`node`] may hold.
const SHARE: usize = 1024 * KIB;
const SOCKET_BYTES: usize = 4 * KIB;

const QUERY: u8 = 0;
const FETCH: u8 = 1;
const SMALL_QUERY: u8 = 2;

/// Responds with zeros. A request has its kind, and the size of its response in KiB.
#[derive(Clone, Copy, Debug, Default)]
struct Peer {
    tenant: Option<&'static str>,
    is_node: bool,
}

const CLIENT: Peer = Peer { tenant: None, is_node: false };
const NODE: Peer = Peer { tenant: None, is_node: true };

fn member(tenant: &'static str) -> Peer {
    Peer { tenant: Some(tenant), is_node: false }
}

impl Service for Peer {
    fn connect(&self, _: ConnectionContext) -> Box<dyn Session> {
        Box::new(*self)
    }

    fn handshake_failed(&self, _: &ConnectionContext, _: &dyn Display) {}
}

impl Session for Peer {
    fn start(&self, request: Bytes) -> Result<Pending, BadRequest> {
        let len = usize::from(u16::from_be_bytes([request[1], request[2]])) * KIB;
        Ok(Box::pin(async move {
            // Like a response that is built in the CPU pool.
            tokio::task::yield_now().await;
            let outgoing = if request[0] == FETCH {
                let file = Arc::new(File::open("/dev/zero")?);
                let slice = FileSlice { file, position: 0, len, pager: None };
                let gaps = vec![Gap { position: 0, length: len }];
                let frame = Frame { bytes: Bytes::new(), gaps };
                Outgoing { frame, files: vec![External::File(slice)] }
            } else {
                let frame = Frame { bytes: vec![0; len].into(), gaps: Vec::new() };
                Outgoing { frame, files: Vec::new() }
            };
            let outgoing = Some(outgoing);
            Ok(CompletedRequest { outgoing, throttle: Duration::ZERO, close_connection: false })
        }))
    }

    fn order(&self, frame: &[u8]) -> RequestOrder {
        if frame[0] == FETCH { RequestOrder::Concurrent } else { RequestOrder::AfterEarlier }
    }

    fn outlives_connection(&self, _: &[u8]) -> bool {
        false
    }

    fn is_query(&self, start: &[u8]) -> bool {
        start.first() != Some(&FETCH)
    }

    fn has_large_response(&self, frame: &Bytes) -> bool {
        frame[0] == QUERY
    }

    fn is_node(&self) -> bool {
        self.is_node
    }

    fn tenant(&self) -> Option<Arc<str>> {
        self.tenant.map(Arc::from)
    }
}

/// A node whose state leaves four shares of 64 MiB free.
fn node() -> Arc<Connections> {
    let limits = Limits { scales_queued_bytes: true, ..Limits::default() };
    let admitted = ConnectionLimits { total: 1_000, ..ConnectionLimits::default() };
    let headroom = Headroom::new(64 * SHARE, || Some(44 * SHARE));
    Arc::new(Connections::with_headroom(limits, admitted, Some(headroom)))
}

fn spawn(node: &Arc<Connections>, peer: Peer, stream: Box<dyn Stream>) -> JoinHandle<()> {
    let node = Arc::clone(node);
    tokio::spawn(async move {
        let (_running, stop) = watch::channel(false);
        serve(stream, context(), &node, &peer, stop).await;
    })
}

fn frame(kind: u8, kib: u16) -> Vec<u8> {
    let [high, low] = kib.to_be_bytes();
    frames(&[[kind, high, low]])
}

/// A request of `size` bytes.
fn padded(kind: u8, kib: u16, size: usize) -> Vec<u8> {
    let mut request = frame(kind, kib);
    request[..4].copy_from_slice(&u32::try_from(size).unwrap().to_be_bytes());
    request.resize(4 + size, 0);
    request
}

struct Client {
    stream: DuplexStream,
    served: JoinHandle<()>,
}

impl Client {
    fn connect(node: &Arc<Connections>, peer: Peer) -> Self {
        let (stream, server) = tokio::io::duplex(SOCKET_BYTES);
        Self { stream, served: spawn(node, peer, Box::new(server)) }
    }

    async fn send(node: &Arc<Connections>, peer: Peer, kind: u8, kib: u16) -> Self {
        let mut client = Self::connect(node, peer);
        client.stream.write_all(&frame(kind, kib)).await.unwrap();
        client
    }

    async fn many(node: &Arc<Connections>, peer: Peer, kind: u8, count: usize) -> Vec<Self> {
        let mut clients = Vec::new();
        for _ in 0..count {
            clients.push(Self::send(node, peer, kind, 100).await);
        }
        clients
    }

    /// Reads a response. Returns how long that took.
    async fn read(&mut self, kib: usize) -> Duration {
        let (started, mut response) = (Instant::now(), vec![1; kib * KIB]);
        self.stream.read_exact(&mut response).await.unwrap();
        assert!(response == vec![0; kib * KIB]);
        started.elapsed()
    }

    fn is_closed(&self) -> bool {
        self.served.is_finished()
    }
}

fn closed(clients: &[Client]) -> usize {
    clients.iter().filter(|it| it.is_closed()).count()
}

async fn wait(seconds: u64) {
    sleep(Duration::from_secs(seconds)).await;
}

#[tokio::test(start_paused = true)]
async fn stalled_clients_stay_within_the_share_and_a_reader_is_served() {
    let node = node();
    let stalled = Client::many(&node, CLIENT, QUERY, 200).await;
    let mut reader = Client::send(&node, CLIENT, QUERY, 100).await;
    let reading = tokio::spawn(async move { reader.read(100).await });
    let mut peak = 0;
    while !reading.is_finished() {
        peak = peak.max(node.response_memory.used());
        sleep(Duration::from_millis(10)).await;
    }
    assert!((SHARE..2 * SHARE).contains(&peak), "{peak}");
    assert!(reading.await.unwrap() < Duration::from_secs(30));
    wait(60).await;
    assert_eq!(closed(&stalled), 195, "five fit into half of the share");
    assert_eq!(closed(&stalled[..150]), 150, "the longest blocked are closed first");
    drop(stalled);
    wait(1).await;
    assert_eq!((node.response_memory.used(), node.response_memory.waiting()), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn only_large_queries_of_the_stalled_tenant_wait() {
    let node = node();
    let _stalled = Client::many(&node, member("noisy"), QUERY, 40).await;
    wait(1).await;
    assert_eq!(node.response_memory.waiting(), 24);
    for (peer, kind, waits) in [
        (member("noisy"), SMALL_QUERY, false),
        (member("noisy"), FETCH, false),
        (member("quiet"), QUERY, false),
        (NODE, QUERY, false),
        (member("noisy"), QUERY, true),
    ] {
        let took = Client::send(&node, peer, kind, 50).await.read(50).await;
        assert_eq!(!took.is_zero(), waits, "{peer:?} {kind}");
    }
}

#[tokio::test(start_paused = true)]
async fn client_overtakes_stalled_ones_until_a_response_blocks() {
    let node = node();
    let mut tool = Client::send(&node, CLIENT, QUERY, 1).await;
    tool.read(1).await;
    let mut stalled = Vec::new();
    for _ in 0..200 {
        stalled.push(Client::send(&node, CLIENT, QUERY, 70).await);
    }
    wait(1).await;
    for (kib, waits) in [(1, false), (1, false), (100, false), (1, true)] {
        tool.stream.write_all(&frame(QUERY, kib)).await.unwrap();
        assert_eq!(!tool.read(kib.into()).await.is_zero(), waits, "{kib}");
    }
}

#[tokio::test(start_paused = true)]
async fn client_that_finds_no_room_to_overtake_gets_the_next_turn() {
    let node = node();
    let mut tool = Client::send(&node, CLIENT, QUERY, 1).await;
    tool.read(1).await;
    let _stalled = Client::many(&node, CLIENT, QUERY, 200).await;
    wait(1).await;
    tool.stream.write_all(&frame(QUERY, 1)).await.unwrap();
    assert!(!tool.read(1).await.is_zero());
    assert!(node.response_memory.waiting() > 150);
}

#[tokio::test(start_paused = true)]
async fn clients_that_stall_after_overtaking_leave_room_for_other_tenants() {
    let node = node();
    let mut clients = Vec::new();
    for _ in 0..100 {
        let mut client = Client::send(&node, member("noisy"), QUERY, 1).await;
        client.read(1).await;
        clients.push(client);
    }
    for client in &mut clients {
        client.stream.write_all(&frame(QUERY, 100)).await.unwrap();
        sleep(Duration::from_millis(1)).await;
    }
    let used = node.response_memory.used();
    assert!((SHARE * 3 / 2..SHARE * 7 / 4).contains(&used), "{used}");
    let took = Client::send(&node, member("quiet"), QUERY, 50).await.read(50).await;
    assert_eq!(took, Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn waiting_queries_leave_the_request_memory_to_producers() {
    let node = node();
    let _stalled = Client::many(&node, CLIENT, QUERY, 20).await;
    for _ in 0..20 {
        let Client { mut stream, .. } = Client::connect(&node, CLIENT);
        tokio::spawn(async move {
            let _ = stream.write_all(&padded(QUERY, 100, 100 * KIB)).await;
            wait(60).await;
        });
    }
    wait(1).await;
    let (mut client, started) = (Client::connect(&node, CLIENT), Instant::now());
    client.stream.write_all(&padded(FETCH, 1, 100 * KIB)).await.unwrap();
    client.read(1).await;
    assert_eq!(started.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn slow_reader_outlasts_stalled_clients() {
    let node = node();
    let mut reader = Client::send(&node, CLIENT, QUERY, 40).await;
    let stalled = Client::many(&node, CLIENT, QUERY, 200).await;
    for _ in 0..10 {
        wait(4).await;
        reader.read(4).await;
    }
    assert!(!reader.is_closed() && closed(&stalled) > 0);
}

#[tokio::test(start_paused = true)]
async fn oversized_response_is_served_unless_it_keeps_others_waiting_for_a_minute() {
    let node = node();
    let mut reader = Client::send(&node, CLIENT, QUERY, 3_000).await;
    for _ in 0..30 {
        wait(4).await;
        reader.read(4).await;
    }
    let mut other = Client::send(&node, CLIENT, QUERY, 1).await;
    wait(4).await;
    reader.read(4).await;
    assert!(!reader.is_closed());
    assert!(other.read(1).await < Duration::from_secs(2));
    assert!(reader.is_closed());
}

#[tokio::test(start_paused = true)]
async fn stalled_consumers_shrink_only_their_tenants_fetches_until_they_are_closed() {
    let node = node();
    let max = |tenant: &str| node.response_memory.fetch_bytes_max(Some(&tenant.into()));
    let paused = Client::send(&node, member("quiet"), FETCH, 100).await;
    wait(1).await;
    let mut stalled = Client::many(&node, member("noisy"), FETCH, 10).await;
    wait(1).await;
    assert_eq!((max("noisy"), max("quiet"), max("new")), (128 * KIB, usize::MAX, usize::MAX));
    stalled.extend(Client::many(&node, member("noisy"), FETCH, 30).await);
    wait(1).await;
    assert_eq!((max("noisy"), max("quiet")), (16 * KIB, usize::MAX));
    assert!(node.response_memory.waiting() > 0 && node.response_memory.used() < SHARE + SHARE / 8);
    let took = Client::send(&node, member("quiet"), FETCH, 500).await.read(500).await;
    assert_eq!(took, Duration::ZERO);
    wait(30).await;
    assert_eq!(max("noisy"), usize::MAX);
    assert!(closed(&stalled) > 0 && !paused.is_closed());
}

#[tokio::test(start_paused = true)]
async fn nodes_are_neither_charged_nor_closed() {
    let node = node();
    let mut nodes = Client::many(&node, NODE, QUERY, 20).await;
    let clients = Client::many(&node, CLIENT, QUERY, 20).await;
    wait(300).await;
    assert_eq!(closed(&clients), 15);
    for peer in &mut nodes {
        assert_eq!(peer.read(100).await, Duration::ZERO);
    }
}

#[tokio::test(start_paused = true)]
async fn pipelined_requests_keep_their_turns() {
    let node = node();
    let _stalled = Client::many(&node, CLIENT, QUERY, 20).await;
    let _frozen = Client::many(&node, CLIENT, FETCH, 20).await;
    let mut client = Client::send(&node, CLIENT, SMALL_QUERY, 1).await;
    let requests = [frame(QUERY, 300), frame(FETCH, 300), frame(QUERY, 1), frame(QUERY, 1)];
    client.stream.write_all(&requests.concat().repeat(3)).await.unwrap();
    assert!(client.read(1 + 3 * 602).await < Duration::from_secs(30));
}

#[tokio::test(start_paused = true)]
async fn rejects_clients_requests_that_exceed_the_free_memory() {
    let node = node();
    for (peer, size, is_served) in
        [(CLIENT, 2 * SHARE, true), (CLIENT, 3 * SHARE, false), (NODE, 20 * SHARE, true)]
    {
        let mut client = Client::send(&node, peer, SMALL_QUERY, 1).await;
        client.read(1).await;
        let request = padded(SMALL_QUERY, 1, size);
        assert_eq!(client.stream.write_all(&request).await.is_ok(), is_served, "{size}");
        assert_eq!(client.stream.read_u8().await.is_ok(), is_served, "{size}");
    }
}

#[cfg(target_os = "linux")]
#[tokio::test]
async fn charges_a_response_that_fits_into_the_socket_buffer_until_it_is_read() {
    let node = node();
    let buffers = SocketBuffers { send: Some(100 * KIB), receive: None };
    let bound = TcpNetwork.bind(([127, 0, 0, 1], 0).into(), buffers).unwrap();
    let (address, socket) = (bound.address(), TcpSocket::new_v4().unwrap());
    let acceptor = bound.listen().unwrap();
    socket.set_recv_buffer_size(16 << 10).unwrap();
    let mut client = socket.connect(address).await.unwrap();
    spawn(&node, CLIENT, acceptor.accept().await.unwrap().0);
    client.write_all(&frame(QUERY, 170)).await.unwrap();
    let until = async |used: usize| {
        while node.response_memory.used() != used {
            sleep(Duration::from_millis(1)).await;
        }
    };
    timeout(Duration::from_secs(60), until(170 * KIB)).await.unwrap();
    client.read_exact(&mut vec![0; 170 * KIB]).await.unwrap();
    timeout(Duration::from_secs(60), until(0)).await.unwrap();
}
