//! A test cluster of three local processes.

use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::client::Client;
use crate::support::ports::reserved_address;
use crate::support::process::{CLUSTER, Process, broker};
use crate::support::{eventually, poll};

/// Ids of the metadata directories, by node.
const DIRECTORIES: [&str; 3] =
    ["J8aAPcfLQt2bqs1JT_rMgQ", "K8aAPcfLQt2bqs1JT_rMgQ", "L8aAPcfLQt2bqs1JT_rMgQ"];
/// Startup timeout, generous enough for a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct TestCluster {
    cluster_id: &'static str,
    dir: TempDir,
    clients: [u16; 3],
    controllers: [u16; 3],
    /// The value of `--initial-controllers`. Empty for static voters.
    voters: String,
    /// The user that [`Self::client`] authenticates as, if any.
    user: Option<&'static str>,
    children: [Option<Process>; 3],
}

impl TestCluster {
    /// Starts three combined broker and controller nodes.
    pub(crate) fn start(extra: &str) -> Self {
        Self::with_roles(["broker,controller"; 3], extra)
    }

    /// Starts three nodes with the given roles.
    pub(crate) fn with_roles(roles: [&str; 3], extra: &str) -> Self {
        Self::with_voters(roles, extra, false, None)
    }

    /// Starts three combined nodes. [`Self::client`] authenticates as `user`.
    pub(crate) fn with_user(user: &'static str, extra: &str) -> Self {
        Self::with_voters(["broker,controller"; 3], extra, false, Some(user))
    }

    /// Starts three combined nodes with `controller.quorum.voters`.
    pub(crate) fn with_static_voters() -> Self {
        Self::with_voters(["broker,controller"; 3], "", true, None)
    }

    fn with_voters(
        roles: [&str; 3],
        extra: &str,
        is_static: bool,
        user: Option<&'static str>,
    ) -> Self {
        let mut nodes = Self::stopped(CLUSTER, roles, extra, is_static, user);
        for id in 0..3 {
            nodes.run(id);
        }
        // Wait for all brokers, because replicas are only assigned to registered brokers.
        let brokers: Vec<i32> = (0..3).filter(|id| roles[index(*id)].contains("broker")).collect();
        for id in &brokers {
            let mut client = nodes.client(*id);
            eventually(TIMEOUT, || client.brokers() == brokers.len());
        }
        nodes
    }

    /// Configures three nodes without starting them.
    pub(crate) fn stopped(
        cluster_id: &'static str,
        roles: [&str; 3],
        extra: &str,
        is_static: bool,
        user: Option<&'static str>,
    ) -> Self {
        let dir = TempDir::new().expect("temp dir should be created");
        let [a, b, c, d, e, f] = [(); 6].map(|()| reserved_address().port());
        let (clients, controllers) = ([a, b, c], [d, e, f]);
        let addresses = controllers.map(|port| format!("127.0.0.1:{port}"));
        let has_role = |id: usize, role: &str| roles[id].split(',').any(|name| name == role);
        let controller_ids: Vec<usize> = (0..3).filter(|id| has_role(*id, "controller")).collect();
        let voter = |id: &usize| format!("{id}@{}:{}", addresses[*id], DIRECTORIES[*id]);
        let voters: Vec<String> = controller_ids.iter().map(voter).collect();
        let servers = controller_ids.iter().map(|id| addresses[*id].clone()).collect::<Vec<_>>();
        let static_voters: Vec<String> =
            controller_ids.iter().map(|id| format!("{id}@{}", addresses[*id])).collect();
        let quorum = if is_static {
            format!("controller.quorum.voters={}", static_voters.join(","))
        } else {
            format!("controller.quorum.bootstrap.servers={}", servers.join(","))
        };
        for id in 0..3 {
            let mut listeners = Vec::new();
            if has_role(id, "broker") {
                listeners.push(format!("PLAINTEXT://127.0.0.1:{}", clients[id]));
            }
            if has_role(id, "controller") {
                listeners.push(format!("CONTROLLER://{}", addresses[id]));
            }
            let text = format!(
                "process.roles={}\nnode.id={id}\nlisteners={}\n\
                 controller.listener.names=CONTROLLER\n\
                 {quorum}\nlog.dirs={}\n{extra}",
                roles[id],
                listeners.join(","),
                dir.path().join(id.to_string()).display(),
            );
            fs::write(dir.path().join(format!("{id}.properties")), text)
                .expect("path should be writable");
        }
        let children = [None, None, None];
        let voters = if is_static { String::new() } else { voters.join(",") };
        Self { cluster_id, dir, clients, controllers, voters, user, children }
    }

    /// Starts a node.
    pub(crate) fn run(&mut self, id: i32) {
        let voters = self.voters.clone();
        let initial = ["--initial-controllers", &voters];
        self.run_with(id, if voters.is_empty() { &[] } else { &initial });
    }

