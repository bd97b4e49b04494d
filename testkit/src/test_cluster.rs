//! A local Kubernetes cluster without Docker: three nodes in three zones, with DNS, Services and
//! volumes. Several clusters can coexist. Each has a state directory, a network namespace and a
//! recorded set of processes.

pub mod address;
pub mod binaries;
mod control_plane;
mod faults;
pub mod network;
mod network_policies;
mod node;
pub mod packages;
mod pki;
pub mod storage;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use rustix::process::Signal;
use serde::{Deserialize, Serialize};

use crate::error::{Context, Failure, Result};
use crate::image::Image;
use crate::process::{self, Daemon};
use crate::progress::step;
use crate::{ensure, fail};
use address::Slot;
use node::Node;
use pki::Ca;

/// Checks for the privileges that a test cluster needs.
///
/// # Errors
///
/// Fails if the process is not running as root.
pub fn ensure_root() -> Result<()> {
    ensure!(
        rustix::process::geteuid().is_root(),
        "the test cluster needs root for network namespaces, mounts and cgroups"
    );
    Ok(())
}

/// The number of nodes, each in its own zone.
pub const NODES: u8 = 3;

/// The state directory. Short, because socket paths are limited to 108 bytes.
const ROOT: &str = "/var/lib/barnabas";

/// The paths of a cluster's state and binaries.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The cluster's slot on this host.
    pub slot: Slot,
    programs: PathBuf,
}

impl Layout {
    fn root(&self) -> PathBuf {
        Path::new(ROOT).join(self.slot.to_string())
    }

    fn dir(&self, name: &str) -> Result<PathBuf> {
        let path = self.root().join(name);
        fs::create_dir_all(&path).context(path.display())?;
        Ok(path)
    }

    fn pki(&self) -> PathBuf {
        self.root().join("pki")
    }

    fn logs(&self) -> PathBuf {
        self.root().join("logs")
    }

    fn server(&self) -> String {
        format!("https://{}:6443", self.slot.uplink())
    }

    /// A Kubernetes component's command, in the cluster's network namespace.
    fn kubernetes(&self, name: &str) -> Command {
        network::in_namespace_with_priority(self.slot, self.programs.join(name))
    }

    fn kubectl(&self) -> Command {
        let mut kubectl = Command::new(self.programs.join("kubectl"));
        kubectl.env("KUBECONFIG", self.pki().join("admin.kubeconfig"));
        kubectl
    }

    fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        (1..=NODES).map(|number| Node::new(self, number))
    }
}

/// The persisted state of a running cluster.
#[derive(Debug, Serialize, Deserialize)]
struct ClusterState {
    name: String,
    programs: PathBuf,
    daemons: Vec<Daemon>,
}

/// A running local Kubernetes cluster.
#[derive(Debug)]
pub struct LocalCluster {
    layout: Layout,
    record: ClusterState,
}

impl LocalCluster {
    /// Starts the named cluster, or returns it if it is already running.
    ///
    /// # Errors
    ///
    /// Fails if a component cannot be installed, built or started.
    pub fn up(name: &str) -> Result<Self> {
        ensure_root()?;
        if let Some(cluster) = Self::find(name)? {
            if cluster.is_alive() {
                return Ok(cluster);
            }
            cluster.down();
        }
        packages::ensure_node()?;
        let programs = binaries::dir()?;
        let layout = Layout { slot: claim_slot()?, programs: programs.clone() };
        let record = ClusterState { name: name.to_owned(), programs, daemons: Vec::new() };
        let mut cluster = Self { layout, record };
        if let Err(error) = cluster.start() {
            let logs = cluster.layout.logs();
            let saved_logs = Path::new(ROOT).join(format!("failed-{}", cluster.layout.slot));
            let _replaced = fs::remove_dir_all(&saved_logs);
            let saved = fs::rename(&logs, &saved_logs).is_ok();
            cluster.down();
            let hint =
                if saved { format!("\nlogs: {}", saved_logs.display()) } else { String::new() };
            fail!("{error}{hint}");
        }
        Ok(cluster)
    }

