//! A load from a Java or librdkafka producer with its default configuration. See `SteadyLoad.java`
//! and `steady_load.py` in `e2e/clients`.

use std::fmt;
use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Stdio};
use std::time::Duration;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{ensure, pip, repository, system};
use serde_json::Value;

use crate::scenario::context::Fixture;

/// Keeps the JVM's compiler and collector from competing with the brokers.
const JVM_OPTIONS: [&str; 4] = [
    "-Xmx256m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
];

/// Produces to all partitions of a topic in turn.
pub(super) struct SteadyLoad<'a> {
    fixture: &'a Fixture<'a>,
    process: Child,
    output: BufReader<ChildStdout>,
}

/// Produce latencies between two marks, including retries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interval {
    pub acked: u64,
    pub p99: Duration,
    pub longest: Duration,
}

impl fmt::Display for Interval {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { acked, p99, longest } = self;
        write!(formatter, "{acked} records, p99 {p99:.1?}, longest wait {longest:.1?}")
    }
}

impl<'a> SteadyLoad<'a> {
    /// Starts a Java producer of 100 records of 1 KiB per second, with additional JVM options.
    pub(super) fn java(
        fixture: &'a Fixture<'a>,
        cluster: &str,
        topic: &str,
        options: &[&str],
    ) -> Result<Self> {
        let mut command = fixture.local_cluster.command_in_namespace("java");
        command.args(system::java()?.get_args()).args(JVM_OPTIONS).args(options);
        command.arg(repository().join("e2e/clients/java/SteadyLoad.java"));
        Self::start(fixture, cluster, topic, command)
    }

    /// Starts a librdkafka producer. It has no [`Self::verify`]: a failed send fails the next mark.
    pub(super) fn librdkafka(fixture: &'a Fixture<'a>, cluster: &str, topic: &str) -> Result<Self> {
        let dir = repository().join("e2e/clients/python");
        let mut command = fixture.local_cluster.command_in_namespace("python3");
        command.env("PYTHONPATH", pip::cached("python", &dir.join("requirements.txt"))?);
        command.arg(dir.join("steady_load.py"));
        Self::start(fixture, cluster, topic, command)
    }

    /// Connects to the plaintext listener on port 9092 and waits for the first acknowledgements.
    fn start(
        fixture: &'a Fixture<'a>,
        cluster: &str,
        topic: &str,
        mut command: Command,
    ) -> Result<Self> {
        command.arg(format!("{cluster}-bootstrap.{}:9092", fixture.namespace)).arg(topic);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().context("start the producer")?;
        let output = BufReader::new(process.stdout.take().context("no pipe from the producer")?);
        let mut load = Self { fixture, process, output };
        ensure!(load.mark()?.acked > 0, "no record of the producer was acknowledged");
        Ok(load)
    }

    /// Waits for all pending sends and returns the latencies since the last mark.
    pub(super) fn mark(&mut self) -> Result<Interval> {
        self.process.stdin.as_mut().context("no pipe to the producer")?.write_all(b"mark\n")?;
        let [acked, p99, longest] = self.read(["acked", "p99_micros", "longest_micros"])?;
        let [p99, longest] = [p99, longest].map(Duration::from_micros);
        Ok(Interval { acked, p99, longest })
    }

    /// Stops the load and reads it back. Fails on a failed send or a lost or duplicated record.
    pub(super) fn verify(mut self) -> Result<()> {
        self.process.stdin = None;
        let [acked, failed, lost, duplicated] =
            self.read(["acked", "failed", "lost", "duplicated"])?;
        let summary = format!(
            "Java producer: {acked} acknowledged, {failed} failed, {lost} lost, \
             {duplicated} duplicated"
        );
        self.fixture.log(&summary);
        ensure!(failed + lost + duplicated == 0, "{summary}");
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

impl Drop for SteadyLoad<'_> {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.process.kill();
        let _ignored = self.process.wait();
    }
}
