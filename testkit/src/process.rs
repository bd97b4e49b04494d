//! Other people's programs: run one to its end, or start one that stays.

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

/// How much of a failed program's output is repeated in the failure.
const TAIL_BYTES: usize = 4096;
/// How long SIGSTOP may take. A thread that waits for a disk stops when the disk has answered.
const STOP_MAX: Duration = Duration::from_secs(120);

/// Runs a program to its end and returns what it printed.
///
/// # Errors
/// When it cannot be started or ends with another status than 0; the failure holds the end of its
/// output.
pub fn output(command: &mut Command) -> Result<String> {
    let shown = shown(command);
    let output = command.stdin(Stdio::null()).output().context(&shown)?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        return Ok(text);
    }
    let all = format!("{text}{}", String::from_utf8_lossy(&output.stderr));
    Err(Failure::new(format!("{shown}: {}\n{}", output.status, tail(&all))))
}

/// Runs a program to its end, feeding it `input`, and returns what it printed.
///
/// # Errors
/// As [`output`].
pub fn output_with_input(command: &mut Command, input: &[u8]) -> Result<String> {
    let shown = shown(command);
    let mut child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .context(&shown)?;
    let mut stdin = child.stdin.take().context("no pipe to the program")?;
    let input = input.to_vec();
    let writer = std::thread::spawn(move || stdin.write_all(&input));
    let output = child.wait_with_output().context(&shown)?;
    let written = writer.join().map_err(|_| Failure::new("the writing thread panicked"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if output.status.success() {
        written.context(&shown)?;
        return Ok(text);
    }
    let all = format!("{text}{}", String::from_utf8_lossy(&output.stderr));
    Err(Failure::new(format!("{shown}: {}\n{}", output.status, tail(&all))))
}

/// Writes a script that runs a program in its own place, with the arguments that the script gets.
/// `first` is a line of a shell that comes before, or empty.
///
/// # Errors
/// When the file cannot be written.
pub fn write_starter(
    script: &Path,
    first: &str,
    program: impl IntoIterator<Item = String>,
) -> Result<()> {
    let words = program.into_iter().map(|word| format!("'{}'", word.replace('\'', r"'\''")));
    let words: Vec<String> = words.collect();
    // Another process writes the program: no file can be run that a process still has open for
    // writing, and one that another thread starts right now has all files of this one.
    let mut draft = NamedTempFile::new().context(script.display())?;
    let text = format!("#!/bin/sh\n{first}\nexec {} \"$@\"\n", words.join(" "));
    draft.write_all(text.as_bytes()).context(script.display())?;
    let mut install = Command::new("install");
    install.args(["-m", "755"]).arg(draft.path()).arg(script);
    run(&mut install).context(script.display())
}

/// Runs a program to its end; what it prints goes to our own output.
///
/// # Errors
/// When it cannot be started or ends with another status than 0.
pub fn run(command: &mut Command) -> Result<()> {
    let shown = shown(command);
    let status = command.stdin(Stdio::null()).status().context(&shown)?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::new(format!("{shown}: {status}")))
}

/// Runs a program to its end and hands each line of its error output to `see`.
///
/// # Errors
/// As [`output`].
pub fn watch(command: &mut Command, mut see: impl FnMut(&str)) -> Result<()> {
    let shown = shown(command);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().context(&shown)?;
    let mut all = String::new();
    let errors = child.stderr.take().context("no pipe from the program")?;
    for line in BufReader::new(errors).lines().map_while(std::io::Result::ok) {
        see(&line);
        all.extend([line.as_str(), "\n"]);
    }
    let status = child.wait()?;
    if status.success() {
        return Ok(());
    }
    Err(Failure::new(format!("{shown}: {status}\n{}", tail(&all))))
}

/// Is there a program of this name on the path?
pub fn exists(name: &str) -> bool {
    find(name).is_some()
}

/// Where the program of this name is.
pub fn find(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let system = ["/usr/sbin", "/sbin", "/usr/local/sbin"];
    std::env::split_paths(&path)
        .chain(system.iter().map(Into::into))
        .map(|folder| folder.join(name))
        .find(|path| path.is_file())
}

/// Checks for programs that nothing here installs, each with what brings it.
///
/// # Errors
/// When one is not on the path.
pub fn require(programs: &[(&str, &str)]) -> Result<()> {
    for (name, what) in programs {
        if !exists(name) {
            return Err(Failure::new(format!("{name} is not on the path: install {what}")));
        }
    }
    Ok(())
}

/// A process that ends with its owner.
pub struct Running(pub Child);

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended by itself in the meantime: that is what is wanted.
        let _ended = self.0.kill();
        let _ended = self.0.wait();
    }
}

