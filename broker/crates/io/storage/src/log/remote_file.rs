//! The file `remote.metadata`, which stands in for the segments that exist only in the bucket.
//!
//! The content is a [`SliceIndex`] without batches, from the log start offset to the local start
//! offset. It is durable before a local segment is deleted. Without it, recovery would start the
//! log at the first local segment, and the leader would then expire everything below.

use std::path::Path;

use super::files::ScannedDir;
use super::producers::load_snapshot;
use crate::disk::{Disk, DiskError, OpenMode, PartitionDir, Severity, read_file, write_atomically};
use crate::producer::{SNAPSHOT_BYTES_MAX, encode};
use crate::segment::{Suffix, file_name};
use crate::slice::SliceIndex;

/// Name in the partition directory.
pub(super) const REMOTE_FILE: &str = "remote.metadata";
/// An empty file that exists only while [`REMOTE_FILE`] should, so that its loss is noticed.
const MARKER_FILE: &str = "tiered.marker";

/// Reads the file if the directory has one. A corrupt or lost file reads as starting and ending at
/// offset 0, which deletes nothing, locally or in the bucket.
pub(super) fn load(
    disk: &dyn Disk,
    dir: &Path,
    scanned: &ScannedDir,
) -> Result<Option<SliceIndex>, DiskError> {
    if !scanned.entries.iter().any(|entry| entry.name == REMOTE_FILE || entry.name == MARKER_FILE) {
        return Ok(None);
    }
    let path = dir.join(REMOTE_FILE);
    let content = read_file(disk, &path, 2 * SNAPSHOT_BYTES_MAX)?.unwrap_or_default();
    let state = SliceIndex::decode(&content).inspect_err(|error| {
        tracing::warn!(%error, path = %path.display(), "using the checkpointed log start offset");
    });
    Ok(Some(state.unwrap_or_default()))
}

/// Replaces the file durably.
pub(super) fn store(partition_dir: &PartitionDir, state: &SliceIndex) -> Result<(), DiskError> {
    let path = partition_dir.path(REMOTE_FILE);
    write_atomically(partition_dir.disk(), &path, &state.encode(), true)?;
    create_marker(partition_dir)
}

/// Call once the file is durable. Ignores a full volume, since every deletion calls this again.
pub(super) fn create_marker(partition_dir: &PartitionDir) -> Result<(), DiskError> {
    match partition_dir.disk().open(&partition_dir.path(MARKER_FILE), OpenMode::Truncate) {
        Err(error) if error.severity() != Severity::Full => Err(error),
        _ => Ok(()),
    }
}

/// Removes the file durably.
pub(super) fn remove(partition_dir: &PartitionDir) -> Result<(), DiskError> {
    for name in [MARKER_FILE, REMOTE_FILE] {
        match partition_dir.disk().remove_file(&partition_dir.path(name)) {
            Err(error) if !error.is_not_found() => return Err(error),
            _ => partition_dir.sync()?,
        }
    }
    Ok(())
}

/// Writes the producer snapshot at the local start offset, unless an intact one exists. It needs no
/// sync, because recovery calls this again.
pub(super) fn ensure_snapshot(
    partition_dir: &PartitionDir,
    state: &SliceIndex,
) -> Result<(), DiskError> {
    if load_snapshot(partition_dir, state.end_offset)?.is_some() {
        return Ok(());
    }
    let path = partition_dir.path(&file_name(state.end_offset, Suffix::Snapshot));
    write_atomically(partition_dir.disk(), &path, &encode(state.producers.iter()), false)
}
