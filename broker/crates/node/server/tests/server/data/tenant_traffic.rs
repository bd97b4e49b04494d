//! The limits that a tenant's users share, and the tenant's traffic metrics.

use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::tenant::{Limit, Tenant};
use barnabas_net::ListenerRole;
use barnabas_records::BatchOptions;
use barnabas_runtime::backpressure;
use barnabas_server::access::Principal;
use barnabas_wire::api::{FetchRequest, MetadataRequest, ProduceRequest, ProduceResponse};
use barnabas_wire::{ErrorCode, encode_request};
use bytes::Bytes;
use futures::FutureExt;
use tokio::io::AsyncWriteExt;

use super::server::{self, batch, fetch, produce};
use crate::support::{Broker, LocalClient, connection, requests};

async fn set_limits(server: &Broker, limits: &[(Limit, u64)]) {
    let principals = ["User:shop.*", "User:ANONYMOUS", "Group:oauth:idp:shop"];
    let tenant = Tenant {
        name: "shop".into(),
        principals: principals.map(String::from).into(),
        limits: limits.iter().copied().collect(),
        ..Tenant::default()
    };
    server.commit(&[tenant.record()]).await;
}

async fn start(limits: &[(Limit, u64)]) -> Broker {
    let server = server::start(2, &[]).await;
    set_limits(&server, limits).await;
    server
}

fn metric(server: &Broker, name: &str) -> f64 {
    let text = server.node.monitoring.metrics.render();
    let line = text.lines().find(|line| line.starts_with(&format!("barnabas_tenant_{name}")));
    line.unwrap().rsplit_once(' ').unwrap().1.parse().unwrap()
}

fn rejections(server: &Broker, reason: &str) -> f64 {
    metric(server, &format!("rejections_total{{reason=\"{reason}\",tenant=\"shop\"}}"))
}

fn records(server: &Broker, bytes: usize) -> Bytes {
    batch(BatchOptions::default(), server.now_ms(), &[&vec![b'v'; bytes]])
}

fn connect_as(server: &Broker, name: &str) -> LocalClient {
    server.local_as(Principal::user(name), "PLAINTEXT", ListenerRole::Broker)
}

impl LocalClient {
    async fn is_served(&self) -> bool {
        self.try_call(12, &MetadataRequest::default()).await.is_ok()
    }
}

#[tokio::test]
async fn meters_exactly_what_client_sent_and_received() {
    let server = start(&[]).await;
    let mut client = server.connect().await;
    let (mut sent, mut received) = (0, 0);
    for frame in [
        encode_request(9, 1, None, &produce(0, records(&server, 900_000))).unwrap(),
        encode_request(13, 2, None, &fetch(&[(0, 0)], 1, 0)).unwrap(),
        encode_request(12, 3, None, &MetadataRequest::default()).unwrap(),
    ] {
        client.stream.write_all(&frame.bytes).await.unwrap();
        sent += frame.bytes.len();
        received += 4 + client.frame().await.unwrap().len();
    }
    assert!(connect_as(&server, "other").is_served().await);
    assert!(received > 900_000);
    assert_eq!(metric(&server, "received_bytes_total"), sent as f64);
    assert_eq!(metric(&server, "sent_bytes_total"), received as f64);
    assert!(metric(&server, "request_seconds_total") > 0.0);
}

#[tokio::test]
async fn series_start_at_zero_and_end_with_tenant() {
    let server = server::start(1, &[]).await;
    let values = || -> Vec<bool> {
        let text = server.node.monitoring.metrics.render();
        let own = text.lines().filter(|line| line.contains("tenant=\"shop\""));
        own.map(|line| line.ends_with(" 0")).collect()
    };
    let early = connect_as(&server, "shop.a");
    for _ in 0..2 {
        assert!(early.is_served().await && values().is_empty());
        assert!(early.0.principal().is_none(), "no request memory is set aside without tenants");
        set_limits(&server, &[]).await;
        assert_eq!(values(), [true; 13]);
        assert!(early.is_served().await);
        set_limits(&server, &[(Limit::Topics, 1)]).await;
        assert_eq!(metric(&server, "connections"), 1.0);
        assert!(metric(&server, "received_bytes_total") > 0.0);
        server.commit(&[Tenant::removal("shop")]).await;
    }
}

#[tokio::test]
async fn identifies_tenant_by_group() {
    let server = start(&[]).await;
    let (tenants, user) = (&server.node.security.tenants, Principal::user("oauth:idp:ann"));
    assert_eq!(tenants.identify(user.clone()).tenant(), None);
    let member = tenants.identify(user.with_groups(["oauth:idp:shop".to_owned()]));
    assert_eq!(member.tenant(), Some(&Arc::<str>::from("shop")));
}

