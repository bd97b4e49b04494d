//! A node with two log directories, run by either system with the same settings.

use std::fs::{self, File};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::clients::security::AUTHORIZER;
use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::system::System;
use barnabas_testkit::{clients, ensure, fail, ports, process};
use rustix::process::Signal;

/// Startup and shutdown timeout.
const TIMEOUT: Duration = Duration::from_secs(120);
const CLUSTER_ID: &str = "MkU3OEVBNTcwNTJENDM2Qg";
const LOG_LINES_SHOWN: usize = 15;
/// The log directories.
const DIRECTORIES: [&str; 2] = ["first", "second"];
/// The backup directory.
const SAVED: &str = "saved";
/// What the coordinators of Barnabas log about records that they cannot load.
const SKIPPED: [&str; 2] = ["skipped unknown or malformed records", "skipped unreadable"];

/// A minor release of Apache Kafka.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Release {
    Current,
    Previous,
}

/// The node's directory and ports.
pub(super) struct Server {
    dir: PathBuf,
    port: u16,
    controller_port: u16,
    release: Release,
    /// The jars of the Apache Kafka release that runs this node.
    kafka_libs: PathBuf,
}

/// The node's process, killed on drop.
pub(super) struct Running {
    system: System,
    child: Option<Child>,
    log: PathBuf,
}

impl Server {
    /// Writes the settings, and has Apache Kafka format the directories.
    pub(super) fn format(dir: &Path, release: Release) -> Result<Self> {
        let kafka_libs = match release {
            Release::Current => clients::kafka_libs()?,
            Release::Previous => clients::previous_kafka_libs()?,
        };
        let [port, controller] = ports::free()?;
        let [first, second] = DIRECTORIES.map(|name| dir.join(name));
        let lines = [
            "process.roles=broker,controller".to_owned(),
            "node.id=1".to_owned(),
            format!("controller.quorum.voters=1@127.0.0.1:{controller}"),
            "controller.listener.names=CONTROLLER".to_owned(),
            format!("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}"),
            format!("advertised.listeners=PLAINTEXT://127.0.0.1:{port}"),
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT".to_owned(),
            format!("log.dirs={},{}", first.display(), second.display()),
            "offsets.topic.replication.factor=1".to_owned(),
            "offsets.topic.num.partitions=5".to_owned(),
            "transaction.state.log.replication.factor=1".to_owned(),
            "transaction.state.log.min.isr=1".to_owned(),
            "transaction.max.timeout.ms=86400000".to_owned(),
            "transaction.state.log.num.partitions=5".to_owned(),
            "share.coordinator.state.topic.replication.factor=1".to_owned(),
            "share.coordinator.state.topic.min.isr=1".to_owned(),
            "share.coordinator.state.topic.num.partitions=5".to_owned(),
            "group.initial.rebalance.delay.ms=0".to_owned(),
            "group.consumer.max.session.timeout.ms=86400000".to_owned(),
            "group.share.max.session.timeout.ms=86400000".to_owned(),
            "group.streams.initial.rebalance.delay.ms=0".to_owned(),
            "group.streams.session.timeout.ms=86400000".to_owned(),
            "group.streams.max.session.timeout.ms=86400000".to_owned(),
            format!("authorizer.class.name={AUTHORIZER}"),
            "super.users=User:ANONYMOUS".to_owned(),
            "log.retention.check.interval.ms=300".to_owned(),
            "log.cleaner.backoff.ms=100".to_owned(),
        ];
        let server =
            Self { dir: dir.to_owned(), port, controller_port: controller, release, kafka_libs };
        fs::write(server.properties(), lines.join("\n") + "\n")?;
        let mut format = server.java("kafka.tools.StorageTool");
        format.args(["format", "-t", CLUSTER_ID, "-c"]).arg(server.properties());
        process::output(&mut format)?;
        Ok(server)
    }

    /// Starts the node and waits until it accepts connections.
    pub(super) fn start(&self, system: &System) -> Result<Running> {
        let command = if system.is_barnabas() {
            system.broker(&self.dir)?
        } else {
            let mut kafka = self.java("kafka.Kafka");
            kafka.arg(self.properties());
            kafka
        };
        self.spawn(command, system)
    }

