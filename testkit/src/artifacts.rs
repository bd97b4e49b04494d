//! Where the sources are, and what is built from them.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::error::{Context, Result};
use crate::test_cluster::packages;
use crate::{cache, process, progress, zig};

/// The target of static binaries.
const MUSL: &str = "x86_64-unknown-linux-musl";
/// Relocations take 5 % of a static program for x86-64. Packed, they take nearly nothing.
const PACKED_RELOCATIONS: &str = "-Clink-arg=-Wl,-z,pack-relative-relocs";
/// How a program for macOS is linked.
const MACOS_LINK: [&str; 2] = [
    // The linker of zig 0.15 crashes on the assembly of AWS-LC.
    "-Clinker=rust-lld",
    // A Mac need not load libraries of which nothing is used.
    "-Clink-arg=-dead_strip_dylibs",
];
/// The oldest macOS that zig compiles for.
const MACOS_MIN: &str = "13.0";
/// The variable that names the operator of a test bed.
const OPERATOR: &str = "BARNABAS_OPERATOR";

/// The folder of cargo's output, outside the checkout unless `CARGO_TARGET_DIR` says otherwise.
pub fn target() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| cache::root().join("target"), PathBuf::from)
}

/// `cargo` in the root of the repository.
pub fn cargo() -> Command {
    in_repository(Command::new("cargo"))
}

fn in_repository(mut cargo: Command) -> Command {
    cargo.current_dir(crate::repository()).env("CARGO_TARGET_DIR", target());
    cargo
}

/// A kind of processor that there are releases for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Architecture {
    /// x86-64.
    Amd64,
    /// 64-bit ARM.
    Arm64,
}

impl Architecture {
    /// As images and archives call it.
    pub fn name(self) -> &'static str {
        match self {
            Self::Amd64 => "amd64",
            Self::Arm64 => "arm64",
        }
    }

    /// As Rust calls it, for static binaries.
    pub fn target(self) -> &'static str {
        match self {
            Self::Amd64 => MUSL,
            Self::Arm64 => "aarch64-unknown-linux-musl",
        }
    }

    /// As Rust calls it, for macOS.
    pub fn macos_target(self) -> &'static str {
        match self {
            Self::Amd64 => "x86_64-apple-darwin",
            Self::Arm64 => "aarch64-apple-darwin",
        }
    }
}

/// `cargo test` of all crates. Without `--tests`, rustdoc would read each crate once more, to look
/// for tests in its comments: there are none.
pub fn tests() -> Command {
    let mut cargo = cargo();
    cargo.args(["ci-test", "--tests", "--no-fail-fast"]);
    cargo
}

/// The static binaries of the broker and the operator that go into the images of a test bed. Unless
/// [`wants_release`], they have all assertions in them, and are compiled in a fraction of the time
/// of a release.
pub struct Binaries {
    /// `barnabas-broker`.
    pub broker: PathBuf,
    /// `barnabas-operator`.
    pub operator: PathBuf,
}

impl Binaries {
    /// Builds both, unless `BARNABAS_BROKER` and `BARNABAS_OPERATOR` name some.
    ///
    /// # Errors
    /// When the build fails.
    pub fn build() -> Result<Self> {
        if wants_release() {
            let operator = progress::step("build the operator as it is released", || {
                release(Architecture::Amd64, "barnabas-operator", "barnabas-operator")
            })?;
            return Ok(Self { broker: released_broker()?, operator });
        }
        if let (Some(broker), Some(operator)) = (given_broker(), given(OPERATOR)) {
            return Ok(Self { broker, operator });
        }
        let [broker, operator] = progress::step("build the broker and the operator", || {
            build(["barnabas-broker", "barnabas-operator"])
        })?;
        Ok(Self { broker, operator })
    }
}

/// Whether `BARNABAS_OPERATOR` is the word `released` in place of a path: [`Binaries`] are then
/// built as they are released.
pub fn wants_release() -> bool {
    std::env::var_os(OPERATOR).is_some_and(|value| value == "released")
}

