//! The reads that the checks of the newest and of older generations share.

use barnabas_backup::GenerationSummary;
use barnabas_backup_store::{BackupReader, Depth, ReadError, verify_segment};
use barnabas_tiering::RemoteSegment;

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
