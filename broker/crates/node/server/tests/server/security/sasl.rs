//! SASL authentication, failures and re-authentication.

use std::num::NonZeroU32;
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::Credentials;
use barnabas_metadata::image::AclsImage;
use barnabas_metadata::record::{MetadataRecord, UserScramCredentialRecord};
use barnabas_net::{BadRequest, ListenerRole};
use barnabas_oauth::token_keys::TokenKeysReader;
use barnabas_runtime::{Clock, Machine};
use barnabas_security::sasl::{
    Mechanism, SaslCredentials, ScramCredential, ScramMechanism, Secret,
};
use barnabas_server::access::{Authorizer, Operation, Requester, Resource, ResourceType};
use barnabas_server::config::{BrokerConfig, Settings};
use barnabas_wire::api::{
    ApiVersionsRequest, BrokerHeartbeatRequest, ListGroupsRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};
use barnabas_wire::{ErrorCode, SecretBytes};
use bytes::Bytes;
use tokio::time::{Instant, timeout};

use super::broker;
use super::charges::RecordingQuotas;
use crate::support::{Broker, LocalClient};

pub(super) const CONFIG: &str = r#"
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
/// Enables SASL on the controller listener too.
const CONTROLLER: &str = r#"
listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT
sasl.mechanism.controller.protocol=PLAIN
listener.name.controller.plain.sasl.jaas.config=\
  org.apache.kafka.common.security.plain.PlainLoginModule required \
  username="node" password="n" user_node="n";
"#;
/// A broker-only node.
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

/// Records the principal and groups of each authorization check.
#[derive(Debug, Default)]
pub(super) struct RecordingAuthorizer(pub(super) Mutex<Vec<String>>);

