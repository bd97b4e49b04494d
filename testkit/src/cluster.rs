//! A cluster of Barnabas or Apache Kafka processes on loopback, with identical settings and process
//! controls.

mod certificates;
mod node;
mod state;
mod tunnel;

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use barnabas_runtime::network::Dialer;
use barnabas_wire::Uuid;
use tempfile::TempDir;

use crate::error::{Context, Failure, Result};
use crate::kafka::{self, Connection};
use crate::system::System;
use crate::usage;
use tunnel::Tunnel;

pub use certificates::{Ca, Certificates};
pub use node::{Node, PROFILE_FILE};
pub use state::{Partition, Quorum};

/// Cluster startup timeout.
const START_TIMEOUT: Duration = Duration::from_secs(300);
/// The first node ID of dedicated controllers.
const FIRST_CONTROLLER: i32 = 100;

/// Controller placement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Controllers {
    /// Every broker is also a controller.
    Combined,
    /// This many dedicated controllers.
    Separate(usize),
}

/// The configuration of a cluster to start.
#[derive(Clone, Debug)]
pub struct ClusterOptions<'a> {
    /// The broker implementation.
    pub system: &'a System,
    /// The number of brokers.
    pub brokers: usize,
    /// Controller placement.
    pub controllers: Controllers,
    /// Additional properties for every node.
    pub properties: &'a [(&'a str, &'a str)],
}

impl<'a> ClusterOptions<'a> {
    /// Three combined nodes with default settings.
    pub fn three_nodes(system: &'a System) -> Self {
        Self { system, brokers: 3, controllers: Controllers::Combined, properties: &[] }
    }

    /// Sets the additional properties.
    pub fn with_properties(self, properties: &'a [(&'a str, &'a str)]) -> Self {
        Self { properties, ..self }
    }
}

/// A running cluster. Dropping it kills the processes and removes their data.
pub struct Cluster {
    system: System,
    nodes: Vec<Node>,
    /// Carries requests to the brokers. `None` connects directly.
    tunnel: Option<Tunnel>,
    dir: TempDir,
}

impl Cluster {
    /// Starts a cluster with a dynamic quorum and waits until all brokers serve requests.
    ///
    /// # Errors
    ///
    /// Fails if the cluster does not start. The error includes the log tails.
    pub fn start(plan: &ClusterOptions<'_>) -> Result<Self> {
        Self::start_with(plan, |_| Ok(()))
    }

    /// Like [`Cluster::start`], but first calls `configure` for each node.
    ///
    /// # Errors
    ///
    /// Also fails if `configure` does.
    pub fn start_with(
        plan: &ClusterOptions<'_>,
        configure: impl FnMut(&mut Node) -> Result<()>,
    ) -> Result<Self> {
        let cluster = Self::launch(plan, &std::env::temp_dir(), configure)?;
        cluster
            .await_brokers(plan.brokers, START_TIMEOUT)
            .map_err(|error| cluster.with_log_tails(&error))?;
        Ok(cluster)
    }

    /// Like [`Cluster::start_with`], but keeps the data below `parent` and does not wait for the
    /// brokers.
    ///
    /// # Errors
    ///
    /// Fails if `configure` does, or a process cannot be started.
    pub fn launch(
        plan: &ClusterOptions<'_>,
        parent: &Path,
        configure: impl FnMut(&mut Node) -> Result<()>,
    ) -> Result<Self> {
        let dir = TempDir::with_prefix_in("barnabas-cluster-", parent)?;
        let mut nodes = node::plan(plan, dir.path())?;
        nodes.iter_mut().try_for_each(configure)?;
        node::format(&mut nodes)?;
        for node in &mut nodes {
            node.start()?;
        }
        Ok(Self { system: plan.system.clone(), nodes, tunnel: None, dir })
    }

    /// Leaves the data in place on drop, for callers that discard the whole file system.
    pub fn keep_data(&mut self) {
        self.dir.disable_cleanup(true);
    }

    /// Uses `dialer` for all further broker connections.
    ///
    /// # Errors
    ///
    /// Fails if the tunnel's runtime cannot be created.
    pub fn use_dialer(&mut self, dialer: &Arc<dyn Dialer>) -> Result<()> {
        self.tunnel = Some(Tunnel::new(Arc::clone(dialer))?);
        Ok(())
    }

    /// The broker implementation.
    pub fn system(&self) -> &System {
        &self.system
    }

    /// The brokers' addresses.
    pub fn bootstrap(&self) -> Vec<String> {
        self.nodes.iter().filter_map(Node::address).collect()
    }

