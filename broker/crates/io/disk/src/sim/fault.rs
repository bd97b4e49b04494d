//! Fault injection.

use std::io;
use std::path::Path;

/// A rule that makes matching operations fail.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The operation, as named in [`crate::DiskError`]: `write`, `sync`, `read`, `open`, …
    pub operation: &'static str,
    /// A substring of the path. An empty string matches every path.
    pub path: &'static str,
    /// The number of matching operations that succeed first.
    pub after: u64,
    /// The number of operations that then fail.
    pub times: u64,
    /// The error to return.
    pub kind: FaultKind,
}

/// The injected operating system error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// No space left on the device.
    Full,
    /// Input/output error.
    Io,
}

impl Fault {
    pub(super) fn trigger(&mut self, operation: &str, path: &Path) -> Option<io::Error> {
        if operation != self.operation || !path.to_string_lossy().contains(self.path) {
            return None;
        }
        if self.after > 0 {
            self.after -= 1;
            return None;
        }
        self.times = self.times.checked_sub(1)?;
        Some(match self.kind {
            FaultKind::Full => io::ErrorKind::StorageFull.into(),
            FaultKind::Io => io::Error::other("input/output error"),
        })
    }
}
