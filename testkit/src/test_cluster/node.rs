//! A test cluster node: a containerd and a kubelet with their own directories, cgroups and address.
//! Each node is a zone.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use rustix::process::Signal;

use crate::error::{Context, Failure, Result};
use crate::process::{self, Daemon};
use crate::test_cluster::Layout;
use crate::test_cluster::network::in_namespace;
use crate::test_cluster::pki::{Ca, Subject};

/// A node, numbered from 1.
#[derive(Clone, Copy)]
pub(super) struct Node<'a> {
    layout: &'a Layout,
    number: u8,
}

impl<'a> Node<'a> {
    pub(super) fn new(layout: &'a Layout, number: u8) -> Self {
        Self { layout, number }
    }

    /// The Kubernetes node name.
    pub(super) fn name(self) -> String {
        format!("node{}", self.number)
    }

    /// The addresses of the node's pods.
    pub(super) fn pod_cidr(self) -> String {
        format!("{}/24", self.layout.slot.pod_range(self.number).0)
    }

    /// The daemon name of the node's containerd.
    pub(super) fn runtime_name(self) -> String {
        format!("containerd-{}", self.name())
    }

    /// The daemon name of the node's kubelet.
    pub(super) fn kubelet_name(self) -> String {
        format!("kubelet-{}", self.name())
    }

