//! Four OpenMessaging Benchmark workloads on three brokers.

use std::time::Duration;

use barnabas_testkit::error::Result;
use barnabas_testkit::kafka;

use super::deployment::Deployment;
use super::java_client::{ClientReport, Durations, JavaClient};
use super::jit;
use super::session::Session;
use crate::report::{JIT, Metric, REQUEST_SIZE};

/// The records per second of the warm-up and the latency turns. Low enough for cold JVMs.
const RATE: f64 = 10_000.0;
/// Time for the brokers to remove a deleted topic.
const DELETION: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug)]
struct Workload {
    record_bytes: u32,
    partitions: i32,
    replicas: i16,
}

/// Covers each record size, partition count and replication factor.
const WORKLOADS: [Workload; 4] = [
    Workload { record_bytes: 1_024, partitions: 1, replicas: 1 },
    Workload { record_bytes: 1_024, partitions: 16, replicas: 3 },
    Workload { record_bytes: 1_024, partitions: 100, replicas: 3 },
    Workload { record_bytes: 100, partitions: 16, replicas: 3 },
];

impl Workload {
    fn name(self) -> String {
        let size = if self.record_bytes == 1_024 { "1 KB" } else { "100 B" };
        let plural = |count: i32| if count == 1 { "" } else { "s" };
        let (partitions, replicas) = (self.partitions, i32::from(self.replicas));
        format!(
            "{size}, {partitions} partition{}, {replicas} replica{}",
            plural(partitions),
            plural(replicas)
        )
    }
}

pub(super) fn run(session: &mut Session) -> Result<()> {
    session.on_shared_clusters(measure)
}

fn measure(session: &mut Session, deployments: &mut [Deployment]) {
    let mut client = JavaClient::default();
    let [_, usual, ..] = WORKLOADS;
    let durations = Durations { warm_up: session.window(1), measure: session.window(2) };
    session.attempt_all(deployments, "warm up at the peak rate", |deployment| {
        on_new_topic(&mut client, deployment, usual, 0.0, durations).map(drop)
    });
    let longer = Durations { measure: session.window(3), ..durations };
    session.warm_up_all(deployments, &usual.name(), Duration::from_secs(240), |deployment| {
        Ok(on_new_topic(&mut client, deployment, usual, RATE, longer)?.1)
    });
    let peaks = session.scaled(WORKLOADS.to_vec(), vec![usual]).into_iter().map(|it| (it, None));
    for (workload, rate) in [(usual, Some(RATE))].into_iter().chain(peaks) {
        let name = workload.name() + rate.map_or("", |_| ", paced");
        session.take_turns(deployments, &name, 3, session.time_share(2), |deployment| {
            let ((report, _), jit_percent) = jit::observe(&deployment.pids(), || {
                on_new_topic(&mut client, deployment, workload, rate.unwrap_or(0.0), durations)
            })?;
            // CPU is not compared, because the producer sends larger requests to a slower broker.
            let mut samples = if rate.is_some() {
                vec![
                    (Metric::check("fixed rate", "records/s"), report.records_per_second),
                    (Metric::cost("publish p99", "ms"), report.publish_ms[1]),
                    (Metric::cost("end-to-end p99", "ms"), report.end_to_end_ms[1]),
                ]
            } else {
                let peak = Metric::rate("peak", "records/s");
                vec![(peak, report.records_per_second)]
            };
            samples.push((Metric::context(REQUEST_SIZE, "records"), report.records_per_request));
            if !deployment.cluster.system().is_barnabas() {
                samples.push((Metric::context(JIT, "% of CPU"), jit_percent));
            }
            Ok(samples)
        });
    }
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
