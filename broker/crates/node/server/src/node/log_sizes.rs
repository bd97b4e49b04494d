//! The sizes of a leader's log, on the volume and in the bucket. Reads neither.

use std::ops::Range;

use barnabas_client::cluster::{LeaderSize, Size};
use barnabas_metadata::usage::Reading;
use barnabas_partitions::Replica;
use barnabas_tiered_storage::partition_id;
use barnabas_tiering::RemoteSegment;

use super::Node;

impl Node {
    /// The size of a partition, if `replica` leads it.
    pub(crate) fn leader_size(&self, replica: &Replica) -> Option<LeaderSize> {
        let epoch = replica.leading_epoch()?;
        let (deleted, segments) = (0..replica.log.start_offset(), replica.log.segments());
        let (mut on_volume, mut retained) = (0, 0);
        for it in segments {
            on_volume += it.size;
            retained += it.size - prorated(it.size, &(it.base_offset..it.end_offset), &deleted);
        }
        let exact = |reading| match reading {
            Reading::Exact(bytes) => Some(bytes),
            Reading::AtLeast(_) => None,
        };
        let [bytes, _, remote] = self.with_remote(replica, retained).map(exact);
        // Local segments may have copies that only the manifest lists.
        let awaits_manifest = replica.settings().log.is_tiered
            && self.bucket().and_then(|it| it.recent_manifest(partition_id(replica.key))).is_none();
        let remote_bytes = remote.filter(|_| !awaits_manifest);
        Some(LeaderSize {
            partition: replica.key.partition,
            size: Size { bytes, local_bytes: Some(on_volume), remote_bytes },
            appended: Some((epoch.0, replica.inspect(|core| core.ends().bytes.log_end_bytes))),
        })
    }

    /// The stored, local and remote bytes of a log with `local` bytes from its start offset on.
    pub(crate) fn with_remote(&self, replica: &Replica, local: u64) -> [Reading; 3] {
        let (start, local_start) = (replica.log.start_offset(), replica.log.local_start_offset());
        let manifest = self.bucket().and_then(|it| it.recent_manifest(partition_id(replica.key)));
        let segments = manifest.as_ref().map_or_default(|it| it.segments_from(start));
        let below = |until: i64| -> u64 {
            let bytes = |it: &RemoteSegment| {
                prorated(it.log_bytes, &(it.base_offset..it.end_offset), &(start..until))
            };
            segments.iter().map(bytes).sum()
        };
        // A new leader may not have read the manifest yet.
        let is_known = segments.last().map_or(start, |it| it.end_offset) >= local_start;
        let reading =
            |bytes| if is_known { Reading::Exact(bytes) } else { Reading::AtLeast(bytes) };
        [reading(local + below(local_start)), Reading::Exact(local), reading(below(i64::MAX))]
    }
}

/// The part of a segment's bytes that is in `wanted`, assuming records of equal size.
pub(crate) fn prorated(bytes: u64, segment: &Range<i64>, wanted: &Range<i64>) -> u64 {
    let length = |from: i64, until: i64| u128::try_from(until.saturating_sub(from)).unwrap_or(0);
    let overlap = length(segment.start.max(wanted.start), segment.end.min(wanted.end));
    (u128::from(bytes) * overlap / length(segment.start, segment.end).max(1)) as u64
}

#[cfg(test)]
mod tests {
    use super::prorated;

    #[test]
    fn prorates_segments_by_offsets() {
        let wanted = [0..10, 0..15, 12..14, 15..i64::MAX, 0..i64::MAX, 25..30];
        assert_eq!(wanted.map(|it| prorated(100, &(10..20), &it)), [0, 50, 20, 50, 100, 0]);
    }
}
