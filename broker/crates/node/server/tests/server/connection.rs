//! Connection handling: ordering, limits, timeouts and shutdown.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_net::{Encryption, Limits};
use barnabas_server::Node;
use barnabas_server::node::NodeParts;
use barnabas_tls::{TlsListener, TlsSettings};
use barnabas_wire::api::{ApiVersionsRequest, FetchRequest, MetadataRequest};
use barnabas_wire::{ErrorCode, encode_request};
use bytes::Bytes;
use rcgen::{CertificateParams, KeyPair};
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

use super::support::{Client, listen, listen_with_tls, parts, records, requests, until, wire};

const TIMEOUT: Duration = Duration::from_secs(20);

struct Server {
    node: Arc<Node>,
    address: SocketAddr,
    /// The address of the inter-broker listener.
    internal: SocketAddr,
    stop: watch::Sender<bool>,
}

impl Server {
    fn start(limits: Limits) -> Self {
        let node = Arc::new(Node::new(NodeParts { limits, ..parts() }));
        let stop = watch::Sender::new(false);
        let address = listen(&node, "PLAINTEXT", &stop);
        let internal = listen(&node, "REPLICATION", &stop);
        Self { node, address, internal, stop }
    }

    async fn connect(&self) -> Client {
        Client::connect(self.address, TIMEOUT).await
    }

    async fn connect_as_broker(&self) -> Client {
        Client::connect(self.internal, TIMEOUT).await
    }
}

fn api_versions() -> ApiVersionsRequest {
    requests::api_versions("test", "1.0")
}

fn request(version: i16, correlation_id: i32) -> Bytes {
    wire::encode(version, correlation_id, "client", &api_versions())
}

/// A request padded with zeros to `size` bytes, excluding the length prefix.
fn large_request(correlation_id: i32, size: usize) -> Vec<u8> {
    let mut frame = request(4, correlation_id).to_vec();
    frame.resize(4 + size, 0);
    frame[..4].copy_from_slice(&i32::try_from(size).unwrap().to_be_bytes());
    frame
}

#[tokio::test]
async fn responds_to_pipelined_requests_in_order() {
    let server = Server::start(Limits { max_in_flight: 4, ..Limits::default() });
    let mut client = server.connect().await;
    let mut requests = Vec::new();
    for id in 0..200 {
        requests.extend_from_slice(&request(3, id));
    }
    // Split writes so that they do not align with frame boundaries.
    for piece in requests.chunks(37) {
        client.stream.write_all(piece).await.unwrap();
    }
    for id in 0..200 {
        let response = client.receive::<ApiVersionsRequest>(3, id).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
    }
}

#[tokio::test]
async fn produce_is_advertised_from_version_0() {
    let server = Server::start(Limits::default());
    let response = server.connect().await.call(4, &api_versions()).await;
    let produce = response.api_keys.iter().find(|api| api.api_key == 0).unwrap();
    assert_eq!((produce.min_version, produce.max_version), (0, 13));
    let zero = |name| response.supported_features.iter().any(|f| f.name == name);
    assert!(zero("kraft.version") && zero("transaction.version"));
}

#[tokio::test]
async fn hides_min_level_0_features_from_old_clients() {
    let server = Server::start(Limits::default());
    let response = server.connect().await.call(3, &api_versions()).await;
    assert!(response.supported_features.iter().all(|feature| feature.min_version > 0));
}

