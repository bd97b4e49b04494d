//! Measures the operator with thousands of KafkaTopics and KafkaUsers on three brokers. Fails if it
//! needs more memory than expected, which at the largest size is the chart's default limit.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::usage::{self, PeakRss};
use barnabas_testkit::{ensure, repository};
use serde_json::{Value, json};

use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};
use crate::scenario::user_scalability::{self, CLUSTER, LISTENERS};
use crate::scenario::{bulk, operator};

const POOLS: &str = "  - {name: brokers, replicas: 3, storage: {size: 1Gi}}\n";
const USUAL: Size = Size { topics: 5_000, users: 1_000, times_edits: false };
const USUAL_MIB_MAX: f64 = 128.0;
const LARGE: Size = Size { topics: 10_000, users: 10_000, times_edits: true };
/// Time for the last writes and the first resyncs, before the operator counts as at rest.
const SETTLING: Duration = Duration::from_secs(60);
/// Long enough for several paced resyncs.
const REST: Duration = Duration::from_secs(120);

#[derive(Clone, Copy)]
struct Size {
    topics: u32,
    users: u32,
    times_edits: bool,
}

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    measure(fixture, USUAL, USUAL_MIB_MAX)
}

pub(super) fn large(fixture: &Fixture<'_>) -> Result<()> {
    measure(fixture, LARGE, default_limit_mib()?)
}

/// Prints each figure as soon as it is known, so that a later failure does not lose it.
fn measure(fixture: &Fixture<'_>, size: Size, mib_max: f64) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, POOLS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let pid = operator_pid(fixture).context("no operator runs")?;
    let (peak, cpu_at_start) = (PeakRss::watch(pid), usage::cpu_seconds(pid)?);
    let topics_s = create_topics(fixture, 0..size.topics)?;
    let cpu_after_topics = usage::cpu_seconds(pid)?;
    report(fixture, &format!("{} topics at once, all Ready", size.topics), topics_s, "s");
    report(fixture, "CPU time for them", cpu_after_topics - cpu_at_start, "s");
    report(fixture, "resident memory with them", usage::resident_mib(pid)?, "MiB");
    let users_s = user_scalability::create(fixture, 0..size.users)?;
    report(fixture, &format!("then {} users, all Ready", size.users), users_s, "s");
    report(fixture, "CPU time for them", usage::cpu_seconds(pid)? - cpu_after_topics, "s");
    std::thread::sleep(SETTLING);
    report(fixture, "CPU at rest", measure_cpu(pid)?, "millicores");
    report(fixture, "resident memory at rest", usage::resident_mib(pid)?, "MiB");
    if size.times_edits {
        measure_edits(fixture)?;
    }
    let peak_mib = peak.mib();
    report(fixture, "peak resident memory", peak_mib, "MiB");
    let (restart_s, restart_mib) = measure_restart(fixture, pid, size)?;
    report(fixture, "restart to a new topic and user", restart_s, "s");
    report(fixture, "peak resident memory after it", restart_mib, "MiB");
    let used = peak_mib.max(restart_mib);
    ensure!(used <= mib_max, "the operator takes {used:.0} MiB, more than {mib_max}");
    Ok(())
}

fn report(fixture: &Fixture<'_>, what: &str, value: f64, unit: &str) {
    fixture.log(&format!("{what:<36} {value:>8.1} {unit}"));
}

fn measure_edits(fixture: &Fixture<'_>) -> Result<()> {
    let spec = |number: i64| json!({"config": {"retention.ms": 7_200_000 + number}});
    let topic = bulk::edit(fixture, "KafkaTopic", &topic_name(0), spec)?;
    for (kind, (median, p99)) in [("topic", topic), ("user", user_scalability::change(fixture)?)] {
        report(fixture, &format!("{kind} edit to Ready, median"), median * 1e3, "ms");
        report(fixture, &format!("{kind} edit to Ready, p99"), p99 * 1e3, "ms");
    }
    Ok(())
}

fn topic_name(number: u32) -> String {
    format!("topic{number:05}")
}

fn create_topics(fixture: &Fixture<'_>, numbers: Range<u32>) -> Result<f64> {
    let spec = json!({
        "clusterRef": {"name": CLUSTER},
        "partitions": 1,
        "replicas": 3,
        "config": {"retention.ms": 3_600_000, "max.message.bytes": 2_000_000},
    });
    let specs: BTreeMap<String, Value> =
        numbers.map(|number| (topic_name(number), spec.clone())).collect();
    bulk::create(fixture, "KafkaTopic", &specs)
}

/// Returns the average CPU usage in millicores.
fn measure_cpu(pid: u32) -> Result<f64> {
    let (before, started_at) = (usage::cpu_seconds(pid)?, Instant::now());
    std::thread::sleep(REST);
    Ok((usage::cpu_seconds(pid)? - before) / started_at.elapsed().as_secs_f64() * 1e3)
}

/// A new operator lists all resources and reads all Secrets at once. Returns the seconds until it
/// has reconciled new resources, and its peak memory in MiB.
fn measure_restart(fixture: &Fixture<'_>, old_pid: u32, size: Size) -> Result<(f64, f64)> {
    let started_at = Instant::now();
    operator::restart(fixture)?;
    let is_replaced = || {
        let running = fixture.local_cluster.processes(operator::PROGRAM);
        Ok(!running.is_empty() && !running.contains(&old_pid))
    };
    fixture.kubernetes.until("a new operator runs", READY_TIMEOUT, is_replaced)?;
    let pid = operator_pid(fixture).context("the new operator has exited")?;
    let peak = PeakRss::watch(pid);
    create_topics(fixture, size.topics..size.topics + 1)?;
    user_scalability::create(fixture, size.users..size.users + 1)?;
    let seconds = started_at.elapsed().as_secs_f64();
    std::thread::sleep(SETTLING);
    ensure!(operator_pid(fixture) == Some(pid), "the new operator has exited");
    Ok((seconds, peak.mib()))
}

fn operator_pid(fixture: &Fixture<'_>) -> Option<u32> {
    fixture.local_cluster.processes(operator::PROGRAM).into_iter().next()
}

fn default_limit_mib() -> Result<f64> {
    let values =
        std::fs::read_to_string(repository().join("charts/barnabas-operator/values.yaml"))?;
    let values: Value = serde_yaml::from_str(&values)?;
    let limit = values["resources"]["limits"]["memory"].as_str();
    let mib = limit.and_then(|it| it.strip_suffix("Mi")?.parse().ok());
    mib.context("the chart has no memory limit in Mi")
}
