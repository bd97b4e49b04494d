//! Checkpoints that map partitions to offsets.
//!
//! The format has no checksum, so the first entry carries one in place of its offset, as a number
//! below -1. The real entry follows, and replaces it for Apache Kafka and earlier releases.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use barnabas_records::crc::Crc32c;

use super::checkpoint::{self, CheckpointError};
use super::name::TopicPartition;
use crate::disk::{Disk, DiskError, read_file, write_atomically};

/// Largest plausible file: a million partitions with long names.
const BYTES_MAX: u64 = 256 << 20;

/// Offsets by partition.
pub type Offsets = BTreeMap<TopicPartition, i64>;

/// The offset checkpoint files of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetCheckpoint {
    /// First offset that was not synced.
    RecoveryPoint,
    /// Log starts above the first segment's base.
    LogStart,
    /// High watermarks.
    Replication,
    /// First offset that was not cleaned.
    Cleaner,
}

impl OffsetCheckpoint {
    /// Name in the log directory.
    #[must_use]
    pub fn file_name(self) -> &'static str {
        match self {
            Self::RecoveryPoint => "recovery-point-offset-checkpoint",
            Self::LogStart => "log-start-offset-checkpoint",
            Self::Replication => "replication-offset-checkpoint",
            Self::Cleaner => "cleaner-offset-checkpoint",
        }
    }

    /// Reads the file; `None` if it is missing, has no content or is malformed.
    ///
    /// # Errors
    ///
    /// Fails on a disk error.
    pub fn load(self, disk: &dyn Disk, dir: &Path) -> Result<Option<Offsets>, DiskError> {
        let path = dir.join(self.file_name());
        // Apache Kafka creates the file before it has anything to write.
        let content = read_file(disk, &path, BYTES_MAX)?.filter(|content| !content.is_empty());
        let warn = |error: &CheckpointError| {
            tracing::warn!(%error, path = %path.display(), "ignoring a malformed checkpoint");
        };
        Ok(content.and_then(|content| parse(&content).inspect_err(warn).ok()))
    }

    /// Replaces the file; durable on return.
    ///
    /// # Errors
    ///
    /// Fails on a disk error; the old content is then still there.
    pub fn store(self, disk: &dyn Disk, dir: &Path, offsets: &Offsets) -> Result<(), DiskError> {
        let content = render(offsets);
        write_atomically(disk, &dir.join(self.file_name()), content.as_bytes(), true)
    }
}

fn parse(content: &[u8]) -> Result<Offsets, CheckpointError> {
    // Consecutive entries of a topic share its name.
    let mut topic: Arc<str> = Arc::default();
    let mut entries = checkpoint::entries(content)?
        .enumerate()
        .map(|(number, line)| {
            let malformed = CheckpointError::Malformed { entry: number };
            let mut fields = line.split_whitespace();
            let fields: [Option<&str>; 4] = std::array::from_fn(|_| fields.next());
            let [Some(name), Some(partition), Some(offset), None] = fields else {
                return Err(malformed);
            };
            let (Ok(partition), Ok(offset)) = (partition.parse::<i32>(), offset.parse::<i64>())
            else {
                return Err(malformed);
            };
            if &*topic != name {
                topic = name.into();
            }
            Ok((TopicPartition { topic: Arc::clone(&topic), partition }, offset))
        })
        .peekable();
    let stored = entries.next_if(|entry| matches!(entry, Ok((_, ..-1)))).transpose()?;
    let offsets: Offsets = entries.collect::<Result<_, _>>()?;
    if stored.is_some_and(|(_, stored)| stored != checksum(&offsets)) {
        return Err(CheckpointError::Checksum);
    }
    Ok(offsets)
}

fn checksum(offsets: &Offsets) -> i64 {
    let mut crc = Crc32c::default();
    for (at, offset) in offsets {
        crc.update(at.topic.as_bytes());
        crc.update(&at.partition.to_be_bytes());
        crc.update(&offset.to_be_bytes());
    }
    -2 - i64::from(crc.value())
}

fn render(offsets: &Offsets) -> String {
    let first = offsets.keys().next().map(|at| (at, checksum(offsets)));
    let entries = first.into_iter().chain(offsets.iter().map(|(at, offset)| (at, *offset)));
    checkpoint::render(
        entries.map(|(at, offset)| format!("{} {} {offset}", at.topic, at.partition)),
    )
}
