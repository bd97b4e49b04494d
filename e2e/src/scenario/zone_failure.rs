//! Three brokers in three zones suffer a pod kill, a node failure and a network partition under
//! load. No acknowledged record may be lost.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::load::Remote;

use crate::scenario::brokers::{Brokers, ClientTimeout, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, cluster_with_pools};

const CLUSTER: &str = "zones";
/// How long the network partition continues after sends resume.
const ISOLATION_TIME: Duration = Duration::from_secs(5);

/// Injects the faults in sequence, with full recovery in between.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let started_at = Instant::now();
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_ready(&format!("kafkacluster/{CLUSTER}"))?;
    fixture.log(&format!(
        "three brokers, apply to Ready: {:.1} s",
        started_at.elapsed().as_secs_f64()
    ));
    let brokers = Brokers::new(fixture, CLUSTER);
    let nodes: BTreeSet<String> = brokers.list()?.into_iter().map(|broker| broker.node).collect();
    ensure!(nodes.len() == 3, "the brokers are not in three zones, but on {nodes:?}");
    brokers.create_topic("")?;

    let mut load = brokers.load(ClientTimeout::Short)?;
    kill_pod(fixture, &mut load).context("a pod is killed")?;
    fail_node(fixture, &mut load).context("a node dies")?;
    isolate_broker(fixture, &mut load).context("a broker is isolated")?;
    brokers.verify(load)
}

fn kill_pod(fixture: &Fixture<'_>, load: &mut Remote) -> Result<()> {
    let leader = Brokers::new(fixture, CLUSTER).leader()?;
    fixture.kubectl(&["delete", "pod", &leader.pod, "--grace-period=0", "--force"])?;
    await_recovery(fixture, load, "a pod is killed")
}

fn fail_node(fixture: &Fixture<'_>, load: &mut Remote) -> Result<()> {
    let leader = Brokers::new(fixture, CLUSTER).leader()?;
    fixture.local_cluster.kill_node(&leader.node)?;
    let wait = load.mark();
    fixture.local_cluster.start_node(&leader.node)?;
    fixture.log(&format!("{:<40} {:>6.2} s", "a node dies: longest wait", wait?.as_secs_f64()));
    await_recovery(fixture, load, "the node comes back")
}

fn isolate_broker(fixture: &Fixture<'_>, load: &mut Remote) -> Result<()> {
    let leader = Brokers::new(fixture, CLUSTER).leader()?;
    fixture.local_cluster.isolate(&leader.address)?;
    let wait = load.mark();
    std::thread::sleep(ISOLATION_TIME);
    fixture.local_cluster.rejoin(&leader.address)?;
    let wait = wait?.as_secs_f64();
    fixture.log(&format!("{:<40} {wait:>6.2} s", "a broker is isolated: longest wait"));
    await_recovery(fixture, load, "the broker rejoins")
}

/// Waits until everything is in sync and prints how long a record has waited at most.
fn await_recovery(fixture: &Fixture<'_>, load: &mut Remote, what: &str) -> Result<()> {
    let wait = load.mark()?;
    let started_at = Instant::now();
    Brokers::new(fixture, CLUSTER).await_healthy(3)?;
    let back = started_at.elapsed().as_secs_f64();
    // The fault may have taken effect only after the first mark.
    let wait = load.mark()?.max(wait).as_secs_f64();
    let what = format!("{what}: longest wait");
    fixture.log(&format!("{what:<40} {wait:>6.2} s, in sync after {back:.1} s"));
    Ok(())
}
