//! A cluster link beside MirrorMaker 2. Both copy from one source into a broker of their own.

mod admin;
mod flow;
mod mirror_maker;
mod promotion;

use std::time::Duration;

use barnabas_testkit::error::Result;

use super::deployment::{Deployment, Resources};
use super::session::Session;
use super::traffic::Traffic;
use crate::cluster;
use crate::load::{BatchShape, PARTITIONS};
use crate::measure::{LARGE, PACED};
use crate::measurements::as_f64;
use crate::report::{CPU, JIT, Metric, Side, files};
use flow::Flow;

/// Syncs would hide the lag of copying.
const BROKER: Resources = Resources { has_durable_acks: false, ..Resources::ONE_BROKER };
const TARGET: Resources = Resources { volume_gib: 4, ..BROKER };
/// A cluster cannot link to its own id.
const SOURCE: Resources = Resources { cluster_id: Some("c291cmNlLW9mLWEtbGluaw"), ..BROKER };
const BYTES_PER_SECOND: f64 = 10e6;
const WORKLOADS: [(&str, BatchShape); 2] =
    [("10 MB/s in 16 KiB batches", PACED), ("10 MB/s in 64 KiB batches", LARGE)];
const WARM_UP: Duration = Duration::from_secs(150);

pub(super) fn run(session: &mut Session) -> Result<()> {
    let system = session.candidate()?;
    // With the same target broker, only the means of copying differs.
    if let Some((_, target)) = session.systems.iter_mut().find(|it| it.0 == Side::Baseline) {
        target.clone_from(&system);
        session.report.baseline = Some(files::MIRROR_MAKER.to_owned());
    }
    let mut source = Deployment::launch(Side::Candidate, &system, SOURCE, &[], session.deadline())?;
    source.await_ready()?;
    source.supervise(|| {
        compare(session, &source)?;
        if system.is_barnabas() { promotion::run(session, &source) } else { Ok(()) }
    })
}

fn compare(session: &mut Session, source: &Deployment) -> Result<()> {
    let mut targets = session.deploy(TARGET, |_| Ok(()))?;
    targets.retain_mut(|target| {
        session.attempt(target.side, "start copying", |_| start(source, target)) == Some(true)
    });
    let (long, short) = (session.window(8), session.window(4));
    session.warm_up_all(&targets, WORKLOADS[0].0, WARM_UP, |target| {
        Ok(flow(source, target).cost(traffic(PACED, long))?.cpu_seconds_per_gb)
    });
    for (workload, shape) in WORKLOADS {
        session.take_turns(&mut targets, workload, 3, session.time_share(3), |target| {
            let cost = flow(source, target).cost(traffic(shape, long))?;
            let lags = flow(source, target).lags(traffic(shape, short))?;
            let lag_ms = |quantile| as_f64(lags.histogram.value_at_quantile(quantile)) / 1e3;
            let cpu = Metric::cost(CPU, "s/GB");
            let p99 = Metric::cost("lag p99", "ms");
            Ok(vec![
                (cpu, cost.cpu_seconds_per_gb),
                (Metric::cost("lag p50", "ms"), lag_ms(0.5)),
                (p99, lag_ms(0.99)),
                (Metric::check("copied", "MB/s"), cost.mb_per_second),
                (Metric::context(JIT, "%"), cost.jit_percent),
            ])
        });
    }
    Ok(())
}

/// Returns false for an earlier binary that has no links.
fn start(source: &Deployment, target: &mut Deployment) -> Result<bool> {
    let topic = topic(target.side);
    cluster::ready_topic(&source.cluster, topic)?;
    if target.side == Side::Baseline || !target.cluster.system().is_barnabas() {
        mirror_maker::start(source, target, topic)?;
    } else if target.side == Side::Previous && !admin::has_links(target)? {
        println!("  skipping the earlier binary, which has no cluster links");
        return Ok(false);
    } else {
        admin::create(target, &admin::definition(source, topic))?;
    }
    target.supervise(|| flow(source, target).verify())?;
    Ok(true)
}

/// Each target copies its own topic, so that it idles during the other turns.
fn topic(side: Side) -> &'static str {
    match side {
        Side::Baseline | Side::Synced => "baseline",
        Side::Candidate => "candidate",
        Side::Previous => "previous",
    }
}

fn flow<'a>(source: &'a Deployment, target: &'a Deployment) -> Flow<'a> {
    Flow { source, target, topic: topic(target.side), partitions: PARTITIONS }
}

fn traffic(shape: BatchShape, time: Duration) -> Traffic {
    Traffic { shape, requests_per_second: BYTES_PER_SECOND / shape.bytes(1), time }
}
