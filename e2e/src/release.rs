//! The files of a release: images, the chart, one manifest, samples, the command line, what each
//! program is made of, and checksums. All of it is made here; a person signs and publishes it
//! (docs/releases.md).

mod archive;
mod chart;
mod commit;
mod components;
mod emulation;
mod layout;
mod mach_o;
pub mod samples;
pub mod trial;

use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::checkout::{self, Architecture};
use crate::failure::{Context, Result};
use crate::image::{Image, hex};
use crate::progress::step;
use crate::{ensure, repository};
use commit::Commit;

/// The version that the sources have.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Where the images are unless somebody publishes them.
pub const NOWHERE: &str = "localhost/barnabas";

const NO_MACOS: &str =
    "the command line for macOS cannot be built (MACOS=0 makes a release without it)";

/// The programs for one architecture.
pub struct Programs {
    /// The processor that the programs are built for.
    pub architecture: Architecture,
    /// `barnabas-broker`.
    pub broker: PathBuf,
    /// `barnabas-operator`.
    pub operator: PathBuf,
    /// `barnabas`.
    pub command_line: PathBuf,
    /// `barnabas` for macOS, unless it is left out. All others are static binaries for Linux.
    pub macos_command_line: Option<PathBuf>,
}

impl Programs {
    fn build(architecture: Architecture, has_macos: bool) -> Result<Self> {
        let build = |package: &str, program: &str| {
            step(&format!("build {program} for {}", architecture.name()), || {
                checkout::release(architecture, package, program)
            })
        };
        Ok(Self {
            architecture,
            broker: build("barnabas-broker", "barnabas-broker")?,
            operator: build("barnabas-operator", "barnabas-operator")?,
            command_line: build("barnabas-cli", "barnabas")?,
            macos_command_line: has_macos.then(|| build_for_macos(architecture)).transpose()?,
        })
    }
}

/// Builds the programs of the commit that is checked out, and writes the release beside them.
///
/// # Errors
/// When no image can have such a name, files differ from the commit, something is missing that
/// cannot be installed, or a build fails.
pub fn make(registry: &str, architectures: &[Architecture], has_macos: bool) -> Result<PathBuf> {
    ensure!(
        is_registry(registry),
        "{registry:?} is no registry: expected a host and a path, as ghcr.io/acme/barnabas"
    );
    commit::ensure_clean()?;
    // Before minutes of building.
    architectures.iter().try_for_each(|it| prepare(*it))?;
    if has_macos {
        architectures.iter().try_for_each(|it| checkout::prepare_macos(*it)).context(NO_MACOS)?;
    }
    let build =
        |it: &Architecture| Programs::build(*it, has_macos).context(format!("for {}", it.name()));
    let programs = architectures.iter().map(build);
    let programs = programs.collect::<Result<Vec<_>>>()?;
    let folder = checkout::target().join("dist").join(VERSION);
    step("write the files of the release", || write(&folder, registry, &programs))?;
    Ok(folder)
}

/// Installs what programs for an architecture are built with. Only one of the two can be left out.
fn prepare(architecture: Architecture) -> Result<()> {
    let prepared = checkout::prepare(architecture);
    match architecture {
        Architecture::Amd64 => prepared,
        Architecture::Arm64 => prepared
            .context("programs for arm64 cannot be built (ARM64=0 makes a release without them)"),
    }
}

fn build_for_macos(architecture: Architecture) -> Result<PathBuf> {
    step(&format!("build barnabas for macOS on {}", architecture.name()), || {
        let program = checkout::macos_command_line(architecture).context(NO_MACOS)?;
        let content = fs::read(&program).context(program.display())?;
        mach_o::check(&content, architecture).context(program.display())?;
        Ok(program)
    })
}

