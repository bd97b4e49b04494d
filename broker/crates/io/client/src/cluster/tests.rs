//! Routing, retries and the response budget, tested against an in-memory cluster.

mod idempotence;
mod membership;
mod producer;
mod sizes;

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_records::{BatchBuilder, BatchOptions, Codec};
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::api_versions::ApiVersion;
use barnabas_wire::api::describe_configs::DescribeConfigsResource;
use barnabas_wire::api::find_coordinator::Coordinator;
use barnabas_wire::api::incremental_alter_configs::AlterConfigsResourceResponse;
use barnabas_wire::api::produce::{PartitionProduceResponse, TopicProduceResponse};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, RequestHeader, api, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::time::{Instant, sleep, timeout};

use super::metadata::tests::response;
use super::retry::RETRY_TIMEOUT;
use super::*;
use crate::ResponseBudget;

const SECOND: Duration = Duration::from_secs(1);
const POOL_BYTES: u32 = 2 << 20;
const RECEIVE_TIMEOUT: Duration = Duration::from_secs(5);
const MODES: [ConnectionMode; 2] = [ConnectionMode::PerBroker, ConnectionMode::BootstrapOnly];

/// Builds the bytes to send for a request. `None` closes the connection.
type Reply = Box<dyn FnOnce(&RequestHeader, Decoder) -> Option<Bytes> + Send>;

/// Replies from a script of hosts and responses. The host `down` is unreachable.
#[derive(Clone, Default)]
struct MockCluster(Arc<Mutex<VecDeque<(&'static str, Reply)>>>);

impl std::fmt::Debug for MockCluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("MockCluster")
    }
}

impl Dialer for MockCluster {
    fn dial(&self, host: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let host = host.to_owned();
        Box::pin(async move {
            if host == "down" {
                return Err(io::Error::other("no route"));
            }
            let (near, far) = duplex(1 << 16);
            tokio::spawn(self.clone().serve(host, far));
            Ok(Box::new(near) as Box<dyn PeerStream>)
        })
    }
}

impl MockCluster {
    async fn serve(self, host: String, mut stream: DuplexStream) -> Option<()> {
        loop {
            let (header, body) = next_request(&mut stream).await?;
            let (expected, reply) = self.0.lock().unwrap().pop_front().unwrap();
            assert_eq!(host, expected, "{:?}", header.api_key);
            let bytes = reply(&header, body)?;
            stream.write_all(&bytes).await.ok()?;
        }
    }

    fn reply(&self, host: &'static str, response: impl Message + Send + 'static) -> &Self {
        self.push(host, Box::new(move |header, _| Some(encode(header, &response))))
    }

    /// Passes the next request to `reply`, which returns `None` to disconnect.
    fn inspect<R: barnabas_wire::Request>(
        &self,
        host: &'static str,
        reply: impl FnOnce(R) -> Option<R::Response> + Send + 'static,
    ) -> &Self {
        let reply = |header: &RequestHeader, mut body| {
            Some(encode(header, &reply(R::decode(&mut body, header.api_version).unwrap())?))
        };
        self.push(host, Box::new(reply))
    }

    fn disconnect(&self, host: &'static str) -> &Self {
        self.push(host, Box::new(|_, _| None))
    }

    /// Sends only the size of a response.
    fn stall(&self, size: u32) -> &Self {
        self.push("seed", Box::new(move |_, _| Some(size.to_be_bytes().to_vec().into())))
    }

    fn push(&self, host: &'static str, reply: Reply) -> &Self {
        self.0.lock().unwrap().push_back((host, reply));
        self
    }

    fn client(&self) -> Client {
        let bootstrap = ["down", "seed"].map(|host| (host.to_owned(), 9092));
        Client::new(Arc::new(self.clone()), ClientConfig::new("test", bootstrap.into()))
    }

    fn client_with(&self, mode: ConnectionMode, budget: Option<&ResponseBudget>) -> Client {
        let defaults = ClientConfig::new("test", vec![("seed".to_owned(), 9092)]);
        let config = ClientConfig { mode, budget: budget.cloned(), ..defaults };
        Client::new(Arc::new(self.clone()), config)
    }
}

/// Serves ApiVersions, and returns the first other request.
async fn next_request(stream: &mut DuplexStream) -> Option<(RequestHeader, Decoder)> {
    loop {
        let mut frame = vec![0; stream.read_u32().await.ok()? as usize];
        stream.read_exact(&mut frame).await.unwrap();
        let mut body = Decoder::new(frame.into());
        let header = RequestHeader::decode(&mut body).unwrap();
        if header.api_key != ApiKey::ApiVersions {
            return Some((header, body));
        }
        let api = |api_key| ApiVersion { api_key, min_version: 0, max_version: 12 };
        let api_keys = (0..70).map(api).collect();
        let bytes = encode(&header, &api::ApiVersionsResponse { api_keys, ..Default::default() });
        stream.write_all(&bytes).await.ok()?;
    }
}

