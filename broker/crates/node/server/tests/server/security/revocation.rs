//! Revocations, blocks, and what a broker reports about its connections.

use std::sync::Arc;
use std::time::Duration;

use barnabas_client::cluster::link_wire;
use barnabas_metadata::LiveConfig;
use barnabas_metadata::block::Block;
use barnabas_metadata::connections::{
    ClientTraffic, ConnectionList, ConnectionsQuery, Credential, TrafficOrder,
};
use barnabas_metadata::image::RevocationsImage;
use barnabas_metadata::record::{MetadataRecord, RemoveUserScramCredentialRecord};
use barnabas_metadata::reserved::{BLOCKS_RESOURCE, CONNECTIONS_RESOURCE, REVOCATIONS_RESOURCE};
use barnabas_metadata::revocation::{Revocation, serial_number};
use barnabas_metadata::tenant::Tenant;
use barnabas_net::{BadRequest, Closer, ConnectionContext, ListenerRole};
use barnabas_security::sasl::{Mechanism, SaslCredentials, ScramMechanism, Secret};
use barnabas_server::access::{Operation, Principal, ResourceType};
use barnabas_tls::ClientCertificate;
use barnabas_wire::api::describe_configs::{
    DescribeConfigsRequest, DescribeConfigsResource, DescribeConfigsResult,
};
use barnabas_wire::api::{FetchRequest, SaslHandshakeRequest};
use barnabas_wire::{ErrorCode, Uuid};
use serde::de::DeserializeOwned;

use super::broker::{self, NODE, TOPIC};
use super::sasl::SaslFixture;
use crate::support::{Broker, LocalClient, Log, connection, deny_by_default, records, requests};

const SCRAM: Mechanism = Mechanism::Scram(ScramMechanism::Sha256);

pub(super) fn context(user: &str, listener: &str) -> ConnectionContext {
    connection(Principal::user(user), listener, ListenerRole::Broker)
}

pub(super) fn open(
    broker: &Broker,
    context: ConnectionContext,
) -> Result<(LocalClient, Closer), BadRequest> {
    let closer = context.closer.clone();
    let client = LocalClient::new(&broker.node, context);
    client.0.admit()?;
    Ok((client, closer))
}

fn client(broker: &Broker, user: &str) -> LocalClient {
    open(broker, context(user, "PLAINTEXT")).expect("user should be admitted").0
}

pub(super) async fn revoke(broker: &Broker, user: &str, number: i64, certificates: i64) {
    let revocation = Revocation { number, certificates, expires_ms: 0 };
    let stored = broker.node.cluster.image.load().revocations.clone();
    broker.commit(stored.record(user, revocation, broker.node.clock.wall_ms()).as_slice()).await;
}

async fn describe(
    client: &LocalClient,
    kind: i8,
    id: impl ToString,
    key: String,
) -> DescribeConfigsResult {
    let resources = vec![DescribeConfigsResource {
        resource_type: kind,
        resource_name: id.to_string(),
        configuration_keys: Some(vec![key]),
    }];
    client
        .call(4, &DescribeConfigsRequest { resources, ..Default::default() })
        .await
        .results
        .remove(0)
}

async fn is_confirmed(broker: &Broker, user: &str) -> bool {
    let admin = broker.local("PLAINTEXT", ListenerRole::Broker);
    !describe(&admin, REVOCATIONS_RESOURCE, "", user.to_owned()).await.configs.is_empty()
}

async fn query<T: DeserializeOwned>(client: &LocalClient, query: ConnectionsQuery) -> T {
    let key = serde_json::to_string(&query).expect("query should serialize");
    let result = describe(client, CONNECTIONS_RESOURCE, NODE, key).await;
    assert_eq!(result.error_code, ErrorCode::NONE, "{:?}", result.error_message);
    link_wire::join(result.configs.iter().filter_map(|it| it.value.as_ref()))
        .expect("response should parse")
}

async fn list(client: &LocalClient) -> ConnectionList {
    query(client, ConnectionsQuery::List { user: None }).await
}

