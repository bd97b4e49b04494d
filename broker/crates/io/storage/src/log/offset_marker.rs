//! Empty files whose names hold an offset. Apache Kafka removes them when it opens a log.

use crate::disk::{DiskError, OpenMode, PartitionDir};

const SUFFIX: &str = ".deleted";
/// The offset of a log without a marker.
pub(super) const ABSENT: i64 = i64::MAX;
/// Barnabas started every segment above this offset. Only there does a gap between segments prove a
/// loss: Apache Kafka's cleaner leaves gaps, too, but the marker never outlives its cleaning.
pub(super) const CONTIGUOUS_FROM: OffsetMarker = OffsetMarker("contiguous-from-");
/// The log's own batches [start](super::crossing) at this offset.
pub(super) const LOCAL_FROM: OffsetMarker = OffsetMarker("local-from-");
/// Records at this offset were found damaged.
pub(super) const DAMAGED_AT: OffsetMarker = OffsetMarker("damaged-at-");
/// Holds no offset, but the digest of the active segment's transaction index at a clean shutdown.
pub(super) const ABORTED: OffsetMarker = OffsetMarker("aborted-");

/// A kind of marker, by the prefix of its name. No method syncs the directory.
#[derive(Clone, Copy)]
pub(super) struct OffsetMarker(&'static str);

impl OffsetMarker {
    /// The offset, if `name` is that of such a marker.
    pub(super) fn parse(self, name: &str) -> Option<i64> {
        name.strip_prefix(self.0)?.strip_suffix(SUFFIX)?.parse().ok()
    }

    pub(super) fn create(self, dir: &PartitionDir, offset: i64) -> Result<(), DiskError> {
        dir.disk().open(&dir.path(&self.name(offset)), OpenMode::Truncate).map(drop)
    }

    /// Succeeds if there is no such file.
    pub(super) fn remove(self, dir: &PartitionDir, offset: i64) -> Result<(), DiskError> {
        match (offset != ABSENT).then(|| dir.disk().remove_file(&dir.path(&self.name(offset)))) {
            Some(Err(error)) if !error.is_not_found() => Err(error),
            _ => Ok(()),
        }
    }

    /// Moves the marker at `current` down to `offset`. A crash can leave both files.
    pub(super) fn lower(
        self,
        dir: &PartitionDir,
        current: &mut i64,
        offset: i64,
    ) -> Result<(), DiskError> {
        if *current <= offset {
            return Ok(());
        }
        self.create(dir, offset)?;
        self.remove(dir, std::mem::replace(current, offset))
    }

    fn name(self, offset: i64) -> String {
        format!("{}{offset}{SUFFIX}", self.0)
    }
}
