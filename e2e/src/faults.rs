//! Fault injection on a local cluster under a verifying load, with a fresh cluster per fault.
//! Acknowledged records must always survive. A measurement that misses its goal is reported, and
//! fails the test only if it is far off.

mod controllers;
mod leaders;
mod many_partitions;
mod restarts;
mod security;

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::{Cluster, ClusterOptions};
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::load::{Load, LoadReport, Options, Timeouts};
use barnabas_testkit::results::Tally;
use barnabas_testkit::system::System;
use serde::Serialize;

/// The topic of the load and its partitions: two led by each of three brokers.
const TOPIC: &str = "load";
const PARTITIONS: i32 = 6;
/// Timeout for the cluster to recover fully from a fault.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(60);
/// Timeout for sends to resume after a fault.
const RESUME_TIMEOUT: Duration = Duration::from_secs(45);
/// Factor by which a goal may be missed, to allow for slower machines.
const SLACK: f64 = 2.5;

/// Options of a test run.
#[derive(Clone, Copy, Debug)]
pub struct RunOptions<'a> {
    /// The broker implementation under test.
    pub system: &'a System,
    /// Runs few repetitions, for CI, instead of enough for percentiles.
    pub is_short: bool,
}

/// A measurement and its goal.
#[derive(Clone, Debug, Serialize)]
pub struct Measurement {
    /// Name of the measured quantity.
    pub name: String,
    /// Measured value.
    pub value: f64,
    /// Unit of `value`.
    pub unit: &'static str,
    /// Target upper bound.
    pub goal: Option<f64>,
}

struct Fault {
    name: &'static str,
    run: fn(RunOptions<'_>) -> Result<Vec<Measurement>>,
}

const FAULTS: &[Fault] = &[
    Fault { name: "leader-kill", run: leaders::kill },
    Fault { name: "leader-stop", run: leaders::stop },
    Fault { name: "follower-stop", run: leaders::stop_follower },
    Fault { name: "controller-kill", run: controllers::kill },
    Fault { name: "rolling-restart", run: restarts::rolling },
    Fault { name: "kill-all", run: restarts::kill_all },
    Fault { name: "many-partitions", run: many_partitions::run },
    Fault { name: "security", run: security::turn_on },
];

/// The result of one fault test.
#[derive(Debug, Serialize)]
struct Report {
    fault: &'static str,
    system: &'static str,
    seconds: f64,
    figures: Vec<Measurement>,
    failure: Option<String>,
}

/// Runs the named faults (all if empty), prints their measurements and writes them as JSON.
///
/// # Errors
///
/// Fails if a name is unknown or the file cannot be written.
pub fn run(options: RunOptions<'_>, names: &[String], json: Option<&Path>) -> Result<Tally> {
    if let Some(name) = names.iter().find(|name| !FAULTS.iter().any(|f| f.name == **name)) {
        let valid_names: Vec<&str> = FAULTS.iter().map(|fault| fault.name).collect();
        return Err(Failure::new(format!(
            "unknown fault {name}; expected one of {}",
            valid_names.join(", ")
        )));
    }
    let chosen = |name: &str| names.is_empty() || names.iter().any(|n| n == name);
    let mut tally = Tally::default();
    let mut reports = Vec::new();
    for fault in FAULTS.iter().filter(|fault| chosen(fault.name)) {
        reports.push(run_fault(options, fault, &mut tally));
    }
    if let Some(path) = json {
        std::fs::write(path, serde_json::to_vec_pretty(&reports)?).context(path.display())?;
    }
    Ok(tally)
}

/// Kills leaders under load and checks that every send succeeds and no record is lost. Failover
/// times are only printed, so this suits a build with assertions on a busy machine.
///
/// # Errors
///
/// Fails if the cluster does not recover, or records are lost, duplicated or reordered.
pub fn kill_leaders_untimed(options: RunOptions<'_>) -> Result<()> {
    let mut measurements = leaders::kill(options)?;
    measurements
        .iter_mut()
        .filter(|measurement| measurement.unit == "s")
        .for_each(|time| time.goal = None);
    check_goals(options, &measurements)
}

fn run_fault(options: RunOptions<'_>, fault: &Fault, tally: &mut Tally) -> Report {
    println!("  {} …", fault.name);
    let started_at = Instant::now();
    let (mut measurements, mut failure) = (Vec::new(), None);
    tally.check(fault.name, || {
        let outcome = (fault.run)(options).and_then(|measured| {
            measurements = measured;
            check_goals(options, &measurements)
        });
        failure = outcome.as_ref().err().map(ToString::to_string);
        outcome
    });
    let seconds = started_at.elapsed().as_secs_f64();
    Report {
        fault: fault.name,
        system: options.system.name(),
        seconds,
        figures: measurements,
        failure,
    }
}

/// Prints measurements and checks their goals. Goals do not apply to Apache Kafka.
fn check_goals(options: RunOptions<'_>, measurements: &[Measurement]) -> Result<()> {
    for measurement in measurements {
        println!("    {measurement}");
    }
    let is_off = |measurement: &&Measurement| {
        measurement.goal.is_some_and(|goal| measurement.value > goal * SLACK)
    };
    match measurements.iter().find(is_off) {
        Some(measurement) if options.system.is_barnabas() => {
            Err(Failure::new(format!("far off the goal: {measurement}")))
        }
        _ => Ok(()),
    }
}

impl Measurement {
    fn new(name: &str, value: f64, unit: &'static str, goal: Option<f64>) -> Self {
        Self { name: name.to_owned(), value, unit, goal }
    }

