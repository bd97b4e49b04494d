//! What a client of a listener with SASL notices: how it gets in, how it does not, and when it has
//! to say again who it is.

use std::num::NonZeroU32;
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_metadata::image::AclsImage;
use barnabas_metadata::record::{MetadataRecord, UserScramCredentialRecord};
use barnabas_net::{BadRequest, ListenerRole, Session};
use barnabas_oauth::token_keys::TokenKeysReader;
use barnabas_runtime::{Clock, Machine};
use barnabas_security::sasl::{Login, Mechanism, ScramCredential, ScramMechanism, Secret};
use barnabas_server::access::{Authorizer, Operation, Requester, Resource, ResourceType};
use barnabas_server::config::{BrokerConfig, Settings};
use barnabas_wire::api::{
    ApiVersionsRequest, BrokerHeartbeatRequest, ListGroupsRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};
use barnabas_wire::{
    Decoder, ErrorCode, Message, Request, ResponseHeader, SecretBytes, encode_request,
};
use bytes::Bytes;
use tokio::time::{Instant, timeout};

use super::broker::Broker;
use super::charges::Charges;

const CONFIG: &str = r#"
process.roles=broker,controller
node.id=1
listeners=CLIENTS://:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.quorum.voters=1@localhost:9093
log.dirs=/tmp/a
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
sasl.server.max.receive.size=1000
listener.name.clients.plain.sasl.jaas.config=\
  org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="node" password="n" user_node="n" user_alice="pencil";
"#;
/// The node asks others who they are at its listener for controllers, too.
const CONTROLLER: &str = r#"
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=\
  org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="node" password="n" user_node="n";
"#;
/// A broker without a vote.
const BROKER: &str = r#"
process.roles=broker
node.id=2
listeners=PLAINTEXT://:9092
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
controller.quorum.voters=1@localhost:9093
log.dirs=/tmp/b
sasl.mechanism.controller.protocol=SCRAM-SHA-256
listener.name.controller.scram-sha-256.sasl.jaas.config=\
  org.apache.kafka.common.security.scram.ScramLoginModule required \
  username="alice" password="pencil";
"#;

#[derive(Debug, Default)]
pub(super) struct ManualClock(pub(super) AtomicI64);

impl Clock for ManualClock {
    fn wall_ms(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }

    fn monotonic_ms(&self) -> i64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// Notes who asks.
#[derive(Debug, Default)]
pub(super) struct Witness(pub(super) Mutex<Vec<String>>);

impl Authorizer for Witness {
    fn allows(&self, requester: Requester<'_>, _: Operation, _: Resource<'_>) -> bool {
        self.0.lock().expect("no panic before").push(requester.principal.to_string());
        true
    }

    fn allows_any(&self, _: Requester<'_>, _: Operation, _: ResourceType) -> bool {
        true
    }

    fn has_acls(&self) -> bool {
        false
    }

    fn apply(&self, _: &AclsImage) {}
}

pub(super) struct Scene {
    broker: Broker,
    pub(super) clock: Arc<ManualClock>,
    pub(super) witness: Arc<Witness>,
    charges: Arc<Charges>,
}

impl Scene {
    pub(super) async fn new(extra: &str) -> Self {
        let settings = Settings::parse(&format!("{CONFIG}{extra}"), Path::new("f"));
        let config = BrokerConfig::new(settings.expect("well formed")).expect("valid");
        TokenKeysReader::open(config.sasl.token_keys(), &Machine::real()).expect("keys, if any");
        let (clock, witness) = (Arc::new(ManualClock::default()), Arc::new(Witness::default()));
        let charges = Arc::new(Charges::default());
        let users = ScramMechanism::ALL.map(credential).to_vec();
        let broker = Broker::start_with(users, |node| {
            node.security.sasl = config.sasl;
            node.clock = Arc::clone(&clock) as _;
            node.security.authorizer = Arc::clone(&witness) as _;
            node.security.quotas = Arc::clone(&charges) as _;
        });
        Self { broker: broker.await, clock, witness, charges }
    }

    pub(super) fn connect(&self) -> Client {
        Client(self.broker.connect("CLIENTS", ListenerRole::Broker))
    }

