//! checkov, which holds what runs in Kubernetes to the usual rules of hardening.

use std::fs;
use std::process::Command;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, pip, process, progress};

const REQUIREMENT: &str = "checkov==3.4.5";

/// The check of the objects that `.checkov.yaml` names, or of those in a file that is given with
/// `-f`. It asks nobody on the internet.
///
/// # Errors
/// When checkov is not in the cache and cannot be fetched.
pub fn check() -> Result<Command> {
    packages::ensure(&[("python3", "python3")])?;
    // Parts of its packages are compiled for one version of Python.
    let python = process::output(Command::new("python3").arg("--version"))?;
    let made_from = [REQUIREMENT.as_bytes(), python.as_bytes()];
    let folder = cache::folder("checkov", &made_from, |folder| {
        progress::step("fetch checkov (once, minutes)", || {
            let requirements = folder.join("requirements.txt");
            fs::write(&requirements, REQUIREMENT).context(requirements.display())?;
            pip::install(&requirements, folder)
        })
    })?;
    let mut checkov = Command::new("python3");
    checkov
        .current_dir(crate::repository())
        .arg(folder.join("bin/checkov"))
        .env("PYTHONPATH", &folder)
        .env("CKV_SKIP_PACKAGE_UPDATE_CHECK", "true");
    Ok(checkov)
}
