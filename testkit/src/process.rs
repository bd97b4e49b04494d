//! Runs external commands and manages background processes.

use std::fs::{File, OpenOptions};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;

use crate::ensure;
use crate::error::{Context, Failure, Result};

/// The amount of a failed command's output to include in the error.
const TAIL_BYTES: usize = 4096;
/// Timeout for SIGSTOP to take effect. A thread blocked on disk I/O stops only after it completes.
const STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs a command and returns its stdout.
///
/// # Errors
///
/// Fails if the command cannot start or exits nonzero. The error includes the tail of its output.
pub fn output(command: &mut Command) -> Result<String> {
    let command_text = command_text(command);
    let output = command.stdin(Stdio::null()).output().context(&command_text)?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(text);
    }
    let all = format!("{text}{}", String::from_utf8_lossy(&output.stderr));
    Err(Failure::new(format!("{command_text}: {}\n{}", output.status, tail(&all))))
}

/// Like [`output`], with `input` on stdin.
///
/// # Errors
///
/// See [`output`].
pub fn output_with_input(command: &mut Command, input: &[u8]) -> Result<String> {
    let command_text = command_text(command);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context(&command_text)?;
    let mut stdin = child.stdin.take().context("no pipe to the program")?;
    let input = input.to_vec();
    let writer = std::thread::spawn(move || stdin.write_all(&input));
    let output = child.wait_with_output().context(&command_text)?;
    let written = writer.join().map_err(|_| Failure::new("the writing thread panicked"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        written.context(&command_text)?;
        return Ok(text);
    }
    let all = format!("{text}{}", String::from_utf8_lossy(&output.stderr));
    Err(Failure::new(format!("{command_text}: {}\n{}", output.status, tail(&all))))
}

/// Writes a wrapper script that runs the shell line `first`, which may be empty, and then execs
/// `program` with the script's arguments.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn write_wrapper(
    script: &Path,
    first: &str,
    program: impl IntoIterator<Item = String>,
) -> Result<()> {
    let words = program.into_iter().map(|word| format!("'{}'", word.replace('\'', r"'\''")));
    let words: Vec<String> = words.collect();
    // Let `install` write the executable, to avoid ETXTBSY: a child forked concurrently by another
    // thread would inherit this process's writable descriptor.
    let mut draft = NamedTempFile::new().context(script.display())?;
    let text = format!("#!/bin/sh\n{first}\nexec {} \"$@\"\n", words.join(" "));
    draft.write_all(text.as_bytes()).context(script.display())?;
    let mut install = Command::new("install");
    install.args(["-m", "755"]).arg(draft.path()).arg(script);
    run(&mut install).context(script.display())
}

/// Runs a command with inherited stdout and stderr.
///
/// # Errors
///
/// Fails if the command cannot start or exits nonzero.
pub fn run(command: &mut Command) -> Result<()> {
    let command_text = command_text(command);
    let status = command.stdin(Stdio::null()).status().context(&command_text)?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::new(format!("{command_text}: {status}")))
}

/// Runs a command and passes each line of its stderr to `on_line`.
///
/// # Errors
///
/// See [`output`].
pub fn watch(command: &mut Command, mut on_line: impl FnMut(&str)) -> Result<()> {
    let command_text = command_text(command);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().context(&command_text)?;
    let mut all = String::new();
    let errors = child.stderr.take().context("no pipe from the program")?;
    for line in BufReader::new(errors).lines().map_while(std::io::Result::ok) {
        on_line(&line);
        all.extend([line.as_str(), "\n"]);
    }
    let status = child.wait()?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::new(format!("{command_text}: {status}\n{}", tail(&all))))
}

/// Whether [`find`] locates this executable.
pub fn exists(name: &str) -> bool {
    find(name).is_some()
}

/// Searches `PATH` and the `sbin` directories for an executable.
pub fn find(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let system = ["/usr/sbin", "/sbin", "/usr/local/sbin"];
    std::env::split_paths(&path)
        .chain(system.iter().map(Into::into))
        .map(|dir| dir.join(name))
        .find(|path| path.is_file())
}

/// Checks for prerequisites that are not installed automatically, given as `(executable, package)`.
///
/// # Errors
///
/// Fails if an executable is missing.
pub fn require(programs: &[(&str, &str)]) -> Result<()> {
    for (name, what) in programs {
        if !exists(name) {
            return Err(Failure::new(format!("{name} is not on the path: install {what}")));
        }
    }
    Ok(())
}

/// A child process that is killed on drop.
pub struct ChildGuard(pub Child);

impl Drop for ChildGuard {
    fn drop(&mut self) {
        // The process may have exited already.
        let _ignored = self.0.kill();
        let _ignored = self.0.wait();
    }
}