    /// Starts a node with config overrides.
    pub(crate) fn run_overriding(&mut self, id: i32, settings: &[&str]) {
        let flags: Vec<&str> = settings.iter().flat_map(|it| ["--override", *it]).collect();
        self.run_with_flags(id, &flags);
    }

    /// Starts a node with further flags of `run`.
    pub(crate) fn run_with_flags(&mut self, id: i32, flags: &[&str]) {
        let voters = self.voters.clone();
        self.run_with(id, &[&["--initial-controllers", voters.as_str()], flags].concat());
    }

    /// The port of a node's client listener.
    pub(crate) fn port(&self, id: i32) -> u16 {
        self.clients[index(id)]
    }

    /// The port of a node's controller listener.
    pub(crate) fn controller_port(&self, id: i32) -> u16 {
        self.controllers[index(id)]
    }

    /// Starts a controller that joins the voter set automatically.
    pub(crate) fn run_joining(&mut self, id: i32) {
        let joining = "controller.quorum.auto.join.enable=true";
        self.run_with(id, &["--no-initial-controllers", "--override", joining]);
    }

    fn run_with(&mut self, id: i32, arguments: &[&str]) {
        let config = self.dir.path().join(format!("{id}.properties"));
        let log = fs::File::create(self.stderr_path(id)).expect("path should be writable");
        let mut command = broker(&["run", "--cluster-id", self.cluster_id]);
        command.args(arguments).arg("--config").arg(config).stderr(log);
        self.children[index(id)] = Some(Process::spawn(&mut command));
    }

    /// Connects to a node.
    pub(crate) fn client(&self, id: i32) -> Client {
        match self.user {
            Some(user) => self.client_of(user, id),
            None => self.connect(id),
        }
    }

    /// Connects to a node as a user whose password is its name.
    pub(crate) fn client_of(&self, user: &str, id: i32) -> Client {
        let mut client = self.connect(id);
        client.authenticate(user, user);
        client
    }

    fn connect(&self, id: i32) -> Client {
        // The listener is bound early, but serves only after the node has joined.
        poll(TIMEOUT, || Client::connect(("127.0.0.1", self.port(id))).ok())
    }

    pub(crate) fn kill(&mut self, id: i32) {
        drop(self.children[index(id)].take());
    }

    /// Sends SIGTERM and returns the exit code.
    pub(crate) fn terminate(&mut self, id: i32) -> Option<i32> {
        self.take(id).terminate()
    }

    /// Sends SIGTERM to all nodes and returns the exit codes.
    pub(crate) fn terminate_all(&mut self) -> [Option<i32>; 3] {
        let processes = [0, 1, 2].map(|id| self.take(id));
        for process in &processes {
            process.send(Signal::TERM);
        }
        processes.map(|mut process| process.wait())
    }

    fn take(&mut self, id: i32) -> Process {
        self.children[index(id)].take().expect("broker should be running")
    }

    /// Deletes the data of a stopped node.
    pub(crate) fn wipe(&self, id: i32) {
        fs::remove_dir_all(self.data(id)).expect("data directory should exist");
    }

    /// Whether the node has a metadata snapshot other than the bootstrap snapshot.
    pub(crate) fn has_snapshot(&self, id: i32) -> bool {
        let Ok(entries) = fs::read_dir(self.data(id).join("__cluster_metadata-0")) else {
            return false;
        };
        let names = entries.filter_map(Result::ok).map(|entry| entry.file_name());
        let names = names.filter_map(|name| name.into_string().ok());
        let mut snapshots = names.filter(|name| name.ends_with(".checkpoint"));
        snapshots.any(|name| name != "00000000000000000000-0000000000.checkpoint")
    }

    /// Whether the node has a partition directory, such as `topic-0`.
    pub(crate) fn has_log(&self, id: i32, partition: &str) -> bool {
        self.data(id).join(partition).exists()
    }

    /// Returns everything that the node has logged since its last start.
    pub(crate) fn stderr(&self, id: i32) -> String {
        String::from_utf8_lossy(&fs::read(self.stderr_path(id)).expect("read should succeed"))
            .into_owned()
    }

    fn stderr_path(&self, id: i32) -> PathBuf {
        self.dir.path().join(format!("{id}.stderr"))
    }

    pub(crate) fn data(&self, id: i32) -> PathBuf {
        self.dir.path().join(id.to_string())
    }
}

impl Drop for TestCluster {
    #[allow(clippy::print_stderr, reason = "shows the logs of a failed test")]
    fn drop(&mut self) {
        for id in 0..3 {
            self.kill(id);
            if std::thread::panicking() {
                let log = fs::read_to_string(self.stderr_path(id)).unwrap_or_default();
                let lines: Vec<_> = log.lines().collect();
                eprintln!("node {id}:\n{}", lines[lines.len().saturating_sub(30)..].join("\n"));
            }
        }
    }
}

fn index(id: i32) -> usize {
    usize::try_from(id).expect("node ID should not be negative")
}
