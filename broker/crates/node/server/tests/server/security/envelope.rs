//! Forwarded requests (Envelope), which the controller authorizes as the original user.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use barnabas_metadata::Image;
use barnabas_net::{ConnectionContext, ListenerRole};
use barnabas_quorum::QuorumView;
use barnabas_server::Node;
use barnabas_server::access::{Operation, Principal, ResourceType};
use barnabas_server::controller_link::{
    ControllerLink, ControllerScope, ControllerUnavailable, ForwardOutcome, QuorumState,
};
use barnabas_wire::api::envelope::DefaultPrincipalData;
use barnabas_wire::api::{
    BrokerHeartbeatRequest, CreateTopicsRequest, EnvelopeRequest, MetadataRequest,
};
use barnabas_wire::{ApiKey, ErrorCode, SecretBytes};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::time::Instant;

use super::broker;
use super::charges::RecordingQuotas;
use crate::support::{
    Broker, Builder, LocalClient, Log, connection, deny_by_default, frame, parts, records, requests,
};

const CLIENT_IP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 9));
const NODE_IP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(10, 0, 0, 1));
/// A version whose response includes topic IDs and partition counts.
const VERSION: i16 = 7;

/// A controller that allows `User:ann` to create topic `new` from [`CLIENT_IP`]. `User:broker` is a
/// node.
async fn controller() -> Broker {
    let create = |id| records::grant(id, Operation::Create, ResourceType::Topic, "new");
    let forward = records::grant(2, Operation::ClusterAction, ResourceType::Cluster, "*");
    let metadata = [
        records::only_for("User:ann", "10.0.0.9", create(1)),
        records::only_for("User:broker", "*", forward),
        records::only_for("Group:oauth:p:a", "*", create(3)),
        records::broker(1, "127.0.0.1", 9092).into(),
    ];
    broker::start_with(&metadata, |node| node.security.authorizer = deny_by_default()).await
}

fn node_without_acls() -> Arc<Node> {
    Builder::new(parts()).customize(|node| node.security.authorizer = deny_by_default()).build()
}

/// A broker without ACLs that forwards to `controller`.
fn broker(controller: &Broker, loses_first: bool) -> Arc<Node> {
    let node = node_without_acls();
    let link = MockLink {
        controller: Arc::clone(&controller.node),
        image: Arc::clone(&node.cluster.image),
        loses_next: AtomicBool::new(loses_first),
    };
    node.cluster.controller.set(Arc::new(link)).expect("controller link should not be set yet");
    node
}

/// An in-process link from a broker to a controller.
#[derive(Debug)]
struct MockLink {
    controller: Arc<Node>,
    /// The broker's metadata image.
    image: Arc<ArcSwap<Image>>,
    /// Whether to drop the next response.
    loses_next: AtomicBool,
}

impl ControllerLink for MockLink {
    fn send(
        &self,
        _: ControllerScope,
        _: barnabas_controller::Request,
    ) -> BoxFuture<'_, Result<barnabas_controller::Response, ControllerUnavailable>> {
        panic!("the request was not wrapped in an envelope")
    }

    fn deliver(
        &self,
        _: ApiKey,
        envelope: EnvelopeRequest,
        _: bool,
        _: Instant,
    ) -> BoxFuture<'_, ForwardOutcome> {
        Box::pin(async move {
            let node = connect(&self.controller, ListenerRole::Controller, "broker", NODE_IP);
            let response = node.call(0, &envelope).await;
            assert_eq!(response.error_code, ErrorCode::NONE);
            if self.loses_next.swap(false, Ordering::Relaxed) {
                return ForwardOutcome::Unknown;
            }
            self.image.store(self.controller.cluster.image.load_full());
            ForwardOutcome::Responded(response.response_data.expect("broker should respond"))
        })
    }

    fn describe_quorum(
        &self,
        _: ControllerScope,
    ) -> BoxFuture<'_, Result<QuorumView, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }

    fn quorum_state(&self) -> QuorumState {
        QuorumState::default()
    }

    fn peer(
        &self,
        _: barnabas_quorum::Request,
    ) -> BoxFuture<'_, Result<barnabas_quorum::Response, ControllerUnavailable>> {
        Box::pin(std::future::ready(Err(ControllerUnavailable)))
    }
}