/// The broker of [`Binaries`] alone.
///
/// # Errors
/// When the build fails.
pub fn broker() -> Result<PathBuf> {
    if let Some(broker) = given_broker() {
        return Ok(broker);
    }
    let [broker] = progress::step("build the broker", || build(["barnabas-broker"]))?;
    Ok(broker)
}

/// The command line: the one of `BARNABAS_CLI`, or one that the first call builds.
///
/// # Errors
/// When the build fails.
pub fn command_line() -> Result<PathBuf> {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    if let Some(program) = given("BARNABAS_CLI").or_else(|| BUILT.get().cloned()) {
        return Ok(program);
    }
    let [program] = progress::step("build the command line", || build(["barnabas"]))?;
    Ok(BUILT.get_or_init(|| program).clone())
}

/// The simulator, with bugs in it of which none is switched on unless asked for.
///
/// # Errors
/// When the build fails.
pub fn simulator() -> Result<PathBuf> {
    build(["barnabas-sim"]).map(|[simulator]| simulator)
}

/// The simulator of `make soak`, which is three times as fast: the one of `BARNABAS_SIMULATOR`, or
/// a built one.
///
/// # Errors
/// When the build fails.
pub fn optimized_simulator() -> Result<PathBuf> {
    if let Some(simulator) = given("BARNABAS_SIMULATOR") {
        return Ok(simulator);
    }
    let mut cargo = cargo();
    cargo.args(["build", "--locked", "--config", ".cargo/soak.toml", "--profile", "soak"]);
    process::run(cargo.args(["-p", "barnabas-sim", "--features", "seeded-bugs"]))?;
    Ok(target().join("soak/barnabas-sim"))
}

/// The static binary of the broker as it is released, for figures of speed and memory: the one of
/// `BARNABAS_BROKER`, or a built one.
///
/// # Errors
/// When the build fails.
pub fn released_broker() -> Result<PathBuf> {
    if let Some(broker) = given_broker() {
        return Ok(broker);
    }
    progress::step("build the broker as it is released", || {
        release(Architecture::Amd64, "barnabas-broker", "barnabas-broker")
    })
}

/// The static binary of the command line as it is released.
///
/// # Errors
/// When the build fails.
pub fn released_command_line() -> Result<PathBuf> {
    progress::step("build the command line as it is released", || {
        release(Architecture::Amd64, "barnabas-cli", "barnabas")
    })
}

/// The static binary of a package as it is released. The package is built alone: what others want
/// of shared dependencies is left out.
///
/// # Errors
/// When the build fails.
pub fn release(architecture: Architecture, package: &str, program: &str) -> Result<PathBuf> {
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
    build.args(["--quiet", "--release", "--locked", "-p", package]);
    compile_as_released(&mut build, triple, &link)?;
    Ok(target().join(triple).join("release").join(program))
}

/// The command line for macOS as it is released.
///
/// # Errors
/// When the build fails.
pub fn macos_command_line(architecture: Architecture) -> Result<PathBuf> {
    prepare_macos(architecture)?;
    let triple = architecture.macos_target();
    let mut build = in_repository(zig::cargo_build()?);
    // The program has to be the same on a machine that has Apple's SDK.
    build.env_remove("SDKROOT").env("MACOSX_DEPLOYMENT_TARGET", MACOS_MIN);
    build.args(["--quiet", "--release", "--locked", "-p", "barnabas-cli"]);
    compile_as_released(&mut build, triple, &macos_link()?)?;
    Ok(target().join(triple).join("release/barnabas"))
}

fn macos_link() -> Result<Vec<String>> {
    // Stubs stand for Apple's libraries. Dependencies are linked in their own folders.
    let (stubs, of_zig) = (crate::repository().join("testkit/macos"), zig::macos_libraries()?);
    let folders = [("framework", &stubs), ("native", &stubs), ("native", &of_zig)];
    let folders = folders.map(|(kind, folder)| format!("-L{kind}={}", folder.display()));
    Ok(MACOS_LINK.map(str::to_owned).into_iter().chain(folders).collect())
}

