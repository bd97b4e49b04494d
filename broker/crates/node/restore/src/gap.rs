//! Builds the batches that stand in for lost segments of a downloaded log. No I/O.

use barnabas_records::ControlType;
use barnabas_records::control::end_txn_batch;
use barnabas_storage::OpenTransaction;
use barnabas_tiering::RemoteSegment;
use bytes::Bytes;

use crate::batches::filler;

/// The end of a log whose next segment is lost.
pub(crate) struct Gap {
    /// The log end offset.
    pub(crate) start_offset: i64,
    /// The log's latest leader epoch, or the first one of the lost segment.
    pub(crate) epoch: i32,
    pub(crate) open: Vec<OpenTransaction>,
}

impl Gap {
    /// The lost first one of `segments`, and as many more as the abort markers need offsets from.
    pub(crate) fn extent<'a>(&self, segments: &'a [RemoteSegment]) -> &'a [RemoteSegment] {
        let needed = self.start_offset.saturating_add_unsigned(self.open.len() as u64);
        let count = segments.partition_point(|it| it.end_offset < needed) + 1;
        &segments[..count.min(segments.len())]
    }

    /// Fills the offsets below `end_offset` with abort markers and an empty batch.
    ///
    /// The marker of an open transaction may be lost, and the producer's next commit would then
    /// expose aborted records. The markers keep the producer's epoch, which its later batches have.
    pub(crate) fn fill(mut self, end_offset: i64, timestamp_ms: i64) -> Bytes {
        self.open.sort_by_key(|it| it.first_offset);
        let (mut bytes, mut next) = (Vec::new(), self.start_offset);
        for (offset, it) in (self.start_offset..end_offset).zip(&self.open) {
            let mut marker = end_txn_batch(
                ControlType::Abort,
                it.producer_id,
                it.producer_epoch,
                it.coordinator_epoch.max(0),
                timestamp_ms,
            );
            marker.set_base_offset(offset);
            marker.set_partition_leader_epoch(self.epoch);
            bytes.extend_from_slice(&marker.to_bytes());
            next = offset + 1;
        }
        if next < end_offset {
            bytes.extend_from_slice(&filler(next..end_offset, self.epoch, timestamp_ms));
        }
        bytes.into()
    }
}

#[cfg(test)]
mod tests {
    use barnabas_records::Batches;
    use barnabas_tiering::{Committer, ObjectId, PartitionId};
    use barnabas_wire::Uuid;

    use super::*;

    fn gap(start_offset: i64, producers: &[i64]) -> Gap {
        let open = producers.iter().map(|id| OpenTransaction {
            producer_id: *id,
            producer_epoch: 4,
            coordinator_epoch: -1,
            first_offset: *id,
            last_write_ms: 0,
        });
        Gap { start_offset, epoch: 7, open: open.collect() }
    }

    /// The first offset, the next offset and the producer of each batch.
    fn filled(gap: Gap, end_offset: i64) -> Vec<(i64, i64, i64)> {
        let batches = Batches::new(gap.fill(end_offset, 0)).map(Result::unwrap);
        let headers = batches.inspect(|it| it.verify().unwrap()).map(|it| it.header);
        headers.map(|it| (it.base_offset, it.next_offset(), it.producer_id)).collect()
    }

    #[test]
    fn aborts_open_transactions_within_lost_offsets() {
        assert_eq!(filled(gap(10, &[2, 1]), 20), [(10, 11, 1), (11, 12, 2), (12, 20, -1)]);
        assert_eq!(filled(gap(10, &[2, 1]), 11), [(10, 11, 1)]);
        assert_eq!(filled(gap(10, &[]), 1 << 40)[0].1, 1 << 40);
        assert!(gap(10, &[2, 1]).fill(20, 0).ends_with(&gap(11, &[2]).fill(20, 0)), "resumed");
    }

    #[test]
    fn extends_only_if_markers_do_not_fit() {
        let partition = PartitionId { topic_id: Uuid::ZERO, partition: 0 };
        let committer = Committer::Revision(1);
        let segments = [10..12, 12..13].map(|offsets| RemoteSegment {
            id: ObjectId {
                cluster_id: String::new(),
                partition,
                base_offset: offsets.start,
                committer,
                nonce: 0,
            },
            base_offset: offsets.start,
            end_offset: offsets.end,
            log_bytes: 0,
            log_crc: 0,
            index_bytes: 0,
            index_crc: 0,
            max_timestamp_ms: 0,
            uploaded_ms: 0,
            epochs: Vec::new(),
            last_batch: None,
            pack: None,
        });
        let counts = [0, 2, 3, 4].map(|open| gap(10, &[1; 4][..open]).extent(&segments).len());
        assert_eq!(counts, [1, 1, 2, 2]);
    }
}
