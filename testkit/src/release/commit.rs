//! What a release is made of.

use std::process::Command;

use crate::error::{Context, Result};
use crate::{ensure, process, repository};

/// The commit that is checked out.
pub(super) struct Commit {
    pub(super) hash: String,
    /// When it was made, in UTC: what is made of it has the same time, whenever that was.
    pub(super) time: String,
}

impl Commit {
    /// The one that is checked out.
    pub(super) fn current() -> Result<Self> {
        let mut show = git(&["show", "--no-patch", "--format=%H %cd"]);
        show.arg("--date=format-local:%Y-%m-%dT%H:%M:%SZ").env("TZ", "UTC");
        let shown = process::output(&mut show)?;
        let (hash, time) = shown.trim().split_once(' ').context("git shows no commit")?;
        Ok(Self { hash: hash.to_owned(), time: time.to_owned() })
    }
}

/// The files below a folder that the commit has, in order.
pub(super) fn files(folder: &str) -> Result<Vec<String>> {
    let listed = process::output(&mut git(&["ls-files", "--", folder]))?;
    Ok(listed.lines().map(str::to_owned).collect())
}

/// Checks that the checkout is what its commit says.
pub fn ensure_clean() -> Result<()> {
    let changes = process::output(&mut git(&["status", "--porcelain"]))?;
    ensure!(
        changes.is_empty(),
        "a release is made of a commit. Commit these changes first, or take them back:\n{changes}"
    );
    Ok(())
}

fn git(arguments: &[&str]) -> Command {
    let mut git = Command::new("git");
    git.current_dir(repository()).args(arguments);
    git
}