    /// All nodes.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// The ids of the brokers.
    pub fn brokers(&self) -> Vec<i32> {
        self.nodes.iter().filter(|node| node.address().is_some()).map(Node::id).collect()
    }

    /// Returns the node with this ID.
    ///
    /// # Errors
    ///
    /// Fails if the node does not exist.
    pub fn node(&self, id: i32) -> Result<&Node> {
        self.nodes.iter().find(|node| node.id() == id).context(format!("no node {id}"))
    }

    /// Returns the node with this ID, mutably.
    ///
    /// # Errors
    ///
    /// Fails if the node does not exist.
    pub fn node_mut(&mut self, id: i32) -> Result<&mut Node> {
        self.nodes.iter_mut().find(|node| node.id() == id).context(format!("no node {id}"))
    }

    /// Kills all nodes simultaneously with SIGKILL.
    pub fn kill_all(&mut self) {
        for node in &self.nodes {
            node.signal(rustix::process::Signal::KILL);
        }
        for node in &mut self.nodes {
            node.kill();
        }
    }

    /// Starts all stopped nodes.
    ///
    /// # Errors
    ///
    /// Fails if a process cannot be started.
    pub fn start_all(&mut self) -> Result<()> {
        self.nodes.iter_mut().filter(|node| node.pid().is_none()).try_for_each(Node::start)
    }

    /// Restarts the brokers with `system`, one at a time, keeping `topics` in sync.
    ///
    /// # Errors
    ///
    /// Fails if a broker does not stop, start or catch up.
    pub fn roll(&mut self, system: &System, topics: &[&str]) -> Result<()> {
        for id in self.brokers() {
            let node = self.node_mut(id)?;
            node.terminate()?;
            node.set_system(system.clone());
            node.start()?;
            for topic in topics {
                self.await_in_sync(topic, START_TIMEOUT)?;
            }
        }
        Ok(())
    }

    /// Connects to the leader of a topic's first partition.
    ///
    /// # Errors
    ///
    /// Fails if the partition has no reachable leader.
    pub fn connect_to_leader(&self, topic: &str) -> Result<Connection> {
        self.connect(self.topic(topic)?.first().context("no partition")?.leader)
    }

    /// Waits for a complete backup that starts after the call, and returns its generation.
    ///
    /// # Errors
    ///
    /// Fails if node 0 reports none within `limit`.
    pub fn await_backup(&self, limit: Duration) -> Result<u64> {
        let (now_ms, mut generation) = (kafka::now_ms(), None);
        until("a backup is complete", limit, || {
            let status = self.node(0)?.status("/backup")?;
            let last = &status["lastComplete"];
            generation = last["generation"].as_u64();
            Ok((last["startedMs"].as_i64() <= Some(now_ms)).then(|| status.to_string()))
        })?;
        generation.context("the backup has no generation")
    }

    /// Seconds of CPU that the running nodes have used.
    ///
    /// # Errors
    ///
    /// Fails if a process has exited.
    pub fn cpu_seconds(&self) -> Result<f64> {
        self.nodes.iter().filter_map(Node::pid).map(usage::cpu_seconds).sum()
    }

    /// Total RSS of the running nodes, in MiB.
    ///
    /// # Errors
    ///
    /// Fails if a process has exited.
    pub fn resident_mib(&self) -> Result<f64> {
        self.nodes.iter().filter_map(Node::pid).map(usage::resident_mib).sum()
    }

    /// Appends the nodes' log tails to an error.
    pub fn with_log_tails(&self, error: &Failure) -> Failure {
        let logs: Vec<String> = self.nodes.iter().map(Node::log_tail).collect();
        Failure::new(format!("{error}\n{}", logs.join("\n")))
    }
}

/// The deterministic ID of a node's metadata directory, needed before formatting.
fn directory_id(node: i32) -> Uuid {
    let mut bytes = [7; 16];
    bytes[12..].copy_from_slice(&node.to_be_bytes());
    Uuid(bytes)
}

/// Polls `condition` until it returns `Ok(None)`, and returns the elapsed time.
///
/// # Errors
///
/// Fails if `limit` elapses. The error includes the last observation.
pub fn until(
    what: &str,
    limit: Duration,
    mut condition: impl FnMut() -> Result<Option<String>>,
) -> Result<Duration> {
    let started_at = Instant::now();
    loop {
        let seen = match condition() {
            Ok(None) => return Ok(started_at.elapsed()),
            Ok(Some(seen)) => seen,
            Err(error) => error.to_string(),
        };
        if started_at.elapsed() > limit {
            return Err(Failure::new(format!(
                "timed out after {limit:?} waiting until {what}; {seen}"
            )));
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}
