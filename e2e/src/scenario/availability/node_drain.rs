//! Every Kubernetes node holds a broker and a controller that cannot start elsewhere, and is
//! drained in turn. Only the PodDisruptionBudget paces the drains.

use std::time::Instant;

use barnabas_testkit::ensure;
use barnabas_testkit::error::Result;
use serde_json::json;

use super::{Producers, create_cluster, nodes, watch_pods};
use crate::scenario::context::Fixture;
use crate::scenario::watch::PodHistory;

pub(in crate::scenario) fn run(fixture: &Fixture<'_>) -> Result<()> {
    let brokers = create_cluster(fixture, 3, &json!({"clientDnsCacheSeconds": 60}))?;
    let watches = [watch_pods(fixture, "broker")?, watch_pods(fixture, "controller")?];
    let mut producers = Producers::start(fixture)?;
    for node in nodes(fixture)? {
        let started_at = Instant::now();
        fixture.while_drained(&node, || {
            let took = started_at.elapsed();
            let running = brokers.list()?;
            ensure!(running.len() == 2, "the broker of {node} is not pinned to it: {running:?}");
            fixture.log(&format!("{node} drained in {took:.1?}, {}", producers.longest_sends()?));
            Ok(())
        })?;
    }
    brokers.await_healthy(3)?;
    fixture.log(&format!("the last node is back, {}", producers.longest_sends()?));
    producers.verify()?;
    watches.into_iter().try_for_each(|pods| {
        PodHistory::from_events(&pods.finish()?).ensure_each_replaced(3, &(1..=1))
    })
}
