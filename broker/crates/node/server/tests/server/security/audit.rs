//! Audit logging of failed authentication and TLS handshakes.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use barnabas_security::sasl::Mechanism;
use barnabas_server::Node;
use barnabas_wire::ErrorCode;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::timeout;

use super::sasl::SaslFixture;
use crate::connection::encryption;
use crate::support::{Log, listen_with_tls, parts, until};

const TIMEOUT: Duration = Duration::from_secs(20);
const GUESSES: usize = 50;

fn audited(log: &Log, message: &str) -> Vec<String> {
    let lines = log.lines("barnabas_server::audit").into_iter();
    lines.filter(|line| line.contains(message)).collect()
}

async fn guess(fixture: &SaslFixture) {
    let client = fixture.connect();
    let (response, _) = client
        .authenticate(Mechanism::Plain, "alice", "a guess")
        .await
        .expect("broker should respond");
    assert_eq!(response.error_code, ErrorCode::SASL_AUTHENTICATION_FAILED);
}

#[tokio::test(start_paused = true)]
async fn audits_failed_authentication_with_rate_limit() {
    let log = Log::start();
    let fixture = SaslFixture::new("").await;
    let failures = || audited(&log, "authentication failed");
    guess(&fixture).await;
    let first = failures();
    assert_eq!(first.len(), 1);
    for part in ["10.0.0.9", "CLIENTS", "Invalid username or password", "left_out=0 "] {
        assert!(first[0].contains(part), "{part}: {first:?}");
    }
    for _ in 1..GUESSES {
        guess(&fixture).await;
    }
    let logged = failures().len();
    assert!(logged < GUESSES / 2, "{logged} lines");
    fixture.clock.0.fetch_add(10_000, Ordering::Relaxed);
    guess(&fixture).await;
    let all = failures();
    assert_eq!(all.len(), logged + 1);
    assert!(all[logged].contains(&format!("left_out={} ", GUESSES - logged)), "{all:?}");
    let secrets = ["a guess", "alice"];
    assert!(!all.iter().any(|line| secrets.iter().any(|it| line.contains(it))), "{all:?}");
}

/// Sends bytes to a listener and waits until the broker has closed the connection.
async fn send(node: &Node, address: SocketAddr, bytes: &[u8]) {
    let mut client = TcpStream::connect(address).await.unwrap();
    client.write_all(bytes).await.unwrap();
    client.shutdown().await.unwrap();
    let mut rest = Vec::new();
    let hung_up = client.read_to_end(&mut rest);
    timeout(TIMEOUT, hung_up).await.expect("broker should disconnect").unwrap();
    drop(client);
    until("the disconnect", async || node.connections.gate.connections() == 0).await;
}

#[tokio::test]
async fn audits_plaintext_client_but_not_probe() {
    let log = Log::start();
    let node = Arc::new(Node::new(parts()));
    let stop = watch::Sender::new(false);
    let address = listen_with_tls(&node, encryption(false), &stop);
    let failures = || audited(&log, "no TLS with a client");
    send(&node, address, &[]).await;
    assert_eq!(failures(), [""; 0]);
    // A request of a client that is configured to use plaintext.
    let request = [0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 1, 0, 0];
    send(&node, address, &request).await;
    let first = failures();
    assert_eq!(first.len(), 1);
    assert!(first[0].contains("127.0.0.1") && first[0].contains("PLAINTEXT"), "{first:?}");
    for _ in 1..GUESSES {
        send(&node, address, &request).await;
    }
    assert!(failures().len() < GUESSES / 2, "{:?}", failures());
}