    /// Finds a cluster by name.
    ///
    /// # Errors
    ///
    /// Fails if a state file cannot be read.
    pub fn find(name: &str) -> Result<Option<Self>> {
        Ok(Self::all()?.into_iter().find(|cluster| cluster.record.name == name))
    }

    /// All test clusters on this host.
    ///
    /// # Errors
    ///
    /// Fails if a state file cannot be read.
    pub fn all() -> Result<Vec<Self>> {
        let mut clusters = Vec::new();
        for slot in (0..address::SLOTS).map(Slot) {
            let path = Path::new(ROOT).join(slot.to_string()).join("bed.json");
            let content = match fs::read(&path) {
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
                read => {
                    read.context(format!("cannot read {}, which needs root", path.display()))?
                }
            };
            let record: ClusterState = serde_json::from_slice(&content).context(path.display())?;
            let layout = Layout { slot, programs: record.programs.clone() };
            clusters.push(Self { layout, record });
        }
        Ok(clusters)
    }

    /// The cluster's name.
    pub fn name(&self) -> &str {
        &self.record.name
    }

    /// The cluster's slot on this host.
    pub fn slot(&self) -> Slot {
        self.layout.slot
    }

    /// The cluster's processes. Some may have exited.
    pub fn daemons(&self) -> &[Daemon] {
        &self.record.daemons
    }

    /// Whether all processes are running.
    pub fn is_alive(&self) -> bool {
        !self.record.daemons.is_empty() && self.record.daemons.iter().all(Daemon::is_alive)
    }

    /// The credentials of the cluster's administrator.
    pub fn kubeconfig(&self) -> PathBuf {
        self.layout.pki().join("admin.kubeconfig")
    }

    /// The directory with the matching `kubectl` and `helm`.
    pub fn bin_dir(&self) -> &Path {
        &self.layout.programs
    }

    /// Creates a private directory that is removed with the cluster.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created.
    pub fn private_dir(&self, name: &str) -> Result<PathBuf> {
        let dir = self.layout.dir(name)?;
        fs::set_permissions(&dir, fs::Permissions::from_mode(0o700))?;
        Ok(dir)
    }

    /// The log directory.
    pub fn logs(&self) -> PathBuf {
        self.layout.logs()
    }

