//! Installs PyPI packages into the cache.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::{cache, process, progress, repository};

/// Returns a directory for `PYTHONPATH` with the packages of a requirements file, cached as `name`.
///
/// # Errors
///
/// See [`install`].
pub fn cached(name: &str, requirements: &Path) -> Result<PathBuf> {
    let content = fs::read(requirements).context(requirements.display())?;
    let version = process::output(python_for(requirements)?.arg("--version"))?;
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
/// Fails if Python is missing or a package cannot be installed.
pub fn install(requirements: &Path, dir: &Path) -> Result<()> {
    let mut pip = python_for(requirements)?;
    pip.args(["-m", "pip", "install", "-q", "--disable-pip-version-check"])
        .args(["--root-user-action", "ignore", "--target"])
        .arg(dir)
        .arg("-r")
        .arg(requirements);
    process::output(&mut pip).map(|_| ())
}

/// The Python of the `.python-version` that applies to the requirements.
fn python_for(requirements: &Path) -> Result<Command> {
    process::require(&[("python3", "Python 3.15")])?;
    let dir = requirements.parent().filter(|dir| dir.starts_with(repository()));
    let mut python = Command::new("python3");
    python.current_dir(dir.unwrap_or(repository()));
    Ok(python)
}
