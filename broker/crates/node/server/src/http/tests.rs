use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::{Arc, Mutex, mpsc};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Notify, watch};

use super::*;

#[derive(Default)]
struct Node {
    health: Health,
}

impl HttpServer for Node {
    fn health(&self) -> &Health {
        &self.health
    }

    fn metrics(&self) -> String {
        "up 1\n".to_owned()
    }
}

async fn get(address: SocketAddr, path: &str) -> String {
    send(address, "GET", path).await
}

async fn send(address: SocketAddr, method: &str, path: &str) -> String {
    let mut stream = TcpStream::connect(address).await.expect("client should connect");
    let request = format!("{method} {path} HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.expect("request should be sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).await.expect("server should respond");
    response
}

#[tokio::test]
async fn serves_probes_and_metrics_until_stopped() {
    let node = Arc::new(Node::default());
    let (stop, stopped) = watch::channel(false);
    let any = SocketAddr::from((Ipv6Addr::UNSPECIFIED, 0));
    let server = serve(any, Arc::clone(&node) as Arc<dyn HttpServer>, stopped).await;
    let (address, served) = server.expect("server should bind");
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, address.port()));
    let served = tokio::spawn(served);

    assert!(get(address, "/livez").await.starts_with("HTTP/1.1 200"));
    node.health.set(BrokerState::Starting);
    let starting = get(address, "/readyz").await;
    assert!(starting.starts_with("HTTP/1.1 503"), "{starting}");
    assert!(starting.contains("loading logs"), "{starting}");
    node.health.set(BrokerState::Running);
    assert!(get(address, "/readyz").await.starts_with("HTTP/1.1 200"));
    node.health.set_fenced(true);
    let fenced = get(address, "/readyz").await;
    assert!(fenced.starts_with("HTTP/1.1 503") && fenced.contains("fenced"), "{fenced}");
    node.health.set_fenced(false);
    node.health.set_loading(true);
    let loading = get(address, "/readyz").await;
    assert!(loading.starts_with("HTTP/1.1 503") && loading.contains("still loading"), "{loading}");
    assert!(!node.health.is_stalled());
    node.health.set_loading(false);
    assert!(get(address, "/readyz").await.starts_with("HTTP/1.1 200"));
    node.health.set(BrokerState::ShuttingDown);
    assert!(get(address, "/readyz").await.starts_with("HTTP/1.1 503"));
    let metrics = get(address, "/metrics").await;
    assert!(metrics.ends_with("up 1\n"), "{metrics}");
    assert!(metrics.contains("version=0.0.4"), "{metrics}");
    assert!(get(address, "/nothing").await.starts_with("HTTP/1.1 404"));

    stop.send(true).expect("server should be running");
    served.await.expect("task should finish");
    assert!(TcpStream::connect(address).await.is_err());
}

/// The port is unauthenticated.
#[tokio::test]
async fn rejects_writes_and_unknown_paths() {
    let (_stop, stopped) = watch::channel(false);
    let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let server = serve(any, Arc::new(Node::default()), stopped).await;
    let (address, served) = server.expect("server should bind");
    let served = tokio::spawn(served);
    for method in ["POST", "PUT", "PATCH", "DELETE"] {
        for path in ["/livez", "/metrics", "/"] {
            let response = send(address, method, path).await;
            let rejections = ["404", "405"].map(|code| format!("HTTP/1.1 {code}"));
            assert!(
                rejections.iter().any(|it| response.starts_with(it)),
                "{method} {path}: {response}"
            );
        }
    }
    for path in ["/", "//metrics", "/x/../metrics", "/metrics/x", "/metrics%2f", "/v1/brokers"] {
        let response = get(address, path).await;
        assert!(response.starts_with("HTTP/1.1 404"), "{path}: {response}");
    }
    served.abort();
}

/// A node whose metrics block until the test releases them.
struct SlowNode {
    health: Health,
    started: Notify,
    may_end: Mutex<mpsc::Receiver<()>>,
}

impl HttpServer for SlowNode {
    fn health(&self) -> &Health {
        &self.health
    }

    fn metrics(&self) -> String {
        self.started.notify_one();
        // Times out only if rendering blocks other requests.
        let ended = self.may_end.lock().unwrap().recv_timeout(Duration::from_secs(20));
        ended.map_or_else(|_| "late 1\n", |()| "up 1\n").to_owned()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 1)]
async fn slow_metrics_do_not_block_probes() {
    let (_stop, stopped) = watch::channel(false);
    let (end, may_end) = mpsc::channel();
    let (health, started) = (Health::default(), Notify::new());
    let node = Arc::new(SlowNode { health, started, may_end: Mutex::new(may_end) });
    let any = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    let server = serve(any, Arc::clone(&node) as Arc<dyn HttpServer>, stopped).await;
    let (address, served) = server.expect("server should bind");
    let served = tokio::spawn(served);
    let metrics = tokio::spawn(async move { get(address, "/metrics").await });
    node.started.notified().await;
    assert!(get(address, "/livez").await.starts_with("HTTP/1.1 200"));
    // The result is irrelevant if rendering has already timed out.
    let _ = end.send(());
    let metrics = metrics.await.expect("task should finish");
    assert!(metrics.ends_with("up 1\n"), "{metrics}");
    served.abort();
}
