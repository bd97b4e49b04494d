//! Multi-architecture images as OCI layout archives, for `oras`, `skopeo` and `ctr`. Without the
//! containerd image store, Docker allows one image per tag, so the first architecture gets the tag
//! and the others get `TAG-ARCHITECTURE`.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::Path;

use flate2::read::GzDecoder;
use serde_json::{Value, json};
use tar::Builder;

use super::commit::Commit;
use super::{VERSION, archive};
use crate::artifacts::Architecture;
use crate::cache::sha256;
use crate::error::{Context, Result};
use crate::image::{Image, append, hex};

const INDEX: &str = "application/vnd.oci.image.index.v1+json";
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG: &str = "application/vnd.oci.image.config.v1+json";
const LAYER: &str = "application/vnd.oci.image.layer.v1.tar+gzip";

/// Blob contents by path.
#[derive(Default)]
struct Blobs(BTreeMap<String, Vec<u8>>);

/// Packs per-architecture images of the same name into one archive.
pub(super) fn pack(commit: &Commit, images: &[(Architecture, Image)]) -> Result<Vec<u8>> {
    let mut blobs = Blobs::default();
    let mut manifests = Vec::new();
    let mut docker_manifests = Vec::new();
    for (architecture, image) in images {
        let (manifest, mut docker) = blobs.add_image(commit, *architecture, image)?;
        if !docker_manifests.is_empty() {
            docker["RepoTags"] = json!([format!("{}-{}", image.name, architecture.name())]);
        }
        manifests.push(manifest);
        docker_manifests.push(docker);
    }
    let index_json = |manifests: &[Value]| {
        json!({"schemaVersion": 2, "mediaType": INDEX, "manifests": manifests}).to_string()
    };
    let mut index_descriptor = blobs.add(INDEX, index_json(&manifests).into_bytes());
    index_descriptor["annotations"] = json!({
        "io.containerd.image.name": images.first().map(|(_, image)| &image.name),
        "org.opencontainers.image.ref.name": VERSION,
    });
    let mut builder = Builder::new(Vec::new());
    for (path, content) in [
        ("oci-layout", json!({"imageLayoutVersion": "1.0.0"}).to_string()),
        ("index.json", index_json(&[index_descriptor])),
        ("manifest.json", Value::Array(docker_manifests).to_string()),
    ] {
        append(&mut builder, path, 0o644, content.as_bytes())?;
    }
    for (path, content) in &blobs.0 {
        append(&mut builder, path, 0o644, content)?;
    }
    Ok(builder.into_inner()?)
}

/// Extracts one architecture's files from an image archive.
pub fn unpack(archive: &Path, architecture: Architecture, target: &Path) -> Result<()> {
    let layout = tempfile::tempdir()?;
    let packed = File::open(archive).context(archive.display())?;
    tar::Archive::new(packed).unpack(layout.path()).context(archive.display())?;
    let read = |path: &str| -> Result<Value> {
        let content = fs::read(layout.path().join(path)).context(path)?;
        Ok(serde_json::from_slice(&content)?)
    };
    let index = read(&blob_path(&read("index.json")?["manifests"][0]))?;
    let mut manifests = index["manifests"].as_array().into_iter().flatten();
    let name = architecture.name();
    let manifest = manifests.find(|it| it["platform"]["architecture"] == name);
    let manifest = manifest.context(format!("{} has no {name}", archive.display()))?;
    let layer = blob_path(&read(&blob_path(manifest))?["layers"][0]);
    let layer = File::open(layout.path().join(&layer)).context(layer)?;
    Ok(tar::Archive::new(GzDecoder::new(layer)).unpack(target)?)
}

impl Blobs {
    /// Stores a blob and returns its descriptor.
    fn add(&mut self, media_type: &str, content: Vec<u8>) -> Value {
        let digest = format!("sha256:{}", hex(&sha256(&content)));
        let size = content.len();
        self.0.insert(path(&digest), content);
        json!({"mediaType": media_type, "digest": digest, "size": size})
    }

