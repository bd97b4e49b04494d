//! Measures the operator with 5,000 KafkaTopics and 1,000 KafkaUsers on three brokers. Fails if it
//! does not stay within the chart's default memory limit.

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
const TOPICS: u32 = 5_000;
const USERS: u32 = 1_000;
/// Time for the last writes and the first resyncs, before the operator counts as at rest.
const SETTLING: Duration = Duration::from_secs(60);
/// Long enough for several paced resyncs.
const REST: Duration = Duration::from_secs(120);

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, POOLS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let pid = operator_pid(fixture).context("no operator runs")?;
    let peak = PeakRss::watch(pid);
    let topics_s = create_topics(fixture, 0..TOPICS)?;
    let users_s = user_scalability::create(fixture, 0..USERS)?;
    std::thread::sleep(SETTLING);
    let millicores = measure_cpu(pid)?;
    let (resident_mib, peak_mib) = (usage::resident_mib(pid)?, peak.mib());
    let (restart_s, restart_mib) = measure_restart(fixture, pid)?;
    for (what, value, unit) in [
        ("5,000 topics at once, all Ready", topics_s, "s"),
        ("then 1,000 users, all Ready", users_s, "s"),
        ("CPU at rest", millicores, "millicores"),
        ("resident memory at rest", resident_mib, "MiB"),
        ("peak resident memory", peak_mib, "MiB"),
        ("restart to a new topic and user", restart_s, "s"),
        ("peak resident memory after it", restart_mib, "MiB"),
    ] {
        fixture.log(&format!("{what:<36} {value:>8.1} {unit}"));
    }
    let (used, limit) = (peak_mib.max(restart_mib), default_limit_mib()?);
    ensure!(used <= limit, "the operator takes {used:.0} MiB, and the chart allows {limit}");
    Ok(())
}

fn create_topics(fixture: &Fixture<'_>, numbers: Range<u32>) -> Result<f64> {
    let spec = json!({
        "clusterRef": {"name": CLUSTER},
        "partitions": 1,
        "replicas": 3,
        "config": {"retention.ms": 3_600_000, "max.message.bytes": 2_000_000},
    });
    let specs: BTreeMap<String, Value> =
        numbers.map(|number| (format!("topic{number:05}"), spec.clone())).collect();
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
fn measure_restart(fixture: &Fixture<'_>, old_pid: u32) -> Result<(f64, f64)> {
    let started_at = Instant::now();
    operator::restart(fixture)?;
    let is_replaced = || {
        let running = fixture.local_cluster.processes(operator::PROGRAM);
        Ok(!running.is_empty() && !running.contains(&old_pid))
    };
    fixture.kubernetes.until("a new operator runs", READY_TIMEOUT, is_replaced)?;
    let pid = operator_pid(fixture).context("the new operator has exited")?;
    let peak = PeakRss::watch(pid);
    create_topics(fixture, TOPICS..TOPICS + 1)?;
    user_scalability::create(fixture, USERS..USERS + 1)?;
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
