//! The metadata snapshot of a backup, and its encrypted credentials and files.

use std::collections::BTreeMap;

use barnabas_backup_core::snapshot::{
    decode_image, encode_metadata, seal_credentials, topic_defaults,
};
use barnabas_backup_core::{BackupKey, Files, Generation, seal_files, unseal_files};
use barnabas_metadata::Image;
use barnabas_metadata::image::Provenance;
use barnabas_metadata::record::{
    MetadataRecord, PartitionRecord, TopicRecord, UserScramCredentialRecord,
};
use barnabas_wire::Source;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::json::PARTITION;
use crate::memory::bounded;
use crate::metadata;

/// The first byte of an input selects its kind.
const SNAPSHOT: u8 = 0;
/// Records as in [`metadata::run`], which the target wraps in JSON and Base64.
const RECORDS: u8 = 1;
const CREDENTIALS: u8 = 2;
const KINDS: u8 = 4;

const EMPTY_SNAPSHOT: &[u8] = br#"{"version":1,"records":[]}"#;
const KEY: [u8; 32] = [b'k'; 32];
const NONCE: [u8; 12] = [7; 12];
const MEMORY_PER_BYTE: usize = 256;
const MEMORY_SLACK: usize = 1 << 20;

/// Decodes a snapshot or an encrypted object. Only the unchanged ciphertext may be accepted.
pub fn run(data: &[u8]) {
    let (Some((kind, data)), Ok(key)) = (data.split_first(), BackupKey::parse(&KEY)) else {
        return;
    };
    let kind = kind % KINDS;
    let is_decrypted = bounded(MEMORY_SLACK + data.len() * MEMORY_PER_BYTE, || match kind {
        SNAPSHOT | RECORDS => {
            use_snapshot(&if kind == RECORDS { wrap(data) } else { data.to_vec() });
            false
        }
        CREDENTIALS => decode_image(EMPTY_SNAPSHOT, Some((&key, data))).is_ok(),
        _ => unseal_files(&key, data).is_ok(),
    });
    assert_eq!(is_decrypted, sealed(kind).is_some_and(|sealed| sealed == data));
}

/// An input of any kind.
pub fn seed(source: &mut Source) -> Vec<u8> {
    let kind = source.below(KINDS.into()) as u8;
    let content = match kind {
        SNAPSHOT => wrap(&metadata::seed(source)),
        RECORDS => metadata::seed(source),
        _ => sealed(kind).unwrap_or_default(),
    };
    [vec![kind], content].concat()
}

/// A cluster with one partition and one user.
pub(crate) fn image() -> Image {
    let topic_id = PARTITION.topic_id;
    let partition = PartitionRecord { topic_id, partition_id: 0, ..Default::default() };
    let records: [MetadataRecord; 3] = [
        TopicRecord { name: "t".to_owned(), topic_id }.into(),
        PartitionRecord { replicas: vec![1], isr: vec![1], ..partition }.into(),
        UserScramCredentialRecord { name: "u".into(), mechanism: 1, ..Default::default() }.into(),
    ];
    Image::from_records(&records, Provenance::default()).unwrap_or_default()
}

fn use_snapshot(bytes: &[u8]) {
    let Ok(image) = decode_image(bytes, None) else { return };
    let _ = topic_defaults(&image, &BTreeMap::new());
    if let Ok(encoded) = encode_metadata(&image, &Generation::default()) {
        assert!(decode_image(&encoded, None).is_ok(), "{image:?}");
    }
}

/// The valid encrypted object of a kind.
fn sealed(kind: u8) -> Option<Vec<u8>> {
    let key = BackupKey::parse(&KEY).ok()?;
    match kind {
        SNAPSHOT | RECORDS => None,
        CREDENTIALS => seal_credentials(&key, NONCE, &image()).ok(),
        _ => seal_files(&key, NONCE, &Files::from([("ca.key".to_owned(), vec![1, 2])])).ok(),
    }
}

fn wrap(records: &[u8]) -> Vec<u8> {
    let texts: Vec<_> = metadata::values(records).map(|value| STANDARD.encode(value)).collect();
    format!(r#"{{"version":1,"records":{texts:?}}}"#).into_bytes()
}