    /// Stores one architecture's image. Returns its OCI descriptor and its Docker manifest entry.
    fn add_image(
        &mut self,
        commit: &Commit,
        architecture: Architecture,
        image: &Image,
    ) -> Result<(Value, Value)> {
        let layer = image.layer()?;
        let mut config = image.config(architecture.name(), &commit.time, &layer);
        config["config"]["Labels"] = json!({
            "org.opencontainers.image.licenses": "Apache-2.0",
            "org.opencontainers.image.revision": commit.hash,
            "org.opencontainers.image.title": "Barnabas",
            "org.opencontainers.image.version": VERSION,
        });
        let config = self.add(CONFIG, config.to_string().into_bytes());
        let layer = self.add(LAYER, archive::compress(&layer)?);
        let docker = json!({
            "Config": blob_path(&config),
            "RepoTags": [image.name],
            "Layers": [blob_path(&layer)],
        });
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": MANIFEST,
            "config": config,
            "layers": [layer],
        });
        let mut manifest = self.add(MANIFEST, manifest.to_string().into_bytes());
        manifest["platform"] = json!({"os": "linux", "architecture": architecture.name()});
        Ok((manifest, docker))
    }
}

/// The path of a descriptor's blob.
fn blob_path(descriptor: &Value) -> String {
    path(descriptor["digest"].as_str().unwrap_or_default())
}

/// `sha256:abc` is in `blobs/sha256/abc`.
fn path(digest: &str) -> String {
    format!("blobs/{}", digest.replace(':', "/"))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    /// The files of an archive.
    fn files_of(archive: &[u8]) -> BTreeMap<String, Vec<u8>> {
        let mut files = BTreeMap::new();
        for entry in tar::Archive::new(archive).entries().expect("archive should be valid") {
            let mut entry = entry.expect("entry should be valid");
            let path = entry.path().expect("entry should have a path").display().to_string();
            let mut content = Vec::new();
            entry.read_to_end(&mut content).expect("entry should be readable");
            files.insert(path, content);
        }
        files
    }

    #[test]
    fn resolves_blobs_by_digest() {
        let program = tempfile::NamedTempFile::new().expect("temp file should be created");
        let image = || Image::for_broker("registry/broker:1", program.path());
        let commit = Commit { hash: "abc".to_owned(), time: "2026-01-01T00:00:00Z".to_owned() };
        let images = [(Architecture::Amd64, image()), (Architecture::Arm64, image())];
        let packed = pack(&commit, &images).expect("images should pack");
        assert!(
            packed == pack(&commit, &images).expect("images should pack"),
            "archives should be reproducible"
        );
        let files = files_of(&packed);
        let read = |path: &str| -> Value {
            serde_json::from_slice(&files[path]).expect("blob should be JSON")
        };
        let follow = |descriptor: &Value| read(&blob_path(descriptor));
        let top = read("index.json");
        let index_descriptor = &top["manifests"][0];
        assert_eq!(
            index_descriptor["annotations"]["io.containerd.image.name"],
            "registry/broker:1"
        );
        let index = follow(index_descriptor);
        for (at, architecture) in ["amd64", "arm64"].iter().enumerate() {
            let found = &index["manifests"][at];
            assert_eq!(found["platform"]["architecture"], *architecture);
            let manifest = follow(found);
            assert_eq!(follow(&manifest["config"])["architecture"], *architecture);
            let layer = blob_path(&manifest["layers"][0]);
            assert_eq!(manifest["layers"][0]["size"], files[&layer].len());
        }
        let docker_manifests = read("manifest.json");
        let tags = [("amd64", "registry/broker:1"), ("arm64", "registry/broker:1-arm64")];
        for (at, (architecture, tag)) in tags.into_iter().enumerate() {
            let found = &docker_manifests[at];
            assert_eq!(found["RepoTags"], json!([tag]));
            let config = read(found["Config"].as_str().expect("config should be a path"));
            assert_eq!(config["architecture"], architecture);
            assert!(
                files.contains_key(found["Layers"][0].as_str().expect("layer should be a path"))
            );
        }
    }

    #[test]
    fn unpacks_binary_per_architecture() -> Result<()> {
        let dir = tempfile::tempdir()?;
        let commit = Commit { hash: "abc".to_owned(), time: "2026-01-01T00:00:00Z".to_owned() };
        let both = [Architecture::Amd64, Architecture::Arm64];
        let mut images = Vec::new();
        for architecture in both {
            let program = dir.path().join(architecture.name());
            fs::write(&program, architecture.name())?;
            images.push((architecture, Image::for_broker("registry/broker:1", &program)));
        }
        let archive = dir.path().join("image.tar");
        fs::write(&archive, pack(&commit, &images)?)?;
        for architecture in both {
            let root = dir.path().join("root").join(architecture.name());
            unpack(&archive, architecture, &root)?;
            let program = fs::read_to_string(root.join("barnabas-broker"))?;
            assert_eq!(program, architecture.name());
        }
        Ok(())
    }
}
