//! Lifecycle of the simulated hosts.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use barnabas_metadata::Image;
use barnabas_server::config::SettingsError;
use barnabas_storage::disk::{CrashKind, write_atomically};
use tokio::time::Instant;

use crate::host::{Host, World};
use crate::scenario::{Member, Scenario};

/// The cluster's id.
const CLUSTER_ID: &str = "c2ltdWxhdGlvbi1vZi1pdA";
/// Interval for polling whether a process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The hosts of one simulation, and the world that they share.
#[derive(Debug)]
pub struct Cluster {
    /// The hosts, in id order.
    pub hosts: Vec<Host>,
    world: World,
}

impl Cluster {
    /// Creates stopped hosts with empty disks.
    ///
    /// # Errors
    ///
    /// Fails if the settings are invalid.
    pub fn new(world: &World, scenario: &Scenario) -> Result<Self, SettingsError> {
        Self::with_id(world, scenario, CLUSTER_ID)
    }

    /// Like [`Self::new`], with another cluster id.
    ///
    /// # Errors
    ///
    /// Fails if the settings are invalid.
    pub fn with_id(world: &World, scenario: &Scenario, id: &str) -> Result<Self, SettingsError> {
        let host = |member: &Member| {
            let (settings, voters) = (scenario.settings_of(*member), scenario.first_voters());
            Host::new(world, member.id, id, voters, scenario.layout_of(*member), settings)
        };
        let mut hosts = scenario.members.iter().map(host).collect::<Result<Vec<_>, _>>()?;
        for host in &mut hosts {
            if let Some(path) = scenario.backup_key_file().map(Path::new) {
                // Without the file no backup completes, which is a violation.
                let _ = host.edit_files(|disk| write_atomically(disk, path, &[b'k'; 32], false));
            }
        }
        Ok(Self { hosts, world: world.clone() })
    }

    /// The environment shared by the hosts.
    #[must_use]
    pub fn world(&self) -> &World {
        &self.world
    }

    /// Bootstrap addresses for clients.
    #[must_use]
    pub fn bootstrap(&self) -> Vec<SocketAddr> {
        self.hosts.iter().filter_map(Host::client_address).collect()
    }

    /// The newest metadata of any node; `None` if all are down.
    #[must_use]
    pub fn newest_image(&self) -> Option<Arc<Image>> {
        let nodes = self.hosts.iter().filter_map(Host::node);
        let images = nodes.map(|node| node.cluster.image.load_full());
        images.max_by_key(|image| image.provenance.end_offset())
    }

    /// Starts every host that does not run.
    pub fn start(&mut self) {
        for host in &mut self.hosts {
            if !host.is_running() {
                host.start();
            }
        }
    }

    /// Shuts down all hosts gracefully, and kills those still running after the timeout.
    pub async fn stop(&mut self, max_wait: Duration) {
        for host in &mut self.hosts {
            host.terminate();
        }
        let deadline = Instant::now() + max_wait;
        while self.hosts.iter().any(Host::is_running) && Instant::now() < deadline {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        for host in &mut self.hosts {
            host.reap().await;
            if host.is_running() {
                host.crash(CrashKind::Kill);
            }
        }
    }
}
