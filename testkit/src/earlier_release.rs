//! Earlier releases to upgrade from, built once from git history and cached.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::artifacts::{self, Binaries};
use crate::error::{Context, Result};
use crate::{cache, process, progress};

/// The commit of release 0.1.0.
pub const V0_1_0: &str = "c0544891e4f86477130f96183547974ec6920500";
/// The commit of release 0.2.0.
pub const V0_2_0: &str = "52bb32eba238251ec10320d81f4d1fa125578438";
/// The programs of a release, which are named like their packages.
const PROGRAMS: [&str; 2] = ["barnabas-broker", "barnabas-operator"];
/// The folder with its files as git has them.
const SOURCES: &str = "sources";
/// Its folders with manifests that it accepted.
const MANIFESTS: [&str; 2] = ["crds/tests/good", "manifests/samples"];

/// The programs and sources of an earlier release.
#[derive(Debug)]
pub struct EarlierRelease {
    folder: PathBuf,
}

impl EarlierRelease {
    /// Finds the release of `commit` in the cache, or builds it.
    ///
    /// # Errors
    /// When git does not have it, or the build fails.
    pub fn build(commit: &str) -> Result<Self> {
        let folder = cache::folder("release", &[commit.as_bytes()], |folder| {
            let what = format!("build the release {commit:.7} (once, many minutes)");
            progress::step(&what, || make(commit, folder))
        })?;
        Ok(Self { folder })
    }

    /// Its broker and its operator.
    pub fn binaries(&self) -> Binaries {
        let [broker, operator] = PROGRAMS.map(|name| self.folder.join(name));
        Binaries { broker, operator }
    }

    /// The folder of the operator's Helm chart in this release.
    pub fn chart(&self) -> PathBuf {
        self.folder.join(SOURCES).join("charts/barnabas-operator")
    }

    /// Files with manifests that it accepted.
    ///
    /// # Errors
    /// When somebody has changed the cache.
    pub fn manifests(&self) -> Result<Vec<PathBuf>> {
        let mut files = Vec::new();
        for folder in MANIFESTS {
            let folder = self.folder.join(SOURCES).join(folder);
            for entry in fs::read_dir(&folder).context(folder.display())? {
                files.push(entry?.path());
            }
        }
        files.sort();
        Ok(files)
    }
}

fn make(commit: &str, folder: &Path) -> Result<()> {
    let (sources, archive) = (folder.join(SOURCES), folder.join("sources.tar"));
    let mut git = Command::new("git");
    git.current_dir(crate::repository()).args(["archive", "--output"]).arg(&archive).arg(commit);
    process::output(&mut git)
        .context(format!("commit {commit} is missing: run `git fetch --unshallow`"))?;
    let mut files = tar::Archive::new(File::open(&archive)?);
    // Cargo would take files with the commit's time for those of the release that it built last.
    files.set_preserve_mtime(false);
    files.unpack(&sources)?;
    fs::remove_file(&archive)?;
    let built = artifacts::build_elsewhere(&sources, &PROGRAMS)?;
    for name in PROGRAMS {
        fs::copy(built.join(name), folder.join(name)).context(name)?;
    }
    Ok(())
}
