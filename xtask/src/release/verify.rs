//! A release is tried before anybody gets it: installed from nothing but its files, used and
//! removed. Then the first release is upgraded to it. Who wants no files can have cargo install the
//! same programs from the sources.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::error::Result;
use barnabas_testkit::progress::step;
use barnabas_testkit::release::VERSION;
use barnabas_testkit::test_cluster::{self, binaries};
use barnabas_testkit::{artifacts, ensure, process, repository};

use super::emulation;

/// Commands of this program that take the files of `BARNABAS_RELEASE`.
const COMMANDS: [&[&str]; 2] = [&["scenarios", "release-install"], &["upgrade"]];

/// Checks that this machine can do it.
///
/// # Errors
/// When this process is not root's, or Go is missing.
pub(crate) fn check() -> Result<()> {
    test_cluster::ensure_root()?;
    binaries::check()
}

/// Tries the release in a folder, on test beds.
///
/// # Errors
/// When something does not work: what it is was printed.
pub(crate) fn run(folder: &Path) -> Result<()> {
    step("install broker and command line with cargo", install_from_sources)?;
    emulation::run(folder)?;
    for arguments in COMMANDS {
        // This very program, also when its file was replaced.
        let mut own = Command::new(format!("/proc/{}/exe", std::process::id()));
        process::run(own.args(arguments).env("BARNABAS_RELEASE", folder))?;
    }
    Ok(())
}

/// As docs/releases.md says, from the repository and from the checkout. The checkout comes last:
/// from a repository, cargo moves the programs out of the folder where the next build expects them.
fn install_from_sources() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let [repository_root, checkout_root] =
        ["repository", "checkout"].map(|name| temporary.path().join(name));
    let address = format!("file://{}", repository().display());
    let packages = ["--git", &address, "barnabas-broker", "barnabas-cli"];
    artifacts::install(&repository_root, &packages)?;
    for folder in ["broker", "cli"] {
        artifacts::install(&checkout_root, &["--path", folder])?;
    }
    for root in [repository_root, checkout_root] {
        for name in ["barnabas-broker", "barnabas"] {
            let program = root.join("bin").join(name);
            let printed = process::output(Command::new(program).arg("--version"))?;
            ensure!(printed == format!("{name} {VERSION}\n"), "{name} says it is {printed:?}");
        }
    }
    Ok(())
}
