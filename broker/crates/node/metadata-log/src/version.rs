//! Finds an unsupported `metadata.version` without changing any file.
//!
//! Replay finds it too, but only after log recovery and an election have written to the directory.

use std::path::Path;

use barnabas_metadata::feature::{METADATA_VERSION, MetadataVersion};
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::LogPosition;
use barnabas_records::{Batches, RecordBatch};
use barnabas_storage::DiskError;
use barnabas_storage::disk::{Disk, OpenMode};

use super::batch::RECORDS_MAX_BYTES;
use super::log::METADATA_DIR;
use super::{MetadataError, integrity, snapshot};

/// Read size, large enough for any batch.
const READ_BYTES: usize = 2 * RECORDS_MAX_BYTES;

/// Checks the newest snapshot in `metadata_log_dir` and the records after it.
///
/// # Errors
///
/// Fails only with [`MetadataError::UnsupportedVersion`]. Unreadable or corrupt files are reported
/// when the log is opened.
pub fn check_metadata_version(
    disk: &dyn Disk,
    metadata_log_dir: &Path,
) -> Result<(), MetadataError> {
    let dir = metadata_log_dir.join(METADATA_DIR);
    match find_in_log(disk, &dir) {
        Ok(Some(level)) => Err(MetadataError::UnsupportedVersion { dir, level }),
        Ok(None) | Err(_) => Ok(()),
    }
}

fn find_in_log(disk: &dyn Disk, dir: &Path) -> Result<Option<i16>, DiskError> {
    let entries = disk.list(dir)?;
    let snapshots = entries.iter().filter_map(|entry| snapshot::parse_name(&entry.name));
    let newest = snapshots.filter(|id| *id != LogPosition::BOOTSTRAP).max_by_key(|id| id.offset);
    // A snapshot begins with its feature levels.
    if let Some(id) = newest
        && let Some(level) = find_in_file(disk, &dir.join(snapshot::file_name(id)), 0, 1)?
    {
        return Ok(Some(level));
    }
    let start = newest.map_or(0, |id| id.offset);
    let segments = entries
        .iter()
        .rev()
        .filter_map(|entry| Some((integrity::segment_base(&entry.name)?, dir.join(&entry.name))));
    for (base, path) in segments {
        let level = find_in_file(disk, &path, start, usize::MAX)?;
        if level.is_some() || base <= start {
            return Ok(level);
        }
    }
    Ok(None)
}

/// Searches up to `batches` batches of metadata records, from the offset `start` on.
fn find_in_file(
    disk: &dyn Disk,
    path: &Path,
    start: i64,
    mut batches: usize,
) -> Result<Option<i16>, DiskError> {
    let file = disk.open(path, OpenMode::Read)?;
    let mut position = 0;
    loop {
        let before = position;
        let bytes = integrity::read(file.as_ref(), position, READ_BYTES)?;
        for batch in Batches::new(bytes).map_while(Result::ok) {
            position += batch.header.size() as u64;
            if batch.header.is_control() || batch.header.base_offset < start {
                continue;
            }
            let level = find_in_batch(&batch);
            batches -= 1;
            if level.is_some() || batches == 0 {
                return Ok(level);
            }
        }
        if position == before {
            return Ok(None);
        }
    }
}

/// Skips records that do not decode: a later release may have written them.
fn find_in_batch(batch: &RecordBatch) -> Option<i16> {
    batch.verify().ok()?;
    let payload = batch.decompress(RECORDS_MAX_BYTES).ok()?;
    for value in batch.records(&payload).map_while(Result::ok).filter_map(|record| record.value) {
        if let Ok(MetadataRecord::FeatureLevel(record)) =
            MetadataRecord::decode(payload.slice_ref(value))
            && record.name == METADATA_VERSION
            && MetadataVersion::from_level(record.feature_level).is_none()
        {
            return Some(record.feature_level);
        }
    }
    None
}
