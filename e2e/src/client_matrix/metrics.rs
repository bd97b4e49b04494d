//! Checks that the broker forwards a Java producer's metrics (KIP-714) to a collector.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Stdio;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::clients;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::{ensure, fail};

pub(super) const NAME: &str = "java metrics";

/// Timeout for the first metrics, allowing for JVM startup.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Prefix of the subscribed metric names.
const METRIC_PREFIX: &str = "org.apache.kafka.producer.";
/// Client labels that the broker adds.
const LABELS: [&str; 4] = ["client_software_name", "apache-kafka-java", "client_id", "producer-1"];

/// Starts a broker, a producer and a collector, and waits until the collector receives metrics.
pub(super) fn run(sources: &Path, binary: &Path, dir: &Path) -> Result<()> {
    let collector = TcpListener::bind("127.0.0.1:0")?;
    collector.set_nonblocking(true)?;
    let endpoint = format!("barnabas.telemetry.otlp.endpoint=http://{}", collector.local_addr()?);
    let mut broker = Broker::start(binary, dir, &[endpoint.as_str()])?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    for (name, value) in [("interval.ms", "200"), ("metrics", METRIC_PREFIX)] {
        connection.set_client_metrics_config("producers", name, value)?;
    }
    let log = dir.join("producer.log");
    let mut producer = start_producer(sources, &broker.bootstrap(), &log)?;
    let metrics = await_metrics(&collector, &mut producer).map_err(|error| {
        let printed = fs::read_to_string(&log).unwrap_or_default();
        Failure::new(format!("{error}\n{printed}"))
    })?;
    drop((producer, collector));
    broker.terminate()?;
    println!("    {} metrics", metrics.matches(METRIC_PREFIX).count());
    Ok(())
}

/// Sends records until it is killed.
fn start_producer(sources: &Path, bootstrap: &str, log: &Path) -> Result<ChildGuard> {
    let mut java = clients::jvm(sources, "org.apache.kafka.tools.VerifiableProducer")?;
    java.args(["--bootstrap-server", bootstrap, "--topic", "measured", "--throughput", "10"])
        .env("JAVA_TOOL_OPTIONS", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn")
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(File::create(log)?);
    Ok(ChildGuard(java.spawn().context("java")?))
}

/// Returns the first request that contains the metrics and labels, as lossy UTF-8.
fn await_metrics(collector: &TcpListener, producer: &mut ChildGuard) -> Result<String> {
    let started_at = Instant::now();
    let mut last = String::new();
    while started_at.elapsed() < TIMEOUT {
        match collector.accept() {
            Ok((stream, _)) => last = take(&stream)?,
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                std::thread::sleep(Duration::from_millis(10));
            }
            Err(error) => return Err(error.into()),
        }
        if last.contains(METRIC_PREFIX) && LABELS.iter().all(|label| last.contains(label)) {
            return Ok(last);
        }
        let ended = producer.0.try_wait()?;
        ensure!(ended.is_none(), "the producer exited: {ended:?}");
    }
    fail!("no producer metrics after {TIMEOUT:?}; last request: {last:?}")
}

/// Reads an OTLP request and responds with 200.
fn take(mut stream: &TcpStream) -> Result<String> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        ensure!(reader.read_line(&mut head)? > 0, "truncated request head: {head:?}");
    }
    ensure!(head.starts_with("POST /v1/metrics HTTP/1.1\r\n"), "unexpected request: {head}");
    let head = head.to_ascii_lowercase();
    ensure!(
        head.contains("content-type: application/x-protobuf\r\n"),
        "wrong content type: {head}"
    );
    let length = head.lines().find_map(|line| line.strip_prefix("content-length:"));
    let length: u64 = length.context("a request without a length")?.trim().parse()?;
    let mut body = Vec::new();
    reader.take(length).read_to_end(&mut body)?;
    ensure!(body.len() as u64 == length, "received {} of {length} bytes", body.len());
    stream.write_all(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")?;
    Ok(String::from_utf8_lossy(&body).into_owned())
}