#[tokio::test]
async fn confirms_when_connections_of_user_have_ended() {
    let (broker, log) = (SaslFixture::new("").await.broker, Log::start());
    let mut sessions = Vec::new();
    for (mechanism, user, password) in [(SCRAM, "alice", "pencil"), (Mechanism::Plain, "node", "n")]
    {
        let (client, closer) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
        client.authenticate(mechanism, user, password).await.unwrap();
        sessions.push((client, closer));
    }
    revoke(&broker, "alice", 5, 0).await;
    assert_eq!([0, 1].map(|index| sessions[index].1.is_closed()), [true, false]);
    assert!(!is_confirmed(&broker, "alice").await);
    sessions.remove(0);
    assert!(is_confirmed(&broker, "alice").await);
    let audit = log.lines("barnabas_server::audit").join("\n");
    assert!(audit.contains("revoked") && audit.contains("connections=1"), "{audit}");

    let (client, closer) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
    client.authenticate(SCRAM, "alice", "pencil").await.unwrap();
    revoke(&broker, "other", 6, 0).await;
    assert!(!closer.is_closed() && is_confirmed(&broker, "alice").await);
}

#[tokio::test]
async fn rejects_exchange_that_spans_revocation() {
    for is_revoked in [false, true] {
        let broker = SaslFixture::new("").await.broker;
        let (client, _) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
        // After version 0, tokens are sent raw.
        client.call(0, &SaslHandshakeRequest { mechanism: SCRAM.name().to_owned() }).await;
        let password = Secret::new("pencil");
        let login = SaslCredentials { mechanism: SCRAM, user: "alice".into(), password };
        let (first, mut exchange) = login.begin("nonce".to_owned());
        let challenge = client.send(first.into()).await.unwrap().0.unwrap();
        revoke(&broker, if is_revoked { "alice" } else { "other" }, 5, 0).await;
        let proof = exchange.next(&challenge).unwrap().unwrap();
        assert_eq!(client.send(proof.into()).await.is_err(), is_revoked);
    }
}

#[tokio::test]
async fn rejects_certificates_below_the_number() {
    let broker = broker::start(|_| {}).await;
    let admits = |serial: &[u8]| {
        let certificate = ClientCertificate { serial: serial.to_vec(), ..Default::default() };
        let certificate = Some(Arc::new(certificate));
        open(&broker, ConnectionContext { certificate, ..context("app", "PLAINTEXT") }).is_ok()
    };
    let serials = [&[7; 20][..], &serial_number(5, [0; 9]), &serial_number(6, [0; 9])];
    revoke(&broker, "app", 5, 0).await;
    assert_eq!(serials.map(admits), [true; 3]);
    revoke(&broker, "app", 6, 6).await;
    assert_eq!(serials.map(admits), [false, false, true]);
}

#[tokio::test]
async fn closes_socket_with_waiting_fetch() {
    let broker = broker::start(|_| {}).await;
    let (mut idle, mut waiting) = (broker.connect().await, broker.connect().await);
    let fetch = requests::fetch(TOPIC, Uuid::ZERO, &[(0, 0)]);
    idle.call(12, &fetch).await;
    waiting.call(12, &fetch).await;
    waiting.send(12, &FetchRequest { max_wait_ms: 600_000, min_bytes: 1, ..fetch }).await;
    revoke(&broker, "ANONYMOUS", 5, 0).await;
    assert!(idle.is_closed().await && waiting.is_closed().await);
}

#[tokio::test]
async fn rejects_revocation_of_node_and_request_for_other_broker() {
    let broker = SaslFixture::new("").await.broker;
    let _operator =
        open(&broker, ConnectionContext { is_internal: true, ..context("operator", "X") });
    let shared = ConnectionContext { is_internal: true, ..context("ANONYMOUS", "CLIENTS") };
    let (admin, _) = open(&broker, shared).unwrap();
    admin.log_in().await;
    let own = requests::set_config(REVOCATIONS_RESOURCE, "", "alice", "5 0 0");
    assert_eq!(admin.call(1, &own).await.responses[0].error_code, ErrorCode::NONE);
    for user in ["node", "operator", "ANONYMOUS"] {
        let request = requests::set_config(REVOCATIONS_RESOURCE, "", user, "5 5 0");
        let message = admin.call(1, &request).await.responses.remove(0).error_message.unwrap();
        assert!(message.starts_with(&format!("cannot revoke {user}")), "{message}");
    }
    let result = describe(&admin, REVOCATIONS_RESOURCE, NODE + 1, "app".to_owned()).await;
    assert_eq!(result.error_code, ErrorCode::INVALID_CONFIG);
}

