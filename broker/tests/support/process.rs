//! Starts and stops broker processes.

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::client::Client;
use super::http;

pub(crate) const BINARY: &str = env!("CARGO_BIN_EXE_barnabas-broker");
pub(crate) const CLUSTER: &str = "4L6g3nShT-eMCtK--X86sw";
/// The flags of `dev` that serve probes and metrics.
pub(crate) const PROBES: [&str; 2] = ["--http", "127.0.0.1:0"];

/// A broker process, which is killed when dropped.
pub(crate) struct Process {
    pub child: Child,
    /// What `dev` printed at startup.
    printed: Vec<String>,
}

/// The broker's command, with the default log settings.
pub(crate) fn broker(arguments: &[&str]) -> Command {
    let mut command = Command::new(BINARY);
    command.args(arguments).env_remove("BARNABAS_LOG").env_remove("BARNABAS_LOG_FORMAT");
    command
}

impl Process {
    /// Returns without waiting for the broker.
    pub(crate) fn spawn(command: &mut Command) -> Self {
        Self { child: command.spawn().expect("broker should start"), printed: Vec::new() }
    }

    /// Waits until the broker logs that it is serving.
    pub(crate) fn serving(command: &mut Command) -> Self {
        let mut process = Self::spawn(command.stderr(Stdio::piped()));
        let stderr = process.child.stderr.as_mut().expect("output should be piped");
        let mut lines = BufReader::new(stderr).lines().map_while(Result::ok);
        assert!(lines.any(|line| line.contains("serving")), "{command:?}");
        process
    }

    /// Starts a `dev` broker with probes and metrics, and waits until it is ready.
    pub(crate) fn dev(dir: &Path) -> Self {
        Self::dev_with(dir, &[])
    }

    pub(crate) fn dev_with(dir: &Path, overrides: &[&str]) -> Self {
        Self::dev_as(&mut broker(&[]), dir, &PROBES, overrides)
    }

    /// Like [`Self::dev_with`], but logs to a new file.
    pub(crate) fn dev_logging(dir: &Path, overrides: &[&str], log: &Path) -> Self {
        let log = File::create(log).expect("path should be writable");
        Self::dev_as(broker(&[]).stderr(log), dir, &PROBES, overrides)
    }

    /// Appends the arguments of `dev` to `command`, runs it, and waits until the broker is ready.
    pub(crate) fn dev_as(
        command: &mut Command,
        dir: &Path,
        flags: &[&str],
        overrides: &[&str],
    ) -> Self {
        command.args(["dev", "--port", "0", "--dir"]).arg(dir).args(flags);
        command.args(overrides.iter().flat_map(|setting| ["--override", setting]));
        let mut process = Self::spawn(command.stdout(Stdio::piped()));
        let stdout = process.child.stdout.take().expect("output should be piped");
        for line in BufReader::new(stdout).lines().map_while(Result::ok) {
            if line.starts_with("Stop") {
                return process;
            }
            process.printed.push(line);
        }
        panic!("broker exited during startup: {:?}", process.printed);
    }

    /// The address in the line that `dev` printed with this prefix.
    pub(crate) fn address(&self, prefix: &str) -> Option<SocketAddr> {
        let line = self.printed.iter().find(|line| line.starts_with(prefix))?;
        line.split([' ', ',', '/']).find_map(|word| word.parse().ok())
    }

    pub(crate) fn kafka(&self) -> SocketAddr {
        self.address("Barnabas serves Kafka clients on ").expect("broker should print its address")
    }

    /// The address of the developer page.
    pub(crate) fn page(&self) -> Option<SocketAddr> {
        self.address("Topics, records and groups: http://")
    }

    pub(crate) fn client(&self) -> Client {
        Client::connect(self.kafka()).expect("connect should succeed")
    }

    /// Requests a probe or the metrics, and returns the raw response.
    pub(crate) fn get(&self, path: &str) -> String {
        http::get(self.address("Metrics: ").expect("broker should print its HTTP address"), path)
    }

    /// Sends SIGTERM and returns the exit code.
    pub(crate) fn terminate(&mut self) -> Option<i32> {
        self.stop_with_signal(Signal::TERM)
    }

    /// Sends a signal and returns the exit code.
    pub(crate) fn stop_with_signal(&mut self, signal: Signal) -> Option<i32> {
        self.send(signal);
        self.wait()
    }

    pub(crate) fn send(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("broker should be running");
    }

    /// Waits for the exit code, which is `None` if a signal killed the broker.
    pub(crate) fn wait(&mut self) -> Option<i32> {
        self.child.wait().expect("broker should exit").code()
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
