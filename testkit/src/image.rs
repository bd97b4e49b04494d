//! Container images without Docker: a docker-archive written from a few static files.

use std::fs::File;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tar::{Builder, Header};

use crate::cache::sha256;
use crate::error::{Context, Result};

/// The image of every pod's sandbox.
pub const PAUSE: &str = "localhost/pause:1";

/// An image for debugging inside the cluster.
pub const BUSYBOX: &str = "localhost/busybox:1";

/// The UID and GID of the broker and operator.
const USER: u64 = 65532;

/// The port that `apache/kafka` exposes.
const CLIENT_PORT: u16 = 9092;

/// Mount points used by Compose files for `apache/kafka` and `bitnami/kafka`. A new volume inherits
/// the owner of its mount point.
const MOUNT_POINTS: [&str; 7] = [
    "bitnami",
    "bitnami/kafka",
    "bitnami/kafka/data",
    "etc/kafka/secrets",
    "mnt/shared/config",
    "var/lib/kafka",
    "var/lib/kafka/data",
];

/// A file of an image.
pub struct Entry {
    /// The path in the image, without a leading slash.
    pub path: String,
    /// The source path on the host.
    pub from: PathBuf,
}

/// A container image definition.
pub struct Image {
    /// Name and tag.
    pub name: String,
    /// The files of the single layer.
    pub entries: Vec<Entry>,
    /// Directories that the user owns, parents first.
    pub dirs: Vec<String>,
    /// The entry point.
    pub entrypoint: Vec<String>,
    /// The default arguments.
    pub command: Vec<String>,
    /// The user that processes run as.
    pub user: String,
    /// The TCP ports that `docker run --publish-all` publishes.
    pub ports: Vec<u16>,
}

impl Image {
    /// The broker image, equivalent to its target in the `Dockerfile`.
    pub fn for_broker(name: &str, binary: &Path) -> Self {
        let mut image = Self::for_binary(name, binary, "barnabas-broker");
        image.dirs = MOUNT_POINTS.map(str::to_owned).into();
        image.command = vec!["container".to_owned()];
        image.ports = vec![CLIENT_PORT];
        image
    }

    /// An image of one static binary, equivalent to its target in the `Dockerfile`.
    pub fn for_binary(name: &str, binary: &Path, path: &str) -> Self {
        Self {
            name: name.to_owned(),
            entries: vec![Entry { path: path.to_owned(), from: binary.to_owned() }],
            dirs: Vec::new(),
            entrypoint: vec![format!("/{path}")],
            command: Vec::new(),
            user: format!("{USER}:{USER}"),
            ports: Vec::new(),
        }
    }

    /// The pod sandbox image, which only sleeps.
    pub fn pause() -> Self {
        let mut image = Self::busybox();
        image.name = PAUSE.to_owned();
        image.entrypoint = ["/bin/busybox", "sleep", "2147483647"].map(str::to_owned).into();
        image
    }

    /// Busybox with its applets reached as `/bin/busybox APPLET`.
    pub fn busybox() -> Self {
        let mut image = Self::for_binary(BUSYBOX, Path::new("/bin/busybox"), "bin/busybox");
        image.user = "0:0".to_owned();
        image
    }

    /// Writes the archive. The same content gives the same bytes.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read or the archive not written.
    pub fn write(&self, archive: &Path) -> Result<()> {
        let layer = self.layer()?;
        let layer_hash = hex(&sha256(&layer));
        let config = self.config("amd64", "1970-01-01T00:00:00Z", &layer).to_string();
        let config_name = format!("{}.json", hex(&sha256(&config)));
        let layer_name = format!("{layer_hash}/layer.tar");
        let manifest = json!([{
            "Config": config_name,
            "RepoTags": [self.name],
            "Layers": [layer_name],
        }])
        .to_string();
        let file = File::create(archive).context(archive.display())?;
        let mut builder = Builder::new(file);
        append(&mut builder, &config_name, 0o644, config.as_bytes())?;
        append(&mut builder, &layer_name, 0o644, &layer)?;
        append(&mut builder, "manifest.json", 0o644, manifest.as_bytes())?;
        builder.into_inner()?;
        Ok(())
    }

