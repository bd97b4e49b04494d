//! Images of Apache Kafka, assembled without a registry from Maven's jars and the host's JDK.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::error::{Context, Result};
use crate::image::{Entry, Image};
use crate::test_cluster::{LocalCluster, packages};
use crate::{cache, clients, process, progress, repository};

/// The operator's default worker image, which the assembled one stands in for.
pub const WORKER_IMAGE: &str = "docker.io/apache/kafka:4.3.1";
/// The plugin image of `examples/postgres-cdc`.
pub const DEBEZIUM_IMAGE: &str = "localhost/debezium-postgres:3.7.1";
/// The plugin image of `examples/postgres-sink`.
const JDBC_IMAGE: &str = "localhost/debezium-jdbc:3.6.0";
/// The plugin image of `examples/iceberg`.
const ICEBERG_IMAGE: &str = "localhost/iceberg-sink:1.12.0";

/// An image with the jars of a Kafka 4.3 broker in `/opt/kafka/libs`, and no start script.
pub const KAFKA_IMAGE: &str = "localhost/kafka:4.3";

const ARCHIVE: &str = "image.tar";

/// Loads the images for Kafka Connect into every node. The first call on a host builds them.
///
/// # Errors
///
/// Fails if an image cannot be built or containerd rejects it.
pub fn load_images(cluster: &LocalCluster) -> Result<()> {
    cluster.load_archive(&archive("testkit/connect/worker", WORKER_IMAGE, assemble_worker)?)?;
    cluster.load_archive(&archive("examples/postgres-sink", JDBC_IMAGE, assemble_debezium)?)?;
    cluster.load_archive(&archive("testkit/connect/debezium", DEBEZIUM_IMAGE, assemble_debezium)?)
}

/// Like [`load_images`], for the plugin of `examples/iceberg`.
///
/// # Errors
///
/// See [`load_images`].
pub fn load_iceberg_image(cluster: &LocalCluster) -> Result<()> {
    cluster.load_archive(&archive("examples/iceberg", ICEBERG_IMAGE, |sources, root| {
        clients::fetch(&sources.join("pom.xml"), &plugin_dir(root)?)
    })?)
}

/// Like [`load_images`], for [`KAFKA_IMAGE`].
///
/// # Errors
///
/// See [`load_images`].
pub fn load_kafka_image(cluster: &LocalCluster) -> Result<()> {
    cluster.load_archive(&archive("e2e/clients/kafka-previous", KAFKA_IMAGE, assemble_worker)?)
}

/// Returns the cached archive of the image that `assemble` builds from the directory `sources`.
fn archive(
    sources: &str,
    image: &str,
    assemble: fn(&Path, &Path) -> Result<()>,
) -> Result<PathBuf> {
    process::require(clients::JAVA)?;
    packages::ensure(&[("busybox", "busybox-static")])?;
    let name = format!("connect-{}", sources.rsplit('/').next().unwrap_or(sources));
    let sources = repository().join(sources);
    let mut inputs = image.as_bytes().to_vec();
    for file in files(&sources)? {
        inputs.extend(fs::read(file)?);
    }
    let dir = cache::get_or_create(&name, &[&inputs], |dir| {
        progress::step(&format!("build {image} (once)"), || {
            let root = tempfile::tempdir_in(dir)?;
            assemble(&sources, root.path())?;
            from_root(image, root.path())?.write(&dir.join(ARCHIVE))
        })
    })?;
    Ok(dir.join(ARCHIVE))
}

fn assemble_worker(sources: &Path, root: &Path) -> Result<()> {
    clients::fetch(&sources.join("pom.xml"), &root.join("opt/kafka/libs"))?;
    let script = repository().join("testkit/connect/worker/root.sh");
    process::output(Command::new(script).arg(root)).map(drop)
}

fn assemble_debezium(sources: &Path, root: &Path) -> Result<()> {
    clients::fetch_archive(&sources.join("pom.xml"), &plugin_dir(root)?)
}

/// Adds `cp` to a plugin image, and returns its empty directory for the jars.
fn plugin_dir(root: &Path) -> Result<PathBuf> {
    for dir in ["bin", "plugin"] {
        fs::create_dir(root.join(dir))?;
    }
    fs::copy("/bin/busybox", root.join("bin/cp"))?;
    Ok(root.join("plugin"))
}

/// An image of all files below `root`.
fn from_root(name: &str, root: &Path) -> Result<Image> {
    let mut entries = Vec::new();
    for from in files(root)? {
        entries.push(Entry { path: from.strip_prefix(root)?.display().to_string(), from });
    }
    Ok(Image {
        name: name.to_owned(),
        entries,
        dirs: Vec::new(),
        entrypoint: Vec::new(),
        command: Vec::new(),
        user: "1000:1000".to_owned(),
        ports: Vec::new(),
    })
}

/// The files below `dir` at any depth, sorted.
fn files(dir: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(dir).context(dir.display())? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(path: &str) -> String {
        fs::read_to_string(repository().join(path)).unwrap()
    }

    #[test]
    fn worker_image_has_version_of_its_jars() {
        let (_, tag) = WORKER_IMAGE.split_once(':').unwrap();
        let version = format!("<kafka.version>{tag}</kafka.version>");
        assert!(read("testkit/connect/worker/pom.xml").contains(&version));
    }

    #[test]
    fn examples_use_tested_plugin_versions() {
        let (_, tag) = DEBEZIUM_IMAGE.split_once(':').unwrap();
        let (_, jdbc) = JDBC_IMAGE.split_once(':').unwrap();
        let (_, iceberg) = ICEBERG_IMAGE.split_once(':').unwrap();
        for (path, expected) in [
            ("examples/iceberg/pom.xml", format!("<iceberg.version>{iceberg}<")),
            ("examples/iceberg/kafka.yaml", format!("image: {ICEBERG_IMAGE}\n")),
            ("testkit/connect/debezium/pom.xml", format!("<version>{tag}.Final</version>")),
            ("examples/postgres-cdc/Dockerfile", format!("postgres-{tag}.Final-plugin.tar.gz")),
            ("examples/postgres-cdc/connect.yaml", format!("image: {DEBEZIUM_IMAGE}\n")),
            ("examples/postgres-sink/connect.yaml", format!("image: {DEBEZIUM_IMAGE}\n")),
            ("examples/postgres-sink/connect.yaml", format!("image: {JDBC_IMAGE}\n")),
            ("examples/postgres-sink/pom.xml", format!("<version>{jdbc}.Final</version>")),
        ] {
            assert!(read(path).contains(&expected), "{path} lacks {expected}");
        }
    }
}