    fn seconds(name: &str, time: Duration, goal: Option<f64>) -> Self {
        Self::new(name, time.as_secs_f64(), "s", goal)
    }

    /// Returns the count, median and p99 (the maximum, below 100 samples) of `times`.
    fn spread(name: &str, times: &[Duration], goal: f64) -> Vec<Self> {
        let mut sorted = times.to_vec();
        sorted.sort_unstable();
        let at = |share: usize| sorted.get((sorted.len() * share / 100).min(sorted.len() - 1));
        let count = u32::try_from(sorted.len()).unwrap_or(u32::MAX);
        let mut measurements =
            vec![Self::new(&format!("{name}, times"), f64::from(count), "", None)];
        if let (Some(p50), Some(p99)) = (at(50), at(99)) {
            measurements.push(Self::seconds(&format!("{name}, p50"), *p50, None));
            measurements.push(Self::seconds(&format!("{name}, p99"), *p99, Some(goal)));
        }
        measurements
    }
}

impl std::fmt::Display for Measurement {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { name, value, unit, goal } = self;
        write!(formatter, "{name:<60} {value:>9.2} {unit:<4}")?;
        match goal {
            Some(goal) if value <= goal => write!(formatter, " at most {goal}: met"),
            Some(goal) => write!(formatter, " at most {goal}: MISSED"),
            None => Ok(()),
        }
    }
}

/// Runs `work` on a new cluster under load, then checks that no acknowledged record was lost,
/// duplicated, reordered or modified.
fn under_load<T>(
    plan: &ClusterOptions<'_>,
    timeouts: Timeouts,
    work: impl FnOnce(&mut Cluster, &Load) -> Result<T>,
) -> Result<(T, LoadReport)> {
    let mut cluster = Cluster::start(plan)?;
    cluster.create_topic(TOPIC, PARTITIONS, &[])?;
    let mut options = Options::new(&cluster.bootstrap(), TOPIC, PARTITIONS);
    options.timeouts = timeouts;
    let load = Load::start(&options).map_err(|error| cluster.with_log_tails(&error))?;
    let result = work(&mut cluster, &load).map_err(|error| cluster.with_log_tails(&error))?;
    let outcome = load.finish().map_err(|error| cluster.with_log_tails(&error))?;
    outcome.ensure_safe()?;
    Ok((result, outcome))
}

/// Converts a load's result to measurements.
fn load_measurements(outcome: &LoadReport) -> Vec<Measurement> {
    #[expect(clippy::cast_precision_loss, reason = "far below 2^52")]
    let number = |name: &str, value: usize, goal| Measurement::new(name, value as f64, "", goal);
    let report = &outcome.verdict;
    vec![
        number("records acknowledged", report.acked, None),
        number("sends failed", report.failed, Some(0.0)),
        number("lost", report.lost, Some(0.0)),
        number("duplicated", report.duplicated, Some(0.0)),
        Measurement::new("due to acknowledged, p50", outcome.p50_ms, "ms", None),
        Measurement::new("due to acknowledged, p99", outcome.p99_ms, "ms", None),
        Measurement::new("due to acknowledged, longest", outcome.max_ms, "ms", None),
    ]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn p99_of_few_samples_is_the_maximum() {
        let times: Vec<Duration> = (1..=30).map(Duration::from_secs).collect();
        let [_, p50, p99] = &Measurement::spread("x", &times, 2.5)[..] else { panic!() };
        assert!((p50.value - 16.0).abs() < 1e-9 && (p99.value - 30.0).abs() < 1e-9);
        assert!(p99.to_string().ends_with("at most 2.5: MISSED"));
    }
}