#[tokio::test]
async fn users_share_produce_rate() {
    let server = start(&[(Limit::SharedProducerByteRate, 600)]).await;
    let request = produce(0, records(&server, 5_000));
    for (name, is_throttled) in [("shop.a", false), ("shop.b", true), ("other", false)] {
        let response = connect_as(&server, name).call(9, &request).await;
        assert_eq!(response.throttle_time_ms > 0, is_throttled, "{name}");
    }
    assert!(metric(&server, "throttle_seconds_total") > 0.0);
}

#[tokio::test(start_paused = true)]
async fn user_far_above_produce_rate_must_retry_while_others_write() {
    let server = start(&[(Limit::SharedProducerByteRate, 1_000)]).await;
    let (bulk, small) = (connect_as(&server, "shop.a"), produce(0, records(&server, 1)));
    let result = |response: ProduceResponse| {
        let partition = &response.responses[0].partition_responses[0];
        (partition.error_code, partition.base_offset, response.throttle_time_ms)
    };
    let large = produce(0, records(&server, 900_000));
    assert_eq!(result(bulk.call(9, &large).await), (ErrorCode::NONE, 0, 20_000));
    assert_eq!(result(bulk.call(9, &small).await), (ErrorCode::NOT_ENOUGH_REPLICAS, -1, 20_000));
    assert_eq!(rejections(&server, "sharedProducerByteRate"), 1.0);
    let idempotent = produce(0, batch(requests::idempotent(7, 0), server.now_ms(), &[b"v"]));
    for (request, closes) in [(&small, true), (&idempotent, false)] {
        let client = connect_as(&server, "shop.a");
        assert_eq!(client.start(9, request).await.unwrap().close_connection, closes);
        assert_eq!(client.0.half_closes(), closes);
    }
    let quiet = connect_as(&server, "shop.b");
    assert_eq!(result(quiet.call(9, &small).await), (ErrorCode::NONE, 1, 0));

    // No pipelined request overtakes the retry, and none with acks=0 is lost.
    set_limits(&server, &[]).await;
    assert_eq!(result(bulk.call(9, &small).await), (ErrorCode::NOT_ENOUGH_REPLICAS, -1, 0));
    bulk.start(9, &ProduceRequest { acks: 0, ..small.clone() }).await.unwrap();
    assert_eq!(result(quiet.call(9, &small).await), (ErrorCode::NONE, 3, 0));
}

#[tokio::test]
async fn users_share_fetch_rate() {
    let server = start(&[(Limit::SharedConsumerByteRate, 10)]).await;
    server.connect().await.produce(0, records(&server, 200)).await;
    let request = fetch(&[(0, 0)], 1, 0);
    let first = server.connect().await.call(13, &request).await;
    assert_eq!((first.responses.len(), first.throttle_time_ms), (1, 0));
    let other = connect_as(&server, "shop.b");
    assert_eq!(other.call(13, &request).await.responses.len(), 1, "each user has a share");
    let third = other.call(13, &request).await;
    assert!(third.responses.is_empty() && third.throttle_time_ms > 0, "{third:?}");
}

#[tokio::test]
async fn limits_new_connections_of_clients_only() {
    let server = start(&[(Limit::Connections, 1)]).await;
    let first = connect_as(&server, "shop.a");
    assert!(first.is_served().await);
    assert!(!connect_as(&server, "shop.b").is_served().await);
    assert_eq!(rejections(&server, "connections"), 1.0);
    drop(first);
    let second = connect_as(&server, "shop.b");
    assert!(second.is_served().await);
    set_limits(&server, &[(Limit::Connections, 0)]).await;
    assert!(second.is_served().await && connect_as(&server, "other").is_served().await);
    let (broker, consume) = (connect_as(&server, "ANONYMOUS"), fetch(&[(0, 0)], 1, 0));
    let replicate = FetchRequest { replica_id: 2, ..consume.clone() };
    assert!(broker.0.admit().is_ok() && broker.try_call(13, &replicate).await.is_ok());
    assert!(broker.try_call(13, &consume).await.is_err());
}

