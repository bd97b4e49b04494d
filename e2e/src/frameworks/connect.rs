//! A worker of Kafka Connect in distributed mode: one connector reads a file exactly once, another
//! writes another file. The worker is killed in the middle of the first file.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::slice::from_mut;

use barnabas_testkit::cluster::{Cluster, until};
use barnabas_testkit::error::Result;
use barnabas_testkit::{ensure, ports};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::jvm::Jvm;
use super::reader::Reader;
use super::{TIMEOUT, start_single_broker};
use crate::faults::RunOptions;

const TOPIC: &str = "file";
/// Lines written per kill.
const LINES: usize = 10_000;
/// Number of delivered lines after which the worker is killed.
const KILL_AFTER: usize = 300;
/// Prefix of each line. No line is part of another.
const WORD: &str = "line ";

/// Kills the worker once in a short run, otherwise four times.
pub(super) fn run(options: RunOptions<'_>) -> Result<()> {
    let kills = if options.is_short { 1 } else { 4 };
    let cluster = start_single_broker(options.system)?;
    copy(&cluster, kills).map_err(|error| cluster.with_log_tails(&error))
}

fn copy(cluster: &Cluster, kills: usize) -> Result<()> {
    let dir = TempDir::with_prefix("barnabas-connect-")?;
    let (source, sink) = (dir.path().join("source"), dir.path().join("sink"));
    let mut file = File::create(&source)?;
    cluster.create_topic(TOPIC, 1, &[])?;
    let [port] = ports::free()?;
    let settings = dir.path().join("worker.properties");
    fs::write(&settings, worker_settings(&cluster.bootstrap().join(","), port))?;
    let class = "org.apache.kafka.connect.cli.ConnectDistributed";
    let settings = settings.display().to_string();
    let mut worker = Jvm::start_worker(dir.path(), "connect", class, &settings)?;
    let mut reader = Reader::start(cluster, dir.path(), TOPIC)?;
    configure(&mut worker, port, "source", &source_connector(&source))?;
    configure(&mut worker, port, "sink", &sink_connector(&sink))?;
    let mut written = 0;
    for round in 0..=kills {
        let lines = (written..written + LINES).map(|number| format!("{WORD}{number}\n"));
        file.write_all(lines.collect::<String>().as_bytes())?;
        if round < kills {
            reader.await_count(written + KILL_AFTER, from_mut(&mut worker))?;
            worker.kill();
            println!("    worker killed after {} lines", reader.count()?);
            worker.restart()?;
        }
        written += LINES;
    }
    reader.await_count(written, from_mut(&mut worker))?;
    await_sink(&mut worker, &sink, written)?;
    worker.terminate()?;
    let records = reader.end(cluster)?;
    let found: Vec<&str> = records.iter().map(|record| record.value.as_str()).collect();
    let source = fs::read_to_string(&source)?;
    let is_equal = source.lines().eq(found.iter().copied());
    ensure!(is_equal, "{} records of {written} lines, or in another order", found.len());
    println!("    {written} lines delivered exactly once");
    Ok(())
}

fn worker_settings(bootstrap: &str, port: u16) -> String {
    let text = "org.apache.kafka.connect.storage.StringConverter";
    format!(
        "bootstrap.servers={bootstrap}
group.id=connect
listeners=http://127.0.0.1:{port}
key.converter={text}
value.converter={text}
config.storage.topic=connect-configs
config.storage.replication.factor=1
offset.storage.topic=connect-offsets
offset.storage.replication.factor=1
offset.storage.partitions=5
status.storage.topic=connect-status
status.storage.replication.factor=1
status.storage.partitions=1
exactly.once.source.support=enabled
plugin.discovery=service_load
# What a worker had that was killed goes on soon.
session.timeout.ms=6000
heartbeat.interval.ms=1000
scheduled.rebalance.max.delay.ms=0
offset.flush.interval.ms=1000
producer.transaction.timeout.ms=10000
consumer.session.timeout.ms=6000
consumer.heartbeat.interval.ms=1000
consumer.isolation.level=read_committed
"
    )
}

/// A transaction for every hundred lines.
fn source_connector(file: &Path) -> Value {
    json!({
        "connector.class": "org.apache.kafka.connect.file.FileStreamSourceConnector",
        "tasks.max": "1",
        "file": file.display().to_string(),
        "topic": TOPIC,
        "batch.size": "100",
        "exactly.once.support": "required",
    })
}

fn sink_connector(file: &Path) -> Value {
    json!({
        "connector.class": "org.apache.kafka.connect.file.FileStreamSinkConnector",
        "tasks.max": "1",
        "file": file.display().to_string(),
        "topics": TOPIC,
    })
}

/// Creates a connector, retrying until the worker accepts it.
fn configure(worker: &mut Jvm, port: u16, name: &str, config: &Value) -> Result<()> {
    let body = config.to_string();
    let request = format!(
        "PUT /connectors/{name}/config HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    let created = until(&format!("the connector {name} is created"), TIMEOUT, || {
        let mut stream = TcpStream::connect(("127.0.0.1", port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.write_all(request.as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok((!response.starts_with("HTTP/1.1 20")).then_some(response))
    });
    worker.ensure_alive()?;
    created.map(|_| ())
}

/// After a kill, the sink rewrites uncommitted lines, possibly after a partial line.
fn await_sink(worker: &mut Jvm, sink: &Path, count: usize) -> Result<()> {
    let filled = until(&format!("{count} lines are written"), TIMEOUT, || {
        let written = fs::read_to_string(sink)?;
        let missing = missing(&written, count);
        Ok((missing > 0).then(|| format!("{missing} are missing")))
    });
    worker.ensure_alive()?;
    filled.map(|_| ())
}

fn missing(written: &str, count: usize) -> usize {
    let mut is_present = vec![false; count];
    for number in written.split(WORD).filter_map(|rest| rest.trim_end().parse::<usize>().ok()) {
        if let Some(place) = is_present.get_mut(number) {
            *place = true;
        }
    }
    is_present.iter().filter(|is_present| !**is_present).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_line_after_partial_line() {
        assert_eq!(missing("line 0\nline 1line 0\nline 1\nline 2\n", 3), 0);
        assert_eq!(missing("line 0\nline 2\n", 3), 1);
        assert_eq!(missing("", 3), 3);
    }
}
