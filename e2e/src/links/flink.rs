//! A Flink job stops with a savepoint on Apache Kafka, and resumes from it on Barnabas. The job
//! has no group, so the source offsets can only come from the savepoint.

use std::fs;
use std::path::Path;
use std::slice::from_mut;

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::error::Result;
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure};
use tempfile::TempDir;

use super::target::Target;
use crate::frameworks::flink::{TOPICS, write_more};
use crate::frameworks::jvm::Jvm;
use crate::frameworks::reader::Reader;
use crate::frameworks::start_single_broker;

const LINK: &str = "old";
const BATCH: usize = 1_000;
/// The sink's uid and transactional id prefix on each cluster. They differ because the sink's state
/// names transactions that only the source's coordinator knows.
const SINKS: [&str; 2] = ["before", "after"];

/// Moves `Count.java`.
///
/// # Errors
///
/// Fails if the job repeats or skips a record, or loses its count.
pub fn run(cli: &Path, broker: &Path) -> Result<()> {
    let source = start_single_broker(&System::Apache)?;
    let target = Target::start(cli, broker, &[])?;
    migrate(&source, &target).map_err(|error| source.with_log_tails(&target.explain(LINK, &error)))
}

fn migrate(source: &Cluster, target: &Target) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-flink-")?;
    let [input, output] = TOPICS;
    let start = |cluster: &Cluster, sink: &str| {
        let (bootstrap, path) = (cluster.bootstrap().join(","), dir.path().display().to_string());
        let arguments = [bootstrap.as_str(), &path, input, output, sink];
        Jvm::start_with(clients::flink, dir.path(), sink, "Count", &arguments)
    };
    for topic in TOPICS {
        source.create_topic(topic, 1, &[])?;
    }
    let mut written = write_more(source, 0, BATCH)?;
    target.create(LINK, &source.bootstrap().join(","), &["--topic", input, "--topic", output])?;
    target.await_end(output, 0, 0)?;
    // One reader follows the copy through the promotion.
    let mut reader = Reader::start(&target.cluster, dir.path(), output)?;
    let mut job = start(source, SINKS[0])?;
    reader.await_count(written, from_mut(&mut job))?;
    written = write_more(source, written, BATCH)?;
    fs::write(dir.path().join("stop"), "")?;
    job.wait()?;

    // The savepoint's offset is then below the end of the copy.
    written = write_more(source, written, BATCH)?;
    target.link(&["promote", LINK, "--wait", "2m"])?;
    written = write_more(&target.cluster, written, BATCH)?;
    let mut job = start(&target.cluster, SINKS[1])?;
    reader.await_count(written, from_mut(&mut job))?;
    fs::write(dir.path().join("stop"), "")?;
    job.wait()?;

    let records = reader.end(&target.cluster)?;
    let wrong = records.iter().enumerate().find(|(at, it)| it.value != format!("{at} {}", at + 1));
    ensure!(wrong.is_none(), "wrong value or count at {wrong:?}");
    ensure!(records.len() == written, "{} of {written} records", records.len());
    println!("    {written} records counted exactly once");
    Ok(())
}
