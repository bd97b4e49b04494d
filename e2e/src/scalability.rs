//! What else grows with users' work on one broker: connections, groups, members, transactional
//! ids and configs. Each half of them has to cost the same. Then, what many groups cost whoever
//! watches their lag.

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
/// One takes so little that fewer would not show.
const TRANSACTIONAL_IDS: usize = 50_000;
const TOPICS: usize = 2_000;
const TOPIC: &str = "used-by-groups";
/// Connections that a process can have where nobody has raised the customary limit on open files.
const CUSTOMARY: usize = 500;

/// How many times as much CPU the second half of something may take as the first. It is three times
/// as much where each one costs as much as there are others already.
const HALF_MAX: f64 = 2.5;
/// Seconds of CPU that a broker may need for other work meanwhile.
const OTHER_WORK: f64 = 0.5;

/// Until what follows the last request is done.
const SETTLED: Duration = Duration::from_secs(1);
const IDLE: Duration = Duration::from_secs(4);

/// Makes some of each, and prints what they cost.
///
/// # Errors
/// When the broker refuses one, needs more and more for each, or is a released one that needs too
/// much for the lag of groups.
pub fn run(binary: &Path) -> Result<()> {
    grow_all(binary, false)
}

/// The same on a machine that does other work, too: with fewer connections, and no limits on time.
///
/// # Errors
/// When the broker refuses one, needs more and more for each, or does not know the lag of groups.
pub fn run_beside_others(binary: &Path) -> Result<()> {
    grow_all(binary, true)
}

fn grow_all(binary: &Path, is_beside_others: bool) -> Result<()> {
    let connected = |count: usize| if is_beside_others { count.min(CUSTOMARY) } else { count };
    let folder = tempfile::tempdir()?;
    // All members are to be in the first generation.
    let properties = ["group.initial.rebalance.delay.ms=3000"];
    let broker = Broker::start(binary, folder.path(), &properties)?;
    let mut connection = Connection::open(&broker.bootstrap())?;
    connection.create_topic(TOPIC, 1, &[])?;
    connection.commit("first", TOPIC, 0, 0)?;
    connection.init_producer("first")?;
    println!(
        "{:<34}{:>7}{:>11}{:>11}{:>10}{:>9}",
        "", "number", "1st half", "2nd half", "KiB each", "idle CPU"
    );
    let mut connections = Vec::new();
    grow(&broker, "idle connections", connected(CONNECTIONS), |_| {
        let mut connection = Connection::open(&broker.bootstrap())?;
        connection.brokers()?;
        connections.push(connection);
        Ok(())
    })?;
    drop(connections);
    grow(&broker, "groups with an offset", GROUPS, |index| {
        connection.commit(&format!("group-{index}"), TOPIC, 0, 1)
    })?;
    grow(&broker, "transactional ids", TRANSACTIONAL_IDS, |index| {
        connection.init_producer(&format!("sink-{index}"))
    })?;
    let mut members = Vec::new();
    grow(&broker, "members of a group, joining", connected(MEMBERS), |_| {
        let mut member = Member::open(&broker.bootstrap())?;
        member.join(0)?;
        members.push(member);
        Ok(())
    })?;
    let begun = Instant::now();
    group_members::assign(&mut members)?;
    println!("  until all have their assignment: {:.2} s", begun.elapsed().as_secs_f64());
    grow(&broker, "topics with a partition", TOPICS, |index| {
        connection.create_topic(&format!("plain-{index}"), 1, &[])
    })?;
    grow(&broker, "the same with two configs each", TOPICS, |index| {
        let configs = [("retention.ms", "1000000"), ("max.message.bytes", "2000000")];
        connection.create_topic(&format!("configured-{index}"), 1, &configs)
    })?;
    drop(broker);
    lag::run(binary, is_beside_others)
}

/// Makes so many of something, prints what that takes, and compares both halves.
fn grow(
    broker: &Broker,
    what: &str,
    count: usize,
    mut one: impl FnMut(usize) -> Result<()>,
) -> Result<()> {
    let pid = broker.pid().context("the broker does not run")?;
    let before = usage::resident_mib(pid)?;
    let mut half = |range: std::ops::Range<usize>| {
        let (begun, used) = (Instant::now(), usage::cpu_seconds(pid)?);
        range.into_iter().try_for_each(&mut one).context(what)?;
        let used = usage::cpu_seconds(pid)? - used;
        Ok::<_, barnabas_testkit::error::Failure>((begun.elapsed().as_secs_f64(), used))
    };
    let ((first, first_cpu), (second, second_cpu)) = (half(0..count / 2)?, half(count / 2..count)?);
    std::thread::sleep(SETTLED);
    let each = (usage::resident_mib(pid)? - before) * 1_024.0 / f64::from(u32::try_from(count)?);
    let cpu = usage::cpu_seconds(pid)?;
    std::thread::sleep(IDLE);
    let idle = 100.0 * (usage::cpu_seconds(pid)? - cpu) / IDLE.as_secs_f64();
    println!("  {what:<32}{count:>7}{first:>9.2} s{second:>9.2} s{each:>10.1}{idle:>7.1} %");
    ensure!(
        is_steady(first_cpu, second_cpu),
        "{what}: the first half takes {first_cpu:.1} s of CPU, the second one {second_cpu:.1} s"
    );
    Ok(())
}

/// Whether what the halves of something cost does not grow with its number.
fn is_steady(first_cpu: f64, second_cpu: f64) -> bool {
    second_cpu <= first_cpu * HALF_MAX + OTHER_WORK
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cost_that_grows_with_the_number_is_distinguished_from_other_work() {
        let cost = |range: std::ops::Range<u32>| range.map(f64::from).sum::<f64>();
        assert!(!is_steady(cost(0..100), cost(100..200)));
        assert!(is_steady(10.0, 12.0) && is_steady(0.0, 0.4));
    }
}
