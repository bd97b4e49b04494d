//! One process of a cluster.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_wire::Uuid;
use rustix::process::Signal;
use serde_json::Value;

use super::{ClusterOptions, Controllers, FIRST_CONTROLLER, directory_id};
use crate::cgroup::Cgroup;
use crate::error::{Context, Failure, Result};
use crate::system::{self, System};
use crate::zookeeper::ZooKeeper;
use crate::{clients, ports, process};

/// Shutdown timeout after SIGTERM.
/// The environment variable that tells an instrumented broker where to write its profile.
pub const PROFILE_FILE: &str = "LLVM_PROFILE_FILE";
const STOP_TIMEOUT: Duration = Duration::from_secs(60);
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
/// The default log filter, plus rejected connections and certificate reloads.
const LOG: &str = "warn,barnabas_broker=info,barnabas_server::audit=info,barnabas_net=info,\
                   barnabas_server::cluster_events=info,barnabas_server::tls=info";
const LOG_LINES_SHOWN: usize = 15;

/// A node: broker, controller or both.
pub struct Node {
    id: i32,
    cluster_id: &'static str,
    system: System,
    dir: PathBuf,
    address: Option<String>,
    controller: Option<String>,
    /// `--initial-controllers`, the same for all nodes. `None` for a static quorum.
    voters: Option<String>,
    /// The values of `--add-scram`.
    scram_users: Vec<String>,
    release_version: Option<&'static str>,
    /// False if Apache Kafka formatted the storage.
    formats_on_start: bool,
    process: Option<Child>,
    is_suspended: bool,
    cgroup: Option<Cgroup>,
    jvm_options: Option<String>,
    /// The jars of another release of Apache Kafka.
    libs: Option<PathBuf>,
    has_zookeeper: bool,
}

/// Writes each node's directory and configuration without starting it.
pub(super) fn plan(plan: &ClusterOptions<'_>, dir: &Path) -> Result<Vec<Node>> {
    let separate = match plan.controllers {
        Controllers::Combined => 0,
        Controllers::Separate(count) => count,
    };
    let brokers = (0..).take(plan.brokers);
    let ids: Vec<i32> = brokers.chain((FIRST_CONTROLLER..).take(separate)).collect();
    let ports: Vec<[u16; 3]> = ids.iter().map(|_| ports::free()).collect::<Result<_>>()?;
    let is_controller = |id: i32| separate == 0 || id >= FIRST_CONTROLLER;
    let controllers: Vec<(i32, u16)> = ids
        .iter()
        .zip(&ports)
        .filter(|(id, _)| is_controller(**id))
        .map(|(id, [_, port, _])| (*id, *port))
        .collect();
    let voters: Vec<String> = controllers
        .iter()
        .map(|(id, port)| format!("{id}@127.0.0.1:{port}:{}", directory_id(*id)))
        .collect();
    let servers: Vec<String> =
        controllers.iter().map(|(_, port)| format!("127.0.0.1:{port}")).collect();
    ids.iter()
        .zip(&ports)
        .map(|(&id, &ports)| {
            let node = Node {
                id,
                cluster_id: CLUSTER_ID,
                system: plan.system.clone(),
                dir: dir.join(format!("node{id}")),
                address: (id < FIRST_CONTROLLER).then(|| format!("127.0.0.1:{}", ports[0])),
                controller: is_controller(id).then(|| format!("127.0.0.1:{}", ports[1])),
                voters: Some(voters.join(",")),
                scram_users: Vec::new(),
                release_version: None,
                formats_on_start: plan.system.is_barnabas(),
                process: None,
                is_suspended: false,
                cgroup: None,
                jvm_options: None,
                libs: None,
                has_zookeeper: false,
            };
            node.configure(plan, ports, &servers.join(","))?;
            Ok(node)
        })
        .collect()
}

/// Formats the storage of Apache Kafka nodes. Barnabas nodes format on startup.
pub(super) fn format(nodes: &mut [Node]) -> Result<()> {
    let formats: Vec<_> = nodes
        .iter()
        .filter(|node| !node.system.is_barnabas() && !node.has_zookeeper)
        .map(|node| {
            let mut format = system::java_from(node.libs.as_deref())?;
            format.args(["-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format"]);
            format.args(["-t", node.cluster_id, "-c"]).arg(node.properties());
            if node.controller.is_none() {
                format.arg("--no-initial-controllers");
            } else if let Some(voters) = &node.voters {
                format.arg("--initial-controllers").arg(voters);
            }
            for user in &node.scram_users {
                format.arg("--add-scram").arg(user);
            }
            format.stdin(Stdio::null()).stdout(node.log()?).stderr(node.log()?);
            Ok((node.log_path(), format.spawn()?))
        })
        .collect::<Result<_>>()?;
    for (log, mut child) in formats {
        if !child.wait()?.success() {
            return Err(Failure::new(format!("formatting failed{}", tail_of(&log))));
        }
    }
    Ok(())
}

