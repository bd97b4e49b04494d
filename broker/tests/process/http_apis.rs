//! The HTTP listeners: `dev --registry`, TLS and principals.

mod console;
mod produce;
mod revocation;

use std::fs;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use barnabas_runtime::network::{Dialer, TcpDialer};
use barnabas_tls::{TlsConnector, TlsDialer, TlsSettings};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use rcgen::{KeyPair, PKCS_ED25519, SigningKey};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{sleep, timeout};

use crate::support::http;
use crate::support::ports::reserved_address;
use crate::support::process::{CLUSTER, PROBES, Process, broker};
use crate::support::tls::write_certificates;
use crate::{expect_failure, output, properties};

const SUBJECT: &str = "/subjects/t-value/versions";

/// Returns `None` without an HTTP response.
async fn status(dialer: &dyn Dialer, to: SocketAddr, path: &str, header: &str) -> Option<u16> {
    send(dialer, to, &format!("GET {path} HTTP/1.1\r\n{header}\r\n\r\n")).await
}

async fn send(dialer: &dyn Dialer, to: SocketAddr, request: &str) -> Option<u16> {
    let mut stream = dialer.dial("127.0.0.1", to.port()).await.ok()?;
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut line = [0; 12];
    stream.read_exact(&mut line).await.ok()?;
    str::from_utf8(&line).ok()?.strip_prefix("HTTP/1.1 ")?.parse().ok()
}