async fn block(broker: &Broker, user: &str, text: Option<&str>) {
    let block = text.and_then(Block::parse);
    broker.commit(&[RevocationsImage::block_record(user, block.as_ref())]).await;
}

#[tokio::test]
async fn block_closes_and_rejects_logins_until_lifted() {
    let broker = SaslFixture::new("").await.broker;
    let log_in = async || {
        let (client, closer) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
        let outcome = client.authenticate(SCRAM, "alice", "pencil").await;
        outcome.ok().map(|_| (client, closer))
    };
    let admin = broker.local("PLAINTEXT", ListenerRole::Broker);
    let confirmed = async || {
        describe(&admin, BLOCKS_RESOURCE, "", "alice".to_owned()).await.configs.remove(0).value
    };
    let (client, closer) = log_in().await.unwrap();
    block(&broker, "alice", Some("producer_byte_rate=1")).await;
    assert!(!closer.is_closed() && log_in().await.is_some());

    block(&broker, "alice", Some("login")).await;
    assert!(closer.is_closed() && confirmed().await.is_none());
    drop(client);
    assert_eq!(confirmed().await.as_deref(), Some("login"));
    assert!(log_in().await.is_none() && open(&broker, context("alice", "PLAINTEXT")).is_err());

    block(&broker, "alice", None).await;
    assert!(log_in().await.is_some());
}

#[tokio::test]
async fn rejects_block_of_nodes_super_users_and_caller() {
    let alter = records::grant(1, Operation::Alter, ResourceType::Cluster, "*");
    let action = records::grant(2, Operation::ClusterAction, ResourceType::Cluster, "*");
    let acls = [alter.into(), records::only_for("User:node", "*", action)];
    let broker = broker::start_with(&acls, |node| {
        node.security.authorizer = deny_by_default();
        let mut file = (**node.cluster.static_config.file()).clone();
        file.insert("super.users".to_owned(), "User:absent-operator".to_owned());
        node.cluster.static_config = LiveConfig::new(Arc::new(file));
    });
    let broker = broker.await;
    let _node = open(&broker, ConnectionContext { is_internal: true, ..context("node", "X") });
    let admin = client(&broker, "admin");
    for user in ["node", "absent-operator", "ANONYMOUS", "admin", "app"] {
        let request = requests::set_config(BLOCKS_RESOURCE, "", user, "login");
        let message = admin.call(1, &request).await.responses.remove(0).error_message;
        let is_rejected = message.is_some_and(|it| it.starts_with("cannot change the block"));
        assert_eq!(is_rejected, user != "app", "{user}");
    }
}

#[tokio::test]
async fn without_authorizer_only_lifts_blocks() {
    let broker = broker::start(|_| {}).await;
    let admin = client(&broker, "admin");
    let mut request = requests::set_config(BLOCKS_RESOURCE, "", "app", "login");
    for (operation, is_rejected) in [(0, true), (1, false)] {
        request.resources[0].configs[0].config_operation = operation;
        let message = admin.call(1, &request).await.responses.remove(0).error_message;
        assert_eq!(message.is_some_and(|it| it.contains("without an authorizer")), is_rejected);
    }
}

#[tokio::test]
async fn lists_outdated_password_and_audits_login_once() {
    let (broker, log) = (SaslFixture::new("").await.broker, Log::start());
    let mut clients = Vec::new();
    for mechanism in [SCRAM, SCRAM, Mechanism::Scram(ScramMechanism::Sha512)] {
        let (client, _) = open(&broker, context("ANONYMOUS", "CLIENTS")).unwrap();
        client.authenticate(mechanism, "alice", "pencil").await.unwrap();
        client.work().await.unwrap();
        clients.push(client);
    }
    let removal = RemoveUserScramCredentialRecord { name: "alice".to_owned(), mechanism: 1 };
    broker.commit(&[removal.into()]).await;
    let rows = list(&clients[0]).await.connections;
    let credentials: Vec<_> = rows.iter().map(|it| it.credential).collect();
    assert_eq!(credentials, [Credential::Outdated, Credential::Outdated, Credential::Current]);
    assert_eq!((&*rows[2].client_id, &*rows[2].mechanism), ("app", "SCRAM-SHA-512"));
    assert_eq!(rows.iter().map(|it| it.traffic.requests).collect::<Vec<_>>(), [2, 1, 1]);
    let audit = log.lines("barnabas_server::audit");
    assert_eq!(audit.iter().filter(|line| line.contains("logged in")).count(), 2, "{audit:?}");
}

