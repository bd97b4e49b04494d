//! The shell environment for documentation examples.

use std::fs;
use std::net::TcpStream;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use barnabas_testkit::clients;
use barnabas_testkit::cluster::until;
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::{self, signal_process};
use barnabas_testkit::test_cluster::LocalCluster;
use rustix::process::Signal;
use tempfile::NamedTempFile;

/// Timeout for a block, in seconds.
const BLOCK_TIMEOUT: &str = "300";
/// Grace period after SIGTERM, in seconds.
const GRACE_PERIOD: &str = "120";
/// Timeout for expected output.
const VISIBLE_TIMEOUT: Duration = Duration::from_secs(120);
/// Apache Kafka's tools, and the classes that they run.
const TOOLS: &[(&str, &str)] = &[
    ("kafka-acls.sh", "org.apache.kafka.tools.AclCommand"),
    ("kafka-client-metrics.sh", "org.apache.kafka.tools.ClientMetricsCommand"),
    ("kafka-configs.sh", "org.apache.kafka.tools.ConfigCommand"),
    ("kafka-console-consumer.sh", "org.apache.kafka.tools.consumer.ConsoleConsumer"),
    ("kafka-console-producer.sh", "org.apache.kafka.tools.ConsoleProducer"),
    ("kafka-consumer-groups.sh", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"),
    ("kafka-delegation-tokens.sh", "org.apache.kafka.tools.DelegationTokenCommand"),
    ("kafka-features.sh", "org.apache.kafka.tools.FeatureCommand"),
    ("kafka-reassign-partitions.sh", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"),
    ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
];

/// A working directory with the executables and files that examples use.
pub struct Shell {
    dir: PathBuf,
    /// Substitutions for placeholders in the page.
    substitutions: Vec<(&'static str, String)>,
}

impl Shell {
    /// Creates a shell in `dir`. The `(from, to)` substitutions are applied in order.
    pub fn new(dir: &Path, substitutions: Vec<(&'static str, String)>) -> Self {
        Self { dir: dir.to_owned(), substitutions }
    }

    /// Installs a wrapper script under the name that the page uses.
    ///
    /// # Errors
    ///
    /// Fails if the script cannot be written.
    pub fn install(&self, name: &str, program: &Command) -> Result<()> {
        // Resolve the name first, or the wrapper would call itself forever.
        let found = process::find(name);
        let words = std::iter::once(program.get_program()).chain(program.get_args());
        let words = words.map(|word| match &found {
            Some(path) if word == name => path.display().to_string(),
            _ => word.to_string_lossy().into_owned(),
        });
        process::write_wrapper(&self.dir.join(name), "", words)
    }

    /// Installs a symlink, for a directory or a binary that inspects its own name.
    ///
    /// # Errors
    ///
    /// Fails if the name exists.
    pub fn link(&self, name: &str, path: &Path) -> Result<()> {
        symlink(std::path::absolute(path)?, self.dir.join(name)).context(name)
    }

    /// Installs kubectl or helm with the test cluster's admin kubeconfig.
    ///
    /// # Errors
    ///
    /// See [`Self::install`].
    pub fn install_for(&self, local_cluster: &LocalCluster, name: &str) -> Result<()> {
        let mut program = Command::new("env");
        program.arg(format!("KUBECONFIG={}", local_cluster.kubeconfig().display()));
        self.install(name, program.arg(local_cluster.bin_dir().join(name)))
    }

    /// Installs Apache Kafka's tools.
    ///
    /// # Errors
    ///
    /// Fails if Maven cannot fetch them.
    pub fn install_kafka_tools(&self) -> Result<()> {
        self.install_tools(&|| Command::new("java"))
    }

    /// Installs Apache Kafka's tools to run in the test cluster's network.
    ///
    /// # Errors
    ///
    /// See [`Self::install_kafka_tools`].
    pub fn install_kafka_tools_in(&self, local_cluster: &LocalCluster) -> Result<()> {
        self.install_tools(&|| local_cluster.command_in_namespace("java"))
    }

    fn install_tools(&self, java: &dyn Fn() -> Command) -> Result<()> {
        let libs = format!("{}/*", clients::kafka_libs()?.display());
        for &(name, class) in TOOLS {
            let mut tool = java();
            let quiet = "-Dorg.slf4j.simpleLogger.defaultLogLevel=error";
            tool.args(["-cp", &libs, "-XX:TieredStopAtLevel=1", quiet, class]);
            self.install(name, &tool)?;
        }
        Ok(())
    }

    /// Writes a file that the examples refer to.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write(&self, name: &str, text: &str) -> Result<()> {
        fs::write(self.dir.join(name), self.substitute(text)).context(name)
    }

    /// Runs commands and returns their output.
    ///
    /// # Errors
    ///
    /// Fails at the first failing command.
    pub fn run(&self, commands: &str) -> Result<String> {
        process::output(&mut self.shell(commands))
    }

    /// Starts commands in the background. The last one runs until it is stopped.
    ///
    /// # Errors
    ///
    /// Fails if the shell cannot be spawned.
    pub fn start(&self, commands: &str) -> Result<BackgroundJob> {
        let output = NamedTempFile::new()?;
        let printed = output.reopen()?;
        let mut shell = self.shell(commands);
        shell.stdin(Stdio::null()).stdout(printed.try_clone()?).stderr(printed);
        Ok(BackgroundJob { shell: shell.spawn().context("timeout")?, output })
    }

    fn shell(&self, commands: &str) -> Command {
        let others = std::env::var("PATH").unwrap_or_default();
        let mut shell = Command::new("timeout");
        shell.args(["-k", GRACE_PERIOD, BLOCK_TIMEOUT, "bash", "-euo", "pipefail", "-c"]);
        shell.arg(self.substitute(commands));
        shell.env("PATH", format!("{}:{others}", self.dir.display()));
        shell.current_dir(&self.dir);
        shell
    }

    fn substitute(&self, text: &str) -> String {
        let replace = |text: String, (from, to): &(&str, String)| text.replace(from, to);
        self.substitutions.iter().fold(text.to_owned(), replace)
    }
}

/// Background commands, stopped on drop.
pub struct BackgroundJob {
    /// The `timeout` process, which forwards SIGTERM to its descendants.
    shell: Child,
    output: NamedTempFile,
}

impl BackgroundJob {
    /// Waits until the output contains `text`.
    ///
    /// # Errors
    ///
    /// Fails on timeout.
    pub fn await_output(&self, text: &str) -> Result<()> {
        let shown = until(&format!("`{text}` is printed"), VISIBLE_TIMEOUT, || {
            let printed = self.printed();
            Ok((!printed.contains(text)).then_some(printed))
        });
        shown.map(|_| ())
    }

    /// Waits until a local port is open.
    ///
    /// # Errors
    ///
    /// Fails on timeout.
    pub fn await_port(&self, port: u16) -> Result<()> {
        let open = until(&format!("port {port} is open"), VISIBLE_TIMEOUT, || {
            let rejected = TcpStream::connect(("127.0.0.1", port)).err();
            Ok(rejected.map(|error| format!("{error}; {}", self.printed())))
        });
        open.map(|_| ())
    }

    /// Stops the last command with SIGTERM.
    ///
    /// # Errors
    ///
    /// Fails if its exit status is nonzero.
    pub fn terminate(mut self) -> Result<()> {
        let status = self.stop()?;
        ensure!(status.success(), "the command exited with {status}: {}", self.printed());
        Ok(())
    }

    fn stop(&mut self) -> std::io::Result<ExitStatus> {
        // The PID of an exited process may have been reused.
        if self.shell.try_wait()?.is_none() {
            // `timeout` does not forward a signal that arrives before it waits for its child.
            while process::is_busy(self.shell.id()) {
                std::thread::sleep(Duration::from_millis(1));
            }
            signal_process(self.shell.id(), Signal::TERM);
        }
        self.shell.wait()
    }

    fn printed(&self) -> String {
        let printed = fs::read(self.output.path()).unwrap_or_default();
        String::from_utf8_lossy(&printed).into_owned()
    }
}

impl Drop for BackgroundJob {
    fn drop(&mut self) {
        let _ignored = self.stop();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_installed_wrapper_by_name() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), vec![("HOST", "here".to_owned())]);
        let mut program = Command::new("echo");
        shell.install("greet", program.arg("two  words"))?;
        assert_eq!(shell.run("greet HOST")?, "two  words here\n");
        assert!(shell.run("false; greet HOST").is_err());
        Ok(())
    }

    #[test]
    fn wrapper_does_not_call_itself() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), Vec::new());
        let mut program = Command::new("env");
        shell.install("cat", program.args(["TEXT=1", "cat"]))?;
        assert_eq!(shell.run("echo one | cat")?, "one\n");
        Ok(())
    }

    #[test]
    fn background_commands_stop_on_drop() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), Vec::new());
        // Write the file with a builtin, because `timeout` also signals child processes. Trap TERM
        // instead of EXIT, because its second SIGTERM would interrupt an EXIT trap.
        let job = shell.start("trap 'echo >ended; exit' TERM; sleep 1000 & echo begun; wait")?;
        job.await_output("begun")?;
        assert!(!dir.path().join("ended").exists());
        drop(job);
        assert!(dir.path().join("ended").exists());
        Ok(())
    }

    #[test]
    fn background_command_must_exit_cleanly() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let shell = Shell::new(dir.path(), Vec::new());
        for (status, is_clean) in [(0, true), (3, false)] {
            let script = format!("trap \"exit {status}\" TERM; sleep 1000 & echo begun; wait");
            let job = shell.start(&format!("sh -c '{script}'"))?;
            job.await_output("begun")?;
            assert_eq!(job.terminate().is_ok(), is_clean);
        }
        Ok(())
    }
}
