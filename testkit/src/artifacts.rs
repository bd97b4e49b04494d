//! Builds the project's binaries for tests and releases.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{process, progress, zig};

/// The target of static binaries.
const MUSL: &str = "x86_64-unknown-linux-musl";
/// Packing removes most of the 5% that relocations add to a static x86-64 binary.
const PACKED_RELOCATIONS: &str = "-Clink-arg=-Wl,-z,pack-relative-relocs";
/// Linker flags for macOS.
const MACOS_LINK: [&str; 2] = [
    // The linker of zig 0.15 crashes on the assembly of AWS-LC.
    "-Clinker=rust-lld",
    // Avoids loading unused libraries.
    "-Clink-arg=-dead_strip_dylibs",
];
/// The oldest macOS that zig compiles for.
const MACOS_MIN: &str = "13.0";
/// The environment variable that overrides the operator binary.
const OPERATOR: &str = "BARNABAS_OPERATOR";

/// Cargo's target directory: `CARGO_TARGET_DIR`, or `target` in the repository.
pub fn target() -> PathBuf {
    let root = crate::repository();
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), |dir| root.join(dir))
}

/// `cargo` in the root of the repository.
pub fn cargo() -> Command {
    in_repository(Command::new("cargo"))
}

fn in_repository(mut cargo: Command) -> Command {
    cargo.current_dir(crate::repository()).env("CARGO_TARGET_DIR", target());
    cargo
}

/// A CPU architecture that releases are built for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Architecture {
    /// x86-64.
    Amd64,
    /// 64-bit ARM.
    Arm64,
}

impl Architecture {
    /// The name used in images and archives.
    pub fn name(self) -> &'static str {
        match self {
            Self::Amd64 => "amd64",
            Self::Arm64 => "arm64",
        }
    }

    /// The Rust target triple for static Linux binaries.
    pub fn target(self) -> &'static str {
        match self {
            Self::Amd64 => MUSL,
            Self::Arm64 => "aarch64-unknown-linux-musl",
        }
    }

    /// The Rust target triple for macOS.
    pub fn macos_target(self) -> &'static str {
        match self {
            Self::Amd64 => "x86_64-apple-darwin",
            Self::Arm64 => "aarch64-apple-darwin",
        }
    }
}

/// `cargo test` for all crates. `--tests` stops rustdoc from scanning each crate for doctests, of
/// which there are none.
pub fn tests() -> Command {
    let mut cargo = cargo();
    cargo.args(["ci-test", "--tests", "--no-fail-fast"]);
    cargo
}

/// Static broker and operator binaries for test images. Unless [`wants_release`], they have debug
/// assertions and compile much faster than release builds.
pub struct Binaries {
    /// `barnabas-broker`.
    pub broker: PathBuf,
    /// `barnabas-operator`.
    pub operator: PathBuf,
}

impl Binaries {
    /// Builds both binaries, unless `BARNABAS_BROKER` and `BARNABAS_OPERATOR` are set.
    ///
    /// # Errors
    ///
    /// Fails if the build fails.
    pub fn build() -> Result<Self> {
        Self::build_with(build)
    }

    /// Like [`Self::build`], with the settings of `make up`.
    ///
    /// # Errors
    ///
    /// Fails if the build fails.
    pub fn build_unoptimized() -> Result<Self> {
        Self::build_with(build_unoptimized)
    }

    /// The binaries in `BARNABAS_BROKER` and `BARNABAS_OPERATOR`, if both are set.
    pub fn from_env() -> Option<Self> {
        Some(Self { broker: broker_from_env()?, operator: path_from_env(OPERATOR)? })
    }

    fn build_with(build: fn([&str; 2]) -> Result<[PathBuf; 2]>) -> Result<Self> {
        if wants_release() {
            let [operator] = progress::step("build the operator (release)", || {
                release(Architecture::Amd64, ["barnabas-operator"])
            })?;
            return Ok(Self { broker: released_broker()?, operator });
        }
        if let Some(binaries) = Self::from_env() {
            return Ok(binaries);
        }
        let [broker, operator] = progress::step("build the broker and the operator", || {
            build(["barnabas-broker", "barnabas-operator"])
        })?;
        Ok(Self { broker, operator })
    }
}

/// Whether `BARNABAS_OPERATOR=released`, which selects release builds for [`Binaries`].
pub fn wants_release() -> bool {
    std::env::var_os(OPERATOR).is_some_and(|value| value == "released")
}

/// Builds only the broker of [`Binaries`].
///
/// # Errors
///
/// Fails if the build fails.
pub fn broker() -> Result<PathBuf> {
    if let Some(broker) = broker_from_env() {
        return Ok(broker);
    }
    let [broker] = progress::step("build the broker", || build(["barnabas-broker"]))?;
    Ok(broker)
}

/// Returns `BARNABAS_CLI`, or builds the CLI on first use.
///
/// # Errors
///
/// Fails if the build fails.
pub fn cli() -> Result<PathBuf> {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    if let Some(program) = path_from_env("BARNABAS_CLI").or_else(|| BUILT.get().cloned()) {
        return Ok(program);
    }
    let [program] = progress::step("build the CLI", || build(["barnabas"]))?;
    Ok(BUILT.get_or_init(|| program).clone())
}

