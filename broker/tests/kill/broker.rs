//! The broker's process.

use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

pub(crate) struct Broker {
    process: Child,
    pub address: SocketAddr,
    /// The time from spawning the process until it was serving.
    pub started_in: Duration,
}

impl Broker {
    /// Starts a broker on the directory and waits until it serves. `BARNABAS_BROKER` names another
    /// binary, such as a release build to measure.
    pub(crate) fn start(dir: &Path) -> Self {
        let begin = Instant::now();
        let built = env!("CARGO_BIN_EXE_barnabas-broker").to_owned();
        let binary = std::env::var("BARNABAS_BROKER").unwrap_or(built);
        let mut process = Command::new(binary)
            .args(["dev", "--port", "0", "--dir"])
            .arg(dir)
            .args(["--override", "log.segment.bytes=1048576"])
            .args(["--override", "log.flush.offset.checkpoint.interval.ms=200"])
            .args(["--override", "log.retention.check.interval.ms=300"])
            .args(["--override", "num.partitions=3"])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let line = lines.next().expect("broker should print its address").unwrap();
        let started_in = begin.elapsed();
        let address = line.split_once(" on ").expect(&line).1;
        let address = address.split(',').next().unwrap().parse().expect(&line);
        // Drain the remaining output to keep the pipe open.
        std::thread::spawn(move || lines.for_each(drop));
        Self { process, address, started_in }
    }

    pub(crate) fn pid(&self) -> u32 {
        self.process.id()
    }

    /// Sends SIGKILL.
    pub(crate) fn kill(mut self) {
        self.process.kill().unwrap();
        self.process.wait().unwrap();
    }

    /// Sends SIGTERM and waits for a clean exit.
    pub(crate) fn stop(mut self) {
        let pid = rustix::process::Pid::from_child(&self.process);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).unwrap();
        let status = self.process.wait().unwrap();
        assert!(status.success(), "{status}");
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
