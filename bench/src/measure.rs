//! The measures: each takes a system and gives its figures by name.

use std::process::Command;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::process;
use barnabas_testkit::system::{self, System};
use barnabas_testkit::usage::{self, Peak};

use crate::load::{self, Shape};
use crate::measurements::{Figures, GB, as_f64, name};
use crate::server::Server;

/// 64 KiB batches of 1 KiB records.
pub(super) const LARGE: Shape = Shape { record_bytes: 1024, batch_records: 64 };
/// Smaller batches, as a producer with a short linger sends them.
pub(super) const PACED: Shape = Shape { record_bytes: 1024, batch_records: 16 };
/// One record at a time.
const SINGLE: Shape = Shape { record_bytes: 1024, batch_records: 1 };
const SINGLE_RATES: [f64; 2] = [4_000.0, 10_000.0];

/// How long the measures take.
#[derive(Clone, Copy)]
pub(super) struct Times {
    /// Before a figure counts.
    pub warm_up: Duration,
    /// While it counts.
    pub measure: Duration,
}

/// Throughput and CPU of large batches and of single records, and the peak of paced ones, half of
/// which is the rate of [`latency`].
///
/// # Errors
/// When the broker cannot be started or fails under load.
pub(super) fn throughput(system: &System, times: Times) -> Result<Figures> {
    let server = Server::start(system, &[])?;
    let peak = Peak::watch(server.pid());
    let address = server.bootstrap();
    let routes = load::all_at(&address);
    let mut connection = Connection::open(&address)?;
    let mut figures = Figures::new();

    ready_topic(&mut connection, "large")?;
    load::produce_at_will(&routes, "large", LARGE, 2, times.warm_up)?;
    let (batches, seconds, cpu) =
        counted(&server, || load::produce_at_will(&routes, "large", LARGE, 2, times.measure))?;
    let bytes = LARGE.bytes(batches);
    figures.insert(name::PRODUCE_CPU, cpu / (bytes / GB));
    figures.insert(name::PRODUCE_PEAK, bytes / 1e6 / seconds);

    ready_topic(&mut connection, "paced")?;
    load::produce_at_will(&routes, "paced", PACED, 2, times.warm_up)?;
    let begun = Instant::now();
    let batches = load::produce_at_will(&routes, "paced", PACED, 2, times.measure)?;
    let seconds = begun.elapsed().as_secs_f64();
    figures.insert(name::PACED_PEAK, PACED.bytes(batches) / 1e6 / seconds);

    ready_topic(&mut connection, "single")?;
    for (rate, name) in SINGLE_RATES.iter().zip([name::SINGLE_4K_CPU, name::SINGLE_10K_CPU]) {
        load::produce_at_rate(&routes, "single", SINGLE, *rate, times.warm_up, Duration::ZERO)?;
        let (latencies, _, cpu) = counted(&server, || {
            let none = Duration::ZERO;
            load::produce_at_rate(&routes, "single", SINGLE, *rate, none, times.measure)
        })?;
        let bytes = SINGLE.bytes(latencies.batches);
        figures.insert(name, cpu / (bytes / GB));
    }
    figures.insert(name::RSS_LOAD, peak.mib());
    Ok(figures)
}

/// Latency of batches at a rate of `mb_per_second`.
///
/// # Errors
/// When the broker cannot be started or fails under load.
pub(super) fn latency(system: &System, mb_per_second: f64, times: Times) -> Result<Figures> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    let routes = load::all_at(&address);
    ready_topic(&mut Connection::open(&address)?, "paced")?;
    let rate = mb_per_second * 1e6 / PACED.bytes(1);
    // A JVM needs its warm-up: three times as long as for throughput.
    let warm_up = 3 * times.warm_up;
    let latencies =
        load::produce_at_rate(&routes, "paced", PACED, rate, warm_up, 2 * times.measure)?;
    let at = |quantile| as_f64(latencies.histogram.value_at_quantile(quantile)) / 1e3;
    Ok(Figures::from([(name::P50, at(0.5)), (name::P99, at(0.99)), (name::P999, at(0.999))]))
}

/// From nothing to the first acknowledged record, and the memory of an idle broker.
///
/// # Errors
/// When the broker cannot be started.
pub(super) fn start(system: &System) -> Result<Figures> {
    // What formats the storage of Apache Kafka is not counted: it is a command of its own.
    let server = Server::start_without_waiting(system, &[])?;
    let mut connection = Connection::open_within(&server.bootstrap(), Duration::from_secs(60))?;
    connection.create_topic("first", 1, &[])?;
    connection.produce("first", 0, one_record())?;
    let milliseconds = server.started().elapsed().as_secs_f64() * 1e3;
    connection.create_topic("hundred", 100, &[])?;
    connection.produce("hundred", 99, one_record())?;
    std::thread::sleep(Duration::from_secs(3));
    let resident = usage::resident_mib(server.pid())?;
    Ok(Figures::from([(name::START, milliseconds), (name::RSS_IDLE, resident)]))
}

