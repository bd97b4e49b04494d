//! The OpenMessaging Benchmark workloads, for comparison with published results. One long-lived JVM
//! runs the producer and the consumer, alternating between two three-broker clusters that both stay
//! up.

use std::io::{BufRead, BufReader, Lines, Write};
use std::process::{Child, ChildStdin, ChildStdout, Stdio};
use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::progress::step;
use barnabas_testkit::{ensure, system};
use serde::Deserialize;

use crate::comparison::{Contender, Options, order};
use crate::measure::Durations;
use crate::measurements::{GB, format_value, median};

/// Records per second in latency runs, capped at half of the baseline's peak.
pub(super) const RATE: f64 = 50_000.0;
/// Measurements per table row.
const COLUMNS: usize = 8;

#[derive(Clone, Copy, Debug)]
pub(super) struct Workload {
    pub record_bytes: u32,
    pub partitions: i32,
    pub replicas: i16,
}

/// The quick subset, which covers each record size, partition count and replication factor.
pub(super) const QUICK_WORKLOADS: [Workload; 4] = [
    Workload { record_bytes: 1_024, partitions: 1, replicas: 1 },
    Workload { record_bytes: 1_024, partitions: 16, replicas: 3 },
    Workload { record_bytes: 1_024, partitions: 100, replicas: 3 },
    Workload { record_bytes: 100, partitions: 16, replicas: 3 },
];

impl Workload {
    fn all() -> Vec<Self> {
        let sizes = [1_024, 100].into_iter();
        let with_partitions = sizes.flat_map(|size| [1, 16, 100].map(|count| (size, count)));
        with_partitions
            .flat_map(|(record_bytes, partitions)| {
                [1, 3].map(|replicas| Self { record_bytes, partitions, replicas })
            })
            .collect()
    }

    pub(super) fn name(self) -> String {
        let size = if self.record_bytes == 1_024 { "1 KB" } else { "100 B" };
        let plural = |count: i32| if count == 1 { "" } else { "s" };
        let (partitions, replicas) = (self.partitions, i32::from(self.replicas));
        format!(
            "{size}, {partitions} partition{}, {replicas} replica{}",
            plural(partitions),
            plural(replicas)
        )
    }
}

/// The client's report for one run.
#[derive(Debug, Deserialize)]
pub(super) struct ClientReport {
    pub records_per_second: f64,
    pub records_per_request: f64,
    /// The median, the 99th and the 99.9th percentile.
    pub publish_ms: [f64; 3],
    pub end_to_end_ms: [f64; 3],
}

/// Runs the workloads and prints their table.
///
/// # Errors
///
/// Fails if a cluster cannot be started, or a record is rejected.
pub(super) fn run(contenders: &[Contender; 2], options: &Options) -> Result<()> {
    let durations = options.durations();
    let workloads = if options.quick { QUICK_WORKLOADS.to_vec() } else { Workload::all() };
    println!("workloads of the OpenMessaging Benchmark");
    let [first, second] = contenders;
    let what = "start and warm up both clusters and the client";
    let (clusters, mut client) = step(what, || {
        let start =
            |contender: &Contender| Cluster::start(&ClusterOptions::three_nodes(&contender.system));
        let clusters = [start(first)?, start(second)?];
        let mut client = Client::start(&[])?;
        let [_, usual, ..] = QUICK_WORKLOADS;
        let durations = Durations { warm_up: 2 * durations.warm_up, measure: durations.warm_up };
        for cluster in &clusters {
            client.run(cluster, usual, 0.0, durations)?;
        }
        Ok((clusters, client))
    })?;
    let mut table = Vec::new();
    for workload in workloads {
        let rows = step(&workload.name(), || {
            measure(&clusters, &mut client, workload, options.runs(), durations)
        })?;
        table.push((workload, rows));
    }
    print_table(contenders, &table);
    Ok(())
}

/// The medians of each system.
fn measure(
    clusters: &[Cluster; 2],
    client: &mut Client,
    workload: Workload,
    runs: u32,
    durations: Durations,
) -> Result<[[f64; COLUMNS]; 2]> {
    let mut peaks = [Vec::new(), Vec::new()];
    let mut others: [Vec<[f64; COLUMNS - 1]>; 2] = [Vec::new(), Vec::new()];
    for run in 1..=runs {
        for index in order(run) {
            let (report, _) = client.run(&clusters[index], workload, 0.0, durations)?;
            peaks[index].push(report.records_per_second);
        }
        let rate = RATE.min(median(&peaks[0]) / 2.0);
        for index in order(run) {
            let (report, cpu) = client.run(&clusters[index], workload, rate, durations)?;
            let bytes = report.records_per_second
                * f64::from(workload.record_bytes)
                * durations.measure.as_secs_f64();
            let ([p50, p99, p999], [e50, e99, e999]) = (report.publish_ms, report.end_to_end_ms);
            others[index].push([p50, p99, p999, e50, e99, e999, cpu / (bytes / GB)]);
        }
    }
    Ok([0, 1].map(|index| {
        let mut row = [median(&peaks[index]); COLUMNS];
        for (column, value) in row.iter_mut().skip(1).enumerate() {
            let values: Vec<f64> = others[index].iter().map(|run| run[column]).collect();
            *value = median(&values);
        }
        row
    }))
}

