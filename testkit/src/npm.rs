//! Installs npm packages into the cache.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::Result;
use crate::{cache, process, progress};

/// Returns the `node_modules` directory for the lock file in `sources`, cached as `name`.
///
/// # Errors
///
/// Fails if npm or a package cannot be installed.
pub fn install(name: &str, sources: &Path) -> Result<PathBuf> {
    process::require(&[("npm", "Node.js 26")])?;
    let manifest = fs::read(sources.join("package.json"))?;
    let lock = fs::read(sources.join("package-lock.json"))?;
    let dir = cache::get_or_create(name, &[&manifest, &lock], |dir| {
        fs::write(dir.join("package.json"), &manifest)?;
        fs::write(dir.join("package-lock.json"), &lock)?;
        let mut npm = Command::new("npm");
        npm.current_dir(dir).args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"]);
        let step = format!("fetch npm packages ({name})");
        progress::step(&step, || process::output(&mut npm).map(drop))
    })?;
    Ok(dir.join("node_modules"))
}