/// Builds the simulator with seeded bugs compiled in but disabled by default.
///
/// # Errors
///
/// Fails if the build fails.
pub fn simulator() -> Result<PathBuf> {
    build(["barnabas-sim"]).map(|[simulator]| simulator)
}

/// Returns `BARNABAS_SIMULATOR`, or builds the `make soak` simulator, which is three times as fast.
///
/// # Errors
///
/// Fails if the build fails.
pub fn optimized_simulator() -> Result<PathBuf> {
    path_from_env("BARNABAS_SIMULATOR").map_or_else(|| build_optimized("barnabas-sim"), Ok)
}

/// Returns `BARNABAS_BROKER`, or builds a fast broker from the crates of [`optimized_simulator`].
///
/// # Errors
///
/// Fails if the build fails.
pub fn optimized_broker() -> Result<PathBuf> {
    broker_from_env().map_or_else(|| build_optimized("barnabas-broker"), Ok)
}

fn build_optimized(name: &str) -> Result<PathBuf> {
    process::run(cargo().args(["soak-build", "--bin", name]))?;
    Ok(target().join("soak").join(name))
}

/// Returns `BARNABAS_BROKER`, or builds the static release broker, for performance measurements.
///
/// # Errors
///
/// Fails if the build fails.
pub fn released_broker() -> Result<PathBuf> {
    if let Some(broker) = broker_from_env() {
        return Ok(broker);
    }
    progress::step("build the broker (release)", || {
        release(Architecture::Amd64, ["barnabas-broker"]).map(|[broker]| broker)
    })
}

/// Returns `BARNABAS_CLI`, or builds the static release CLI.
///
/// # Errors
///
/// Fails if the build fails.
pub fn released_cli() -> Result<PathBuf> {
    if let Some(program) = path_from_env("BARNABAS_CLI") {
        return Ok(program);
    }
    progress::step("build the CLI (release)", || {
        release(Architecture::Amd64, ["barnabas"]).map(|[cli]| cli)
    })
}

/// Builds a static broker like the release, but with symbols and without LTO, which is slow.
///
/// # Errors
///
/// Fails if the build fails.
pub fn profiled_broker() -> Result<PathBuf> {
    prepare(Architecture::Amd64)?;
    // Its own directory, because the release has the same path.
    let (target, mut cargo) = (target().join("profiled"), cargo());
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_PROFILE_RELEASE_LTO", "false");
    cargo.args(["build", "--release", "--locked", "--target", MUSL, "-p", "barnabas-broker"]);
    progress::step("build the broker (for profiles)", || process::run(&mut cargo))?;
    Ok(target.join(MUSL).join("release/barnabas-broker"))
}

/// Builds static release binaries. All default members are always selected, as in the Dockerfile,
/// so that each dependency has one set of features and compiles once.
///
/// # Errors
///
/// Fails if the build fails.
pub fn release<const N: usize>(
    architecture: Architecture,
    names: [&str; N],
) -> Result<[PathBuf; N]> {
    release_with(architecture, names, &[])
}

/// Like [`release`], with more flags for the compiler.
///
/// # Errors
///
/// Fails if the build fails.
pub fn release_with<const N: usize>(
    architecture: Architecture,
    names: [&str; N],
    flags: &[String],
) -> Result<[PathBuf; N]> {
    prepare(architecture)?;
    let triple = architecture.target();
    let (mut build, link) = match architecture {
        Architecture::Amd64 => {
            let mut cargo = cargo();
            cargo.arg("build");
            (cargo, vec![PACKED_RELOCATIONS.to_owned()])
        }
        Architecture::Arm64 => (in_repository(zig::cargo_build()?), Vec::new()),
    };
    build.args(["--release", "--locked"]).args(names.iter().flat_map(|name| ["--bin", name]));
    compile_release(&mut build, triple, &[&link, flags].concat())?;
    Ok(names.map(|name| target().join(triple).join("release").join(name)))
}

/// Builds the release CLI for macOS.
///
/// # Errors
///
/// Fails if the build fails.
pub fn macos_cli(architecture: Architecture) -> Result<PathBuf> {
    prepare_macos(architecture)?;
    let triple = architecture.macos_target();
    let mut build = in_repository(zig::cargo_build()?);
    // The binary must be identical whether or not Apple's SDK is installed.
    build.env_remove("SDKROOT").env("MACOSX_DEPLOYMENT_TARGET", MACOS_MIN);
    build.args(["--quiet", "--release", "--locked", "-p", "barnabas-cli"]);
    compile_release(&mut build, triple, &macos_link()?)?;
    Ok(target().join(triple).join("release/barnabas"))
}

