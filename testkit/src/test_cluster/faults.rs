//! Fault injection for test clusters: node failures, pod network isolation and stale DNS.

use std::time::{Duration, Instant};

use rustix::process::Signal;

use super::node::Node;
use super::{LocalCluster, control_plane, network};
use crate::error::{Context, Result};
use crate::{ensure, process};

const EXIT_TIMEOUT: Duration = Duration::from_secs(10);

impl LocalCluster {
    /// Simulates a node failure by killing its kubelet, container runtime and pods. Volumes are
    /// kept.
    ///
    /// # Errors
    ///
    /// Fails if the node does not exist or its processes do not exit.
    pub fn kill_node(&self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        let stored = Self::find(self.name())?.context("the test cluster no longer exists")?;
        let daemon_names = [node.kubelet_name(), node.runtime_name()];
        let daemons: Vec<_> = stored
            .record
            .daemons
            .iter()
            .filter(|daemon| daemon_names.contains(&daemon.name))
            .collect();
        for daemon in &daemons {
            daemon.signal(Signal::KILL);
        }
        for pid in node.processes() {
            process::signal_process(pid, Signal::KILL);
        }
        let deadline = Instant::now() + EXIT_TIMEOUT;
        while daemons.iter().any(|daemon| daemon.is_alive()) {
            ensure!(Instant::now() < deadline, "timed out waiting for {name} to stop");
            std::thread::sleep(Duration::from_millis(5));
        }
        node.clean_up();
        Ok(())
    }

    /// Starts a node that was killed.
    ///
    /// # Errors
    ///
    /// Fails if it does not start.
    pub fn start_node(&self, name: &str) -> Result<()> {
        let node = self.node(name)?;
        let mut stored = Self::find(self.name())?.context("the test cluster no longer exists")?;
        let daemon_names = [node.kubelet_name(), node.runtime_name()];
        stored.record.daemons.retain(|daemon| !daemon_names.contains(&daemon.name));
        stored.add(vec![node.start_runtime()?])?;
        stored.add(vec![node.start_kubelet()?])
    }

    /// Cuts a node off without notice: its kubelet is suspended, and its pods keep running but
    /// reach only each other.
    ///
    /// # Errors
    ///
    /// Fails if the node does not exist or iptables fails.
    pub fn cut_off_node(&self, name: &str) -> Result<()> {
        self.signal_kubelet(name, Signal::STOP)?;
        self.filter_node("-I", name)
    }

    /// Reverts [`LocalCluster::cut_off_node`].
    ///
    /// # Errors
    ///
    /// Fails if the node was not cut off.
    pub fn reconnect_node(&self, name: &str) -> Result<()> {
        self.filter_node("-D", name)?;
        self.signal_kubelet(name, Signal::CONT)
    }

    /// Drops all packets between a pod and other pods. The kubelet and external clients still reach
    /// it, so tests can check that an isolated leader acknowledges nothing.
    ///
    /// # Errors
    ///
    /// Fails if iptables fails.
    pub fn isolate(&self, pod_address: &str) -> Result<()> {
        self.filter("-I", pod_address)
    }

    /// Reverts [`LocalCluster::isolate`].
    ///
    /// # Errors
    ///
    /// Fails if the pod was not isolated.
    pub fn rejoin(&self, pod_address: &str) -> Result<()> {
        self.filter("-D", pod_address)
    }

    /// Turns a 30 s DNS cache on or off. The DNS server reloads its configuration asynchronously.
    ///
    /// # Errors
    ///
    /// Fails if the configuration cannot be written.
    pub fn set_dns_cache(&self, is_enabled: bool) -> Result<()> {
        control_plane::dns_config(&self.layout, is_enabled)?;
        let server = self.daemons().iter().find(|daemon| daemon.name == "coredns");
        server.context("no DNS server")?.signal(Signal::USR1);
        Ok(())
    }

    fn filter(&self, action: &str, address: &str) -> Result<()> {
        for direction in ["-s", "-d"] {
            let mut iptables = network::in_namespace(self.slot(), "iptables");
            iptables.args(["-w", action, "FORWARD", direction, address, "-j", "DROP"]);
            process::output(&mut iptables)?;
        }
        Ok(())
    }

    fn filter_node(&self, action: &str, name: &str) -> Result<()> {
        let pods = self.node(name)?.pod_cidr();
        // The control plane and the test's clients are local to the namespace.
        let rules = [
            ("FORWARD", "-s", "-d"),
            ("FORWARD", "-d", "-s"),
            ("INPUT", "-s", "-d"),
            ("OUTPUT", "-d", "-s"),
        ];
        for (chain, inside, outside) in rules {
            let mut iptables = network::in_namespace(self.slot(), "iptables");
            iptables.args(["-w", action, chain, inside, &pods, "!", outside, &pods, "-j", "DROP"]);
            process::output(&mut iptables)?;
        }
        Ok(())
    }

    fn signal_kubelet(&self, name: &str, signal: Signal) -> Result<()> {
        let kubelet = self.node(name)?.kubelet_name();
        // The node may have been restarted since this value was created.
        let stored = Self::find(self.name())?.context("the test cluster no longer exists")?;
        let daemon = stored.daemons().iter().find(|daemon| daemon.name == kubelet);
        daemon.context(format!("{name} has no kubelet"))?.signal(signal);
        Ok(())
    }

    fn node(&self, name: &str) -> Result<Node<'_>> {
        self.layout.nodes().find(|node| node.name() == name).context(format!("no node {name}"))
    }
}