    /// Starts containerd and waits until it responds.
    ///
    /// # Errors
    ///
    /// Fails if that takes more than 20 s.
    pub(super) fn start_runtime(self) -> Result<Daemon> {
        let config = self.containerd_config()?;
        let mut containerd = in_namespace(self.layout.slot, "containerd");
        containerd.arg("--config").arg(config);
        let name = self.runtime_name();
        let daemon = Daemon::start(&name, &mut containerd, &self.layout.logs())?;
        let deadline = Instant::now() + Duration::from_secs(20);
        while let Err(error) = process::output(self.ctr().arg("version")) {
            if Instant::now() > deadline || !daemon.is_alive() {
                return Err(error).context(format!("{name} does not respond"));
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        Ok(daemon)
    }

    /// Loads a docker-archive into the node.
    ///
    /// # Errors
    ///
    /// Fails if containerd rejects it.
    pub(super) fn load(self, archive: &Path) -> Result<()> {
        process::output(self.ctr().args(["images", "import"]).arg(archive)).map(|_| ())
    }

    /// Issues the kubelet's certificate and kubeconfig.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub(super) fn issue_credentials(self, ca: &Ca) -> Result<()> {
        let name = self.name();
        let user = format!("system:node:{name}");
        ca.issue(&Subject {
            file: &name,
            common_name: &user,
            organization: Some("system:nodes"),
            names: &[&name],
            addresses: &[self.layout.slot.node(self.number)],
        })?;
        ca.kubeconfig(&name, &self.layout.server()).map(|_| ())
    }

    /// Starts the kubelet.
    ///
    /// # Errors
    ///
    /// Fails if its files or cgroups cannot be created.
    pub(super) fn start_kubelet(self) -> Result<Daemon> {
        let name = self.name();
        let kubeconfig = self.layout.pki().join(format!("{name}.kubeconfig"));
        create_cgroups(&self.cgroup())?;
        let mut kubelet = self.layout.kubernetes("kubelet");
        kubelet
            .arg(format!("--config={}", self.kubelet_config()?.display()))
            .arg(format!("--kubeconfig={}", kubeconfig.display()))
            .arg(format!("--root-dir={}", self.dir("kubelet")?.display()))
            .arg(format!("--cert-dir={}", self.dir("certificates")?.display()))
            .arg(format!("--hostname-override={name}"))
            .arg(format!("--node-ip={}", self.layout.slot.node(self.number)))
            .arg(format!(
                "--node-labels=topology.kubernetes.io/region=local,\
                 topology.kubernetes.io/zone=zone-{}",
                self.number
            ));
        Daemon::start(&self.kubelet_name(), &mut kubelet, &self.layout.logs())
    }

    /// Kills the node's pod processes and removes its cgroups. The kubelet must have exited;
    /// containerd may still be running.
    pub(super) fn clean_up(self) {
        let namespaces = network_namespaces(&processes_in(&self.cgroup()));
        let deadline = Instant::now() + Duration::from_secs(10);
        loop {
            let mut left = processes_in(&self.cgroup());
            left.extend(self.shims());
            if left.is_empty() || Instant::now() > deadline {
                break;
            }
            for pid in left {
                process::signal_process(pid, Signal::KILL);
            }
            std::thread::sleep(Duration::from_millis(50));
        }
        for hierarchy in hierarchies() {
            remove_cgroups(&hierarchy.join(self.cgroup()));
        }
        for namespace in namespaces {
            // containerd may have removed the namespace already.
            let _ignored = process::output(Command::new("umount").args(["-l"]).arg(&namespace));
            let _ignored = fs::remove_file(&namespace);
        }
    }

    /// The PIDs of the node's pod processes.
    pub(super) fn processes(self) -> Vec<u32> {
        processes_in(&self.cgroup())
    }

    /// `ctr` for this node's containerd.
    pub(super) fn ctr(self) -> Command {
        let mut ctr = Command::new("ctr");
        ctr.arg("-a").arg(self.socket()).args(["-n", "k8s.io"]);
        ctr
    }

    fn socket(self) -> PathBuf {
        self.layout.root().join(self.name()).join("containerd.sock")
    }

    fn dir(self, name: &str) -> Result<PathBuf> {
        self.layout.dir(&format!("{}/{name}", self.name()))
    }

    fn cgroup(self) -> String {
        format!("{}-{}", self.layout.slot.namespace(), self.name())
    }

    /// The PIDs of the node's containerd shims, identified by the socket on their command line.
    fn shims(self) -> Vec<u32> {
        let socket = self.socket().display().to_string();
        let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
        entries
            .flatten()
            .filter_map(|entry| entry.file_name().to_str()?.parse().ok())
            .filter(|pid: &u32| {
                let line = fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
                let words: Vec<&[u8]> = line.split(|byte| *byte == 0).collect();
                let is_shim =
                    words.first().is_some_and(|word| word.ends_with(b"containerd-shim-runc-v2"));
                is_shim && words.contains(&socket.as_bytes())
            })
            .collect()
    }

    fn containerd_config(self) -> Result<PathBuf> {
        let network = self.network_config()?;
        let path = self.dir("config")?.join("containerd.toml");
        let content = format!(
            r#"version = 2
root = "{root}"
state = "{state}"
disabled_plugins = ["io.containerd.internal.v1.opt"]
[grpc]
address = "{socket}"
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{pause}"
disable_apparmor = true
restrict_oom_score_adj = true
disable_tcp_service = true
stream_server_address = "127.0.0.1"
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "{network}"
"#,
            root = self.dir("root")?.display(),
            state = self.dir("state")?.display(),
            socket = self.socket().display(),
            pause = crate::image::PAUSE,
            network = network.display(),
        );
        fs::write(&path, content)?;
        Ok(path)
    }

    fn network_config(self) -> Result<PathBuf> {
        let dir = self.dir("cni")?;
        let slot = self.layout.slot;
        let (first, last) = slot.pod_range(self.number);
        let content = serde_json::json!({
            "cniVersion": "0.4.0",
            "name": "kube",
            "plugins": [{
                "type": "bridge",
                "bridge": "kube0",
                "isGateway": false,
                "ipMasq": false,
                "hairpinMode": true,
                "ipam": {
                    "type": "host-local",
                    "dataDir": self.dir("addresses")?,
                    "ranges": [[{
                        "subnet": slot.pods(),
                        "rangeStart": first,
                        "rangeEnd": last,
                        "gateway": slot.bridge(),
                    }]],
                    "routes": [{"dst": "0.0.0.0/0"}],
                },
            }],
        });
        fs::write(dir.join("10-kube.conflist"), content.to_string())?;
        Ok(dir)
    }

    fn kubelet_config(self) -> Result<PathBuf> {
        let path = self.dir("config")?.join("kubelet.yaml");
        let pki = self.layout.pki();
        let name = self.name();
        let content = serde_json::json!({
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "address": self.layout.slot.node(self.number),
            "port": 10250,
            "healthzBindAddress": self.layout.slot.node(self.number),
            "healthzPort": 10248,
            "readOnlyPort": 0,
            "authentication": {
                "anonymous": {"enabled": false},
                "x509": {"clientCAFile": pki.join("ca.crt")},
                "webhook": {"enabled": true},
            },
            "authorization": {"mode": "Webhook"},
            "tlsCertFile": pki.join(format!("{name}.crt")),
            "tlsPrivateKeyFile": pki.join(format!("{name}.key")),
            "containerRuntimeEndpoint": format!("unix://{}", self.socket().display()),
            "cgroupDriver": "cgroupfs",
            "cgroupRoot": format!("/{}", self.cgroup()),
            "failCgroupV1": false,
            "failSwapOn": false,
            "clusterDNS": [self.layout.slot.dns_service()],
            "clusterDomain": "cluster.local",
            "resolvConf": "",
            "podLogsDir": self.dir("pod-logs")?,
            "serializeImagePulls": false,
            "imageGCHighThresholdPercent": 100,
            "imageGCLowThresholdPercent": 99,
            "nodeStatusUpdateFrequency": "2s",
            "syncFrequency": "10s",
            "maxPods": 200,
            "evictionHard": {
                "memory.available": "50Mi",
                "nodefs.available": "0%",
                "nodefs.inodesFree": "0%",
                "imagefs.available": "0%",
            },
        });
        fs::write(&path, serde_yaml::to_string(&content)?)?;
        Ok(path)
    }
}

/// The mounted hierarchies of cgroups (version 1), or the one of version 2.
fn hierarchies() -> Vec<PathBuf> {
    let root = Path::new("/sys/fs/cgroup");
    if root.join("cgroup.controllers").exists() {
        return vec![root.to_owned()];
    }
    let Ok(entries) = fs::read_dir(root) else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .filter(|path| path.join("cgroup.procs").exists())
        .collect()
}

fn create_cgroups(name: &str) -> Result<()> {
    let hierarchies = hierarchies();
    if hierarchies.is_empty() {
        return Err(Failure::new("no control groups are mounted at /sys/fs/cgroup"));
    }
    for hierarchy in hierarchies {
        let group = hierarchy.join(name);
        fs::create_dir_all(&group).context(group.display())?;
        // A cgroup v1 cpuset starts empty and cannot run processes until it is configured.
        for file in ["cpuset.cpus", "cpuset.mems"] {
            if let Ok(value) = fs::read_to_string(hierarchy.join(file))
                && group.join(file).exists()
            {
                fs::write(group.join(file), value).context(group.join(file).display())?;
            }
        }
    }
    Ok(())
}

/// The network namespaces of pods that these processes run in, as containerd has mounted them.
fn network_namespaces(pids: &[u32]) -> Vec<PathBuf> {
    let inode = |path: &Path| fs::metadata(path).ok().map(|metadata| metadata.ino());
    let used: BTreeSet<u64> = pids
        .iter()
        .filter_map(|pid| inode(&PathBuf::from(format!("/proc/{pid}/ns/net"))))
        .collect();
    let Ok(entries) = fs::read_dir("/run/netns") else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_name().to_string_lossy().starts_with("cni-"))
        .map(|entry| entry.path())
        .filter(|path| inode(path).is_some_and(|inode| used.contains(&inode)))
        .collect()
}

fn processes_in(name: &str) -> Vec<u32> {
    let mut pids = Vec::new();
    for hierarchy in hierarchies() {
        collect_processes(&hierarchy.join(name), &mut pids);
    }
    pids.sort_unstable();
    pids.dedup();
    pids
}

fn collect_processes(group: &Path, pids: &mut Vec<u32>) {
    let listed = fs::read_to_string(group.join("cgroup.procs")).unwrap_or_default();
    pids.extend(listed.lines().filter_map(|line| line.parse::<u32>().ok()));
    for child in subdirectories(group) {
        collect_processes(&child, pids);
    }
}

fn remove_cgroups(group: &Path) {
    for child in subdirectories(group) {
        remove_cgroups(&child);
    }
    // A cgroup with an exiting process cannot be removed. The next cluster in this slot reuses it.
    let _ignored = fs::remove_dir(group);
}

fn subdirectories(parent: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(parent) else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .collect()
}
