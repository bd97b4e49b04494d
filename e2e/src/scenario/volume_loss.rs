//! A node loses its volume under load, restarts empty, rejoins the quorum and re-replicates.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use barnabas_testkit::kafka::Connection;

use crate::scenario::brokers::{Brokers, ClientTimeout, THREE_NODE_POOL};
use crate::scenario::context::{Fixture, READY_TIMEOUT, cluster_with_pools};

const CLUSTER: &str = "diskless";

/// Deletes the PVC of the active controller, which is also a broker.
pub(super) fn run(fixture: &Fixture<'_>) -> Result<()> {
    fixture.apply(&cluster_with_pools(CLUSTER, THREE_NODE_POOL))?;
    fixture.await_reconciled(CLUSTER, READY_TIMEOUT)?;
    let brokers = Brokers::new(fixture, CLUSTER);
    brokers.create_topic("")?;
    let mut load = brokers.load(ClientTimeout::Short)?;

    let started_at = Instant::now();
    let active = brokers.query(Connection::quorum)?.leader;
    brokers.replace_volume(&brokers.by_id(active)?.pod)?;
    let wait = load.mark()?;
    brokers.await_healthy(3)?;
    let took = started_at.elapsed().as_secs_f64();
    let wait = load.mark()?.max(wait).as_secs_f64();
    fixture.log(&format!(
        "active controller lost its volume: longest wait {wait:.2} s, recovered in {took:.1} s"
    ));

    let quorum = brokers.query(Connection::quorum)?;
    let mut voters: Vec<i32> = quorum.voters.iter().map(|(id, _)| *id).collect();
    voters.sort_unstable();
    ensure!(voters == [0, 1, 2] && quorum.observers.is_empty(), "the quorum is {quorum:?}");
    brokers.verify(load)
}
