//! Files that `format` writes for the first start: `bootstrap.checkpoint` with the initial metadata
//! records, and the bootstrap snapshot with the voters of a dynamic quorum.

use std::path::Path;

use barnabas_metadata::feature::MetadataVersion;
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::{ControlRecord, LogPosition, VoterSet};
use barnabas_storage::Disk;

use super::MetadataError;
use super::log::METADATA_DIR;
use super::snapshot::{self, SnapshotContents};

const FILE: &str = "bootstrap.checkpoint";

/// Reads the bootstrap records of a log directory, if any. Apache Kafka 4.4 writes them to the
/// bootstrap snapshot (KAFKA-19648), earlier releases to `bootstrap.checkpoint`.
///
/// # Errors
///
/// Fails on an I/O error or if the file is corrupt.
pub fn read_bootstrap(disk: &dyn Disk, dir: &Path) -> Result<Vec<MetadataRecord>, MetadataError> {
    let in_snapshot = dir.join(METADATA_DIR).join(snapshot::file_name(LogPosition::BOOTSTRAP));
    for path in [in_snapshot, dir.join(FILE)] {
        if let Some(found) = snapshot::read(disk, &path)?.filter(|it| !it.records.is_empty()) {
            return Ok(found.records);
        }
    }
    Ok(Vec::new())
}

/// Durably writes `bootstrap.checkpoint` to a log directory.
///
/// # Errors
///
/// Fails on an I/O error.
pub fn write_bootstrap(
    disk: &dyn Disk,
    dir: &Path,
    records: Vec<MetadataRecord>,
) -> Result<(), MetadataError> {
    let contents = SnapshotContents {
        id: LogPosition::BOOTSTRAP,
        timestamp_ms: 0,
        control: Vec::new(),
        records,
        version: MetadataVersion::LATEST_PRODUCTION,
    };
    snapshot::write_to(disk, &dir.join(FILE), &contents)
}

/// Durably writes the voters of a dynamic quorum (kraft.version 1) to a metadata directory, for
/// `format --standalone` and `--initial-controllers`.
///
/// # Errors
///
/// Fails on an I/O error.
pub fn write_voters(disk: &dyn Disk, dir: &Path, voters: VoterSet) -> Result<(), MetadataError> {
    let dir = dir.join(METADATA_DIR);
    disk.create_dir(&dir)?;
    let contents = SnapshotContents {
        id: LogPosition::BOOTSTRAP,
        timestamp_ms: 0,
        control: vec![ControlRecord::KraftVersion(1), ControlRecord::Voters(voters)],
        records: Vec::new(),
        version: MetadataVersion::LATEST_PRODUCTION,
    };
    snapshot::write(disk, &dir, &contents)
}
