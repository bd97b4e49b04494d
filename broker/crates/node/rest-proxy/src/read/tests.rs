//! Reads whose second round fails, from mock leaders.

use std::io;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use barnabas_client::ResponseBudget;
use barnabas_client::cluster::{ClientConfig, Isolation};
use barnabas_http_api::{
    ApiKind, ApiRequest, ApiResponse, Caller, ClusterAccess, ForwardError, Method,
};
use barnabas_metrics::Metrics;
use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_runtime::SystemClock;
use barnabas_runtime::cpu::CpuPool;
use barnabas_runtime::fair::FairSemaphore;
use barnabas_runtime::network::{Dialer, PeerStream};
use barnabas_wire::api::{self, api_versions, fetch, metadata};
use barnabas_wire::{ApiKey, Decoder, ErrorCode, Message, Records, RequestHeader, encode_response};
use bytes::Bytes;
use futures::future::BoxFuture;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};

use super::{ReadOptions, Reader, by_offset};
use crate::context::{Context, ProxyConfig, Services};
use crate::cpu::RequestCpu;
use crate::error::KAFKA_RETRIABLE;
use crate::format::Embedded;
use crate::sessions::{Session, Sessions};

/// The ids of the brokers, and the partitions of `t` that they lead.
const LEADERS: [i32; 2] = [0, 1];
/// Beyond every read, so that a read with a count needs a second round.
const END_OFFSET: i64 = 100;

/// Returns one record per fetch. Fetches after offset 0 get the error code.
#[derive(Clone, Debug)]
struct Leaders(Arc<Mutex<ErrorCode>>);

impl Leaders {
    async fn serve(self, mut stream: DuplexStream) -> io::Result<()> {
        loop {
            let mut frame = vec![0; usize::try_from(stream.read_u32().await?).unwrap()];
            stream.read_exact(&mut frame).await?;
            let response = self.respond(frame);
            stream.write_all(&response).await?;
        }
    }

    fn respond(&self, frame: Vec<u8>) -> Bytes {
        let mut body = Decoder::new(frame.into());
        let header = RequestHeader::decode(&mut body).unwrap();
        let (key, version, id) = (header.api_key, header.api_version, header.correlation_id);
        let response = match key {
            ApiKey::ApiVersions => {
                let api =
                    |api_key| api_versions::ApiVersion { api_key, min_version: 0, max_version: 12 };
                let api_keys = (0..70).map(api).collect();
                let versions = api::ApiVersionsResponse { api_keys, ..Default::default() };
                encode_response(key, version, id, &versions)
            }
            ApiKey::Metadata => encode_response(key, version, id, &topology()),
            _ => {
                let request = api::FetchRequest::decode(&mut body, version).unwrap();
                encode_response(key, version, id, &self.fetch(&request.topics[0].partitions[0]))
            }
        };
        response.unwrap().bytes
    }

    fn fetch(&self, wanted: &fetch::FetchPartition) -> api::FetchResponse {
        let base_offset = wanted.fetch_offset;
        let error_code = if base_offset == 0 { ErrorCode::NONE } else { *self.0.lock().unwrap() };
        let mut batch = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
        batch.append(0, None, Some(b"text".as_slice()));
        let records = Records::Inline(batch.build().to_bytes());
        let partitions = vec![fetch::PartitionData {
            partition_index: wanted.partition,
            error_code,
            high_watermark: END_OFFSET,
            last_stable_offset: END_OFFSET,
            records: error_code.is_none().then_some(records),
            ..Default::default()
        }];
        let topic = "t".to_owned();
        let topic = fetch::FetchableTopicResponse { topic, partitions, ..Default::default() };
        api::FetchResponse { responses: vec![topic], ..Default::default() }
    }
}

fn topology() -> api::MetadataResponse {
    let brokers = LEADERS.map(|node_id| metadata::MetadataResponseBroker {
        node_id,
        host: format!("broker-{node_id}"),
        port: 9092,
        rack: None,
    });
    let partitions = LEADERS.map(|id| metadata::MetadataResponsePartition {
        partition_index: id,
        leader_id: id,
        ..Default::default()
    });
    let topics = vec![metadata::MetadataResponseTopic {
        name: Some("t".to_owned()),
        partitions: partitions.into(),
        ..Default::default()
    }];
    api::MetadataResponse { brokers: brokers.into(), topics, ..Default::default() }
}

impl Dialer for Leaders {
    fn dial(&self, _: &str, _: u16) -> BoxFuture<'_, io::Result<Box<dyn PeerStream>>> {
        let (near, far) = duplex(1 << 16);
        tokio::spawn(self.clone().serve(far));
        Box::pin(async move { Ok(Box::new(near) as Box<dyn PeerStream>) })
    }
}

impl ClusterAccess for Leaders {
    fn node_id(&self) -> i32 {
        LEADERS[0]
    }

