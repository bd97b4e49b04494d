//! Snapshot files: `<end offset>-<epoch>.checkpoint` (KIP-630).

use std::io::IoSlice;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::{ControlRecord, Epoch, LogPosition, SnapshotHeader};
use barnabas_records::Batches;
use barnabas_storage::disk::{Disk, DiskFile, OpenMode, read_file};
use bytes::Bytes;

use super::batch::{BatchContent, control_batch, decode, metadata_batch};
use super::{MetadataError, integrity};

const SUFFIX: &str = ".checkpoint";
const PART_SUFFIX: &str = ".checkpoint.part";
const DELETED_SUFFIX: &str = ".checkpoint.deleted";
/// Sanity limit on the snapshot size, because snapshots are read into memory.
const BYTES_MAX: u64 = 4 << 30;
/// Upper bound on the size of the first batch, which holds the header and the voters.
const HEADER_BYTES_MAX: usize = 64 << 10;
/// Records per snapshot batch, chosen to stay below Kafka's 8 MiB batch limit.
const RECORDS_PER_BATCH: usize = 1_000;

/// A decoded snapshot.
#[derive(Debug, Default)]
pub(super) struct Snapshot {
    pub(super) control: Vec<ControlRecord>,
    pub(super) records: Vec<MetadataRecord>,
    pub(super) timestamp_ms: i64,
}

/// The input for writing a snapshot.
#[derive(Debug)]
pub(super) struct SnapshotContents {
    pub(super) id: LogPosition,
    /// The append time of the last batch that the snapshot covers.
    pub(super) timestamp_ms: i64,
    /// KRAFT_VERSION and KRAFT_VOTERS of a dynamic quorum.
    pub(super) control: Vec<ControlRecord>,
    pub(super) records: Vec<MetadataRecord>,
    pub(super) version: MetadataVersion,
}

pub(super) fn file_name(id: LogPosition) -> String {
    format!("{:020}-{:010}{SUFFIX}", id.offset, id.epoch.0)
}

pub(super) fn parse_name(name: &str) -> Option<LogPosition> {
    let (offset, epoch) = name.strip_suffix(SUFFIX)?.split_once('-')?;
    if offset.len() != 20 || epoch.len() != 10 {
        return None;
    }
    Some(LogPosition { offset: offset.parse().ok()?, epoch: Epoch(epoch.parse().ok()?) })
}

/// Lists complete snapshots, oldest first. Deletes `.part` and `.deleted` snapshot files.
pub(super) fn list(disk: &dyn Disk, dir: &Path) -> Result<Vec<LogPosition>, MetadataError> {
    let mut found = Vec::new();
    for entry in disk.list(dir)? {
        if entry.name.ends_with(PART_SUFFIX) || entry.name.ends_with(DELETED_SUFFIX) {
            disk.remove_file(&dir.join(&entry.name))?;
        }
        found.extend(parse_name(&entry.name));
    }
    found.sort_unstable_by_key(|id| (id.offset, id.epoch));
    Ok(found)
}

/// Writes a snapshot atomically and durably.
pub(super) fn write(
    disk: &dyn Disk,
    dir: &Path,
    contents: &SnapshotContents,
) -> Result<(), MetadataError> {
    let target = dir.join(file_name(contents.id));
    write_to(disk, &target, contents)
}

/// Writes a file in snapshot format to any path, such as `bootstrap.checkpoint`.
pub(super) fn write_to(
    disk: &dyn Disk,
    target: &Path,
    contents: &SnapshotContents,
) -> Result<(), MetadataError> {
    let part = part_path(target);
    let file = disk.open(&part, OpenMode::Truncate)?;
    write_batches(file.as_ref(), contents)
        .and_then(|()| finish(disk, file.as_ref(), &part, target))
        .inspect_err(|_| discard(disk, &part))
}

fn write_batches(file: &dyn DiskFile, contents: &SnapshotContents) -> Result<(), MetadataError> {
    let mut position = 0;
    let mut put = |bytes: &Bytes| {
        let result = file.write_at(&[IoSlice::new(bytes)], position);
        position += bytes.len() as u64;
        result
    };
    let epoch = contents.id.epoch;
    let header = SnapshotHeader { last_contained_log_timestamp_ms: contents.timestamp_ms };
    let mut control = vec![ControlRecord::SnapshotHeader(header)];
    control.extend(contents.control.iter().cloned());
    put(&control_batch(0, epoch, contents.timestamp_ms, &control))?;
    let mut offset = control.len() as i64;
    for records in contents.records.chunks(RECORDS_PER_BATCH) {
        let time = contents.timestamp_ms;
        put(&metadata_batch(offset, epoch, time, records, contents.version)?)?;
        offset += records.len() as i64;
    }
    put(&control_batch(offset, epoch, contents.timestamp_ms, &[ControlRecord::SnapshotFooter]))?;
    Ok(())
}

