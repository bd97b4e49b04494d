//! An HTTPS identity provider with a JWKS endpoint and the client credentials grant.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use barnabas_testkit::clients::token::Issuer;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::now_ms;
use barnabas_testkit::pki::{Ca, Subject};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};
use tempfile::TempDir;

/// The ID and secret of the only client, and the subject of its tokens.
const CLIENT: &str = "orders-app:CLIENT_SECRET";
const SUBJECT: &str = "0b1f3c9e-52a7-4c1d-9e55-7f0a6d2b8c41";
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// Serves requests until dropped. Each provider has its own CA and signing key.
pub(crate) struct Provider {
    state: Arc<State>,
    dir: TempDir,
}

struct State {
    address: SocketAddr,
    issuer: Issuer,
    tls: Arc<ServerConfig>,
    is_stopped: AtomicBool,
    saw_broker_credentials: AtomicBool,
}

impl Provider {
    /// Listens on a free port of `host`.
    pub(crate) fn start(host: Ipv4Addr) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        Ca::create(dir.path())?.issue(&Subject {
            file: "server",
            common_name: "provider",
            organization: None,
            names: &[],
            addresses: &[host],
        })?;
        let pem = dir.path().join("server.pem");
        let chain = vec![CertificateDer::from_pem_file(&pem)?];
        let tls = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, PrivateKeyDer::from_pem_file(&pem)?)?;
        let listener = TcpListener::bind((host, 0))?;
        let state = Arc::new(State {
            address: listener.local_addr()?,
            issuer: Issuer::new()?,
            tls: Arc::new(tls),
            is_stopped: AtomicBool::new(false),
            saw_broker_credentials: AtomicBool::new(false),
        });
        let provider = Self { state: Arc::clone(&state), dir };
        thread::spawn(move || {
            for client in listener.incoming().map_while(io::Result::ok) {
                if state.is_stopped.load(Ordering::Relaxed) {
                    return;
                }
                // Clients that do not trust the CA abort the handshake.
                let _served = state.serve(client);
            }
        });
        Ok(provider)
    }

    pub(crate) fn origin(&self) -> String {
        format!("https://{}", self.state.address)
    }

    pub(crate) fn ca_file(&self) -> PathBuf {
        self.dir.path().join("ca.crt")
    }

    /// The JSON Web Key Set.
    pub(crate) fn keys(&self) -> String {
        self.state.issuer.keys()
    }

    /// Signs the client's claims, with those in `overrides` replaced.
    pub(crate) fn token(&self, overrides: &Value) -> Result<String> {
        self.state.token(overrides)
    }

    /// Whether a JWKS request had an `Authorization` header.
    pub(crate) fn saw_broker_credentials(&self) -> bool {
        self.state.saw_broker_credentials.load(Ordering::Relaxed)
    }
}

impl Drop for Provider {
    fn drop(&mut self) {
        self.state.is_stopped.store(true, Ordering::Relaxed);
        // Wake the accept loop so that it checks the flag.
        let _woken = TcpStream::connect(self.state.address);
    }
}

impl State {
    fn token(&self, overrides: &Value) -> Result<String> {
        let now = now_ms() / 1000;
        let mut claims = json!({
            "iss": format!("https://{}/realms/shop", self.address), "sub": SUBJECT,
            "aud": ["kafka-events", "account"], "iat": now, "exp": now + 600,
        });
        for (name, value) in overrides.as_object().into_iter().flatten() {
            claims[name] = value.clone();
        }
        self.issuer.sign(&claims)
    }

    fn serve(&self, client: TcpStream) -> Result<()> {
        client.set_read_timeout(Some(READ_TIMEOUT))?;
        let mut stream = StreamOwned::new(ServerConnection::new(Arc::clone(&self.tls))?, client);
        let mut reader = BufReader::new(&mut stream);
        let lines = reader.by_ref().lines().map_while(io::Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let header = |name: &str| {
            let mut headers = head.iter().filter_map(|line| line.split_once(": "));
            headers.find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, value)| value)
        };
        let mut form = String::new();
        reader.take(header("content-length").unwrap_or("0").parse()?).read_to_string(&mut form)?;
        let path = head.first().and_then(|line| line.split(' ').nth(1)).unwrap_or_default();
        let authorization = header("authorization");
        let is_granted = form.contains("grant_type=client_credentials")
            && authorization == Some(format!("Basic {}", STANDARD.encode(CLIENT)).as_str());
        let (status, body) = if path.ends_with("/certs") {
            self.saw_broker_credentials.fetch_or(authorization.is_some(), Ordering::Relaxed);
            ("200 OK", self.issuer.keys())
        } else if path.ends_with("/token") && is_granted {
            let token = self.token(&Value::Null)?;
            ("200 OK", json!({"access_token": token, "token_type": "Bearer"}).to_string())
        } else {
            ("401 Unauthorized", json!({"error": "invalid_client"}).to_string())
        };
        write!(
            stream,
            "HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n\
             Connection: close\r\n\r\n{body}",
            body.len()
        )?;
        stream.conn.send_close_notify();
        Ok(stream.flush()?)
    }
}
