//! `partition.metadata`: pins the topic id of a partition directory (`PartitionMetadataFile`).

use std::path::Path;

use barnabas_wire::Uuid;

use crate::disk::{Disk, DiskError, PARTITION_METADATA_FILE as FILE, read_file, write_atomically};

const BYTES_MAX: u64 = 4096;

/// Content of the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartitionMetadata {
    /// The id of the topic that owns the directory.
    pub topic_id: Uuid,
}

impl PartitionMetadata {
    /// Reads a partition directory's file; `None` if it is missing or malformed, as after a power
    /// failure.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn load(disk: &dyn Disk, dir: &Path) -> Result<Option<Self>, DiskError> {
        let path = dir.join(FILE);
        let Some(content) = read_file(disk, &path, BYTES_MAX)? else { return Ok(None) };
        let parsed = Self::parse(&content);
        if parsed.is_none() {
            tracing::warn!(path = %path.display(), "ignoring a malformed file");
        }
        Ok(parsed)
    }

    /// Writes the file. The log syncs it before its first append.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn store(self, disk: &dyn Disk, dir: &Path) -> Result<(), DiskError> {
        let content = format!("version: 0\ntopic_id: {}", self.topic_id);
        write_atomically(disk, &dir.join(FILE), content.as_bytes(), false)
    }

    pub(crate) fn parse(content: &[u8]) -> Option<Self> {
        let mut lines = std::str::from_utf8(content).ok()?.lines();
        let version = lines.next()?.strip_prefix("version:")?.trim();
        let topic_id = lines.next()?.strip_prefix("topic_id:")?.trim();
        if version != "0" {
            return None;
        }
        Some(Self { topic_id: topic_id.parse().ok()? })
    }
}