fn print_table(contenders: &[Contender; 2], table: &[(Workload, [[f64; COLUMNS]; 2])]) {
    println!(
        "\nJava's client with acks=all, idempotent, one request in flight. Latencies in ms, and"
    );
    println!("CPU of all brokers, at {RATE:.0} records/s, or at half of the highest rate of");
    println!("{} if that is less.\n", contenders[0].name);
    let row = |name: &str, [peak, p50, p99, p999, e50, e99, e999, cpu]: [&str; COLUMNS]| {
        println!("{name:<22}{peak:>10}{p50:>9}{p99:>8}{p999:>8}{e50:>9}{e99:>8}{e999:>8}{cpu:>8}");
    };
    row("", ["highest", "publish", "", "", "end-end", "", "", "CPU"]);
    row("", ["records/s", "p50", "p99", "p99.9", "p50", "p99", "p99.9", "s/GB"]);
    for (workload, rows) in table {
        println!("{}", workload.name());
        for (contender, measurements) in contenders.iter().zip(rows) {
            let shown = measurements.map(format_value);
            row(&format!("  {}", contender.name), shown.each_ref().map(String::as_str));
        }
    }
}

/// The JVM of producer and consumer: see `e2e/clients/java/Workload.java`.
pub(super) struct Client {
    process: Child,
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    runs: u32,
}

impl Client {
    /// Starts the JVM with `-D` options.
    pub(super) fn start(properties: &[&str]) -> Result<Self> {
        let mut java = system::java()?;
        java.arg("-Xmx1g")
            .args(properties)
            .arg(barnabas_testkit::repository().join("e2e/clients/java/Workload.java"));
        let mut process = java.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let input = process.stdin.take().context("no pipe to the client")?;
        let output = process.stdout.take().context("no pipe from the client")?;
        Ok(Self { process, input, output: BufReader::new(output).lines(), runs: 0 })
    }

    pub(super) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Runs a workload on a new topic at `rate` records per second (0: unthrottled). Also returns
    /// the brokers' total CPU seconds.
    pub(super) fn run(
        &mut self,
        cluster: &Cluster,
        workload: Workload,
        rate: f64,
        durations: Durations,
    ) -> Result<(ClientReport, f64)> {
        self.runs += 1;
        let topic = format!("workload-{}", self.runs);
        cluster.create_topic_with_replicas(&topic, workload.partitions, workload.replicas, &[])?;
        let outcome = self.run_on(cluster, &topic, workload.record_bytes, rate, durations)?;
        // Delete the topic so that its writeback does not disturb later runs.
        cluster.query(|connection| connection.delete_topic(&topic))?;
        Ok(outcome)
    }

    /// Like [`Client::run`], on an existing topic.
    pub(super) fn run_on(
        &mut self,
        cluster: &Cluster,
        topic: &str,
        record_bytes: u32,
        rate: f64,
        durations: Durations,
    ) -> Result<(ClientReport, f64)> {
        let Durations { warm_up, measure } = durations;
        let ms = |time: Duration| time.as_millis();
        writeln!(
            self.input,
            "{} {topic} {record_bytes} {rate:.0} {} {}",
            cluster.bootstrap().join(","),
            ms(warm_up),
            ms(measure)
        )
        .context("the client exited")?;
        self.expect("begin")?;
        let before = cluster.cpu_seconds()?;
        self.expect("end")?;
        let cpu = cluster.cpu_seconds()? - before;
        let report: ClientReport = serde_json::from_str(&self.line()?)?;
        Ok((report, cpu))
    }

    fn expect(&mut self, what: &str) -> Result<()> {
        let line = self.line()?;
        ensure!(line == what, "expected {what} from the client, got {line}");
        Ok(())
    }

    fn line(&mut self) -> Result<String> {
        Ok(self.output.next().context("the client exited")??)
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.process.kill();
        let _ignored = self.process.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_workload_names() {
        let names: Vec<String> = Workload::all().into_iter().map(Workload::name).collect();
        assert_eq!(names.len(), 12);
        assert_eq!(names.first().map(String::as_str), Some("1 KB, 1 partition, 1 replica"));
        assert_eq!(names.last().map(String::as_str), Some("100 B, 100 partitions, 3 replicas"));
        assert!(QUICK_WORKLOADS.iter().all(|chosen| names.contains(&chosen.name())));
    }

    #[test]
    fn parses_client_report() -> Result<()> {
        let line = r#"{"records_per_second":9.5,"records_per_request":2,
            "publish_ms":[1,2,3.0],"end_to_end_ms":[4,5,6]}"#;
        let report: ClientReport = serde_json::from_str(line)?;
        assert!((report.records_per_second - 9.5).abs() < f64::EPSILON);
        assert!((report.publish_ms[2] + report.end_to_end_ms[0] - 7.0).abs() < f64::EPSILON);
        Ok(())
    }
}