fn macos_link() -> Result<Vec<String>> {
    // Stubs replace Apple's libraries. Paths are absolute because dependencies link in their own
    // directories.
    let (stubs, zig_libraries) =
        (crate::repository().join("testkit/macos"), zig::macos_libraries()?);
    let dirs = [("framework", &stubs), ("native", &stubs), ("native", &zig_libraries)];
    let dirs = dirs.map(|(kind, dir)| format!("-L{kind}={}", dir.display()));
    Ok(MACOS_LINK.map(str::to_owned).into_iter().chain(dirs).collect())
}

fn compile_release(cargo: &mut Command, triple: &str, flags: &[String]) -> Result<()> {
    // Symbols are an eighth of the binary, and panic locations do not need them.
    cargo.env("CARGO_PROFILE_RELEASE_STRIP", "symbols");
    let flags = [&remap_path_flags(), flags].concat();
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\u{1f}"));
    process::run(cargo.args(["--target", triple]))
}

/// Remaps the source paths in panic messages, so that release builds are reproducible in any
/// directory.
fn remap_path_flags() -> Vec<String> {
    let home = || std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cargo"));
    let cargo = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(home);
    let dirs = [(cargo.unwrap_or_default(), "/cargo"), (target(), "/target")];
    let absolute_dirs = dirs.iter().filter(|(dir, _)| dir.is_absolute());
    absolute_dirs
        .map(|(dir, name)| format!("--remap-path-prefix={}={name}", dir.display()))
        .collect()
}

/// Builds packages from another source tree and returns the output directory. Uses the release
/// profile without optimization, which would take four times as long.
///
/// # Errors
///
/// Fails if the build fails.
pub fn build_source_tree(sources: &Path, packages: &[&str]) -> Result<PathBuf> {
    prepare(Architecture::Amd64)?;
    // Shared by all such builds, so that dependencies are compiled once.
    let target = target().join("elsewhere");
    let mut cargo = cargo();
    cargo.current_dir(sources).env("CARGO_TARGET_DIR", &target);
    cargo.env("CARGO_PROFILE_RELEASE_LTO", "off").env("CARGO_PROFILE_RELEASE_OPT_LEVEL", "0");
    cargo.args(["build", "--release", "--locked", "--target", MUSL]);
    process::run(cargo.args(packages.iter().flat_map(|package| ["-p", package])))?;
    Ok(target.join(MUSL).join("release"))
}

fn broker_from_env() -> Option<PathBuf> {
    path_from_env("BARNABAS_BROKER")
}

fn path_from_env(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(PathBuf::from)
}

/// Builds binaries with the same configuration as the tests.
fn build<const N: usize>(names: [&str; N]) -> Result<[PathBuf; N]> {
    prepare(Architecture::Amd64)?;
    compile(cargo().arg("ci-build"), &target(), names)
}

/// Builds binaries as the Makefile builds `barnabas-up`.
fn build_unoptimized<const N: usize>(names: [&str; N]) -> Result<[PathBuf; N]> {
    // `prepare` would wait for the lock of apt, which is installing Kubernetes' packages.
    if process::exists("musl-gcc") { ensure_target(MUSL) } else { prepare(Architecture::Amd64) }?;
    let output = target().join("up");
    // Kubernetes starts at the same time, and has timeouts.
    let mut cargo = in_repository(Command::new("nice"));
    cargo.args(["cargo", "up-build", "--target-dir"]).arg(&output);
    compile(cargo.env("CARGO_BUILD_BUILD_DIR", target()), &output, names)
}

fn compile<const N: usize>(
    cargo: &mut Command,
    output: &Path,
    names: [&str; N],
) -> Result<[PathBuf; N]> {
    let programs = names.map(|name| output.join(MUSL).join("debug").join(name));
    cargo.args(names.iter().flat_map(|name| ["--bin", name]));
    // The first build takes minutes, so it shows progress.
    if programs.iter().all(|program| program.exists()) {
        cargo.arg("--quiet");
    }
    process::run(cargo)?;
    Ok(programs)
}

/// Installs the toolchain for an architecture's static binaries.
///
/// # Errors
///
/// Fails if a missing dependency cannot be installed.
pub fn prepare(architecture: Architecture) -> Result<()> {
    ensure_target(architecture.target())?;
    match architecture {
        Architecture::Amd64 => packages::ensure(&[("musl-gcc", "musl-tools")]),
        Architecture::Arm64 => zig::cargo_build().map(drop),
    }
}

/// Installs the toolchain for the macOS CLI.
///
/// # Errors
///
/// Fails if a missing dependency cannot be installed.
pub fn prepare_macos(architecture: Architecture) -> Result<()> {
    ensure_target(architecture.macos_target())?;
    zig::cargo_build().map(drop)
}

/// Installs Rust's standard library for a target.
fn ensure_target(triple: &str) -> Result<()> {
    let mut rustc = Command::new("rustc");
    rustc.current_dir(crate::repository()).args(["--print", "target-libdir", "--target", triple]);
    let dir = process::output(&mut rustc)?;
    if Path::new(dir.trim()).exists() {
        return Ok(());
    }
    let mut rustup = Command::new("rustup");
    rustup.current_dir(crate::repository()).args(["target", "add", triple]);
    let missing = format!("failed to add target {triple} with rustup");
    process::output(&mut rustup).context(missing).map(drop)
}