    /// The OCI image configuration for `layer`.
    pub fn config(&self, architecture: &str, created: &str, layer: &[u8]) -> Value {
        let ports = self.ports.iter().map(|port| (format!("{port}/tcp"), json!({})));
        let ports = Value::Object(ports.collect());
        json!({
            "architecture": architecture,
            "os": "linux",
            "created": created,
            "config": {
                "Entrypoint": self.entrypoint,
                "Cmd": self.command,
                "ExposedPorts": ports,
                "User": self.user,
                "WorkingDir": "/",
            },
            "rootfs": {
                "type": "layers",
                "diff_ids": [format!("sha256:{}", hex(&sha256(layer)))],
            },
            "history": [{"created": created}],
        })
    }

    /// Builds the layer's tar archive.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be read.
    pub fn layer(&self) -> Result<Vec<u8>> {
        let mut builder = Builder::new(Vec::new());
        // List every directory: some runtimes make implicit ones accessible only to root.
        let paths = self.entries.iter().map(|entry| &entry.path).chain(&self.dirs);
        let mut dirs: Vec<&str> = paths.flat_map(|path| parents(path)).chain(["tmp"]).collect();
        dirs.sort_unstable();
        dirs.dedup();
        dirs.retain(|dir| !self.dirs.iter().any(|owned| owned.as_str() == *dir));
        for dir in dirs {
            let mode = if dir == "tmp" { 0o1777 } else { 0o755 };
            let mut header = header(mode, 0);
            header.set_entry_type(tar::EntryType::Directory);
            builder.append_data(&mut header, format!("{dir}/"), std::io::empty())?;
        }
        for dir in &self.dirs {
            let mut header = header(0o755, 0);
            header.set_entry_type(tar::EntryType::Directory);
            header.set_uid(USER);
            header.set_gid(USER);
            builder.append_data(&mut header, format!("{dir}/"), std::io::empty())?;
        }
        for entry in &self.entries {
            let content = std::fs::read(&entry.from).context(entry.from.display())?;
            append(&mut builder, &entry.path, 0o755, &content)?;
        }
        Ok(builder.into_inner()?)
    }
}

/// The ancestors of a path, outermost first.
fn parents(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').map(move |(end, _)| &path[..end])
}

/// Appends a file with zero UID, GID and mtime to a tar archive.
///
/// # Errors
///
/// Fails if it cannot be written.
pub fn append<W: std::io::Write>(
    builder: &mut Builder<W>,
    path: &str,
    mode: u32,
    content: &[u8],
) -> Result<()> {
    let mut header = header(mode, content.len() as u64);
    builder.append_data(&mut header, path, content)?;
    Ok(())
}

fn header(mode: u32, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_mode(mode);
    header.set_size(size);
    header.set_mtime(0);
    header.set_uid(0);
    header.set_gid(0);
    header
}

/// Encodes a digest as lowercase hex.
pub fn hex(digest: &[u8]) -> String {
    digest.iter().map(|byte| format!("{byte:02x}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn broker_image_exposes_client_port() {
        let config = Image::for_broker("broker:1", Path::new("broker")).config("amd64", "", &[]);
        assert_eq!(config["config"]["ExposedPorts"], json!({"9092/tcp": {}}));
    }

    #[test]
    fn directories_precede_their_contents() -> Result<()> {
        let program = tempfile::NamedTempFile::new()?;
        let layer = Image::for_broker("broker:1", program.path()).layer()?;
        let mut seen = vec![PathBuf::new()];
        for entry in tar::Archive::new(&layer[..]).entries()? {
            let path = entry?.path()?.into_owned();
            assert!(
                seen.iter().any(|it| path.parent() == Some(it.as_path())),
                "{}",
                path.display()
            );
            seen.push(path);
        }
        assert!(seen.contains(&PathBuf::from("var/lib/kafka/data")), "{seen:?}");
        Ok(())
    }

    #[test]
    fn broker_user_owns_parent_of_data_directory() -> Result<()> {
        let program = tempfile::NamedTempFile::new()?;
        let layer = Image::for_broker("broker:1", program.path()).layer()?;
        let mut owners = Vec::new();
        for entry in tar::Archive::new(&layer[..]).entries()? {
            let entry = entry?;
            if entry.path()?.ends_with("var/lib/kafka") {
                owners.push(entry.header().uid()?);
            }
        }
        assert_eq!(owners, [USER]);
        Ok(())
    }
}
