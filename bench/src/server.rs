//! A single local broker, Barnabas or Apache Kafka, with identical settings.

use std::fs::{self, File};
use std::io::Write;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Failure, Result};
use barnabas_testkit::system::{self, System};
use barnabas_testkit::{ports, process};
use tempfile::TempDir;

/// A base64url UUID, as `kafka-storage random-uuid` prints one.
const CLUSTER_ID: &str = "Tu5XtZ2hQlWq0b1bq1bJ6g";

/// A broker with a temporary directory that is removed on drop.
pub(super) struct Server {
    system: System,
    child: Child,
    dir: TempDir,
    bootstrap: SocketAddr,
    started: Instant,
}

impl Server {
    /// Starts a broker and waits until it accepts connections.
    ///
    /// # Errors
    ///
    /// Fails if the broker cannot be started or exits.
    pub(super) fn start(system: &System, settings: &[(&str, &str)]) -> Result<Self> {
        let server = Self::start_without_waiting(system, settings)?;
        server.wait(Duration::from_secs(60))?;
        Ok(server)
    }

    /// Starts a broker.
    ///
    /// # Errors
    ///
    /// Fails if its files cannot be written or the binary cannot be started.
    pub(super) fn start_without_waiting(
        system: &System,
        settings: &[(&str, &str)],
    ) -> Result<Self> {
        let dir = TempDir::with_prefix("barnabas-e2e-")?;
        let (bootstrap, controller) = free_addresses()?;
        let mut content = properties(bootstrap, controller, dir.path());
        for (key, value) in settings {
            content.push_str(&format!("{key}={value}\n"));
        }
        fs::write(properties_file(&dir), content)?;
        match system {
            System::Apache => format_storage(dir.path())?,
            // The HTTP listener is unused, but its port must not collide with another broker's.
            System::Barnabas(_) => {
                let (http, _) = free_addresses()?;
                let mut file = File::options().append(true).open(properties_file(&dir))?;
                writeln!(file, "barnabas.http.listener={http}")?;
            }
        }
        let mut command = command(system, dir.path())?;
        let started = Instant::now();
        let child = command.spawn()?;
        Ok(Self { system: system.clone(), child, dir, bootstrap, started })
    }

    pub(super) fn bootstrap(&self) -> String {
        self.bootstrap.to_string()
    }

    /// The process start time.
    pub(super) fn started(&self) -> Instant {
        self.started
    }

    pub(super) fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Waits until the broker accepts connections.
    ///
    /// # Errors
    ///
    /// Fails if the broker exits or `limit` elapses.
    pub(super) fn wait(&self, limit: Duration) -> Result<()> {
        let deadline = Instant::now() + limit;
        while TcpStream::connect(self.bootstrap).is_err() {
            let alive = fs::read_link(format!("/proc/{}/exe", self.pid())).is_ok();
            if !alive || Instant::now() > deadline {
                return Err(self.failure("does not accept connections"));
            }
            std::thread::sleep(Duration::from_millis(2));
        }
        Ok(())
    }

    /// Kills the broker with SIGKILL. The page cache survives.
    ///
    /// # Errors
    ///
    /// Fails if the process cannot be killed or reaped.
    pub(super) fn kill(&mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Starts the broker again on the same directory and address.
    ///
    /// # Errors
    ///
    /// Fails if the binary cannot be started.
    pub(super) fn restart(&mut self) -> Result<()> {
        self.child = command(&self.system, self.dir.path())?.spawn()?;
        Ok(())
    }

    fn failure(&self, what: &str) -> Failure {
        let log = fs::read_to_string(self.dir.path().join("log")).unwrap_or_default();
        let last: Vec<&str> = log.lines().rev().take(20).collect();
        let shown: Vec<&str> = last.into_iter().rev().collect();
        Failure::new(format!("{} {what}:\n{}", self.system.name(), shown.join("\n")))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.child.kill();
        let _ignored = self.child.wait();
    }
}

fn properties_file(dir: &TempDir) -> PathBuf {
    dir.path().join("server.properties")
}

fn properties(bootstrap: SocketAddr, controller: SocketAddr, dir: &Path) -> String {
    format!(
        "process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://{bootstrap},CONTROLLER://{controller}
advertised.listeners=PLAINTEXT://{bootstrap}
controller.quorum.voters=1@{controller}
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs={}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
group.initial.rebalance.delay.ms=0
group.min.session.timeout.ms=100
",
        dir.join("data").display()
    )
}

fn command(system: &System, dir: &Path) -> Result<Command> {
    let log = File::options().create(true).append(true).open(dir.join("log"))?;
    let mut command = system.broker(dir)?;
    if system.is_barnabas() {
        command.args(["--cluster-id", CLUSTER_ID]);
    }
    command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
    Ok(command)
}

fn format_storage(dir: &Path) -> Result<()> {
    let mut format = system::java()?;
    format.args(["-XX:TieredStopAtLevel=1", "kafka.tools.StorageTool", "format"]);
    format.args(["-t", CLUSTER_ID, "-c"]).arg(dir.join("server.properties"));
    process::output(&mut format).map(|_| ())
}

fn free_addresses() -> Result<(SocketAddr, SocketAddr)> {
    let [one, other] = ports::free()?;
    Ok((SocketAddr::from(([127, 0, 0, 1], one)), SocketAddr::from(([127, 0, 0, 1], other))))
}
