//! All brokers are killed at the same moment, under the load of a default client, on a topic that
//! is flushed before it acknowledges.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;

use crate::scenario::brokers::{Broker, Brokers, ClientTimeout, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};

const CLUSTER: &str = "outage";
/// The broker's process name.
const BROKER: &str = "barnabas-broker";
const ROUNDS: usize = 2;

/// In the second round the kubelet delays restarts by 10 s or more (`CrashLoopBackOff`). That delay
/// is printed separately, because the cluster does not cause it.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("  config: {flush.messages: 1}\n")?;
    let mut load = brokers.load(ClientTimeout::Default)?;
    for round in 1..=ROUNDS {
        load.mark()?;
        let uids: Vec<String> = brokers.list()?.into_iter().map(|broker| broker.uid).collect();
        let killed = fixture.local_cluster.processes_in_pods(BROKER, &uids)?;
        let started_at = Instant::now();
        fixture.local_cluster.kill_in_pods(BROKER, &uids)?;
        let started =
            fixture.kubernetes.until("the kubelet restarts the brokers", READY_TIMEOUT, || {
                let running = fixture.local_cluster.processes_in_pods(BROKER, &uids)?;
                Ok(running.iter().all(|pid| !killed.contains(pid)))
            })?;
        let started = started.as_secs_f64();
        let wait = load.mark()?;
        brokers.await_healthy(3)?;
        let back = started_at.elapsed().as_secs_f64();
        let wait = load.mark()?.max(wait).as_secs_f64();
        fixture.log(&format!(
            "all brokers killed, {round}: started again after {started:.1} s, longest wait \
             {wait:.2} s, in sync after {back:.1} s"
        ));
        for Broker { pod, .. } in brokers.list()? {
            let path = "jsonpath={.status.containerStatuses[0].restartCount}";
            let restarts = fixture.kubectl(&["get", "pod", &pod, "-o", path])?;
            ensure!(restarts.trim() == round.to_string(), "{pod} restarted {restarts} times");
        }
    }
    brokers.verify(load)
}
