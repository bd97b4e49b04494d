//! Applies 1,000 KafkaUsers at once and updates one among thousands. Cost must grow at most
//! linearly. The printed goals are enforced only for a release build that runs alone.

mod baseline;

use std::ops::Range;

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::{artifacts, ensure, usage};
use serde_json::{Value, json};

use crate::scenario::bulk;
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with};

pub(super) const CLUSTER: &str = "crowded";
pub(super) const LISTENERS: &str =
    "  - {name: secure, port: 9093, tls: true, authentication: {type: scram-sha-512}}\n";
const POOLS: &str = "  - {name: brokers, storage: {size: 1Gi}}\n";
/// Baseline number of users.
const FEW: u32 = 100;
/// How many more are applied at once.
const MANY: u32 = 1_000;
/// Final number of users.
const ALL: u32 = 5_000;
/// Maximum per-user cost relative to the baseline.
const GROWTH_MAX: f64 = 3.0;
/// Operator memory goal in MiB.
const MEMORY: f64 = 40.0;
/// Memory factor allowed for a build with assertions.
const MEMORY_SLACK: f64 = 2.5;

pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    // Goals apply only to release builds.
    let baseline_s = artifacts::wants_release().then(|| baseline::measure(fixture)).transpose()?;
    fixture.apply(&cluster_with(CLUSTER, LISTENERS, POOLS))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let few = create(fixture, 0..FEW)?;
    let (usual, _) = change(fixture)?;
    let many = create(fixture, FEW..FEW + MANY)?;
    let rest = create(fixture, FEW + MANY..ALL)?;
    let (median, slow) = change(fixture)?;
    let operator = fixture.local_cluster.processes("barnabas-operator").into_iter().next();
    let resident = usage::resident_mib(operator.context("no operator runs")?)?;
    for (count, seconds) in [(FEW, few), (MANY, many), (ALL - FEW - MANY, rest)] {
        let rate = f64::from(count) / seconds;
        fixture.log(&format!("{count} more users at once: {rate:.0} a second"));
    }
    let mut missed = Vec::new();
    let (at_once, note) = baseline::goal(baseline_s);
    for (what, value, goal, unit, note) in [
        ("1,000 users at once, all Ready", many, at_once, "s", note),
        ("a change among 5,000 users, p99", slow * 1e3, 500.0, "ms", ""),
        ("resident memory with 5,000 users", resident, MEMORY, "MiB", ""),
    ] {
        fixture.log(&format!("{what:<36} {value:>8.1} {unit:<4} goal {goal}{note}"));
        if value > goal {
            missed.push(format!("{what}: {value:.1} {unit}, goal {goal}{note}"));
        }
    }
    let create_growth = (many / f64::from(MANY)) / (few / f64::from(FEW));
    for (what, growth) in [("a new user", create_growth), ("a change", median / usual)] {
        fixture.log(&format!("{what} takes {growth:.2} times as long among many"));
        ensure!(growth <= GROWTH_MAX, "{what} takes {growth:.1} times as long among many");
    }
    ensure!(resident <= MEMORY * MEMORY_SLACK, "the operator takes {resident:.0} MiB");
    let enforces_goals = artifacts::wants_release() && !fixture.is_shared;
    ensure!(!enforces_goals || missed.is_empty(), "goals are missed:\n{}", missed.join("\n"));
    Ok(())
}

/// Creates users at once. Returns the seconds until all are Ready.
pub(super) fn create(fixture: &Fixture<'_>, numbers: Range<u32>) -> Result<f64> {
    let specs = numbers.map(name_of).map(|name| (name.clone(), spec_of(&name)));
    bulk::create(fixture, "KafkaUser", &specs.collect())
}

fn spec_of(name: &str) -> Value {
    json!({
        "clusterRef": {"name": CLUSTER},
        "authentication": {"type": "scram-sha-512"},
        "acls": [
            {"topics": [format!("{name}-*")], "operations": ["Read", "Write"]},
            {"groups": [name], "operations": ["Read"]},
        ],
        "quotas": {"producerByteRate": 1_000_000},
    })
}

/// Updates the first user repeatedly. Returns the median and p99 reconciliation time in seconds.
pub(super) fn change(fixture: &Fixture<'_>) -> Result<(f64, f64)> {
    let spec = |number: i64| json!({"quotas": {"producerByteRate": 2_000_000 + number}});
    bulk::edit(fixture, "KafkaUser", &name_of(0), spec)
}

fn name_of(number: u32) -> String {
    format!("user{number:05}")
}
