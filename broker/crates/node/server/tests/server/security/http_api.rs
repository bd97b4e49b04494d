//! Brokers that act for the clients of their HTTP APIs.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use barnabas_client::PeerAddress;
use barnabas_client::cluster::metadata_request;
use barnabas_client::http_envelope::{ForwardedRequest, submit};
use barnabas_http_api::{
    AccessControl, Api, ApiKind, ApiRequest, ApiResponse, Caller, ClusterAccess, EnvelopePayload,
    ForwardError, Method, header,
};
use barnabas_metadata::record::MetadataRecord;
use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_net::{ListenerConfig, ListenerRole, bind};
use barnabas_runtime::network::{Dialer, SocketBuffers, TcpDialer, TcpNetwork};
use barnabas_server::access::{
    Operation, Principal, QuotaHandles, Quotas, Requester, Resource, ResourceType, Usage,
};
use barnabas_server::config::{BrokerConfig, Settings};
use barnabas_server::http_api::HttpListeners;
use barnabas_server::node::HttpApis;
use barnabas_wire::api::EnvelopeRequest;
use barnabas_wire::{ErrorCode, Uuid};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use super::broker;
use crate::support::{
    Broker, Builder, LocalClient, Quorum, TIMEOUT, deny_by_default, parts, records, wire,
};

const KIND: ApiKind = ApiKind::RestProxy;
const CONFIG: &str = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:0\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.voters=9@localhost:1\n\
    rest.proxy.listener=PLAINTEXT://127.0.0.1:0";

/// Echoes the request and the caller's access to topic `t`. `/poll` waits until it is abandoned.
#[derive(Debug, Default)]
struct EchoApi {
    polling: Notify,
    abandoned: Notify,
}

impl Api for EchoApi {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        Box::pin(async move {
            assert_eq!(request.is_forwarded, request.path != "/submitted");
            if request.path == "/poll" {
                self.polling.notify_one();
                request.abandoned().await;
                self.abandoned.notify_one();
            }
            let status = if caller.is_allowed(Operation::Read, Resource::Topic("t")) {
                200_u16
            } else {
                403
            };
            let ApiRequest { headers, body, .. } = request;
            ApiResponse { status: status.try_into().unwrap(), headers, body }
        })
    }

    fn openapi(&self) -> &'static str {
        "{}"
    }
}

/// Allows everything on the sending side, and throttles `greedy` for longer than any test.
#[derive(Debug)]
struct Policy;

impl AccessControl for Policy {
    fn allows(&self, _: &Caller, _: Operation, _: Resource<'_>) -> bool {
        true
    }
}

impl Quotas for Policy {
    fn charge(&self, requester: Requester<'_>, _: Usage, _: &QuotaHandles) -> Duration {
        Duration::from_secs(if requester.principal.name() == "greedy" { 3600 } else { 0 })
    }
}

pub(super) fn cluster_action(principal: &str) -> MetadataRecord {
    let acl = records::grant(2, Operation::ClusterAction, ResourceType::Cluster, "*");
    records::only_for(principal, "*", acl)
}

fn caller(name: &str, host: u8) -> Caller {
    Caller::new(Principal::user(name), [10, 0, 0, host].into(), Arc::new(Policy))
}

/// Brokers 1 and 2. Only `ann` at 10.0.0.9 may read topic `t`.
struct TwoBrokers {
    /// Of broker 1.
    access: Arc<dyn ClusterAccess>,
    api: Arc<EchoApi>,
    addresses: Vec<PeerAddress>,
    http: Vec<SocketAddr>,
    running: (Arc<Quorum>, Vec<(Broker, HttpListeners)>, watch::Sender<bool>),
}

