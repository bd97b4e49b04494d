//! Chains two `TransactionalMessageCopier`s while each of three brokers is killed in turn, which
//! covers the leaders and coordinators of both.

use std::path::Path;

use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::{Reader, Record};
use super::{TIMEOUT, write};
use crate::faults::RunOptions;

/// The topics of the chain, in order.
const TOPICS: [&str; 3] = ["original", "copy", "copy-of-copy"];
const PARTITIONS: i32 = 3;
/// How many records each partition gets for each kill.
const RECORDS: usize = 1_000;
/// Number of delivered records after which a broker is killed.
const KILL_AFTER: usize = 200;

const SETTINGS: &[(&str, &str)] =
    &[("offsets.topic.num.partitions", "6"), ("transaction.state.log.num.partitions", "6")];

/// Each broker is killed once, or three times.
pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let rounds = if options.is_short { 1 } else { 3 };
    let mut cluster =
        Cluster::start(&ClusterOptions::three_nodes(options.system).with_properties(SETTINGS))?;
    let outcome = copy(&mut cluster, rounds);
    outcome.map_err(|error| cluster.with_log_tails(&error))
}

fn copy(cluster: &mut Cluster, rounds: usize) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-copiers-")?;
    for topic in TOPICS {
        cluster.create_topic(topic, PARTITIONS, &[])?;
    }
    let mut copiers = [
        copier(cluster, dir.path(), TOPICS[0], TOPICS[1])?,
        copier(cluster, dir.path(), TOPICS[1], TOPICS[2])?,
    ];
    let mut reader = Reader::start(cluster, dir.path(), TOPICS[2])?;
    let mut written = 0;
    for broker in cluster.brokers().repeat(rounds) {
        let values: Vec<String> = (written..written + RECORDS).map(|it| it.to_string()).collect();
        for partition in 0..PARTITIONS {
            write(cluster, TOPICS[0], partition, &values)?;
        }
        reader.await_count(written * PARTITIONS as usize + KILL_AFTER, &mut copiers)?;
        cluster.node_mut(broker)?.kill();
        println!("    broker {broker} killed after {} records", reader.count()?);
        written += RECORDS;
        reader.await_count(written * PARTITIONS as usize, &mut copiers)?;
        cluster.node_mut(broker)?.start()?;
        cluster.await_brokers(3, TIMEOUT)?;
        for topic in TOPICS {
            cluster.await_in_sync(topic, TIMEOUT)?;
        }
    }
    copiers.iter_mut().for_each(Jvm::kill);
    verify(written, &reader.end(cluster)?)
}

/// Starts a copier, which exits when it is done or fails. A restart resumes after the last
/// committed transaction.
fn copier(cluster: &Cluster, dir: &Path, from: &str, to: &str) -> Result<Jvm> {
    let (bootstrap, name) = (cluster.bootstrap().join(","), format!("copier-of-{from}"));
    let class = "org.apache.kafka.tools.TransactionalMessageCopier";
    let ids = ["--transactional-id", &name, "--consumer-group", &name];
    let topics = ["--input-topic", from, "--output-topic", to];
    // Group mode consumes all partitions but still requires `--input-partition`.
    let group = ["--group-mode", "--use-group-metadata", "--input-partition", "0"];
    // Many small transactions, some aborted, so that each fault interrupts one.
    let transactions = ["--transaction-size", "50", "--enable-random-aborts"];
    let broker = ["--broker-list", bootstrap.as_str()];
    let arguments = [&broker[..], &ids, &topics, &group, &transactions].concat();
    Ok(Jvm::start(dir, &name, class, &arguments)?.with_auto_restart())
}

/// Checks that each partition contains `0..written` in order.
fn verify(written: usize, records: &[Record]) -> Result<()> {
    for partition in 0..PARTITIONS {
        let partition_records = records.iter().filter(|record| record.partition == partition);
        let values: Vec<&str> = partition_records.map(|record| record.value.as_str()).collect();
        let mismatch = values.iter().enumerate().find(|(at, value)| at.to_string() != **value);
        ensure!(mismatch.is_none(), "partition {partition} is out of order at {mismatch:?}");
        let count = values.len();
        ensure!(count == written, "partition {partition} has {count} of {written} records");
    }
    println!("    {} records delivered exactly once", records.len());
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn detects_lost_duplicated_and_reordered_records() {
        let check = |values: &[&str]| {
            let record = |(partition, value): (i32, &&str)| Record {
                partition,
                key: "null".to_owned(),
                value: (*value).to_owned(),
            };
            let all = (0..PARTITIONS).flat_map(|it| values.iter().map(move |value| (it, value)));
            verify(3, &all.map(record).collect::<Vec<_>>())
        };
        assert!(check(&["0", "1", "2"]).is_ok());
        assert!(check(&["0", "1"]).is_err());
        assert!(check(&["0", "1", "1", "2"]).is_err());
        assert!(check(&["0", "2", "1"]).is_err());
    }
}
