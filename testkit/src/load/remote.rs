//! Runs the load generator in a child process, for clusters whose DNS names do not resolve on the
//! host.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use super::{Load, LoadReport, Options};
use crate::error::{Context, Failure, Result};

/// How long all partitions may take to acknowledge again.
const RESUME_TIMEOUT: Duration = Duration::from_secs(90);
const STARTED: &str = "started";

/// A load in another process.
pub struct Remote {
    child: Child,
    commands: Option<ChildStdin>,
    responses: BufReader<ChildStdout>,
}

impl Remote {
    /// Starts the process and waits until records flow.
    ///
    /// # Errors
    ///
    /// Fails if the load does not start.
    pub fn start(command: &mut Command) -> Result<Self> {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context(command.get_program().to_string_lossy())?;
        let commands = child.stdin.take();
        let responses = BufReader::new(child.stdout.take().context("no pipe from the load")?);
        let mut remote = Self { child, commands, responses };
        let line = remote.read_response()?;
        if line != STARTED {
            return Err(Failure::new(line));
        }
        Ok(remote)
    }

    /// Waits until all partitions acknowledge, and returns the maximum latency since the last mark.
    ///
    /// # Errors
    ///
    /// Fails if a partition does not acknowledge in time.
    pub fn mark(&mut self) -> Result<Duration> {
        let commands = self.commands.as_mut().context("the load generator has already stopped")?;
        commands.write_all(b"mark\n")?;
        let line = self.read_response()?;
        let micros = line.parse().map_err(|_| Failure::new(line))?;
        Ok(Duration::from_micros(micros))
    }

    /// As [`Load::finish`].
    ///
    /// # Errors
    ///
    /// See [`Load::finish`].
    pub fn finish(mut self) -> Result<LoadReport> {
        self.commands = None;
        let line = self.read_response()?;
        serde_json::from_str(&line).map_err(|_| Failure::new(line))
    }

    fn read_response(&mut self) -> Result<String> {
        let mut line = String::new();
        self.responses.read_line(&mut line)?;
        Ok(line.trim_end().to_owned())
    }
}

impl Drop for Remote {
    fn drop(&mut self) {
        // The process exits after its last response.
        let _ignored = self.child.kill();
        let _ignored = self.child.wait();
    }
}

/// The child side of [`Remote`]: runs a load controlled through stdin.
///
/// # Errors
///
/// Fails if the load cannot be started or verified.
pub fn serve(options: &Options) -> Result<()> {
    let load = Load::start(options)?;
    println!("{STARTED}");
    let mut marked = Instant::now();
    for _command in std::io::stdin().lines().map_while(std::io::Result::ok) {
        match load.await_resumed(load.partitions(), Instant::now(), RESUME_TIMEOUT) {
            Ok(_) => {
                let now = Instant::now();
                println!("{}", load.longest_wait(load.partitions(), marked, now).as_micros());
                marked = now;
            }
            Err(error) => println!("{error}"),
        }
    }
    println!("{}", serde_json::to_string(&load.finish()?)?);
    Ok(())
}
