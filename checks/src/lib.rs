//! Reads the repository's own files, for the checks in `tests/` and for the test harness. The
//! library has no dependencies, so that the checks compile in seconds.

pub mod manual;

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

/// The repository root, from `CARGO_MANIFEST_DIR` at run time, or else at build time. The two
/// differ if the checkout has moved.
pub fn repository() -> &'static Path {
    static ROOT: OnceLock<PathBuf> = OnceLock::new();
    ROOT.get_or_init(|| {
        let running = std::env::var_os("CARGO_MANIFEST_DIR");
        let dir = PathBuf::from(running.unwrap_or_else(|| env!("CARGO_MANIFEST_DIR").into()));
        dir.parent().map(Path::to_path_buf).unwrap_or(dir)
    })
}

/// The files that match a git pathspec, including untracked ones, relative to the repository.
///
/// # Errors
///
/// Fails outside a git clone, or if no file matches.
pub fn files(pathspec: &str) -> io::Result<Vec<String>> {
    let mut git = Command::new("git");
    git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard", pathspec]);
    let output = git.current_dir(repository()).output()?;
    let listed = String::from_utf8_lossy(&output.stdout);
    let present = listed.split('\0').filter(|file| repository().join(file).is_file());
    let files: Vec<String> = present.map(str::to_owned).collect();
    if !output.status.success() || files.is_empty() {
        let cause = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("git lists no file for {pathspec}\n{cause}")));
    }
    Ok(files)
}
