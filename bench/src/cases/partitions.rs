//! Startup, shutdown and memory of one broker with many partitions.

use std::time::{Duration, Instant};

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{Connection, bulk};

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use crate::report::{Goal, Metric, format_number};

/// Holds the inodes and the page cache of all partitions.
const RESOURCES: Resources = Resources { memory_mib: 8_192, ..Resources::ONE_BROKER };
/// The partition count to which the goals apply.
const LARGE: i32 = 100_000;

#[derive(Clone, Copy)]
struct Topics {
    count: i32,
    partitions_each: i32,
}

pub(super) fn run(session: &mut Session) -> Result<()> {
    let partitions_each = session.scaled(1_000, 25);
    let all = session.systems.clone();
    // Apache Kafka needs a file descriptor and two memory maps per partition, which exceeds the
    // usual kernel limits.
    session.systems.retain(|(_, system)| system.is_barnabas());
    let count = session.scaled(LARGE / partitions_each, 40);
    measure(session, Topics { count, partitions_each }, 2)?;
    session.systems = all;
    measure(session, Topics { count: 4, partitions_each }, 1)
}

/// Takes turns for one of `parts` parts of the remaining time.
fn measure(session: &mut Session, topics: Topics, parts: usize) -> Result<()> {
    let total = topics.count * topics.partitions_each;
    let workload = format!("{} partitions", format_number(f64::from(total)));
    let mut deployments = session.deploy(RESOURCES, |deployment| {
        topics.for_each(deployment, |connection, topic| {
            connection.create_topic(topic, topics.partitions_each, &[])?;
            bulk::produce(connection, topic, topics.partitions_each, 0)?;
            bulk::read(connection, topic, (0..topics.partitions_each).collect(), 1)
        })
    })?;
    let idle = session.window(10);
    let mut records = [1, 1];
    session.take_turns(&mut deployments, &workload, 3, session.time_share(parts), |deployment| {
        let records = &mut records[deployment.side as usize];
        cycle(deployment, topics, records, idle)
    });
    Ok(())
}

/// Restarts the broker cleanly and after a crash, each time with a new record in every partition.
/// `records` counts the records per partition.
fn cycle(
    deployment: &mut Deployment,
    topics: Topics,
    records: &mut i64,
    idle: Duration,
) -> Result<Samples> {
    topics.append(deployment, records)?;
    std::thread::sleep(idle);
    let resident = deployment.cluster.resident_mib()?;
    let timeout = deployment.deadline.saturating_duration_since(Instant::now());
    let stop = deployment.cluster.node_mut(0)?.terminate_within(timeout)?;
    let start = topics.start_and_read(deployment, *records)?;
    topics.append(deployment, records)?;
    deployment.cluster.kill_all();
    let recovery = topics.start_and_read(deployment, *records)?;
    let has_goals = topics.count * topics.partitions_each == LARGE;
    let metric = |name, unit, most| Metric {
        goal: has_goals.then_some(Goal::AtMost(most)),
        ..Metric::cost(name, unit)
    };
    Ok(vec![
        (metric("start and read all", "s", 8.0).charted(), start.as_secs_f64()),
        (metric("start after SIGKILL and read all", "s", 8.0), recovery.as_secs_f64()),
        (metric("clean shutdown", "s", 5.0), stop.as_secs_f64()),
        (metric("resident memory", "MiB", 250.0), resident),
    ])
}

impl Topics {
    fn append(self, deployment: &Deployment, records: &mut i64) -> Result<()> {
        self.for_each(deployment, |connection, topic| {
            bulk::produce(connection, topic, self.partitions_each, *records)
        })?;
        *records += 1;
        Ok(())
    }

    fn start_and_read(self, deployment: &mut Deployment, records: i64) -> Result<Duration> {
        let started_at = Instant::now();
        deployment.cluster.start_all()?;
        deployment.await_ready()?;
        self.for_each(deployment, |connection, topic| {
            bulk::read(connection, topic, (0..self.partitions_each).collect(), records)
        })?;
        Ok(started_at.elapsed())
    }

    fn for_each(
        self,
        deployment: &Deployment,
        request: impl Fn(&mut Connection, &str) -> Result<()>,
    ) -> Result<()> {
        let mut connection = Connection::open(&deployment.address()?)?;
        connection.set_read_timeout(bulk::LEADER_TIMEOUT)?;
        deployment.supervise(|| {
            (0..self.count).try_for_each(|topic| request(&mut connection, &format!("many-{topic}")))
        })
    }
}