/// Deletes an unfinished snapshot: on a nearly full volume it holds space that the log needs.
fn discard(disk: &dyn Disk, part: &Path) {
    match disk.remove_file(part) {
        Err(error) if !error.is_not_found() => {
            tracing::warn!(%error, "failed to delete a partial snapshot; will retry at startup");
        }
        _ => {}
    }
}

/// Syncs a snapshot and renames it into place.
fn finish(
    disk: &dyn Disk,
    file: &dyn DiskFile,
    part: &Path,
    target: &Path,
) -> Result<(), MetadataError> {
    file.sync()?;
    disk.rename(part, target)?;
    if let Some(dir) = target.parent() {
        disk.sync_dir(dir)?;
    }
    Ok(())
}

/// Reads a snapshot; `None` when there is no such file.
pub(super) fn read(disk: &dyn Disk, path: &Path) -> Result<Option<Snapshot>, MetadataError> {
    let Some(content) = read_file(disk, path, BYTES_MAX)? else { return Ok(None) };
    let location = path.display().to_string();
    let mut snapshot = Snapshot::default();
    let mut complete = false;
    for batch in Batches::new(content.into()) {
        let batch =
            batch.map_err(|source| MetadataError::Batch { location: location.clone(), source })?;
        match decode(&batch, &location)?.content {
            BatchContent::Control(records) => {
                for record in records {
                    match record {
                        ControlRecord::SnapshotHeader(header) => {
                            snapshot.timestamp_ms = header.last_contained_log_timestamp_ms;
                        }
                        ControlRecord::SnapshotFooter => complete = true,
                        other => snapshot.control.push(other),
                    }
                }
            }
            BatchContent::Metadata(mut records) => snapshot.records.append(&mut records),
        }
    }
    if complete { Ok(Some(snapshot)) } else { Err(MetadataError::TornSnapshot(location)) }
}

/// The append time of the last batch that a snapshot covers. Reads only the header.
pub(super) fn read_timestamp_ms(disk: &dyn Disk, path: &Path) -> Result<i64, MetadataError> {
    let location = path.display().to_string();
    let start = integrity::read(disk.open(path, OpenMode::Read)?.as_ref(), 0, HEADER_BYTES_MAX)?;
    if let Some(Ok(batch)) = Batches::new(start).next()
        && let BatchContent::Control(records) = decode(&batch, &location)?.content
        && let Some(ControlRecord::SnapshotHeader(header)) = records.first()
    {
        return Ok(header.last_contained_log_timestamp_ms);
    }
    Err(MetadataError::TornSnapshot(location))
}

/// A snapshot being fetched. Its file is deleted on drop unless it was finished.
#[derive(Debug)]
pub(super) struct IncomingSnapshot {
    pub(super) id: LogPosition,
    disk: Arc<dyn Disk>,
    file: Arc<dyn DiskFile>,
    target: PathBuf,
    is_finished: bool,
}

impl IncomingSnapshot {
    pub(super) fn create(
        disk: &Arc<dyn Disk>,
        dir: &Path,
        id: LogPosition,
    ) -> Result<Self, MetadataError> {
        let target = dir.join(file_name(id));
        let file = disk.open(&part_path(&target), OpenMode::Truncate)?;
        Ok(Self { id, disk: Arc::clone(disk), file, target, is_finished: false })
    }

    pub(super) fn write(&self, position: u64, bytes: &Bytes) -> Result<(), MetadataError> {
        self.file.write_at(&[IoSlice::new(bytes)], position)?;
        Ok(())
    }

    /// Validates the snapshot, then renames it into place.
    pub(super) fn finish(mut self) -> Result<Snapshot, MetadataError> {
        let (disk, part) = (self.disk.as_ref(), part_path(&self.target));
        let snapshot = match read(disk, &part) {
            Ok(Some(snapshot)) => snapshot,
            Ok(None) => return Err(MetadataError::NoTransfer(file_name(self.id))),
            Err(error @ MetadataError::Disk(_)) => return Err(error),
            Err(error) => return Err(MetadataError::Fetched(Box::new(error))),
        };
        finish(disk, self.file.as_ref(), &part, &self.target)?;
        self.is_finished = true;
        Ok(snapshot)
    }
}

impl Drop for IncomingSnapshot {
    fn drop(&mut self) {
        if !self.is_finished {
            discard(self.disk.as_ref(), &part_path(&self.target));
        }
    }
}

fn part_path(target: &Path) -> PathBuf {
    let mut name = target.as_os_str().to_owned();
    name.push(".part");
    PathBuf::from(name)
}
