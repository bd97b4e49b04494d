//! The reads that the checks of the newest and of older generations share.

use barnabas_backup_core::{Catalog, Generation, GenerationSummary, Pack};
use barnabas_backup_store::{BackupReader, Depth, ReadError, verify_segment};
use barnabas_objects::Bucket;
use barnabas_tiering::RemoteSegment;

use crate::service::Findings;

/// What a read-back reads, and where it records damage.
#[derive(Clone, Copy)]
pub(crate) struct Checker<'a> {
    pub reader: &'a BackupReader,
    pub store: &'a Bucket,
    pub findings: &'a Findings,
    pub catalog: &'a Catalog,
}

impl Checker<'_> {
    /// Whether the `segments` of one object, each with its leader epoch, are all intact. Adds the
    /// size of the object to `debt`.
    pub(crate) async fn is_intact(
        self,
        segments: &[(RemoteSegment, i32)],
        debt: &mut u64,
    ) -> Result<bool, ReadError> {
        let Some((first, epoch)) = segments.first() else { return Ok(true) };
        if first.pack.is_none() {
            return Ok(find_damage(self.reader, first, *epoch, debt).await?.is_none());
        }
        let Some(pack) = self.store.find(&first.log_key()).await? else { return Ok(false) };
        *debt = debt.saturating_add(pack.bytes.len() as u64);
        let has_size = first.pack.is_some_and(|it| it.pack_bytes == pack.bytes.len() as u64);
        Ok(has_size && segments.iter().all(|(it, _)| Pack::extract(&pack.bytes, it).is_some()))
    }
}

/// Checks the objects that describe a generation, except for its topic list.
pub(crate) async fn check_descriptions(
    reader: &BackupReader,
    summary: &GenerationSummary,
) -> Result<(), ReadError> {
    let objects: Vec<_> = summary.objects().filter(|it| **it != summary.topics).collect();
    for object in objects {
        reader.object(object).await?;
    }
    Ok(())
}

/// Checks all objects that describe a generation, and returns its topics.
pub(crate) async fn read_descriptions(
    reader: &BackupReader,
    summary: &GenerationSummary,
) -> Result<Generation, ReadError> {
    check_descriptions(reader, summary).await?;
    reader.generation(summary).await
}

/// Returns the damage of a segment, if any, and adds its size to `debt`.
pub(crate) async fn find_damage(
    reader: &BackupReader,
    segment: &RemoteSegment,
    leader_epoch: i32,
    debt: &mut u64,
) -> Result<Option<ReadError>, ReadError> {
    match verify_segment(reader, segment, leader_epoch, Depth::Checksums).await.pop() {
        Some(error) if !error.is_damage() => Err(error),
        damage => {
            *debt = debt.saturating_add(segment.stored_bytes());
            Ok(damage)
        }
    }
}