/// A process that stays after the command that started it. Its start time guards against a process
/// id that was given to somebody else.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Daemon {
    /// What it is called in `status`, and the name of its log.
    pub name: String,
    /// Its process id.
    pub pid: u32,
    /// Field 22 of `/proc/PID/stat`: clock ticks after boot.
    pub started: u64,
}

impl Daemon {
    /// Starts `command` in its own process group with its output in `logs/NAME.log`.
    ///
    /// # Errors
    /// When the log cannot be opened or the program not started.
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
        let started = start_time(pid).context(format!("{name} ended at once"))?;
        Ok(Self { name: name.to_owned(), pid, started })
    }

    /// Is this very process still running?
    pub fn is_alive(&self) -> bool {
        start_time(self.pid) == Some(self.started) && !is_zombie(self.pid)
    }

    /// Sends a signal, if it is still this very process.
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
        self.context(shown(command))
    }
}

/// Sends a signal to a process that is known to be ours.
pub fn signal_process(pid: u32, signal: rustix::process::Signal) {
    let pid = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw);
    if let Some(pid) = pid {
        // It may have ended by itself in the meantime: that is what is wanted.
        let _ended = rustix::process::kill_process(pid, signal);
    }
}

/// Sends SIGSTOP to a process that is known to be ours, and waits until it has stopped or ended.
/// The kernel hands the signal to one thread: the others go on until that one gets a processor.
///
/// # Errors
/// When it goes on.
pub fn stop_process(pid: u32) -> Result<()> {
    signal_process(pid, rustix::process::Signal::STOP);
    let begun = Instant::now();
    while has_live_thread(pid) {
        ensure!(begun.elapsed() < STOP_MAX, "process {pid} goes on after SIGSTOP");
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

fn has_live_thread(pid: u32) -> bool {
    let threads = std::fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    let ids = threads.filter_map(|thread| thread.file_name().to_str()?.parse().ok());
    let mut states = ids.filter_map(|id| stat_fields(id)?.into_iter().next());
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
    stat_fields(pid).is_none_or(|fields| fields.first().is_some_and(|state| state == "Z"))
}

/// The fields of `/proc/PID/stat` from the third (the state) on.
fn stat_fields(pid: u32) -> Option<Vec<String>> {
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    let (_, fields) = stat.rsplit_once(')')?;
    Some(fields.split_whitespace().map(str::to_owned).collect())
}

fn shown(command: &Command) -> String {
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
    fn a_process_has_stopped_when_the_call_returns() {
        let process = Running(Command::new("sleep").arg("600").spawn().unwrap());
        let pid = process.0.id();
        for _ in 0..20 {
            stop_process(pid).unwrap();
            assert_eq!(stat_fields(pid).unwrap()[0], "T");
            signal_process(pid, rustix::process::Signal::CONT);
        }
    }

    #[test]
    fn nobody_waits_for_a_process_that_has_ended() {
        let mut process = Running(Command::new("sleep").arg("600").spawn().unwrap());
        process.0.kill().unwrap();
        assert!(stop_process(process.0.id()).is_ok());
    }
}
