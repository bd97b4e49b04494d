//! A leader's decisions: how the manifest follows the log, what expires and what is uploaded.

use barnabas_bugs::{Bug, is_seeded};

use crate::lineage::Lineage;
use crate::manifest::Manifest;

/// A snapshot of the leader's log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaderLog {
    /// The log start offset, including remote records.
    pub start_offset: i64,
    /// The first offset on the local disk.
    pub local_start_offset: i64,
    /// The log's epochs and end.
    pub lineage: Lineage,
}

/// What a topic's configs require of its remote records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TieringMode {
    /// The topic is tiered.
    Enabled,
    /// The topic is not tiered. Remote records, which a restore can leave, stay until they expire.
    Disabled,
    /// The topic is not tiered, and has `remote.log.delete.on.disable` (KIP-950).
    DeleteOnDisable,
}

/// Limits by age and size. A negative value disables a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Thresholds {
    /// The limit on the age of a segment's newest record.
    pub ms: i64,
    /// The limit on the size of the log after a segment.
    pub bytes: i64,
}

/// A segment of the leader's local log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LocalSegment {
    /// The first offset.
    pub base_offset: i64,
    /// The offset after the last one.
    pub end_offset: i64,
    /// The size of the batches.
    pub bytes: u64,
}

/// The log has remote records that the manifest has never listed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "offsets {0} to {1} were moved to a bucket, but the manifest in this one is missing or \
     outdated: correct barnabas.bucket.url, copy the bucket again, or give up all records below \
     {1} with DeleteRecords"
)]
pub struct MissingHistory(pub i64, pub i64);

/// Makes the manifest agree with the leader's log. The log must then advance to the manifest's log
/// start offset.
pub fn reconcile(
    manifest: &mut Manifest,
    log: &LeaderLog,
    mode: TieringMode,
) -> Result<(), MissingHistory> {
    // A restored topic may have `remote.log.delete.on.disable` from its earlier life.
    let deletes = mode == TieringMode::DeleteOnDisable && manifest.was_tiered();
    // An unclean election lowers the manifest's end, but not the released offset.
    let listed = manifest.released_offset().max(log.start_offset);
    if listed < log.local_start_offset && !deletes {
        return Err(MissingHistory(listed, log.local_start_offset));
    }
    manifest.set_outdated(false);
    let kept = log.lineage.common_prefix(manifest.segments_from(log.start_offset));
    if let Some((first, last)) = kept.first().zip(kept.last()).filter(|_| !deletes) {
        let (base, end) = (first.base_offset, last.end_offset);
        manifest.truncate(end);
        manifest.trim(log.start_offset.max(base));
    } else {
        // The stored log start offset may belong to another lineage.
        manifest.truncate(0);
        manifest.trim(log.start_offset.max(log.local_start_offset));
    }
    if mode == TieringMode::Enabled {
        manifest.mark_tiered();
    }
    Ok(())
}

/// Drops the segments that exceed total retention. `local_bytes` is the size of the log after the
/// manifest's end.
pub fn expire(manifest: &mut Manifest, retention: Thresholds, local_bytes: u64, now_ms: i64) {
    let mut remaining = manifest.log_bytes() + local_bytes;
    let expired = manifest.segments().iter().take_while(|segment| {
        remaining -= segment.log_bytes;
        let has_timestamps = segment.max_timestamp_ms >= 0;
        let newest_ms = if has_timestamps { segment.max_timestamp_ms } else { segment.uploaded_ms };
        let is_old = retention.ms >= 0
            && (segment.log_bytes == 0 || now_ms.saturating_sub(newest_ms) > retention.ms);
        is_old || retention.is_reached_by(remaining)
    });
    let Some(last) = expired.count().checked_sub(1) else { return };
    let last = last + usize::from(is_seeded(Bug::ExpireRemoteEarly));
    if let Some(end) = manifest.segments().get(last).map(|segment| segment.end_offset) {
        manifest.trim(end);
    }
}

/// The segments that are due for upload: closed, stable, above `uploaded_offset`, and behind the
/// log end by the copy `lag` (KIP-1241).
///
/// The last of `segments` is the active one. `age_ms` is only called if the lag depends on it.
pub fn due_segments(
    segments: &[LocalSegment],
    uploaded_offset: i64,
    last_stable_offset: i64,
    lag: Thresholds,
    age_ms: impl Fn(&LocalSegment) -> i64,
) -> &[LocalSegment] {
    let pending = &segments[segments.partition_point(|it| it.end_offset <= uploaded_offset)..];
    let Some((_, closed)) = pending.split_last() else { return &[] };
    let mut newer_bytes: u64 = pending.iter().map(|segment| segment.bytes).sum();
    let due = closed.iter().take_while(|segment| {
        newer_bytes -= segment.bytes;
        // A timestamp in the future must not hold back uploads.
        let is_old = || lag.ms > 0 && !(0..lag.ms).contains(&age_ms(segment));
        segment.end_offset <= last_stable_offset
            && (lag.ms == 0 || lag.is_reached_by(newer_bytes) || is_old())
    });
    &closed[..due.count()]
}

impl Thresholds {
    fn is_reached_by(self, bytes: u64) -> bool {
        u64::try_from(self.bytes).is_ok_and(|limit| bytes >= limit)
    }
}
