//! Installs PyPI packages into the cache.

use std::path::Path;
use std::process::Command;

use crate::error::Result;
use crate::process;
use crate::test_cluster::packages;

/// Installs a requirements file into a directory, with executables in its `bin`.
///
/// # Errors
///
/// Fails if pip or a package cannot be installed.
pub fn install(requirements: &Path, dir: &Path) -> Result<()> {
    packages::ensure(&[("python3", "python3")])?;
    if process::output(Command::new("python3").args(["-m", "pip", "--version"])).is_err() {
        packages::ensure(&[("pip3", "python3-pip")])?;
    }
    let mut pip = Command::new("python3");
    pip.args(["-m", "pip", "install", "-q", "--disable-pip-version-check"])
        .args(["--root-user-action", "ignore", "--target"])
        .arg(dir)
        .arg("-r")
        .arg(requirements);
    process::output(&mut pip).map(|_| ())
}