    /// Builds a command that runs in the cluster's network namespace, with cluster DNS.
    pub fn command_in_namespace(&self, program: &str) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.layout.slot.namespace(), program]);
        command
    }

    /// The processes of `program` in pods.
    pub fn processes(&self, program: &str) -> Vec<u32> {
        // The kernel truncates process names to 15 bytes.
        let name = program.get(..15).unwrap_or(program);
        let is_named = |pid: &u32| {
            fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|comm| comm.trim() == name)
        };
        self.layout.nodes().flat_map(Node::processes).filter(is_named).collect()
    }

    /// Kills every process of `program` in pods, with SIGKILL.
    ///
    /// # Errors
    ///
    /// Fails if no pod runs it.
    pub fn kill(&self, program: &str) -> Result<()> {
        let found = self.processes(program);
        ensure!(!found.is_empty(), "no pod runs {program}");
        for pid in found {
            process::signal_process(pid, Signal::KILL);
        }
        Ok(())
    }

    /// The process of `program` in each of these pods.
    ///
    /// # Errors
    ///
    /// Fails if one of the pods does not run it.
    pub fn processes_in_pods(&self, program: &str, uids: &[String]) -> Result<Vec<u32>> {
        let running = self.processes(program);
        let mut found = Vec::new();
        for uid in uids {
            let group = format!("/pod{uid}/");
            let belongs = |pid: &u32| {
                fs::read_to_string(format!("/proc/{pid}/cgroup"))
                    .is_ok_and(|groups| groups.contains(&group))
            };
            let pid = running.iter().copied().find(belongs);
            found.push(pid.context(format!("pod {uid} does not run {program}"))?);
        }
        Ok(found)
    }

    /// Kills the processes of `program` in these pods at once, with SIGKILL. The kubelet starts
    /// them again.
    ///
    /// # Errors
    ///
    /// Fails if one of the pods does not run it.
    pub fn kill_in_pods(&self, program: &str, uids: &[String]) -> Result<()> {
        for pid in self.processes_in_pods(program, uids)? {
            process::signal_process(pid, Signal::KILL);
        }
        Ok(())
    }

    /// Loads an image into every node.
    ///
    /// # Errors
    ///
    /// Fails if the archive cannot be written or containerd rejects it.
    pub fn load(&self, image: &Image) -> Result<()> {
        let archive = self.layout.dir("images")?.join("image.tar");
        image.write(&archive)?;
        self.load_archive(&archive).context(&image.name)?;
        Ok(fs::remove_file(&archive)?)
    }

    /// Loads an image archive into every node.
    ///
    /// # Errors
    ///
    /// Fails if containerd rejects it.
    pub fn load_archive(&self, archive: &Path) -> Result<()> {
        let loaded = std::thread::scope(|scope| {
            let nodes = self.layout.nodes();
            let loads: Vec<_> = nodes.map(|node| scope.spawn(move || node.load(archive))).collect();
            loads.into_iter().try_for_each(|load| load.join().ok().context("a load panicked")?)
        });
        loaded.context(archive.display())
    }

    /// Tags an image on every node. Both names must be fully qualified.
    ///
    /// # Errors
    ///
    /// Fails if a node lacks the image.
    pub fn tag(&self, image: &str, other: &str) -> Result<()> {
        for node in self.layout.nodes() {
            process::output(node.ctr().args(["images", "tag", "--force", image, other]))?;
        }
        Ok(())
    }

    /// Kills the cluster's processes, including pods, and removes its resources.
    pub fn down(mut self) {
        // Reload the state: a node may have been restarted since it was read.
        if let Ok(Some(stored)) = Self::find(self.name()) {
            self.record = stored.record;
        }
        let (runtimes, others): (Vec<_>, Vec<_>) =
            self.record.daemons.iter().partition(|daemon| daemon.name.starts_with("containerd"));
        for daemon in others.iter().chain(&runtimes) {
            daemon.signal(Signal::KILL);
        }
        let deadline = Instant::now() + Duration::from_secs(10);
        while self.record.daemons.iter().any(Daemon::is_alive) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(20));
        }
        for node in self.layout.nodes() {
            node.clean_up();
        }
        unmount_below(&self.layout.root());
        network::remove(self.layout.slot);
        if let Err(error) = fs::remove_dir_all(self.layout.root()) {
            println!("failed to remove {}: {error}", self.layout.root().display());
        }
    }

    fn start(&mut self) -> Result<()> {
        let layout = self.layout.clone();
        self.save()?;
        let ca = Ca::create(&layout.pki())?;
        ca.service_accounts()?;
        control_plane::certificates(&layout, &ca)?;
        network::build(layout.slot, NODES).context("failed to set up the cluster network")?;
        step("start etcd and the API server", || self.add(control_plane::start_api(&layout)?))?;
        step("start three nodes in three zones", || {
            let mut daemons = control_plane::start_controllers(&layout)?;
            daemons.push(self.start_provisioner()?);
            self.add(daemons)?;
            for node in layout.nodes() {
                self.add(vec![node.start_runtime()?])?;
            }
            self.load(&Image::pause())?;
            self.load(&Image::busybox())?;
            for node in layout.nodes() {
                node.issue_credentials(&ca)?;
                self.add(vec![node.start_kubelet()?])?;
            }
            Ok(())
        })?;
        step("install the StorageClass and the DNS Service", || {
            let manifest = serde_json::json!({
                "apiVersion": "v1",
                "kind": "List",
                "items": [storage::class(), dns_service(layout.slot), dns_endpoints(layout.slot)],
            });
            let mut apply = layout.kubectl();
            apply.args(["apply", "-f", "-"]);
            process::output_with_input(&mut apply, manifest.to_string().as_bytes())
        })?;
        step("wait until every node is Ready", || self.wait_for_nodes())
    }

    fn wait_for_nodes(&mut self) -> Result<()> {
        let deadline = Instant::now() + Duration::from_secs(60);
        loop {
            let mut nodes = self.layout.kubectl();
            nodes.args(["get", "nodes", "-o"]);
            nodes.arg("jsonpath={.items[*].status.conditions[?(@.type=='Ready')].status}");
            let listed = process::output(&mut nodes)?;
            if listed.split_whitespace().filter(|status| *status == "True").count() == 3 {
                return Ok(());
            }
            ensure!(Instant::now() < deadline, "timed out waiting for Ready nodes: '{listed}'");
            self.restart_exited_kubelets()?;
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    /// All kubelets on a host create the same device plugin socket, so one may exit when two start
    /// simultaneously.
    fn restart_exited_kubelets(&mut self) -> Result<()> {
        let layout = self.layout.clone();
        for node in layout.nodes() {
            let name = node.kubelet_name();
            let has_exited = |daemon: &Daemon| daemon.name == name && !daemon.is_alive();
            if self.record.daemons.iter().any(has_exited) {
                self.record.daemons.retain(|daemon| daemon.name != name);
                self.add(vec![node.start_kubelet()?])?;
            }
        }
        Ok(())
    }

    fn start_provisioner(&self) -> Result<Daemon> {
        let binary = self.harness_binary()?;
        let mut command = network::in_namespace(self.layout.slot, binary);
        command.args(["test-cluster", "provisioner", "--folder"]).arg(self.layout.dir("volumes")?);
        command.env("KUBECONFIG", self.kubeconfig());
        Daemon::start("provisioner", &mut command, &self.layout.logs())
    }

    /// Returns a private copy of this executable, because a build may replace the original.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be copied.
    pub fn harness_binary(&self) -> Result<PathBuf> {
        let binary = self.layout.dir("programs")?.join("barnabas-e2e");
        if !binary.exists() {
            fs::copy("/proc/self/exe", &binary).context("copying this program")?;
        }
        Ok(binary)
    }

    fn add(&mut self, daemons: Vec<Daemon>) -> Result<()> {
        self.record.daemons.extend(daemons);
        self.save()
    }

    fn save(&self) -> Result<()> {
        let path = self.layout.root().join("bed.json");
        fs::write(&path, serde_json::to_vec_pretty(&self.record)?).context(path.display())
    }
}

/// Claims a free slot by atomically creating its directory.
fn claim_slot() -> Result<Slot> {
    fs::create_dir_all(ROOT)?;
    for slot in (0..address::SLOTS).map(Slot) {
        match fs::create_dir(Path::new(ROOT).join(slot.to_string())) {
            Ok(()) => return Ok(slot),
            Err(error) if error.kind() == std::io::ErrorKind::AlreadyExists => {}
            Err(error) => return Err(Failure::from(error)).context(ROOT),
        }
    }
    fail!("all {} test cluster slots under {ROOT} are in use", address::SLOTS)
}

/// The DNS server runs as a host process, so its Service has no pods to select.
fn dns_service(slot: Slot) -> serde_json::Value {
    serde_json::json!({
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "kube-dns", "namespace": "kube-system"},
        "spec": {
            "clusterIP": slot.dns_service(),
            "ports": [
                {"name": "dns", "port": 53, "protocol": "UDP"},
                {"name": "dns-tcp", "port": 53, "protocol": "TCP"},
            ],
        },
    })
}

fn dns_endpoints(slot: Slot) -> serde_json::Value {
    serde_json::json!({
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "name": "kube-dns",
            "namespace": "kube-system",
            "labels": {"kubernetes.io/service-name": "kube-dns"},
        },
        "addressType": "IPv4",
        "endpoints": [{"addresses": [slot.bridge()]}],
        "ports": [
            {"name": "dns", "port": 53, "protocol": "UDP"},
            {"name": "dns-tcp", "port": 53, "protocol": "TCP"},
        ],
    })
}

/// Unmounts everything below a directory, the innermost first.
fn unmount_below(dir: &Path) {
    for _ in 0..3 {
        let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
        let below: Vec<&str> = mounts
            .lines()
            .filter_map(|line| line.split_whitespace().nth(1))
            .filter(|path| Path::new(path).starts_with(dir))
            .collect();
        if below.is_empty() {
            return;
        }
        for path in below.iter().rev() {
            // Lazy unmounts detach busy mounts. Failures are retried.
            let _ignored = process::output(Command::new("umount").args(["-l", path]));
        }
    }
}
