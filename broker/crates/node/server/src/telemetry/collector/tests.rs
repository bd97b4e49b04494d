use std::collections::VecDeque;
use std::net::SocketAddr;

use barnabas_metrics::Metrics;
use barnabas_runtime::network::PeerStream;
use barnabas_wire::Uuid;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::super::queue::WAITING_BYTES_MAX;
use super::*;

/// A mock collector that records request bodies and returns the given statuses, then 200.
#[derive(Clone, Debug, Default)]
struct MockCollector {
    statuses: Arc<Mutex<VecDeque<u16>>>,
    bodies: Arc<Mutex<Vec<Vec<u8>>>>,
}

impl MockCollector {
    fn with_statuses(statuses: &[u16]) -> Self {
        let statuses = Arc::new(Mutex::new(statuses.iter().copied().collect()));
        Self { statuses, ..Self::default() }
    }

    /// Pushes per request, counted by the broker label that each push has once.
    fn pushes(&self) -> Vec<usize> {
        let bodies = self.bodies.lock().unwrap();
        let count =
            |body: &Vec<u8>| body.windows(9).filter(|part| part.starts_with(b"broker_id")).count();
        bodies.iter().map(count).collect()
    }
}

impl Dialer for MockCollector {
    fn dial(&self, host: &str, port: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        assert_eq!((host, port), ("localhost", 4318));
        let (near, mut far) = tokio::io::duplex(1 << 10);
        let service = self.clone();
        tokio::spawn(async move {
            let mut head = Vec::new();
            while !head.ends_with(b"\r\n\r\n") {
                head.push(far.read_u8().await.unwrap());
            }
            let head = String::from_utf8(head).unwrap();
            let len = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            let mut body = vec![0; len.unwrap().parse().unwrap()];
            far.read_exact(&mut body).await.unwrap();
            service.bodies.lock().unwrap().push(body);
            let status = service.statuses.lock().unwrap().pop_front().unwrap_or(200);
            let response = format!("HTTP/1.1 {status} Status\r\nContent-Length: 0\r\n\r\n");
            far.write_all(response.as_bytes()).await.unwrap();
        });
        Box::pin(async { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

fn collector(service: &MockCollector, metrics: &Metrics) -> Arc<Collector> {
    let url = Url::parse("http://localhost:4318/v1/metrics").unwrap();
    let settings = CollectorSettings { url, tls: None };
    let labels = vec![("broker_id", "1".to_owned())];
    let dialer = Arc::new(service.clone());
    Arc::new(Collector::new(settings, dialer, labels, metrics.telemetry.clone()).unwrap())
}

/// Pushes the metrics of one resource.
fn push(collector: &Collector) {
    let client = Client {
        instance_id: Uuid([7; 16]),
        client_id: Some("app"),
        software_name: None,
        software_version: None,
        peer: SocketAddr::from(([10, 0, 0, 9], 4711)),
    };
    collector.add(&client, &Principal::user("alice"), &[0x0a, 2, 0x12, 0]).unwrap();
}

fn has_metric(metrics: &Metrics, name: &str, value: usize) -> bool {
    let line = format!("kafka_server_client_metrics_{name} {value}");
    metrics.render().lines().any(|shown| shown == line)
}

#[tokio::test(start_paused = true)]
async fn batches_queued_pushes_with_client_labels() {
    let (service, metrics) = (MockCollector::default(), Metrics::new());
    let collector = collector(&service, &metrics);
    for _ in 0..3 {
        push(&collector);
    }
    let running = tokio::spawn(collector.run());
    sleep(Duration::from_secs(1)).await;
    assert_eq!(service.pushes(), [3]);
    let body = service.bodies.lock().unwrap()[0].clone();
    let body = String::from_utf8_lossy(&body);
    for label in ["client_id", "app", "client_source_address", "10.0.0.9", "User:alice"] {
        assert!(body.contains(label), "{label}: {body}");
    }
    assert!(has_metric(&metrics, "plugin_export_count", 3));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn rejected_push_does_not_drop_others() {
    let (service, metrics) = (MockCollector::with_statuses(&[400, 200, 400, 200]), Metrics::new());
    let collector = collector(&service, &metrics);
    for _ in 0..3 {
        push(&collector);
    }
    let running = tokio::spawn(collector.run());
    sleep(Duration::from_secs(1)).await;
    assert_eq!(service.pushes(), [3, 1, 1, 1]);
    assert!(has_metric(&metrics, "plugin_export_count", 2));
    assert!(has_metric(&metrics, "plugin_error_count", 1));
    running.abort();
}

#[tokio::test(start_paused = true)]
async fn retries_export_after_transient_failure() {
    let (service, metrics) = (MockCollector::with_statuses(&[503, 503]), Metrics::new());
    let collector = collector(&service, &metrics);
    push(&collector);
    let running = tokio::spawn(collector.run());
    sleep(3 * PAUSE).await;
    assert_eq!(service.pushes(), [1, 1, 1]);
    assert!(has_metric(&metrics, "plugin_export_count", 1));
    assert!(has_metric(&metrics, "plugin_error_count", 0));
    running.abort();
}

#[test]
fn counts_pushes_dropped_by_full_queue() {
    let (service, metrics) = (MockCollector::default(), Metrics::new());
    let collector = collector(&service, &metrics);
    assert!(collector.queue.add(vec![0; WAITING_BYTES_MAX]));
    push(&collector);
    assert!(has_metric(&metrics, "plugin_error_count", 1));
}
