//! A Flink job that copies a topic and is killed with an open transaction.

use std::slice::from_mut;
use std::thread;
use std::time::Duration;

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::error::Result;
use barnabas_testkit::{clients, ensure};
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::Reader;
use super::{start_single_broker, write};
use crate::faults::RunOptions;

pub(crate) const TOPICS: [&str; 2] = ["original", "copy"];
/// Writes span several checkpoints, so only some records are committed when the job is killed.
const PORTIONS: usize = 50;
const PORTION: usize = 100;
const PAUSE: Duration = Duration::from_millis(40);

/// Each transaction has a new id. After a kill, the job tries the ids that may have been used.
pub(super) fn run_incrementing(options: RunOptions<'_>) -> Result<()> {
    run(options, "INCREMENTING")
}

/// Reuses a pool of ids. After a kill, the job lists the open transactions.
pub(super) fn run_pooling(options: RunOptions<'_>) -> Result<()> {
    run(options, "POOLING")
}

/// Kills a job with the given `TransactionNamingStrategy` once in a short run, otherwise four
/// times.
fn run(options: RunOptions<'_>, naming: &str) -> Result<()> {
    let kills = if options.is_short { 1 } else { 4 };
    let cluster = start_single_broker(options.system)?;
    copy(&cluster, naming, kills).map_err(|error| cluster.with_log_tails(&error))
}

fn copy(cluster: &Cluster, naming: &str, kills: usize) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-flink-")?;
    for topic in TOPICS {
        cluster.create_topic(topic, 1, &[])?;
    }
    let bootstrap = cluster.bootstrap().join(",");
    let checkpoints = dir.path().join("checkpoints").display().to_string();
    let arguments = [bootstrap.as_str(), &checkpoints, TOPICS[0], TOPICS[1], naming];
    let mut job = Jvm::start_with(clients::flink, dir.path(), "flink", "Copy", &arguments)?;
    let mut reader = Reader::start(cluster, dir.path(), TOPICS[1])?;
    let mut written = 0;
    for round in 0..=kills {
        written = write_more(cluster, written, PORTION)?;
        // The job runs by now.
        reader.await_count(written, from_mut(&mut job))?;
        for _ in 0..PORTIONS {
            written = write_more(cluster, written, PORTION)?;
            thread::sleep(PAUSE);
        }
        if round < kills {
            job.ensure_alive()?;
            job.kill();
            println!("    killed after {} of {written} records", reader.count()?);
            job.restart()?;
        }
    }
    reader.await_count(written, from_mut(&mut job))?;
    job.kill();
    let records = reader.end(cluster)?;
    let wrong = records.iter().enumerate().find(|(at, record)| record.value != at.to_string());
    ensure!(wrong.is_none(), "out of order at {wrong:?}");
    ensure!(records.len() == written, "{} of {written} records", records.len());
    println!("    {written} records delivered exactly once");
    Ok(())
}

/// Writes the next numbers, and returns the one that follows.
pub(crate) fn write_more(cluster: &Cluster, from: usize, count: usize) -> Result<usize> {
    let values: Vec<String> = (from..from + count).map(|number| number.to_string()).collect();
    write(cluster, TOPICS[0], 0, &values)?;
    Ok(from + count)
}