/// Lets `cargo install` put programs into a folder, from where the other arguments say. What
/// [`release`] has compiled for x86-64 is used again.
///
/// # Errors
/// When the build fails.
pub fn install(folder: &Path, from: &[&str]) -> Result<()> {
    let mut install = cargo();
    // From a repository, cargo does not read this file, and would compile the allocator anew.
    install.args(["install", "--locked", "--config", ".cargo/config.toml"]);
    install.arg("--root").arg(folder).args(from);
    compile_as_released(&mut install, MUSL, &[PACKED_RELOCATIONS.to_owned()])
}

fn compile_as_released(cargo: &mut Command, triple: &str, link: &[String]) -> Result<()> {
    // Panics name their place without symbols, which are an eighth of a program.
    cargo.env("CARGO_PROFILE_RELEASE_STRIP", "symbols");
    let flags = [&without_paths(), link].concat();
    cargo.env("CARGO_ENCODED_RUSTFLAGS", flags.join("\u{1f}"));
    process::run(cargo.args(["--target", triple]))
}

/// Messages of panics name source files. Those of a release do not say where it was built, and the
/// same sources give the same program in another folder.
fn without_paths() -> Vec<String> {
    let home = || std::env::var_os("HOME").map(|home| PathBuf::from(home).join(".cargo"));
    let cargo = std::env::var_os("CARGO_HOME").map(PathBuf::from).or_else(home);
    let folders = [(cargo.unwrap_or_default(), "/cargo"), (target(), "/target")];
    let named = folders.iter().filter(|(folder, _)| folder.is_absolute());
    named.map(|(folder, name)| format!("--remap-path-prefix={}={name}", folder.display())).collect()
}

/// Builds packages of other sources, and returns the folder of the programs. They have the release
/// profile but are not optimized, which would take four times as long.
///
/// # Errors
/// When the build fails.
pub fn build_elsewhere(sources: &Path, packages: &[&str]) -> Result<PathBuf> {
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

fn given_broker() -> Option<PathBuf> {
    given("BARNABAS_BROKER")
}

fn given(name: &str) -> Option<PathBuf> {
    std::env::var_os(name).map(PathBuf::from)
}

/// Builds programs as the tests are built.
fn build<const N: usize>(names: [&str; N]) -> Result<[PathBuf; N]> {
    prepare(Architecture::Amd64)?;
    let programs = names.map(|name| target().join(MUSL).join("debug").join(name));
    let mut cargo = cargo();
    cargo.arg("ci-build");
    cargo.args(names.iter().flat_map(|name| ["--bin", name]));
    // The first build takes minutes: it says what it does.
    if programs.iter().all(|program| program.exists()) {
        cargo.arg("--quiet");
    }
    process::run(&mut cargo)?;
    Ok(programs)
}

/// Installs what static binaries for an architecture are made with.
///
/// # Errors
/// When something is missing and cannot be installed.
pub fn prepare(architecture: Architecture) -> Result<()> {
    ensure_target(architecture.target())?;
    match architecture {
        Architecture::Amd64 => packages::ensure(&[("musl-gcc", "musl-tools")]),
        Architecture::Arm64 => zig::cargo_build().map(drop),
    }
}

/// Installs what the command line for macOS is made with.
///
/// # Errors
/// When something is missing and cannot be installed.
pub fn prepare_macos(architecture: Architecture) -> Result<()> {
    ensure_target(architecture.macos_target())?;
    zig::cargo_build().map(drop)
}

/// Installs Rust's standard library for a target.
fn ensure_target(triple: &str) -> Result<()> {
    let mut rustc = Command::new("rustc");
    rustc.current_dir(crate::repository()).args(["--print", "target-libdir", "--target", triple]);
    let folder = process::output(&mut rustc)?;
    if Path::new(folder.trim()).exists() {
        return Ok(());
    }
    let mut rustup = Command::new("rustup");
    rustup.current_dir(crate::repository()).args(["target", "add", triple]);
    let missing = format!("Rust has no standard library for {triple}, and rustup cannot add it");
    process::output(&mut rustup).context(missing).map(drop)
}
