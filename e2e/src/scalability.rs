//! Checks that cost grows linearly with connections, groups, members, transactional ids, configs,
//! ACLs and users: the second half must cost about as much as the first. Also measures lag
//! reporting.

mod access;
mod lag;

use std::path::Path;
use std::time::{Duration, Instant};

use barnabas_testkit::broker::Broker;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::group_members::{self, Member};
use barnabas_testkit::kafka::Connection;
use barnabas_testkit::{ensure, usage};

const CONNECTIONS: usize = 4_000;
const GROUPS: usize = 10_000;
const MEMBERS: usize = 1_000;
/// Each id is so cheap that fewer would not be measurable.
const TRANSACTIONAL_IDS: usize = 50_000;
const TOPICS: usize = 2_000;
const ACLS: usize = 5_000;
const USERS: usize = 4_000;
const TOPIC: &str = "used-by-groups";
/// Number of connections that fit within the usual default open-file limit.
const SHARED_CONNECTIONS_MAX: usize = 500;

/// Maximum CPU ratio of the second half to the first. Quadratic cost gives a ratio of 3.
const HALF_MAX: f64 = 2.5;
/// Seconds of CPU that a broker may need for other work meanwhile.
const OTHER_WORK: f64 = 0.5;

/// Time for background work to finish after the last request.
const SETTLED: Duration = Duration::from_secs(1);
const IDLE: Duration = Duration::from_secs(4);

/// Creates each kind of resource and prints its cost.
///
/// # Errors
///
/// Fails if a request is rejected, cost grows superlinearly, or a release build exceeds the limits
/// for lag reporting.
pub fn run(binary: &Path) -> Result<()> {
    grow_all(binary, false)?;
    lag::run(binary, false)
}

/// Like [`run`] for a busy machine, with fewer connections and no time limits.
///
/// # Errors
///
/// Fails if a request is rejected, cost grows superlinearly or lag is not reported.
pub fn run_on_shared_machine(binary: &Path) -> Result<()> {
    grow_all(binary, true)?;
    lag::run(binary, true)
}

/// Returns each kind of resource, and the resident memory for one of them in KiB.
///
/// # Errors
///
/// Fails if a request is rejected or cost grows superlinearly.
pub fn memory_kib(binary: &Path) -> Result<Vec<(&'static str, f64)>> {
    grow_all(binary, false)
}