/// A process that outlives its parent. The start time guards against PID reuse.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Daemon {
    /// The name used in `status` and for the log file.
    pub name: String,
    /// The process ID.
    pub pid: u32,
    /// Field 22 of `/proc/PID/stat`: clock ticks after boot.
    pub started: u64,
}

impl Daemon {
    /// Starts `command` in its own process group with its output in `logs/NAME.log`.
    ///
    /// # Errors
    ///
    /// Fails if the log cannot be opened or the binary not started.
    pub fn start(name: &str, command: &mut Command, logs: &Path) -> Result<Self> {
        let log = log_file(logs, name)?;
        let child = command
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
            .with_program(command)?;
        let pid = child.id();
        let started = start_time(pid).context(format!("{name} exited immediately"))?;
        Ok(Self { name: name.to_owned(), pid, started })
    }

    /// Whether the process is still running.
    pub fn is_alive(&self) -> bool {
        start_time(self.pid) == Some(self.started) && !is_zombie(self.pid)
    }

    /// Sends a signal if the process is still running.
    pub fn signal(&self, signal: rustix::process::Signal) {
        if self.is_alive() {
            signal_process(self.pid, signal);
        }
    }
}

trait WithProgram<T> {
    fn with_program(self, command: &Command) -> Result<T>;
}

impl<T> WithProgram<T> for std::io::Result<T> {
    fn with_program(self, command: &Command) -> Result<T> {
        self.context(command_text(command))
    }
}

/// Sends a signal to a process that the harness owns.
pub fn signal_process(pid: u32, signal: rustix::process::Signal) {
    let pid = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw);
    if let Some(pid) = pid {
        // The process may have exited already.
        let _ignored = rustix::process::kill_process(pid, signal);
    }
}

/// Sends SIGSTOP to a process that the harness owns, and waits until it stops or exits. The kernel
/// delivers the signal to one thread, and the others run until that thread is scheduled.
///
/// # Errors
///
/// Fails if the process keeps running.
pub fn stop_process(pid: u32) -> Result<()> {
    signal_process(pid, rustix::process::Signal::STOP);
    let started_at = Instant::now();
    while has_live_thread(pid) {
        ensure!(
            started_at.elapsed() < STOP_TIMEOUT,
            "process {pid} is still running after SIGSTOP"
        );
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

/// Whether a process is running or in uninterruptible sleep.
#[must_use]
pub fn is_busy(pid: u32) -> bool {
    state(pid).is_some_and(|state| ["R", "D"].contains(&state.as_str()))
}

fn has_live_thread(pid: u32) -> bool {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let ids = threads.filter_map(|thread| thread.file_name().to_str()?.parse().ok());
    let mut states = ids.filter_map(state);
    // Running, sleeping, or waiting for a disk.
    states.any(|state| ["R", "S", "D"].contains(&state.as_str()))
}

fn log_file(logs: &Path, name: &str) -> Result<File> {
    std::fs::create_dir_all(logs)?;
    let path = logs.join(format!("{name}.log"));
    OpenOptions::new().create(true).append(true).open(&path).context(path.display())
}

fn start_time(pid: u32) -> Option<u64> {
    stat_fields(pid)?.get(19)?.parse().ok()
}

fn is_zombie(pid: u32) -> bool {
    state(pid).is_none_or(|state| state == "Z")
}

fn state(pid: u32) -> Option<String> {
    stat_fields(pid)?.into_iter().next()
}

/// The fields of `/proc/PID/stat` from the third (the state) on.
fn stat_fields(pid: u32) -> Option<Vec<String>> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, fields) = stat.rsplit_once(')')?;
    Some(fields.split_whitespace().map(str::to_owned).collect())
}

fn command_text(command: &Command) -> String {
    let mut words = vec![command.get_program().to_string_lossy().into_owned()];
    words.extend(command.get_args().map(|arg| arg.to_string_lossy().into_owned()));
    let mut line = words.join(" ");
    if line.len() > 200 {
        let end = (0..=200).rev().find(|at| line.is_char_boundary(*at)).unwrap_or(0);
        line.truncate(end);
        line.push('…');
    }
    line
}

fn tail(text: &str) -> &str {
    let start = text.len().saturating_sub(TAIL_BYTES);
    let start = (start..text.len()).find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    text[start..].trim_end()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stop_waits_until_process_is_suspended() {
        let process = ChildGuard(Command::new("sleep").arg("600").spawn().unwrap());
        let pid = process.0.id();
        for _ in 0..20 {
            stop_process(pid).unwrap();
            assert_eq!(stat_fields(pid).unwrap()[0], "T");
            signal_process(pid, rustix::process::Signal::CONT);
        }
    }

    #[test]
    fn stop_succeeds_for_exited_process() {
        let mut process = ChildGuard(Command::new("sleep").arg("600").spawn().unwrap());
        process.0.kill().unwrap();
        assert!(stop_process(process.0.id()).is_ok());
    }
}
