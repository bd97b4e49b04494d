//! Records as common producers write them, defined in `dataset.yaml`.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::net::SocketAddr;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_wire::api::{EndTxnRequest, FindCoordinatorRequest, ProduceRequest};
use barnabas_wire::{ErrorCode, Uuid};
use serde::Deserialize;
use serde_json::{Value, json};

use super::client::Client;
use super::{TIMEOUT, eventually, http, now_ms, requests};

const TRANSACTIONAL_ID: &str = "dataset";

/// A topic with one partition. Its name starts with `shop.`.
#[derive(Deserialize)]
pub(crate) struct Topic {
    pub name: String,
    /// The REST proxy's embedded format for these records.
    pub format: String,
    #[serde(default)]
    schemas: Vec<(String, i32, Value)>,
    /// In offset order. The last record is not aborted.
    pub records: Vec<Record>,
}

/// A record, which [`load`] writes as its own batch.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Record {
    /// Transaction markers leave gaps.
    pub offset: i64,
    pub key: Data,
    /// `None` in a tombstone.
    pub value: Option<Data>,
    #[serde(default)]
    pub headers: Vec<(String, Data)>,
    /// Whether the record's transaction commits; `None` outside a transaction.
    pub commits: Option<bool>,
}

/// A key, a value or a header value.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Data {
    /// `None` for binary data.
    pub text: Option<String>,
    /// Binary data, which may have spaces between its fields.
    pub hex: Option<String>,
    /// Set for data in Confluent's wire format.
    pub schema_id: Option<i32>,
    /// What the application serialized, in the JSON encoding of its format; `None` for a string.
    pub decoded: Option<Value>,
}

impl Topic {
    /// The records that a `read_committed` consumer receives.
    pub(crate) fn committed(&self) -> impl Iterator<Item = &Record> {
        self.records.iter().filter(|it| it.commits != Some(false))
    }
}

impl Data {
    pub(crate) fn bytes(&self) -> Vec<u8> {
        let Some(hex) = &self.hex else { return self.text.clone().unwrap().into() };
        let hex = hex.replace(' ', "");
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
        (0..hex.len()).step_by(2).map(byte).collect()
    }
}

pub(crate) fn topics() -> Vec<Topic> {
    serde_yaml::from_str(include_str!("dataset.yaml")).unwrap()
}

/// Writes the data set, with the current time, to a new cluster of one broker and to its registry.
pub(crate) fn load(client: &mut Client, registry: SocketAddr) {
    for Topic { name, format, schemas, records } in topics() {
        assert_eq!(client.create_with(&name, 1), ErrorCode::NONE);
        eventually(TIMEOUT, || client.offset(&name, -1) == 0);
        for (part, id, schema) in schemas {
            let schema = schema.as_str().map_or_else(|| schema.to_string(), str::to_owned);
            let body = json!({"schemaType": format.to_uppercase(), "schema": schema}).to_string();
            let target = format!("POST /subjects/{name}-{part}/versions");
            let response = http::send(registry, &target, "", &body).unwrap();
            assert!(response.contains(&format!("\"id\":{id}")), "{response}");
        }
        for record in &records {
            let Some(committed) = record.commits else {
                produce(client, &name, record, ProducerFields::NONE);
                continue;
            };
            let producer = init_transactions(client);
            produce(client, &name, record, producer);
            let ProducerFields { id: producer_id, epoch: producer_epoch, .. } = producer;
            let transactional_id = TRANSACTIONAL_ID.into();
            let end = EndTxnRequest { transactional_id, producer_id, producer_epoch, committed };
            assert_eq!(client.call_latest(&end).error_code, ErrorCode::NONE);
            eventually(TIMEOUT, || client.fetch(&name, 0, 1).last_stable_offset > record.offset);
        }
    }
}

fn init_transactions(client: &mut Client) -> ProducerFields {
    let find =
        FindCoordinatorRequest { key_type: 1, ..requests::find_coordinator(TRANSACTIONAL_ID) };
    client.call_with_retry(&find, |it| it.coordinators[0].error_code);
    let init = requests::init_producer_id(TRANSACTIONAL_ID, 60_000);
    let response = client.call_with_retry(&init, |it| it.error_code);
    ProducerFields { id: response.producer_id, epoch: response.producer_epoch, base_sequence: 0 }
}

/// Produce version 12 adds the partition to the transaction (KIP-890).
fn produce(client: &mut Client, topic: &str, record: &Record, producer: ProducerFields) {
    let transactional = record.commits.is_some();
    let mut batch = BatchBuilder::new(BatchOptions { producer, transactional, ..<_>::default() });
    let headers: Vec<_> = record.headers.iter().map(|(name, it)| (name, it.bytes())).collect();
    let headers: Vec<_> = headers.iter().map(|it| (it.0.as_bytes(), Some(&*it.1))).collect();
    let (key, value) = (record.key.bytes(), record.value.as_ref().map(Data::bytes));
    batch.append_with_headers(now_ms(), Some(&key), value.as_deref(), &headers);
    let request = requests::produce(topic, Uuid::ZERO, 0, batch.build().to_bytes());
    let transactional_id = transactional.then(|| TRANSACTIONAL_ID.into());
    let response = client.call(12, &ProduceRequest { transactional_id, ..request });
    let appended = &response.responses[0].partition_responses[0];
    assert_eq!((appended.error_code, appended.base_offset), (ErrorCode::NONE, record.offset));
}