impl Node {
    /// Sets the `--release-version` with which a Barnabas node formats its storage.
    pub fn set_release_version(&mut self, version: &'static str) {
        self.release_version = Some(version);
    }

    /// The node ID.
    pub fn id(&self) -> i32 {
        self.id
    }

    /// The client address, if the node is a broker.
    pub fn address(&self) -> Option<String> {
        self.address.clone()
    }

    /// The controller address, if the node is a controller.
    pub fn controller(&self) -> Option<String> {
        self.controller.clone()
    }

    /// The process ID, if running or suspended.
    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(Child::id)
    }

    /// Whether the process is running and not suspended.
    pub fn is_responsive(&self) -> bool {
        self.process.is_some() && !self.is_suspended
    }

    /// The data directory.
    pub fn data(&self) -> PathBuf {
        self.dir.join("data")
    }

    /// The ID of the node's metadata directory.
    pub fn directory_id(&self) -> Uuid {
        directory_id(self.id)
    }

    /// Replaces the default cluster ID, before the node is formatted.
    pub fn set_cluster_id(&mut self, id: &'static str) {
        self.cluster_id = id;
    }

    /// Makes a node of Apache Kafka run release 3.9, before it is formatted.
    ///
    /// # Errors
    ///
    /// Fails if Maven cannot fetch it.
    pub fn use_kafka_3(&mut self) -> Result<()> {
        self.libs = Some(clients::kafka_libs_of("e2e/clients/kafka-3/pom.xml")?);
        Ok(())
    }

    /// Makes a node of Apache Kafka run the previous minor release, before it is formatted.
    ///
    /// # Errors
    ///
    /// Fails if Maven cannot fetch it.
    pub fn use_previous_kafka(&mut self) -> Result<()> {
        self.libs = Some(clients::previous_kafka_libs()?);
        Ok(())
    }

    /// Lists the controllers in `controller.quorum.voters`, before the node is formatted.
    ///
    /// # Errors
    ///
    /// Fails if `server.properties` cannot be written.
    pub fn use_static_quorum(&mut self) -> Result<()> {
        let Some(voters) = self.voters.take() else { return Ok(()) };
        let without_directories: Vec<&str> =
            voters.split(',').filter_map(|voter| Some(voter.rsplit_once(':')?.0)).collect();
        self.append_configs(&[
            "controller.quorum.bootstrap.servers=".to_owned(),
            format!("controller.quorum.voters={}", without_directories.join(",")),
        ])
    }

    /// Adds a SCRAM-SHA-512 user to a node of Apache Kafka, before it is formatted.
    pub fn add_scram_user(&mut self, name: &str, password: &str) {
        self.scram_users.push(format!("SCRAM-SHA-512=[name={name},password={password}]"));
    }

    /// Makes a broker of Apache Kafka run the release of `zookeeper` without KRaft, before its
    /// first start. Replaces all of its configs.
    ///
    /// # Errors
    ///
    /// Fails if the node is not a broker, or `server.properties` cannot be written.
    pub fn use_zookeeper(&mut self, zookeeper: &ZooKeeper) -> Result<()> {
        self.libs = Some(zookeeper.libs.clone());
        self.controller = None;
        self.has_zookeeper = true;
        let lines = [
            format!("broker.id={}", self.id),
            format!("zookeeper.connect={}", zookeeper.address),
            format!("listeners=PLAINTEXT://{}", self.address().context("not a broker")?),
            format!("log.dirs={}", self.data().display()),
            "offsets.topic.num.partitions=2".to_owned(),
            "offsets.topic.replication.factor=1".to_owned(),
            "group.initial.rebalance.delay.ms=0".to_owned(),
        ];
        fs::write(self.properties(), lines.join("\n") + "\n").context(self.properties().display())
    }

    /// Runs another release from the next start.
    pub fn set_system(&mut self, system: System) {
        self.system = system;
    }

    /// Runs the process in `cgroup` from its next start.
    pub fn set_cgroup(&mut self, cgroup: Cgroup) {
        self.cgroup = Some(cgroup);
    }

    /// The cgroup from [`Node::set_cgroup`].
    pub fn cgroup(&self) -> Option<&Cgroup> {
        self.cgroup.as_ref()
    }

    /// Overrides JVM options of Apache Kafka, such as the heap size, from its next start.
    pub fn set_jvm_options(&mut self, options: String) {
        self.jvm_options = Some(options);
    }

    /// Starts the process on its existing data, without waiting for readiness.
    ///
    /// # Errors
    ///
    /// Fails if it cannot be started.
    pub fn start(&mut self) -> Result<()> {
        let mut command = self.system.broker_from(&self.dir, self.libs.as_deref())?;
        if self.system.is_barnabas() {
            command.env("BARNABAS_LOG", LOG);
            if self.formats_on_start {
                command.args(["--cluster-id", self.cluster_id]);
                command.args(self.release_version.map(|it| format!("--release-version={it}")));
                if let (Some(_), Some(voters)) = (&self.controller, &self.voters) {
                    command.arg("--initial-controllers").arg(voters);
                }
            }
        } else {
            let level = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn";
            command.env("JAVA_TOOL_OPTIONS", level);
            if let Some(options) = &self.jvm_options {
                // Only this variable takes precedence over the command line.
                command.env("_JAVA_OPTIONS", options);
            }
        }
        if let Some(cgroup) = &self.cgroup {
            command = cgroup.wrap(&command);
        }
        command.stdin(Stdio::null()).stdout(self.log()?).stderr(self.log()?);
        let name = command.get_program().to_string_lossy().into_owned();
        self.process = Some(command.spawn().context(name)?);
        self.is_suspended = false;
        Ok(())
    }

    /// Kills the process with SIGKILL.
    pub fn kill(&mut self) {
        if let Some(mut child) = self.process.take() {
            // The process may have exited already.
            let _ignored = child.kill();
            let _ignored = child.wait();
        }
        self.is_suspended = false;
    }

    /// Suspends the process with SIGSTOP. Its connections stay open.
    ///
    /// # Errors
    ///
    /// Fails if the process keeps running.
    pub fn suspend(&mut self) -> Result<()> {
        self.is_suspended = true;
        self.pid().map_or(Ok(()), process::stop_process)
    }

    /// Resumes the process with SIGCONT.
    pub fn resume(&mut self) {
        self.signal(Signal::CONT);
        self.is_suspended = false;
    }

    /// Sends a signal to the process.
    pub fn signal(&self, signal: Signal) {
        if let Some(pid) = self.pid() {
            process::signal_process(pid, signal);
        }
    }

    /// Sends SIGTERM and returns the time until exit.
    ///
    /// # Errors
    ///
    /// Fails if the exit is unclean or times out.
    pub fn terminate(&mut self) -> Result<Duration> {
        self.terminate_within(STOP_TIMEOUT)
    }

    /// Like [`Node::terminate`], with a custom timeout.
    ///
    /// # Errors
    ///
    /// Fails if the exit is unclean or times out.
    pub fn terminate_within(&mut self, timeout: Duration) -> Result<Duration> {
        let started_at = Instant::now();
        let Some(mut child) = self.process.take() else { return Ok(Duration::ZERO) };
        process::signal_process(child.id(), Signal::TERM);
        loop {
            if let Some(status) = child.try_wait()? {
                // The JVM reports the signal (128 + 15) even when it shut down cleanly.
                if status.success() || (!self.system.is_barnabas() && status.code() == Some(143)) {
                    return Ok(started_at.elapsed());
                }
                return Err(Failure::new(format!("{status} after SIGTERM{}", self.log_tail())));
            }
            if started_at.elapsed() > timeout {
                child.kill()?;
                child.wait()?;
                return Err(Failure::new(format!("SIGTERM was ignored{}", self.log_tail())));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    /// Checks that the process has not exited unexpectedly.
    ///
    /// # Errors
    ///
    /// Fails if the process has exited. The error includes the log tail.
    pub fn ensure_alive(&mut self) -> Result<()> {
        let exit_status = self.process.as_mut().map(Child::try_wait).transpose()?.flatten();
        match exit_status {
            Some(status) => {
                self.process = None;
                Err(Failure::new(format!("node {} exited: {status}{}", self.id, self.log_tail())))
            }
            None => Ok(()),
        }
    }

    /// Appends `name=value` configs, effective on the next start.
    ///
    /// # Errors
    ///
    /// Fails if `server.properties` cannot be written.
    pub fn append_configs(&self, settings: &[String]) -> Result<()> {
        // As in Java, the last occurrence of a key wins.
        let mut file = File::options().append(true).open(self.properties())?;
        Ok(file.write_all((settings.join("\n") + "\n").as_bytes())?)
    }

    /// Returns the JSON at `path` of a Barnabas node's HTTP listener, such as `/backup`.
    ///
    /// # Errors
    ///
    /// Fails if the node has no such listener, or the request fails.
    pub fn status(&self, path: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.http_get(path)?)?)
    }

    /// The body of a response from the health and metrics listener.
    ///
    /// # Errors
    ///
    /// Fails if the request fails.
    pub fn http_get(&self, path: &str) -> Result<String> {
        let properties = fs::read_to_string(self.properties())?;
        let address = properties.lines().find_map(|it| it.strip_prefix("barnabas.http.listener="));
        let url = format!("http://{}{path}", address.context("no HTTP listener")?);
        let arguments = ["--silent", "--fail", "--noproxy", "*", "--max-time", "10", &url];
        process::output(Command::new("curl").args(arguments))
    }

    /// Counts the log lines that match a predicate.
    ///
    /// # Errors
    ///
    /// Fails if the log cannot be read.
    pub fn count_logged(&self, predicate: impl Fn(&str) -> bool) -> Result<usize> {
        let log = fs::read_to_string(self.log_path())?;
        Ok(log.lines().filter(|line| predicate(line)).count())
    }

    /// The last lines of the log.
    pub fn log_tail(&self) -> String {
        format!("\nnode {}:{}", self.id, tail_of(&self.log_path()))
    }

    /// The path of the log file.
    pub fn log_path(&self) -> PathBuf {
        self.dir.join("log")
    }

    fn log(&self) -> Result<File> {
        Ok(File::options().create(true).append(true).open(self.log_path())?)
    }

    /// The path of the node's `server.properties`.
    pub fn properties(&self) -> PathBuf {
        self.dir.join("server.properties")
    }

    fn configure(&self, plan: &ClusterOptions<'_>, ports: [u16; 3], servers: &str) -> Result<()> {
        let [port, controller, http] = ports;
        let is_broker = self.address.is_some();
        let mut listeners = Vec::new();
        let mut roles = Vec::new();
        if is_broker {
            listeners.push(format!("PLAINTEXT://127.0.0.1:{port}"));
            roles.push("broker");
        }
        if self.controller.is_some() {
            listeners.push(format!("CONTROLLER://127.0.0.1:{controller}"));
            roles.push("controller");
        }
        let replicas = plan.brokers.min(3);
        let mut lines = vec![
            format!("process.roles={}", roles.join(",")),
            format!("node.id={}", self.id),
            format!("controller.quorum.bootstrap.servers={servers}"),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("listeners={}", listeners.join(",")),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned(),
            format!("log.dirs={}", self.data().display()),
            format!("offsets.topic.replication.factor={replicas}"),
            format!("default.replication.factor={replicas}"),
            format!("min.insync.replicas={}", replicas.min(2)),
            "group.initial.rebalance.delay.ms=0".to_owned(),
        ];
        if is_broker {
            lines.push("inter.broker.listener.name=PLAINTEXT".to_owned());
            lines.push(format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}"));
            lines.push(format!("broker.rack=zone-{}", self.id + 1));
        }
        match plan.system {
            System::Barnabas(_) => lines.push(format!("barnabas.http.listener=127.0.0.1:{http}")),
            System::Apache => {
                lines.push(format!("transaction.state.log.replication.factor={replicas}"));
            }
        }
        lines.extend(plan.properties.iter().map(|(name, value)| format!("{name}={value}")));
        fs::create_dir_all(&self.dir).context(self.dir.display())?;
        fs::write(self.properties(), lines.join("\n") + "\n").context(self.properties().display())
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // An instrumented broker writes its profile as it exits.
        if std::env::var_os(PROFILE_FILE).is_some()
            && let Err(error) = self.terminate()
        {
            println!("node {} wrote no profile: {error}", self.id);
        }
        self.kill();
    }
}

fn tail_of(log: &Path) -> String {
    let text = fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().rev().take(LOG_LINES_SHOWN).collect();
    lines.iter().rev().fold(String::new(), |text, line| format!("{text}\n  {line}"))
}
