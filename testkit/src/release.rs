//! The files of a release: images, the chart, one manifest, samples, the command line, what each
//! program is made of, and checksums. All of it is made here; a person signs and publishes it
//! (docs/releases.md).

mod archive;
mod chart;
pub mod commit;
mod components;
pub mod layout;
pub mod samples;

use std::fs;
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};

use crate::artifacts::Architecture;
use crate::error::{Context, Result};
use crate::image::{Image, hex};
use crate::repository;
use commit::Commit;

/// The version that the sources have.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Where the images are unless somebody publishes them.
pub const NOWHERE: &str = "localhost/barnabas";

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
