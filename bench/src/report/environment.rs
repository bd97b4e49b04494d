//! The machine and the software of a run.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::{process, repository};
use serde::{Deserialize, Serialize};

use super::Disk;

const UNKNOWN: &str = "unknown";

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Environment {
    pub date: String,
    /// The commit of the measured binary.
    pub commit: String,
    pub cpu: String,
    pub cores: usize,
    pub memory: String,
    pub kernel: String,
    pub cgroup_version: u8,
    pub java: String,
    /// `/proc/loadavg` before the run.
    pub load_average: String,
    /// Absent in results from before acknowledgements were durable, or if the probe failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub disk: Option<Disk>,
}

impl Environment {
    pub(crate) fn detect() -> Self {
        let is_v2 = Path::new("/sys/fs/cgroup/cgroup.controllers").exists();
        // Publishing one case changes the documentation, which must not mark the next as dirty.
        let changes = first_line("git", &["status", "-s", "broker", "bench/src", "Cargo.lock"]);
        let suffix = if changes == UNKNOWN { "" } else { "-dirty" };
        Self {
            date: first_line("date", &["-u", "+%F"]),
            commit: first_line("git", &["describe", "--always"]) + suffix,
            cpu: field("/proc/cpuinfo", "model name"),
            cores: std::thread::available_parallelism().map_or(0, usize::from),
            memory: field("/proc/meminfo", "MemTotal"),
            kernel: first_line("uname", &["-sr"]),
            cgroup_version: if is_v2 { 2 } else { 1 },
            java: first_line("java", &["--version"]),
            load_average: field("/proc/loadavg", ""),
            disk: None,
        }
    }
}

fn first_line(program: &str, arguments: &[&str]) -> String {
    let output = process::output(Command::new(program).args(arguments).current_dir(repository()));
    output.unwrap_or_default().lines().next().unwrap_or(UNKNOWN).to_owned()
}

fn field(file: &str, name: &str) -> String {
    let text = std::fs::read_to_string(file).unwrap_or_default();
    let value = text.lines().find_map(|line| line.strip_prefix(name)).unwrap_or(UNKNOWN);
    value.trim_start_matches([':', ' ', '\t']).to_owned()
}