async fn with_teams() -> Broker {
    let tenant = |name: &str| {
        let definition = format!("principal=User:{name}.a\nprincipal=User:{name}.b");
        Tenant::parse(name, &definition).expect("tenant should parse").record()
    };
    let grant = |id, operation, user| {
        records::only_for(user, "*", records::grant(id, operation, ResourceType::Cluster, "*"))
    };
    let stored: [MetadataRecord; 4] = [
        tenant("shop"),
        tenant("bank"),
        grant(1, Operation::DescribeConfigs, "User:admin"),
        grant(2, Operation::ClusterAction, "User:node"),
    ];
    broker::start_with(&stored, |node| node.security.authorizer = deny_by_default()).await
}

#[tokio::test]
async fn callers_see_only_their_rows() {
    let broker = with_teams().await;
    let clients = ["admin", "bank.a", "shop.a", "shop.b", "solo"].map(|it| client(&broker, it));
    let all = "admin bank.a shop.a shop.b solo";
    for (client, expected) in
        clients.iter().zip([all, "bank.a", "shop.a shop.b", "shop.a shop.b", "solo"])
    {
        let listed = list(client).await;
        let users: Vec<&str> = listed.connections.iter().map(|it| &*it.user).collect();
        assert_eq!((users.join(" "), users.len()), (expected.to_owned(), listed.total));
    }
    let request = requests::set_config(REVOCATIONS_RESOURCE, "", "bank.a", "5 5 0");
    let denied = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    assert_eq!(clients[0].call(1, &request).await.responses[0].error_code, denied);
    let result = describe(&clients[2], REVOCATIONS_RESOURCE, NODE, "bank.a".to_owned()).await;
    assert_eq!(result.error_code, denied);
}

#[tokio::test(start_paused = true)]
async fn ranks_recent_traffic_of_clients_that_reconnect() {
    let broker = with_teams().await;
    let [admin, shop, earlier, follower] =
        ["admin", "shop.a", "shop.b", "node"].map(|it| client(&broker, it));
    let fetch = FetchRequest { replica_id: 2, ..requests::fetch(TOPIC, Uuid::ZERO, &[(0, 0)]) };
    for _ in 0..20 {
        earlier.work().await.unwrap();
    }
    let quiet = [(); 20].map(|()| client(&broker, "quiet"));
    let ranking = async |client| {
        let (order, limit) = (TrafficOrder::Requests, 2);
        let rows: Vec<ClientTraffic> =
            query(client, ConnectionsQuery::Traffic { interval_ms: 1_000, order, limit }).await;
        let row = |ClientTraffic { user, client_id, address, connections, traffic }: &_| {
            format!("{user} {client_id} {address} {connections} {}", traffic.requests)
        };
        rows.iter().map(row).collect::<Vec<_>>()
    };
    let load = async {
        tokio::time::sleep(Duration::from_millis(100)).await;
        for _ in 0..5 {
            client(&broker, "bank.a").work().await.unwrap();
            follower.call(12, &fetch).await;
        }
        quiet[0].work().await.unwrap();
        for _ in 0..2 {
            earlier.work().await.unwrap();
        }
    };
    let (all, own, ()) = tokio::join!(ranking(&admin), ranking(&shop), load);
    assert_eq!(all, ["bank.a app 10.0.0.9 5 5", "shop.b app 10.0.0.9 1 2"]);
    assert_eq!(own, ["shop.b app 10.0.0.9 1 2", "shop.a app 10.0.0.9 1 0"]);
}
