//! The cluster metadata and the secret files of a generation.

use std::collections::{BTreeMap, BTreeSet};

use barnabas_metadata::config::{self, ConfigDef, Layers, Scope};
use barnabas_metadata::image::{ConfigResource, ConfigResourceType, Delta, Provenance};
use barnabas_metadata::record::{MetadataRecord, RemoveTopicRecord};
use barnabas_metadata::reserved::{StoredEntry, is_placement_resource};
use barnabas_metadata::{EXTENSIONS_FEATURE, Image};
use barnabas_tiering::{FormatError, format};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::error::{ContentError, corrupt};
use crate::generation::Generation;
use crate::key::{BackupKey, KeyError};

/// Starts the line of `check-bucket` that has the sealed files in base64. The operator parses it.
pub const SEALED_FILES_LABEL: &str = "Encrypted files:";
const CREDENTIALS: &str = "credentials";
const FILES: &str = "files";
/// The version of metadata with tenants or links.
const EXTENSIONS_VERSION: u32 = 2;

/// File contents by name.
pub type Files = BTreeMap<String, Vec<u8>>;

/// Metadata records in Kafka's format, in Base64.
#[derive(Serialize, Deserialize)]
struct StoredRecords {
    records: Vec<String>,
}

/// File contents in Base64.
#[derive(Serialize, Deserialize)]
struct StoredFiles {
    files: BTreeMap<String, String>,
}

/// Encodes `image` without credentials, and with only the topics of `generation`.
pub fn encode_metadata(image: &Image, generation: &Generation) -> Result<Vec<u8>, ContentError> {
    let kept: BTreeSet<_> = generation.topics.iter().map(|topic| topic.id).collect();
    let mut delta = Delta::new(image);
    for topic in image.topics.iter().filter(|topic| !kept.contains(&topic.id)) {
        let removal = MetadataRecord::from(RemoveTopicRecord { topic_id: topic.id });
        delta.replay(&removal).map_err(|error| ContentError::Encode(error.to_string()))?;
    }
    encode_records(&delta.finish(image.provenance).0, |record| !is_credential(record))
}

/// The cleanup policy and retention of topics without overrides. `file` has the static configs.
pub fn topic_defaults(image: &Image, file: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let (none, dynamic) = (BTreeMap::new(), image.configs.get(&ConfigResource::default_broker()));
    let layers = Layers { broker: &none, default_broker: dynamic.map_or(&none, |it| it), file };
    let entry = |name: &str| Some((name.to_owned(), layers.topic_default(name)?.to_string()));
    ["cleanup.policy", "retention.bytes", "retention.ms"].into_iter().filter_map(entry).collect()
}

/// Encrypts the credentials of `image`. `nonce` must be random.
pub fn seal_credentials(
    key: &BackupKey,
    nonce: [u8; 12],
    image: &Image,
) -> Result<Vec<u8>, ContentError> {
    Ok(key.seal(CREDENTIALS, nonce, encode_records(image, is_credential)?)?)
}

/// Builds an image from the outputs of [`encode_metadata`] and [`seal_credentials`].
pub fn decode_image(
    metadata: &[u8],
    credentials: Option<(&BackupKey, &[u8])>,
) -> Result<Image, ContentError> {
    let mut records = decode_records(metadata)?;
    if let Some((key, sealed)) = credentials {
        records.extend(decode_records(&key.open(CREDENTIALS, sealed)?)?);
    }
    Ok(Image::from_records(&records, Provenance::default()).map_err(corrupt)?)
}

/// Encrypts `files`. `nonce` must be random.
pub fn seal_files(key: &BackupKey, nonce: [u8; 12], files: &Files) -> Result<Vec<u8>, KeyError> {
    let files = files.iter().map(|(name, content)| (name.clone(), STANDARD.encode(content)));
    key.seal(FILES, nonce, format::encode(&StoredFiles { files: files.collect() }))
}

/// Decrypts the output of [`seal_files`].
pub fn unseal_files(key: &BackupKey, sealed: &[u8]) -> Result<Files, ContentError> {
    let stored: StoredFiles = format::decode(&key.open(FILES, sealed)?)?;
    let mut files = Files::new();
    for (name, content) in stored.files {
        files.insert(name, STANDARD.decode(content).map_err(corrupt)?);
    }
    Ok(files)
}

/// Whether `key` decrypts two outputs of [`seal_credentials`] or [`seal_files`] to the same bytes.
pub fn is_same_secret(key: &BackupKey, first: &[u8], second: &[u8]) -> bool {
    [CREDENTIALS, FILES].into_iter().any(|purpose| {
        matches!((key.open(purpose, first), key.open(purpose, second)), (Ok(a), Ok(b)) if a == b)
    })
}

/// An unknown broker config may hold a secret, so it counts as a credential.
fn is_credential(record: &MetadataRecord) -> bool {
    match record {
        MetadataRecord::UserScramCredential(_) | MetadataRecord::DelegationToken(_) => true,
        MetadataRecord::Config(it) if it.resource_type == ConfigResourceType::Broker.value() => {
            StoredEntry::of(it).is_none()
                && it.name != EXTENSIONS_FEATURE
                && !is_placement_resource(&it.resource_name)
                && config::find(Scope::Broker, &it.name).ok().is_none_or(ConfigDef::is_sensitive)
        }
        _ => false,
    }
}

fn encode_records(
    image: &Image,
    is_included: fn(&MetadataRecord) -> bool,
) -> Result<Vec<u8>, ContentError> {
    let version = image.features.metadata_version_or_oldest();
    let mut records = Vec::new();
    for record in image.records().into_iter().filter(is_included) {
        let value = record.encode(version).map_err(|it| ContentError::Encode(it.to_string()))?;
        records.push(STANDARD.encode(value));
    }
    let is_plain = image.tenants.is_empty() && image.links.iter().next().is_none();
    let stored_as = if is_plain { format::VERSION } else { EXTENSIONS_VERSION };
    Ok(format::encode_as(stored_as, &StoredRecords { records }))
}

fn decode_records(bytes: &[u8]) -> Result<Vec<MetadataRecord>, FormatError> {
    let stored: StoredRecords = format::decode_up_to(EXTENSIONS_VERSION, bytes)?;
    let values = stored.records.iter().map(|text| STANDARD.decode(text).map_err(corrupt));
    values.map(|value| MetadataRecord::decode(Bytes::from(value?)).map_err(corrupt)).collect()
}
