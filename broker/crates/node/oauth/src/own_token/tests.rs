use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicI64, Ordering};

use barnabas_runtime::network::{Dialer, PeerStream};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::Instant;

use super::*;

/// An in-memory OAuth server that returns a fixed response and records requests.
#[derive(Clone, Debug, Default)]
struct Server {
    response: Arc<Mutex<String>>,
    requests: Arc<Mutex<Vec<String>>>,
    /// The node's wall-clock offset in ms.
    forward_ms: Arc<AtomicI64>,
}

impl Server {
    fn set_response(&self, status: &str, body: &str) {
        let text = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        *self.response.lock().unwrap() = text;
    }

    /// Issues the same token for all subsequent requests.
    fn grant(&self, expires_s: i64) -> String {
        let claims = URL_SAFE_NO_PAD.encode(format!(r#"{{"exp": {expires_s}}}"#));
        let token = format!("e30.{claims}.AA");
        self.set_response("200 OK", &format!(r#"{{"access_token": "{token}"}}"#));
        token
    }
}

impl Dialer for Server {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        assert_eq!((host, port), ("localhost", 80));
        let (near, mut far) = tokio::io::duplex(1 << 10);
        let (response, requests) =
            (self.response.lock().unwrap().clone(), Arc::clone(&self.requests));
        tokio::spawn(async move {
            let mut request = Vec::new();
            while !request.ends_with(b"\r\n\r\ngrant_type=client_credentials&scope=kafka") {
                request.push(far.read_u8().await.unwrap());
            }
            requests.lock().unwrap().push(String::from_utf8(request).unwrap());
            // The client may disconnect early.
            let _ = far.write_all(response.as_bytes()).await;
        });
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

/// A clock that starts at the Unix epoch, with an adjustable wall-clock offset in ms.
#[derive(Debug)]
struct PausedClock(Instant, Arc<AtomicI64>);

impl Clock for PausedClock {
    fn wall_ms(&self) -> i64 {
        self.monotonic_ms() + self.1.load(Ordering::Relaxed)
    }

    fn monotonic_ms(&self) -> i64 {
        i64::try_from(self.0.elapsed().as_millis()).unwrap()
    }
}

fn tokens(server: &Server) -> (OwnTokens, Arc<IssuedToken>) {
    let url = Url::parse("http://localhost/token").unwrap();
    let (id, scope) = ("node".to_owned(), Some("kafka".to_owned()));
    let client = ClientCredentials { id, secret: Secret::new("hunter2"), scope };
    let renewal = TokenRenewal::new(Duration::from_millis(100), Duration::from_secs(10));
    let token = Arc::new(IssuedToken::new(url.to_string()));
    let endpoint = TokenEndpoint {
        url,
        client,
        renewal,
        tls: None,
        policy: IssuerPolicy::default(),
        token: Arc::clone(&token),
    };
    let machine = Machine {
        clock: Arc::new(PausedClock(Instant::now(), Arc::clone(&server.forward_ms))),
        dialer: Arc::new(server.clone()),
        ..Machine::real()
    };
    (OwnTokens::new(&[endpoint], &machine).unwrap(), token)
}

#[tokio::test(start_paused = true)]
async fn retries_until_token_is_issued_and_renews_before_expiry() {
    let server = Server::default();
    server.set_response("503 Service Unavailable", "");
    let (mut tokens, token) = tokens(&server);
    // The failure does not block startup.
    tokens.fetch_initial().await;
    let running = tokio::spawn(tokens.run());
    sleep(Duration::from_secs(60)).await;
    assert!(token.get().is_err());
    let first = server.grant(1000);
    sleep(Duration::from_secs(11)).await;
    assert!(token.get().unwrap().is(&first));
    // The token arrived at 60 to 70 s, so 80% of its lifetime has elapsed at 812 to 814 s.
    let second = server.grant(100_000);
    sleep(Duration::from_secs(730)).await;
    assert!(token.get().unwrap().is(&first));
    sleep(Duration::from_secs(20)).await;
    assert!(token.get().unwrap().is(&second));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn renews_token_after_clock_jump() {
    let server = Server::default();
    let first = server.grant(1_000_000);
    let (mut tokens, token) = tokens(&server);
    tokens.fetch_initial().await;
    let running = tokio::spawn(tokens.run());
    let second = server.grant(2_000_000);
    sleep(Duration::from_secs(60)).await;
    assert!(token.get().unwrap().is(&first));
    server.forward_ms.store(999_000_000, Ordering::Relaxed);
    sleep(Duration::from_secs(11)).await;
    assert!(token.get().unwrap().is(&second));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn failed_renewal_keeps_token_and_leaks_no_secret() {
    let server = Server::default();
    let old = server.grant(1000);
    let (mut tokens, token) = tokens(&server);
    tokens.fetch_initial().await;
    let big = "a".repeat(RESPONSE_BYTES_MAX + 1);
    let failures = [
        ("401 Unauthorized", "", "check the address, the client id"),
        ("302 Found", "", "302"),
        ("503 Service Unavailable", "", "503"),
        ("200 OK", r#"{"access_token": "opaque"}"#, "invalid token"),
        ("200 OK", &big, "longer than"),
    ];
    for (status, body, reason) in failures {
        server.set_response(status, body);
        let renewer = &mut tokens.0[0];
        renewer.renew().await;
        let failure = renewer.failure.clone().expect(status);
        assert!(failure.contains(reason), "{failure}");
        assert!(!failure.contains("hunter2") && !failure.contains("opaque"), "{failure}");
        assert!(token.get().unwrap().is(&old));
    }
    let requests = server.requests.lock().unwrap();
    assert!(requests[0].starts_with("POST /token HTTP/1.1\r\n"), "{requests:?}");
    assert!(requests[0].contains("authorization: Basic bm9kZTpodW50ZXIy\r\n"), "{requests:?}");
}