impl Authorizer for RecordingAuthorizer {
    fn allows(&self, requester: Requester<'_>, _: Operation, _: Resource<'_>) -> bool {
        let mut names = vec![requester.principal.to_string()];
        names.extend(requester.principal.groups().iter().map(ToString::to_string));
        self.0.lock().expect("lock should not be poisoned").push(names.join(" "));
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

pub(super) struct SaslFixture {
    pub(super) broker: Broker,
    pub(super) clock: Arc<ManualClock>,
    pub(super) recorder: Arc<RecordingAuthorizer>,
    charges: Arc<RecordingQuotas>,
}

impl SaslFixture {
    pub(super) async fn new(extra: &str) -> Self {
        let settings = Settings::parse(&format!("{CONFIG}{extra}"), Path::new("f"));
        let config = BrokerConfig::new(settings.expect("test input should parse"))
            .expect("config should be valid");
        TokenKeysReader::open(config.sasl.token_keys(), &Machine::real())
            .expect("token keys should load");
        let (clock, recorder) =
            (Arc::new(ManualClock::default()), Arc::new(RecordingAuthorizer::default()));
        let charges = Arc::new(RecordingQuotas::default());
        let users = ScramMechanism::ALL.map(credential);
        let broker = broker::start_with(&users, |node| {
            node.security.sasl = config.sasl;
            node.clock = Arc::clone(&clock) as _;
            node.security.authorizer = Arc::clone(&recorder) as _;
            node.security.quotas = Arc::clone(&charges) as _;
        });
        Self { broker: broker.await, clock, recorder, charges }
    }

    pub(super) fn connect(&self) -> LocalClient {
        self.broker.local("CLIENTS", ListenerRole::Broker)
    }

    /// Asserts the value of the failed-authentication metric.
    fn assert_failures(&self, count: u32) {
        let name = "kafka_server_socket_server_metrics_failed_authentication_total";
        let metrics = self.broker.node.monitoring.metrics.render();
        let counted: Vec<_> = metrics.lines().filter(|line| line.starts_with(name)).collect();
        assert_eq!(counted, [format!("{name}{{listener=\"CLIENTS\"}} {count}")]);
    }
}

fn credential(mechanism: ScramMechanism) -> MetadataRecord {
    let steps = NonZeroU32::new(4096).expect("iteration count should be non-zero");
    let credential = ScramCredential::new(mechanism, "pencil", mechanism.name().as_bytes(), steps);
    MetadataRecord::UserScramCredential(UserScramCredentialRecord {
        name: "alice".to_owned(),
        mechanism: mechanism.id(),
        salt: credential.salt.into(),
        stored_key: credential.stored_key.into(),
        server_key: credential.server_key.into(),
        iterations: 4096,
    })
}

impl LocalClient {
    /// Returns the response and whether the broker closes the connection after it.
    pub(super) async fn send(&self, frame: Bytes) -> Result<(Option<Bytes>, bool), BadRequest> {
        let handled = self.0.start(frame)?.await?;
        Ok((handled.outgoing.map(|it| it.frame.bytes.slice(4..)), handled.close_connection))
    }

    async fn handshake(&self, mechanism: Mechanism) -> Result<ErrorCode, BadRequest> {
        let mechanism = mechanism.name().to_owned();
        let (response, _) = self.try_call(1, &SaslHandshakeRequest { mechanism }).await?;
        assert_eq!(response.mechanisms, ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]);
        Ok(response.error_code)
    }

    pub(super) async fn authenticate(
        &self,
        mechanism: Mechanism,
        user: &str,
        password: &str,
    ) -> Result<(SaslAuthenticateResponse, bool), BadRequest> {
        assert_eq!(self.handshake(mechanism).await?, ErrorCode::NONE);
        let login =
            SaslCredentials { mechanism, user: user.into(), password: Secret::new(password) };
        let (mut message, mut proof) = login.begin("nonce".to_owned());
        loop {
            let auth_bytes = SecretBytes(message.into());
            let (response, closes) =
                self.try_call(2, &SaslAuthenticateRequest { auth_bytes }).await?;
            if response.error_code != ErrorCode::NONE {
                return Ok((response, closes));
            }
            match proof.next(&response.auth_bytes.0)? {
                Some(next) => message = next,
                None => return Ok((response, closes)),
            }
        }
    }

    /// Authenticates as `alice` with PLAIN.
    pub(super) async fn log_in(&self) -> SaslAuthenticateResponse {
        let result = self.authenticate(Mechanism::Plain, "alice", "pencil").await;
        result.expect("authentication should succeed").0
    }

    pub(super) async fn work(&self) -> Result<(), BadRequest> {
        self.try_call(4, &ListGroupsRequest::default()).await.map(|_| ())
    }
}

#[tokio::test(start_paused = true)]
async fn authenticates_with_each_mechanism() {
    let fixture = SaslFixture::new("").await;
    for mechanism in Mechanism::WITH_PASSWORD {
        let client = fixture.connect();
        client.call(0, &ApiVersionsRequest::default()).await;
        let (response, closes) = client
            .authenticate(mechanism, "alice", "pencil")
            .await
            .expect("authentication should succeed");
        assert_eq!((response.error_code, response.session_lifetime_ms), (ErrorCode::NONE, 0));
        assert!(!closes);
        client.work().await.expect("request should be accepted");
        let principals =
            std::mem::take(&mut *fixture.recorder.0.lock().expect("lock should not be poisoned"));
        assert_eq!(principals.first().map(String::as_str), Some("User:alice"), "{mechanism}");
    }
}

#[tokio::test(start_paused = true)]
async fn authentication_is_not_charged_to_anonymous_quota() {
    let fixture = SaslFixture::new("").await;
    let client = fixture.connect();
    client.call(0, &ApiVersionsRequest::default()).await;
    client.log_in().await;
    client.work().await.expect("request should be accepted");
    assert_eq!(fixture.charges.users(), ["alice"]);
}

#[tokio::test(start_paused = true)]
async fn broker_authenticates_to_controller_with_scram() {
    let settings = Settings::parse(BROKER, Path::new("f")).expect("test input should parse");
    let broker = BrokerConfig::new(settings).expect("config should be valid");
    let login = broker.sasl.to_controllers.as_ref();
    let Some(Credentials::Fixed(login)) = login else {
        panic!("expected fixed credentials: {login:?}")
    };
    let controller = SaslFixture::new(CONTROLLER).await;
    let client = controller.broker.local("CONTROLLER", ListenerRole::Controller);
    let heartbeat = BrokerHeartbeatRequest::default();
    let unauthenticated = controller.broker.local("CONTROLLER", ListenerRole::Controller);
    assert!(unauthenticated.try_call(0, &heartbeat).await.is_err());
    let (user, password) = (&login.user, login.password.reveal());
    let (response, _) =
        client.authenticate(login.mechanism, user, password).await.expect("broker should respond");
    assert_eq!(response.error_code, ErrorCode::NONE);
    client.try_call(0, &heartbeat).await.expect("request should be accepted");
    let principals =
        controller.recorder.0.lock().expect("lock should not be poisoned").first().cloned();
    assert_eq!(principals.as_deref(), Some("User:alice"));
}

#[tokio::test(start_paused = true)]
async fn rejects_invalid_credentials_after_delay() {
    let fixture = SaslFixture::new("connection.failed.authentication.delay.ms=300").await;
    for mechanism in Mechanism::WITH_PASSWORD {
        let mut messages = Vec::new();
        for (user, password) in [("alice", "pencils"), ("mallory", "pencil")] {
            let client = fixture.connect();
            let started = Instant::now();
            let (response, closes) = client
                .authenticate(mechanism, user, password)
                .await
                .expect("broker should respond");
            assert_eq!(response.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
            assert!(closes);
            assert_eq!(started.elapsed(), Duration::from_millis(300));
            messages.push(response.error_message);
            // Later requests are not processed.
            let late = timeout(Duration::from_secs(9), client.work()).await;
            assert!(late.is_err(), "got a response after a failure");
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
    assert!(fixture.recorder.0.lock().expect("lock should not be poisoned").is_empty());
}

#[tokio::test(start_paused = true)]
async fn invalid_first_message_error_matches_kafka() {
    let fixture = SaslFixture::new("").await;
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
        // Apache Kafka returns this error only for existing users, which reveals their names.
        (scram, "n,a=node,n=mallory,r=x", other_identity),
        (scram, "y,,n=alice,r=x", malformed),
        (scram, "", malformed),
    ] {
        let client = fixture.connect();
        client.handshake(mechanism).await.expect("mechanism should be enabled");
        let auth_bytes = SecretBytes(Bytes::from_static(message.as_bytes()));
        let result = client.try_call(2, &SaslAuthenticateRequest { auth_bytes }).await;
        let (response, closes) = result.expect("broker should respond");
        assert_eq!(response.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED, "{message}");
        assert_eq!((response.error_message.as_deref(), closes), (Some(expected), true));
    }
}

#[tokio::test(start_paused = true)]
async fn unexpected_request_aborts_authentication() {
    let fixture = SaslFixture::new("").await;
    let rejected = (ErrorCode::ILLEGAL_SASL_STATE, true);
    let client = fixture.connect();
    client.handshake(Mechanism::Plain).await.expect("mechanism should be enabled");
    let again = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    let (response, closes) = client.try_call(1, &again).await.expect("broker should respond");
    assert_eq!((response.error_code, closes), rejected);
    let late =
        timeout(Duration::from_secs(9), client.authenticate(Mechanism::Plain, "alice", "pencil"));
    assert!(late.await.is_err(), "got a response after a failure");
    let client = fixture.connect();
    client.handshake(Mechanism::Plain).await.expect("mechanism should be enabled");
    let (response, closes) =
        client.try_call(0, &ApiVersionsRequest::default()).await.expect("broker should respond");
    assert_eq!((response.error_code, closes), rejected);
    fixture.assert_failures(2);
}

#[tokio::test(start_paused = true)]
async fn rejects_requests_in_wrong_sasl_state() {
    let fixture = SaslFixture::new("").await;
    let client = fixture.connect();
    assert_eq!(client.0.max_frame_bytes(), 1000);
    assert!(client.work().await.is_err());
    let auth_bytes = SecretBytes(Bytes::from_static(b"\0alice\0pencil"));
    let early = fixture.connect().try_call(2, &SaslAuthenticateRequest { auth_bytes }).await;
    assert!(early.is_err(), "no mechanism was chosen");
    let client = fixture.connect();
    client.handshake(Mechanism::Plain).await.expect("mechanism should be enabled");
    assert!(client.work().await.is_err());
    let client = fixture.connect();
    let unknown = SaslHandshakeRequest { mechanism: "GSSAPI".to_owned() };
    let (response, closes) = client.try_call(1, &unknown).await.expect("broker should respond");
    assert_eq!((response.error_code, closes), (ErrorCode::UNSUPPORTED_SASL_MECHANISM, true));
    fixture.assert_failures(1);
    let client = fixture.connect();
    client.log_in().await;
    assert_eq!(client.0.max_frame_bytes(), usize::MAX);
    // Re-authentication is disabled, because sessions do not expire.
    let again = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    let response = client.call(1, &again).await;
    assert_eq!(response.error_code, ErrorCode::ILLEGAL_SASL_STATE);
    let auth_bytes = SecretBytes(Bytes::from_static(b"\0alice\0pencil"));
    let again = client.try_call(2, &SaslAuthenticateRequest { auth_bytes }).await;
    let (response, _) = again.expect("broker should respond");
    assert_eq!(response.error_code, ErrorCode::ILLEGAL_SASL_STATE);
    let expected = "SaslAuthenticate request received after successful authentication";
    assert_eq!(response.error_message.as_deref(), Some(expected));
    client.work().await.expect("request should be accepted");
}

#[tokio::test(start_paused = true)]
async fn old_clients_send_their_messages_without_headers() {
    let fixture = SaslFixture::new("").await;
    let client = fixture.connect();
    let handshake = SaslHandshakeRequest { mechanism: "PLAIN".to_owned() };
    client.call(0, &handshake).await;
    let (response, closes) = client
        .send(Bytes::from_static(b"\0alice\0pencil"))
        .await
        .expect("authentication should succeed");
    assert_eq!((response.as_deref(), closes), (Some(&b""[..]), false));
    client.work().await.expect("request should be accepted");
    let client = fixture.connect();
    client.call(0, &handshake).await;
    let (response, closes) =
        client.send(Bytes::from_static(b"\0alice\0pen")).await.expect("broker should respond");
    assert_eq!((response, closes), (None, true));
}

#[tokio::test(start_paused = true)]
async fn session_expires_without_reauthentication() {
    let fixture = SaslFixture::new("listener.name.clients.connections.max.reauth.ms=5000").await;
    let advance = |ms| fixture.clock.0.fetch_add(ms, Ordering::Relaxed);
    let client = fixture.connect();
    let response = client.log_in().await;
    assert_eq!(response.session_lifetime_ms, 5000);
    advance(4000);
    let response = client.log_in().await;
    assert_eq!((response.error_code, response.session_lifetime_ms), (ErrorCode::NONE, 5000));
    advance(4000);
    client.work().await.expect("request should be accepted");
    advance(4000);
    let error = client.work().await.expect_err("session should have expired");
    assert!(error.to_string().contains("session expired"), "{error}");
    // Re-authentication is allowed after expiry.
    let response = client.log_in().await;
    assert_eq!(response.error_code, ErrorCode::NONE);
    advance(2000);
    let (response, closes) =
        client.authenticate(Mechanism::Plain, "node", "n").await.expect("broker should respond");
    assert_eq!((response.error_code, closes), (ErrorCode::SASL_AUTHENTICATION_FAILED, true));
    let expected = "Cannot change principals during re-authentication from User.alice: User.node";
    assert_eq!(response.error_message.as_deref(), Some(expected));
}