fn grow_all(binary: &Path, is_shared: bool) -> Result<Vec<(&'static str, f64)>> {
    let connected =
        |count: usize| if is_shared { count.min(SHARED_CONNECTIONS_MAX) } else { count };
    let dir = tempfile::tempdir()?;
    // All members are to be in the first generation.
    let properties = ["group.initial.rebalance.delay.ms=3000"];
    let broker = Broker::start(binary, dir.path(), &properties)?;
    // Keeps the startup out of the measurement.
    Connection::open(&broker.bootstrap())?.create_topic(TOPIC, 1, &[])?;
    println!(
        "{:<34}{:>7}{:>11}{:>11}{:>10}{:>9}",
        "", "number", "1st half", "2nd half", "KiB each", "idle CPU"
    );
    let (mut sizes, mut connections) = (Vec::new(), Vec::new());
    sizes.push(grow(&broker, "idle connections", connected(CONNECTIONS), |_| {
        let mut connection = Connection::open(&broker.bootstrap())?;
        connection.brokers()?;
        connections.push(connection);
        Ok(())
    })?);
    // The memory that the connections free would hide the cost of the next resource.
    drop((connections, broker));
    let dir = tempfile::tempdir()?;
    let broker = Broker::start(binary, dir.path(), &properties)?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    connection.create_topic(TOPIC, 1, &[])?;
    connection.commit("first", TOPIC, 0, 0)?;
    connection.init_producer("first")?;
    sizes.push(grow(&broker, "groups with an offset", GROUPS, |index| {
        connection.commit(&format!("group-{index}"), TOPIC, 0, 1)
    })?);
    sizes.push(grow(&broker, "transactional ids", TRANSACTIONAL_IDS, |index| {
        connection.init_producer(&format!("sink-{index}"))
    })?);
    let mut members = Vec::new();
    sizes.push(grow(&broker, "members of a group, joining", connected(MEMBERS), |_| {
        let mut member = Member::open(&broker.bootstrap())?;
        member.join(0)?;
        members.push(member);
        Ok(())
    })?);
    let started_at = Instant::now();
    group_members::assign(&mut members)?;
    println!("  until all have their assignment: {:.2} s", started_at.elapsed().as_secs_f64());
    sizes.push(grow(&broker, "topics with a partition", TOPICS, |index| {
        connection.create_topic(&format!("plain-{index}"), 1, &[])
    })?);
    sizes.push(grow(&broker, "topics with two configs", TOPICS, |index| {
        let configs = [("retention.ms", "1000000"), ("max.message.bytes", "2000000")];
        connection.create_topic(&format!("configured-{index}"), 1, &configs)
    })?);
    drop((members, broker));
    let dir = tempfile::tempdir()?;
    let broker = Broker::start(binary, dir.path(), &access::PROPERTIES)?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    // Keeps the startup and the first use of each code path out of the measurement.
    access::add_acl(&mut connection, ACLS)?;
    access::add_user(&mut connection, USERS)?;
    sizes.push(grow(&broker, "ACLs", ACLS, |index| access::add_acl(&mut connection, index))?);
    sizes.push(grow(&broker, "users with a quota", USERS, |index| {
        access::add_user(&mut connection, index)
    })?);
    Ok(sizes)
}

/// Creates `count` resources, prints the cost and compares the two halves. Returns KiB each.
fn grow(
    broker: &Broker,
    what: &'static str,
    count: usize,
    mut create: impl FnMut(usize) -> Result<()>,
) -> Result<(&'static str, f64)> {
    let pid = broker.pid().context("the broker is not running")?;
    let before = usage::resident_mib(pid)?;
    let mut half = |range: std::ops::Range<usize>| {
        let (started_at, used) = (Instant::now(), usage::cpu_seconds(pid)?);
        range.into_iter().try_for_each(&mut create).context(what)?;
        let used = usage::cpu_seconds(pid)? - used;
        Ok::<_, barnabas_testkit::error::Failure>((started_at.elapsed().as_secs_f64(), used))
    };
    let ((first, first_cpu), (second, second_cpu)) = (half(0..count / 2)?, half(count / 2..count)?);
    std::thread::sleep(SETTLED);
    let kib_each =
        (usage::resident_mib(pid)? - before) * 1_024.0 / f64::from(u32::try_from(count)?);
    let cpu = usage::cpu_seconds(pid)?;
    std::thread::sleep(IDLE);
    let idle = 100.0 * (usage::cpu_seconds(pid)? - cpu) / IDLE.as_secs_f64();
    println!("  {what:<32}{count:>7}{first:>9.2} s{second:>9.2} s{kib_each:>10.1}{idle:>7.1} %");
    ensure!(
        is_steady(first_cpu, second_cpu),
        "{what}: the first half takes {first_cpu:.1} s of CPU, the second one {second_cpu:.1} s"
    );
    Ok((what, kib_each))
}

/// Whether the cost per resource stays about constant.
fn is_steady(first_cpu: f64, second_cpu: f64) -> bool {
    second_cpu <= first_cpu * HALF_MAX + OTHER_WORK
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_quadratic_cost_from_noise() {
        let cost = |range: std::ops::Range<u32>| range.map(f64::from).sum::<f64>();
        assert!(!is_steady(cost(0..100), cost(100..200)));
        assert!(is_steady(10.0, 12.0) && is_steady(0.0, 0.4));
    }
}