/// Writes the release with these programs into a folder, in the place of what is there.
///
/// # Errors
/// When a file cannot be read or written.
pub fn write(folder: &Path, registry: &str, programs: &[Programs]) -> Result<()> {
    if folder.exists() {
        fs::remove_dir_all(folder).context(folder.display())?;
    }
    fs::create_dir_all(folder).context(folder.display())?;
    let save = |name: &str, content: &[u8]| {
        let file = folder.join(name);
        fs::write(&file, content).context(file.display())
    };
    let commit = Commit::current()?;
    let [broker, operator] = image_names(registry);
    let brokers =
        programs.iter().map(|it| (it.architecture, Image::of_broker(&broker, &it.broker)));
    let of_operator = |path: &Path| Image::of_binary(&operator, path, "barnabas-operator");
    let operators = programs.iter().map(|it| (it.architecture, of_operator(&it.operator)));
    save(&image_file("broker"), &layout::pack(&commit, &brokers.collect::<Vec<_>>())?)?;
    save(&image_file("operator"), &layout::pack(&commit, &operators.collect::<Vec<_>>())?)?;
    save("images.txt", format!("{broker}\n{operator}\n").as_bytes())?;
    save(&chart_file(), &chart::package(registry)?)?;
    save(&manifest_file(), chart::manifest(registry)?.as_bytes())?;
    save(&samples_file(), samples::manifest()?.as_bytes())?;
    let licence = fs::read(repository().join("LICENSE"))?;
    let pack = |path: &Path| {
        let program = fs::read(path).context(path.display())?;
        archive::of(&[("LICENSE", 0o644, &licence[..]), ("barnabas", 0o755, &program[..])])
    };
    let linux = programs.iter().map(|it| it.architecture.target()).collect::<Vec<_>>();
    let mut command_line_targets = linux.clone();
    for it in programs {
        save(&command_line_file(it.architecture), &pack(&it.command_line)?)?;
        if let Some(program) = &it.macos_command_line {
            save(&macos_command_line_file(it.architecture), &pack(program)?)?;
            command_line_targets.push(it.architecture.macos_target());
        }
    }
    for (package, targets) in [
        ("barnabas-broker", &linux[..]),
        ("barnabas-operator", &linux[..]),
        ("barnabas-cli", &command_line_targets[..]),
    ] {
        let list = components::list(package, targets)?;
        save(&format!("{package}-{VERSION}.cdx.json"), format!("{list:#}\n").as_bytes())?;
    }
    save("checksums.txt", checksums(folder)?.as_bytes())
}

/// Whether images can be below it. Names of images have no capitals.
fn is_registry(text: &str) -> bool {
    let is_part = |part: &str| {
        let is_known = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        !part.is_empty() && part.bytes().all(|byte| is_known(byte) || b"-._:".contains(&byte))
    };
    text.contains('/') && text.split('/').all(is_part)
}

/// The images of broker and operator in a registry.
pub fn image_names(registry: &str) -> [String; 2] {
    ["broker", "operator"].map(|name| format!("{registry}/{name}:{VERSION}"))
}

/// The file with the image of `broker` or `operator`.
pub fn image_file(name: &str) -> String {
    format!("barnabas-{name}-{VERSION}.oci.tar")
}

/// The file with the chart, as helm names it.
pub fn chart_file() -> String {
    format!("barnabas-operator-{VERSION}.tgz")
}

/// The file that installs the operator without helm.
pub fn manifest_file() -> String {
    format!("barnabas-{VERSION}.yaml")
}

/// The file with a first cluster, a topic and a user.
pub fn samples_file() -> String {
    format!("barnabas-samples-{VERSION}.yaml")
}

/// The archive with the command line for Linux.
pub fn command_line_file(architecture: Architecture) -> String {
    format!("barnabas_{VERSION}_linux_{}.tar.gz", architecture.name())
}

fn macos_command_line_file(architecture: Architecture) -> String {
    format!("barnabas_{VERSION}_macos_{}.tar.gz", architecture.name())
}

/// As `sha256sum` prints them, and checks them with `--check`.
fn checksums(folder: &Path) -> Result<String> {
    let entries = fs::read_dir(folder)?.collect::<std::io::Result<Vec<_>>>()?;
    let mut files: Vec<PathBuf> = entries.iter().map(fs::DirEntry::path).collect();
    files.sort();
    let mut lines = String::new();
    for file in files {
        let digest = hex(&Sha256::digest(fs::read(&file).context(file.display())?));
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        lines.push_str(&format!("{digest}  {name}\n"));
    }
    Ok(lines)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::program;

    #[test]
    fn a_release_is_for_arm_and_macos_too_unless_somebody_says_no() -> Result<()> {
        for (variable, option) in [("ARM64", "--arm64"), ("MACOS", "--macos")] {
            for (value, is_wanted) in [(None, true), (Some(1), true), (Some(0), false)] {
                let said = value.map(|value| format!("{variable}={value}"));
                let mut make = Command::new("make");
                // Another make may have started the tests, and hands down its flags and variables.
                make.current_dir(repository()).env_remove("MAKEFLAGS").env_remove(variable);
                let printed = program::output(make.args(["--dry-run", "release"]).args(&said))?;
                assert_eq!(printed.contains(option), is_wanted, "{said:?}: {printed}");
            }
        }
        Ok(())
    }

    #[test]
    fn a_registry_is_a_host_and_a_path() {
        assert!(
            [NOWHERE, "ghcr.io/acme/kafka", "10.0.0.1:5000/a"].iter().all(|it| is_registry(it))
        );
        for wrong in
            ["", "ghcr.io", "https://ghcr.io/acme", "ghcr.io/Acme", "ghcr.io/acme/", "a/b c"]
        {
            assert!(!is_registry(wrong), "{wrong}");
        }
    }
}
