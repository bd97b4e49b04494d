//! A cluster in which validated topics and `_schemas` are on different brokers.

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::api::find_coordinator::FindCoordinatorRequest;
use barnabas_wire::api::produce::{PartitionProduceResponse, ProduceRequest};
use barnabas_wire::{ErrorCode, Uuid};
use serde_json::{Value, json};

use crate::TIMEOUT;
use crate::nodes::TestCluster;
use crate::support::ports::reserved_address;
use crate::support::{eventually, http, now_ms, requests};

const TRANSACTIONAL_ID: &str = "validated";
/// The last version with topic names, and the first that adds partitions to transactions.
const PRODUCE_VERSION: i16 = 12;
/// The broker with the only replica of `_schemas`.
pub(super) const REGISTRY: i32 = 0;
/// The broker with the only replica of each validated topic.
const LEADER: i32 = 1;

pub(super) struct Fixture {
    pub nodes: TestCluster,
    registry_ports: [u16; 2],
    metrics_ports: [u16; 2],
}

impl Fixture {
    /// Starts without a registry. The topics are named after their `schema.validation.mode`.
    pub(super) fn start() -> Self {
        let nodes = TestCluster::start("transaction.state.log.num.partitions=1\n");
        let validated = |mode| {
            let configs =
                [("value.schema.validation", "payload"), ("schema.validation.mode", mode)];
            requests::assigned_topic(mode, 1, &[LEADER], &configs)
        };
        let compact = [("cleanup.policy", "compact")];
        let schemas = requests::assigned_topic("_schemas", 1, &[REGISTRY], &compact);
        nodes.client(LEADER).create_all([schemas, validated("enforce"), validated("report")]);
        let ports = || [(); 2].map(|()| reserved_address().port());
        let fixture = Self { nodes, registry_ports: ports(), metrics_ports: ports() };
        fixture.wait_for_topics();
        fixture
    }

    pub(super) fn enable_registry(&mut self) {
        for id in [REGISTRY, LEADER] {
            assert_eq!(self.nodes.terminate(id), Some(0));
            self.run(id);
        }
        self.wait_for_topics();
    }

    /// Starts a broker with the registry, and waits until it serves requests.
    pub(super) fn run(&mut self, id: i32) {
        let (port, metrics) = (self.registry_ports[id as usize], self.metrics_ports[id as usize]);
        let registry = format!("schema.registry.listener=PLAINTEXT://127.0.0.1:{port}");
        let metrics = format!("barnabas.http.listener=127.0.0.1:{metrics}");
        self.nodes.run_overriding(id, &[&registry, &metrics]);
        eventually(TIMEOUT, || http(port, "GET /subjects", "").is_some());
    }

    /// Tombstones need no schema.
    fn wait_for_topics(&self) {
        for topic in ["enforce", "report"] {
            eventually(TIMEOUT, || self.send(topic, &[None]).error_code == ErrorCode::NONE);
        }
    }

    /// Registers a record with one int field, and returns a valid value. Each `doc` has its own id.
    pub(super) fn register(&self, subject: &str, doc: &str) -> Vec<u8> {
        let fields = [json!({"name": "amount", "type": "int"})];
        let schema = json!({"type": "record", "name": "Order", "doc": doc, "fields": fields});
        [self.register_schema(subject, &schema), vec![2]].concat()
    }

    /// Returns the magic byte and the id.
    pub(super) fn register_schema(&self, subject: &str, schema: &Value) -> Vec<u8> {
        let body = json!({"schema": schema.to_string()}).to_string();
        let port = self.registry_ports[REGISTRY as usize];
        let response = http(port, &format!("POST /subjects/{subject}/versions"), &body);
        let id = response.unwrap().parse::<Value>().unwrap()["id"].as_i64().unwrap();
        [&[0][..], &(id as i32).to_be_bytes()].concat()
    }

    pub(super) fn transactional_producer(&self) -> ProducerFields {
        let request = requests::init_producer_id(TRANSACTIONAL_ID, 60_000);
        // The lookup creates the transaction log.
        let lookup = FindCoordinatorRequest {
            key: TRANSACTIONAL_ID.to_owned(),
            key_type: 1,
            ..Default::default()
        };
        let mut producer = ProducerFields { base_sequence: 0, ..ProducerFields::NONE };
        eventually(TIMEOUT, || {
            let coordinator = self.nodes.client(LEADER).call(3, &lookup).node_id.max(0);
            let response = self.nodes.client(coordinator).call(2, &request);
            (producer.id, producer.epoch) = (response.producer_id, response.producer_epoch);
            response.error_code == ErrorCode::NONE
        });
        producer
    }

    pub(super) fn send(&self, topic: &str, values: &[Option<&[u8]>]) -> PartitionProduceResponse {
        let [response] = self.pipeline(&[request(topic, BatchOptions::default(), values)]);
        response
    }

    /// Returns the result of the last topic of each request.
    pub(super) fn pipeline<const N: usize>(
        &self,
        requests: &[ProduceRequest; N],
    ) -> [PartitionProduceResponse; N] {
        let responses = self.nodes.client(LEADER).call_all(PRODUCE_VERSION, requests);
        responses
            .map(|mut response| response.responses.pop().unwrap().partition_responses.remove(0))
    }

    /// The result of each topic's first partition.
    pub(super) fn error_codes(&self, request: &ProduceRequest) -> Vec<ErrorCode> {
        let topics = self.nodes.client(LEADER).call(PRODUCE_VERSION, request).responses;
        topics.iter().map(|topic| topic.partition_responses[0].error_code).collect()
    }

    /// The sum of the violation counters that have all these label values.
    pub(super) fn violations(&self, labels: &[&str]) -> u64 {
        let metrics = http(self.metrics_ports[LEADER as usize], "GET /metrics", "").unwrap();
        let series = metrics.lines().filter(|line| {
            line.starts_with("barnabas_schema_violations_total")
                && labels.iter().all(|label| line.contains(&format!("\"{label}\"")))
        });
        series.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
    }
}

pub(crate) fn request(
    topic: &str,
    options: BatchOptions,
    values: &[Option<&[u8]>],
) -> ProduceRequest {
    let now_ms = now_ms();
    let mut batch = BatchBuilder::new(options);
    for value in values {
        batch.append(now_ms, Some(b"key"), *value);
    }
    ProduceRequest {
        transactional_id: options.transactional.then(|| TRANSACTIONAL_ID.to_owned()),
        ..requests::produce(topic, Uuid::ZERO, 0, batch.build().to_bytes())
    }
}

/// Returns the body of a successful response.
pub(crate) fn http(port: u16, target: &str, body: &str) -> Option<String> {
    let response = http::send(([127, 0, 0, 1], port).into(), target, "", body).ok()?;
    Some(response.strip_prefix("HTTP/1.1 200")?.split_once("\r\n\r\n")?.1.to_owned())
}
