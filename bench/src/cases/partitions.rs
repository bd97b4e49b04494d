//! Startup, shutdown and memory of one broker with many partitions.

use std::time::{Duration, Instant};

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::{Connection, bulk};

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use crate::report::{Metric, format_number};

/// Holds the inodes and the page cache of all partitions.
const RESOURCES: Resources = Resources { memory_mib: 8_192, ..Resources::ONE_BROKER };

#[derive(Clone, Copy)]
struct Topics {
    count: i32,
    partitions_each: i32,
}

/// Apache Kafka would need more file descriptors and memory maps than usual limits allow.
pub(super) fn run(session: &mut Session) -> Result<()> {
    session.time_limit *= u32::try_from(session.systems.len())?;
    measure(session, if session.is_brief { 20 } else { 100 })
}

/// As many partitions as Apache Kafka can also open.
pub(super) fn run_small(session: &mut Session) -> Result<()> {
    measure(session, 4)
}

fn measure(session: &mut Session, count: i32) -> Result<()> {
    let topics = Topics { count, partitions_each: session.scaled(1_000, 10) };
    let total = topics.count * topics.partitions_each;
    let workload = format!("{} partitions", format_number(f64::from(total)));
    let mut deployments = session.deploy(RESOURCES, |deployment| {
        topics.for_each(deployment, |connection, topic| {
            connection.create_topic(topic, topics.partitions_each, &[])?;
            bulk::produce(connection, topic, topics.partitions_each, 0)?;
            bulk::read(connection, topic, (0..topics.partitions_each).collect(), 1)
        })
    })?;
    let idle = session.window(3);
    let mut records = [1; 3];
    session.take_turns(&mut deployments, &workload, 3, session.time_share(1), |deployment| {
        let records = &mut records[deployment.side as usize];
        cycle(deployment, topics, records, idle)
    });
    Ok(())
}

/// Restarts the broker cleanly and, in its first turn, after a crash. Every partition gets a new
/// record before each restart. `records` counts the records per partition.
fn cycle(
    deployment: &mut Deployment,
    topics: Topics,
    records: &mut i64,
    idle: Duration,
) -> Result<Samples> {
    let is_first = *records == 1;
    topics.append(deployment, records)?;
    std::thread::sleep(idle);
    let resident = deployment.cluster.resident_mib()?;
    let timeout = deployment.deadline.saturating_duration_since(Instant::now());
    let stop = deployment.cluster.node_mut(0)?.terminate_within(timeout)?;
    let start = topics.start_and_read(deployment, *records)?;
    let time = |name| Metric::cost(name, "s");
    let mut samples = vec![
        (time("start and read all"), start.as_secs_f64()),
        (time("clean shutdown"), stop.as_secs_f64()),
        (Metric::cost("resident memory", "MiB"), resident),
    ];
    if is_first {
        topics.append(deployment, records)?;
        deployment.cluster.kill_all();
        let recovery = topics.start_and_read(deployment, *records)?.as_secs_f64();
        samples.push((Metric::cost("start after SIGKILL and read all", "s"), recovery));
    }
    Ok(samples)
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
