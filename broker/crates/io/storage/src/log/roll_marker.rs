//! An empty file whose name has the offset above which Barnabas started every segment.
//!
//! Only there does a gap between segments prove a loss: Apache Kafka's cleaner leaves gaps, too.
//! Kafka removes `*.deleted` when it opens a log, so the marker never outlives its cleaning.

use crate::disk::{DiskError, OpenMode, PartitionDir};

const PREFIX: &str = "contiguous-from-";
const SUFFIX: &str = ".deleted";
/// The offset of a log without a marker.
pub(super) const ABSENT: i64 = i64::MAX;

/// The offset, if `name` is that of a marker.
pub(super) fn parse(name: &str) -> Option<i64> {
    name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?.parse().ok()
}

/// Lowers the marker to `base`, before that segment gets a successor. Needs no sync, because
/// directory changes become durable in order.
pub(super) fn lower(
    partition_dir: &PartitionDir,
    marker: &mut i64,
    base: i64,
) -> Result<(), DiskError> {
    if *marker <= base {
        return Ok(());
    }
    let path = |offset: i64| partition_dir.path(&format!("{PREFIX}{offset}{SUFFIX}"));
    partition_dir.disk().open(&path(base), OpenMode::Truncate)?;
    let old = std::mem::replace(marker, base);
    match (old != ABSENT).then(|| partition_dir.disk().remove_file(&path(old))) {
        Some(Err(error)) if !error.is_not_found() => Err(error),
        _ => Ok(()),
    }
}