    /// Asserts how many logins have failed, as the metrics say.
    fn assert_failures(&self, count: u32) {
        let name = "kafka_server_socket_server_metrics_failed_authentication_total";
        let shown = self.broker.node().monitoring.metrics.render();
        let counted: Vec<_> = shown.lines().filter(|line| line.starts_with(name)).collect();
        assert_eq!(counted, [format!("{name}{{listener=\"CLIENTS\"}} {count}")]);
    }
}

fn credential(mechanism: ScramMechanism) -> MetadataRecord {
    let steps = NonZeroU32::new(4096).expect("not zero");
    let credential = ScramCredential::new(mechanism, "pencil", b"salt", steps);
    MetadataRecord::UserScramCredential(UserScramCredentialRecord {
        name: "alice".to_owned(),
        mechanism: mechanism.id(),
        salt: credential.salt.into(),
        stored_key: credential.stored_key.into(),
        server_key: credential.server_key.into(),
        iterations: 4096,
    })
}

pub(super) struct Client(Box<dyn Session>);

impl Client {
    /// The answer, and whether the connection ends with it.
    async fn send(&self, frame: Bytes) -> Result<(Option<Bytes>, bool), BadRequest> {
        let answered = self.0.start(frame)?.await?;
        Ok((answered.outgoing.map(|it| it.frame.bytes.slice(4..)), answered.hang_up))
    }

    pub(super) async fn ask<R: Request>(
        &self,
        version: i16,
        request: &R,
    ) -> Result<(R::Response, bool), BadRequest> {
        let frame = encode_request(version, 5, Some("app"), request)?.bytes.slice(4..);
        let (answer, hangs_up) = self.send(frame).await?;
        let mut decoder = Decoder::new(answer.expect("an answer"));
        ResponseHeader::decode(&mut decoder, R::KEY, version)?;
        Ok((R::Response::decode(&mut decoder, version)?, hangs_up))
    }