/// Opens a connection of `user` from `address`.
fn connect(node: &Arc<Node>, role: ListenerRole, user: &str, address: IpAddr) -> LocalClient {
    let context = ConnectionContext {
        is_internal: role == ListenerRole::Controller,
        peer: SocketAddr::from((address, 4711)),
        ..connection(Principal::user(user), "PLAINTEXT", role)
    };
    LocalClient::new(node, context)
}

fn creation(topic: &str) -> CreateTopicsRequest {
    requests::create_topics([requests::topic(topic, 1, 1, &[])])
}

async fn create(node: &Arc<Node>, user: &str, address: IpAddr, topic: &str) -> ErrorCode {
    let client = connect(node, ListenerRole::Broker, user, address);
    client.call(VERSION, &creation(topic)).await.topics[0].error_code
}

#[tokio::test]
async fn authorizes_forwarded_request_as_original_user() {
    let log = Log::start();
    let controller = controller().await;
    let broker = broker(&controller, false);
    let denied = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
    let other_ip = IpAddr::from([10, 0, 0, 8]);
    assert_eq!(create(&broker, "bob", CLIENT_IP, "new").await, denied);
    assert_eq!(create(&broker, "ann", other_ip, "new").await, denied);
    assert_eq!(create(&broker, "ann", CLIENT_IP, "other").await, denied);
    // ClusterAction does not grant permission to create topics.
    assert_eq!(create(&broker, "broker", CLIENT_IP, "new").await, denied);
    assert!(controller.node.cluster.image.load().topics.by_name("new").is_none());
    assert_eq!(create(&broker, "ann", CLIENT_IP, "new").await, ErrorCode::NONE);
    assert!(controller.node.cluster.image.load().topics.by_name("new").is_some());
    let audited = log.lines("barnabas_server::audit");
    let has_all = |line: &String, parts: &[&str]| parts.iter().all(|part| line.contains(part));
    let denial = ["refused", "User:bob", "10.0.0.9", "app", "CreateTopics"];
    assert!(audited.iter().any(|line| has_all(line, &denial)), "{audited:?}");
    let change = ["changed", "User:ann", "10.0.0.9", "app", "CreateTopics", "new"];
    assert!(audited.iter().any(|line| has_all(line, &change)), "{audited:?}");
    assert!(!audited.iter().any(|line| has_all(line, &["10.0.0.1 "])), "{audited:?}");
}

#[tokio::test]
async fn forwarded_request_succeeds_despite_lost_response() {
    let controller = controller().await;
    let broker = broker(&controller, true);
    assert_eq!(create(&broker, "ann", CLIENT_IP, "new").await, ErrorCode::NONE);
}

#[tokio::test]
async fn forwarded_request_is_charged_for_its_own_time_only() {
    let charges = Arc::new(RecordingQuotas::default());
    let controller = broker::start(|node| node.security.quotas = Arc::clone(&charges) as _).await;
    let connection = connection(Principal::user("broker"), "CONTROLLER", ListenerRole::Controller);
    // Simulate earlier work for other users on the same connection.
    connection.busy.measure(|| std::thread::sleep(Duration::from_millis(100)));
    let session = LocalClient::new(&controller.node, connection);
    let started = Instant::now();
    session.call(0, &envelope(frame(VERSION, &creation("new")))).await;
    assert_eq!(charges.users(), ["ann"]);
    let time = charges.times()[0];
    assert!(!time.is_zero() && time <= started.elapsed(), "{time:?}");
}

#[tokio::test]
async fn forwards_groups() {
    let controller = controller().await;
    let broker = broker(&controller, false);
    for (group, expected) in [("oauth:p:b", false), ("oauth:p:a", true)] {
        let principal = Principal::user("bob").with_groups([group.to_owned()]);
        let client = connection(principal, "PLAINTEXT", ListenerRole::Broker);
        LocalClient::new(&broker, client).call(VERSION, &creation("new")).await;
        let exists = controller.node.cluster.image.load().topics.by_name("new").is_some();
        assert_eq!(exists, expected, "{group}");
    }
}

