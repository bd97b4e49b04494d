//! Packages from PyPI, in folders of the cache.

use std::path::Path;
use std::process::Command;

use crate::error::Result;
use crate::process;
use crate::test_cluster::packages;

/// Installs what a requirements file names into a folder, its programs into `bin` there.
///
/// # Errors
/// When pip cannot be installed, or cannot fetch them.
pub fn install(requirements: &Path, folder: &Path) -> Result<()> {
    packages::ensure(&[("python3", "python3")])?;
    if process::output(Command::new("python3").args(["-m", "pip", "--version"])).is_err() {
        packages::ensure(&[("pip3", "python3-pip")])?;
    }
    let mut pip = Command::new("python3");
    pip.args(["-m", "pip", "install", "-q", "--disable-pip-version-check"])
        .args(["--root-user-action", "ignore", "--target"])
        .arg(folder)
        .arg("-r")
        .arg(requirements);
    process::output(&mut pip).map(|_| ())
}
