//! A long-running Java process that can be killed and restarted.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::{clients, fail, process};
use rustix::process::Signal;

use super::TIMEOUT;

const LOG_LINES_SHOWN: usize = 25;
/// Minimum interval between automatic restarts.
const PAUSE: Duration = Duration::from_secs(5);

/// Builds the JVM command from the clients directory and a class name.
type Java = fn(&Path, &str) -> Result<Command>;

/// A Java process, killed on drop.
pub(crate) struct Jvm {
    java: Java,
    name: String,
    class: String,
    arguments: Vec<String>,
    output: PathBuf,
    log: PathBuf,
    process: Option<Child>,
    is_repeated: bool,
    started: Instant,
}

impl Jvm {
    /// Starts a class of Apache Kafka or `e2e/clients/java` and saves its output in `dir`.
    pub(crate) fn start(dir: &Path, name: &str, class: &str, arguments: &[&str]) -> Result<Self> {
        Self::start_with(clients::jvm, dir, name, class, arguments)
    }

    /// Starts a class of Kafka Connect or MirrorMaker 2 with a properties file.
    pub(super) fn start_worker(dir: &Path, name: &str, class: &str, file: &str) -> Result<Self> {
        let java: Java = |_, class| {
            let libs = clients::previous_kafka_libs()?.join("*");
            let mut java = Command::new("java");
            java.args(["-XX:TieredStopAtLevel=1", "-Xmx512m", "-cp"]).arg(libs).arg(class);
            Ok(java)
        };
        Self::start_with(java, dir, name, class, &[file])
    }

    /// Like [`Jvm::start`], with the program and arguments of `command`.
    pub(crate) fn start_command(dir: &Path, name: &str, command: &Command) -> Result<Self> {
        let arguments: Option<Vec<&str>> = command.get_args().map(OsStr::to_str).collect();
        let arguments = arguments.context("an argument is not UTF-8")?;
        let java: Java = |_, program| Ok(Command::new(program));
        Self::start_with(java, dir, name, &command.get_program().to_string_lossy(), &arguments)
    }

    /// Like [`Jvm::start`], with a custom JVM command.
    pub(crate) fn start_with(
        java: Java,
        dir: &Path,
        name: &str,
        class: &str,
        arguments: &[&str],
    ) -> Result<Self> {
        let mut jvm = Self {
            java,
            name: name.to_owned(),
            class: class.to_owned(),
            arguments: arguments.iter().map(|&argument| argument.to_owned()).collect(),
            output: dir.join(format!("{name}.out")),
            log: dir.join(format!("{name}.log")),
            process: None,
            is_repeated: false,
            started: Instant::now(),
        };
        jvm.restart()?;
        Ok(jvm)
    }

    /// Restarts the process, killing it first if it is running.
    pub(super) fn restart(&mut self) -> Result<()> {
        self.kill();
        let open = |path: &Path| File::options().create(true).append(true).open(path);
        let mut java =
            (self.java)(&barnabas_testkit::repository().join("e2e/clients"), &self.class)?;
        let level = "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn";
        java.args(&self.arguments)
            .env("JAVA_TOOL_OPTIONS", format!("-XX:+UseSerialGC {level}"))
            .stdin(Stdio::null())
            .stdout(open(&self.output)?)
            .stderr(open(&self.log)?);
        self.process = Some(java.spawn().context("java")?);
        self.started = Instant::now();
        Ok(())
    }

    /// Makes [`Jvm::ensure_alive`] restart the process after it finishes or fails.
    pub(super) fn with_auto_restart(mut self) -> Self {
        self.is_repeated = true;
        self
    }

    /// Kills the process with SIGKILL.
    pub(super) fn kill(&mut self) {
        if let Some(mut child) = self.process.take() {
            // The process may have exited already.
            let _ignored = child.kill();
            let _ignored = child.wait();
        }
    }

    /// Sends SIGTERM and waits for the exit.
    ///
    /// # Errors
    ///
    /// Fails if the process had already exited or does not exit in time.
    pub(crate) fn terminate(&mut self) -> Result<()> {
        self.ensure_alive()?;
        if let Some(child) = &self.process {
            process::signal_process(child.id(), Signal::TERM);
        }
        // The JVM reports the signal (128 + 15) even when it shut down cleanly.
        match self.await_exit(TIMEOUT)? {
            Some(0 | 143) => Ok(()),
            status => Err(self.explain(&format!("exited with {status:?} after SIGTERM"))),
        }
    }

    /// Waits for the process to exit.
    ///
    /// # Errors
    ///
    /// Fails on a nonzero status or a timeout.
    pub(crate) fn wait(&mut self) -> Result<()> {
        match self.await_exit(TIMEOUT)? {
            Some(0) => Ok(()),
            status => Err(self.explain(&format!("exited with {status:?}"))),
        }
    }

    /// Fails with the log tail if the process has exited unexpectedly.
    pub(crate) fn ensure_alive(&mut self) -> Result<()> {
        let Some(child) = &mut self.process else { fail!("{} is not running", self.name) };
        match child.try_wait()? {
            None => Ok(()),
            Some(_) if self.is_repeated && self.started.elapsed() < PAUSE => Ok(()),
            Some(_) if self.is_repeated => self.restart(),
            Some(status) => Err(self.explain(&format!("exited: {status}"))),
        }
    }

    /// Returns the output so far. The last line may be incomplete.
    pub(crate) fn printed(&self) -> Result<String> {
        Ok(fs::read_to_string(&self.output)?)
    }

    /// Returns the process name and the log tail.
    pub(crate) fn tail(&self) -> String {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = log.lines().rev().take(LOG_LINES_SHOWN).collect();
        let name = format!("{}:", self.name);
        lines.iter().rev().fold(name, |text, line| format!("{text}\n  {line}"))
    }

    fn explain(&self, error: &str) -> Failure {
        Failure::new(format!("{} {error}\n{}", self.name, self.tail()))
    }

    /// Waits for the exit code, which is `None` after a signal.
    fn await_exit(&mut self, limit: Duration) -> Result<Option<i32>> {
        let Some(child) = &mut self.process else { fail!("{} is not running", self.name) };
        let deadline = Instant::now() + limit;
        while Instant::now() < deadline {
            if let Some(status) = child.try_wait()? {
                self.process = None;
                return Ok(status.code());
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Err(self.explain(&format!("still running after {limit:?}")))
    }
}

impl Drop for Jvm {
    fn drop(&mut self) {
        self.kill();
    }
}
