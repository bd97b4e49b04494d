//! Runs stages in a background process. Their output is printed when it exits.

use std::fs::File;
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::process::ChildGuard;
use tempfile::TempDir;

use super::report::Report;

const OUTPUT: &str = "output";
const REPORT: &str = "report.json";

pub(super) struct BackgroundStages {
    names: String,
    process: ChildGuard,
    dir: TempDir,
}

impl BackgroundStages {
    /// Starts the named stages in sequence, at a niceness from 0 to 19.
    ///
    /// # Errors
    ///
    /// Fails if `nice` is missing or the output file cannot be created.
    pub(super) fn start(names: &[&str], niceness: u8) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let output = File::create(dir.path().join(OUTPUT))?;
        let mut nice = Command::new("nice");
        // `/proc/PID/exe` works even if the executable has been replaced.
        nice.arg("-n").arg(niceness.to_string());
        nice.arg(format!("/proc/{}/exe", std::process::id())).arg("test");
        nice.arg("--report").arg(dir.path().join(REPORT)).args(names);
        nice.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        let process = ChildGuard(nice.spawn().context("nice")?);
        Ok(Self { names: names.join(", "), process, dir })
    }

    /// Waits for the process, prints its output and returns its report.
    ///
    /// # Errors
    ///
    /// Fails if the process exited without a report.
    pub(super) fn finish(mut self) -> Result<Report> {
        let status = self.process.0.wait()?;
        let output = std::fs::read(self.dir.path().join(OUTPUT))?;
        print!("{}", String::from_utf8_lossy(&output));
        Report::read(&self.dir.path().join(REPORT))
            .map_err(|_| Failure::new(format!("{}: exited with {status}", self.names)))
    }
}
