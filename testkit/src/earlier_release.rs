//! The release to upgrade from, built once from git history and cached.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::artifacts::{self, Binaries};
use crate::error::{Context, Result};
use crate::{cache, process, progress};

/// The commit of release 0.5.0.
const COMMIT: &str = "1e801af5016555f05472ee098d66c66af2257bc6";
/// The `--release-version` with which that release formats a cluster at format level 0.
pub const FORMAT_0_RELEASE: &str = "4.3";
/// The binaries of a release, which are named like their packages.
const PROGRAMS: [&str; 2] = ["barnabas-broker", "barnabas-operator"];
/// The directory of the release's source tree.
const SOURCES: &str = "sources";
const TOOLCHAIN: &str = "rust-toolchain.toml";
/// Directories of manifests that the release accepted.
const MANIFESTS: [&str; 2] = ["crds/tests/good", "manifests/samples"];

/// The binaries and sources of an earlier release.
#[derive(Debug)]
pub struct EarlierRelease {
    dir: PathBuf,
}

impl EarlierRelease {
    /// Finds the release in the cache, or builds it.
    ///
    /// # Errors
    ///
    /// Fails if the commit is missing or the build fails.
    pub fn build() -> Result<Self> {
        let dir = cache::get_or_create("release", &[COMMIT.as_bytes()], |dir| {
            progress::step("build release 0.5.0 (once, many minutes)", || build_commit(dir))
        })?;
        Ok(Self { dir })
    }

    /// The release's broker and operator.
    pub fn binaries(&self) -> Binaries {
        let [broker, operator] = PROGRAMS.map(|name| self.dir.join(name));
        Binaries { broker, operator }
    }

    /// The directory of the operator's Helm chart in this release.
    pub fn chart(&self) -> PathBuf {
        self.dir.join(SOURCES).join("charts/barnabas-operator")
    }

    /// The manifests that the release accepted.
    ///
    /// # Errors
    ///
    /// Fails if the cache entry cannot be read.
    pub fn manifests(&self) -> Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for dir in MANIFESTS {
            let dir = self.dir.join(SOURCES).join(dir);
            for entry in fs::read_dir(&dir).context(dir.display())? {
                files.push(entry?.path());
            }
        }
        files.sort();
        Ok(files)
    }
}

fn build_commit(dir: &Path) -> Result<()> {
    let (sources, archive) = (dir.join(SOURCES), dir.join("sources.tar"));
    let mut git = Command::new("git");
    git.current_dir(crate::repository()).args(["archive", "--output"]).arg(&archive).arg(COMMIT);
    process::output(&mut git)
        .context(format!("commit {COMMIT} is missing: run `git fetch --unshallow`"))?;
    let mut files = tar::Archive::new(File::open(&archive)?);
    // With commit timestamps, cargo would consider the previously built release up to date.
    files.set_preserve_mtime(false);
    files.unpack(&sources)?;
    fs::remove_file(&archive)?;
    // Only this checkout's compiler is known to be installed.
    fs::copy(crate::repository().join(TOOLCHAIN), sources.join(TOOLCHAIN))?;
    let built = artifacts::build_source_tree(&sources, &PROGRAMS)?;
    for name in PROGRAMS {
        fs::copy(built.join(name), dir.join(name)).context(name)?;
    }
    Ok(())
}