impl TwoBrokers {
    async fn start() -> Self {
        let (quorum, stop) = (Quorum::start().await, watch::Sender::new(false));
        let config = BrokerConfig::new(Settings::parse(CONFIG, "test".as_ref()).unwrap()).unwrap();
        let (api, mut members, mut addresses) = (Arc::<EchoApi>::default(), Vec::new(), Vec::new());
        let mut http = Vec::new();
        for id in [1, 2] {
            let builder = Builder::new(parts()).identity(id, "cluster").customize(|node| {
                node.http_apis = HttpApis::new("PLAINTEXT", [KIND]);
                node.security.authorizer = deny_by_default();
                node.security.quotas = Arc::new(Policy);
            });
            let member = builder.join(&quorum).await;
            let port = member.address().port();
            quorum.commit(&[records::broker(id, "127.0.0.1", port).into()]).await;
            let socket = ListenerConfig {
                name: KIND.name().into(),
                address: ([127, 0, 0, 1], 0).into(),
                role: ListenerRole::Broker,
                is_internal: false,
                buffers: SocketBuffers::default(),
            };
            let socket = bind(&TcpNetwork, socket).unwrap();
            http.push(socket.address());
            let mut listeners = HttpListeners::new(&member.node, stop.subscribe());
            listeners.serve(&config.http_apis[0], socket.listen().unwrap(), api.clone());
            members.push((member, listeners));
            addresses.push(PeerAddress { id, host: "127.0.0.1".to_owned(), port });
        }
        let read = records::grant(1, Operation::Read, ResourceType::Topic, "t");
        let read = records::only_for("User:ann", "10.0.0.9", read);
        quorum.commit(&[read, cluster_action("User:ANONYMOUS")]).await;
        quorum.commit(&records::topic("t", Uuid([7; 16]), 1, &[3])).await;
        let access = members[0].1.cluster_access();
        Self { access, api, addresses, http, running: (quorum, members, stop) }
    }

    async fn status(&self, caller: &Caller, path: &str) -> u16 {
        let request = ApiRequest::new(Method::GET, path, "");
        self.access.forward(2, KIND, caller, request, TIMEOUT).await.unwrap().status.as_u16()
    }
}

#[tokio::test]
async fn applies_caller_acls_on_every_broker() {
    let brokers = TwoBrokers::start().await;
    for (name, host, is_allowed) in [("ann", 9, true), ("ann", 8, false), ("bob", 9, false)] {
        let caller = caller(name, host);
        let client = brokers.access.client(&caller);
        for to in &brokers.addresses {
            let metadata = client.send(to, metadata_request(None)).await.unwrap();
            assert_eq!(metadata.topics.len(), usize::from(is_allowed), "{caller:?} on {to}");
        }
        assert_eq!(brokers.status(&caller, "/").await, if is_allowed { 200 } else { 403 });
    }
    assert_eq!(brokers.status(&Caller::broker(), "/").await, 200);
}

#[tokio::test]
async fn forwards_headers_and_body_once() {
    let (brokers, ann) = (TwoBrokers::start().await, caller("ann", 9));
    let mut request = ApiRequest::new(Method::POST, "/", vec![7; 4 << 20]);
    request.headers.append(header::ACCEPT, "a/b".parse().unwrap());
    request.headers.append(header::ACCEPT, "c/d".parse().unwrap());
    let forward = |to, kind, request| brokers.access.forward(to, kind, &ann, request, TIMEOUT);
    let response = forward(2, KIND, request.clone()).await.unwrap();
    assert!(response.headers == request.headers && response.body == request.body);
    for (to, kind, is_forwarded, error) in [
        (2, KIND, true, ForwardError::AlreadyForwarded),
        (5, KIND, false, ForwardError::UnknownBroker(5)),
        (2, ApiKind::SchemaRegistry, false, ForwardError::NotServed(2)),
    ] {
        let request = ApiRequest { is_forwarded, ..ApiRequest::default() };
        assert_eq!(forward(to, kind, request).await, Err(error));
    }
}

#[tokio::test]
async fn long_poll_and_throttle_delay_no_other_caller() {
    let brokers = TwoBrokers::start().await;
    let (ann, greedy, remote) = (caller("ann", 9), caller("greedy", 9), &brokers.addresses[1]);
    let muted = brokers.access.client(&greedy);
    let others = async {
        brokers.api.polling.notified().await;
        assert_eq!(brokers.status(&greedy, "/").await, 403);
        assert_eq!(brokers.status(&greedy, "/").await, 429);
        assert_eq!(brokers.status(&ann, "/").await, 200);
        brokers.access.client(&ann).send(remote, metadata_request(None)).await.unwrap();
    };
    tokio::select! {
        status = brokers.status(&ann, "/poll") => panic!("the poll ended with {status}"),
        response = muted.send(remote, metadata_request(None)) => panic!("not muted: {response:?}"),
        () = others => {}
    }
    timeout(TIMEOUT, brokers.api.abandoned.notified()).await.unwrap();
}

