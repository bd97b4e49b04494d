//! Reading a backlog from the page cache, beside a bare `sendfile` loop.

use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::kafka::{ClientSecurity, Connection};

use super::deployment::{Deployment, Resources};
use super::sendfile::Files;
use super::session::Session;
use crate::cluster::ready_topic;
use crate::load::{self, PARTITIONS, Route};
use crate::measure::{BULK, LARGE};
use crate::measurements::{GB, as_f64};
use crate::report::{CPU, Metric};

const TOPIC: &str = "backlog";
const WORKLOAD: &str = "cached backlog";

pub(super) fn run(session: &mut Session) -> Result<()> {
    // One pass takes only about ten clock ticks of CPU time.
    let (records, passes) = session.scaled((80_000, 4), (4_000, 1));
    let mut deployments = session.deploy(Resources::ONE_BROKER, |it| fill(it, records))?;
    let volume = &deployments.last().context("no broker started")?.volume;
    let files = Files::new(volume.path())?;
    volume.flush()?;
    session.warm_up_all(&deployments, WORKLOAD, Duration::from_secs(40), |deployment| {
        Ok(read(deployment, records, passes)?.0)
    });
    session.take_turns(&mut deployments, WORKLOAD, 3, session.time_share(1), |deployment| {
        let (cpu, speed) = read(deployment, records, passes)?;
        let floor = files.cost(passes)?;
        let relative = Metric::context("CPU / bare sendfile", "×");
        Ok(vec![
            (Metric::cost(CPU, "s/GB"), cpu),
            (Metric::context("CPU of bare sendfile", "s/GB"), floor),
            (relative, cpu / floor),
            (Metric::rate("throughput", "MB/s"), speed),
        ])
    });
    Ok(())
}

/// Writes `records` records to each partition.
fn fill(deployment: &Deployment, records: i64) -> Result<()> {
    ready_topic(&deployment.cluster, TOPIC)?;
    let frames = LARGE.frames(TOPIC, &Vec::from_iter(0..PARTITIONS))?;
    let mut connection = Connection::open(&deployment.address()?)?;
    for _ in (0..records).step_by(LARGE.batch_records) {
        frames.iter().try_for_each(|frame| connection.send(frame))?;
        frames.iter().try_for_each(|_| load::expect_acknowledged(&mut connection))?;
    }
    Ok(())
}

/// Returns CPU seconds per GB, and MB/s.
fn read(deployment: &Deployment, records: i64, passes: u32) -> Result<(f64, f64)> {
    let route = Route::single_broker(&deployment.address()?, &ClientSecurity::default());
    let (before, started_at) = (deployment.cluster.cpu_seconds()?, Instant::now());
    let reads = (0..passes).map(|_| load::consume(&route, TOPIC, 2, records, BULK));
    let bytes = as_f64(reads.sum::<Result<u64>>()?);
    let speed = bytes / 1e6 / started_at.elapsed().as_secs_f64();
    Ok(((deployment.cluster.cpu_seconds()? - before) * GB / bytes, speed))
}
