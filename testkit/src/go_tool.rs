//! Installs a Go program into the cache: from conda-forge if micromamba is available, otherwise
//! from its module.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::{cache, process, progress};

/// The linter of GitHub workflows.
pub const ACTIONLINT: GoTool = GoTool {
    name: "actionlint",
    version: "1.7.12",
    package: "github.com/rhysd/actionlint/cmd/actionlint",
};

/// Docker Compose.
pub const COMPOSE: GoTool = GoTool {
    name: "docker-compose",
    version: "5.5.1",
    package: "github.com/docker/compose/v5/cmd",
};

/// A pinned version of a program.
pub struct GoTool {
    /// The name of both the conda-forge package and its binary.
    name: &'static str,
    version: &'static str,
    /// The Go import path of the main package.
    package: &'static str,
}

impl GoTool {
    /// Returns the binary, installing it on a cache miss.
    ///
    /// # Errors
    ///
    /// Fails if there is neither micromamba nor Go, or the installation fails.
    pub fn find(&self) -> Result<PathBuf> {
        let dir = cache::get_or_create(self.name, &[self.version.as_bytes()], |dir| {
            let step = format!("install {} (once)", self.name);
            progress::step(&step, || self.install(&dir.join("prefix")))
        })?;
        Ok(dir.join("prefix/bin").join(self.name))
    }

    fn install(&self, prefix: &Path) -> Result<()> {
        let Self { name, version, package } = self;
        if process::exists("micromamba") {
            return install_from_conda(name, version, prefix);
        }
        process::require(&[("go", "micromamba or Go")])?;
        let (mut go, bin) = (Command::new("go"), prefix.join("bin"));
        process::output(go.env("GOBIN", &bin).args(["install", &format!("{package}@v{version}")]))?;
        let built = package.rsplit('/').next().unwrap_or_default();
        fs::rename(bin.join(built), bin.join(name)).context(built)
    }
}

/// Returns the `bin` directory of a conda-forge package, installing it on a cache miss.
///
/// # Errors
///
/// Fails without micromamba, or if the installation fails.
pub fn conda_binaries(name: &str, version: &str) -> Result<PathBuf> {
    let dir = cache::get_or_create(name, &[version.as_bytes()], |dir| {
        process::require(&[("micromamba", "micromamba")])?;
        let step = format!("install {name} (once)");
        progress::step(&step, || install_from_conda(name, version, &dir.join("prefix")))
    })?;
    Ok(dir.join("prefix/bin"))
}

fn install_from_conda(name: &str, version: &str, prefix: &Path) -> Result<()> {
    let mut create = Command::new("micromamba");
    create.args(["create", "--yes", "--override-channels", "--channel", "conda-forge"]);
    create.arg("--prefix").arg(prefix).arg(format!("{name}={version}"));
    process::output(&mut create).map(drop)
}
