//! Checks that the objects of a backup exist, and that a restore can load them.

use barnabas_backup_core::{BackupKey, GenerationSummary, TopicBackup, unseal_files};
use barnabas_objects::Bucket;
use barnabas_records::crc::crc32c;
use barnabas_tiering::RemoteSegment;
use futures::{StreamExt, stream};

use crate::error::ReadError;
use crate::reader::BackupReader;
use crate::segment::{CHECKSUM_MISMATCH, SegmentReader};

const CONCURRENT_SEGMENTS: usize = 8;

/// How segments are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Depth {
    /// Compare sizes, without downloads.
    Sizes,
    /// Also download everything, and check it as a restore does.
    Checksums,
}

/// The result of a check that ran to its end.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verification {
    /// The number of objects checked. A segment counts as two, even in a pack.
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
        let sized = check_size(&reader.store, &it.key, it.bytes).await;
        metadata.record("metadata", sized.and(reader.object(it).await.map(drop)))?;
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
    let mut all = Verification::default();
    match reader.generation(summary).await {
        Ok(content) => all = verify_topics(reader, &content.topics, depth).await?,
        Err(error) => all.record("metadata", Err(error))?,
    }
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
    let mut segments = Vec::new();
    for topic in topics {
        for log in &topic.partitions {
            let name = format!("{}-{}", topic.name, log.partition);
            for segment in &log.segments {
                segments.push((name.clone(), segment.clone(), log.leader_epoch));
            }
        }
    }
    let checks = stream::iter(segments).map(|(name, segment, epoch)| async move {
        let errors = verify_segment(reader, &segment, epoch, depth).await;
        (name, segment.stored_bytes(), errors)
    });
    let mut checks = checks.buffered(CONCURRENT_SEGMENTS);
    let mut verification = Verification::default();
    while let Some((name, bytes, errors)) = checks.next().await {
        errors.into_iter().try_for_each(|error| verification.record(&name, Err(error)))?;
        verification.objects += 2;
        verification.bytes = verification.bytes.saturating_add(bytes);
    }
    Ok(verification)
}

/// Checks a segment of a partition that was backed up in `leader_epoch`. Returns the errors of its
/// batches and its index.
pub async fn verify_segment(
    reader: &BackupReader,
    segment: &RemoteSegment,
    leader_epoch: i32,
    depth: Depth,
) -> Vec<ReadError> {
    let (store, pack_bytes) = (&reader.store, segment.pack.map(|slot| slot.pack_bytes));
    let log_bytes = pack_bytes.unwrap_or(segment.log_bytes);
    let mut log = check_size(store, &segment.log_key(), log_bytes).await;
    let mut index = match pack_bytes {
        Some(_) => log.clone(),
        None => check_size(store, &segment.index_key(), segment.index_bytes).await,
    };
    if depth == Depth::Checksums && log.is_ok() {
        log = check_batches(store, SegmentReader::new(segment, leader_epoch)).await;
    }
    if depth == Depth::Checksums && index.is_ok() {
        index = check_index(store, segment).await;
    }
    let mut errors: Vec<_> = log.err().into_iter().chain(index.err()).collect();
    errors.dedup();
    errors
}

async fn check_size(store: &Bucket, key: &str, bytes: u64) -> Result<(), ReadError> {
    let size = store.size(key).await?;
    if size != bytes {
        return Err(ReadError::corrupt(key, format!("expected {bytes} bytes, found {size}")));
    }
    Ok(())
}

async fn check_batches(store: &Bucket, mut batches: SegmentReader) -> Result<(), ReadError> {
    while batches.read(store).await?.is_some() {}
    Ok(())
}

/// The checksum suffices, because brokers decode an index before they upload it.
async fn check_index(store: &Bucket, segment: &RemoteSegment) -> Result<(), ReadError> {
    let key = segment.index_key();
    let crc = crc32c(&store.get_range(&key, segment.index_range()).await?);
    if crc == segment.index_crc { Ok(()) } else { Err(ReadError::corrupt(&key, CHECKSUM_MISMATCH)) }
}
