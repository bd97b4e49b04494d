//! Runs checkov, which checks Kubernetes manifests against common hardening rules.

use std::fs;
use std::process::Command;

use crate::error::{Context, Result};
use crate::{cache, pip, process, progress};

const REQUIREMENT: &str = "checkov==3.4.5";

/// Returns an offline checkov command for the files in `.checkov.yaml`, or one added with `-f`.
///
/// # Errors
///
/// Fails if checkov is not in the cache and cannot be fetched.
pub fn check() -> Result<Command> {
    // Some packages are compiled for a specific Python version.
    let python = process::output(Command::new("python3").arg("--version"))?;
    let inputs = [REQUIREMENT.as_bytes(), python.as_bytes()];
    let dir = cache::get_or_create("checkov", &inputs, |dir| {
        progress::step("fetch checkov (once, minutes)", || {
            let requirements = dir.join("requirements.txt");
            fs::write(&requirements, REQUIREMENT).context(requirements.display())?;
            pip::install(&requirements, dir)
        })
    })?;
    let mut checkov = Command::new("python3");
    checkov
        .current_dir(crate::repository())
        .arg(dir.join("bin/checkov"))
        .env("PYTHONPATH", &dir)
        .env("CKV_SKIP_PACKAGE_UPDATE_CHECK", "true");
    Ok(checkov)
}
