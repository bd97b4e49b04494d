//! A listener with in-memory connections, users and API.

use std::fmt::Display;
use std::num::NonZeroU32;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use barnabas_net::{
    AddressLimits, BusyTime, Closer, ConnectionContext, ConnectionLimits, Connections, Limits,
    ListenerRole,
};
use barnabas_runtime::cpu::CpuPool;
use barnabas_security::sasl::{InvalidToken, Mechanism, ScramCredential, ScramMechanism, Secret};
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::sync::watch;

use crate::*;

pub(super) const LIMITS: HttpLimits = HttpLimits {
    max_connections: 3,
    max_request_bytes: 100_000,
    max_buffered_bytes: 1 << 20,
    idle_timeout: Duration::from_secs(120),
    transfer_timeout: Duration::from_secs(30),
};
pub(super) const FAILURE_DELAY: Duration = Duration::from_millis(100);

#[derive(Debug)]
struct FakeBroker {
    mechanisms: Option<&'static [Mechanism]>,
    plain: Secret,
    scram: Mutex<Option<ScramCredential>>,
    throttles: Arc<Throttles>,
    events: Mutex<Vec<String>>,
    transfer: Mutex<Transfer>,
    meter: Arc<()>,
}

pub(super) struct Server {
    broker: Arc<FakeBroker>,
    pub listener: Arc<HttpListener>,
    pub stop: watch::Sender<bool>,
}

pub(super) struct Client(pub DuplexStream);

pub(super) struct Reply {
    pub status: u16,
    pub head: String,
    pub body: String,
}

impl Server {
    pub(super) fn new(mechanisms: Option<&'static [Mechanism]>) -> Self {
        let throttles = Arc::<Throttles>::default();
        let broker = Arc::new(FakeBroker {
            mechanisms,
            plain: Secret::new("pä:ss"),
            scram: Mutex::default(),
            throttles: throttles.clone(),
            events: Mutex::default(),
            transfer: Mutex::default(),
            meter: Arc::default(),
        });
        let listener = HttpListener::new(
            Arc::new(ApiService::new(broker.clone(), broker.clone(), throttles, LIMITS)),
            broker.clone(),
            broker.clone(),
            vec!["*.svc".to_owned()],
            Arc::new(Connections::new(Limits::default(), ConnectionLimits::default())),
            CpuPool::default(),
        );
        Self { broker, listener, stop: watch::Sender::new(false) }
    }

    /// Whether a connection or a request has a meter.
    pub(super) fn is_metering(&self) -> bool {
        Arc::strong_count(&self.broker.meter) > 1
    }

    /// Sets or deletes the SCRAM-SHA-512 password of `alice`.
    pub(super) fn set_password(&self, password: Option<&str>) {
        let derive =
            |it| ScramCredential::new(ScramMechanism::Sha512, it, b"salt", NonZeroU32::MIN);
        *self.broker.scram.lock().unwrap() = password.map(derive);
    }

    pub(super) fn stall_hashing(&self) {
        self.listener.authenticator.passwords.stall();
    }

    /// The transfer of the latest request with the query `watch`.
    pub(super) fn transfer(&self) -> Transfer {
        std::mem::take(&mut *self.broker.transfer.lock().unwrap())
    }

    pub(super) fn events(&self) -> Vec<String> {
        self.broker.events.lock().unwrap().clone()
    }

    /// Connects as if with a client certificate for `subject`.
    pub(super) fn connect(&self, subject: &str) -> Client {
        let (client, server) = tokio::io::duplex(4096);
        let context = ConnectionContext {
            listener: "test".into(),
            role: ListenerRole::Broker,
            is_internal: false,
            address_limits: AddressLimits::default(),
            peer: ([127, 0, 0, 1], 1).into(),
            is_encrypted: false,
            principal: Principal::user(subject),
            certificate: None,
            closer: Closer::default(),
            software: OnceLock::new(),
            busy: BusyTime::default(),
        };
        let stop = self.stop.subscribe();
        tokio::spawn(self.listener.clone().serve(Box::new(server), context, None, stop));
        Client(client)
    }
}