fn encode(header: &RequestHeader, response: &impl Message) -> Bytes {
    let (key, version) = (header.api_key, header.api_version);
    encode_response(key, version, header.correlation_id, response).unwrap().bytes
}

fn produced(error_code: ErrorCode) -> api::ProduceResponse {
    let partition_responses = vec![PartitionProduceResponse { error_code, ..Default::default() }];
    let responses = vec![TopicProduceResponse { partition_responses, ..Default::default() }];
    api::ProduceResponse { responses, ..Default::default() }
}

/// The `Send` bound checks that a multi-threaded server can produce.
fn produce(client: &Client) -> impl Future<Output = Result<(), ClientError>> + Send {
    client.produce("t", 0, batch(Codec::None, ["a"]), 1)
}

fn batch(codec: Codec, values: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Bytes {
    let mut batch = BatchBuilder::new(BatchOptions { codec, ..BatchOptions::default() });
    for (timestamp_ms, value) in (0..).zip(values) {
        batch.append_with_headers(timestamp_ms, Some(b"k"), Some(value.as_ref()), &[(b"h", None)]);
    }
    batch.build().to_bytes()
}

fn metadata_of_size(kib: usize) -> api::MetadataResponse {
    let mut metadata = response(&[]);
    metadata.brokers[0].rack = Some("r".repeat(1000));
    metadata.brokers = vec![metadata.brokers[0].clone(); kib];
    metadata
}

#[tokio::test(start_paused = true)]
async fn routes_admin_requests_by_type() {
    let mock = MockCluster::default();
    let client = mock.client();
    mock.reply("seed", response(&[])).reply("b2", api::CreateTopicsResponse::default());
    client.admin(api::CreateTopicsRequest::default()).await.unwrap();

    let describe = |resource_type, name: &str| {
        let resource_name = name.to_owned();
        let resource =
            DescribeConfigsResource { resource_type, resource_name, configuration_keys: None };
        api::DescribeConfigsRequest { resources: vec![resource], ..Default::default() }
    };
    mock.reply("seed", response(&[])).reply("b1", api::DescribeConfigsResponse::default());
    client.admin(describe(4, "1")).await.unwrap();
    // The broker defaults, and a topic with a numeric name.
    for request in [describe(4, ""), describe(2, "1")] {
        mock.reply("seed", api::DescribeConfigsResponse::default());
        client.admin(request).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn retries_until_the_coordinator_is_available() {
    let mock = MockCluster::default();
    for (node_id, error_code) in [(-1, ErrorCode::COORDINATOR_NOT_AVAILABLE), (2, ErrorCode::NONE)]
    {
        let coordinators = vec![Coordinator { node_id, error_code, ..Default::default() }];
        mock.reply("seed", api::FindCoordinatorResponse { coordinators, ..Default::default() });
    }
    assert_eq!(mock.client().coordinator("g").await.unwrap().id, 2);
}

#[tokio::test(start_paused = true)]
async fn backup_damage_report_continues_after_an_unreachable_broker() {
    for error_code in [ErrorCode::NONE, ErrorCode::NOT_COORDINATOR] {
        let (mock, mut metadata) = (MockCluster::default(), response(&[]));
        metadata.brokers[0].host = "down".to_owned();
        let responses = vec![AlterConfigsResourceResponse { error_code, ..Default::default() }];
        let altered = api::IncrementalAlterConfigsResponse { responses, ..Default::default() };
        mock.reply("seed", metadata).reply("b2", altered);
        let outcome = mock.client().report_backup_damage(1, &["key".to_owned()]).await;
        match error_code {
            ErrorCode::NONE => outcome.unwrap(),
            _ => assert!(matches!(outcome, Err(ClientError::Unreachable(_))), "{outcome:?}"),
        }
    }
}

#[tokio::test(start_paused = true)]
async fn produce_follows_and_caches_a_new_leader() {
    let mock = MockCluster::default();
    mock.reply("seed", response(&[1])).reply("b1", produced(ErrorCode::NOT_LEADER_OR_FOLLOWER));
    mock.reply("seed", response(&[-1])).reply("seed", response(&[2]));
    let client = mock.client();
    for _ in 0..2 {
        mock.reply("b2", produced(ErrorCode::NONE));
        produce(&client).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn produce_retries_an_unreachable_leader_until_the_timeout() {
    let (mock, mut metadata) = (MockCluster::default(), response(&[1]));
    metadata.brokers[0].host = "down".to_owned();
    for _ in 0..200 {
        mock.reply("seed", metadata.clone());
    }
    let started = Instant::now();
    let error = produce(&mock.client()).await.unwrap_err();
    assert!(error.is_transient() && error.to_string().contains("down:9092: no route"), "{error}");
    assert_eq!(started.elapsed(), RETRY_TIMEOUT);
}

#[tokio::test(start_paused = true)]
async fn produce_without_idempotence_does_not_retry_ambiguous_failures() {
    let mock = MockCluster::default();
    let (client, started) = (mock.client(), Instant::now());
    for code in [ErrorCode::REQUEST_TIMED_OUT, ErrorCode::NOT_ENOUGH_REPLICAS_AFTER_APPEND] {
        mock.reply("seed", response(&[1])).reply("b1", produced(code));
        assert!(matches!(produce(&client).await, Err(ClientError::Rejected(_))));
    }
    mock.reply("seed", response(&[1])).disconnect("b1");
    assert!(matches!(produce(&client).await, Err(ClientError::NoResponse(_))));
    assert_eq!(started.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn bootstrap_only_ignores_advertised_addresses() {
    let mock = MockCluster::default();
    let client = mock.client_with(ConnectionMode::BootstrapOnly, None);
    mock.reply("seed", response(&[1])).reply("seed", produced(ErrorCode::NONE));
    produce(&client).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn bootstrap_only_resends_only_reads() {
    let mock = MockCluster::default();
    let client = mock.client_with(ConnectionMode::BootstrapOnly, None);
    mock.reply("seed", response(&[])).disconnect("seed").reply("seed", response(&[]));
    client.metadata(None).await.unwrap();
    client.metadata(None).await.unwrap();
    mock.disconnect("seed").reply("seed", api::CreateTopicsResponse::default());
    let create = || client.admin(api::CreateTopicsRequest::default());
    assert!(matches!(create().await, Err(ClientError::NoResponse(_))));
    create().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn stalled_response_delays_only_its_own_pool() {
    for mode in MODES {
        let budget = ResponseBudget::new(POOL_BYTES, RECEIVE_TIMEOUT);
        let (mock, started) = (MockCluster::default(), Instant::now());
        let stalled = mock.stall(POOL_BYTES).client_with(mode, Some(&budget));
        let stalled = tokio::spawn(async move { stalled.metadata(None).await });
        sleep(SECOND).await;
        let client = mock.client_with(mode, Some(&budget));
        // The last response fits only if the previous one has returned its memory.
        for (kib, elapsed) in [(500, SECOND), (1500, RECEIVE_TIMEOUT), (1500, RECEIVE_TIMEOUT)] {
            mock.reply("seed", metadata_of_size(kib));
            client.metadata(None).await.unwrap();
            assert_eq!(started.elapsed(), elapsed, "{mode:?}, {kib} KiB");
        }
        assert!(matches!(stalled.await.unwrap(), Err(ClientError::NoResponse(_))));
    }
}

#[tokio::test(start_paused = true)]
async fn rejects_a_response_larger_than_the_budget() {
    for mode in MODES {
        let budget = ResponseBudget::new(POOL_BYTES, RECEIVE_TIMEOUT);
        let client = MockCluster::default().stall(POOL_BYTES + 1).client_with(mode, Some(&budget));
        assert!(timeout(SECOND, client.metadata(None)).await.unwrap().is_err());
    }
}

#[tokio::test(start_paused = true)]
async fn cancelled_request_releases_its_connection_and_memory() {
    let (mock, budget) = (MockCluster::default(), ResponseBudget::new(POOL_BYTES, RECEIVE_TIMEOUT));
    let client = mock.client_with(ConnectionMode::BootstrapOnly, Some(&budget));
    mock.stall(POOL_BYTES).reply("seed", metadata_of_size(1500));
    assert!(timeout(SECOND, client.metadata(None)).await.is_err());
    timeout(SECOND, client.metadata(None)).await.unwrap().unwrap();
}

#[tokio::test(start_paused = true)]
async fn reports_the_longest_throttle() {
    let mock = MockCluster::default();
    let (client, end) = (mock.client(), Some(Instant::now() + SECOND));
    for (throttle_time_ms, expected) in [(0, None), (1000, end), (10, end)] {
        mock.reply("seed", api::MetadataResponse { throttle_time_ms, ..response(&[]) });
        client.metadata(None).await.unwrap();
        assert_eq!(client.throttled_until(), expected);
    }
}
