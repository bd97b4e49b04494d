//! Unclean leader election: the last in-sync replica fails and an out-of-sync replica takes over.

use std::fs;
use std::path::Path;
use std::time::Duration;

use barnabas_testkit::cluster::{Cluster, ClusterOptions, Node};
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::prometheus::{Prometheus, ScrapeTarget};
use barnabas_testkit::system::System;

const TOPIC: &str = "careless";
/// With a higher `min.insync.replicas`, the stopped replica would remain an eligible leader.
const CONFIGS: [(&str, &str); 2] =
    [("unclean.leader.election.enable", "true"), ("min.insync.replicas", "1")];
const ELECTIONS: &str = "kafka_controller_controllerstats_uncleanleaderelections_total";
/// Timeout for detecting a broker failure and electing a new leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(60);

/// The third broker hosts no replica and preserves the controller quorum's majority.
pub(super) fn run(binary: &Path) -> Result<()> {
    let system = System::Barnabas(binary.to_owned());
    let mut cluster = Cluster::start(&ClusterOptions::three_nodes(&system))?;
    cluster.create_topic_with_replicas(TOPIC, 1, 2, &CONFIGS)?;
    let targets = cluster.nodes().iter().map(target).collect::<Result<Vec<_>>>()?;
    let prometheus = Prometheus::with_chart_alerts(&targets)?;
    // Prometheus sees no increase where a series begins with the fault.
    prometheus.until_present(&format!("count({ELECTIONS} == 0) == 3"))?;

    let partition = cluster.topic(TOPIC)?.into_iter().next().context("no partition")?;
    let last = partition.leader;
    let other = partition.replicas.into_iter().find(|id| *id != last).context("no follower")?;
    cluster.node_mut(other)?.suspend()?;
    cluster.await_partitions(TOPIC, "one replica is in sync", ELECTION_TIMEOUT, |partition| {
        partition.in_sync == [last]
    })?;
    cluster.node_mut(last)?.kill();
    cluster.node_mut(other)?.resume();
    cluster.await_partitions(
        TOPIC,
        "the out-of-sync replica is the leader",
        ELECTION_TIMEOUT,
        |partition| partition.leader == other,
    )?;
    prometheus.until_raised("KafkaUncleanElection")
}

fn target(node: &Node) -> Result<ScrapeTarget> {
    let settings = fs::read_to_string(node.properties())?;
    let address = settings.lines().find_map(|line| line.strip_prefix("barnabas.http.listener="));
    let address = address.context("the node has no metrics listener")?;
    let pod = format!("three-{}", node.id());
    Ok(ScrapeTarget::node(address.to_owned(), ["here", "three", &pod]))
}
