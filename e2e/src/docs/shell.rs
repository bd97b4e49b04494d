//! Where commands of the manual are typed.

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
use barnabas_testkit::test_cluster::Bed;
use rustix::process::Signal;
use tempfile::NamedTempFile;

/// Seconds after which the commands of a block count as stuck.
const BLOCK_MAX: &str = "300";
/// Seconds that they have to end when they are asked to.
const END_MAX: &str = "120";
/// How long commands may take until they show what is expected.
const SHOWN_MAX: Duration = Duration::from_secs(120);
/// Apache Kafka's tools, and the classes that they run.
const TOOLS: &[(&str, &str)] = &[
    ("kafka-acls.sh", "org.apache.kafka.tools.AclCommand"),
    ("kafka-client-metrics.sh", "org.apache.kafka.tools.ClientMetricsCommand"),
    ("kafka-configs.sh", "kafka.admin.ConfigCommand"),
    ("kafka-console-consumer.sh", "org.apache.kafka.tools.consumer.ConsoleConsumer"),
    ("kafka-console-producer.sh", "org.apache.kafka.tools.ConsoleProducer"),
    ("kafka-consumer-groups.sh", "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"),
    ("kafka-delegation-tokens.sh", "org.apache.kafka.tools.DelegationTokenCommand"),
    ("kafka-features.sh", "org.apache.kafka.tools.FeatureCommand"),
    ("kafka-reassign-partitions.sh", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand"),
    ("kafka-topics.sh", "org.apache.kafka.tools.TopicCommand"),
];

/// A folder that has the programs and the files of commands.
pub struct Desk {
    folder: PathBuf,
    /// What the reader puts in the place of something on the page.
    own: Vec<(&'static str, String)>,
}

impl Desk {
    /// Works in this folder. Each text of the first column is replaced by that of the second, one
    /// after the other.
    pub fn new(folder: &Path, own: Vec<(&'static str, String)>) -> Self {
        Self { folder: folder.to_owned(), own }
    }

    /// Gives a program the name by which the page calls it.
    ///
    /// # Errors
    /// When the file cannot be written.
    pub fn install(&self, name: &str, program: &Command) -> Result<()> {
        // By this name, a program would find the file that is written here, and start it for ever.
        let found = process::find(name);
        let words = std::iter::once(program.get_program()).chain(program.get_args());
        let words = words.map(|word| match &found {
            Some(path) if word == name => path.display().to_string(),
            _ => word.to_string_lossy().into_owned(),
        });
        process::write_starter(&self.folder.join(name), "", words)
    }

    /// The same for a program that looks at its own name, or for a folder.
    ///
    /// # Errors
    /// When there is a file of this name.
    pub fn link(&self, name: &str, path: &Path) -> Result<()> {
        symlink(std::path::absolute(path)?, self.folder.join(name)).context(name)
    }

    /// Installs kubectl, or helm, for whoever looks after the Kubernetes of a bed.
    ///
    /// # Errors
    /// As [`Desk::install`].
    pub fn install_for(&self, bed: &Bed, name: &str) -> Result<()> {
        let mut program = Command::new("env");
        program.arg(format!("KUBECONFIG={}", bed.kubeconfig().display()));
        self.install(name, program.arg(bed.programs().join(name)))
    }

    /// Installs the tools of Apache Kafka.
    ///
    /// # Errors
    /// When Maven cannot fetch them.
    pub fn install_kafka_tools(&self) -> Result<()> {
        self.install_tools(&|| Command::new("java"))
    }

    /// The same in the network of a bed.
    ///
    /// # Errors
    /// As [`Desk::install_kafka_tools`].
    pub fn install_kafka_tools_in(&self, bed: &Bed) -> Result<()> {
        self.install_tools(&|| bed.inside("java"))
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

    /// Writes a file that commands name.
    ///
    /// # Errors
    /// When it cannot be written.
    pub fn write(&self, name: &str, text: &str) -> Result<()> {
        fs::write(self.folder.join(name), self.filled_in(text)).context(name)
    }

    /// Types commands, and returns what they print. The first that fails ends them.
    ///
    /// # Errors
    /// When one fails.
    pub fn run(&self, commands: &str) -> Result<String> {
        process::output(&mut self.shell(commands))
    }

    /// Types commands of which the last one goes on until somebody stops it.
    ///
    /// # Errors
    /// When there is no shell.
    pub fn start(&self, commands: &str) -> Result<Going> {
        let output = NamedTempFile::new()?;
        let printed = output.reopen()?;
        let mut shell = self.shell(commands);
        shell.stdin(Stdio::null()).stdout(printed.try_clone()?).stderr(printed);
        Ok(Going { shell: shell.spawn().context("timeout")?, output })
    }

    fn shell(&self, commands: &str) -> Command {
        let others = std::env::var("PATH").unwrap_or_default();
        let mut shell = Command::new("timeout");
        shell.args(["-k", END_MAX, BLOCK_MAX, "bash", "-euo", "pipefail", "-c"]);
        shell.arg(self.filled_in(commands));
        shell.env("PATH", format!("{}:{others}", self.folder.display()));
        shell.current_dir(&self.folder);
        shell
    }

    fn filled_in(&self, text: &str) -> String {
        let replace = |text: String, (from, to): &(&str, String)| text.replace(from, to);
        self.own.iter().fold(text.to_owned(), replace)
    }
}

/// Commands that go on. They end with their owner.
pub struct Going {
    /// It is `timeout`, which ends all that it has started when it is asked to end.
    shell: Child,
    output: NamedTempFile,
}

impl Going {
    /// Waits until a text was printed.
    ///
    /// # Errors
    /// When it is not for long.
    pub fn prints(&self, text: &str) -> Result<()> {
        let shown = until(&format!("`{text}` is printed"), SHOWN_MAX, || {
            let printed = self.printed();
            Ok((!printed.contains(text)).then_some(printed))
        });
        shown.map(|_| ())
    }

    /// Waits until a port of this host is open.
    ///
    /// # Errors
    /// When it is not for long.
    pub fn listens(&self, port: u16) -> Result<()> {
        let open = until(&format!("port {port} is open"), SHOWN_MAX, || {
            let refused = TcpStream::connect(("127.0.0.1", port)).err();
            Ok(refused.map(|error| format!("{error}; {}", self.printed())))
        });
        open.map(|_| ())
    }

    /// Asks the last command to end.
    ///
    /// # Errors
    /// When it ends with another status than 0.
    pub fn end(mut self) -> Result<()> {
        let status = self.stop()?;
        ensure!(status.success(), "the command ended with {status}: {}", self.printed());
        Ok(())
    }

    fn stop(&mut self) -> std::io::Result<ExitStatus> {
        // The id of a process that has ended may be somebody else's by now.
        if self.shell.try_wait()?.is_none() {
            signal_process(self.shell.id(), Signal::TERM);
        }
        self.shell.wait()
    }

    fn printed(&self) -> String {
        let printed = fs::read(self.output.path()).unwrap_or_default();
        String::from_utf8_lossy(&printed).into_owned()
    }
}

impl Drop for Going {
    fn drop(&mut self) {
        let _ended = self.stop();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_found_by_their_names_on_the_page() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), vec![("HOST", "here".to_owned())]);
        let mut program = Command::new("echo");
        desk.install("greet", program.arg("two  words"))?;
        assert_eq!(desk.run("greet HOST")?, "two  words here\n");
        assert!(desk.run("false; greet HOST").is_err());
        Ok(())
    }

    #[test]
    fn a_program_can_keep_its_name() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), Vec::new());
        let mut program = Command::new("env");
        desk.install("cat", program.args(["TEXT=1", "cat"]))?;
        assert_eq!(desk.run("echo one | cat")?, "one\n");
        Ok(())
    }

    #[test]
    fn commands_that_go_on_end_with_their_owner() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), Vec::new());
        // The shell writes the file itself: `timeout` would end another program, too.
        // It sends SIGTERM twice, and the second one would interrupt a trap on EXIT.
        let going = desk.start("trap 'echo >ended; exit' TERM; echo begun; sleep 1000 & wait")?;
        going.prints("begun")?;
        assert!(!folder.path().join("ended").exists());
        drop(going);
        assert!(folder.path().join("ended").exists());
        Ok(())
    }

    #[test]
    fn a_command_that_goes_on_has_to_end_well() -> Result<()> {
        let folder = tempfile::tempdir()?;
        let desk = Desk::new(folder.path(), Vec::new());
        for (status, is_well) in [(0, true), (3, false)] {
            let script = format!("trap \"exit {status}\" TERM; echo begun; sleep 1000 & wait");
            let going = desk.start(&format!("sh -c '{script}'"))?;
            going.prints("begun")?;
            assert_eq!(going.end().is_ok(), is_well);
        }
        Ok(())
    }
}
