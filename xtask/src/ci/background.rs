//! Stages in a process of their own, beside others. What they print is shown when they have ended.

use std::fs::File;
use std::process::{Command, Stdio};

use barnabas_testkit::error::{Context, Failure, Result};
use barnabas_testkit::process::Running;
use tempfile::TempDir;

use super::report::Report;

const OUTPUT: &str = "output";
const REPORT: &str = "report.json";

/// Stages that run, or have ended.
pub(super) struct Beside {
    names: String,
    process: Running,
    folder: TempDir,
}

impl Beside {
    /// Starts the stages of these names, one after the other, as nice to others as it is said: from
    /// 0, which is as everybody else, to 19.
    ///
    /// # Errors
    /// When there is no `nice`, or no room for a file.
    pub(super) fn start(names: &[&str], niceness: u8) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let output = File::create(folder.path().join(OUTPUT))?;
        let mut nice = Command::new("nice");
        // This very program, also when its file was replaced.
        nice.arg("-n").arg(niceness.to_string());
        nice.arg(format!("/proc/{}/exe", std::process::id())).arg("test");
        nice.arg("--report").arg(folder.path().join(REPORT)).args(names);
        nice.stdin(Stdio::null()).stdout(output.try_clone()?).stderr(output);
        let process = Running(nice.spawn().context("nice")?);
        Ok(Self { names: names.join(", "), process, folder })
    }

    /// Waits for the end, shows what was printed, and says what came of it.
    ///
    /// # Errors
    /// When the process ended before all was done.
    pub(super) fn finish(mut self) -> Result<Report> {
        let status = self.process.0.wait()?;
        let output = std::fs::read(self.folder.path().join(OUTPUT))?;
        print!("{}", String::from_utf8_lossy(&output));
        Report::read(&self.folder.path().join(REPORT))
            .map_err(|_| Failure::new(format!("{}: ended with {status}", self.names)))
    }
}
