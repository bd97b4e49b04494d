//! A client process in the test cluster's network.

use std::fs;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::process::ChildGuard;
use barnabas_testkit::{ensure, steady_producer};
use tempfile::NamedTempFile;

use crate::frameworks::TIMEOUT;
use crate::scenario::context::Fixture;
use crate::scenario::user::User;

/// The lines of `workloads.py` that are not errors.
pub(super) const PROGRESS: &str = "progress";
pub(super) const THROTTLED: &str = "throttled";

/// Killed on drop.
pub(super) struct Application {
    process: ChildGuard,
    output: NamedTempFile,
}

impl Application {
    pub(super) fn start(command: &mut Command) -> Result<Self> {
        let output = NamedTempFile::new()?;
        let file = output.reopen()?;
        command.stdin(Stdio::null()).stdout(file.try_clone()?).stderr(file);
        Ok(Self { process: ChildGuard(command.spawn().context("start a client")?), output })
    }

    /// Starts `workloads.py` with space-separated `arguments`. `configs` are `KEY=VALUE` lines.
    pub(super) fn workload(
        fixture: &Fixture<'_>,
        user: &User<'_>,
        configs: &str,
        arguments: &str,
    ) -> Result<Self> {
        let path = user.files.path("workload.conf");
        fs::write(&path, fs::read_to_string(user.files.kcat()?)? + configs)?;
        let mut python = fixture.local_cluster.command_in_namespace("python3");
        steady_producer::add_script(python.arg("-u"), "workloads.py")?;
        Self::start(python.arg(path).args(arguments.split(' ')))
    }

    /// The number of printed lines that contain `text`.
    pub(super) fn count(&self, text: &str) -> Result<usize> {
        Ok(fs::read_to_string(&self.output)?.lines().filter(|line| line.contains(text)).count())
    }

    /// Waits until `count` printed lines contain `text`.
    pub(super) fn await_lines(&mut self, text: &str, count: usize) -> Result<()> {
        let started_at = Instant::now();
        loop {
            // The expected line may be the error with which the process exits.
            let is_running = self.is_running();
            if self.count(text)? >= count {
                return Ok(());
            }
            ensure!(is_running? && started_at.elapsed() < TIMEOUT, "a client did not print {text}");
            thread::sleep(Duration::from_millis(100));
        }
    }

    /// Whether the process is running. Fails if it has failed or printed an error.
    pub(super) fn is_running(&mut self) -> Result<bool> {
        let status = self.process.0.try_wait()?;
        let printed = fs::read_to_string(&self.output)?;
        let is_error = |line: &&str| !PROGRESS.starts_with(line) && !THROTTLED.starts_with(line);
        let errors: Vec<&str> = printed.lines().filter(is_error).take(20).collect();
        ensure!(errors.is_empty(), "a client printed:\n{}", errors.join("\n"));
        ensure!(status.is_none_or(|it| it.success()), "a client exited with {status:?}");
        Ok(status.is_none())
    }
}