#[tokio::test]
async fn authorizes_submitted_requests_as_the_connection() {
    let brokers = TwoBrokers::start().await;
    let mut stream = TcpDialer.dial("127.0.0.1", brokers.addresses[0].port).await.unwrap();
    let request = |kind: ApiKind| ForwardedRequest {
        api: kind.name().to_owned(),
        method: "POST".to_owned(),
        path: "/submitted".to_owned(),
        body: vec![0; 100].into(),
        ..ForwardedRequest::default()
    };
    assert_eq!(submit(&mut stream, request(KIND), 200).await.unwrap().status, 403);
    for (kind, expected) in [(ApiKind::SchemaRegistry, "not enabled"), (KIND, "too large")] {
        let error = submit(&mut stream, request(kind), 100).await.unwrap_err();
        assert!(error.to_string().contains(expected), "{error}");
    }
}

/// Returns `None` if the broker closes the connection.
async fn delegate(client: &LocalClient, caller: &Caller) -> Option<ErrorCode> {
    let frame = EnvelopePayload::Delegate.into_frame(caller).unwrap();
    let id = i32::from_be_bytes(frame[8..12].try_into().unwrap());
    let outgoing = client.0.start(frame.slice(4..)).ok()?.await.unwrap().outgoing.unwrap();
    Some(wire::decode::<EnvelopeRequest>(0, id, outgoing.frame.bytes.slice(4..)).error_code)
}

#[tokio::test]
async fn accepts_one_delegation_from_brokers_only() {
    for (api, user, listener, expected) in [
        (Some(KIND), "broker", "INTERNAL", Some(ErrorCode::NONE)),
        (Some(KIND), "ann", "INTERNAL", Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)),
        (Some(KIND), "broker", "PLAINTEXT", None),
        (None, "broker", "INTERNAL", None),
    ] {
        let acls = [cluster_action("User:broker")];
        let broker = broker::start_with(&acls, |node| {
            node.security.authorizer = deny_by_default();
            node.http_apis = HttpApis::new("INTERNAL", api);
        });
        let broker = broker.await;
        let session = broker.local_as(Principal::user(user), listener, ListenerRole::Broker);
        assert_eq!(delegate(&session, &caller("broker", 9)).await, expected, "{user} {listener}");
        assert_eq!(session.0.is_delegated(), expected == Some(ErrorCode::NONE));
        assert_ne!(delegate(&session, &caller("admin", 9)).await, Some(ErrorCode::NONE));
    }
}

#[tokio::test]
async fn meters_http_clients_only_where_they_connect() {
    let brokers = TwoBrokers::start().await;
    let (quorum, members, _) = &brokers.running;
    // Includes the principal of the brokers.
    let tenant = Tenant {
        name: "shop".into(),
        principals: vec!["User:ann".into(), "User:ANONYMOUS".into()],
        limits: [(Limit::Connections, 1)].into(),
        ..Tenant::default()
    };
    quorum.commit(&[tenant.record()]).await;
    let bytes = |index: usize| {
        let counters = members[index].0.node.monitoring.metrics.tenants.get("shop").unwrap();
        (counters.received_bytes.load(Relaxed) as usize, counters.sent_bytes.load(Relaxed) as usize)
    };
    let ann = caller("ann", 9);
    let client = brokers.access.client(&ann);
    for to in &brokers.addresses {
        client.send(to, metadata_request(None)).await.unwrap();
    }
    assert_eq!(brokers.status(&ann, "/").await, 200);
    let request = "GET /openapi.json HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";
    let get = async || {
        let mut stream = TcpStream::connect(brokers.http[0]).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        response
    };
    let response = get().await;
    assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    assert_eq!([bytes(0), bytes(1)], [(request.len(), response.len()), (0, 0)]);
    quorum.commit(&[Tenant { limits: [(Limit::Connections, 0)].into(), ..tenant }.record()]).await;
    assert!(get().await.starts_with("HTTP/1.1 429"));
}

#[tokio::test]
async fn is_unavailable_while_kafka_broker_serves() {
    let brokers = Box::pin(TwoBrokers::start()).await;
    for (fenced, status) in [(false, 503), (true, 200)] {
        brokers.running.0.commit(&[records::kafka_broker(5, fenced).into()]).await;
        assert_eq!(brokers.status(&caller("ann", 9), "/").await, status);
    }
}
