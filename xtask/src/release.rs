//! `make release`: builds the binaries for all platforms, packages them and verifies the result.

mod emulation;
mod mach_o;
pub(crate) mod verify;

use std::fs;
use std::path::PathBuf;

use barnabas_testkit::artifacts::{self, Architecture};
use barnabas_testkit::ensure;
use barnabas_testkit::error::{Context, Result};
use barnabas_testkit::progress::step;
use barnabas_testkit::release::{Programs, VERSION, commit, write};

const NO_MACOS: &str =
    "the command line for macOS cannot be built (MACOS=0 makes a release without it)";

/// Builds the programs of the commit that is checked out, and writes the release beside them.
///
/// # Errors
/// When no image can have such a name, files differ from the commit, something is missing that
/// cannot be installed, or a build fails.
pub(crate) fn make(
    registry: &str,
    architectures: &[Architecture],
    has_macos: bool,
) -> Result<PathBuf> {
    ensure!(
        is_registry(registry),
        "{registry:?} is no registry: expected a host and a path, as ghcr.io/acme/barnabas"
    );
    commit::ensure_clean()?;
    // Before minutes of building.
    architectures.iter().try_for_each(|it| prepare(*it))?;
    if has_macos {
        architectures.iter().try_for_each(|it| artifacts::prepare_macos(*it)).context(NO_MACOS)?;
    }
    let build =
        |it: &Architecture| build_programs(*it, has_macos).context(format!("for {}", it.name()));
    let programs = architectures.iter().map(build);
    let programs = programs.collect::<Result<Vec<_>>>()?;
    let folder = artifacts::target().join("dist").join(VERSION);
    step("write the files of the release", || write(&folder, registry, &programs))?;
    Ok(folder)
}

fn build_programs(architecture: Architecture, has_macos: bool) -> Result<Programs> {
    let build = |package: &str, program: &str| {
        step(&format!("build {program} for {}", architecture.name()), || {
            artifacts::release(architecture, package, program)
        })
    };
    Ok(Programs {
        architecture,
        broker: build("barnabas-broker", "barnabas-broker")?,
        operator: build("barnabas-operator", "barnabas-operator")?,
        command_line: build("barnabas-cli", "barnabas")?,
        macos_command_line: has_macos.then(|| build_for_macos(architecture)).transpose()?,
    })
}

/// Installs what programs for an architecture are built with. Only one of the two can be left out.
fn prepare(architecture: Architecture) -> Result<()> {
    let prepared = artifacts::prepare(architecture);
    match architecture {
        Architecture::Amd64 => prepared,
        Architecture::Arm64 => prepared
            .context("programs for arm64 cannot be built (ARM64=0 makes a release without them)"),
    }
}

fn build_for_macos(architecture: Architecture) -> Result<PathBuf> {
    step(&format!("build barnabas for macOS on {}", architecture.name()), || {
        let program = artifacts::macos_command_line(architecture).context(NO_MACOS)?;
        let content = fs::read(&program).context(program.display())?;
        mach_o::check(&content, architecture).context(program.display())?;
        Ok(program)
    })
}

/// Whether images can be below it. Names of images have no capitals.
fn is_registry(text: &str) -> bool {
    let is_part = |part: &str| {
        let is_known = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        !part.is_empty() && part.bytes().all(|byte| is_known(byte) || b"-._:".contains(&byte))
    };
    text.contains('/') && text.split('/').all(is_part)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use barnabas_testkit::release::NOWHERE;
    use barnabas_testkit::{process, repository};

    use super::*;

    #[test]
    fn a_release_is_for_arm_and_macos_too_unless_somebody_says_no() -> Result<()> {
        for (variable, option) in [("ARM64", "--arm64"), ("MACOS", "--macos")] {
            for (value, is_wanted) in [(None, true), (Some(1), true), (Some(0), false)] {
                let said = value.map(|value| format!("{variable}={value}"));
                let mut make = Command::new("make");
                // Another make may have started the tests, and hands down its flags and variables.
                make.current_dir(repository()).env_remove("MAKEFLAGS").env_remove(variable);
                let printed = process::output(make.args(["--dry-run", "release"]).args(&said))?;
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
