//! CPU time of three brokers when producers do not batch.

use std::time::Duration;

use barnabas_testkit::error::Result;

use super::session::Session;
use super::traffic::{LIVE, Traffic};
use crate::cluster::ready_topic;
use crate::measure::SINGLE;

const WORKLOAD: &str = "one record per request";
const WARM_UP: Duration = Duration::from_secs(240);

pub(super) fn run(session: &mut Session) -> Result<()> {
    let traffic = Traffic { shape: SINGLE, requests_per_second: 800.0, time: session.window(4) };
    session.on_shared_clusters(|session, deployments| {
        session.attempt_all(deployments, "create the topic", |it| {
            ready_topic(&it.cluster, LIVE).map(drop)
        });
        traffic.compare(session, deployments, WORKLOAD, WARM_UP, |load, on| load.run(on, &mut []));
        session.attempt_all(deployments, "delete the topic", |it| {
            it.cluster.query(|connection| connection.delete_topic(LIVE))
        });
    })
}
