//! Profile-guided optimization: records what an instrumented broker does in the benchmarks.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use barnabas_testkit::artifacts::{self, Architecture};
use barnabas_testkit::cluster::PROFILE_FILE;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::progress::step;
use barnabas_testkit::{ensure, process, repository};

/// Code that none of these cases runs is optimized for size.
const CASES: [&str; 4] = ["small-requests", "production", "backlog", "transactions"];

/// Records a profile, and returns the compiler flag that applies it.
///
/// Symbol names depend on the target and on cargo's profile, so both must be those of the release.
pub(super) fn train() -> Result<String> {
    let profdata = llvm_profdata().context("failed to install llvm-tools, which PGO=1 needs")?;
    // Cargo does not watch the content of a profile, so each one has a new path.
    fs::create_dir_all(artifacts::target())?;
    let dir = tempfile::TempDir::with_prefix_in("pgo-", artifacts::target())?.keep();
    let [broker] = step("build an instrumented broker", || {
        let flags = [format!("-Cprofile-generate={}", dir.join("build").display())];
        artifacts::release_with(Architecture::Amd64, ["barnabas-broker"], &flags)
    })?;
    let counts = dir.join("counts");
    let mut bench = Command::new(std::env::current_exe()?);
    bench.args(["bench", "--barnabas-only", "--broker"]).arg(broker).args(CASES);
    step("record a profile", || process::run(bench.env(PROFILE_FILE, counts.join("%m.profraw"))))?;
    ensure!(counts.exists(), "the brokers wrote no profile to {}", counts.display());
    let merged = dir.join("broker.profdata");
    process::run(Command::new(profdata).arg("merge").arg("-o").arg(&merged).arg(counts))?;
    Ok(format!("-Cprofile-use={}", merged.display()))
}

/// The tool of the compiler's own LLVM, because the format changes between versions.
fn llvm_profdata() -> Result<PathBuf> {
    let mut rustc = Command::new("rustc");
    let libraries =
        process::output(rustc.current_dir(repository()).args(["--print", "target-libdir"]))?;
    let tool = Path::new(libraries.trim()).with_file_name("bin").join("llvm-profdata");
    if !tool.exists() {
        let mut rustup = Command::new("rustup");
        process::output(rustup.current_dir(repository()).args(["component", "add", "llvm-tools"]))?;
    }
    Ok(tool)
}