#[tokio::test]
async fn limits_invented_producer_ids() {
    let server = start(&[(Limit::ProducerIdRate, 1)]).await;
    let from = |id, base_sequence| {
        batch(requests::idempotent(id, base_sequence), server.now_ms(), &[b"v"])
    };
    let (mut client, mut id) = (server.connect().await, 0);
    let error = loop {
        let error = client.produce(0, from(id, 0)).await.error_code;
        if error != ErrorCode::NONE || id == 1_000 {
            break error;
        }
        id += 1;
    };
    assert_eq!(error, ErrorCode::NOT_ENOUGH_REPLICAS);
    for (partition, bytes) in [(0, from(0, 1)), (1, from(0, 0)), (0, records(&server, 1))] {
        assert_eq!(client.produce(partition, bytes).await.error_code, ErrorCode::NONE);
    }
    assert_eq!(rejections(&server, "producerIdRate"), 1.0);
    // A flood on another partition evicts the record of a rejection there.
    let mut rejected = Vec::new();
    for other in 10_000..11_500 {
        if client.produce(1, from(other, 0)).await.error_code == error {
            rejected.push(other);
        }
    }
    set_limits(&server, &[(Limit::ProducerIdRate, 100)]).await;
    assert_ne!(client.produce(1, from(rejected[0], 1)).await.error_code, ErrorCode::NONE);
    assert_eq!(client.produce(1, from(rejected[0], 0)).await.error_code, ErrorCode::NONE);
    set_limits(&server, &[]).await;
    let overtaking = client.produce(0, from(id, 1)).await;
    assert_ne!(overtaking.error_code, ErrorCode::NONE, "the rejected batch must come first");
    assert_eq!(client.produce(0, from(id, 0)).await.error_code, ErrorCode::NONE);
}

#[tokio::test]
async fn counts_policy_violations() {
    let server = start(&[]).await;
    let request = requests::create_topics([requests::topic("huge", 10_001, 1, &[])]);
    let response = server.connect().await.call(7, &request).await;
    assert_eq!(response.topics[0].error_code, ErrorCode::POLICY_VIOLATION);
    assert_eq!(rejections(&server, "policy"), 1.0);
}

#[tokio::test]
async fn reconnecting_escapes_neither_metering_nor_throttling() {
    let server = start(&[(Limit::SharedRequestPercentage, 1)]).await;
    let context = connection(Principal::user("shop.a"), "PLAINTEXT", ListenerRole::Broker);
    let busy = context.busy.clone();
    let first = LocalClient::new(&server.node, context);
    let second = connect_as(&server, "shop.a");
    assert!(first.is_served().await && second.is_served().await);
    busy.add(Duration::from_secs(7));
    drop(first);
    assert!(metric(&server, "request_seconds_total") >= 7.0);
    assert_eq!(second.0.inherited_throttle(), Duration::from_secs(1));
}

#[tokio::test]
async fn pipelined_produce_above_rate_pauses_connection() {
    let server = server::start(1, &[("flush.messages", "1")]).await;
    set_limits(&server, &[(Limit::SharedProducerByteRate, 600)]).await;
    let (user, request) = (connect_as(&server, "shop.a"), produce(0, records(&server, 5_000)));
    let (first, mut second) = (user.start(9, &request), user.start(9, &request));
    let (polled, is_paused) = backpressure::detect(|| second.as_mut().now_or_never());
    assert_eq!(is_paused, polled.is_none());
    let second = if let Some(completed) = polled { completed } else { second.await };
    assert!(!second.unwrap().throttle.is_zero());
    assert!(first.await.unwrap().throttle.is_zero(), "bytes must be charged once");
}

#[tokio::test]
async fn new_connection_above_rate_waits_for_response_but_loses_nothing() {
    let server = start(&[(Limit::SharedProducerByteRate, 1)]).await;
    for user in ["shop.a", "ANONYMOUS"] {
        connect_as(&server, user).call(9, &produce(1, records(&server, 100))).await;
    }
    let (late, request) = (connect_as(&server, "shop.a"), produce(1, records(&server, 1)));
    let started = tokio::time::Instant::now();
    let delayed = late.start(9, &request);
    assert_eq!(connect_as(&server, "shop.c").is_served().now_or_never(), Some(true));
    let mut closing = server.connect().await;
    closing.send(9, &ProduceRequest { acks: 0, ..produce(0, records(&server, 1)) }).await;
    drop(closing);
    delayed.await.unwrap();
    assert!(started.elapsed() >= Duration::from_secs(5));
    set_limits(&server, &[]).await;
    let fetched = server.connect().await.call(13, &fetch(&[(0, 0)], 1, 60_000)).await;
    assert_eq!(fetched.responses[0].partitions[0].high_watermark, 1);
}
