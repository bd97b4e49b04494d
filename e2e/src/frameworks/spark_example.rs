//! Runs `examples/spark` twice on a topic with committed, aborted and open transactions.

use std::fs;
use std::path::Path;

use barnabas_records::{BatchBuilder, BatchOptions, ProducerFields};
use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{
    self, Connection, FETCH_VERSION, PRODUCE_VERSION, acknowledged, produce_request,
};
use barnabas_wire::ErrorCode;
use barnabas_wire::api::end_txn::EndTxnRequest;
use serde_json::Value;

use super::example::{Example, Project};
use super::{TIMEOUT, write};
use crate::faults::RunOptions;

const PROJECT: Project = Project {
    directory: "spark",
    name: "order-archive",
    sources: &["java/example/OrderArchive.java"],
};
const TOPIC: &str = "orders";
/// Records per batch.
const RECORDS: usize = 500;
/// Longer than a run of the job.
const TRANSACTION_TIMEOUT_MS: i32 = 600_000;
/// The last version without an epoch bump.
const END_TXN_VERSION: i16 = 3;

pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let example = Example::prepare(options.system, &PROJECT, "")?;
    archive_twice(&example).map_err(|error| example.cluster.with_log_tails(&error))
}

fn archive_twice(example: &Example) -> Result<()> {
    let cluster = &example.cluster;
    let mut expected = write_plain(cluster, "first")?;
    Transaction::begin(cluster, "aborted")?.abort()?;
    expected.extend(Transaction::begin(cluster, "committed")?.commit()?);
    let open = Transaction::begin(cluster, "open")?;
    archive(example, &mut expected)?;

    expected.extend(open.commit()?);
    expected.extend(write_plain(cluster, "second")?);
    // The job must finish although its last offsets have no visible record.
    Transaction::begin(cluster, "aborted-last")?.abort()?;
    archive(example, &mut expected)
}

/// Runs the job, and compares the files of all runs with `expected`.
fn archive(example: &Example, expected: &mut [String]) -> Result<()> {
    let dir = example.dir.path().join("archive");
    example.start(&[&dir.display().to_string()])?.wait()?;
    let mut found = read_items(&dir.join("orders"))?;
    found.sort_unstable();
    expected.sort_unstable();
    let difference = found.iter().zip(&*expected).find(|(found, expected)| found != expected);
    ensure!(
        found == expected,
        "{} records instead of {}; first difference: {difference:?}",
        found.len(),
        expected.len()
    );
    println!("    {} committed records are archived once", found.len());
    Ok(())
}

fn read_items(dir: &Path) -> Result<Vec<String>> {
    let mut items = Vec::new();
    for entry in fs::read_dir(dir)? {
        let path = entry?.path();
        if path.extension().is_some_and(|extension| extension == "json") {
            for line in fs::read_to_string(path)?.lines() {
                let row: Value = serde_json::from_str(line)?;
                items.push(row["item"].as_str().context(line)?.to_owned());
            }
        }
    }
    Ok(items)
}

/// Writes a batch to every partition without a transaction, and returns the values.
fn write_plain(cluster: &Cluster, name: &str) -> Result<Vec<String>> {
    let mut written = Vec::new();
    for partition in cluster.topic(TOPIC)? {
        let values = values(&format!("{name}-{}", partition.index));
        write(cluster, TOPIC, partition.index, &values)?;
        written.extend(values);
    }
    Ok(written)
}

fn values(prefix: &str) -> Vec<String> {
    (0..RECORDS).map(|number| format!("{prefix}-{number}")).collect()
}

/// An open transaction with one batch on partition 0.
struct Transaction {
    connection: Connection,
    id: &'static str,
    producer: ProducerFields,
}

impl Transaction {
    fn begin(cluster: &Cluster, id: &'static str) -> Result<Self> {
        let mut connection = cluster.connect(0)?;
        let (producer_id, epoch) =
            connection.begin_transaction(id, TOPIC, TRANSACTION_TIMEOUT_MS)?;
        let producer = ProducerFields { id: producer_id, epoch, base_sequence: 0 };
        let options = BatchOptions { producer, transactional: true, ..BatchOptions::default() };
        let mut batch = BatchBuilder::new(options);
        for value in values(id) {
            batch.append(kafka::now_ms(), None, Some(value.as_bytes()));
        }
        let mut request = produce_request(TOPIC, 0, batch.build().to_bytes());
        request.transactional_id = Some(id.to_owned());
        let written = acknowledged(&connection.request(&request, PRODUCE_VERSION)?);
        ensure!(written.is_ok(), "failed to write in transaction {id}: {written:?}");
        Ok(Self { connection, id, producer })
    }

    /// Returns the committed values.
    fn commit(mut self) -> Result<Vec<String>> {
        self.end(true)?;
        Ok(values(self.id))
    }

    fn abort(mut self) -> Result<()> {
        self.end(false)
    }

    fn end(&mut self, committed: bool) -> Result<()> {
        let request = EndTxnRequest {
            transactional_id: self.id.to_owned(),
            producer_id: self.producer.id,
            producer_epoch: self.producer.epoch,
            committed,
        };
        let code = self.connection.request(&request, END_TXN_VERSION)?.error_code;
        ensure!(code == ErrorCode::NONE, "failed to end transaction {}: {code:?}", self.id);
        // The coordinator writes the marker after it responds.
        let request = kafka::fetch_request(TOPIC, &[(0, 0)]);
        until("no transaction is open", TIMEOUT, || {
            let response = self.connection.request(&request, FETCH_VERSION)?;
            let topic = response.responses.first().context("no topic in the response")?;
            let partition = topic.partitions.first().context("no partition in the response")?;
            let (stable, end) = (partition.last_stable_offset, partition.high_watermark);
            Ok((stable != end).then(|| format!("stable up to {stable} of {end}")))
        })
        .map(drop)
    }
}
