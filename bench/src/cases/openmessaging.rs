//! Four OpenMessaging Benchmark workloads on three brokers.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka;

use super::deployment::{Deployment, Resources};
use super::java_client::JavaClient;
use super::jit;
use super::session::Session;
use crate::measure::Durations;
use crate::measurements::median;
use crate::openmessaging::{ClientReport, QUICK_WORKLOADS, RATE, Workload};
use crate::report::{Goal, Metric};

/// Low enough for cold JVMs, in records per second.
const WARM_UP_RATE: f64 = 10_000.0;
/// Time for the brokers to remove a deleted topic.
const DELETION: Duration = Duration::from_millis(1_200);

pub(super) fn run(session: &mut Session) -> Result<()> {
    let mut deployments = session.deploy(Resources::THREE_BROKERS, |_| Ok(()))?;
    let mut client = JavaClient::new(&[]);
    let [_, usual, ..] = QUICK_WORKLOADS;
    let durations = Durations { warm_up: session.window(2), measure: session.window(12) };
    session.warm_up_all(&deployments, &usual.name(), Duration::from_secs(240), |deployment| {
        Ok(on_new_topic(&mut client, deployment, usual, WARM_UP_RATE, durations)?.1)
    });
    let workloads = session.scaled(QUICK_WORKLOADS.to_vec(), vec![usual]);
    // The peaks come first, as they also warm up the code paths of each workload.
    for (index, workload) in workloads.iter().enumerate() {
        let budget = session.time_share(2 * workloads.len() - index).mul_f64(0.9);
        let durations = Durations { warm_up: session.window(1), measure: session.window(3) };
        session.take_turns(&mut deployments, &workload.name(), 3, budget, |deployment| {
            let (report, _) = on_new_topic(&mut client, deployment, *workload, 0.0, durations)?;
            Ok(vec![(Metric::rate("peak", "records/s"), report.records_per_second)])
        });
    }
    for (index, workload) in workloads.iter().enumerate() {
        let budget = session.time_share(workloads.len() - index);
        at_fixed_rate(session, &mut deployments, &mut client, *workload, budget);
    }
    Ok(())
}

fn at_fixed_rate(
    session: &mut Session,
    deployments: &mut [Deployment],
    client: &mut JavaClient,
    workload: Workload,
    budget: Duration,
) {
    let name = workload.name();
    // Without a peak, the report already lists the failures.
    let Some(peaks) = session.report.rows.iter().find(|row| row.workload == name) else { return };
    // `min` ignores the NaN of an absent system. A rate of 0 would mean unthrottled.
    let rate = (median(&peaks.baseline).min(median(&peaks.candidate)) / 2.0).clamp(1.0, RATE);
    let durations = Durations { warm_up: session.window(2), measure: session.window(5) };
    session.take_turns(deployments, &name, 3, budget, |deployment| {
        let ((report, cpu), jit_percent) = jit::observe(&deployment.pids(), || {
            on_new_topic(client, deployment, workload, rate, durations)
        })?;
        let mut samples = vec![
            (Metric::check("fixed rate", "records/s"), report.records_per_second),
            (Metric::cost("CPU", "s/GB").with_goal(Goal::RatioAtMost(0.25)).charted(), cpu),
            (Metric::cost("publish p99", "ms"), report.publish_ms[1]),
            (Metric::cost("end-to-end p99", "ms"), report.end_to_end_ms[1]),
            (Metric::context("request size", "records"), report.records_per_request),
        ];
        if !deployment.cluster.system().is_barnabas() {
            samples.push((Metric::context("JIT compiler", "% of CPU"), jit_percent));
        }
        Ok(samples)
    });
}

fn on_new_topic(
    client: &mut JavaClient,
    deployment: &Deployment,
    Workload { record_bytes, partitions, replicas }: Workload,
    rate: f64,
    durations: Durations,
) -> Result<(ClientReport, f64)> {
    let cluster = &deployment.cluster;
    let topic = format!("workload-{}", kafka::now_ms());
    cluster.create_topic_with_replicas(&topic, partitions, replicas, &[])?;
    let outcome = client.run(deployment, &topic, record_bytes, rate, durations);
    let deleted = cluster.query(|connection| connection.delete_topic(&topic));
    std::thread::sleep(DELETION);
    outcome.and_then(|outcome| deleted.map(|()| outcome))
}
