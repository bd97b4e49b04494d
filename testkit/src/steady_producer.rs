//! A load from a Java or librdkafka producer with its default configuration. See `SteadyLoad.java`
//! and `steady_load.py` in `e2e/clients`.

use std::fmt;
use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{ChildStdout, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

use crate::error::{Context, Result};
use crate::process::ChildGuard;
use crate::{ensure, pip, repository, system};

/// Keeps the JVM's compiler and collector from competing with the brokers.
const JVM_OPTIONS: [&str; 4] = [
    "-Xmx256m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
];

/// Produces to all partitions of a topic in turn.
pub struct SteadyProducer {
    client: Client,
    process: ChildGuard,
    output: BufReader<ChildStdout>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Client {
    Java,
    Librdkafka,
}

/// Produce latencies between two marks, including retries.
#[derive(Clone, Copy, Debug)]
pub struct Interval {
    /// The number of acknowledged records.
    pub acked: u64,
    /// The 99th percentile.
    pub p99: Duration,
    /// The maximum.
    pub longest: Duration,
}

impl fmt::Display for Interval {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { acked, p99, longest } = self;
        write!(formatter, "{acked} records, p99 {p99:.1?}, longest wait {longest:.1?}")
    }
}

impl SteadyProducer {
    /// Starts a producer of 100 records of 1 KiB per second, with additional JVM options.
    /// `command` runs `java`.
    pub fn java(
        mut command: Command,
        servers: &str,
        topic: &str,
        options: &[&str],
    ) -> Result<Self> {
        command.args(system::java()?.get_args()).args(JVM_OPTIONS).args(options);
        command.arg(repository().join("e2e/clients/java/SteadyLoad.java")).args([servers, topic]);
        Self::start(Client::Java, command)
    }

    /// Starts a librdkafka producer with `configs` of the form `KEY=VALUE`. `command` runs
    /// `python3`. A failed send fails the next mark.
    pub fn librdkafka(
        mut command: Command,
        servers: &str,
        topic: &str,
        configs: &[&str],
    ) -> Result<Self> {
        add_script(&mut command, "steady_load.py")?.args([servers, topic]).args(configs);
        Self::start(Client::Librdkafka, command)
    }

    /// Starts `transactional_load.py` with a file of librdkafka configs, and does not wait for a
    /// commit. `command` runs `python3`. Marks count transactions, and there is no
    /// [`Self::verify`].
    pub fn transactional(mut command: Command, config: &Path, topic: &str) -> Result<Self> {
        add_script(&mut command, "transactional_load.py")?.arg(config).arg(topic);
        Self::spawn(Client::Librdkafka, command)
    }

    /// Like [`Self::transactional`], for `counted_load.py` with the configs of its producer and its
    /// consumer. A mark fails unless the counts are exact.
    pub fn counted(mut command: Command, configs: [&Path; 2]) -> Result<Self> {
        add_script(&mut command, "counted_load.py")?.args(configs);
        Self::spawn(Client::Librdkafka, command)
    }

    /// The process ID.
    pub fn pid(&self) -> u32 {
        self.process.0.id()
    }

    /// Waits for the first acknowledgements.
    fn start(client: Client, command: Command) -> Result<Self> {
        let mut load = Self::spawn(client, command)?;
        ensure!(load.mark()?.acked > 0, "no record of the producer was acknowledged");
        Ok(load)
    }

    fn spawn(client: Client, mut command: Command) -> Result<Self> {
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().context("start the producer")?;
        let output = BufReader::new(process.stdout.take().context("no pipe from the producer")?);
        Ok(Self { client, process: ChildGuard(process), output })
    }

    /// Waits for all pending sends and returns the latencies since the last mark.
    pub fn mark(&mut self) -> Result<Interval> {
        self.send_mark()?;
        let [acked, p99, longest] = self.read(["acked", "p99_micros", "longest_micros"])?;
        let [p99, longest] = [p99, longest].map(Duration::from_micros);
        Ok(Interval { acked, p99, longest })
    }

    /// Sets a mark and returns the time since librdkafka started its timers. Fails for Java.
    pub fn age(&mut self) -> Result<Duration> {
        self.send_mark()?;
        self.read(["age_micros"]).map(|[micros]| Duration::from_micros(micros))
    }

    /// Stops the load and reads it back. Fails on a failed send, a lost record, or a duplicate from
    /// Java, whose producer is idempotent by default. Returns a summary.
    pub fn verify(mut self) -> Result<String> {
        self.process.0.stdin = None;
        let [acked, failed, lost, duplicated] =
            self.read(["acked", "failed", "lost", "duplicated"])?;
        let summary = format!(
            "{:?} producer: {acked} acknowledged, {failed} failed, {lost} lost, \
             {duplicated} duplicated",
            self.client
        );
        let may_duplicate = self.client == Client::Librdkafka;
        ensure!(failed + lost == 0 && (duplicated == 0 || may_duplicate), "{summary}");
        Ok(summary)
    }

    fn send_mark(&mut self) -> Result<()> {
        self.process.0.stdin.as_mut().context("no pipe to the producer")?.write_all(b"mark\n")?;
        Ok(())
    }

    fn read<const N: usize>(&mut self, fields: [&str; N]) -> Result<[u64; N]> {
        let mut line = String::new();
        ensure!(self.output.read_line(&mut line)? > 0, "the producer exited; see its output");
        let report: Value = serde_json::from_str(&line)?;
        let mut values = [0; N];
        for (value, field) in values.iter_mut().zip(fields) {
            *value = report[field].as_u64().context(format!("no {field} in {line}"))?;
        }
        Ok(values)
    }
}

/// Makes `python`, a command that runs `python3`, run a script of `e2e/clients/python`.
pub fn add_script<'a>(python: &'a mut Command, name: &str) -> Result<&'a mut Command> {
    let dir = repository().join("e2e/clients/python");
    python.env("PYTHONPATH", pip::cached("python", &dir.join("requirements.txt"))?);
    Ok(python.arg(dir.join(name)))
}
