//! How long idempotent producers with default timers wait when a leader is killed or falls silent.

use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use barnabas_testkit::cluster::Cluster;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::steady_producer::SteadyProducer;

use super::deployment::{Deployment, Resources};
use super::session::{Samples, Session};
use super::watchdog;
use crate::report::Metric;

const TOPIC: &str = "failover";
const PARTITIONS: i32 = 3;
const KILLED: &str = "killed leader";
const SILENT: &str = "silent leader";
const KILLS: u32 = 9;
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// Long enough for both producers to send to every partition.
const SEND_TIME: Duration = Duration::from_millis(200);

pub(super) fn run(session: &mut Session) -> Result<()> {
    // With Apache Kafka, each kill takes a session timeout and the start of a JVM.
    session.time_limit *= 2;
    let mut deployments = session.deploy(Resources::THREE_BROKERS, |deployment| {
        deployment.cluster.create_topic(TOPIC, PARTITIONS, &[("min.insync.replicas", "2")])
    })?;
    let mut loads = Vec::new();
    for deployment in &deployments {
        loads.push((deployment.side, Producers::start(&deployment.cluster)?));
    }
    session.take_turns(&mut deployments, KILLED, KILLS, session.time_share(1), |deployment| {
        let load = loads.iter_mut().find(|(side, _)| *side == deployment.side);
        load.context("no producers")?.1.kill_leader(deployment)
    });
    if !session.report.is_quick {
        // The clients' timeouts are long, so they elapse for all systems at once.
        let mut suspended = Vec::new();
        for (deployment, (side, producers)) in deployments.iter_mut().zip(&mut loads) {
            let outcome = session.attempt(*side, "suspend a leader", |_| {
                producers.longest_waits(deployment)?;
                let leader = leader(&deployment.cluster)?;
                deployment.cluster.node_mut(leader)?.suspend()
            });
            if outcome.is_some() {
                suspended.push((deployment, producers));
            }
        }
        for (deployment, producers) in suspended {
            session.attempt(deployment.side, SILENT, |session| {
                for (metric, seconds) in producers.longest_waits(deployment)? {
                    session.report.record(deployment.side, SILENT, metric, seconds)?;
                }
                Ok(())
            });
        }
    }
    for (deployment, (side, producers)) in deployments.iter_mut().zip(loads) {
        session.attempt(side, "verify the records", |_| {
            for id in deployment.cluster.brokers() {
                deployment.cluster.node_mut(id)?.resume();
            }
            deployment.cluster.await_in_sync(TOPIC, RECOVERY_TIMEOUT)?;
            println!("    {}", producers.java.verify()?);
            Ok(())
        });
    }
    Ok(())
}

/// The clients of one deployment.
struct Producers {
    java: SteadyProducer,
    librdkafka: SteadyProducer,
    kills: u32,
}

impl Producers {
    fn start(cluster: &Cluster) -> Result<Self> {
        let servers = cluster.bootstrap().join(",");
        let java = SteadyProducer::java(Command::new("java"), &servers, TOPIC, &[])?;
        let (python, configs) = (Command::new("python3"), ["enable.idempotence=true"]);
        let librdkafka = SteadyProducer::librdkafka(python, &servers, TOPIC, &configs)?;
        Ok(Self { java, librdkafka, kills: 0 })
    }

    fn kill_leader(&mut self, deployment: &mut Deployment) -> Result<Samples> {
        self.longest_waits(deployment)?;
        let leader = leader(&deployment.cluster)?;
        sleep(delay_before_kill(self.kills, self.librdkafka.age()?));
        self.kills += 1;
        let killed_at = Instant::now();
        deployment.cluster.node_mut(leader)?.kill();
        let election = deployment
            .cluster
            .await_partitions(TOPIC, "a new leader is elected", RECOVERY_TIMEOUT, |partition| {
                partition.leader >= 0 && partition.leader != leader
            })
            .map(|_| killed_at.elapsed());
        let waits = self.longest_waits(deployment);
        deployment.cluster.node_mut(leader)?.start()?;
        deployment.await_ready()?;
        deployment.cluster.await_in_sync(TOPIC, RECOVERY_TIMEOUT)?;
        let metric = Metric::cost("new leader in Metadata", "ms");
        let mut samples = vec![(metric, election?.as_secs_f64() * 1e3)];
        samples.extend(waits?);
        Ok(samples)
    }

    /// Waits for pending sends, and returns each client's highest latency since the last call.
    fn longest_waits(&mut self, deployment: &Deployment) -> Result<Samples> {
        sleep(SEND_TIME);
        let mut samples = Samples::new();
        for (name, producer) in [("Java", &mut self.java), ("librdkafka", &mut self.librdkafka)] {
            let pids = [producer.pid()];
            let interval = watchdog::run_until(deployment.deadline, &pids, || producer.mark())?;
            let metric = Metric::cost(&format!("wait of a {name} producer"), "s");
            samples.push((metric, interval.longest.as_secs_f64()));
        }
        Ok(samples)
    }
}

/// Spreads the kills evenly over the one-second timer of a librdkafka client of this `age`.
fn delay_before_kill(kill: u32, age: Duration) -> Duration {
    let due = Duration::from_secs(age.as_secs() + 1) + Duration::from_secs(1) * kill / KILLS;
    Duration::new(0, due.saturating_sub(age).subsec_nanos())
}

fn leader(cluster: &Cluster) -> Result<i32> {
    Ok(cluster.topic(TOPIC)?.first().context("the topic has no partitions")?.leader)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kills_at_same_phase_regardless_of_client_age() {
        for age in [0, 200, 7_900].map(Duration::from_millis) {
            let phases = [0, 3, 8].map(|kill| (age + delay_before_kill(kill, age)).subsec_millis());
            assert_eq!(phases, [0, 333, 888]);
        }
    }
}
