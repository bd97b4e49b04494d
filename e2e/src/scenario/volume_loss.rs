//! A node loses its disk under load: it comes back empty, votes again, and gets everything back.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

use crate::scenario::brokers::{Brokers, Patience, THREE};
use crate::scenario::context::{READY_MAX, Stage, cluster_of};

const CLUSTER: &str = "diskless";

/// The disk of the active controller, which is a broker too.
pub(super) fn run(stage: &Stage<'_>) -> Result<()> {
    stage.apply(&cluster_of(CLUSTER, THREE))?;
    stage.settled(CLUSTER, READY_MAX)?;
    let brokers = Brokers::new(stage, CLUSTER);
    brokers.create_topic("")?;
    let mut load = brokers.load(Patience::Short)?;

    let begun = Instant::now();
    let active = brokers.ask(Connection::quorum)?.leader;
    let pod = brokers.of(active)?.pod;
    let disk = format!("pvc/data-{pod}");
    let before = stage.uid(&disk)?;
    stage.kubectl(&["delete", &disk, "--wait=false"])?;
    stage.kubectl(&["delete", "pod", &pod, "--grace-period=0", "--force"])?;
    let wait = load.mark()?;
    stage.another(&disk, &before, READY_MAX)?;
    brokers.whole(3)?;
    let took = begun.elapsed().as_secs_f64();
    let wait = load.mark()?.max(wait).as_secs_f64();
    stage.say(&format!(
        "active controller without its disk: longest wait {wait:.2} s, {took:.1} s until whole"
    ));

    let quorum = brokers.ask(Connection::quorum)?;
    let mut voters: Vec<i32> = quorum.voters.iter().map(|(id, _)| *id).collect();
    voters.sort_unstable();
    ensure!(voters == [0, 1, 2] && quorum.observers.is_empty(), "the quorum is {quorum:?}");
    brokers.judge(load)
}