#[tokio::test]
async fn dev_serves_both_apis_but_not_to_web_pages() {
    let dir = TempDir::new().unwrap();
    let [registry, proxy] = [(); 2].map(|()| reserved_address());
    let [registry_port, rest_port] = [registry, proxy].map(|it| it.port().to_string());
    let flags = ["--registry", "--registry-port", &registry_port, "--rest-port", &rest_port];
    let mut dev =
        Process::dev_as(&mut broker(&[]), dir.path(), &[&PROBES[..], &flags].concat(), &[]);
    for (to, path) in [(registry, "/subjects"), (proxy, "/topics")] {
        assert_eq!(status(&TcpDialer, to, path, "Host: localhost").await, Some(200));
        assert!(http::get(to, "/openapi.json").contains(&format!("\"{path}\":")));
        for header in ["Host: page.example", "Origin: http://page.example"] {
            assert_eq!(status(&TcpDialer, to, path, header).await, Some(403), "{header}");
        }
    }
    for (path, body) in [("/topics/t", r#"{"records":[{},{}]}"#), ("/consumers/g", "{}")] {
        let request = format!(
            "POST {path} HTTP/1.1\r\nContent-Type: application/vnd.kafka.v2+json\r\n\
             Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        assert_eq!(send(&TcpDialer, proxy, &request).await, Some(200), "{path}");
    }
    assert!(http::get(proxy, "/topics/t/partitions/0/records?count=1").contains(r#""offset":0"#));
    let metrics = dev.get("/metrics");
    for line in [
        r#"barnabas_http_requests_total{api="rest-proxy",method="GET",status="403"} 2"#,
        "barnabas_rest_proxy_produced_records_total 2",
        "barnabas_rest_proxy_consumed_records_total 1",
        "barnabas_rest_proxy_consumer_instances 1",
    ] {
        assert!(metrics.lines().any(|it| it == line), "{line}");
    }
    assert_eq!(dev.terminate(), Some(0));
}

#[tokio::test]
async fn open_api_accepts_advertised_hosts() {
    let (dir, to) = (TempDir::new().unwrap(), reserved_address());
    let settings = [
        "listeners=PLAINTEXT://127.0.0.1:0,OUT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
        "advertised.listeners=PLAINTEXT://127.0.0.1:0,OUT://Kafka.test:9092",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        &format!("rest.proxy.listener=PLAINTEXT://{to}"),
    ];
    let _dev = Process::dev_with(dir.path(), &settings);
    for (host, expected) in [("kafka.test:8082", 200), ("kafka", 200), ("page.test", 403)] {
        let header = format!("Host: {host}");
        assert_eq!(status(&TcpDialer, to, "/topics", &header).await, Some(expected), "{host}");
    }
}

#[test]
fn reports_port_in_use() {
    let (dir, taken) = (TempDir::new().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
    let setting = format!("rest.proxy.listener=PLAINTEXT://{}", taken.local_addr().unwrap());
    let config = properties(dir.path(), &setting);
    let error = expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]);
    assert!(error.contains("change rest.proxy.listener"), "{error}");
}

#[test]
fn rejects_invalid_console_before_joining_cluster() {
    // The other voter never responds, so the node cannot register.
    let (dir, voter) = (TempDir::new().unwrap(), TcpListener::bind("127.0.0.1:0").unwrap());
    write_certificates(dir.path(), "app");
    fs::write(dir.path().join("short"), "key").unwrap();
    for (key, action, expected) in [
        ("absent", "produce", "cannot read console.session.key.file"),
        ("short", "produce", "shorter than 32 bytes"),
        ("app.pem", "delete", "unknown action delete"),
    ] {
        let settings = format!(
            "listeners=PLAINTEXT://127.0.0.1:0,SASL_SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
             listener.security.protocol.map=\
             PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT\n\
             sasl.enabled.mechanisms=SCRAM-SHA-512\nssl.keystore.location={0}/app.pem\n\
             controller.quorum.voters=1@127.0.0.1:0,2@{1}\nconsole.listener=SASL_SSL://{2}\n\
             console.session.key.file={0}/{key}\nconsole.actions={action}",
            dir.path().display(),
            voter.local_addr().unwrap(),
            reserved_address()
        );
        let config = properties(dir.path(), &settings);
        let error = expect_failure(&["run", "--config", &config, "--cluster-id", CLUSTER]);
        assert!(error.contains(expected), "{error}");
    }
}

#[tokio::test]
async fn maps_client_certificate_to_principal() {
    let dir = TempDir::new().unwrap();
    let settings = "ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/U";
    let (mut dev, to) = start_secured(dir.path(), "SSL", settings);
    assert_eq!(status(&tls(dir.path(), true), to, SUBJECT, "Host: a.example").await, Some(403));
    assert_eq!(status(&tls(dir.path(), false), to, SUBJECT, "Host: a").await, None);
    assert_eq!(status(&TcpDialer, to, SUBJECT, "Host: a").await, None);
    assert_eq!(dev.terminate(), Some(0));
    let log = fs::read_to_string(dir.path().join("log")).unwrap();
    assert!(log.contains("User:APP"), "{log}");
}

#[tokio::test]
async fn reloads_certificate_and_trust_store() {
    let dir = TempDir::new().unwrap();
    let (_dev, to) = start_secured(dir.path(), "SSL", "ssl.client.auth=required");
    let old = tls(dir.path(), true);
    assert_eq!(status(&old, to, SUBJECT, "Host: a").await, Some(403));
    write_certificates(dir.path(), "app");
    let new = tls(dir.path(), true);
    let reloaded = async {
        while status(&new, to, SUBJECT, "Host: a").await != Some(403) {
            sleep(Duration::from_millis(200)).await;
        }
    };
    timeout(Duration::from_secs(60), reloaded).await.unwrap();
    assert_eq!(status(&old, to, SUBJECT, "Host: a").await, None);
}

#[tokio::test]
async fn authenticates_scram_users_and_tokens() {
    let (dir, key) = (TempDir::new().unwrap(), KeyPair::generate_for(&PKCS_ED25519).unwrap());
    let (jwks, x) = (dir.path().join("jwks"), URL_SAFE_NO_PAD.encode(key.public_key_raw()));
    fs::write(&jwks, format!(r#"{{"keys":[{{"kty":"OKP","crv":"Ed25519","x":"{x}"}}]}}"#)).unwrap();
    let (config, user) = (properties(dir.path(), ""), "SCRAM-SHA-512=[name=ann,password=s3cret]");
    assert!(output(&["format", "-c", &config, "-t", CLUSTER, "-S", user]).status.success());
    let settings = format!(
        "sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\n\
         sasl.oauthbearer.jwks.endpoint.url=file://{}\n\
         sasl.oauthbearer.expected.issuer=i\n\
         barnabas.sasl.oauthbearer.principal.prefix=sso:",
        jwks.display()
    );
    let (mut dev, to) = start_secured(dir.path(), "SASL_SSL", &settings);
    let bearer = |expiry: u64| {
        let claims = format!(r#"{{"iss":"i","sub":"bob","iat":0,"exp":{expiry}}}"#);
        let signed = [r#"{"alg":"EdDSA"}"#, &claims].map(|it| URL_SAFE_NO_PAD.encode(it)).join(".");
        format!("Bearer {signed}.{}", URL_SAFE_NO_PAD.encode(key.sign(signed.as_bytes()).unwrap()))
    };
    let basic = |credentials| format!("Basic {}", STANDARD.encode(credentials));
    let (dialer, now) = (tls(dir.path(), false), UNIX_EPOCH.elapsed().unwrap().as_secs());
    for (credentials, expected) in [
        (basic("ann:s3cret"), 403),
        (basic("ann:s3cret2"), 401),
        (bearer(now + 3600), 403),
        (bearer(now - 3600), 401),
    ] {
        let header = format!("Authorization: {credentials}");
        assert_eq!(status(&dialer, to, SUBJECT, &header).await, Some(expected), "{header}");
    }
    assert_eq!(dev.terminate(), Some(0));
    let log = fs::read_to_string(dir.path().join("log")).unwrap();
    for expected in ["User:ann", "User:sso:bob", "it has expired"] {
        assert!(log.contains(expected) && !log.contains("s3cret"), "{expected}: {log}");
    }
}

/// Starts a registry whose clients have no ACLs. The broker logs to the file `log`.
fn start_secured(dir: &Path, protocol: &str, settings: &str) -> (Process, SocketAddr) {
    write_certificates(dir, "app");
    start_with_certificates(dir, protocol, settings)
}

fn start_with_certificates(dir: &Path, protocol: &str, settings: &str) -> (Process, SocketAddr) {
    let address = reserved_address();
    let settings = format!(
        "listeners=PLAINTEXT://127.0.0.1:0,{protocol}://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
         listener.security.protocol.map=\
         PLAINTEXT:PLAINTEXT,{protocol}:{protocol},CONTROLLER:PLAINTEXT\n\
         schema.registry.listener={protocol}://{address}\n\
         ssl.keystore.location={0}/app.pem\nssl.truststore.location={0}/ca.pem\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         super.users=User:ANONYMOUS\n{settings}",
        dir.display()
    );
    let overrides: Vec<&str> = settings.lines().collect();
    (Process::dev_logging(&dir.join("data"), &overrides, &dir.join("log")), address)
}

fn tls(dir: &Path, has_certificate: bool) -> TlsDialer {
    let settings = TlsSettings::read(|name| {
        let file = match name {
            "ssl.truststore.location" => "ca.pem",
            "ssl.keystore.location" if has_certificate => "app.pem",
            _ => return None,
        };
        Some(dir.join(file).display().to_string())
    });
    let connector = settings.and_then(TlsConnector::new).expect("TLS settings should be valid");
    TlsDialer::new(Arc::new(TcpDialer), Arc::new(connector))
}
