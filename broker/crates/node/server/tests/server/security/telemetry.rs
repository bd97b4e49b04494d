//! Client telemetry (KIP-714).

use std::sync::Arc;

use barnabas_http::client::Url;
use barnabas_metadata::image::ConfigResource;
use barnabas_metadata::record::MetadataRecord;
use barnabas_net::ListenerRole;
use barnabas_records::compression::compress;
use barnabas_records::{Codec, Levels};
use barnabas_runtime::network::TcpDialer;
use barnabas_server::telemetry::{Collector, CollectorSettings};
use barnabas_wire::api::{GetTelemetrySubscriptionsRequest, PushTelemetryRequest};
use barnabas_wire::{ApiKey, ErrorCode, Request};
use bytes::Bytes;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use super::broker;
use crate::support::{Broker, LocalClient, records, requests};

/// A `MetricsData` with one empty resource.
const METRICS: &[u8] = &[0x0a, 0];

struct Client(LocalClient);

impl Client {
    async fn connect(broker: &Broker) -> Self {
        let client = Self(broker.local("PLAINTEXT", ListenerRole::Broker));
        client.is_offered_telemetry().await;
        client
    }

    /// Sends ApiVersions as librdkafka. Returns whether the broker advertises PushTelemetry.
    async fn is_offered_telemetry(&self) -> bool {
        let request = requests::api_versions("librdkafka", "2.12.0");
        let apis = self.call(&request).await.api_keys;
        apis.iter().any(|api| api.api_key == ApiKey::PushTelemetry as i16)
    }

    async fn call<R: Request>(&self, request: &R) -> R::Response {
        self.0.call(R::KEY.latest_stable_version(), request).await
    }

    /// Fetches the subscription and returns an empty push request for it.
    async fn subscribe(&self) -> PushTelemetryRequest {
        let response = self.call(&GetTelemetrySubscriptionsRequest::default()).await;
        assert_eq!(response.error_code, ErrorCode::NONE);
        assert_eq!(response.requested_metrics, ["org.apache.kafka.producer."]);
        PushTelemetryRequest {
            client_instance_id: response.client_instance_id,
            subscription_id: response.subscription_id,
            ..PushTelemetryRequest::default()
        }
    }
}

/// A subscription for librdkafka.
fn subscription() -> Vec<MetadataRecord> {
    let config =
        |name, value| records::config(ConfigResource::client_metrics("producers"), name, value);
    vec![
        config("metrics", "org.apache.kafka.producer."),
        config("match", "client_software_name=librdkafka"),
    ]
}

fn gzip(bytes: &[u8]) -> Bytes {
    compress(Codec::Gzip, Levels::default(), bytes).expect("compression should succeed").into()
}

#[tokio::test]
async fn enforces_push_size_and_rate_limits() {
    let broker = broker::start_with(&subscription(), |_| {}).await;
    let client = Client::connect(&broker).await;
    assert!(!client.is_offered_telemetry().await, "no collector is configured");
    let push = client.subscribe().await;
    // A decompression bomb.
    let bomb = gzip(&vec![0; 2 << 20]);
    let bomb = PushTelemetryRequest { compression_type: 1, metrics: bomb, ..push.clone() };
    assert_eq!(client.call(&bomb).await.error_code, ErrorCode::TELEMETRY_TOO_LARGE);
    let next = PushTelemetryRequest { metrics: METRICS.into(), ..push.clone() };
    assert_eq!(client.call(&next).await.error_code, ErrorCode::THROTTLING_QUOTA_EXCEEDED);
    let last = PushTelemetryRequest { terminating: true, ..next };
    assert_eq!(client.call(&last).await.error_code, ErrorCode::NONE);
    assert_eq!(client.call(&last).await.error_code, ErrorCode::INVALID_REQUEST);
    let rendered = broker.node.monitoring.metrics.render();
    assert!(rendered.contains("kafka_server_client_metrics_throttle_count 1"), "{rendered}");
}

#[tokio::test]
async fn forwards_client_metrics_to_collector() {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("listener should bind");
    let address = listener.local_addr().expect("listener should have an address");
    let url = Url::parse(&format!("http://{address}/v1/metrics")).expect("test input should parse");
    let settings = CollectorSettings { url, tls: None };
    let broker = broker::start_with(&subscription(), |node| {
        let metrics = node.monitoring.metrics.telemetry.clone();
        let collector = Collector::new(settings, Arc::new(TcpDialer), Vec::new(), metrics);
        node.monitoring.telemetry.collector =
            Some(Arc::new(collector.expect("plain HTTP collector should be created")));
    })
    .await;
    let collector =
        broker.node.monitoring.telemetry.collector.clone().expect("collector should be set");
    let running = tokio::spawn(collector.run());
    let client = Client::connect(&broker).await;
    assert!(client.is_offered_telemetry().await);
    let push = client.subscribe().await;
    let other = PushTelemetryRequest { metrics: Bytes::from_static(b"{}"), ..push.clone() };
    assert_eq!(client.call(&other).await.error_code, ErrorCode::INVALID_RECORD);
    let metrics = gzip(METRICS);
    let last = PushTelemetryRequest { compression_type: 1, metrics, terminating: true, ..push };
    assert_eq!(client.call(&last).await.error_code, ErrorCode::NONE);
    let (mut stream, _) = listener.accept().await.expect("client should connect");
    let mut request = Vec::new();
    // The principal is the last label.
    while !String::from_utf8_lossy(&request).contains("User:ANONYMOUS") {
        let read = stream.read_buf(&mut request).await.expect("request should be readable");
        assert_ne!(read, 0, "{request:?}");
    }
    let request = String::from_utf8_lossy(&request);
    assert!(request.starts_with("POST /v1/metrics ") && request.contains("librdkafka"));
    stream
        .write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        .await
        .expect("connection should be open");
    running.abort();
}