/// An envelope for a request of `User:ann`.
fn envelope(request_data: Bytes) -> EnvelopeRequest {
    let principal = DefaultPrincipalData {
        principal_type: "User".to_owned(),
        name: "ann".to_owned(),
        token_authenticated: false,
        groups: Vec::new(),
    };
    EnvelopeRequest {
        request_data: SecretBytes(request_data),
        request_principal: Some(principal.to_bytes().expect("message should encode")),
        client_host_address: Bytes::from_static(&[10, 0, 0, 9]),
    }
}

#[tokio::test]
async fn rejects_invalid_envelopes_like_apache_kafka() {
    let controller = controller().await;
    let send = async |user: &str, envelope: EnvelopeRequest| {
        let sender = connect(&controller.node, ListenerRole::Controller, user, CLIENT_IP);
        let response = sender.call(0, &envelope).await;
        assert_eq!(response.response_data.is_some(), response.error_code == ErrorCode::NONE);
        response.error_code
    };
    let request = frame(VERSION, &creation("new"));
    let good = envelope(request.clone());
    // Forwarding requires ClusterAction, regardless of the inner request.
    assert_eq!(send("ann", good.clone()).await, ErrorCode::CLUSTER_AUTHORIZATION_FAILED);
    let group = DefaultPrincipalData {
        principal_type: "Group".to_owned(),
        name: "ann".to_owned(),
        token_authenticated: false,
        groups: Vec::new(),
    };
    let newer = Bytes::from_static(b"\0\x01\x05User\x04ann\0\0");
    for principal in [None, Some(Bytes::new()), Some(newer), group.to_bytes().ok()] {
        let envelope = EnvelopeRequest { request_principal: principal, ..good.clone() };
        assert_eq!(send("broker", envelope).await, ErrorCode::PRINCIPAL_DESERIALIZATION_FAILURE);
    }
    for address in [&[][..], &[10, 0, 0], &[0; 17]] {
        let client_host_address = Bytes::copy_from_slice(address);
        let envelope = EnvelopeRequest { client_host_address, ..good.clone() };
        assert_eq!(send("broker", envelope).await, ErrorCode::INVALID_REQUEST);
    }
    for request_data in [
        frame(0, &good),
        frame(12, &MetadataRequest::default()),
        frame(0, &BrokerHeartbeatRequest::default()),
    ] {
        assert_eq!(send("broker", envelope(request_data)).await, ErrorCode::INVALID_REQUEST);
    }
    for end in 0..request.len() {
        let truncated = envelope(request.slice(..end));
        assert_eq!(send("broker", truncated).await, ErrorCode::UNSUPPORTED_VERSION, "{end}");
    }
    let mut unknown = request.to_vec();
    unknown[..4].copy_from_slice(&[0, 19, 0, 99]);
    assert_eq!(send("broker", envelope(unknown.into())).await, ErrorCode::UNSUPPORTED_VERSION);
    assert!(controller.node.cluster.image.load().topics.by_name("new").is_none());
    assert_eq!(send("broker", good).await, ErrorCode::NONE);
    assert!(controller.node.cluster.image.load().topics.by_name("new").is_some());
}

/// Permission to forward does not confer the permissions of the forwarded users.
#[tokio::test]
async fn node_has_only_its_own_permissions() {
    let controller = controller().await;
    for user in ["ann", "broker"] {
        let sender = connect(&controller.node, ListenerRole::Controller, user, CLIENT_IP);
        let response = sender.call(VERSION, &creation("other")).await;
        assert_eq!(response.topics[0].error_code, ErrorCode::TOPIC_AUTHORIZATION_FAILED, "{user}");
    }
}

#[tokio::test]
async fn controller_returns_not_controller_until_acls_are_loaded() {
    let node = node_without_acls();
    let envelope = EnvelopeRequest::default();
    let broker = connect(&node, ListenerRole::Controller, "broker", NODE_IP);
    assert_eq!(broker.call(0, &envelope).await.error_code, ErrorCode::NOT_CONTROLLER);
}