    /// Starts `barnabas-broker dev` in place of the formatted directories.
    pub(super) fn start_dev(&self, binary: &Path) -> Result<Running> {
        let [first, second] = DIRECTORIES.map(|name| self.dir.join(name));
        fs::remove_dir_all(&first)?;
        fs::remove_dir_all(&second)?;
        let mut dev = Command::new(binary);
        dev.args(["dev", "--page-port", "0", "--port", &self.port.to_string()]);
        dev.arg(format!("--override=log.dirs={},{}", first.display(), second.display()));
        self.spawn(dev, &System::Barnabas(binary.to_owned()))
    }

    fn spawn(&self, mut command: Command, system: &System) -> Result<Running> {
        let log = File::options().create(true).append(true).open(self.log())?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let child = Some(command.spawn().context(system.name())?);
        let mut running = Running { system: system.clone(), child, log: self.log() };
        let deadline = Instant::now() + TIMEOUT;
        while TcpStream::connect(("127.0.0.1", self.port)).is_err() {
            let ended = running.child.as_mut().map(Child::try_wait).transpose()?.flatten();
            if let Some(status) = ended {
                fail!("{} exited with {status}{}", system.name(), self.tail());
            }
            ensure!(Instant::now() < deadline, "{} did not start{}", system.name(), self.tail());
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(running)
    }

    /// Backs up the log directories of the stopped node.
    pub(super) fn save(&self) -> Result<()> {
        let saved = self.dir.join(SAVED);
        fs::create_dir(&saved)?;
        let directories = DIRECTORIES.map(|name| self.dir.join(name));
        process::output(Command::new("cp").arg("-a").args(directories).arg(saved)).map(|_| ())
    }

    /// Restores the log directories from the backup.
    pub(super) fn restore(&self) -> Result<()> {
        for name in DIRECTORIES {
            fs::remove_dir_all(self.dir.join(name))?;
            fs::rename(self.dir.join(SAVED).join(name), self.dir.join(name))?;
        }
        Ok(())
    }

    pub(super) fn bootstrap(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub(super) fn controller(&self) -> String {
        format!("127.0.0.1:{}", self.controller_port)
    }

    pub(super) fn release(&self) -> Release {
        self.release
    }

    /// Returns the directory of a partition, such as `topic-0`.
    pub(super) fn partition(&self, name: &str) -> Result<PathBuf> {
        let mut dirs = DIRECTORIES.iter().map(|it| self.dir.join(it).join(name));
        dirs.find(|dir| dir.exists()).context(format!("there is no {name}"))
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the tail of the node's log.
    pub(super) fn tail(&self) -> String {
        tail(&self.log())
    }

    fn java(&self, class: &str) -> Command {
        let mut java = Command::new("java");
        // Nothing is measured, and the JVMs are too short-lived to benefit from the C2 compiler.
        java.args(["-XX:TieredStopAtLevel=1", "-Xmx1g", "-cp"]);
        java.arg(self.kafka_libs.join("*")).arg(class);
        java
    }

    fn properties(&self) -> PathBuf {
        self.dir.join("server.properties")
    }

    fn log(&self) -> PathBuf {
        self.dir.join("log")
    }
}

impl Running {
    /// Sends SIGTERM and waits for the exit. Fails if a coordinator has skipped a record.
    pub(super) fn terminate(&mut self) -> Result<()> {
        let Some(mut child) = self.child.take() else { return Ok(()) };
        process::signal_process(child.id(), Signal::TERM);
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            if let Some(status) = child.try_wait()? {
                // The JVM reports the signal (128 + 15) even when it shut down cleanly.
                let is_clean = status.success() || status.code() == Some(143);
                ensure!(is_clean, "{}: {status}{}", self.system.name(), tail(&self.log));
                let log = fs::read_to_string(&self.log)?;
                let skipped = log.lines().find(|line| SKIPPED.iter().any(|it| line.contains(*it)));
                ensure!(skipped.is_none(), "{}: {skipped:?}", self.system.name());
                return Ok(());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        self.child = Some(child);
        Err(Failure::new(format!("{} ignores SIGTERM", self.system.name())))
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            // The process may have exited already.
            let _ignored = child.kill();
            let _ignored = child.wait();
        }
    }
}

fn tail(log: &Path) -> String {
    let text = fs::read_to_string(log).unwrap_or_default();
    let lines: Vec<&str> = text.lines().rev().take(LOG_LINES_SHOWN).collect();
    lines.iter().rev().fold(String::new(), |text, line| format!("{text}\n  {line}"))
}
