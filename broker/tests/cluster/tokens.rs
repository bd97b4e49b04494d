//! OAUTHBEARER authentication between nodes.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use std::{fs, thread};

use barnabas_wire::ErrorCode;
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rcgen::{KeyPair, PKCS_ED25519, SigningKey};
use tempfile::TempDir;

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::eventually;

/// The lifetime of a file-based token, in seconds.
const LIFETIME_S: u64 = 6;
/// The body of a token request.
const FORM: &[u8] = b"\r\n\r\ngrant_type=client_credentials";

/// A local issuer that signs tokens and serves its JWKS.
struct Issuer {
    key: KeyPair,
    /// The JWKS response.
    published: Arc<Mutex<String>>,
    /// The token response.
    granted: Arc<Mutex<String>>,
    port: u16,
}

impl Issuer {
    fn new() -> Self {
        let socket = TcpListener::bind("127.0.0.1:0").expect("bind should succeed");
        let port = socket.local_addr().expect("socket should be bound").port();
        let published: Arc<Mutex<String>> = Arc::default();
        let granted: Arc<Mutex<String>> = Arc::default();
        let (keys, token) = (Arc::clone(&published), Arc::clone(&granted));
        // The thread runs until the process exits.
        thread::spawn(move || {
            for stream in socket.incoming() {
                let Ok(mut stream) = stream else { return };
                let mut request = Vec::new();
                let mut byte = [0];
                let (mut end, mut response) = (b"\r\n\r\n".as_slice(), &keys);
                while !request.ends_with(end) && stream.read_exact(&mut byte).is_ok() {
                    request.push(byte[0]);
                    if request == b"POST /token " {
                        (end, response) = (FORM, &token);
                    }
                }
                let response = response.lock().expect("lock should not be poisoned").clone();
                let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", response.len());
                // The node may have exited.
                let _ = stream.write_all((head + &response).as_bytes());
            }
        });
        let mut issuer = Self { key: new_key(), published, granted, port };
        issuer.replace_key();
        issuer
    }

    /// Rotates the signing key. The previous key stays published, so its tokens remain valid.
    fn replace_key(&mut self) {
        let old = std::mem::replace(&mut self.key, new_key());
        let keys = [&old, &self.key].map(|key| {
            let x = URL_SAFE_NO_PAD.encode(key.public_key_raw());
            format!(r#"{{"kty": "OKP", "crv": "Ed25519", "kid": "{}", "x": "{x}"}}"#, id(key))
        });
        let keys = format!(r#"{{"keys": [{}]}}"#, keys.join(", "));
        *self.published.lock().expect("lock should not be poisoned") = keys;
    }

    /// Replaces the token file atomically, as Kubernetes does.
    fn write_token(&self, file: &Path) {
        let new = file.with_extension("new");
        fs::write(&new, self.token(LIFETIME_S) + "\n").expect("path should be writable");
        fs::rename(new, file).expect("rename should succeed");
    }

    fn token(&self, lifetime_s: u64) -> String {
        let now = SystemTime::now()
            .duration_since(UNIX_EPOCH)
            .expect("clock should be after the Unix epoch")
            .as_secs();
        let header = format!(r#"{{"alg": "EdDSA", "kid": "{}"}}"#, id(&self.key));
        let claims = format!(
            r#"{{"iss": "i", "sub": "node", "aud": ["kafka"], "iat": {now}, "exp": {}}}"#,
            now + lifetime_s
        );
        let signed =
            format!("{}.{}", URL_SAFE_NO_PAD.encode(header), URL_SAFE_NO_PAD.encode(claims));
        let signature = self.key.sign(signed.as_bytes()).expect("signing should succeed");
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
    }

    /// Settings for nodes that authenticate with this issuer's tokens, obtained from the URL
    /// `token`.
    fn settings(&self, token: &str) -> String {
        let url = format!("http://127.0.0.1:{}/keys", self.port);
        format!(
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT\n\
             sasl.enabled.mechanisms=OAUTHBEARER\n\
             sasl.mechanism.controller.protocol=OAUTHBEARER\n\
             sasl.oauthbearer.jwks.endpoint.url={url}\n\
             org.apache.kafka.sasl.oauthbearer.allowed.urls={url},{token}\n\
             sasl.oauthbearer.expected.issuer=i\n\
             sasl.oauthbearer.expected.audience=kafka\n\
             sasl.oauthbearer.clock.skew.seconds=0\n\
             sasl.oauthbearer.token.endpoint.url={token}\n"
        )
    }
}

fn id(key: &KeyPair) -> String {
    URL_SAFE_NO_PAD.encode(&key.public_key_raw()[..6])
}

fn new_key() -> KeyPair {
    KeyPair::generate_for(&PKCS_ED25519).expect("key generation should succeed")
}

#[test]
fn cluster_survives_token_and_key_rotation() {
    let dir = TempDir::new().expect("temp dir should be created");
    let file = dir.path().join("token");
    let mut issuer = Issuer::new();
    issuer.write_token(&file);
    let settings = issuer.settings(&format!("file://{}", file.display()));
    thread::scope(|scope| {
        // The issuer stops when this end is dropped, and replaces its key on each message.
        let (replace_key, receiver) = channel::<()>();
        let token = file.as_path();
        scope.spawn(move || {
            loop {
                match receiver.recv_timeout(Duration::from_secs(1)) {
                    Ok(()) => issuer.replace_key(),
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return,
                }
                issuer.write_token(token);
            }
        });
        let nodes = TestCluster::start(&settings);
        for phase in ["before", "after"] {
            let started = Instant::now();
            let mut number = 0;
            while started.elapsed() < Duration::from_secs(LIFETIME_S + 2) {
                let name = format!("{phase}-{number}");
                assert_eq!(nodes.client(number % 3).create(&name), ErrorCode::NONE, "{name}");
                number += 1;
                thread::sleep(Duration::from_millis(500));
            }
            replace_key.send(()).expect("issuer thread should be running");
        }
        let mut client = nodes.client(0);
        eventually(TIMEOUT, || client.brokers() == 3);
    });
}

#[test]
fn nodes_wait_for_late_oauth_server() {
    let issuer = Issuer::new();
    let response = format!(r#"{{"access_token": "{}"}}"#, issuer.token(600));
    let granted = Arc::clone(&issuer.granted);
    thread::spawn(move || {
        // Longer than `initial.broker.registration.timeout.ms`.
        thread::sleep(Duration::from_secs(6));
        *granted.lock().expect("lock should not be poisoned") = response;
    });
    let nodes = TestCluster::start(&format!(
        "{}initial.broker.registration.timeout.ms=5000\n\
         sasl.login.retry.backoff.max.ms=200\n\
         sasl.oauthbearer.client.credentials.client.id=node\n\
         sasl.oauthbearer.client.credentials.client.secret=hunter2\n",
        issuer.settings(&format!("http://127.0.0.1:{}/token", issuer.port))
    ));
    let mut client = nodes.client(0);
    assert_eq!(client.create("a"), ErrorCode::NONE);
    eventually(TIMEOUT, || client.brokers() == 3);
}
