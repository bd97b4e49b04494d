//! Where a follower resumes if it does not copy the records that are in the bucket.

use crate::segment::RemoteSegment;

/// The offsets that decide which remote segments a follower skips.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bootstrap {
    /// The follower's log end offset.
    pub follower_end: i64,
    /// The leader's log start offset.
    pub log_start: i64,
    /// The leader's local start offset.
    pub local_start: i64,
    /// Whether to also skip uploaded records that the leader still has locally (KIP-1023).
    pub skips_all: bool,
}

impl Bootstrap {
    /// The segment after which the follower resumes, given a prefix of the manifest. The leader
    /// must confirm it; see [`shared_prefix`].
    pub fn last_skipped<'a>(&self, segments: &'a [RemoteSegment]) -> Option<&'a RemoteSegment> {
        let from = self.follower_end.max(self.log_start);
        // The follower's own records are discarded, so the bucket must have all of the leader's.
        let is_complete = segments.first()?.base_offset <= self.local_start;
        let mut usable =
            segments.iter().filter(|it| it.end_offset > from && it.end_offset >= self.local_start);
        match (is_complete, self.skips_all) {
            (true, true) => usable.next_back(),
            (true, false) if from < self.local_start => usable.next(),
            _ => None,
        }
    }
}

/// The segments that can belong to a leader's log, given its OffsetForLeaderEpoch response. After
/// an unclean election, the manifest may still list segments of the previous leader.
pub fn shared_prefix(segments: &[RemoteSegment], epoch: i32, end_offset: i64) -> &[RemoteSegment] {
    let is_shared =
        |it: &RemoteSegment| it.end_offset <= end_offset && it.last_epoch() <= Some(epoch);
    &segments[..segments.partition_point(is_shared)]
}

#[cfg(test)]
mod tests {
    use barnabas_wire::Uuid;

    use super::*;
    use crate::layout::{Committer, ObjectId, PartitionId};
    use crate::segment::EpochStart;

    /// Offsets 0 to 40 in four segments, with epochs 0 to 3.
    fn segments() -> Vec<RemoteSegment> {
        let segment = |epoch: i32| {
            let base_offset = i64::from(epoch) * 10;
            let partition = PartitionId { topic_id: Uuid([1; 16]), partition: 0 };
            let (cluster_id, committer) = ("c".to_owned(), Committer::Revision(1));
            RemoteSegment {
                id: ObjectId { cluster_id, partition, base_offset, committer, nonce: 0 },
                base_offset,
                end_offset: base_offset + 10,
                log_bytes: 1,
                log_crc: 0,
                index_bytes: 1,
                index_crc: 0,
                max_timestamp_ms: 0,
                uploaded_ms: 0,
                epochs: vec![EpochStart { epoch, start_offset: base_offset }],
                last_batch: None,
                pack: None,
            }
        };
        (0..4).map(segment).collect()
    }

    #[test]
    fn resumes_where_leader_can_serve() {
        let all = segments();
        let end = |segments: &[RemoteSegment], log_start, local_start, skips_all| {
            let bootstrap = Bootstrap { follower_end: 0, log_start, local_start, skips_all };
            bootstrap.last_skipped(segments).map(|it| it.end_offset)
        };
        assert_eq!(end(&all, 0, 0, true), Some(40));
        assert_eq!(end(&all, 0, 15, false), Some(20));
        assert_eq!(end(&all, 0, 0, false), None, "the leader has everything");
        assert_eq!(end(&all, 40, 40, true), None, "all segments have expired");
        assert_eq!(end(&all, 0, 45, true), None, "the manifest is behind");
        assert_eq!(end(&all[1..], 0, 5, true), None, "offsets 5 to 10 are not uploaded");
    }

    #[test]
    fn drops_segments_of_another_lineage() {
        let all = segments();
        assert_eq!(shared_prefix(&all, 3, 99).len(), 4);
        assert_eq!(shared_prefix(&all, 3, 35).len(), 3);
        assert_eq!(shared_prefix(&all, 1, 99).len(), 2);
        assert_eq!(shared_prefix(&all, -1, -1).len(), 0);
    }
}
