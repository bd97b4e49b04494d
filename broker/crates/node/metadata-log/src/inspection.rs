//! Reads a metadata log that another process is writing. Takes no lock and changes no file.

use std::path::Path;
use std::sync::Arc;

use barnabas_metadata::image::{Image, Loader};
use barnabas_metadata::record::MetadataRecord;
use barnabas_quorum::{ControlRecord, LogPosition};
use barnabas_records::Batches;
use barnabas_storage::disk::{Disk, OpenMode};

use super::batch::{BatchContent, DecodedBatch, RECORDS_MAX_BYTES, decode};
use super::driver::{load_batch, load_snapshot};
use super::log::METADATA_DIR;
use super::version::check_metadata_version;
use super::{MetadataError, integrity, snapshot};

/// The writer may delete or truncate a file between two reads.
const ATTEMPTS: usize = 3;

/// The state at the end of a replica, whose last records may not be committed yet.
#[derive(Debug)]
pub struct StoredMetadata {
    /// The metadata, without an open transaction.
    pub image: Arc<Image>,
    /// The voters' ids. Empty for a static quorum.
    pub voters: Vec<i32>,
}

/// Replays the newest snapshot in `metadata_log_dir` and the complete batches after it.
///
/// # Errors
///
/// Fails if files are missing, unreadable or corrupt, or have records of a later release.
pub fn inspect(disk: &dyn Disk, metadata_log_dir: &Path) -> Result<StoredMetadata, MetadataError> {
    let dir = metadata_log_dir.join(METADATA_DIR);
    for _ in 1..ATTEMPTS {
        if let Ok(stored) = read(disk, &dir) {
            return Ok(stored);
        }
    }
    check_metadata_version(disk, metadata_log_dir)?;
    read(disk, &dir)
}

fn read(disk: &dyn Disk, dir: &Path) -> Result<StoredMetadata, MetadataError> {
    let entries = disk.list(dir)?;
    let mut replay = Replay::default();
    let snapshots = entries.iter().filter_map(|entry| snapshot::parse_name(&entry.name));
    if let Some(id) = snapshots.max_by_key(|id| id.offset) {
        let Some(stored) = snapshot::read(disk, &dir.join(snapshot::file_name(id)))? else {
            return Err(MetadataError::Gap { offset: 0, end: id.offset });
        };
        replay.apply_control(&stored.control);
        if id != LogPosition::BOOTSTRAP {
            load_snapshot(&mut replay.loader, id, &stored)?;
            replay.end = id.offset;
        }
    }
    let segments: Vec<_> = entries
        .iter()
        .filter_map(|entry| Some((integrity::segment_base(&entry.name)?, dir.join(&entry.name))))
        .collect();
    let first = segments.iter().rposition(|(base, _)| *base <= replay.end).unwrap_or(0);
    for (_, path) in &segments[first..] {
        replay.apply_segment(disk, path)?;
    }
    replay.loader.publish();
    Ok(StoredMetadata { image: Arc::clone(replay.loader.image()), voters: replay.voters })
}

#[derive(Default)]
struct Replay {
    loader: Loader,
    voters: Vec<i32>,
    /// The next offset to apply.
    end: i64,
}

impl Replay {
    fn apply_segment(&mut self, disk: &dyn Disk, path: &Path) -> Result<(), MetadataError> {
        let file = disk.open(path, OpenMode::Read)?;
        let location = path.display().to_string();
        let (mut position, size) = (0, file.size()?);
        while position < size {
            let before = position;
            let bytes = integrity::read(file.as_ref(), position, 2 * RECORDS_MAX_BYTES)?;
            for batch in Batches::new(bytes) {
                let corrupt = |source| MetadataError::Batch { location: location.clone(), source };
                let batch = batch.map_err(corrupt)?;
                position += batch.header.size() as u64;
                if batch.header.last_offset() >= self.end {
                    self.apply_batch(&decode(&batch, &location)?)?;
                }
            }
            if position == before {
                // The last batch is still being written.
                break;
            }
        }
        Ok(())
    }

    fn apply_batch(&mut self, batch: &DecodedBatch) -> Result<(), MetadataError> {
        if batch.base_offset != self.end {
            return Err(MetadataError::Gap { offset: self.end, end: batch.base_offset });
        }
        let begins = |it: &MetadataRecord| matches!(it, MetadataRecord::BeginTransaction(_));
        match &batch.content {
            BatchContent::Control(records) => self.apply_control(records),
            // Nothing can be published later if the log ends inside the transaction.
            BatchContent::Metadata(records) if records.iter().any(begins) => {
                self.loader.publish();
            }
            BatchContent::Metadata(_) => {}
        }
        self.end = batch.last_offset + 1;
        load_batch(&mut self.loader, batch)
    }

    fn apply_control(&mut self, records: &[ControlRecord]) {
        for record in records {
            if let ControlRecord::Voters(voters) = record {
                self.voters = voters.iter().map(|voter| voter.key.id.0).collect();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use barnabas_metadata::feature::MetadataVersion;
    use barnabas_metadata::record::NoOpRecord;
    use barnabas_quorum::Epoch;
    use barnabas_storage::RealDisk;

    use super::*;
    use crate::batch::metadata_batch;
    use crate::snapshot::SnapshotContents;

    const VERSION: MetadataVersion = MetadataVersion::LATEST_PRODUCTION;

    #[test]
    fn reads_from_snapshot_to_last_complete_batch() {
        let root = tempfile::tempdir().unwrap();
        let dir = root.path().join(METADATA_DIR);
        std::fs::create_dir(&dir).unwrap();
        let records = vec![MetadataRecord::NoOp(NoOpRecord {})];
        let batch = |offset| metadata_batch(offset, Epoch(1), 0, &records, VERSION).unwrap();
        let mut log: Vec<u8> = (5..9).flat_map(batch).collect();
        let end = |log: &[u8]| {
            std::fs::write(dir.join("00000000000000000005.log"), log).unwrap();
            inspect(&RealDisk, root.path()).map(|stored| stored.image.provenance.end_offset())
        };
        assert!(matches!(end(&log), Err(MetadataError::Gap { offset: 0, end: 5 })));

        let id = LogPosition { offset: 6, epoch: Epoch(1) };
        let contents =
            SnapshotContents { id, timestamp_ms: 0, control: vec![], records, version: VERSION };
        snapshot::write(&RealDisk, &dir, &contents).unwrap();
        let part = dir.join("00000000000000000008-0000000001.checkpoint.part");
        std::fs::write(&part, "in progress").unwrap();
        assert_eq!(end(&log).unwrap(), 9);
        assert_eq!(end(&log[..log.len() - 1]).unwrap(), 8);
        assert!(part.exists());

        *log.last_mut().unwrap() ^= 1;
        assert!(matches!(end(&log), Err(MetadataError::Batch { .. })));
    }
}