#[tokio::test]
async fn ignores_trailing_request_bytes() {
    let server = Server::start(Limits::default());
    let mut client = server.connect().await;
    let mut frame = request(4, 7).to_vec();
    frame.extend([1, 0, 0]);
    let size = i32::try_from(frame.len() - 4).unwrap();
    frame[..4].copy_from_slice(&size.to_be_bytes());
    client.stream.write_all(&frame).await.unwrap();
    assert_eq!(client.receive::<ApiVersionsRequest>(4, 7).await.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn unsupported_api_versions_request_gets_v0_response() {
    let server = Server::start(Limits::default());
    let mut client = server.connect().await;
    let mut bytes = request(4, 9).to_vec();
    bytes[7] = 99;
    client.stream.write_all(&bytes).await.unwrap();
    let response = client.receive::<ApiVersionsRequest>(0, 9).await;
    assert_eq!(response.error_code, ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(response.api_keys.len(), 1);
    assert_eq!(response.api_keys[0].max_version, 5);
    assert_eq!(client.call(4, &api_versions()).await.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn invalid_length_or_unknown_api_closes_connection() {
    let server = Server::start(Limits { max_frame_bytes: 1000, ..Limits::default() });
    let unknown_api = [0, 0, 0, 10, 0x7f, 0, 0, 0, 0, 0, 0, 1, 0xff, 0xff];
    let prefixes: [&[u8]; 4] = [&[0x7f, 255, 255, 255], &[255; 4], &[0, 0, 3, 233], &unknown_api];
    for prefix in prefixes {
        let mut client = server.connect().await;
        client.stream.write_all(prefix).await.unwrap();
        assert!(client.is_closed().await, "{prefix:?}");
    }
}

#[tokio::test]
async fn enforces_per_ip_connection_limit() {
    let server = Server::start(Limits { max_connections_per_ip: 2, ..Limits::default() });
    let (mut first, mut second) = (server.connect().await, server.connect().await);
    first.call(3, &api_versions()).await;
    second.call(3, &api_versions()).await;
    assert!(server.connect().await.is_closed().await);
    drop(first);
    // The slot is released once the broker detects the disconnect.
    until("a free slot", async || server.node.connections.gate.connections() <= 1).await;
    server.connect().await.call(3, &api_versions()).await;
}

#[tokio::test]
async fn brokers_can_connect_at_client_connection_limit() {
    let limits = Limits { max_connections: 2, max_connections_per_ip: 2, ..Limits::default() };
    let server = Server::start(limits);
    let mut clients = [server.connect().await, server.connect().await];
    for client in &mut clients {
        client.call(3, &api_versions()).await;
    }
    assert!(server.connect().await.is_closed().await);
    let mut brokers = Vec::new();
    for _ in 0..3 {
        let mut broker = server.connect_as_broker().await;
        broker.call(3, &api_versions()).await;
        brokers.push(broker);
    }
    // Broker connections do not use client slots.
    let [_first, second] = clients;
    drop(second);
    until("a free slot", async || server.node.connections.gate.connections() <= 4).await;
    server.connect().await.call(3, &api_versions()).await;
}

#[tokio::test]
async fn idle_connections_are_closed() {
    let idle = Duration::from_millis(100);
    let server = Server::start(Limits { max_idle: idle, ..Limits::default() });
    let mut client = server.connect().await;
    client.call(3, &api_versions()).await;
    assert!(client.is_closed().await);
}

#[tokio::test]
async fn closes_connection_on_stalled_request() {
    let stall = Duration::from_millis(100);
    let server = Server::start(Limits { max_stall: stall, ..Limits::default() });
    let mut client = server.connect().await;
    client.stream.write_all(&request(3, 1)[..9]).await.unwrap();
    assert!(client.is_closed().await);
}

#[tokio::test]
async fn closes_connection_on_slow_request() {
    let stall = Duration::from_millis(200);
    let server = Server::start(Limits { max_stall: stall, ..Limits::default() });
    let mut client = server.connect().await;
    client.stream.write_all(&large_request(1, 60_000)[..9]).await.unwrap();
    let mut pause = tokio::time::interval(stall / 20);
    let trickle = async {
        while client.stream.write_all(&[0]).await.is_ok() {
            pause.tick().await;
        }
    };
    timeout(TIMEOUT, trickle).await.expect("broker should disconnect");
}

/// TLS with a self-signed certificate that clients do not verify.
pub(super) fn encryption(is_optional: bool) -> Encryption {
    let key = KeyPair::generate().unwrap();
    let params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
    let certificate = params.self_signed(&key).unwrap();
    let settings = TlsSettings::read(|name| match name {
        "ssl.keystore.key" => Some(key.serialize_pem()),
        "ssl.keystore.certificate.chain" => Some(certificate.pem()),
        _ => None,
    });
    let tls = TlsListener::new(settings.unwrap()).unwrap();
    Encryption { tls: Arc::new(tls), is_optional }
}

#[tokio::test]
async fn closes_connection_on_stalled_tls_handshake() {
    let limit = Duration::from_millis(100);
    let server = Server::start(Limits { max_handshake: limit, ..Limits::default() });
    for is_optional in [false, true] {
        let address = listen_with_tls(&server.node, encryption(is_optional), &server.stop);
        // Nothing at all, and the beginning of a ClientHello.
        for prefix in [&[][..], &[22, 3, 1, 2, 0, 1]] {
            let mut client = Client::connect(address, TIMEOUT).await;
            client.stream.write_all(prefix).await.unwrap();
            assert!(client.is_closed().await, "after {prefix:?}, {is_optional}");
        }
    }
}

#[tokio::test]
async fn partial_requests_share_memory_budget_without_starving_others() {
    let server = Server::start(Limits::default());
    let large = large_request(1, 50 << 20);
    let (mut first, mut second) = (server.connect().await, server.connect().await);
    first.stream.write_all(&large[..25 << 20]).await.unwrap();
    // Unread data fills the socket buffers.
    let blocked = timeout(Duration::from_millis(500), second.stream.write_all(&large)).await;
    assert!(blocked.is_err(), "the broker read beyond its memory budget");
    assert!(server.node.connections.client_memory.used() <= 100 << 20);
    for size in [100, 60_000, 1 << 20] {
        let mut other = server.connect().await;
        other.stream.write_all(&large_request(2, size)).await.unwrap();
        other.receive::<ApiVersionsRequest>(4, 2).await;
    }
    drop((first, second));
    let mut third = server.connect().await;
    third.stream.write_all(&large).await.unwrap();
    third.receive::<ApiVersionsRequest>(4, 1).await;
    assert_eq!(server.node.connections.client_memory.used(), 0);
}

#[tokio::test]
async fn closes_stalled_connection_early_under_memory_pressure() {
    let stall = TIMEOUT / 2;
    let server = Server::start(Limits { max_stall: stall, ..Limits::default() });
    let large = large_request(1, 50 << 20);
    let (mut first, mut second) = (server.connect().await, server.connect().await);
    first.stream.write_all(&large[..1 << 20]).await.unwrap();
    until("request memory", async || server.node.connections.client_memory.used() > 0).await;
    let served = async {
        second.stream.write_all(&large).await.unwrap();
        second.receive::<ApiVersionsRequest>(4, 1).await;
    };
    timeout(stall, served).await.expect("served before the normal stall timeout");
    assert!(first.is_closed().await);
}

#[tokio::test]
async fn applies_backpressure_to_client_that_does_not_read() {
    // `max_stall` limits slow senders, not slow readers.
    let max_stall = Duration::from_millis(300);
    let server = Server::start(Limits { max_unsent_bytes: 10_000, max_stall, ..Limits::default() });
    let mut client = server.connect().await;
    let one = request(3, 7);
    let mut sent = 0;
    // Write until the broker stops reading and the socket buffers are full.
    while let Ok(written) =
        timeout(Duration::from_millis(500), client.stream.write(&one[sent % one.len()..])).await
    {
        sent += written.unwrap();
        assert!(sent < 100 << 20, "the broker applied no backpressure");
    }
    // The last request may be partial. Every complete request gets a response.
    for _ in 0..sent / one.len() {
        client.receive::<ApiVersionsRequest>(3, 7).await;
    }
}

#[tokio::test]
async fn serves_client_among_thousand_idle_connections() {
    let server = Server::start(Limits::default());
    let mut idle = Vec::new();
    for index in 0..1000 {
        let mut client = server.connect().await;
        if index % 2 == 0 {
            // Half of them announce 100 MiB and send nothing of it.
            client.stream.write_all(&[6, 0x40, 0, 0]).await.unwrap();
        }
        idle.push(client);
    }
    let mut client = server.connect().await;
    for _ in 0..100 {
        assert_eq!(client.call(3, &api_versions()).await.error_code, ErrorCode::NONE);
    }
    assert_eq!(server.node.connections.gate.connections(), 1001);
}

#[tokio::test]
async fn shutdown_closes_connections_and_listener() {
    let server = Server::start(Limits::default());
    let mut client = server.connect().await;
    client.call(3, &api_versions()).await;
    server.stop.send(true).unwrap();
    assert!(client.is_closed().await);
    until("a closed listener", async || TcpStream::connect(server.address).await.is_err()).await;
}

#[tokio::test]
async fn applies_per_ip_limit_to_clients_on_inter_broker_listener() {
    let server = Server::start(Limits { max_connections_per_ip: 1, ..Limits::default() });
    let fetch = |replica_id| {
        let request = FetchRequest { replica_id, ..FetchRequest::default() };
        encode_request(13, 1, None, &request).unwrap().bytes
    };
    let metadata = encode_request(12, 1, None, &MetadataRequest::default()).unwrap().bytes;
    let mut open = Vec::new();
    for (frame, is_served) in
        [(metadata.clone(), true), (metadata, false), (fetch(-1), false), (fetch(2), true)]
    {
        let mut peer = server.connect_as_broker().await;
        assert_eq!(peer.call(4, &api_versions()).await.error_code, ErrorCode::NONE);
        peer.stream.write_all(&frame).await.unwrap();
        assert_eq!(peer.frame().await.is_ok(), is_served, "connection {}", open.len());
        open.push(peer);
    }
}

#[tokio::test]
async fn reaches_brokers_only_on_resolved_inter_broker_listener() {
    let mut broker = records::broker(2, "host", 9092);
    let mut tls = broker.end_points[0].clone();
    (tls.name, tls.port) = ("SSL".into(), 9094);
    broker.end_points.push(tls);
    let (image, _) = records::replay(&Image::default(), &[broker.into()]);
    for (listener, port) in [("SSL", Some(9094)), ("OTHER", None)] {
        let node = Node::new(NodeParts { inter_broker_listener: listener.to_owned(), ..parts() });
        let endpoint = node.replicas.replication.endpoint(image.cluster.broker(2).unwrap());
        assert_eq!(endpoint.map(|it| it.port), port);
    }
}
