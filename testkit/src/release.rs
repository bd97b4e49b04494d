//! Builds the release artifacts: images, chart, install manifest, samples, CLI, SBOMs and
//! checksums. `make publish` pushes them (docs/internals/releases.md).

mod archive;
mod chart;
pub mod commit;
mod components;
pub mod layout;
pub mod samples;

use std::fs;
use std::path::{Path, PathBuf};

use crate::artifacts::Architecture;
use crate::cache::sha256;
use crate::error::{Context, Result};
use crate::image::{Image, hex};
use crate::repository;
use commit::Commit;

/// The workspace version.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The default registry, for unpublished images.
pub const LOCAL_REGISTRY: &str = "localhost/barnabas";

/// The binaries for one architecture.
pub struct ReleaseBinaries {
    /// The target architecture.
    pub architecture: Architecture,
    /// `barnabas-broker`.
    pub broker: PathBuf,
    /// `barnabas-operator`.
    pub operator: PathBuf,
    /// `barnabas`.
    pub cli: PathBuf,
    /// The macOS CLI, if built. The others are static Linux binaries.
    pub macos_cli: Option<PathBuf>,
}

/// Writes the release artifacts to a directory, replacing its contents.
///
/// # Errors
///
/// Fails if a file cannot be read or written.
pub fn write(dir: &Path, registry: &str, programs: &[ReleaseBinaries]) -> Result<()> {
    if dir.exists() {
        fs::remove_dir_all(dir).context(dir.display())?;
    }
    fs::create_dir_all(dir).context(dir.display())?;
    let save = |name: &str, content: &[u8]| {
        let file = dir.join(name);
        fs::write(&file, content).context(file.display())
    };
    let commit = Commit::current()?;
    let [broker, operator] = image_names(registry);
    let brokers =
        programs.iter().map(|it| (it.architecture, Image::for_broker(&broker, &it.broker)));
    let operator_image = |path: &Path| Image::for_binary(&operator, path, "barnabas-operator");
    let operators = programs.iter().map(|it| (it.architecture, operator_image(&it.operator)));
    save(&image_file("broker"), &layout::pack(&commit, &brokers.collect::<Vec<_>>())?)?;
    save(&image_file("operator"), &layout::pack(&commit, &operators.collect::<Vec<_>>())?)?;
    save("images.txt", format!("{broker}\n{operator}\n").as_bytes())?;
    save(&chart_file(), &chart::package(registry)?)?;
    save(&manifest_file(), chart::manifest(registry)?.as_bytes())?;
    save(&samples_file(), samples::manifest()?.as_bytes())?;
    let licence = fs::read(repository().join("LICENSE"))?;
    let pack = |path: &Path| {
        let program = fs::read(path).context(path.display())?;
        archive::tar_gz(&[("LICENSE", 0o644, &licence[..]), ("barnabas", 0o755, &program[..])])
    };
    let linux = programs.iter().map(|it| it.architecture.target()).collect::<Vec<_>>();
    let mut cli_targets = linux.clone();
    for it in programs {
        save(&cli_file(it.architecture), &pack(&it.cli)?)?;
        if let Some(program) = &it.macos_cli {
            save(&macos_cli_file(it.architecture), &pack(program)?)?;
            cli_targets.push(it.architecture.macos_target());
        }
    }
    for (package, targets) in [
        ("barnabas-broker", &linux[..]),
        ("barnabas-operator", &linux[..]),
        ("barnabas-cli", &cli_targets[..]),
    ] {
        let list = components::list(package, targets)?;
        save(&format!("{package}-{VERSION}.cdx.json"), format!("{list:#}\n").as_bytes())?;
    }
    save("checksums.txt", checksums(dir)?.as_bytes())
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

/// The archive with the CLI for Linux.
pub fn cli_file(architecture: Architecture) -> String {
    format!("barnabas_{VERSION}_linux_{}.tar.gz", architecture.name())
}

fn macos_cli_file(architecture: Architecture) -> String {
    format!("barnabas_{VERSION}_macos_{}.tar.gz", architecture.name())
}

/// Checksums in `sha256sum` format.
fn checksums(dir: &Path) -> Result<String> {
    let entries = fs::read_dir(dir)?.collect::<std::io::Result<Vec<_>>>()?;
    let mut files: Vec<PathBuf> = entries.iter().map(fs::DirEntry::path).collect();
    files.sort();
    let mut lines = String::new();
    for file in files {
        let digest = hex(&sha256(fs::read(&file).context(file.display())?));
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        lines.push_str(&format!("{digest}  {name}\n"));
    }
    Ok(lines)
}