impl Client {
    pub(super) async fn send(&mut self, request: &str, headers: &[&str], body: &str) {
        let headers = [headers, &["", ""]].concat().join("\r\n");
        let text = format!("{request} HTTP/1.1\r\n{headers}{body}");
        self.0.write_all(text.as_bytes()).await.unwrap();
    }

    pub(super) async fn call(&mut self, request: &str, headers: &[&str], body: &str) -> Reply {
        self.send(request, headers, body).await;
        self.reply().await
    }

    pub(super) async fn get(&mut self, headers: &[&str]) -> Reply {
        self.call("GET /", headers, "").await
    }

    pub(super) async fn reply(&mut self) -> Reply {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            head.push(self.0.read_u8().await.unwrap().into());
        }
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
        self.0.read_exact(&mut body).await.unwrap();
        Reply { status: head[9..12].parse().unwrap(), head, body: String::from_utf8(body).unwrap() }
    }

    /// Returns how long it takes until the server closes the connection.
    pub(super) async fn closed(&mut self) -> Duration {
        let start = tokio::time::Instant::now();
        self.0.read_to_end(&mut Vec::new()).await.unwrap();
        start.elapsed()
    }
}

impl Api for FakeBroker {
    fn handle(&self, caller: Caller, request: ApiRequest) -> BoxFuture<'_, ApiResponse> {
        Box::pin(async move {
            assert!(request.header(header::AUTHORIZATION).is_none() && !request.is_forwarded);
            if request.query == "watch" {
                *self.transfer.lock().unwrap() = request.transfer.clone();
            }
            match request.path.as_str() {
                "/large" => return ApiResponse::ok("text/plain", vec![b'x'; 1 << 20]),
                "/throttle" => {
                    self.throttles.extend(caller.principal(), Duration::from_millis(2500));
                }
                "/slow" => {
                    tokio::time::sleep(LIMITS.idle_timeout * 2).await;
                    let event = format!("abandoned: {}", request.is_abandoned());
                    self.events.lock().unwrap().push(event);
                }
                _ => {}
            }
            let name = caller.principal().name().as_bytes();
            ApiResponse::ok("text/plain", [name, request.query.as_bytes(), &request.body].concat())
        })
    }

    fn openapi(&self) -> &'static str {
        "{}"
    }
}

impl AccessControl for FakeBroker {
    fn allows(&self, _: &Caller, _: Operation, _: Resource<'_>) -> bool {
        true
    }

    fn meter(&self, _: &ConnectionContext) -> Arc<dyn ConnectionMeter> {
        self.meter.clone()
    }
}

impl UserStore for FakeBroker {
    fn mechanisms(&self, _: bool) -> Option<&[Mechanism]> {
        self.mechanisms
    }

    fn password(&self, user: &str) -> Option<&Secret> {
        (user == "bob").then_some(&self.plain)
    }

    fn credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let is_known = (mechanism, user) == (ScramMechanism::Sha512, "alice");
        self.scram.lock().unwrap().clone().filter(|_| is_known)
    }

    fn token_user(&self, token: &str) -> Result<Principal, InvalidToken> {
        token.strip_prefix("valid.").map(Principal::user).ok_or(InvalidToken::Expired)
    }

    fn check_token_user(&self, _: &str) -> Result<(), InvalidToken> {
        Ok(())
    }

    fn failure_delay(&self) -> Duration {
        FAILURE_DELAY
    }
}

impl ListenerEvents for FakeBroker {
    fn connection_rejected(&self, _: &ConnectionContext, reason: &dyn Display) {
        self.events.lock().unwrap().push(reason.to_string());
    }

    fn authentication_failed(&self, _: &ConnectionContext, reason: &dyn Display) {
        self.events.lock().unwrap().push(reason.to_string());
    }

    fn request_completed(&self, _: &Method, _: StatusCode, _: Duration) {}
}
