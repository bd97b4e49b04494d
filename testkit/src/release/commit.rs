//! The git commit that a release is built from.

use std::process::Command;

use crate::error::{Context, Result};
use crate::{ensure, process, repository};

/// The commit that is checked out.
pub(super) struct Commit {
    pub(super) hash: String,
    /// The commit time in UTC, used as the artifacts' timestamp for reproducibility.
    pub(super) time: String,
}

impl Commit {
    pub(super) fn current() -> Result<Self> {
        let mut show = git(&["show", "--no-patch", "--format=%H %cd"]);
        show.arg("--date=format-local:%Y-%m-%dT%H:%M:%SZ").env("TZ", "UTC");
        let shown = process::output(&mut show)?;
        let (hash, time) = shown.trim().split_once(' ').context("git shows no commit")?;
        Ok(Self { hash: hash.to_owned(), time: time.to_owned() })
    }
}

/// The tracked files under a directory, sorted.
pub(super) fn files(dir: &str) -> Result<Vec<String>> {
    let listed = process::output(&mut git(&["ls-files", "--", dir]))?;
    Ok(listed.lines().map(str::to_owned).collect())
}

/// Checks that the working tree is clean.
pub fn ensure_clean() -> Result<()> {
    let changes = process::output(&mut git(&["status", "--porcelain"]))?;
    ensure!(
        changes.is_empty(),
        "a release requires a clean working tree. Commit or revert these changes:\n{changes}"
    );
    Ok(())
}

fn git(arguments: &[&str]) -> Command {
    let mut git = Command::new("git");
    git.current_dir(repository()).args(arguments);
    git
}
