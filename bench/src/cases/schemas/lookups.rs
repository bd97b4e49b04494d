//! Loading a large registry, and lookups by id.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use barnabas_records::{BatchBuilder, BatchOptions};
use barnabas_testkit::cluster::until;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection, PRODUCE_VERSION};
use barnabas_testkit::progress::{Gauge, step};
use barnabas_testkit::registry::{RegistryConnection, TOPIC};
use barnabas_testkit::{ensure, usage};
use serde_json::json;

use super::{RegistryBroker, TIMEOUT, Totals};
use crate::cases::session::Samples;
use crate::load::expect_acknowledged;
use crate::report::Metric;

const SCHEMAS: u32 = 100_000;
const VERSIONS_PER_SUBJECT: u32 = 5;
/// Produce requests in flight while the schemas are stored. Divides [`SCHEMAS`].
const PIPELINED: u32 = 100;
/// Each has one request in flight.
const CONNECTIONS: u32 = 16;
const LOOKUP_TIME: Duration = Duration::from_secs(3);
/// Coprime to [`SCHEMAS`], so that lookups visit all ids out of order.
const ID_STRIDE: u32 = 7_919;

pub(super) fn measure(binary: &Path, rounds: u32) -> Result<Samples> {
    let mut server = RegistryBroker::start(binary)?;
    let port = server.port;
    let schemas: Vec<_> = (0..SCHEMAS).map(schema).collect();
    step(&format!("store {SCHEMAS} schemas"), || store(&server, &schemas))?;
    let mut samples = Vec::new();
    for round in 1..=rounds {
        println!("  restart and look up schemas, round {round} of {rounds}");
        server.broker.terminate()?;
        let started = Instant::now();
        server.broker.restart()?;
        until("the registry has loaded", TIMEOUT, || {
            RegistryConnection::open(port)?.schema(SCHEMAS).map(|_| None)
        })?;
        let loading = Metric::cost("loading", "s");
        samples.push((loading, started.elapsed().as_secs_f64()));
        let mut totals = Totals::default();
        server.measure(&mut totals, || look_up(port, &schemas))?;
        let lookups = Metric::rate("lookups", "per CPU second");
        samples.push((lookups, totals.per_cpu_second()));
    }
    let resident = usage::resident_mib(server.broker.pid().context("the broker stopped")?)?;
    samples.push((Metric::cost("resident memory", "MiB"), resident));
    Ok(samples)
}

/// An Avro record with ten fields.
fn schema(index: u32) -> String {
    let field =
        |number| format!(r#"{{"name":"field_{index}_{number}","type":"long","default":0}}"#);
    let fields = Vec::from_iter((0..10).map(field)).join(",");
    let name = format!("Event{}", index / VERSIONS_PER_SUBJECT);
    format!(r#"{{"type":"record","name":"{name}","fields":[{fields}]}}"#)
}

/// Writes one batch per schema to the topic, as a registry does.
fn store(server: &RegistryBroker, schemas: &[String]) -> Result<()> {
    let mut connection = Connection::open(&server.broker.bootstrap())?;
    until("the registry has loaded", TIMEOUT, || {
        RegistryConnection::open(server.port)?.subjects().map(|_| None)
    })?;
    let mut gauge = Gauge::new(schemas.len());
    for (index, schema) in (0..SCHEMAS).zip(schemas) {
        let subject = format!("topic-{}-value", index / VERSIONS_PER_SUBJECT);
        let (id, version) = (index + 1, index % VERSIONS_PER_SUBJECT + 1);
        let key = format!(
            r#"{{"keytype":"SCHEMA","subject":"{subject}","version":{version},"magic":1}}"#
        );
        let value = json!({
            "subject": subject, "version": version, "id": id, "schema": schema, "deleted": false,
        });
        let mut batch = BatchBuilder::new(BatchOptions::default());
        batch.append(kafka::now_ms(), Some(key.as_bytes()), Some(value.to_string().as_bytes()));
        let request = kafka::produce_request(TOPIC, 0, batch.build().to_bytes());
        connection.send(&kafka::frame(&request, PRODUCE_VERSION)?)?;
        if id.is_multiple_of(PIPELINED) {
            (0..PIPELINED).try_for_each(|_| expect_acknowledged(&mut connection))?;
        }
        gauge.advance();
    }
    Ok(())
}

/// Returns the number of lookups.
fn look_up(port: u16, schemas: &[String]) -> Result<u64> {
    let deadline = Instant::now() + LOOKUP_TIME;
    let client = move |number: u32| -> Result<u64> {
        let mut connection = RegistryConnection::open(port)?;
        let (mut index, mut count) = (number * SCHEMAS / CONNECTIONS, 0);
        while Instant::now() < deadline {
            let id = index + 1;
            ensure!(connection.schema(id)? == schemas[index as usize], "wrong schema for id {id}");
            index = (index + ID_STRIDE) % SCHEMAS;
            count += 1;
        }
        Ok(count)
    };
    thread::scope(|scope| {
        let clients: Vec<_> = (0..CONNECTIONS).map(|it| scope.spawn(move || client(it))).collect();
        clients
            .into_iter()
            .map(|it| it.join().map_err(|_| Failure::new("a client panicked"))?)
            .sum()
    })
}
