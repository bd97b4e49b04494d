//! Measures the cost of reporting lag for many groups.

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::kafka::{self, Connection};
use barnabas_testkit::{ensure, usage};

use super::TOPIC;

const GROUPS: usize = 2_000;
const PARTITIONS: i32 = 100;
const SCRAPES: usize = 5;
/// The metric that counts groups whose per-partition series are omitted.
const WITHOUT_PARTITIONS: &str = "kafka_consumergroup_groups_without_partitions ";
/// Scrape interval during the idle measurement.
const INTERVAL: Duration = Duration::from_secs(15);
const INTERVALS: u32 = 4;
/// Limits for a release build: scrape duration (s), lag staleness (s) and idle CPU (% of a core).
const SCRAPE_MAX: f64 = 1.0;
const AGE_MAX: f64 = 15.0;
const CPU_MAX: f64 = 2.0;
/// Timeout for lag to be reported, generous for slow machines.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(120);

/// Prints scrape duration, lag staleness and idle CPU with many groups, and fails if a release
/// build exceeds the limits. On a shared machine, only checks that lag is reported.
pub(super) fn run(binary: &Path, is_shared: bool) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let broker = Broker::start(binary, dir.path(), &[])?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    connection.create_topic(TOPIC, PARTITIONS, &[])?;
    let offsets: Vec<(i32, i64)> = (0..PARTITIONS).map(|partition| (partition, 0)).collect();
    for index in 0..GROUPS {
        connection.commit_all(&format!("group-{index}"), TOPIC, &offsets)?;
    }
    println!("{GROUPS} groups that each read {PARTITIONS} partitions");
    produce(&mut connection)?;
    await_lag(&broker, PARTITIONS)?;
    produce(&mut connection)?;
    let age = await_lag(&broker, 2 * PARTITIONS)?;
    println!("  until new records are part of the lag: {:.1} s", age.as_secs_f64());
    let mut longest = Duration::ZERO;
    let mut scraped = Vec::new();
    for _ in 0..SCRAPES {
        let started_at = Instant::now();
        scraped = broker.metrics()?;
        longest = longest.max(started_at.elapsed());
    }
    println!("  a scrape: {} KiB, at most {:.2} s", scraped.len() >> 10, longest.as_secs_f64());
    let text = String::from_utf8_lossy(&scraped);
    let only_sums = text.lines().find_map(|line| line.strip_prefix(WITHOUT_PARTITIONS));
    println!("  groups that have only sums there: {}", only_sums.context(WITHOUT_PARTITIONS)?);
    if is_shared {
        return Ok(());
    }
    let pid = broker.pid().context("the broker is not running")?;
    let (started_at, before) = (Instant::now(), usage::cpu_seconds(pid)?);
    for _ in 0..INTERVALS {
        std::thread::sleep(INTERVAL);
        broker.metrics()?;
    }
    let used = 100.0 * (usage::cpu_seconds(pid)? - before) / started_at.elapsed().as_secs_f64();
    println!("  scraped every {} s: {used:.1} % of a core", INTERVAL.as_secs());
    let measurements = [
        ("s until new records are part of the lag", age.as_secs_f64(), AGE_MAX),
        ("s for a scrape", longest.as_secs_f64(), SCRAPE_MAX),
        ("% of a core", used, CPU_MAX),
    ];
    check_limits(binary, &measurements)
}

/// Enforces the limits for release builds only. Other builds have assertions and are slower.
fn check_limits(binary: &Path, measurements: &[(&str, f64, f64)]) -> Result<()> {
    let above = measurements.iter().filter(|(_, value, limit)| value > limit);
    let above: Vec<String> =
        above.map(|(unit, value, limit)| format!("{value:.2} {unit}, above {limit}")).collect();
    if above.is_empty() {
        return Ok(());
    }
    let above = above.join("; ");
    ensure!(!is_release_build(binary)?, "the lag of groups costs too much: {above}");
    println!("  over the limits, which apply only to release builds: {above}");
    Ok(())
}

/// Whether the binary is in Cargo's `release` directory.
fn is_release_build(binary: &Path) -> Result<bool> {
    let path = std::path::absolute(binary).context(binary.display())?;
    Ok(path.parent().is_some_and(|dir| dir.ends_with("release")))
}

/// Produces a record to each partition.
fn produce(connection: &mut Connection) -> Result<()> {
    for partition in 0..PARTITIONS {
        let batch = kafka::batch(kafka::now_ms(), [&b"a record"[..]]);
        connection.produce(TOPIC, partition, batch)?;
    }
    Ok(())
}

/// Waits until every group reports `lag`.
fn await_lag(broker: &Broker, lag: i32) -> Result<Duration> {
    let started_at = Instant::now();
    let line = format!("topic=\"{TOPIC}\"}} {lag}");
    loop {
        let text = String::from_utf8_lossy(&broker.metrics()?).into_owned();
        let sums = text.lines().filter(|it| it.starts_with("kafka_consumergroup_lag_sum{"));
        let count = sums.filter(|it| it.ends_with(&line)).count();
        if count == GROUPS {
            return Ok(started_at.elapsed());
        }
        if started_at.elapsed() > PROPAGATION_TIMEOUT {
            return Err(Failure::new(format!("{count} of {GROUPS} groups have a lag of {lag}")));
        }
        std::thread::sleep(Duration::from_secs(1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limits_apply_only_to_release_builds() {
        let (released, other) = (Path::new("release/broker"), Path::new("debug/broker"));
        let measurements = [("s for a scrape", 0.5, 1.0), ("% of a core", 2.5, 2.0)];
        let error = check_limits(released, &measurements).unwrap_err().to_string();
        assert!(error.ends_with(": 2.50 % of a core, above 2"), "{error}");
        assert!(check_limits(released, &measurements[..1]).is_ok());
        assert!(check_limits(other, &measurements).is_ok());
    }
}
