//! The scheduler's view of a thread, from `/proc`.

use std::fs;

/// A thread of this process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct OsThread(u32);

impl OsThread {
    /// `None` without `/proc`.
    pub(super) fn current() -> Option<Self> {
        thread_local! {
            static ID: Option<u32> = fs::read_link("/proc/thread-self")
                .ok()
                .and_then(|path| path.file_name()?.to_str()?.parse().ok());
        }
        ID.with(|id| id.map(Self))
    }

    /// Whether the thread runs or waits for a CPU, which includes throttling by its cgroup.
    pub(super) fn is_runnable(self) -> bool {
        self.status("State:").is_some_and(|state| state.starts_with('R'))
    }

    /// The rest of the status line that starts with `label`.
    pub(super) fn status(self, label: &str) -> Option<String> {
        let status = fs::read_to_string(format!("/proc/self/task/{}/status", self.0)).ok()?;
        status.lines().find_map(|line| line.strip_prefix(label)).map(|rest| rest.trim().to_owned())
    }
}