    async fn handshake(&self, mechanism: Mechanism) -> Result<ErrorCode, BadRequest> {
        let mechanism = mechanism.name().to_owned();
        let (answer, _) = self.ask(1, &SaslHandshakeRequest { mechanism }).await?;
        assert_eq!(answer.mechanisms, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
        Ok(answer.error_code)
    }

    /// Whoever is at the other end of a connection.
    pub(super) fn of(connection: Box<dyn Session>) -> Self {
        Self(connection)
    }

    pub(super) async fn log_in(
        &self,
        mechanism: Mechanism,
        user: &str,
        password: &str,
    ) -> Result<(SaslAuthenticateResponse, bool), BadRequest> {
        assert_eq!(self.handshake(mechanism).await?, ErrorCode::NONE);
        let login = Login { mechanism, user: user.into(), password: Secret::new(password) };
        let (mut message, mut proof) = login.begin("nonce".to_owned());
        loop {
            let auth_bytes = SecretBytes(message.into());
            let (answer, hangs_up) = self.ask(2, &SaslAuthenticateRequest { auth_bytes }).await?;
            if answer.error_code != ErrorCode::NONE {
                return Ok((answer, hangs_up));
            }
            match proof.next(&answer.auth_bytes.0)? {
                Some(next) => message = next,
                None => return Ok((answer, hangs_up)),
            }
        }
    }

    pub(super) async fn work(&self) -> Result<(), BadRequest> {
        self.ask(4, &ListGroupsRequest::default()).await.map(|_| ())
    }
}

#[tokio::test(start_paused = true)]
async fn each_mechanism_leads_to_the_user() {
    let scene = Scene::new("").await;
    for mechanism in Mechanism::WITH_PASSWORD {
        let client = scene.connect();
        client.ask(0, &ApiVersionsRequest::default()).await.expect("versions come first");
        let (answer, hangs_up) = client.log_in(mechanism, "alice", "pencil").await.expect("in");
        assert_eq!((answer.error_code, answer.session_lifetime_ms), (ErrorCode::NONE, 0));
        assert!(!hangs_up);
        client.work().await.expect("served");
        let asked = std::mem::take(&mut *scene.witness.0.lock().expect("no panic before"));
        assert_eq!(asked.first().map(String::as_str), Some("User:alice"), "{mechanism}");
    }
}

#[tokio::test(start_paused = true)]
async fn logins_do_not_share_the_quota_of_the_anonymous_user() {
    let scene = Scene::new("").await;
    let client = scene.connect();
    client.ask(0, &ApiVersionsRequest::default()).await.expect("versions come first");
    client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("in");
    client.work().await.expect("served");
    assert_eq!(scene.charges.users(), ["alice"]);
}

#[tokio::test(start_paused = true)]
async fn a_controller_lets_in_a_broker_that_logs_in_with_scram() {
    let settings = Settings::parse(BROKER, Path::new("f")).expect("well formed");
    let broker = BrokerConfig::new(settings).expect("valid");
    let login = broker.sasl.to_controllers.as_ref();
    let Some(Credentials::Fixed(login)) = login else { panic!("it logs in: {login:?}") };
    let controller = Scene::new(CONTROLLER).await;
    let client = Client::of(controller.broker.connect("CONTROLLER", ListenerRole::Controller));
    let heartbeat = BrokerHeartbeatRequest::default();
    let stranger = Client::of(controller.broker.connect("CONTROLLER", ListenerRole::Controller));
    assert!(stranger.ask(0, &heartbeat).await.is_err());
    let (user, password) = (&login.user, login.password.reveal());
    let (answer, _) = client.log_in(login.mechanism, user, password).await.expect("answered");
    assert_eq!(answer.error_code, ErrorCode::NONE);
    client.ask(0, &heartbeat).await.expect("served");
    let asked = controller.witness.0.lock().expect("no panic before").first().cloned();
    assert_eq!(asked.as_deref(), Some("User:alice"));
}

#[tokio::test(start_paused = true)]
async fn nobody_else_is_let_in_and_everybody_learns_it_late() {
    let scene = Scene::new("connection.failed.authentication.delay.ms=300").await;
    for mechanism in Mechanism::WITH_PASSWORD {
        let mut messages = Vec::new();
        for (user, password) in [("alice", "pencils"), ("mallory", "pencil")] {
            let client = scene.connect();
            let begun = Instant::now();
            let (answer, hangs_up) =
                client.log_in(mechanism, user, password).await.expect("answered");
            assert_eq!(answer.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
            assert!(hangs_up);
            assert_eq!(begun.elapsed(), Duration::from_millis(300));
            messages.push(answer.error_message);
            // What comes after that is not even looked at.
            let late = timeout(Duration::from_secs(9), client.work()).await;
            assert!(late.is_err(), "answered after a failure");
        }
        let expected = match mechanism {
            Mechanism::Plain => "Authentication failed: Invalid username or password".to_owned(),
            _ => format!(
                "Authentication failed during authentication due to invalid credentials with SASL \
                 mechanism {mechanism}"
            ),
        };
        assert_eq!(messages, [Some(expected.clone()), Some(expected)]);
    }
    assert!(scene.witness.0.lock().expect("no panic before").is_empty());
}

#[tokio::test(start_paused = true)]
async fn a_wrong_first_message_gets_the_same_error_as_from_apache_kafka() {
    let scene = Scene::new("").await;
    let (plain, scram) = (Mechanism::Plain, Mechanism::Scram(ScramMechanism::Sha512));
    let other_identity = "Authentication failed: Client requested an authorization id that is \
        different from username";
    let malformed = "Authentication failed during authentication due to invalid credentials with \
        SASL mechanism SCRAM-SHA-512";
    for (mechanism, message, expected) in [
        (plain, "alice", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"),
        (plain, "\0\0pencil", "Authentication failed: username not specified"),
        (plain, "\0alice\0", "Authentication failed: password not specified"),
        (plain, "node\0alice\0pencil", other_identity),
        (scram, "n,a=node,n=alice,r=x", other_identity),
        // Apache Kafka says this only to users that exist, which reveals their names.
        (scram, "n,a=node,n=mallory,r=x", other_identity),
        (scram, "y,,n=alice,r=x", malformed),
        (scram, "", malformed),
    ] {
        let client = scene.connect();
        client.handshake(mechanism).await.expect("enabled");
        let auth_bytes = SecretBytes(Bytes::from_static(message.as_bytes()));
        let asked = client.ask(2, &SaslAuthenticateRequest { auth_bytes }).await;
        let (answer, hangs_up) = asked.expect("answered");
        assert_eq!(answer.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED, "{message}");
        assert_eq!((answer.error_message.as_deref(), hangs_up), (Some(expected), true));
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_is_over_when_another_request_comes_in_between() {
    let scene = Scene::new("").await;
    let refused = (ErrorCode::ILLEGAL_SASL_STATE, true);
    let client = scene.connect();
    client.handshake(Mechanism::Plain).await.expect("enabled");
    let again = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    let (answer, hangs_up) = client.ask(1, &again).await.expect("answered");
    assert_eq!((answer.error_code, hangs_up), refused);
    let late = timeout(Duration::from_secs(9), client.log_in(Mechanism::Plain, "alice", "pencil"));
    assert!(late.await.is_err(), "answered after a failure");
    let client = scene.connect();
    client.handshake(Mechanism::Plain).await.expect("enabled");
    let (answer, hangs_up) = client.ask(0, &ApiVersionsRequest::default()).await.expect("answered");
    assert_eq!((answer.error_code, hangs_up), refused);
    scene.assert_failures(2);
}

#[tokio::test(start_paused = true)]
async fn before_that_nothing_else_is_taken() {
    let scene = Scene::new("").await;
    let client = scene.connect();
    assert_eq!(client.0.max_frame_bytes(), 1000);
    assert!(client.work().await.is_err());
    let auth_bytes = SecretBytes(Bytes::from_static(b"\0alice\0pencil"));
    let early = scene.connect().ask(2, &SaslAuthenticateRequest { auth_bytes }).await;
    assert!(early.is_err(), "no mechanism was chosen");
    let client = scene.connect();
    client.handshake(Mechanism::Plain).await.expect("enabled");
    assert!(client.work().await.is_err());
    let client = scene.connect();
    let unknown = SaslHandshakeRequest { mechanism: "GSSAPI".to_owned() };
    let (answer, hangs_up) = client.ask(1, &unknown).await.expect("answered");
    assert_eq!((answer.error_code, hangs_up), (ErrorCode::UNSUPPORTED_SASL_MECHANISM, true));
    scene.assert_failures(1);
    let client = scene.connect();
    client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("in");
    assert_eq!(client.0.max_frame_bytes(), usize::MAX);
    // Sessions do not end here: there is nothing to renew.
    let again = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    let (answer, _) = client.ask(1, &again).await.expect("answered");
    assert_eq!(answer.error_code, ErrorCode::ILLEGAL_SASL_STATE);
    let auth_bytes = SecretBytes(Bytes::from_static(b"\0alice\0pencil"));
    let again = client.ask(2, &SaslAuthenticateRequest { auth_bytes }).await;
    let (answer, _) = again.expect("answered");
    assert_eq!(answer.error_code, ErrorCode::ILLEGAL_SASL_STATE);
    let expected = "SaslAuthenticate request received after successful authentication";
    assert_eq!(answer.error_message.as_deref(), Some(expected));
    client.work().await.expect("served all the same");
}

#[tokio::test(start_paused = true)]
async fn old_clients_send_their_messages_without_headers() {
    let scene = Scene::new("").await;
    let client = scene.connect();
    let handshake = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    client.ask(0, &handshake).await.expect("enabled");
    let (answer, hangs_up) = client.send(Bytes::from_static(b"\0alice\0pencil")).await.expect("in");
    assert_eq!((answer.as_deref(), hangs_up), (Some(&b""[..]), false));
    client.work().await.expect("served");
    let client = scene.connect();
    client.ask(0, &handshake).await.expect("enabled");
    let (answer, hangs_up) =
        client.send(Bytes::from_static(b"\0alice\0pen")).await.expect("answered");
    assert_eq!((answer, hangs_up), (None, true));
}

#[tokio::test(start_paused = true)]
async fn a_session_ends_unless_it_is_renewed() {
    let scene = Scene::new("listener.name.clients.connections.max.reauth.ms=5000").await;
    let pass = |ms| scene.clock.0.fetch_add(ms, Ordering::Relaxed);
    let client = scene.connect();
    let (answer, _) = client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("in");
    assert_eq!(answer.session_lifetime_ms, 5000);
    pass(4000);
    let (answer, _) = client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("renewed");
    assert_eq!((answer.error_code, answer.session_lifetime_ms), (ErrorCode::NONE, 5000));
    pass(4000);
    client.work().await.expect("served");
    pass(4000);
    let error = client.work().await.expect_err("the session has ended");
    assert!(error.to_string().contains("session expired"), "{error}");
    // Late, but better than never.
    let (answer, _) = client.log_in(Mechanism::Plain, "alice", "pencil").await.expect("renewed");
    assert_eq!(answer.error_code, ErrorCode::NONE);
    pass(2000);
    let (answer, hangs_up) = client.log_in(Mechanism::Plain, "node", "n").await.expect("answered");
    assert_eq!((answer.error_code, hangs_up), (ErrorCode::SASL_AUTHENTICATION_FAILED, true));
    let expected = "Cannot change principals during re-authentication from User.alice: User.node";
    assert_eq!(answer.error_message.as_deref(), Some(expected));
}
