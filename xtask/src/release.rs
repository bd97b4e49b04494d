//! `make release`: builds the binaries for all platforms, packages them and verifies the result.

mod emulation;
mod mach_o;
mod pgo;
pub(crate) mod verify;

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::artifacts::{self, Architecture};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::progress::step;
use barnabas_testkit::release::{ReleaseBinaries, VERSION, commit, write};

const NO_MACOS: &str = "failed to build the macOS CLI (MACOS=0 skips it)";

/// Builds the current commit and returns the directory of the release artifacts.
///
/// # Errors
///
/// Fails if the registry is invalid, the working tree is dirty, a tool cannot be installed, or a
/// build fails.
pub(crate) fn make(
    registry: &str,
    architectures: &[Architecture],
    has_macos: bool,
    has_pgo: bool,
) -> Result<PathBuf> {
    ensure!(
        is_registry(registry),
        "invalid registry {registry:?}: expected HOST/PATH, such as ghcr.io/acme/barnabas"
    );
    commit::ensure_clean()?;
    // Fail before the long build.
    architectures.iter().try_for_each(|it| prepare(*it))?;
    if has_macos {
        architectures.iter().try_for_each(|it| artifacts::prepare_macos(*it)).context(NO_MACOS)?;
    }
    let profile = Vec::from_iter(has_pgo.then(pgo::train).transpose()?);
    let build = |it: &Architecture| {
        let flags = if *it == Architecture::Amd64 { &profile[..] } else { &[] };
        build_binaries(*it, flags, has_macos).context(format!("for {}", it.name()))
    };
    let binaries = architectures.iter().map(build);
    let binaries = binaries.collect::<Result<Vec<_>>>()?;
    let dir = artifacts::target().join("dist").join(VERSION);
    step("write the release artifacts", || write(&dir, registry, &binaries))?;
    Ok(dir)
}

fn build_binaries(
    architecture: Architecture,
    flags: &[String],
    has_macos: bool,
) -> Result<ReleaseBinaries> {
    let [broker, operator, cli] = step(&format!("build for {}", architecture.name()), || {
        let names = ["barnabas-broker", "barnabas-operator", "barnabas"];
        artifacts::release_with(architecture, names, flags)
    })?;
    Ok(ReleaseBinaries {
        architecture,
        broker,
        operator,
        cli,
        macos_cli: has_macos.then(|| build_for_macos(architecture)).transpose()?,
    })
}

/// Installs an architecture's toolchain. Only arm64 is optional.
fn prepare(architecture: Architecture) -> Result<()> {
    let prepared = artifacts::prepare(architecture);
    match architecture {
        Architecture::Amd64 => prepared,
        Architecture::Arm64 => {
            prepared.context("failed to prepare the arm64 build (ARM64=0 skips it)")
        }
    }
}

fn build_for_macos(architecture: Architecture) -> Result<PathBuf> {
    step(&format!("build barnabas for macOS on {}", architecture.name()), || {
        let binary = artifacts::macos_cli(architecture).context(NO_MACOS)?;
        let content = fs::read(&binary).context(binary.display())?;
        mach_o::check(&content, architecture).context(binary.display())?;
        Ok(binary)
    })
}

/// Whether `text` is a valid lowercase `HOST/PATH` image prefix.
fn is_registry(text: &str) -> bool {
    let is_part = |part: &str| {
        let is_alphanumeric = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        !part.is_empty()
            && part.bytes().all(|byte| is_alphanumeric(byte) || b"-._:".contains(&byte))
    };
    text.contains('/') && text.split('/').all(is_part)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use barnabas_testkit::release::LOCAL_REGISTRY;
    use barnabas_testkit::{process, repository};

    use super::*;

    #[test]
    fn release_includes_arm64_and_macos_but_not_pgo_by_default() -> Result<()> {
        let options =
            [("ARM64", "--arm64", true), ("MACOS", "--macos", true), ("PGO", "--pgo", false)];
        for (variable, option, default) in options {
            for (value, is_expected) in [(None, default), (Some(1), true), (Some(0), false)] {
                let assignment = value.map(|value| format!("{variable}={value}"));
                let mut make = Command::new("make");
                // A parent make would pass down its flags and variables.
                make.current_dir(repository()).env_remove("MAKEFLAGS").env_remove(variable);
                let printed =
                    process::output(make.args(["--dry-run", "release"]).args(&assignment))?;
                assert_eq!(printed.contains(option), is_expected, "{assignment:?}: {printed}");
            }
        }
        Ok(())
    }

    #[test]
    fn validates_registry_format() {
        assert!(
            [LOCAL_REGISTRY, "ghcr.io/acme/kafka", "10.0.0.1:5000/a"]
                .iter()
                .all(|it| is_registry(it))
        );
        for invalid in
            ["", "ghcr.io", "https://ghcr.io/acme", "ghcr.io/Acme", "ghcr.io/acme/", "a/b c"]
        {
            assert!(!is_registry(invalid), "{invalid}");
        }
    }
}