    fn cluster_id(&self) -> String {
        "mock".to_owned()
    }

    fn online_partitions(&self, _: &str) -> Option<Vec<bool>> {
        Some(vec![true; LEADERS.len()])
    }

    fn dialer(&self, _: &Caller) -> Arc<dyn Dialer> {
        Arc::new(self.clone())
    }

    fn client_config(&self) -> ClientConfig {
        ClientConfig::new("test", vec![("broker-0".to_owned(), 9092)])
    }

    fn forward<'a>(
        &'a self,
        _: i32,
        _: ApiKind,
        _: &'a Caller,
        _: ApiRequest,
        _: Duration,
    ) -> BoxFuture<'a, Result<ApiResponse, ForwardError>> {
        unreachable!("a reader forwards nothing")
    }
}

/// Owns what a [`Context`] borrows.
struct Fixture {
    leaders: Leaders,
    services: Services,
    caller: Caller,
    session: Arc<Session>,
    decoders: FairSemaphore,
    cpu: RequestCpu,
    fetch_budget: ResponseBudget,
    is_stopping: AtomicBool,
}

impl Fixture {
    fn failing_with(code: ErrorCode) -> Self {
        let (leaders, caller) = (Leaders(Arc::new(Mutex::new(code))), Caller::broker());
        let services = Services {
            config: ProxyConfig {
                max_instances: 1,
                max_instances_per_user: 1,
                instance_timeout: Duration::from_secs(60),
                creates_topics: false,
            },
            cluster: Arc::new(leaders.clone()),
            registry: None,
            clock: Arc::new(SystemClock::default()),
            cpu: CpuPool::default(),
            metrics: Metrics::new().rest_proxy,
        };
        Self {
            session: Sessions::default().of(&caller, &leaders),
            leaders,
            services,
            caller,
            decoders: FairSemaphore::new(2, 1),
            cpu: RequestCpu::new(),
            fetch_budget: Reader::budget(),
            is_stopping: AtomicBool::new(false),
        }
    }

    fn context<'a>(&'a self, request: &'a ApiRequest) -> Context<'a> {
        let Self { services, caller, session, decoders, cpu, fetch_budget, is_stopping, .. } = self;
        Context { services, caller, request, session, decoders, cpu, fetch_budget, is_stopping }
    }
}

#[tokio::test(start_paused = true)]
async fn next_poll_fetches_from_all_leaders_after_failed_round() {
    let fixture = Fixture::failing_with(ErrorCode::UNKNOWN_SERVER_ERROR);
    let request = ApiRequest::default();
    let ctx = fixture.context(&request);
    let options = ReadOptions::new(Embedded::Binary, Isolation::Uncommitted);
    let options = ReadOptions { max_records: 10, ..options };
    let all_at = |offset: i64| LEADERS.map(|index| (("t".to_owned(), index), offset));

    let mut reader = Reader::for_poll(ctx, options, None);
    reader.start_at(all_at(0).into(), 0);
    reader.round().await.unwrap();
    assert!(!reader.is_done());
    // The first error ends the round, which drops the other leader's fetch.
    reader.round().await.unwrap();
    assert!(reader.is_done());
    let (page, fetcher) = reader.finish().unwrap();
    assert_eq!(Vec::from_iter(page.positions), all_at(1));

    *fixture.leaders.0.lock().unwrap() = ErrorCode::NONE;
    let mut reader = Reader::for_poll(ctx, options, Some(fetcher));
    reader.start_at(all_at(1).into(), 0);
    reader.round().await.unwrap();
    let (page, _) = reader.finish().unwrap();
    assert_eq!(Vec::from_iter(page.positions), all_at(2));
}

#[tokio::test(start_paused = true)]
async fn read_by_offset_returns_records_and_leaves_error_to_next_read() {
    for (code, expected) in [
        (ErrorCode::OFFSET_OUT_OF_RANGE, 416),
        (ErrorCode::NOT_LEADER_OR_FOLLOWER, KAFKA_RETRIABLE),
    ] {
        let fixture = Fixture::failing_with(code);
        let [first, next] = [0, 1].map(|offset| {
            let target = format!("/topics/t/partitions/0/records?count=10&offset={offset}");
            ApiRequest::new(Method::GET, &target, Bytes::new())
        });

        let response = Box::pin(by_offset(fixture.context(&first), "t", 0)).await.unwrap();
        let records: Vec<Value> = serde_json::from_slice(&response.body).unwrap();
        assert_eq!(records.len(), 1, "{code:?}");
        assert_eq!(records[0]["value"], "dGV4dA==");
        assert_eq!(response.headers["kafka-next-offset"], "1");

        let result = Box::pin(by_offset(fixture.context(&next), "t", 0)).await;
        assert_eq!(result.err().map(|error| error.error_code), Some(expected));
    }
}