/// From the start after a kill -9 to an acknowledged record, with 1,000 partitions that all hold
/// records.
///
/// # Errors
/// When the broker cannot be started.
pub(super) fn restart(system: &System) -> Result<Figures> {
    let mut server = Server::start(system, &[])?;
    let address = server.bootstrap();
    let mut connection = Connection::open(&address)?;
    for topic in 0..10 {
        connection.create_topic(&format!("t{topic}"), 100, &[])?;
    }
    for topic in 0..10 {
        for partition in 0..100 {
            connection.produce(&format!("t{topic}"), partition, one_record())?;
        }
    }
    server.kill()?;
    let begun = Instant::now();
    server.start_again()?;
    let mut connection = Connection::open_within(&address, Duration::from_secs(60))?;
    // The last partition of every topic: all of them have to be there.
    for topic in 0..10 {
        connection.produce(&format!("t{topic}"), 99, one_record())?;
    }
    Ok(Figures::from([(name::RESTART, begun.elapsed().as_secs_f64() * 1e3)]))
}

/// The second opinion: Apache Kafka's own tools as clients.
///
/// # Errors
/// When a tool fails.
pub(super) fn java_tools(system: &System, records: u32) -> Result<Figures> {
    let server = Server::start(system, &[])?;
    let address = server.bootstrap();
    ready_topic(&mut Connection::open(&address)?, "java")?;
    let records = records.to_string();
    let produce = |count: &str| {
        tool(
            "ProducerPerformance",
            &address,
            &[
                "--topic",
                "java",
                "--num-records",
                count,
                "--record-size",
                "1024",
                "--throughput",
                "-1",
                "--command-property",
                "batch.size=65536",
                "--command-property",
                "linger.ms=5",
                "--command-property",
                "acks=all",
            ],
        )
    };
    produce("50000")?;
    let (printed, _, cpu) = counted(&server, || produce(&records))?;
    let rate = number_before(&printed, " records/sec").context("producer-perf prints no rate")?;
    let bytes = records.parse::<f64>()? * 1024.0;
    let consumed = tool(
        "ConsumerPerformance",
        &address,
        &["--topic", "java", "--num-records", &records, "--hide-header"],
    )?;
    let speed = consumed
        .lines()
        .find_map(|line| line.split(", ").nth(3)?.parse::<f64>().ok())
        .context("consumer-perf prints no speed")?;
    Ok(Figures::from([
        (name::JAVA_PRODUCE, rate),
        (name::JAVA_PRODUCE_CPU, cpu / (bytes / GB)),
        (name::JAVA_CONSUME, speed),
    ]))
}

/// Runs one of Apache Kafka's tools against a broker, and returns what it printed.
pub(super) fn tool(name: &str, address: &str, arguments: &[&str]) -> Result<String> {
    let mut java: Command = system::java()?;
    java.args(["-Xmx512m", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]);
    java.arg(format!("org.apache.kafka.tools.{name}"));
    process::output(java.args(["--bootstrap-server", address]).args(arguments))
}

/// Creates a topic and waits until every partition takes records.
pub(super) fn ready_topic(connection: &mut Connection, name: &str) -> Result<()> {
    connection.create_topic(name, load::PARTITIONS, &[])?;
    for partition in 0..load::PARTITIONS {
        connection.produce(name, partition, one_record())?;
    }
    Ok(())
}

fn one_record() -> bytes::Bytes {
    kafka::batch(kafka::now_ms(), [b"record".as_slice()])
}

/// Does something and says how many seconds it took, and how many of the broker's CPU.
pub(super) fn counted<T>(
    server: &Server,
    work: impl FnOnce() -> Result<T>,
) -> Result<(T, f64, f64)> {
    let cpu = usage::cpu_seconds(server.pid())?;
    let begun = Instant::now();
    let result = work()?;
    let seconds = begun.elapsed().as_secs_f64();
    Ok((result, seconds, usage::cpu_seconds(server.pid())? - cpu))
}

/// The number of the last line that holds `unit`, before it.
fn number_before(text: &str, unit: &str) -> Option<f64> {
    let line = text.lines().rev().find(|line| line.contains(unit))?;
    let (before, _) = line.split_once(unit)?;
    before.rsplit([' ', ',']).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_found_in_the_last_line_that_has_one() {
        let printed = "10 records sent, 5.0 records/sec (0.01 MB/sec)\n\
                       200 records sent, 123.5 records/sec (0.12 MB/sec), 3 ms avg latency\n";
        assert_eq!(number_before(printed, " records/sec"), Some(123.5));
        assert_eq!(number_before("nothing", " records/sec"), None);
    }
}
