//! Installs PyPI packages into the cache.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, process, progress};

/// Returns a directory for `PYTHONPATH` with the packages of a requirements file, cached as `name`.
///
/// # Errors
///
/// See [`install`].
pub fn cached(name: &str, requirements: &Path) -> Result<PathBuf> {
    packages::ensure(&[("python3", "python3")])?;
    let content = fs::read(requirements).context(requirements.display())?;
    let version = process::output(Command::new("python3").arg("--version"))?;
    // A virtual environment cannot be moved, so install into a plain directory.
    let dir = cache::get_or_create(name, &[&content, version.as_bytes()], |dir| {
        let step = format!("fetch Python packages ({name})");
        progress::step(&step, || install(requirements, &dir.join("site")))
    })?;
    Ok(dir.join("site"))
}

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
