//! A process of `Scripted.java` or `scripted.py`, which saves a start in each round.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};

use barnabas_testkit::error::{Context, Failure, Result};

use super::TIMEOUT;

const LOG_LINES_SHOWN: usize = 25;

/// Killed on drop.
pub(super) struct Client {
    pub(super) name: &'static str,
    process: Child,
    lines: Receiver<String>,
    log: PathBuf,
}

impl Client {
    /// Keeps the process's stderr in `dir`.
    pub(super) fn start(name: &'static str, command: &mut Command, dir: &Path) -> Result<Self> {
        let log = dir.join(format!("{name}.log"));
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(File::create(&log)?);
        let mut process = command.spawn().context(name)?;
        let stdout = BufReader::new(process.stdout.take().context("no stdout")?);
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            stdout.lines().map_while(std::io::Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Self { name, process, lines, log })
    }

    pub(super) fn send(&mut self, command: &str) -> Result<()> {
        let stdin = self.process.stdin.as_mut().context("no stdin")?;
        let written = stdin.write_all(format!("{command}\n").as_bytes());
        written.map_err(|error| self.explain(&error))
    }

    /// The response to the oldest command. The process reports its own timeout first.
    pub(super) fn receive(&self) -> Result<Vec<String>> {
        let mut lines = Vec::new();
        loop {
            match self.lines.recv_timeout(2 * TIMEOUT) {
                Ok(line) if line == "." => return Ok(lines),
                Ok(line) => lines.push(line),
                Err(error) => return Err(self.explain(&error)),
            }
        }
    }

    fn explain(&self, error: &dyn std::error::Error) -> Failure {
        let log = fs::read_to_string(&self.log).unwrap_or_default();
        let lines: Vec<&str> = log.lines().collect();
        let tail = lines[lines.len().saturating_sub(LOG_LINES_SHOWN)..].join("\n  ");
        Failure::new(format!("the {} client has failed ({error}):\n  {tail}", self.name))
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.process.kill();
        let _ignored = self.process.wait();
    }
}
