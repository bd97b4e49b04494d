//! Checks that the objects of a backup exist and are intact.

use barnabas_backup::{BackupKey, GenerationSummary, TopicBackup, unseal_files};
use barnabas_objects::Bucket;
use barnabas_tiering::FormatError;
use crc_fast::{CrcAlgorithm, Digest};
use futures::{StreamExt, stream};

use crate::error::ReadError;
use crate::reader::{BackupReader, ranges};

const CONCURRENT_OBJECTS: usize = 8;

/// How segments are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// Compare sizes, without downloads.
    Sizes,
    /// Also download everything and compare checksums.
    Checksums,
}

/// The result of a check that ran to its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verification {
    /// The number of objects checked.
    pub objects: u64,
    /// Their expected size.
    pub bytes: u64,
    /// The missing or corrupt objects, each with the partition or other content that it holds.
    pub problems: Vec<(String, ReadError)>,
}

impl Verification {
    /// Records damage. Any other error says nothing about the backup, and ends the check.
    fn record(&mut self, subject: &str, result: Result<(), ReadError>) -> Result<(), ReadError> {
        match result {
            Err(error) if error.is_damage() => {
                self.problems.push((subject.to_owned(), error));
                Ok(())
            }
            other => other,
        }
    }
}

/// Checks a generation. With a `key`, also checks that its secrets can be decrypted.
pub async fn verify_generation(
    reader: &BackupReader,
    summary: &GenerationSummary,
    key: Option<&BackupKey>,
    depth: Depth,
) -> Result<Verification, ReadError> {
    let mut metadata = Verification::default();
    for it in summary.objects() {
        let result = check(&reader.store, &it.key, it.bytes, it.crc, Depth::Checksums).await;
        metadata.record("metadata", result)?;
        metadata.objects += 1;
        metadata.bytes += it.bytes;
    }
    if !metadata.problems.is_empty() {
        return Ok(metadata);
    }
    reader.image(summary, key).await?;
    if let Some((key, sealed)) = key.zip(reader.sealed_files(summary).await?) {
        unseal_files(key, &sealed).map_err(|it| ReadError::content("the secret files", it))?;
    }
    let mut all = verify_topics(reader, &reader.generation(summary).await?.topics, depth).await?;
    all.objects += metadata.objects;
    all.bytes += metadata.bytes;
    Ok(all)
}

/// Checks the segments of `topics`.
pub async fn verify_topics(
    reader: &BackupReader,
    topics: &[TopicBackup],
    depth: Depth,
) -> Result<Verification, ReadError> {
    let mut objects = Vec::new();
    for topic in topics {
        for partition in &topic.partitions {
            let name = format!("{}-{}", topic.name, partition.partition);
            for it in &partition.segments {
                objects.push((name.clone(), it.log_key(), it.log_bytes, it.log_crc));
                objects.push((name.clone(), it.index_key(), it.index_bytes, it.index_crc));
            }
        }
    }
    let checks = stream::iter(objects).map(|(name, key, bytes, crc)| async move {
        (name, bytes, check(&reader.store, &key, bytes, crc.into(), depth).await)
    });
    let mut checks = checks.buffered(CONCURRENT_OBJECTS);
    let mut verification = Verification::default();
    while let Some((name, bytes, result)) = checks.next().await {
        verification.record(&name, result)?;
        verification.objects += 1;
        verification.bytes += bytes;
    }
    Ok(verification)
}

async fn check(
    store: &Bucket,
    key: &str,
    bytes: u64,
    crc: u64,
    depth: Depth,
) -> Result<(), ReadError> {
    let corrupt = |cause: String| ReadError::content(key, FormatError::Corrupt(cause));
    let size = store.size(key).await?;
    if size != bytes {
        return Err(corrupt(format!("expected {bytes} bytes, found {size}")));
    }
    if depth == Depth::Checksums {
        let mut digest = Digest::new(CrcAlgorithm::Crc32Iscsi);
        for range in ranges(bytes) {
            digest.update(&store.get_range(key, range).await?);
        }
        if digest.finalize() != crc {
            return Err(corrupt("checksum mismatch".to_owned()));
        }
    }
    Ok(())
}
