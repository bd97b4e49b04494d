//! A node loses its volume under load, restarts empty, rejoins the quorum and re-replicates.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

use crate::scenario::brokers::{Brokers, Patience, THREE};
use crate::scenario::context::{READY_TIMEOUT, Stage, cluster_of};

const CLUSTER: &str = "diskless";

/// Deletes the PVC of the active controller, which is also a broker.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_of(CLUSTER, THREE))?;
    stage.settled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(stage, CLUSTER);
    brokers.create_topic("")?;
    let mut load = brokers.load(Patience::Short)?;

    let started_at = Instant::now();
    let active = brokers.ask(Connection::quorum)?.leader;
    let pod = brokers.of(active)?.pod;
    let pvc = format!("pvc/data-{pod}");
    let before = stage.uid(&pvc)?;
    stage.kubectl(&["delete", &pvc, "--wait=false"])?;
    stage.kubectl(&["delete", "pod", &pod, "--grace-period=0", "--force"])?;
    let wait = load.mark()?;
    stage.another(&pvc, &before, READY_TIMEOUT)?;
    brokers.whole(3)?;
    let took = started_at.elapsed().as_secs_f64();
    let wait = load.mark()?.max(wait).as_secs_f64();
    stage.say(&format!(
        "active controller lost its volume: longest wait {wait:.2} s, recovered in {took:.1} s"
    ));

    let quorum = brokers.ask(Connection::quorum)?;
    let mut voters: Vec<i32> = quorum.voters.iter().map(|(id, _)| *id).collect();
    voters.sort_unstable();
    ensure!(voters == [0, 1, 2] && quorum.observers.is_empty(), "the quorum is {quorum:?}");
    brokers.judge(load)
}
