//! The CPU time per record of each level of schema validation.

use std::path::Path;
use std::time::Duration;

use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::registry::RegistryConnection;
use barnabas_wire::ErrorCode;
use bytes::Bytes;
use serde_json::{Value, json};

use super::{RegistryBroker, TIMEOUT, Totals};
use crate::cases::session::Session;
use crate::load::{self, PARTITIONS};
use crate::report::{Metric, Side};

/// Short turns expose both topics to the same changes in machine load.
const TURN_TIME: Duration = Duration::from_millis(100);
/// Turns per topic and round. Even, so that each topic goes first equally often.
const TURNS: usize = 6;
const CONNECTIONS: usize = 2;
const BATCH_BYTES: usize = 64 << 10;
/// Every record has this many string fields.
const FIELDS: u8 = 10;
/// String lengths for records of about 100 bytes and 1 kB.
const FIELD_BYTES: [u8; 2] = [9, 100];

#[derive(Clone, Copy, Debug)]
enum Format {
    Avro,
    Protobuf,
    Json,
}

/// Id validation is the same for all formats.
const CASES: [(Format, &str); 4] = [
    (Format::Avro, "id"),
    (Format::Avro, "payload"),
    (Format::Protobuf, "payload"),
    (Format::Json, "payload"),
];

pub(super) fn measure(binary: &Path, session: &mut Session) {
    for field_bytes in FIELD_BYTES {
        for (format, level) in CASES {
            let payload = format.payload(field_bytes);
            let workload = format!("{format:?} {level}, {} B", frame(0, &payload).len());
            for _ in 0..session.scaled(7, 1) {
                session.attempt(Side::Candidate, &workload, |session| {
                    let [off, on] = round(binary, format, level, &payload)?;
                    let metric = Metric::cost("added CPU", "µs/record");
                    let added = 1e6 / on.per_cpu_second() - 1e6 / off.per_cpu_second();
                    session.report.record(Side::Candidate, &workload, metric, added)
                });
            }
        }
    }
}

/// Produces in turns to a topic without validation and one with it. Uses a new broker, so that no
/// round competes with the disk writes of the previous one.
fn round(binary: &Path, format: Format, level: &str, payload: &[u8]) -> Result<[Totals; 2]> {
    let server = RegistryBroker::start(binary)?;
    let frames =
        [prepare(&server, format, "off", payload)?, prepare(&server, format, level, payload)?];
    let routes = load::plaintext_routes(&server.broker.bootstrap());
    let mut totals = [Totals::default(); 2];
    for index in [0, 1, 1, 0].repeat(TURNS / 2) {
        server.measure(&mut totals[index], || {
            let frames = std::slice::from_ref(&frames[index]);
            let batches = load::send_unthrottled(&routes, frames, CONNECTIONS, TURN_TIME)?;
            Ok(batches * batch_records(payload) as u64)
        })?;
    }
    Ok(totals)
}

/// Creates a topic with this level of validation. Returns a Produce frame for each partition.
fn prepare(
    server: &RegistryBroker,
    format: Format,
    level: &str,
    payload: &[u8],
) -> Result<Vec<Bytes>> {
    let topic = &format!("orders-{level}");
    let mut id = 0;
    until("the schema is registered", TIMEOUT, || {
        let mut registry = RegistryConnection::open(server.port)?;
        id = registry.register(&format!("{topic}-value"), format.name(), &format.schema())?;
        Ok(None)
    })?;
    let mut connection = Connection::open(&server.broker.bootstrap())?;
    connection.create_topic(topic, PARTITIONS, &[("value.schema.validation", level)])?;
    let record = frame(id, payload);
    let batch = kafka::batch(kafka::now_ms(), vec![record.as_slice(); batch_records(payload)]);
    let mut frames = Vec::new();
    for partition in 0..PARTITIONS {
        connection.produce(topic, partition, batch.clone())?;
        let request = kafka::produce_request(topic, partition, batch.clone());
        frames.push(kafka::frame(&request, PRODUCE_VERSION)?);
    }
    expect_verdict(&mut connection, topic, &frame(id + 1, payload), level != "off")?;
    expect_verdict(&mut connection, topic, &record[..record.len() - 1], level == "payload")?;
    Ok(frames)
}

fn batch_records(payload: &[u8]) -> usize {
    BATCH_BYTES / frame(0, payload).len()
}

/// Proves that the measured level of validation is in effect.
fn expect_verdict(
    connection: &mut Connection,
    topic: &str,
    record: &[u8],
    is_rejected: bool,
) -> Result<()> {
    let request = kafka::produce_request(topic, 0, kafka::batch(kafka::now_ms(), [record]));
    let found = kafka::acknowledged(&connection.request(&request, PRODUCE_VERSION)?).err();
    let expected = is_rejected.then_some(ErrorCode::INVALID_RECORD);
    ensure!(found == expected, "an invalid record got the error {found:?}, not {expected:?}");
    Ok(())
}

fn frame(id: u32, payload: &[u8]) -> Vec<u8> {
    [&[0], id.to_be_bytes().as_slice(), payload].concat()
}

impl Format {
    fn name(self) -> &'static str {
        match self {
            Self::Avro => "AVRO",
            Self::Protobuf => "PROTOBUF",
            Self::Json => "JSON",
        }
    }

    fn schema(self) -> String {
        match self {
            Self::Avro => {
                let fields: Value =
                    names().map(|it| json!({"name": it, "type": "string"})).collect();
                json!({"type": "record", "name": "Order", "fields": fields}).to_string()
            }
            Self::Protobuf => {
                let fields = Vec::from_iter((1..=FIELDS).map(|it| format!("string f{it} = {it};")));
                format!("syntax = \"proto3\"; message Order {{ {} }}", fields.join(" "))
            }
            Self::Json => {
                let fields: Value = names().map(|it| (it, json!({"type": "string"}))).collect();
                let required: Value = names().collect();
                json!({"type": "object", "properties": fields, "required": required}).to_string()
            }
        }
    }

    /// `length` must be below 128.
    fn payload(self, length: u8) -> Vec<u8> {
        let text = "x".repeat(length.into());
        let field = |prefix: &[u8]| [prefix, text.as_bytes()].concat();
        match self {
            // Lengths are zigzag varints.
            Self::Avro if length < 64 => field(&[length * 2]).repeat(FIELDS.into()),
            Self::Avro => field(&[length * 2, 1]).repeat(FIELDS.into()),
            // The index of the first message, then length-delimited fields.
            Self::Protobuf => {
                let fields = (1..=FIELDS).flat_map(|number| field(&[(number << 3) | 2, length]));
                [0].into_iter().chain(fields).collect()
            }
            Self::Json => {
                Value::from_iter(names().map(|it| (it, text.as_str()))).to_string().into()
            }
        }
    }
}

fn names() -> impl Iterator<Item = String> {
    (1..=FIELDS).map(|number| format!("f{number}"))
}
