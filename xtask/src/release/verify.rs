//! Verifies a release before publication: installs it from its artifacts, exercises and uninstalls
//! it, and tests upgrades to it. Also tests the builds from source that qualification leaves out.

use std::path::Path;
use std::process::Command;

use barnabas_testkit::artifacts::{self, Architecture};
use barnabas_testkit::error::Result;
use barnabas_testkit::progress::step;
use barnabas_testkit::release::VERSION;
use barnabas_testkit::test_cluster::{self, binaries};
use barnabas_testkit::{ensure, process, repository};

use super::emulation;

/// Subcommands that use the artifacts in `BARNABAS_RELEASE`.
const COMMANDS: [&[&str]; 2] = [&["scenarios", "release-install"], &["upgrade"]];
/// Stages that qualification runs on another build of the broker.
const BROKER_STAGES: [&str; 5] = ["librdkafka", "rdkafka", "partitions", "cluster-size", "faults"];
/// Stages that build from source as users do.
const SOURCE_STAGES: [&str; 2] = ["plain-cargo", "release-compose"];

/// Checks the prerequisites of verification.
///
/// # Errors
///
/// Fails if the process is not root, or a tool or the Kubernetes binaries are unavailable.
pub(crate) fn check() -> Result<()> {
    test_cluster::ensure_root()?;
    // For the container engine of `release-compose`.
    process::require(&[("micromamba", "micromamba"), ("go", "Go")])?;
    binaries::check()
}

/// Verifies the release in a directory on test clusters.
///
/// # Errors
///
/// Fails if any check fails. Details are printed.
pub(crate) fn run(dir: &Path) -> Result<()> {
    step("install the broker and the CLI with cargo", install_from_sources)?;
    emulation::run(dir)?;
    // `/proc/PID/exe` works even if the executable has been replaced.
    let this = || Command::new(format!("/proc/{}/exe", std::process::id()));
    for arguments in COMMANDS {
        process::run(this().args(arguments).env("BARNABAS_RELEASE", dir))?;
    }
    let [broker] = artifacts::release(Architecture::Amd64, ["barnabas-broker"])?;
    process::run(this().arg("test").args(BROKER_STAGES).env("BARNABAS_BROKER", broker))?;
    process::run(this().arg("test").args(SOURCE_STAGES))
}

/// Runs `cargo install` from git and from the checkout, as in docs/internals/releases.md.
fn install_from_sources() -> Result<()> {
    let temporary = tempfile::tempdir()?;
    let [repository_root, checkout_root] =
        ["repository", "checkout"].map(|name| temporary.path().join(name));
    let address = format!("file://{}", repository().display());
    let packages = ["--git", &address, "barnabas-broker", "barnabas-cli"];
    install(&repository_root, &packages)?;
    for dir in ["broker", "cli"] {
        install(&checkout_root, &["--path", dir])?;
    }
    for root in [repository_root, checkout_root] {
        for name in ["barnabas-broker", "barnabas"] {
            let program = root.join("bin").join(name);
            let printed = process::output(Command::new(program).arg("--version"))?;
            ensure!(
                printed == format!("{name} {VERSION}\n"),
                "unexpected version of {name}: {printed:?}"
            );
        }
    }
    Ok(())
}

/// Unoptimized, so that the four builds share their dependencies and need no LTO.
fn install(root: &Path, from: &[&str]) -> Result<()> {
    let mut cargo = artifacts::cargo();
    // Cargo ignores this file when installing from git, and would rebuild the allocator.
    cargo.args(["install", "--locked", "--debug", "--config", ".cargo/config.toml"]);
    process::run(cargo.arg("--root").arg(root).args(from))
}
