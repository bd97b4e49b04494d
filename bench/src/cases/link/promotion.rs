//! The memory of a link with 1,000 partitions, and the time to promote it.

use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{Connection, bulk};
use barnabas_testkit::usage::PeakRss;

use super::admin;
use super::flow::Flow;
use crate::cases::deployment::{Deployment, Resources};
use crate::cases::session::{Samples, Session};
use crate::load;
use crate::measure::LARGE;
use crate::report::{Metric, Side};

const WORKLOAD: &str = "1,000 partitions";
const TOPICS: i32 = 10;
const PARTITIONS_EACH: i32 = 100;
/// Per partition. The backlog is large enough to fill the link's fetch buffers.
const BACKLOG_BATCHES: usize = 2;
const GROUP: &str = "many-readers";
const COMMITTED: i64 = 7;

pub(super) fn run(session: &mut Session, source: &Deployment) -> Result<()> {
    fill(source)?;
    let (side, system) = (Side::Candidate, session.candidate()?);
    for round in 1..=session.scaled(3, 1) {
        session.attempt(side, &format!("{WORKLOAD}, turn {round}"), |session| {
            // A new broker has no freed memory to reuse.
            let resources = Resources::ONE_BROKER;
            let mut target = Deployment::launch(side, &system, resources, &[], session.deadline())?;
            target.await_ready()?;
            let quiet = session.window(10);
            for (metric, value) in target.supervise(|| migrate(source, &target, quiet))? {
                session.report.record(side, WORKLOAD, metric, value)?;
            }
            Ok(())
        });
    }
    Ok(())
}

fn topics() -> impl Iterator<Item = String> {
    (0..TOPICS).map(|index| format!("many-{index}"))
}

fn fill(source: &Deployment) -> Result<()> {
    let mut connection = Connection::open(&source.address()?)?;
    let partitions: Vec<i32> = (0..PARTITIONS_EACH).collect();
    let offsets: Vec<_> = partitions.iter().map(|partition| (*partition, COMMITTED)).collect();
    for topic in topics() {
        connection.create_topic(&topic, PARTITIONS_EACH, &[])?;
        // Waits for the leaders.
        bulk::produce(&mut connection, &topic, PARTITIONS_EACH, 0)?;
        for frame in LARGE.frames(&topic, &partitions)? {
            for _ in 0..BACKLOG_BATCHES {
                connection.send(&frame)?;
                load::expect_acknowledged(&mut connection)?;
            }
        }
        connection.commit_all(GROUP, &topic, &offsets)?;
    }
    source.volume.flush()
}

fn migrate(source: &Deployment, target: &Deployment, quiet: Duration) -> Result<Samples> {
    let verify = || {
        topics().try_for_each(|topic| {
            Flow { source, target, topic: &topic, partitions: PARTITIONS_EACH }.verify()
        })
    };
    let mut definition = admin::definition(source, "many-*");
    definition.quiet_period_ms = i64::try_from(quiet.as_millis())?;
    let before_mib = target.cluster.resident_mib()?;
    let peak = PeakRss::watch(target.cluster.node(0)?.pid().context("the broker has exited")?);
    admin::create(target, &definition)?;
    verify()?;

    append(source)?;
    let written_at = Instant::now();
    admin::promote(target, definition)?;
    let promotion = written_at.elapsed().saturating_sub(quiet);
    let extra_mib = peak.mib() - before_mib;

    verify()?;
    append(target)?;
    let mut connection = Connection::open(&target.address()?)?;
    for topic in topics() {
        let offset = connection.committed(GROUP, &topic, 0)?;
        ensure!(offset == COMMITTED, "{GROUP} is at {offset} in {topic}-0, not at {COMMITTED}");
    }
    Ok(vec![
        (Metric::cost("peak extra memory", "MiB"), extra_mib),
        (Metric::cost("promotion after the quiet period", "s"), promotion.as_secs_f64()),
    ])
}

/// Writes a record to every partition.
fn append(deployment: &Deployment) -> Result<()> {
    let mut connection = Connection::open(&deployment.address()?)?;
    topics().try_for_each(|topic| bulk::produce(&mut connection, &topic, PARTITIONS_EACH, 1))
}
